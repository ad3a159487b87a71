# SPDX-License-Identifier: GPL-2.0-or-later
"""Tables that cannot be right. The newcomer is refused and writes nothing, and the running mirror is unaffected."""

import dataclasses

from umlcluster.external.diagnosis import entry_of, open_incidents, reason_wait, remove_refused
from umlcluster.external.expect import expect, expect_equal
from umlcluster.external.mirror import ExternalMirror
from umlcluster.external.table import REGION_SECTORS

from .device_fault_cases import LOG_FAILED
from .refusal_cases import expect_refusal
from .suites import LEGS, LEGS_CLUSTER, LEGS_SHORT, legs_case

# For each mistake: its cause in the status, and the wrong fields of the table, given the running mirror and the new one.
MISTAKES = {
    "log_in_use": ("another mirror uses its log device", lambda good, bad: {"log": good.log}),
    "leg_in_use": ("another mirror uses one of its legs", lambda good, bad: {"legs": (bad.legs[0], good.legs[1])}),
    "uuid_in_use": ("a mirror with other legs has its UUID", lambda good, bad: {"uuid": good.table.uuid}),
    "log_is_leg": ("its log device overlaps one of its legs", lambda good, bad: {"legs": (bad.legs[0], bad.log)}),
    "leg_twice": ("two of its legs overlap", lambda good, bad: {"legs": (bad.legs[0], bad.legs[0])}),
    "legs_overlap": ("two of its legs overlap",
                     lambda good, bad: {"legs": (bad.legs[0], bad.legs[0]), "offsets": (0, 31 * REGION_SECTORS)}),
}  # fmt: skip
BETWEEN_MIRRORS = ("log_in_use", "leg_in_use", "uuid_in_use")
RESUMES = 20  # only some of them put the retries of two tables into the same phase (hazard K22)


def expect_unaffected(good, nodes):
    good.content.write(2, nodes[-1])
    good.suspend(nodes)
    good.resume(nodes)
    good.content.write(4, nodes[0])
    for node in nodes:
        expect_equal(f"state of the running mirror on {node.name}", entry_of(good, node)["state"], "good")


def make_mistake(testbed, mistake, running):
    """The good mirror runs on these nodes, and the last node gets the wrong table. Afterwards the correct one is copied."""
    good, bad, node = ExternalMirror(testbed, name="good"), ExternalMirror(testbed, name="bad"), testbed.nodes[-1]
    good.create(running).sync_wait(running)
    cause, fields = MISTAKES[mistake]
    right, before = bad.table, [volume.read() for volume in (*bad.legs, bad.log)]
    bad.table = dataclasses.replace(right, **fields(good, bad))
    reason_wait(bad.create([node]), node, "refused", cause)
    expect_unaffected(good, running)
    remove_refused(bad, node, cause)
    expect([volume.read() for volume in (*bad.legs, bad.log)] == before, "the refused table has changed no device")
    if others := [each for each in testbed.nodes if each not in running]:
        good.create(others)
    good.finish()
    bad.table = right
    bad.create().finish()


@legs_case(*MISTAKES)
@LEGS_SHORT.case("log_is_leg")
def wrong_table(testbed, mistake):
    make_mistake(testbed, mistake, testbed.nodes)


@LEGS_CLUSTER.case(*BETWEEN_MIRRORS)
@LEGS_SHORT.case("log_in_use")
def wrong_table_on_other_node(testbed, mistake):
    make_mistake(testbed, mistake, [testbed.node])


@LEGS.case()
def wrong_table_is_corrected_by_reload(testbed):
    """The write that has waited then reaches the right legs."""
    good, bad = ExternalMirror(testbed, name="good").start_synced(), ExternalMirror(testbed, name="bad")
    testbed.allow(LOG_FAILED)
    bad.table = dataclasses.replace(bad.table, log=good.log)
    reason_wait(bad.create(), testbed.node, "refused", "dmsetup resume --noflush --nolockfs")
    write = bad.content.start_write(3)
    for _ in range(RESUMES):
        expect_unaffected(good, testbed.nodes)
    bad.change("disk").load()
    bad.dmsetup("resume", "--noflush", "--nolockfs")
    bad.content.complete(write)
    bad.finish()
    good.finish()


