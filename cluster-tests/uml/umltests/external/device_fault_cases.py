# SPDX-License-Identifier: GPL-2.0-or-later
"""A leg or the log device fails, and the owner loads a new table."""

from umlcluster.alerts import expect_alerts, expect_no_alerts
from umlcluster.external.diagnosis import reason_wait, remove_refused
from umlcluster.external.expect import expect, expect_blocked, expect_equal
from umlcluster.external.mirror import SLOW_REGIONS, ExternalMirror
from umlcluster.external.testbed import Testbed
from umlcluster.lab import wait_until
from umlcluster.outage import CHECK_CRITICAL, Outage, expect_check, expect_metrics

from .suites import ALONE, DLM, FAULTS, OLD_KERNEL_SHORT

LOG_FAILED = r"I/O error|Userspace log server error"
LEG_FAILED = r"I/O error|Mirror write failed|Write error during recovery"


def fail_log_under_write(testbed, **table):
    """Returns the mirror, and a write whose mark could not be stored."""
    mirror = ExternalMirror(testbed, **table).start_synced()
    mirror.clean_wait()
    testbed.allow(LOG_FAILED)
    mirror.log.fail(testbed.nodes)
    write = mirror.content.start_write(25, testbed.nodes[-1])
    for node in testbed.nodes:
        wait_until(f"the log device shows as D on {node.name}", lambda node=node: mirror.status(node).log.endswith(" D"))
    return mirror, write


@FAULTS.case()
@ALONE.case()
@DLM.case()
def log_device_fails(testbed):
    """No write proceeds without its mark. A table without the log device ends the wait."""
    mirror, write = fail_log_under_write(testbed)
    expect_blocked(write.command)
    expect(not any(map(write.reached, mirror.legs)), "no leg is written without a mark")
    expect_alerts(testbed.nodes[-1], "TableFailed", "LogDeviceFailed")
    mirror.reload("core nosync")
    mirror.content.complete(write)
    mirror.finish()


@FAULTS.case()
def log_device_fails_without_handle_errors(testbed):
    """The suspend of the reload must not wait for the failed device."""
    mirror, write = fail_log_under_write(testbed, handle_errors=False)
    mirror.reload("core nosync")
    mirror.content.complete(write)
    mirror.finish()


@FAULTS.case()
def log_device_unreadable_at_activation(testbed):
    """Nothing shows that the first leg has the data, so the table is refused until that device is back."""
    mirror = ExternalMirror(testbed).start_synced()
    mirror.remove()
    testbed.allow(LOG_FAILED)
    mirror.log.fail(testbed.nodes)
    remove_refused(mirror.create([testbed.node]), testbed.node, "its log device cannot be read", holds_reads=True)
    mirror.log.restore(testbed.nodes)
    mirror.create().sync_wait()
    mirror.finish()


@FAULTS.case("removal", "crash")
def sync_outlasts_failed_log_device(testbed: Testbed, end: str) -> None:
    """The log device keeps its clean bits, and the next table has no `sync`. The new leg is still copied."""
    mirror = ExternalMirror(testbed, "disk nosync", regions=SLOW_REGIONS).start_synced()
    mirror.remove()
    testbed.allow(LOG_FAILED)
    mirror.log.fail_writes(testbed.nodes)
    mirror.change("disk sync").slow_down().create()
    if end == "crash":
        testbed.node.kill()
        testbed.reboot(testbed.node)
    else:
        mirror.remove()
        mirror.log.restore(testbed.nodes)
        mirror.speed_up()
    expect(mirror.differing_regions() and not mirror.dirty_regions(), "the legs differ under clean bits")
    mirror.change("disk").create()
    mirror.finish()


@FAULTS.case()
@ALONE.case()
@DLM.case()
def leg_fails_and_returns(testbed):
    """The leg fails on one node. Its write is held, the count drops everywhere, and the reload resyncs the region."""
    mirror = ExternalMirror(testbed).start_synced()
    node = testbed.nodes[-1]
    testbed.allow(LEG_FAILED)
    mirror.legs[1].fail([node])
    write = mirror.content.start_write(25, node)
    wait_until("the leg shows as D", lambda: mirror.status(node).leg_health == "AD")
    wait_until("the sync count drops on all nodes", lambda: not any(mirror.status(each).complete for each in testbed.nodes))
    expect_blocked(write.command)
    expect_equal("health of the legs", mirror.status(node).leg_health, "AD")
    expect(25 in mirror.dirty_regions(), "the region stays dirty")
    mirror.legs[1].restore([node])
    mirror.reload()
    mirror.content.complete(write)
    mirror.finish()


@FAULTS.case()
@ALONE.case()
@OLD_KERNEL_SHORT.case()
def flush_fails_on_first_leg(testbed: Testbed) -> None:
    """The kernel does not tell the log. It must still keep the error, and so hold a write that would reach only one leg."""
    mirror = ExternalMirror(testbed).start_synced()
    node = testbed.node
    testbed.allow(LEG_FAILED)
    mirror.clean_wait()
    mirror.content.write(24)  # its mark lingers, so the daemon has nothing to flush
    mirror.legs[0].fail_writes([node])
    flush = node.start("sync", mirror.path)
    wait_until("the leg shows as D", lambda: "_0_status=D" in mirror.dmsetup("measure")[0])
    mirror.legs[0].restore([node])
    mirror.content.write(25)
    rewrite = mirror.content.start_write(25)
    expect_blocked(flush)
    expect_equal("health of the legs, and which have the rewrite",
                 (mirror.status().leg_health, [rewrite.reached(leg) for leg in mirror.legs]), ("DA", [False, False]))  # fmt: skip
    reason_wait(mirror, node, "leg-failed", f"a write or flush to leg 0 ({mirror.legs[0].device}) failed")
    mirror.reload()
    flush.check(90)
    mirror.content.complete(rewrite)
    mirror.finish()


@FAULTS.case()
def leg_hangs(testbed):
    """Writes to marked regions wait in the kernel. All tools report that, and name the leg."""
    mirror = ExternalMirror(testbed).start_busy()
    node, log = testbed.node, f'uuid="{mirror.table.uuid}"'
    expect_no_alerts(node)
    outage = Outage(node)
    mirror.legs[1].suspend([node])
    outage.wait()
    testbed.status_wait(node, rf"leg 1 \({mirror.legs[1].device}\) has not answered for \d\d+ s")
    expect_check(node, CHECK_CRITICAL, "failed, I/O has waited for")
    expect_metrics(node, {f"log_failed{{{log}}}": 1, f'log_leg_wait_seconds{{{log},leg="0"}}': 0},
                   (f"log_oldest_wait_seconds{{{log}}}", f'log_leg_wait_seconds{{{log},leg="1"}}'))  # fmt: skip
    expect_alerts(node, "TableFailed", "TableLegSlow:1")
    mirror.legs[1].restore([node])
    outage.wait_for_end()
    mirror.finish()
