# SPDX-License-Identifier: GPL-2.0-or-later
"""Tables whose kernel acknowledges a write that has missed a leg. No resync may overwrite the only copy of such a write."""

from umlcluster.external.content import REGION_BLOCKS
from umlcluster.external.diagnosis import reason_wait
from umlcluster.external.expect import expect, expect_blocked, expect_failure
from umlcluster.external.mirror import SLOW_REGIONS, ExternalMirror
from umlcluster.lab import wait_until

from .device_fault_cases import LEG_FAILED
from .leg_record_cases import OUTDATED, expect_refused_order
from .suites import LEGS_CLUSTER, LEGS_SHORT, legs_case

REGION = 5


def start(testbed, kind):
    testbed.allow(LEG_FAILED + "|Primary mirror .* failed")
    return ExternalMirror.of_kind(testbed, kind).start_synced()


def stop_on_first_leg(mirror, writers):
    """All nodes lose the first leg, and these write all blocks of one region at once. Returns the writes, which wait."""
    mirror.legs[0].fail(mirror.nodes)
    writes = [mirror.content.start_write(REGION, writers[block % len(writers)], block) for block in range(REGION_BLOCKS)]
    for node in writers:
        reason_wait(mirror, node, "leg", "I/O is stopped", mirror.legs[0].name)
    expect_blocked(*(write.command for write in writes))
    return writes


def restore_first_leg(mirror):
    """The leader is last, because its restore lets the other nodes continue; see only_other_node_loses_first_leg."""
    mirror.legs[0].restore(reversed(mirror.nodes))


def end_on_first_leg(mirror, kind):
    """The owner keeps the first leg: it aborts the move, or resyncs from that leg."""
    if kind == "pvmove":
        mirror.make_linear(mirror.legs[0])
        mirror.finish_on(mirror.legs[0])
    else:
        mirror.reload()
        mirror.finish()


def lose_first_leg_briefly(testbed, kind, writers):
    mirror = start(testbed, kind)
    writes = stop_on_first_leg(mirror, writers)
    restore_first_leg(mirror)
    mirror.content.complete(*writes)
    for node in testbed.nodes:
        mirror.content.write(REGION, node, node.number)
        mirror.content.write(REGION + node.number, node)
    # The kernel that has had the error fails its own reads of that region until the table is replaced.
    mirror.content.check_blocks(0, REGION * REGION_BLOCKS)
    end_on_first_leg(mirror, kind)


@legs_case("plain", "plain_core", "pvmove")
@LEGS_SHORT.case("pvmove")
def first_leg_returns(testbed, kind):
    lose_first_leg_briefly(testbed, kind, [testbed.nodes[-1]])


@LEGS_CLUSTER.case("plain", "pvmove")
def first_leg_returns_to_all_writers(testbed, kind):
    lose_first_leg_briefly(testbed, kind, testbed.nodes)


@legs_case("plain", "pvmove")
def first_leg_returns_under_load(testbed, kind):
    mirror, node = start(testbed, kind), testbed.nodes[-1]
    mirror.start_load()
    mirror.legs[0].fail(testbed.nodes)
    reason_wait(mirror, node, "leg", "I/O is stopped")
    restore_first_leg(mirror)
    mirror.content.progress_wait()
    end_on_first_leg(mirror, kind)


@LEGS_CLUSTER.case("plain", "pvmove")
def only_other_node_loses_first_leg(testbed, kind):
    """The leader restores the write at once. The kernel then writes that region to the lost leg alone, and reports the error."""
    mirror, node = start(testbed, kind), testbed.nodes[-1]
    mirror.legs[0].fail([node])
    mirror.content.write(REGION, node)
    expect_failure(mirror.content.start_write(REGION, node, 0).command)
    mirror.legs[0].restore([node])
    mirror.content.write(REGION, node, 1)
    end_on_first_leg(mirror, kind)