@legs_case()
@LEGS_SHORT.case()
def uuid_in_two_segments(testbed):
    """The second segment is refused, and `dmsetup create` ends."""
    mirror, node = ExternalMirror(testbed, "core", regions=2), testbed.nodes[-1]
    sectors = mirror.table.sectors
    second = dataclasses.replace(mirror.table, offsets=(sectors, sectors))
    mirror.dmsetup("create", table=f"{mirror.table.line()}\n{second.line(sectors)}", nodes=[node])
    remove_refused(mirror, node, "another target of the same device")
    mirror.create().finish()


def reload_and_write(mirror, node):
    mirror.load([node])
    mirror.dmsetup("resume", "--noflush", "--nolockfs", nodes=[node])
    mirror.content.write(2, node)


@legs_case("load", "resume")
def write_protected_log(testbed, moment):
    """With a UUID like LVM's, only the resume shows that the log is not LVM's volume. Any other node runs the mirror."""
    mirror, (*others, node) = ExternalMirror(testbed), testbed.nodes
    if moment == "load":
        mirror.change(uuid="protected")
    for other in others:
        mirror.create([other]).sync_wait([other])
    mirror.log.write_protect([node])
    if moment == "load":
        expect_refusal(mirror, r"write-protected", mirror.legs)
    else:
        mirror.create([node])
    for other in others:
        reload_and_write(mirror, other)
    if moment == "resume":
        remove_refused(mirror, node, "its log device is write-protected")
    expect_equal("incidents", open_incidents(mirror, node), {"refusal"})
    mirror.log.write_protect([node], False)
    mirror.create([node]).finish()


@LEGS_CLUSTER.case()
def volume_that_lvm_activates_read_only(testbed):
    """Its node is served. The reload on the other node would make it the leader."""
    mirror, (writer, reader) = ExternalMirror(testbed), testbed.nodes
    [mirror.log] = testbed.add_volumes("volume-log", uuid=mirror.table.uuid)
    mirror.log.zero()
    mirror.change("disk").create([writer]).sync_wait([writer])
    for volume in *mirror.legs, mirror.log:
        volume.write_protect([reader])
    mirror.dmsetup("create", "--readonly", table=mirror.table.line(), nodes=[reader])
    reload_and_write(mirror, writer)
    expect_equal("leader", entry_of(mirror, reader)["leader"], writer.number)
    mirror.content.check_device(mirror.length)
    mirror.remove([reader])
    mirror.remove([writer])
    mirror.check_legs()


@LEGS_CLUSTER.case("write_protect", "fail")
@LEGS_SHORT.case("write_protect")
def leader_cannot_write_log(testbed, fault):
    """The other node takes the lead, and stores the marks of both."""
    mirror, (first, second) = ExternalMirror(testbed).start_synced(), testbed.nodes
    mirror.clean_wait()
    expect_equal("leader", entry_of(mirror, second)["leader"], first.number)
    testbed.allow(LOG_FAILED)
    getattr(mirror.log, fault)([first])
    writes = mirror.start_torn_writes(first, 5)
    expect_equal("dirty regions during the write", mirror.dirty_regions(), {5})
    mirror.speed_up()
    mirror.content.complete(*writes)
    mirror.content.write(6, second)
    for node in testbed.nodes:
        entry = entry_of(mirror, node)
        expect_equal(f"leader and log device on {node.name}", (entry["leader"], entry["health"]), (second.number, "A"))
    mirror.remove([first])
    mirror.log.write_protect([first], False)
    mirror.log.restore([first])
    mirror.create([first]).finish()
