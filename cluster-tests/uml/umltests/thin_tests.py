# SPDX-License-Identifier: GPL-2.0-or-later
"""Rebuilds onto thin disks, and discards."""

from umlcluster.checks import CheckError
from umlcluster.daemon import RUN_DIR, daemons_start
from umlcluster.external.expect import expect_equal
from umlcluster.guest import BUILD, MODULE_ROOT
from umlcluster.lab import Lab, test, wait_until
from umlcluster.load import PROGRESS_SECONDS
from umlcluster.mirror import CHUNK_KIB, COPY_SECONDS, SECTOR_BYTES, Mirror
from umlcluster.node import Node

from .leg_tests import device_sysfs

CTL = f"{BUILD}/mirrorlogctl"
MIB = 1 << 20
MIB_SECTORS = MIB // SECTOR_BYTES
DISK_MIB, MIRROR_MIB, POOL_METADATA_MIB = 64, 32, 4
USED_AT_MIB, STALE_AT_MIB = 5, 20  # one MiB each


def pool_create(node, disk, features=""):
    data, size = POOL_METADATA_MIB * MIB_SECTORS, (DISK_MIB - POOL_METADATA_MIB) * MIB_SECTORS
    node.run("modprobe", "-d", MODULE_ROOT, "dm-thin-pool")
    node.run("dmsetup", "create", "pool-metadata", "--table", f"0 {data} linear {disk} 0")
    node.run("dmsetup", "create", "pool-data", "--table", f"0 {size} linear {disk} {data}")
    devices, block_sectors = "/dev/mapper/pool-metadata /dev/mapper/pool-data", CHUNK_KIB * 1024 // SECTOR_BYTES
    node.run("dmsetup", "create", "pool", "--table", f"0 {size} thin-pool {devices} {block_sectors} 0 {features}")


def volume_create(node, number):
    node.run("dmsetup", "message", "pool", "0", f"create_thin {number}")
    node.run("dmsetup", "create", f"thin{number}", "--table", f"0 {DISK_MIB * MIB_SECTORS} thin /dev/mapper/pool {number}")
    return f"/dev/mapper/thin{number}"


def allocated_bytes(node, volume):
    return int(node.run("dmsetup", "status", volume).split()[3]) * SECTOR_BYTES


def noise_write(node, device, offset_bytes):
    node.shell(f"dd if=/dev/urandom of={device} bs=1M count=1 seek={offset_bytes} iflag=fullblock oflag=direct,seek_bytes")


def nonzero_bytes(node, device, offset_bytes):
    read = f"dd if={device} bs=1M count=1 skip={offset_bytes} iflag=direct,skip_bytes status=none"
    return int(node.shell(f"{read} >/run/mib && tr -d '\\0' </run/mib | wc -c"))


def one_leg_mirror(lab):
    """An active mirror of zeroes on leg0, and its node."""
    cluster = lab.cluster(1, corosync=False, leg_mib=DISK_MIB)
    node, mirror = cluster.nodes[0], Mirror(cluster)
    daemons_start(cluster, cluster_kind="none", fencing="none")
    mirror.disks_create(node)
    mirror.tell(node, "create", "data", "--leg", mirror.disk_device("leg0"), "--leg", "missing", "--size", f"{MIRROR_MIB}M")
    mirror.activate(node)
    return node, mirror


