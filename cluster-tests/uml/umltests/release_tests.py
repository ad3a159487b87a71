# SPDX-License-Identifier: GPL-2.0-or-later
"""Compatibility with releases 0.2 to 0.6: their disks, a rolling upgrade, and the output of commands."""

import os
import time

from umlcluster import checks, release_output
from umlcluster.cluster import on_each
from umlcluster.daemon import RUN_DIR
from umlcluster.external.expect import expect_equal
from umlcluster.guest import BUILD
from umlcluster.lab import Lab, test, wait_until
from umlcluster.metadata import HEADERS_BLOCK
from umlcluster.mirror import SECTOR_BYTES
from umlcluster.mixed import (NEW, OLD, RELEASE_0_2, RELEASE_0_3, RELEASE_0_4, RELEASE_0_5, RELEASE_0_6, RELEASES_OF_FORMAT_1,
                              Mixed, release_dir)
from umlcluster.torn import check_torn, start_torn_writes
from umlcluster.writer import BLOCK_BYTES

from .degraded_route_tests import LEG_MIB, THINK_MS
from .leg_tests import disk_fails, disk_returns, leg_state_wait
from .shortcut_tests import degraded_route_wait
from .start_tests import GOES_OUT
from .upkeep_tests import expect_refusal

SLOW_MS = 700
EXTERNAL_SECTORS = 2048
EXTERNAL_OFFSETS = (16384, 20480)  # of its legs on the unused disk, in sectors


def disk_read(busy, disk, offset, size):
    with open(busy.cluster.disk_path(disk), "rb") as file:
        file.seek(offset)
        return file.read(size)


# --- disks that the release left -----------------------------------------------------------------------------------------


def leave_clean(busy):
    busy.deactivate(*busy.nodes)
    checks.check_all_clean(busy.mirror)
    return {"leg0": "good", "leg1": "good"}


def leave_degraded(busy):
    disk_fails(busy, busy.nodes, "leg0")
    busy.deactivate(*busy.nodes)
    on_each(lambda node: busy.mirror.disk_mend(node, "leg0"), busy.nodes)
    return {"leg1": "good"}


def replace_adds_a_leg(busy: Mixed) -> bool:
    """From release 0.4 on, a leg in sync stays until its replacement is rebuilt. The first node still has the release."""
    return "  remove NAME DISK" in busy.mirror.tell(busy.nodes[0], "--help")


def leave_rebuilding(busy):
    mirror, node = busy.mirror, busy.nodes[0]
    mirror.tell(node, "copy", "rate", "256K")
    mirror.tell(node, "replace", "data", "1", mirror.disk_device("spare"), "--wipe")
    mirror.status_wait(busy.daemons[node], "a part is copied", lambda status: 0 < status["dirty_regions"] < status["regions"])
    busy.deactivate(*busy.nodes)
    return {"leg0": "good", "spare": "building"} | ({"leg1": "good"} if replace_adds_a_leg(busy) else {})


def leave_crashed(busy):
    torn = start_torn_writes(busy, busy.nodes)
    busy.power_cut()
    check_torn(busy, torn)
    return {"leg0": "good", "leg1": "good"}


def leave_failing_a_leg(busy, step):
    """The disks are slow, so that the power fails before the next step of the leg change."""
    mirror = busy.mirror
    busy.load.stop(busy.nodes)
    for disk in "leg0", "leg1":
        on_each(lambda node, disk=disk: mirror.disk_slow(node, disk, SLOW_MS), busy.nodes)
    busy.nodes[0].start(f"{BUILD}/mirrorlogctl", "fail", "data", "1")
    wait_until(step, lambda: GOES_OUT[step](1, *mirror.newest_areas()), poll_seconds=0.01)
    busy.power_cut()
    expect_equal("the open proposal", mirror.newest_areas()[0].note, "out")
    return {"leg0": "good", "leg1": "good"}


