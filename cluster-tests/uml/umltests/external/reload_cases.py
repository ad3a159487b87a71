# SPDX-License-Identifier: GPL-2.0-or-later
"""Tables that are replaced, suspended and resumed while they are written."""

from umlcluster.external.content import Content
from umlcluster.external.expect import expect, expect_blocked, expect_equal
from umlcluster.external.mirror import SLOW_REGIONS, ExternalMirror
from umlcluster.external.table import REGION_SECTORS

from .suites import ALONE, QUORUM, RELOAD


@RELOAD.case()
@ALONE.case()
def same_uuid_with_other_legs(testbed):
    """An equal UUID and length do not imply equal legs: the new pair is copied."""
    mirror = ExternalMirror(testbed, "core").start_synced()
    source, target = testbed.add_volumes("source", "target")
    mirror.content = Content(testbed, mirror, source.read())
    mirror.reload(legs=(source, target))
    mirror.content.write(2)
    mirror.finish()


@RELOAD.case("core", "disk")
@ALONE.case("disk")
def grow_under_load(testbed, log):
    mirror = ExternalMirror(testbed, log).start_busy()
    mirror.reload(sectors=48 * REGION_SECTORS)
    mirror.content.write(42)
    mirror.content.progress_wait()
    mirror.finish()


@RELOAD.case()
def grow_copies_only_new_regions(testbed):
    mirror = ExternalMirror(testbed, "disk nosync").start_synced()
    mirror.reload("disk", sectors=48 * REGION_SECTORS)
    mirror.sync_wait()
    mirror.remove()
    mirror.expect_copied(range(32, 48))


@RELOAD.case("core", "disk sync")
def add_leg_under_load(testbed, log):
    mirror = ExternalMirror(testbed, log.split()[0]).start_busy()
    mirror.reload(log, legs=(*mirror.legs, *testbed.add_volumes("added")))
    mirror.content.progress_wait()
    mirror.finish()


@RELOAD.case()
def change_log_type_under_load(testbed):
    mirror = ExternalMirror(testbed, "core").start_busy()
    for log in ("disk", "core", "disk"):
        mirror.reload(log)
        mirror.sync_wait()
        mirror.content.progress_wait()
        expect_equal("log type", mirror.status().log.split()[0], f"clustered-{log}")
    mirror.finish()


@RELOAD.case()
def inactive_table_has_no_effect(testbed):
    """`sync` in a table that is loaded, and cleared without a resume, does not start a resync."""
    mirror = ExternalMirror(testbed, "disk nosync").start_synced()
    for command in (mirror.change("disk sync").load, lambda: mirror.dmsetup("clear")):
        command()
        mirror.content.write(2)
        expect(mirror.status().complete, "the mirror stays in sync")
    mirror.remove()
    mirror.expect_copied([])


def cycle_ten_times(mirror, options):
    """In one command, so that the cycles follow each other closely."""
    cycle = f"dmsetup suspend {options} {mirror.name}; dmsetup resume {mirror.name}"
    mirror.testbed.node.shell(f"for i in $(seq 10); do {cycle}; done")
    mirror.content.progress_wait()


@RELOAD.case("core", "disk")
@ALONE.case("disk")
def suspend_cycles_under_load(testbed, log):
    mirror = ExternalMirror(testbed, log).start_busy()
    cycle_ten_times(mirror, "")
    mirror.finish()


@RELOAD.case("noflush", "nolockfs")
def suspend_cycles_during_resync(testbed, option):
    """The suspend waits for writes to regions that its kernel no longer resyncs, so the daemon copies them (rule C)."""
    mirror = ExternalMirror(testbed, regions=SLOW_REGIONS).start_resyncing()
    cycle_ten_times(mirror, f"--{option}")
    mirror.expect_resyncing()
    mirror.speed_up()
    mirror.finish()


@QUORUM.case()
def unchanged_table_reloads_node_by_node(testbed):
    mirror = ExternalMirror(testbed).start_busy()
    for node in testbed.nodes:
        mirror.load([node])
        mirror.dmsetup("resume", "--noflush", "--nolockfs", nodes=[node])
        mirror.content.progress_wait()
    mirror.finish()


@QUORUM.case("added", "replaced")
def new_leg_waits_for_all_nodes(testbed, change):
    """A node with the old table would bypass the new leg, so the RESUME waits until every node has suspended."""
    mirror = ExternalMirror(testbed).start_busy()
    first, second, third = testbed.nodes
    kept = mirror.legs if change == "added" else mirror.legs[:1]
    mirror.change("disk sync", legs=(*kept, *testbed.add_volumes("new"))).load()
    mirror.suspend([first])
    resume = mirror.start_dmsetup(first, "resume")
    testbed.status_wait(first, r"(?i)resume.*suspend")
    mirror.content.write(2, third)
    mirror.suspend([second])
    expect_blocked(resume)
    mirror.content.write(3, third)
    mirror.suspend([third])
    resume.check(90)
    mirror.resume([second, third])
    mirror.content.progress_wait()
    mirror.finish()