@test
def thin_stays_thin(lab):
    """A rebuild allocates only what is in use, and zeroes stale data, unless the pool does not zero its new blocks."""
    node, mirror = one_leg_mirror(lab)
    pool_create(node, mirror.disk_device("spare"))
    thin = volume_create(node, 0)
    metadata_bytes = mirror.label.data_offset_bytes
    stale_at = metadata_bytes + STALE_AT_MIB * MIB
    noise_write(node, mirror.device, USED_AT_MIB * MIB)
    noise_write(node, thin, stale_at)
    expect_equal("the target has stale data", nonzero_bytes(node, thin, stale_at) > 0, True)

    mirror.tell(node, "add", "data", thin)
    mirror.tell(node, "wait", "data", seconds=COPY_SECONDS)
    allocated = allocated_bytes(node, thin)
    lab.note(f"{allocated / MIB:.2f} MiB allocated for a mirror of {MIRROR_MIB} MiB")
    if allocated > metadata_bytes + 2 * MIB:
        raise CheckError(f"{allocated} bytes are allocated for {metadata_bytes} of metadata, 1 MiB in use and 1 MiB of stale data")
    expect_equal("stale bytes after the rebuild", nonzero_bytes(node, thin, stale_at), 0)
    mirror.tell(node, "verify", "data", "--fail-on-mismatch")
    node.run("blkdiscard", "--force", f"--offset={USED_AT_MIB * MIB}", f"--length={MIB}", mirror.device)
    wait_until("a discard has freed its space", lambda: allocated_bytes(node, thin) == allocated - MIB)

    mirror.tell(node, "fail", "data", thin)
    table = node.run("dmsetup", "table", "pool").split()[:7]
    node.run("dmsetup", "load", "pool", "--table", " ".join([*table, "1", "skip_block_zeroing"]))
    node.run("dmsetup", "resume", "pool")
    mirror.tell(node, "replace", "data", "1", volume_create(node, 2), "--wipe")
    mirror.tell(node, "wait", "data", seconds=COPY_SECONDS)
    expect_equal("a pool that does not zero got all blocks", allocated_bytes(node, "thin2") >= MIRROR_MIB * MIB, True)
    mirror.deactivate(node)


@test
def zeroes_stay_on_hidden_pool(lab: Lab) -> None:
    """A loop device hides a pool that does not zero, as a hypervisor would. A write there uncovers no old data beside it."""
    node, mirror = one_leg_mirror(lab)
    spare = mirror.disk_device("spare")
    data = f"seek={POOL_METADATA_MIB} count={DISK_MIB - POOL_METADATA_MIB}"
    node.shell(f"yes old | dd of={spare} bs=1M {data} iflag=fullblock oflag=direct")
    pool_create(node, spare, "1 skip_block_zeroing")
    disk = node.run("losetup", "--find", "--show", "--direct-io=on", "--offset=1M", volume_create(node, 0)).strip()
    mirror.tell(node, "add", "data", disk)
    mirror.tell(node, "wait", "data", seconds=COPY_SECONDS)
    node.shell(f"dd if=/dev/zero of={mirror.device} bs=4K count=1 seek={USED_AT_MIB * MIB} oflag=direct,seek_bytes")
    mirror.tell(node, "fail", "data", "0")
    expect_equal("old bytes in place of zeroes", nonzero_bytes(node, mirror.device, USED_AT_MIB * MIB), 0)
    mirror.deactivate(node)


@test
def disk_that_zeroes_stays_thin(lab: Lab) -> None:
    """A loop device makes no promise either, but it can zero a range. A copy and a merge of three legs leave its file sparse."""
    node, mirror = one_leg_mirror(lab)
    metadata_bytes = mirror.label.data_offset_bytes
    noise_write(node, mirror.device, USED_AT_MIB * MIB)
    for path in "/tmp/second", "/tmp/third", "/tmp/fourth":
        node.run("truncate", f"--size={DISK_MIB}M", path)
        disk = node.run("losetup", "--find", "--show", path).strip()
        noise_write(node, disk, metadata_bytes + STALE_AT_MIB * MIB)
        mirror.tell(node, "add", "data", disk)
        mirror.tell(node, "wait", "data", seconds=COPY_SECONDS)
        allocated = int(node.run("stat", "--format=%b", path)) * SECTOR_BYTES
        lab.note(f"{allocated / MIB:.2f} MiB allocated in {path}")
        if allocated > metadata_bytes + 2 * MIB:
            raise CheckError(f"{allocated} bytes of {path} are allocated")
    mirror.tell(node, "verify", "data", "--fail-on-mismatch")
    mirror.deactivate(node)


def passes_discards(node: Node, device: str) -> bool:
    discard = node.start("blkdiscard", "--force", f"--offset={USED_AT_MIB * MIB}", f"--length={MIB}", device)
    return discard.wait(PROGRESS_SECONDS) == 0


