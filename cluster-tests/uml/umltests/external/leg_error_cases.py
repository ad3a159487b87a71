# SPDX-License-Identifier: GPL-2.0-or-later
"""Errors of reads and flushes, which the kernel does not report to the log, and what monitoring shows of each leg."""

from umlcluster.alerts import expect_alerts, expect_no_alerts
from umlcluster.external.diagnosis import entry_of, leg_errors, open_incidents, reason_wait
from umlcluster.external.expect import expect, expect_equal
from umlcluster.external.mirror import ExternalMirror
from umlcluster.outage import CHECK_OK, CHECK_WARNING, expect_check, expect_metrics

from .device_fault_cases import LEG_FAILED
from .leg_record_cases import OUTDATED, expect_refused_order
from .suites import LEGS, LEGS_SHORT, legs_case

READ_FAILED = r"I/O error|Mirror read failed|Read failure on mirror device"


@legs_case()
@LEGS_SHORT.case()
def first_leg_dies_under_reads(testbed):
    mirror, node = ExternalMirror(testbed).start_synced(), testbed.nodes[-1]
    testbed.allow(READ_FAILED)
    expect_check(node, CHECK_OK)
    mirror.legs[0].fail([node])
    mirror.content.check_device(mirror.length)
    entry = reason_wait(mirror, node, "leg-error", "a read from leg 0", mirror.legs[0].name)
    expect_equal("errors of the legs", leg_errors(entry), [["read"], []])
    expect_check(node, CHECK_WARNING, mirror.legs[0].name)
    expect_equal("incidents", open_incidents(mirror, node), {"read-error"})
    expect_alerts(node, "TableLegError:0")
    mirror.legs[0].restore([node])
    mirror.reload()
    mirror.sync_wait()
    expect_equal("errors after the reload", leg_errors(entry_of(mirror, node)), [[], []])
    expect_equal("incidents after the reload", open_incidents(mirror, node), set())
    mirror.finish()


@legs_case()
def lost_leg_outlasts_its_table(testbed):
    """The owner drops the leg at once, as dmeventd does."""
    mirror, node = ExternalMirror(testbed).start_synced(), testbed.nodes[-1]
    testbed.allow(LEG_FAILED)
    mirror.legs[1].fail(testbed.nodes)
    write = mirror.content.start_write(5, node)
    node.shell(f"until dmsetup status {mirror.name} | grep -q ' AD '; do sleep 0.1; done")
    mirror.make_linear(mirror.legs[0])
    mirror.content.complete(write)
    events = [event for event in testbed.daemons[node].status()["leg_events"] if event["uuid"] == mirror.table.uuid]
    expect_equal("events", [(event["name"], event["leg"], event["write_failed"]) for event in events], [(mirror.name, 1, True)])
    expect("loss" in open_incidents(mirror, node), "the loss is still open")
    mirror.finish_on(mirror.legs[0])


@LEGS.case()
def pvmove_raises_no_alarm(testbed):
    mirror, node = ExternalMirror.of_kind(testbed, "pvmove").start_synced(), testbed.node
    expect_check(node, CHECK_OK)
    expect_metrics(node, {f'log_pvmove{{uuid="{mirror.table.uuid}"}}': 1})
    expect_no_alerts(node)
    mirror.make_linear(mirror.legs[1])
    mirror.finish_on(mirror.legs[1])


@legs_case()
def flush_fails_on_second_leg(testbed):
    """The kernel acknowledges the flush, and then writes the first leg alone. No status query may erase the error."""
    mirror, node = ExternalMirror.of_kind(testbed, "plain").start_synced(), testbed.nodes[-1]
    testbed.allow(LEG_FAILED)
    mirror.clean_wait()
    mirror.content.write(24, node)  # its mark lingers, so the daemon has nothing to flush
    mirror.legs[1].fail_writes([node])
    node.run("sync", mirror.path)
    mirror.legs[1].restore([node])
    for block in 0, 1:
        mirror.content.write(25, node, block)
        status = mirror.status(node)
        expect_equal("health of the legs, and whether the count is full", (status.leg_health, status.complete), ("AD", False))
    expect_equal("errors of the legs", leg_errors(reason_wait(mirror, node, "leg-failed")), [[], ["write"]])
    mirror.content.check_device(mirror.length)
    mirror.remove_in_order()
    expect(mirror.differing_regions() <= mirror.dirty_regions(), "all regions that differ are dirty")
    expect_refused_order(mirror, tuple(reversed(mirror.legs)), OUTDATED)
    mirror.create().finish()