def leave_proposed(busy):
    return leave_failing_a_leg(busy, "a leg is to go out")


def leave_voted(busy):
    return leave_failing_a_leg(busy, "all nodes have agreed")


def upgrade_offline(busy):
    """The new daemons get nothing from the old ones but the disks."""
    if not busy.alive:
        busy.installed = dict.fromkeys(busy.nodes, NEW)
        busy.boot(*busy.nodes)
        return
    on_each(lambda daemon: daemon.stop(), busy.daemons.values())
    on_each(lambda node: node.shell(f"rm -r {RUN_DIR}"), busy.nodes)
    on_each(lambda node: busy.install(node, NEW), busy.nodes)
    busy.daemons_start(busy.nodes)


def check_content(busy, node, legs):
    """Every block that the node reads from the mirror is what one of these legs had."""
    node.run("dd", f"if={busy.mirror.device}", "of=/run/share/content", "bs=1M", "iflag=direct")
    with open(os.path.join(node.share, "content"), "rb") as file:
        content = file.read()
    if len(content) != len(legs[0]):
        raise checks.CheckError(f"the mirror has {len(content)} bytes, and had {len(legs[0])}")
    for offset in range(0, len(content), BLOCK_BYTES):
        block = slice(offset, offset + BLOCK_BYTES)
        if all(content[block] != leg[block] for leg in legs):
            raise checks.CheckError(f"the block at byte {offset} is not what the release stored")


