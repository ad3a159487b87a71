# SPDX-License-Identifier: GPL-2.0-or-later
"""Rolling upgrades from the previous release, and the output of its commands."""

from umlcluster import checks, release_output
from umlcluster.cluster import on_each
from umlcluster.external.expect import expect_equal
from umlcluster.lab import Lab, test, wait_until
from umlcluster.mirror import SECTOR_BYTES
from umlcluster.mixed import NEW, OLD, Mixed
from umlcluster.writer import BLOCK_BYTES

from .degraded_route_tests import LEG_MIB, THINK_MS
from .leg_tests import disk_fails, disk_returns, leg_state_wait
from .shortcut_tests import degraded_route_wait

EXTERNAL_SECTORS = 2048
EXTERNAL_OFFSETS = (16384, 20480)  # of its legs on the unused disk, in sectors


def disk_read(busy, disk, offset, size):
    with open(busy.cluster.disk_path(disk), "rb") as file:
        file.seek(offset)
        return file.read(size)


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


def finish(busy):
    busy.expect_versions(NEW, NEW, NEW)
    busy.good_wait()
    use_external_table(busy, busy.nodes)
    busy.end()
    busy.expect_fenced()


@test
def release_upgrade(lab):
    """A rolling upgrade under load, with DLM. Meanwhile a leg fails and is replaced, and an old node dies."""
    busy = Mixed(lab)
    first, second, third = busy.nodes
    busy.upgrade_by_reload(first)
    # The new tool commands an old daemon, which must start its table helper although its file was replaced.
    busy.install(second, NEW)
    busy.expect_versions(NEW, OLD, OLD)
    fail_and_replace(busy, by=second)
    busy.lose(third)
    busy.come_back(third)
    busy.upgrade_by_restart(second)
    busy.expect_versions(NEW, NEW, OLD)
    use_external_table(busy, [first, second])
    busy.upgrade_by_reload(third)
    finish(busy)


@test
def release_upgrade_reversed(lab):
    """The other roles: the last node is upgraded first, replaces a leg and dies; the others are upgraded during a rebuild."""
    busy = Mixed(lab)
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
    busy.upgrade_by_reload(second)
    busy.upgrade_by_reload(first)
    leg_state_wait(busy, 2, "building")
    busy.mirror.tell(first, "copy", "rate", "0")
    finish(busy)


@test
def release_upgrade_degraded(lab: Lab) -> None:
    """The source fails under the previous release, and returns when all nodes are upgraded. It gets the writes of both releases."""
    busy = Mixed(lab, leg_mib=LEG_MIB, think_ms=THINK_MS)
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


@test
def release_commands(lab: Lab) -> None:
    """Each pairing of the old and new tool and daemon gives the exit statuses, JSON keys and metrics of the previous release."""
    busy = Mixed(lab, node_count=1)
    node = busy.nodes[0]
    busy.end()
    busy.mirror.tell(node, "destroy", "data")
    released = release_output.record(busy, OLD)
    release_output.compare("new tool, old daemon", released, release_output.record(busy, NEW))
    busy.daemons[node].stop()
    busy.install(node, NEW)
    busy.daemons_start([node])
    busy.expect_versions(NEW)
    release_output.compare("old tool, new daemon", released, release_output.record(busy, OLD))
    release_output.compare("new tool, new daemon", released, release_output.record(busy, NEW))
    lab.note(f"{len(released)} commands, {sum(len(facts) for _, facts in released)} facts")
