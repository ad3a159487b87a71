# SPDX-License-Identifier: GPL-2.0-or-later
"""A copy meets a bad sector. It never counts as done, and the volume keeps running on its first leg."""

from umlcluster.alerts import expect_alerts
from umlcluster.external.content import BLOCK_BYTES, REGION_BLOCKS
from umlcluster.external.diagnosis import leg_errors, reason_wait
from umlcluster.external.expect import expect, expect_equal
from umlcluster.external.mirror import ExternalMirror
from umlcluster.external.table import REGION_SECTORS
from umlcluster.external.volume import SECTOR_BYTES
from umlcluster.outage import CHECK_CRITICAL, expect_check

from .suites import LEGS, LEGS_SHORT, legs_case

COPY_FAILED = r"I/O error|Write error during recovery"
BLOCK_SECTORS = BLOCK_BYTES // SECTOR_BYTES
BAD_REGION = 16
BAD_BLOCK = BAD_REGION * REGION_BLOCKS + 1
BAD_SECTOR = BAD_BLOCK * BLOCK_SECTORS


def expect_stopped_copy(mirror, position, is_kernel_copy=False):
    """The leader names the disk and the sector. The kernel reports only the region of its own copy."""
    leader, leg = mirror.nodes[0], mirror.table.legs[position]
    sector = BAD_REGION * REGION_SECTORS if is_kernel_copy else BAD_SECTOR
    entry = reason_wait(mirror, leader, "leg-failed", leg.name, f"sector {sector}", "keeps running on its first leg")
    expect_equal("errors of the legs", leg_errors(entry), [["copy"] if index == position else [] for index in (0, 1)])
    expect_check(leader, CHECK_CRITICAL, leg.name)
    return entry


def expect_usable(mirror):
    """Each node writes before, in and after the bad region, and reads all but the bad block."""
    for node in mirror.nodes:
        for region in node.number, BAD_REGION, BAD_REGION + node.number:
            mirror.content.write(region, node)
    mirror.content.check_blocks(0, BAD_BLOCK)
    mirror.content.check_blocks(BAD_BLOCK + 1, mirror.length // BLOCK_BYTES)
    for node in mirror.nodes:
        expect(not mirror.status(node).complete, f"the count is not full on {node.name}")


def copy_past_bad_sector(testbed, kind, position):
    mirror = ExternalMirror.of_kind(testbed, kind)
    testbed.allow(COPY_FAILED)
    mirror.legs[position].fail_sectors(testbed.nodes, BAD_SECTOR, BLOCK_SECTORS)
    entry = expect_stopped_copy(mirror.create(), position, kind == "handle_errors" and position == 1)
    expect_alerts(mirror.nodes[0], "TableFailed", f"TableLegError:{position}")
    expect_usable(mirror)
    if kind == "pvmove":
        expect("pvmove --abort" in entry["help"], f"the advice is to abort: {entry['help']}")
        mirror.make_linear(mirror.legs[0])
        mirror.legs[position].restore(testbed.nodes)
        mirror.finish_on(mirror.legs[0])
    else:
        mirror.legs[position].restore(testbed.nodes)
        mirror.reload()
        mirror.finish()


@legs_case("pvmove", "handle_errors", "plain")
@LEGS_SHORT.case("pvmove")
def bad_sector_on_source(testbed, kind):
    copy_past_bad_sector(testbed, kind, 0)


@legs_case("pvmove", "handle_errors", "plain")
def bad_sector_on_destination(testbed, kind):
    copy_past_bad_sector(testbed, kind, 1)


@LEGS.case()
def repair_after_restart_fails(testbed):
    """A new daemon copies the regions that were marked, and only it sees that the second leg has died meanwhile."""
    mirror, node = ExternalMirror(testbed).start_synced(), testbed.node
    testbed.allow(COPY_FAILED)
    mirror.content.write(BAD_REGION, node)
    testbed.daemons[node].kill()
    mirror.legs[1].fail(testbed.nodes)
    testbed.start_daemons(node)
    entry = reason_wait(mirror, node, "leg-failed", "a copy to leg 1", mirror.legs[1].name)
    expect_equal("errors of the legs", leg_errors(entry), [[], ["copy"]])
    expect_check(node, CHECK_CRITICAL, mirror.legs[1].name)
    expect_alerts(node, "TableFailed", "TableLegError:1")
    mirror.legs[1].restore(testbed.nodes)
    mirror.reload()
    mirror.finish()


@legs_case("pvmove", "handle_errors")
def failed_copy_outlasts_daemon(testbed, kind):
    """The next daemon still knows the disk and the sector, and admits I/O."""
    mirror = ExternalMirror.of_kind(testbed, kind)
    testbed.allow(COPY_FAILED)
    mirror.legs[0].fail_sectors(testbed.nodes, BAD_SECTOR, BLOCK_SECTORS)
    expect_stopped_copy(mirror.create(), 0)
    testbed.daemons[testbed.node].kill()
    testbed.start_daemons(testbed.node)
    expect_stopped_copy(mirror, 0)
    expect_usable(mirror)
    mirror.legs[0].restore(testbed.nodes)
    mirror.reload()
    mirror.finish()
