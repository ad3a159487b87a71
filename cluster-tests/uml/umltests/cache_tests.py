# SPDX-License-Identifier: GPL-2.0-or-later
"""Disks with a write cache: those that get it or join while the mirror is active, and a last leg that fails a flush."""

import signal
import struct
import time

from umlcluster import checks
from umlcluster.busy import Busy
from umlcluster.cluster import Cluster
from umlcluster.daemon import Daemon, daemons_start
from umlcluster.external.expect import expect_equal
from umlcluster.guest import BUILD, MODULE_ROOT, SHARE
from umlcluster.lab import Lab, test, wait_until
from umlcluster.load import PROGRESS_SECONDS
from umlcluster.mirror import COPY_SECONDS, SECTOR_BYTES, Mirror
from umlcluster.node import Node
from umlcluster.outage import expect_metrics
from umlcluster.single_node import single_node_mirror
from umlcluster.writer import BLOCK_BYTES

from .contract_tests import scsi_debug_load
from .leg_tests import device_sysfs, leg_state_wait
from .name_tests import CTL, expect_in, refusal
from .spread_read_tests import spread_alone

LOG_FUA_FLAG = 2  # of dm-log-writes
FLUSHES = 100
GAP_CHECK_SECONDS = 15  # the daemon has looked for devices that drop flushes by then


def write_cache(node, name):
    return node.run("cat", f"{device_sysfs(node, name)}/queue/write_cache").strip()


def expect_flushes(node, name):
    if write_cache(node, name) != "write back":
        raise checks.CheckError(f"{name} drops flushes on {node.name}")


@test
def flushes_survive_re_add(lab):
    """A volume that is activated while the only disk with a write cache is out flushes that disk when it is back."""
    busy = Busy(lab, node_count=1, write_cache=False)
    mirror, node = busy.mirror, busy.nodes[0]
    busy.deactivate(node)
    node.shell(f"echo write back >/sys/dev/block/{Cluster.disk_number('leg1')}/queue/write_cache")
    mirror.disk_mend(node, "leg1")
    mirror.activate(node)
    mirror.tell(node, "fail", "data", "1")
    busy.write(node)
    wait_until("flushes bypass the cache anchor", lambda: write_cache(node, "data:anchor") == "write through")
    node.shell(f"dmsetup create volume --table '0 8 linear {mirror.device} 0'")
    mirror.tell(node, "re-add", "data", "1")
    busy.load.stop([node])
    busy.good_wait()
    expect_flushes(node, "volume")
    node.shell("dmsetup remove volume")
    busy.write(node)
    busy.end()
    wait_until("the cache anchor is gone", lambda: node.run("losetup", "--list") == "")


def set_scsi_cache(node: Node, mode: str) -> None:
    """As sdparm does, by MODE SELECT."""
    node.shell(f"echo {mode} >$(echo /sys/block/sda/device/scsi_disk/*)/cache_type")
    expect_equal("the cache of the disk", node.run("cat", "/sys/block/sda/queue/write_cache").strip(), mode)


def mirror_on_scsi_disk(lab: Lab, table: str = ""):
    """An active mirror whose leg 1 is /dev/sda without a cache, or a map of it with that table."""
    cluster = lab.cluster(1, corosync=False, leg_mib=16)
    node, mirror = cluster.nodes[0], Mirror(cluster)
    daemon = daemons_start(cluster, cluster_kind="none", fencing="none")[node]
    mirror.disks_create(node)
    scsi_debug_load(node, "/dev/sda")
    set_scsi_cache(node, "write through")
    if table:
        node.shell(f"modprobe -d {MODULE_ROOT} -a dm-multipath dm-round-robin; dmsetup create map --uuid mpath-1 --table '{table}'")
    disk = "/dev/mapper/map" if table else "/dev/sda"
    mirror.create_with(node, "--leg", mirror.disk_device("leg0"), "--leg", disk, "--assume-clean")
    mirror.activate(node)
    return node, daemon, mirror


