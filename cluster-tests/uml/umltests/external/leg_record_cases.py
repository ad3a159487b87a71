# SPDX-License-Identifier: GPL-2.0-or-later
"""The log device records its legs, so a table with other legs or another order does not inherit its clean bits."""

from umlcluster.external import log_device
from umlcluster.external.content import Content
from umlcluster.external.diagnosis import reason_wait, remove_refused, run_advice
from umlcluster.external.expect import expect, expect_blocked, expect_equal
from umlcluster.external.mirror import SLOW_REGIONS, ExternalMirror

from .device_fault_cases import LEG_FAILED
from .suites import LEGS, LEGS_CLUSTER, LEGS_SHORT, legs_case

OUTDATED = "its first leg lacks data"
FOREIGN = "its first leg is new"


def used_mirror(testbed):
    """It is in sync, has been written, and is removed."""
    mirror = ExternalMirror(testbed).start_synced()
    mirror.content.write(2)
    mirror.finish()
    return mirror


def expect_refused_order(mirror, legs, cause):
    """A table with these legs is refused, and changes no leg and no bit. The mirror keeps its previous table."""
    table, node = mirror.table, mirror.nodes[-1]
    before = [volume.read() for volume in (*legs, mirror.log)]
    remove_refused(mirror.change(legs=legs, handle_errors=True, keep_log=False).create([node]), node, cause, holds_reads=True)
    expect([volume.read() for volume in (*legs, mirror.log)] == before, "the legs and the log device are unchanged")
    mirror.table = table


def expect_start_without_copy(mirror, nodes=None):
    def written():
        return [leg.sectors_written(mirror.nodes) for leg in mirror.table.legs]

    before = written()
    mirror.create(nodes).sync_wait(nodes)
    expect_equal("sectors written to the legs", written(), before)


@legs_case("inactive", "reload")
@LEGS_SHORT.case("inactive")
def new_leg_with_old_log(testbed, moment):
    mirror = used_mirror(testbed)
    legs = (mirror.legs[0], *testbed.add_volumes("new"))
    if moment == "reload":
        mirror.create().reload(legs=legs)
    else:
        mirror.change(legs=legs).create()
    mirror.content.write(3, testbed.nodes[-1])
    mirror.finish()
    expect_start_without_copy(mirror)
    mirror.finish()


@legs_case()
def removed_leg_returns(testbed):
    """The log knows the leg, but it has missed a write. `nosync` does not excuse that."""
    mirror = ExternalMirror(testbed, legs=3).start_synced()
    mirror.reload(legs=tuple(mirror.legs[:2]))
    mirror.content.write(2)
    mirror.reload("disk nosync", legs=tuple(mirror.legs))
    mirror.finish()


@legs_case()
def log_of_removed_mirror(testbed):
    mirror = ExternalMirror(testbed, name="second")
    mirror.log = used_mirror(testbed).log
    mirror.change("disk").create().finish()


@legs_case()
@LEGS_SHORT.case()
def swapped_after_interrupted_resync(testbed):
    mirror = ExternalMirror(testbed, regions=SLOW_REGIONS).slow_down().create()
    mirror.expect_resyncing()
    mirror.remove()
    mirror.speed_up()
    expect(mirror.differing_regions(), "the second leg is incomplete")
    expect_refused_order(mirror, tuple(reversed(mirror.legs)), OUTDATED)
    mirror.create().finish()


@legs_case()
def swapped_in_sync(testbed):
    mirror = used_mirror(testbed)
    expect_start_without_copy(mirror.change(legs=tuple(reversed(mirror.legs))))
    mirror.content.write(3)
    mirror.finish()


@legs_case("second", "sync")
def outdated_first_leg(testbed, way_on):
    """The first leg dies and is dropped. It may return as a further leg, or with `sync`, which goes back to its old data."""
    mirror = ExternalMirror(testbed, legs=3).start_synced()
    old, *others = mirror.legs
    testbed.allow(LEG_FAILED)
    old.fail(testbed.nodes)
    write = mirror.content.start_write(5)
    reason_wait(mirror, testbed.node, "leg-failed", old.name)
    mirror.reload(legs=tuple(others))
    mirror.content.complete(write)
    mirror.finish()
    old.restore(testbed.nodes)
    expect_refused_order(mirror, (old, *others), OUTDATED)
    if way_on == "sync":
        mirror.content = Content(testbed, mirror, old.read())
        mirror.change("disk sync", legs=(old, *others))
    else:
        mirror.change(legs=(*others, old))
    mirror.create().finish()


@legs_case()
def migrated_first_leg(testbed):
    """An array has copied the disk to one with another WWID."""
    mirror = used_mirror(testbed)
    [migrated] = testbed.add_volumes("migrated")
    migrated.write(mirror.legs[0].read())
    expect_start_without_copy(mirror.change(legs=(migrated, mirror.legs[1])))
    mirror.content.write(3)
    mirror.finish()


@legs_case()
def blank_first_leg(testbed):
    mirror = used_mirror(testbed)
    [blank] = testbed.add_volumes("blank")
    blank.zero()
    expect_refused_order(mirror, (blank, mirror.legs[1]), FOREIGN)
    mirror.change(legs=(mirror.legs[1], blank)).create().finish()


@legs_case()
def legs_without_identity(testbed):
    """Their bits are trusted."""
    mirror = ExternalMirror(testbed)
    legs = tuple(testbed.add_volumes(name, uuid=name)[0] for name in ("nameless0", "nameless1"))
    mirror.content = Content(testbed, mirror, legs[0].read())
    mirror.change(legs=legs).create().content.write(2)
    mirror.finish()
    mirror.expect_resync_of([])


@LEGS_CLUSTER.case("order", "leg")
@LEGS_SHORT.case("order")
def nodes_disagree(testbed, difference):
    """The second node waits, because a change of the table begins in the same way. fail-kept ends the wait."""
    mirror = ExternalMirror(testbed)
    first, second = testbed.nodes
    right = mirror.create([first]).table
    mirror.sync_wait([first])
    legs = tuple(reversed(mirror.legs)) if difference == "order" else (mirror.legs[0], *testbed.add_volumes("other"))
    create = mirror.start_dmsetup(second, "create", table=mirror.change(legs=legs).table.line())
    entry = reason_wait(mirror, second, "mismatch", f"node {first.number}")
    mirror.content.write(2, first)
    expect_blocked(create)
    run_advice(second, entry, rf"mirrorlogctl fail-kept {mirror.name}")
    create.check(90)
    remove_refused(mirror, second, "differ from those of the running tables", holds_reads=True)
    mirror.table = right
    mirror.create([second]).content.write(4, second)
    mirror.finish()


@LEGS.case()
@LEGS_SHORT.case()
def kernel_log_takes_turns(testbed):
    """The kernel's `disk` log reads the sealed log and voids its record. Neither change of hands starts a resync."""
    mirror, node = used_mirror(testbed), testbed.node
    regions = mirror.table.regions
    expect_equal("regions in the sealed header", log_device.region_count(mirror.log), regions + 1)
    expect_start_without_copy(mirror.change(kernel_log=True), [node])
    mirror.content.write(3)
    mirror.remove([node])
    expect_equal("regions in the kernel's header", log_device.region_count(mirror.log), regions)
    expect_start_without_copy(mirror.change(kernel_log=False))
    mirror.content.write(4)
    mirror.finish()
    expect_equal("regions in the header that is sealed again", log_device.region_count(mirror.log), regions + 1)
