# SPDX-License-Identifier: GPL-2.0-or-later
"""The log device records its legs, so a table with other legs or another order does not inherit its clean bits."""

import struct
import uuid

from umlcluster.external import log_device
from umlcluster.external.content import Content
from umlcluster.external.diagnosis import entry_of, reason_wait, remove_refused, run_advice
from umlcluster.external.expect import expect, expect_blocked, expect_equal
from umlcluster.external.mirror import SLOW_REGIONS, ExternalMirror

from .device_fault_cases import LEG_FAILED, LOG_FAILED
from .suites import FAULTS, LEGS, LEGS_CLUSTER, LEGS_SHORT, legs_case

OUTDATED = "its first leg lacks data"
FOREIGN = "its first leg is new"
FAILED = "its first leg has failed earlier"
BY_NAME = "rests only on the names"


def dmsetup_mirror(testbed, log="disk"):
    """Its UUID is not in LVM's form, for which the daemon has other rules and other advice."""
    return ExternalMirror(testbed, log, uuid=str(uuid.uuid4()))


def used_mirror(testbed):
    """It is in sync, has been written, and is removed."""
    mirror = dmsetup_mirror(testbed).start_synced()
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
    reason_wait(mirror, testbed.nodes[0], "sampled", "only because a sample")
    expect_equal("exit status of check", testbed.start_ctl(testbed.nodes[0], "check").wait(90), 0)
    mirror.content.write(3)
    mirror.finish()


@LEGS.case()
def stale_copy_with_one_equal_block(testbed):
    """The copy of a migration was not brought up to date."""
    mirror = used_mirror(testbed)
    [copy] = testbed.add_volumes("copy")
    copy.write(mirror.legs[0].read(4096))
    expect_refused_order(mirror, (copy, mirror.legs[1]), FOREIGN)
    mirror.create().finish()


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


# --- failed legs ----------------------------------------------------------------------------------------------------------


def fail_under_write(mirror, *volumes):
    """Returns the write that waits."""
    testbed = mirror.testbed
    testbed.allow(f"{LEG_FAILED}|{LOG_FAILED}")
    for volume in volumes:
        volume.fail(testbed.nodes)
    write = mirror.content.start_write(5, testbed.nodes[-1])
    if mirror.log in volumes:
        reason_wait(mirror, testbed.nodes[-1], "log-failed")
    else:
        reason_wait(mirror, testbed.nodes[-1], "leg-failed")
    return write


def go_on_linear(mirror, position, with_log):
    """The leg at this position fails. The volume goes on with the other one, and then the failed disks work again."""
    dead = [mirror.legs[position], *([mirror.log] if with_log else [])]
    write = fail_under_write(mirror, *dead)
    mirror.make_linear(mirror.legs[1 - position])
    mirror.content.complete(write)
    mirror.content.write(20)
    for volume in dead:
        volume.restore(mirror.nodes)


@legs_case("alone", "with log")
@LEGS_SHORT.case("alone")
def second_leg_returns_after_linear(testbed, fault):
    """`nosync` does not excuse a failed leg."""
    mirror = dmsetup_mirror(testbed).start_synced()
    go_on_linear(mirror, 1, fault == "with log")
    mirror.reload("disk nosync")
    mirror.finish()


@legs_case("alone", "with log", "with erased log", "core")
def first_leg_returns_after_linear(testbed, fault):
    mirror = dmsetup_mirror(testbed, "core" if fault == "core" else "disk").start_synced()
    go_on_linear(mirror, 0, "log" in fault)
    mirror.remove()
    if fault == "with erased log":
        mirror.log.zero()
    expect_refused_order(mirror, tuple(mirror.legs), FAILED)
    mirror.change(legs=tuple(reversed(mirror.legs))).create().finish()


@FAULTS.case()
def dead_array_is_remembered_after_a_crash(testbed):
    mirror = dmsetup_mirror(testbed).start_synced()
    go_on_linear(mirror, 0, with_log=True)
    testbed.node.kill()
    testbed.reboot(testbed.node)
    expect_refused_order(mirror, tuple(mirror.legs), FAILED)
    mirror.change(legs=tuple(reversed(mirror.legs))).create().finish()


