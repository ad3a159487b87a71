# SPDX-License-Identifier: GPL-2.0-or-later
"""Disks that are rolled back, cloned or overwritten, and cloned hosts. The host plays the storage array."""

import pathlib
import signal

from umlcluster import checks
from umlcluster.busy import DISK_BROKEN, Busy
from umlcluster.daemon import daemons_start
from umlcluster.guest import BUILD
from umlcluster.lab import test, wait_until
from umlcluster.load import PROGRESS_SECONDS
from umlcluster.metadata import BLOCK_BYTES
from umlcluster.mirror import Mirror

from .leg_tests import device_sysfs, leg_state_wait

STALE = "lacks acknowledged writes"


def take_snapshot(cluster, disk):
    with checks.frozen(cluster):
        return pathlib.Path(cluster.disk_path(disk)).read_bytes()


def restore(cluster, disk, snapshot):
    with checks.frozen(cluster), open(cluster.disk_path(disk), "r+b") as file:
        file.write(snapshot)


def expect_refusal(node, reason, *words):
    command = node.start(f"{BUILD}/mirrorlogctl", *words)
    if command.wait(PROGRESS_SECONDS) != 1 or reason not in command.stderr():
        raise checks.CheckError(f"{command}: expected a refusal with '{reason}', got: {command.stderr()}")
    return command.stderr()


def expect_no_device(node):
    node.shell("test ! -e /dev/mapper/data")


def pass_two_heartbeats(cluster, disk):
    def heartbeats():
        with open(cluster.disk_path(disk), "rb") as file:
            return [file.read(BLOCK_BYTES)[-512:] for _ in range(2)]

    before = heartbeats()
    wait_until("two heartbeats", lambda: all(old != new for old, new in zip(before, heartbeats())))


def pass_detection_window(busy, disk):
    """Waits for two more heartbeats of node 1, and for writes that an earlier snapshot lacks."""
    pass_two_heartbeats(busy.cluster, disk)
    busy.load.progress_wait(busy.alive)


def rebuild(busy, disk, leg):
    """Only `replace` takes the rejected disk back."""
    node, device = busy.nodes[0], busy.mirror.disk_device(disk)
    leg_state_wait(busy, leg, "out")
    expect_refusal(node, "replace data", "re-add", "data", str(leg))
    busy.mirror.tell(node, "replace", "data", str(leg), device, "--wipe")
    busy.check()


def roll_back_inactive(busy):
    node = busy.nodes[0]
    busy.deactivate(node)
    snapshot = take_snapshot(busy.cluster, "leg0")
    busy.activate(node)
    busy.deactivate(node)
    restore(busy.cluster, "leg0", snapshot)
    expect_refusal(node, STALE, "activate", "data")
    expect_no_device(node)
    busy.mirror.tell(node, "activate", "data", "--degraded")
    busy.write(node)
    rebuild(busy, "leg0", 0)


def roll_back_source_under_load(busy):
    source, _ = busy.mirror.source_and_other()
    leg = busy.mirror.leg_disks().index(source)
    snapshot = take_snapshot(busy.cluster, source)
    pass_detection_window(busy, source)
    busy.allowed = DISK_BROKEN
    restore(busy.cluster, source, snapshot)
    rebuild(busy, source, leg)


def roll_back_failed_leg(busy):
    """The receipt must also survive a deactivation."""
    node = busy.nodes[0]
    snapshot = take_snapshot(busy.cluster, "leg1")
    pass_detection_window(busy, "leg1")
    busy.mirror.tell(node, "fail", "data", "1")
    busy.deactivate(node)
    restore(busy.cluster, "leg1", snapshot)
    busy.activate(node)
    expect_refusal(node, STALE, "re-add", "data", "1")
    rebuild(busy, "leg1", 1)


