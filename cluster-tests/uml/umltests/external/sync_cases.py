# SPDX-License-Identifier: GPL-2.0-or-later
"""The initial resync, the flags that control it, and what dmsetup reports."""

from umlcluster.external.expect import expect, expect_equal, expect_failure
from umlcluster.external.mirror import SHORT_PADDING_MIB, SLOW_REGIONS, ExternalMirror
from umlcluster.external.table import REGION_SECTORS
from umlcluster.lab import wait_until

from .suites import ALONE, SYNC


@SYNC.case("core", "disk")
@ALONE.case("disk")
def progress_and_strings(testbed, log):
    """The sync count rises step by step. Status and table have the form that LVM parses."""
    mirror = ExternalMirror(testbed, log, regions=SLOW_REGIONS)
    first, second = mirror.legs
    mirror.slow_down().create()
    counts, regions = [], mirror.table.regions

    def four_steps_seen():
        counts.append(mirror.status().in_sync)
        return len(set(counts) - {0, regions}) >= 4

    wait_until("the sync count rises in steps", four_steps_seen)
    expect_equal("sync counts", counts, sorted(counts))
    mirror.speed_up()
    mirror.sync_wait()
    tail = f"3 clustered-disk {mirror.log.number} A" if log == "disk" else "1 clustered-core"
    status = f"0 {mirror.table.sectors} mirror 2 {first.number} {second.number} {regions}/{regions} 1 AA {tail}"
    expect_equal("status", mirror.dmsetup("status")[0].split(), status.split())
    expect_equal("table", mirror.dmsetup("table")[0].split(), mirror.table.line().split())
    mirror.content.write(2)
    mirror.finish()


@SYNC.case()
def log_device_is_a_dependency(testbed):
    """The reply to CTR names the log device, so the kernel holds it open."""
    mirror = ExternalMirror(testbed).create()
    expect(f"({testbed.major}, {mirror.log.minor})" in mirror.dmsetup("deps")[0], "the table depends on the log device")
    testbed.allow("unable to remove open device")
    expect_failure(testbed.node.start("dmsetup", "remove", mirror.log.name))
    mirror.finish()


@SYNC.case()
def log_device_by_path(testbed):
    mirror = ExternalMirror(testbed)
    mirror.change(log_arguments=f"clustered-disk {mirror.log.device} {REGION_SECTORS}").start_synced()
    mirror.content.write(2)
    mirror.finish()


@SYNC.case()
def short_last_region(testbed):
    mirror = ExternalMirror(testbed, sectors=32 * REGION_SECTORS + 8).start_synced()
    expect_equal("regions", mirror.status().regions, 33)
    mirror.content.write(32, block=0)
    mirror.finish()


@SYNC.case("core", "disk")
@ALONE.case("core")
def nosync_copies_nothing(testbed, log):
    mirror = ExternalMirror(testbed, f"{log} nosync").start_synced()
    mirror.content.write(2)
    mirror.remove()
    expect_equal("regions that differ", mirror.differing_regions(), set(range(32)))
    mirror.expect_copied([])


@SYNC.case("core", "disk", "disk sync")
@ALONE.case("disk")
def second_activation(testbed, log):
    """Only a disk log remembers that the legs are equal, and `sync` overrides it."""
    mirror = ExternalMirror(testbed, log.split()[0]).start_synced()
    mirror.content.write(2)
    mirror.finish()
    mirror.change(log).expect_resync_of([] if log == "disk" else range(32))


@SYNC.case("core sync block_on_error", "disk block_on_error")
def block_on_error_is_accepted(testbed, log):
    mirror = ExternalMirror(testbed, log).start_synced()
    mirror.content.write(2)
    mirror.finish()


def resync_under_load_with(testbed, log, legs):
    mirror = ExternalMirror(testbed, log, legs, SLOW_REGIONS).start_resyncing(SHORT_PADDING_MIB)
    mirror.speed_up()
    mirror.sync_wait()
    mirror.content.progress_wait()
    mirror.finish()


@SYNC.case("core", "disk", "core integrated_flush", "disk integrated_flush")
@ALONE.case("disk")
def resync_under_load(testbed, log):
    resync_under_load_with(testbed, log, 2)


@SYNC.case("core", "disk")
def three_legs(testbed, log):
    resync_under_load_with(testbed, log, 3)


@SYNC.case()
def eight_legs(testbed):
    resync_under_load_with(testbed, "disk", 8)