def expect_flushes_at_scsi_disk(lab: Lab, node: Node, mirror: Mirror, do_arrive: bool = True) -> None:
    """Counts all commands of /dev/sda, because its statistics omit the flushes of a multipath map. Heartbeats add a few."""
    count = "cat /sys/block/sda/device/iorequest_cnt"
    before, after = node.shell(f"{count}; sync $(yes {mirror.device} | head -n {FLUSHES}); {count}").split()
    commands = int(after, 16) - int(before, 16)
    lab.note(f"{commands} commands for {FLUSHES} flushes")
    expect_equal("the disk gets each flush", commands >= FLUSHES, do_arrive)


@test
def cache_is_enabled_later(lab: Lab) -> None:
    """A disk in use gets the very next flush after its cache has been enabled."""
    node, _, mirror = mirror_on_scsi_disk(lab)
    expect_flushes_at_scsi_disk(lab, node, mirror, do_arrive=False)
    set_scsi_cache(node, "write back")
    expect_flushes_at_scsi_disk(lab, node, mirror)
    mirror.deactivate(node)


def expect_lasting_state(daemon: Daemon, state: str) -> None:
    end = time.monotonic() + GAP_CHECK_SECONDS
    while time.monotonic() < end:
        expect_equal("the state", daemon.mirror_status("data")["state"], state)
        time.sleep(1)


@test
def cache_is_enabled_while_reads_are_spread(lab: Lab) -> None:
    """NAME:spread reports no cache on this kernel, and raises no alarm."""
    node, daemon, mirror = mirror_on_scsi_disk(lab)
    spread_alone(daemon, "data")
    set_scsi_cache(node, "write back")
    expect_equal("the flag of NAME:spread", write_cache(node, "data:spread"), "write through")
    expect_lasting_state(daemon, "good")
    mirror.deactivate(node)


@test
def cache_is_enabled_while_degraded(lab: Lab) -> None:
    """The device of a failed leg reports no cache, and raises no alarm. The anchor's flag stays clear when a leg fails again."""
    node, daemon, mirror = mirror_on_scsi_disk(lab)
    mirror.tell(node, "fail", "data", "0")
    mirror.tell(node, "copy", "pause")
    mirror.tell(node, "re-add", "data", "0")
    mirror.tell(node, "fail", "data", "0")
    wait_until("the failed leg reports no cache", lambda: write_cache(node, "data-leg0") == "write through")
    set_scsi_cache(node, "write back")
    expect_flushes_at_scsi_disk(lab, node, mirror)
    expect_lasting_state(daemon, "degraded")
    expect_equal("the flag of the anchor", write_cache(node, "data:anchor"), "write through")
    mirror.deactivate(node)


@test
def map_drops_flushes(lab: Lab) -> None:
    """A multipath map does not notice a new cache. Until it is reloaded, the mirror is critical, and does not start."""
    table = "0 16384 multipath 0 0 1 1 round-robin 0 1 1 /dev/sda"
    node, daemon, mirror = mirror_on_scsi_disk(lab, f"{table} 1")
    # dmsetup does not load an equal table, so each has another repeat count.
    reload_map = f"dmsetup load map --table '{table} {{}}'; dmsetup resume map"
    mirror.tell(node, "fail", "data", "0")
    set_scsi_cache(node, "write back")
    expect_flushes_at_scsi_disk(lab, node, mirror, do_arrive=False)
    mirror.status_wait(daemon, "the map is named", lambda status: "map drops flushes, but leg 1" in status["text"], 30)
    expect_equal("check", node.start(CTL, "check").wait(PROGRESS_SECONDS), 2)
    node.shell(reload_map.format(2))
    expect_flushes_at_scsi_disk(lab, node, mirror)
    mirror.status_wait(daemon, "the alarm ends", lambda status: status["state"] == "degraded", 30)
    mirror.deactivate(node)

    set_scsi_cache(node, "write through")
    node.shell(reload_map.format(3))
    set_scsi_cache(node, "write back")
    expect_in("the device map drops flushes", refusal(node, "activate", "data"))
    expect_equal("devices of the mirror", "data" in node.run("dmsetup", "ls"), False)
    node.shell(reload_map.format(4))
    mirror.activate(node)
    mirror.deactivate(node)