def reload_beside_snapshot(busy):
    node, mirror = busy.nodes[0], busy.mirror
    daemon, snapshot = busy.daemons[node], take_snapshot(busy.cluster, "leg0")
    restore(busy.cluster, "spare", snapshot)
    daemon.signal(signal.SIGHUP)
    wait_until("a warning", lambda: f"{mirror.disk_device('spare')} has the same superblock" in daemon.log())
    busy.good_wait()
    busy.load.progress_wait(busy.nodes)
    expect_refusal(node, "is a copy", "fail", "data", mirror.disk_device("spare"))
    mirror.tell(node, "fail", "data", "1")
    busy.load.progress_wait(busy.nodes)
    mirror.tell(node, "re-add", "data", "1")
    busy.good_wait()
    if take_snapshot(busy.cluster, "spare") != snapshot:
        raise checks.CheckError("the snapshot was written to")
    restore(busy.cluster, "spare", bytes(len(snapshot)))
    busy.check()


def keep_snapshot(busy):
    """A snapshot of the active mirror is restored on purpose, after the other leg has recorded that disk as failed."""
    node, mirror = busy.nodes[0], busy.mirror
    device, label = mirror.disk_device("leg0"), mirror.label
    snapshot = take_snapshot(busy.cluster, "leg0")
    busy.load.progress_wait(busy.nodes)
    mirror.tell(node, "fail", "data", "0")
    busy.deactivate(node)
    restore(busy.cluster, "leg0", snapshot)
    mirror.tell(node, "keep", "data", device, "--force")
    mirror.activate(node)
    expect_refusal(node, "replace data 1", "re-add", "data", mirror.disk_device("leg1"))
    mirror.tell(node, "replace", "data", "1", mirror.disk_device("leg1"), "--wipe")
    busy.good_wait()
    data = slice(label.data_offset_bytes, label.data_offset_bytes + label.size_bytes)
    for disk in ("leg0", "leg1"):
        if take_snapshot(busy.cluster, disk)[data] != snapshot[data]:
            raise checks.CheckError(f"{disk} does not have the data of the snapshot")
    checks.check_daemons(busy.daemons.values())


def keep_after_restart(busy):
    """The only disk is rolled back while no daemon runs. The next one deactivates the mirror without a reboot."""
    node, mirror = busy.nodes[0], busy.mirror
    daemon = busy.daemons[node]
    mirror.tell(node, "fail", "data", "1")
    snapshot = take_snapshot(busy.cluster, "leg0")
    busy.write(node)
    pass_detection_window(busy, "leg0")
    busy.load.stop([node])
    busy.load.slices_remove(node)
    daemon.kill()
    restore(busy.cluster, "leg0", snapshot)
    daemon.start()
    daemon.ready_wait()
    wait_until("the leg is suspended", lambda: "Suspended" in node.shell("dmsetup info -c -o suspended data-leg0"))
    mirror.tell(node, "deactivate", "data")
    expect_no_device(node)
    mirror.tell(node, "keep", "data", mirror.disk_device("leg0"), "--force", "--assume-inactive")
    mirror.activate(node)


def restart_until_suspended(busy):
    for daemon in busy.daemons.values():
        daemon.start()
    for node, daemon in busy.daemons.items():
        daemon.ready_wait()
        busy.mirror.status_wait(daemon, "the disk is refused", lambda status: STALE in str(status))
        wait_until("the legs are suspended", lambda node=node: "Suspended" in node.shell("dmsetup info -c -o suspended data-leg0"))


@test
def stop_with_rejected_disk(lab):
    """After a rollback and two daemon restarts, only `activate --degraded` can fail the leg. The other node stops for it."""
    busy = Busy(lab, node_count=2, leg_mib=16)
    first, second = busy.nodes
    _, other = busy.mirror.source_and_other()
    snapshot = take_snapshot(busy.cluster, other)
    leg = busy.mirror.leg_disks().index(other)
    pass_detection_window(busy, other)
    busy.allowed = DISK_BROKEN
    for restart in range(2):
        for daemon in busy.daemons.values():
            daemon.kill()
        if restart == 0:
            restore(busy.cluster, other, snapshot)
        restart_until_suspended(busy)
    busy.mirror.tell(first, "activate", "data", "--degraded")
    busy.load.progress_wait(busy.nodes)
    if not busy.daemons[second].has_stopped_io():
        raise checks.CheckError(f"{second.name} has not stopped")
    rebuild(busy, other, leg)


