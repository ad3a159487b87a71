# SPDX-License-Identifier: GPL-2.0-or-later
"""The log device: marks precede writes, and the daemon, the kernel's `disk` log and LVM read each other's format."""

from umlcluster.external import log_device
from umlcluster.external.expect import expect, expect_blocked, expect_equal
from umlcluster.external.mirror import ExternalMirror
from umlcluster.external.testbed import Testbed
from umlcluster.lab import wait_until
from umlcluster.trace import expect_trace, quiet_wait

from .suites import ALONE, LINGER, LINGER_CLUSTER, SYNC

REGIONS = 128
WRITTEN = (5, 77)


def leave_crashed_log(mirror):
    """Leaves the log device as a power cut would while two regions are being written, and the mirror removed."""
    mirror.start_synced()
    writes = mirror.start_torn_writes(mirror.testbed.node, *WRITTEN)
    image = mirror.log.read()
    expect_equal("dirty regions during the writes", mirror.dirty_regions(), set(WRITTEN))
    mirror.speed_up()
    mirror.content.complete(*writes)
    mirror.remove()
    expect_equal("dirty regions after the removal", mirror.dirty_regions(), set())
    expect_equal("regions in the header", log_device.region_count(mirror.log), REGIONS if mirror.table.kernel_log else REGIONS + 1)
    mirror.log.write(image)


@SYNC.case("disk", "disk integrated_flush")
@ALONE.case("disk")
def crash_resyncs_marked_regions(testbed, log):
    mirror = ExternalMirror(testbed, f"{log} nosync", regions=REGIONS)
    leave_crashed_log(mirror)
    mirror.change(log).expect_resync_of(WRITTEN)


@SYNC.case()
def nosync_keeps_dirty_bits(testbed):
    mirror = ExternalMirror(testbed, "disk nosync", regions=REGIONS)
    leave_crashed_log(mirror)
    mirror.expect_resync_of(WRITTEN)


@SYNC.case("disk", "disk integrated_flush")
def write_waits_for_log_device(testbed, log):
    mirror = ExternalMirror(testbed, log).start_synced()
    mirror.clean_wait()
    mirror.log.suspend(testbed.nodes)
    write = mirror.content.start_write(5)
    expect_blocked(write.command)
    expect(not any(map(write.reached, mirror.legs)), "no leg is written before the mark")
    mirror.log.restore(testbed.nodes)
    mirror.content.complete(write)
    mirror.finish()


@LINGER.case()
@LINGER_CLUSTER.case()
def mark_expires(testbed: Testbed) -> None:
    """After the --linger time of these suites, which is far below the default."""
    mirror = ExternalMirror(testbed).start_synced()
    mirror.clean_wait()
    writes = mirror.start_torn_writes(testbed.nodes[-1], 5)
    expect_equal("dirty regions during the write", mirror.dirty_regions(), {5})
    mirror.speed_up()
    mirror.content.complete(*writes)
    wait_until("the mark expires", lambda: not mirror.dirty_regions(), 45)
    mirror.finish()


@SYNC.case()
def write_is_traced(testbed: Testbed) -> None:
    mirror = ExternalMirror(testbed, "disk").start_synced()
    daemon = testbed.daemons[testbed.node]
    mirror.clean_wait()
    start = quiet_wait(daemon)
    mirror.content.write(5)
    steps = ["request #1 MARK_REGION region 5, LUID 1", "broadcast MARK 5", "delivered from node 1: MARK 5",
             "write log device: durable (1 ms)", "reply #1 FLUSH: ok (1 ms)"]
    expect_trace(daemon, [f"external log {mirror.table.uuid}: {step}" for step in steps], start)
    mirror.finish()


@SYNC.case()
def daemon_reads_kernel_log(testbed):
    mirror = ExternalMirror(testbed, "disk nosync", regions=REGIONS, kernel_log=True)
    leave_crashed_log(mirror)
    mirror.change("disk", kernel_log=False).expect_resync_of(WRITTEN)


@SYNC.case()
def kernel_reads_daemon_log(testbed):
    mirror = ExternalMirror(testbed, "disk nosync", regions=REGIONS)
    leave_crashed_log(mirror)
    mirror.change("disk", kernel_log=True).expect_resync_of(WRITTEN)


@SYNC.case("clean", "dirty", "mixed")
def header_written_by_lvm(testbed, bitmap):
    fill, dirty = {"clean": (0xFF, []), "dirty": (0x00, range(REGIONS)), "mixed": (0xFE, range(0, REGIONS, 8))}[bitmap]
    mirror = ExternalMirror(testbed, regions=REGIONS)
    log_device.initialize_like_lvm(mirror.log, fill)
    mirror.expect_resync_of(dirty)