def record_writes(busy, node, disk):
    """Puts dm-log-writes below the disk. It records each write with its flags."""
    sectors = busy.cluster.disk_bytes(disk) // SECTOR_BYTES
    node.shell(f"""modprobe -d {MODULE_ROOT} dm-log-writes
        truncate -s 64M /tmp/writes
        log=$(losetup --find --show /tmp/writes)
        dmsetup load disk-{disk} --table "0 {sectors} log-writes {Cluster.disk_number(disk)} $log"
        dmsetup resume disk-{disk}""")


def recorded_flags(node, block):
    """Of the first write to that block of the disk; None until that is in the log."""
    node.shell(f"head -c 4M /tmp/writes >{SHARE}/writes")
    with open(f"{node.share}/writes", "rb") as file:
        log = file.read()
    entry = struct.pack("<QQ", block * BLOCK_BYTES // SECTOR_BYTES, BLOCK_BYTES // SECTOR_BYTES)
    at = log.find(entry)
    return None if at < 0 else struct.unpack_from("<Q", log, at + len(entry))[0]


@test
def held_write_keeps_fua(lab):
    """A node holds a FUA write while the others rebuild onto the first disk with a cache. That disk gets it with FUA."""
    busy = Busy(lab, write_cache=False)
    mirror, (first, second, stopped) = busy.mirror, busy.nodes
    block = mirror.free_block(0)
    busy.load.stop(busy.nodes)
    busy.load.slices_remove(first)
    record_writes(busy, stopped, "spare")
    busy.cluster.partition(stopped)
    busy.confirm_dead(stopped, "--force")
    state = "dmsetup info -c --noheadings -o suspended data:logged"
    wait_until("the node has stopped", lambda: stopped.shell(state).strip() == "Suspended")
    # Nothing is rebuilt beside its heartbeats.
    status = f"{BUILD}/mirrorlogctl status || true"
    wait_until("the others see it write", lambda: all("fencing has not worked" in node.shell(status) for node in (first, second)))
    busy.daemons[stopped].signal(signal.SIGSTOP)
    for node in first, second:
        mirror.tell(node, "confirm-dead", str(stopped.number))
    write = stopped.start("dd", "if=/dev/zero", f"of={mirror.device}", f"bs={BLOCK_BYTES}", "count=1",
                          "oflag=direct,dsync", f"seek={block}")  # fmt: skip
    mirror.tell(first, "replace", "data", "1", mirror.disk_device("spare"), "--wipe")
    mirror.tell(first, "wait", "data", seconds=COPY_SECONDS)
    if write.status() is not None:
        raise checks.CheckError("the write was not held")
    busy.daemons[stopped].signal(signal.SIGCONT)
    busy.cluster.heal()
    write.check(2 * PROGRESS_SECONDS)
    leg_state_wait(busy, 1, "good")
    wait_until("the write is recorded", lambda: recorded_flags(stopped, mirror.disk_block(block)) is not None)
    if not recorded_flags(stopped, mirror.disk_block(block)) & LOG_FUA_FLAG:
        raise checks.CheckError("the write has lost its FUA flag")
    mirror.tell(first, "accept-loss", "data")
    expect_flushes(second, busy.load.devices[second])
    busy.end()


@test
def leg_change_holds_a_flush(lab: Lab) -> None:
    """A node has voted to fail a leg, and the other has not. A flush waits until the change has taken effect."""
    busy = Busy(lab, node_count=2, leg_mib=16)
    leader, other = busy.nodes
    busy.load.stop(busy.nodes)
    busy.daemons[other].signal(signal.SIGSTOP)
    try:
        failure = leader.start(f"{BUILD}/mirrorlogctl", "fail", "data", "1")
        wait_until("the leg is suspended",
                   lambda: leader.run("cat", f"{device_sysfs(leader, 'data-leg1')}/dm/suspended").strip() == "1")
        flush = leader.start("sync", busy.mirror.device)
        wait_until("the flush waits in the leg",
                   lambda: leader.run("cat", f"{device_sysfs(leader, 'data:flush')}/inflight").split() == ["0", "1"])
        expect_equal("the exit status of the flush", flush.status(), None)
    finally:
        busy.daemons[other].signal(signal.SIGCONT)
    failure.check(PROGRESS_SECONDS)
    flush.check(PROGRESS_SECONDS)
    busy.mirror.tell(leader, "re-add", "data", "1")
    busy.write(*busy.nodes)
    busy.end()


@test
def last_leg_fails_a_flush(lab: Lab) -> None:
    """Only the daemon gets the error. Its alarm lasts until accept-loss, and a path outage raises none."""
    node, daemon, mirror = single_node_mirror(lab)
    mirror.activate(node)
    mirror.tell(node, "fail", "data", "1")
    node.run("dd", "if=/dev/urandom", f"of={mirror.device}", "bs=64K", "count=1", "oflag=direct")
    for how, raises in ("everything", False), ("writes", True):
        mirror.disk_break(node, "leg0", how)
        mirror.status_wait(daemon, "the daemon gets an error", lambda status: status["io_errors"])
        mirror.disk_mend(node, "leg0")
        mirror.status_wait(daemon, "the disk works again", lambda status: status["state"] == "degraded")
        expect_equal(f"the alarm after {how} failed", daemon.mirror_status("data")["lost_writes_s"] != 0, raises)
    raised_s = daemon.mirror_status("data")["lost_writes_s"]
    mirror.deactivate(node)
    daemon.kill()
    daemon.start()
    daemon.ready_wait()
    mirror.activate(node)
    expect_metrics(node, {'lost_writes_timestamp_seconds{mirror="data"}': raised_s})
    expect_equal("the status has the advice", "accept-loss data" in mirror.tell(node, "status"), True)
    expect_equal("check", node.start(f"{BUILD}/mirrorlogctl", "check").wait(PROGRESS_SECONDS), 2)
    mirror.tell(node, "accept-loss", "data")
    expect_equal("check after accept-loss", node.start(f"{BUILD}/mirrorlogctl", "check").wait(PROGRESS_SECONDS), 1)
    mirror.deactivate(node)


@test
def commit_fails_with_its_flush(lab: Lab) -> None:
    """Most kernels drop the error of a journal commit's flush. fsync must fail all the same if the last leg cannot be flushed."""
    node, daemon, mirror = single_node_mirror(lab)
    mirror.activate(node)
    mirror.tell(node, "fail", "data", "1")
    node.shell(f"modprobe -d {MODULE_ROOT} ext4; mkfs.ext4 -q -b 4096 -E nodiscard {mirror.device}; mkdir /tmp/files")
    commit = "dd if=/dev/urandom of=/tmp/files/$RANDOM bs=4K count=1 conv=fsync status=none"
    # The second round shows that the mirror recovers.
    for _ in range(2):
        node.shell(f"mount -n {mirror.device} /tmp/files; for i in $(seq 20); do {commit}; done")
        mirror.status_wait(daemon, "the journal is routed", lambda status: status["own_routed_regions"] > 0)
        mirror.disk_break(node, "leg0", "flushes")
        expect_equal("the exit status of fsync", node.start("bash", "-c", commit).wait(PROGRESS_SECONDS), 1)
        mirror.disk_mend(node, "leg0")
        node.shell("umount -n /tmp/files")
        mirror.status_wait(daemon, "the errors have ended", lambda status: not status["io_errors"])
    mirror.deactivate(node)