@test
def snapshots(lab):
    """A leg is rolled back while inactive, in use or out; a visible snapshot is ignored; `keep` restores one."""
    busy = Busy(lab, node_count=1, leg_mib=16)
    for step in (roll_back_inactive, roll_back_source_under_load, roll_back_failed_leg, reload_beside_snapshot, keep_snapshot,
                 keep_after_restart):
        try:
            step(busy)
        except checks.CheckError as error:
            raise checks.CheckError(f"{step.__name__}: {error}") from error


def land_late_heartbeat(busy):
    """The failed disk of leg 0 is left with one superblock, from when it was the only leg in sync. The spare has the data."""
    node, mirror = busy.nodes[0], busy.mirror
    mirror.tell(node, "fail", "data", "1")
    pass_detection_window(busy, "leg0")
    late_block = take_snapshot(busy.cluster, "leg0")[:BLOCK_BYTES]
    mirror.tell(node, "replace", "data", "1", mirror.disk_device("spare"), "--wipe")
    busy.good_wait()
    mirror.tell(node, "fail", "data", "0")
    pass_detection_window(busy, "spare")

    # A killed `replace` has erased the metadata, and then the delayed write lands.
    restore(busy.cluster, "leg0", late_block.ljust(mirror.label.data_offset_bytes, b"\0"))


@test
def late_heartbeat_on_wiped_disk(lab):
    """A wiped disk gets an old superblock back. The mirror starts without it, `re-add` refuses it, and that advice works."""
    busy = Busy(lab, node_count=2, leg_mib=16)
    node, mirror = busy.nodes[0], busy.mirror
    land_late_heartbeat(busy)
    refused = take_snapshot(busy.cluster, "leg0")
    busy.deactivate(*busy.nodes)
    busy.activate(*busy.nodes)
    leg_state_wait(busy, 0, "out")
    refusal = expect_refusal(node, "--wipe", "re-add", "data", "0")
    checks.expect("the refused disk is unchanged", take_snapshot(busy.cluster, "leg0") == refused, True)
    busy.load.progress_wait(busy.nodes)
    node.shell(f"{BUILD}/{refusal[refusal.index('mirrorlogctl replace'):]}")
    busy.end()
    checks.expect("the legs in sync", mirror.good_disks(), ["leg0", "spare"])


@test
def clone_and_mkfs(lab):
    """An inactive node sees a clone in place of a leg and is refused. Then it runs mkfs on that leg, which goes out."""
    busy = Busy(lab, node_count=2, leg_mib=16)
    mirror, cluster, second = busy.mirror, busy.cluster, busy.nodes[1]
    busy.deactivate(second)
    expect_refusal(second, "a node is writing", "keep", "data", mirror.disk_device("leg0"), "--force", "--assume-inactive")
    # The table still holds the real disk, so that the search skips it, but shows no superblock.
    second.shell(f"dmsetup load disk-leg0 --table '0 8 linear {cluster.disk_number('leg0')} 4096'; dmsetup resume disk-leg0")
    clone = take_snapshot(cluster, "leg0")
    restore(cluster, "spare", clone)
    expect_refusal(second, STALE, "activate", "data")
    expect_no_device(second)
    if take_snapshot(cluster, "spare") != clone:
        raise checks.CheckError("the clone was written to")
    restore(cluster, "spare", bytes(len(clone)))
    mirror.disk_mend(second, "leg0")
    busy.allowed = DISK_BROKEN
    second.run("mkfs.ext4", "-q", "-F", mirror.disk_device("leg0"))
    mirror.status_wait(busy.daemons[busy.nodes[0]], "leg 0 is out", lambda status: status["legs"][0]["state"] == "out")
    busy.activate(second)
    rebuild(busy, "leg0", 0)