@legs_case("first", "second")
def failed_leg_returns_with_its_data(testbed, which):
    """A reload copies only the dirty regions, and the log then forgets the failure."""
    mirror = dmsetup_mirror(testbed).start_synced()
    leg = mirror.legs[which == "second"]
    write = fail_under_write(mirror, leg)
    leg.restore(testbed.nodes)
    before = mirror.legs[1].sectors_written(testbed.nodes)
    mirror.reload()
    mirror.content.complete(write)
    mirror.finish()
    expect(mirror.legs[1].sectors_written(testbed.nodes) - before < mirror.table.sectors // 2, "there is no full copy")
    expect_start_without_copy(mirror)
    mirror.finish()


@legs_case("first", "second")
def blank_disk_under_cached_wwid(testbed, which):
    mirror = dmsetup_mirror(testbed).start_synced()
    leg = mirror.legs[which == "second"]
    write = fail_under_write(mirror, leg)
    leg.zero()
    leg.restore(testbed.nodes)
    mirror.reload()
    if which == "first":
        for node in testbed.nodes:
            reason_wait(mirror, node, "refused", FAILED)
        mirror.reload(legs=tuple(reversed(mirror.legs)))
    mirror.content.complete(write)
    mirror.finish()


@LEGS.case()
def labels_differ(testbed):
    """Nothing has failed, so nothing shows which leg is right."""
    mirror = used_mirror(testbed)
    header = bytes(1024) + struct.pack("=III", 1, 100, 0) + uuid.uuid4().bytes
    mirror.legs[1].write(header.ljust(4086, b"\0") + b"SWAPSPACE2")
    entry = reason_wait(mirror.create(), testbed.node, "labels", mirror.legs[1].device, "`sync`")
    expect_equal("state", entry["state"], "good")
    mirror.reload("disk sync")
    mirror.finish()


# --- names ----------------------------------------------------------------------------------------------------------------


def give_wwid(testbed, volume, wwid, nodes=None):
    """wwid: as multipath spells it."""
    volume.uuid = f"mpath-{wwid}"
    for node in nodes or testbed.nodes:
        node.run("dmsetup", "remove", "--retry", volume.name)
        testbed.map_volumes(node, [volume])


@LEGS.case()
def wwid_changes_and_changes_back(testbed):
    mirror = used_mirror(testbed)
    for region, wwid in enumerate(("36001405aaaa", mirror.legs[0].uuid.removeprefix("mpath-"))):
        give_wwid(testbed, mirror.legs[0], wwid)
        mirror.create()
        expect(not entry_of(mirror, testbed.node)["refused"], f"the table is served with the WWID {wwid}")
        mirror.content.write(region)
        mirror.finish()


@LEGS.case()
def two_disks_with_one_wwid(testbed):
    """Two maps cannot have one UUID, but the case of a WWID does not count."""
    mirror = dmsetup_mirror(testbed)
    give_wwid(testbed, mirror.legs[0], "36001405abcd")
    give_wwid(testbed, mirror.legs[1], "36001405ABCD")
    reason_wait(mirror.create(), testbed.node, "refused", BY_NAME, "naa.6001405abcd", "ignore_identities")
    mirror.reload("disk ignore_identities")
    mirror.content.write(2)
    mirror.finish()


@LEGS_CLUSTER.case()
def nodes_see_other_wwids(testbed):
    mirror = dmsetup_mirror(testbed)
    first, second = testbed.nodes
    give_wwid(testbed, mirror.legs[1], "36001405bbbb", [second])
    mirror.create([first]).sync_wait([first])
    create = mirror.start_dmsetup(second, "create", table=mirror.table.line())
    entry = reason_wait(mirror, second, "mismatch", BY_NAME, "naa.6001405bbbb", "ignore_identities")
    run_advice(second, entry, rf"mirrorlogctl fail-kept {mirror.name}")
    create.check(90)
    remove_refused(mirror, second, BY_NAME, holds_reads=True)
    mirror.change("disk ignore_identities").create([second]).content.write(4, second)
    mirror.finish()


@LEGS.case()
def nvme_uuid_is_an_identity(testbed):
    """The record of release 0.8 has no identity for such a disk, as here with `ignore_identities`."""
    mirror = ExternalMirror(testbed, "disk ignore_identities")
    [new] = testbed.add_volumes("new")
    for volume in (*mirror.legs, new):
        give_wwid(testbed, volume, f"uuid.{uuid.uuid4()}")
    mirror.create().finish()
    expect_start_without_copy(mirror.change("disk"))
    mirror.finish()
    mirror.change(legs=(mirror.legs[0], new)).create().finish()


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