@test
def plain_mkfs_leaves_legs_equal(lab: Lab) -> None:
    """The initial resync runs while mkfs waits for the source. A discard would have passed the other leg already."""
    cluster = lab.cluster(1, corosync=False, leg_mib=MIRROR_MIB)
    node, mirror = cluster.nodes[0], Mirror(cluster)
    daemon = daemons_start(cluster, cluster_kind="none", fencing="none")[node]
    mirror.disks_scramble()
    mirror.create(node)
    mirror.tell(node, "copy", "pause")
    mirror.activate(node)
    mirror.disk_break(node, "leg0", "data writes are slow")
    mkfs = node.start("mkfs.ext4", "-q", mirror.device)
    # mkfs first tries to discard one block. These fields count the sectors that were written and discarded.
    has_begun = f"awk '{{ print ($7 > 0 || $14 > 8) }}' {device_sysfs(node, 'data-leg1')}/stat"
    wait_until("mkfs has changed the new leg", lambda: node.shell(has_begun).strip() == "1")
    mirror.tell(node, "copy", "resume")
    mirror.status_wait(daemon, "the resync has begun", lambda status: status["copied_bytes"] > 0)
    mirror.disk_mend(node, "leg0")
    mkfs.check(PROGRESS_SECONDS)
    mirror.good_wait(daemon)
    expect_equal("regions that differ", len(mirror.differing_regions()), 0)

    wait_until("discards pass once the legs are in sync", lambda: passes_discards(node, mirror.device))
    mirror.deactivate(node)


def mirror_with_unmarked_data(lab: Lab) -> tuple[Node, Mirror]:
    cluster = lab.cluster(1, corosync=False, leg_mib=16)
    node, mirror = cluster.nodes[0], Mirror(cluster)
    daemons_start(cluster, cluster_kind="none", fencing="none")
    mirror.create(node, "--assume-clean")
    mirror.activate(node)
    noise_write(node, mirror.device, USED_AT_MIB * MIB)
    mirror.deactivate(node)
    mirror.activate(node)
    return node, mirror


@test
def discards_follow_commands(lab: Lab) -> None:
    """A mirror refuses discards as soon as `fail` has returned, and takes them as soon as `wait` has."""
    node, mirror = mirror_with_unmarked_data(lab)
    limit = f"read limit <{device_sysfs(node, 'data')}/queue/discard_max_bytes; echo $limit"
    # A loop of `wait --timeout 0` meets the gap that a single `wait` meets only sometimes.
    wait = f"for try in $(seq 1000); do {CTL} wait data --timeout 0 >/dev/null 2>&1 && break; done"
    for _ in range(3):
        expect_equal("the limit after fail", node.shell(f"{CTL} fail data 1 >/dev/null; {limit}").strip(), "0")
        expect_equal("a degraded mirror passes a discard", passes_discards(node, mirror.device), False)
        after_wait = node.shell(f"{CTL} re-add data 1 >/dev/null; {wait}; {limit}", seconds=COPY_SECONDS)
        expect_equal("the mirror takes discards after wait", int(after_wait) > 0, True)
    expect_equal("regions that differ", mirror.differing_regions(), set())
    mirror.deactivate(node)


@test
def discard_meets_failure(lab: Lab) -> None:
    """A discard reaches only one leg, because the other one's disk has just died. `re-add` makes the legs equal."""
    node, mirror = mirror_with_unmarked_data(lab)
    # The daemon is stopped, because it could otherwise fail the leg first.
    pid = f"$(cat {RUN_DIR}.pid)"
    node.shell(f"kill -STOP {pid}")
    mirror.disk_break(node, "leg1", "writes")
    passes_discards(node, mirror.device)
    node.shell(f"kill -CONT {pid}")
    wait_until("the leg is out", lambda: list(mirror.legs()) == ["leg0"])
    expect_equal("the discard has missed the leg", bool(mirror.differing_regions(["leg0", "leg1"])), True)
    mirror.disk_mend(node, "leg1")
    mirror.tell(node, "re-add", "data", "1")
    mirror.tell(node, "wait", "data", seconds=COPY_SECONDS)
    expect_equal("regions that differ", mirror.differing_regions(), set())
    mirror.deactivate(node)