@test
def running_host_is_not_confirmed_dead(lab):
    """After a refused activation no mirror reads the disks, but `confirm-dead` still sees the other host's heartbeats."""
    cluster = lab.cluster(2, corosync=False, leg_mib=16)
    first, second = cluster.nodes
    daemons_start(cluster, cluster_kind="none", fencing="none")
    mirror = Mirror(cluster, shared=False)
    mirror.create(first, "--assume-clean")
    mirror.activate(first)
    # So far the mirror could be that of a guest, whose node 1 is of no concern.
    expect_refusal(second, "node 1 is alive, and a member", "confirm-dead", "1")
    expect_refusal(second, "mirrorlogctl confirm-dead 1", "activate", "data")
    expect_refusal(second, "of data as node 1: power it off first", "confirm-dead", "1")
    first.kill()
    checks.expect("the confirmation changes nothing", "unchanged: " in mirror.tell(second, "confirm-dead", "1"), False)
    # The other machine is now known to be dead, so the ID names only this host.
    expect_refusal(second, "node 1 is alive, and a member", "confirm-dead", "1")
    mirror.activate(second)


@test
def cloned_hosts(lab):
    """Of two hosts with one machine ID and no cluster, only one activates the mirror at a time."""
    cluster = lab.cluster(2, corosync=False, leg_mib=16)
    first, second = cluster.nodes
    second.shell(f"echo {first.run('cat', '/etc/machine-id').strip()} >/run/machine-id")
    daemons = daemons_start(cluster, cluster_kind="none", fencing="none")
    mirror = Mirror(cluster)
    mirror.create(first, "--assume-clean")
    mirror.activate(first)
    expect_refusal(second, "another host writes heartbeats", "activate", "data")
    expect_no_device(second)
    mirror.good_wait(daemons[first])
    mirror.deactivate(first)
    mirror.activate(second)
    checks.check_daemons(daemons.values())


@test
def rejection_during_reload(lab):
    """The source is rolled back while a reload waits for a write to the other leg. A waiting read then gets the new data."""
    cluster = lab.cluster(1, corosync=False, leg_mib=16)
    (node,), mirror = cluster.nodes, Mirror(cluster)
    daemon = daemons_start(cluster, cluster_kind="none", fencing="none")[node]
    write = f"dd of={mirror.device} bs=4k count=1 iflag=fullblock oflag=direct status=none"
    mirror.create(node, "--assume-clean")
    mirror.disk_gate(node, "leg1")
    mirror.activate(node)
    node.shell(f"yes old | {write}")
    snapshot = take_snapshot(cluster, "leg0")
    node.shell(f"yes new | {write}")
    pass_two_heartbeats(cluster, "leg0")

    node.run("dmsetup", "suspend", "--noflush", "--nolockfs", "gate")
    hanging = node.start("sh", "-c", f"yes | {write} seek=1")
    wait_until("the write hangs", lambda: node.shell(f"cat {device_sysfs(node, 'data-leg1')}/inflight").split()[1] != "0")
    node.run("dmsetup", "rename", "data:flush", "other")  # `activate` undoes that, and reloads the tables
    node.start(f"{BUILD}/mirrorlogctl", "activate", "data")
    wait_until("reads are suspended", lambda: "SUSPENDED" in node.run("dmsetup", "info", "data:read"))
    read = node.start("dd", f"if={mirror.device}", "bs=4k", "count=1", "iflag=direct", "status=none")
    restore(cluster, "leg0", snapshot)
    wait_until("the source is rejected", lambda: STALE in daemon.log())
    node.run("dmsetup", "resume", "gate")
    checks.expect("the data", read.check(PROGRESS_SECONDS)[:3], "new")
    hanging.check(PROGRESS_SECONDS)
    checks.expect("the legs", mirror.legs(), {"leg1": "good"})
    mirror.deactivate(node)
    checks.check_daemons([daemon])