def open_disks(lab, release, node_count, leave):
    # Three slices in all leave the last block of each region free for torn writes.
    busy = Mixed(lab, release, node_count, slices_per_node=3 // node_count)
    mirror, label = busy.mirror, busy.mirror.label
    busy.expect_versions(*[OLD] * node_count)
    states = leave(busy)
    if mirror.legs() != states:
        raise checks.CheckError(f"the release left {mirror.legs()}, not {states}")
    legs = [disk_read(busy, disk, label.data_offset_bytes, label.size_bytes) for disk in mirror.good_disks()]
    upgrade_offline(busy)
    busy.expect_versions(*[NEW] * node_count)
    mirror.activate(*busy.nodes)
    check_content(busy, busy.nodes[-1], legs)
    mirror.converted_wait()
    converted = mirror.newest_areas()[0]
    expect_equal("the place of the data", (converted.data_offset_bytes, converted.size_bytes),
                 (label.data_offset_bytes, label.size_bytes))  # fmt: skip
    if leave is leave_clean:
        expect_equal("bytes resynced", sum(daemon.mirror_status("data")["copied_bytes"] for daemon in busy.daemons.values()), 0)
    busy.write(*busy.nodes)
    if leave is leave_degraded:
        leg_state_wait(busy, 0, "out")
        disk_returns(busy, busy.nodes, "leg0")
    elif leave in (leave_proposed, leave_voted) and converted.states[1] == "out":
        disk_returns(busy, busy.nodes, "leg1")
    busy.end()
    busy.cluster.close()


def open_all_disks(lab, node_count, commit):
    release = release_dir(lab, commit)
    for leave in (leave_clean, leave_degraded, leave_rebuilding, leave_crashed, leave_proposed, leave_voted):
        try:
            open_disks(lab, release, node_count, leave)
        except checks.CheckError as error:
            raise checks.CheckError(f"{leave.__name__}: {error}") from error


@test
def release_disks(lab):
    """Disks that release 0.2 left clean, degraded, rebuilding, crashed or in a leg change are converted with all data."""
    open_all_disks(lab, 1, RELEASE_0_2)


@test
def release_disks_cluster(lab):
    """The same with three nodes."""
    open_all_disks(lab, 3, RELEASE_0_2)


@test
def release_0_3_disks(lab):
    """Disks that release 0.3 left clean, degraded, rebuilding, crashed or in a leg change are converted with all data."""
    open_all_disks(lab, 1, RELEASE_0_3)


@test
def release_0_3_disks_cluster(lab):
    """The same with three nodes."""
    open_all_disks(lab, 3, RELEASE_0_3)


@test
def release_0_4_disks(lab: Lab) -> None:
    """Disks that release 0.4 left clean, degraded, rebuilding, crashed or in a leg change open with all data."""
    open_all_disks(lab, 1, RELEASE_0_4)


@test
def release_0_4_disks_cluster(lab: Lab) -> None:
    """The same with three nodes."""
    open_all_disks(lab, 3, RELEASE_0_4)


@test
def release_0_5_disks(lab: Lab) -> None:
    """As release_0_4_disks, from release 0.5."""
    open_all_disks(lab, 1, RELEASE_0_5)


# --- rolling upgrade -----------------------------------------------------------------------------------------------------


def fail_and_replace(busy, by):
    """The source leg fails on all nodes, and this node replaces it."""
    mirror = busy.mirror
    (disk, other), new = mirror.source_and_other(), mirror.spare_disk()
    leg = mirror.leg_disks().index(disk)
    disk_fails(busy, busy.nodes, disk)
    mirror.tell(by, "replace", "data", str(leg), mirror.disk_device(new), "--wipe")
    leg_state_wait(busy, leg, "good")
    busy.check()
    if set(mirror.good_disks()) != {other, new}:
        raise checks.CheckError(f"the legs are {mirror.legs()}")
    on_each(lambda node: mirror.disk_mend(node, disk), busy.nodes)


def use_external_table(busy, nodes):
    """Upgraded daemons serve an external table with what they inherited: the kernel's socket and the run directory."""
    disk = busy.mirror.spare_disk()
    legs = " ".join(f"{busy.cluster.disk_number(disk)} {offset}" for offset in EXTERNAL_OFFSETS)
    table = f"0 {EXTERNAL_SECTORS} mirror userspace 3 external-log clustered-core 256 2 {legs} 1 handle_errors"
    on_each(lambda node: node.run("dmsetup", "create", "external", "--table", table), nodes)
    texts = [f"{node.name} of {len(nodes)}".ljust(BLOCK_BYTES) for node in nodes]
    for block, (node, text) in enumerate(zip(nodes, texts)):
        node.file_put("block", text)
        node.run("dd", "if=/run/share/block", "of=/dev/mapper/external", f"bs={BLOCK_BYTES}", f"seek={block}", "oflag=direct")
    wait_until("the external table is in sync", lambda: " 8/8 1 AA " in nodes[0].run("dmsetup", "status", "external"))
    on_each(lambda node: node.run("dmsetup", "remove", "--retry", "external"), nodes)
    one, other = (disk_read(busy, disk, offset * SECTOR_BYTES, EXTERNAL_SECTORS * SECTOR_BYTES) for offset in EXTERNAL_OFFSETS)
    if one != other or not one.startswith("".join(texts).encode()):
        raise checks.CheckError("the legs of the external table differ, or lack a write")


def expect_upkeep_refused(busy, reasons):
    spare = busy.mirror.spare_disk()
    before = disk_read(busy, spare, 0, BLOCK_BYTES)
    for node, reason in reasons.items():
        expect_refusal(node, reason, "spare", "add", "data", busy.mirror.disk_device(spare), "--wipe")
        expect_refusal(node, reason, "set", "data", "--re-add-after", "1m")
        expect_refusal(node, reason, "verify", "data", "--older-than", "25d")
    if disk_read(busy, spare, 0, BLOCK_BYTES) != before:
        raise checks.CheckError("a spare that was refused has been written to")


def expect_not_converted(busy, commit):
    if commit in RELEASES_OF_FORMAT_1:
        expect_equal("the epoch while an older daemon runs", busy.mirror.newest_areas()[0].epoch, 0)


def expect_older_daemon_refuses(busy, node):
    """The node is downgraded after the conversion, and then upgraded again."""

    def written():
        """Its blocks of the superblock area and its slot header."""
        blocks = (2 * node.number - 2, 2 * node.number - 1, HEADERS_BLOCK + node.number - 1)
        return [disk_read(busy, disk, block * BLOCK_BYTES, BLOCK_BYTES) for disk in busy.mirror.legs() for block in blocks]

    def restart(version):
        busy.daemons[node].stop()
        busy.install(node, version)
        busy.daemons_start([node])

    busy.deactivate(node)
    restart(OLD)
    before = written()
    # Release 0.2 refers to `scan`, which gives the reason. With --degraded it would use a replaced disk that still has version 1.
    fails_safe = "spare add" in busy.mirror.tell(node, "--help")
    reason = "needs a newer release" if fails_safe else "mirrorlogctl scan"
    expect_refusal(node, reason, "activate", "data")
    if fails_safe or busy.mirror.leg_disks() == ["leg0", "leg1"]:
        expect_refusal(node, reason, "activate", "data", "--degraded")
    expect_equal("scan asks for an upgrade", "newer mirrorlogd" in busy.mirror.tell(node, "scan"), True)
    node.shell(f"test ! -e {busy.mirror.device}")
    expect_equal("the older daemon has written nothing", written() == before, True)
    busy.load.progress_wait(busy.others(node))
    restart(NEW)
    busy.activate(node)


def finish(busy):
    busy.expect_versions(NEW, NEW, NEW)
    busy.good_wait()
    busy.mirror.converted_wait()
    use_external_table(busy, busy.nodes)
    busy.end()
    busy.expect_fenced()


def upgrade_in_order(lab, commit):
    busy = Mixed(lab, release_dir(lab, commit))
    first, second, third = busy.nodes
    busy.upgrade_by_reload(first)
    # The new tool commands an old daemon, which must start its table helper although its file was replaced.
    busy.install(second, NEW)
    busy.expect_versions(NEW, OLD, OLD)
    if commit == RELEASE_0_2:
        expect_upkeep_refused(busy, {first: "node 2 is too old", second: "mirrorlogd is too old"})
    fail_and_replace(busy, by=second)
    busy.lose(third)
    busy.come_back(third)
    busy.upgrade_by_restart(second)
    busy.expect_versions(NEW, NEW, OLD)
    use_external_table(busy, [first, second])
    expect_not_converted(busy, commit)
    since = time.time()
    busy.upgrade_by_reload(third)
    busy.mirror.converted_wait()
    busy.in_time("the conversion", since)
    if commit in RELEASES_OF_FORMAT_1:
        expect_older_daemon_refuses(busy, third)
    finish(busy)


def upgrade_reversed(lab, commit):
    busy = Mixed(lab, release_dir(lab, commit))
    first, second, third = busy.nodes
    busy.upgrade_by_restart(third)
    busy.expect_versions(OLD, OLD, NEW)
    fail_and_replace(busy, by=third)
    busy.lose(third)
    busy.come_back(third)
    busy.expect_versions(OLD, OLD, NEW)
    busy.good_wait()
    leg = busy.mirror.leg_disks().index(busy.mirror.source_and_other()[1])
    busy.mirror.tell(first, "copy", "rate", "16K")
    busy.mirror.tell(first, "replace", "data", str(leg), busy.mirror.disk_device(busy.mirror.spare_disk()), "--wipe")
    new_leg = 2 if replace_adds_a_leg(busy) else leg
    busy.upgrade_by_reload(second)
    expect_not_converted(busy, commit)
    busy.upgrade_by_reload(first)
    leg_state_wait(busy, new_leg, "building")
    busy.mirror.tell(first, "copy", "rate", "0")
    finish(busy)


@test
def release_upgrade(lab):
    """A rolling upgrade from release 0.2 under load, with DLM. Meanwhile a leg fails and is replaced, and an old node dies."""
    upgrade_in_order(lab, RELEASE_0_2)


@test
def release_upgrade_reversed(lab):
    """The other roles: the last node is upgraded first, replaces a leg and dies; the others are upgraded during a rebuild."""
    upgrade_reversed(lab, RELEASE_0_2)


@test
def release_0_3_upgrade(lab):
    """As release_upgrade, from release 0.3."""
    upgrade_in_order(lab, RELEASE_0_3)


@test
def release_0_3_upgrade_reversed(lab):
    """As release_upgrade_reversed, from release 0.3."""
    upgrade_reversed(lab, RELEASE_0_3)


@test
def release_0_4_upgrade(lab: Lab) -> None:
    """As release_upgrade, from release 0.4. The new daemon leads the leg changes."""
    upgrade_in_order(lab, RELEASE_0_4)


@test
def release_0_4_upgrade_reversed(lab: Lab) -> None:
    """As release_upgrade_reversed, from release 0.4. An old daemon leads the leg changes."""
    upgrade_reversed(lab, RELEASE_0_4)


@test
def release_0_5_upgrade(lab: Lab) -> None:
    """As release_upgrade, from release 0.5."""
    upgrade_in_order(lab, RELEASE_0_5)


@test
def release_0_6_upgrade(lab: Lab) -> None:
    """As release_upgrade, from release 0.6."""
    upgrade_in_order(lab, RELEASE_0_6)


@test
def release_0_5_upgrade_reversed(lab: Lab) -> None:
    """As release_upgrade_reversed, from release 0.5."""
    upgrade_reversed(lab, RELEASE_0_5)


@test
def release_0_5_upgrade_degraded(lab: Lab) -> None:
    """The source fails under release 0.5, and returns when all nodes are upgraded. It gets the writes of both releases."""
    busy = Mixed(lab, release_dir(lab, RELEASE_0_5), leg_mib=LEG_MIB, think_ms=THINK_MS)
    first, second, third = busy.nodes
    failed, kept = busy.mirror.source_and_other()
    disk_fails(busy, busy.nodes, failed)
    for upgrade, node in (busy.upgrade_by_reload, second), (busy.upgrade_by_restart, first), (busy.upgrade_by_reload, third):
        degraded_route_wait(busy.nodes)
        upgrade(node)
        expect_equal("the legs in sync", busy.mirror.good_disks(), [kept])
        checks.check_dirt_known(busy.mirror)
    degraded_route_wait(busy.nodes)
    disk_returns(busy, busy.nodes, failed)
    finish(busy)


def compare_commands(lab: Lab, commit: str, disk_version: str) -> None:
    """disk_version: the oldest tool that reads the superblocks of the new daemon."""
    busy = Mixed(lab, release_dir(lab, commit), node_count=1)
    node = busy.nodes[0]
    busy.end()
    busy.mirror.tell(node, "destroy", "data")
    released = release_output.record(busy, OLD)
    release_output.compare("new tool, old daemon", released, release_output.record(busy, NEW))
    upgrade_offline(busy)
    busy.expect_versions(NEW)
    release_output.compare("old tool, new daemon", released, release_output.record(busy, OLD, disk_version))
    release_output.compare("new tool, new daemon", released, release_output.record(busy, NEW))
    lab.note(f"{len(released)} commands, {sum(len(facts) for _, facts in released)} facts")


@test
def release_commands(lab: Lab) -> None:
    """Each pairing of the old and new tool and daemon gives the exit statuses, JSON keys and metrics of release 0.2."""
    compare_commands(lab, RELEASE_0_2, NEW)


@test
def release_0_4_commands(lab: Lab) -> None:
    """The same for release 0.4."""
    compare_commands(lab, RELEASE_0_4, OLD)


@test
def release_0_5_commands(lab: Lab) -> None:
    """The same for release 0.5."""
    compare_commands(lab, RELEASE_0_5, OLD)


@test
def release_0_6_commands(lab: Lab) -> None:
    """The same for release 0.6."""
    compare_commands(lab, RELEASE_0_6, OLD)