def drop_first_leg(mirror, writes):
    """The second leg has all data, and a disk log refuses the first one as its source after it has returned."""
    first, second = mirror.legs
    mirror.make_linear(second)
    # The kernel sends the writes that were queued behind the first one to the dead leg alone, and fails them.
    acknowledged = [write for write in writes if write.command.wait(90) == 0]
    expect(acknowledged, "the write that has reached the second leg succeeds")
    mirror.content.complete(*acknowledged)
    mirror.finish_on(second)
    first.restore(mirror.nodes)
    if mirror.table.log:
        expect_refused_order(mirror, (first, second), OUTDATED)
    mirror.change(legs=(second, first)).create().finish()


@legs_case("plain", "plain_core", "pvmove")
def dead_first_leg_is_dropped_by_command(testbed, kind):
    mirror, node = start(testbed, kind), testbed.nodes[-1]
    writes = stop_on_first_leg(mirror, [node])
    testbed.start_ctl(node, "fail-kept", mirror.name).check(90)
    wait_until("a write ends", lambda: any(write.command.status() is not None for write in writes))
    drop_first_leg(mirror, writes)


@legs_case()
def second_leg_misses_write(testbed):
    """The write goes on at once. The leg that has missed it cannot become the source."""
    mirror, node = start(testbed, "plain"), testbed.nodes[-1]
    mirror.legs[1].fail([node])
    mirror.content.write(REGION, node)
    mirror.legs[1].restore([node])
    reason_wait(mirror, node, "leg-failed", mirror.legs[1].name)
    mirror.content.check_device(mirror.length)
    mirror.remove_in_order()
    expect(mirror.differing_regions() == {REGION}, "the second leg lacks the write")
    expect_refused_order(mirror, tuple(reversed(mirror.legs)), OUTDATED)
    mirror.create().finish()


@legs_case()
def refused_table_is_removed_under_a_write(testbed):
    """No reply can fail that write. It reaches both legs, so the resync from the complete one keeps it."""
    mirror, node = start(testbed, "plain"), testbed.nodes[-1]
    mirror.legs[1].fail([node])
    mirror.content.write(REGION, node)
    mirror.legs[1].restore([node])
    mirror.remove_in_order()
    reason_wait(mirror.change(legs=tuple(reversed(mirror.legs))).create([node]), node, "refused", OUTDATED)
    write = mirror.content.start_write(REGION, node, 0)
    expect_blocked(write.command)
    mirror.dmsetup("remove", "--force", "--retry", nodes=[node])
    mirror.content.complete(write)
    mirror.change(legs=tuple(mirror.legs)).create().finish()


@legs_case()
def destination_misses_write_after_full_count(testbed):
    """LVM has seen 100 %, and switches. Its suspend waits until the destination has the write."""
    mirror, node = start(testbed, "pvmove"), testbed.nodes[-1]
    destination = mirror.legs[1]
    destination.fail([node])
    mirror.content.write(REGION, node)
    destination.fail(testbed.nodes)
    mirror.load_linear(destination)
    suspends = [mirror.start_dmsetup(each, "suspend", "--nolockfs") for each in testbed.nodes]
    reason_wait(mirror, node, "leg", "the suspend of this pvmove waits", destination.name)
    expect_blocked(suspends[-1])
    destination.restore(testbed.nodes)
    for suspend in suspends:
        suspend.check(90)
    mirror.resume()
    mirror.finish_on(destination)


@legs_case("plain", "pvmove")
def lenient_resync_under_load(testbed, kind):
    """The daemon copies these tables, several regions at a time, so the load starts before the resync can end."""
    mirror = ExternalMirror.of_kind(testbed, kind, regions=SLOW_REGIONS)
    mirror.legs[1].suspend(testbed.nodes)
    mirror.create()
    writes = [mirror.content.start_write(region, node) for node in testbed.nodes for region in (node.number, 200 + node.number)]
    mirror.expect_resyncing()
    mirror.legs[1].delay_writes(testbed.nodes, 50)
    mirror.start_load()
    mirror.content.complete(*writes)
    mirror.speed_up()
    mirror.finish()
