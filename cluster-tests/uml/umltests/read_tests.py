# SPDX-License-Identifier: GPL-2.0-or-later
"""Reads bypass the daemon, and the devices that make this possible (hazards S1 to S7)."""

import signal

from umlcluster import checks
from umlcluster.busy import DISK_BROKEN, Busy
from umlcluster.lab import test, wait_until
from umlcluster.load import PROGRESS_SECONDS
from umlcluster.writer import BLOCK_BYTES

from .leg_tests import block_read, device_sysfs, disk_returns, leg_state_wait

READ_MIB = 8
# Without read-ahead each request has one page.
READ_AHEAD_BYTES = 32 << 10
SUPERBLOCK_AREA_BYTES = 256 << 10


def read_count(node, name):
    return int(node.run("cat", f"{device_sysfs(node, name)}/stat").split()[0])


def expect_read_ahead(busy, node):
    """A buffered read returns the source's data, in large requests."""
    mirror, (source, _) = busy.mirror, busy.mirror.source_and_other()
    node.run("blockdev", "--flushbufs", mirror.device)
    before = read_count(node, mirror.name)
    node.run("dd", f"if={mirror.device}", "of=/run/share/read", "bs=128k", f"count={READ_MIB * 8}")
    requests = read_count(node, mirror.name) - before
    with open(busy.cluster.disk_path(source), "rb") as disk, open(f"{node.share}/read", "rb") as read:
        disk.seek(mirror.disk_block(0) * BLOCK_BYTES)
        if disk.read(READ_MIB << 20) != read.read():
            raise checks.CheckError("the mirror does not return the data of its source")
    if not 0 < requests <= (READ_MIB << 20) // READ_AHEAD_BYTES:
        raise checks.CheckError(f"{READ_MIB} MiB took {requests} requests")


@test
def reads_need_no_daemon(lab):
    """Buffered reads use read-ahead and continue without a daemon, with two legs and with one."""
    busy = Busy(lab, node_count=1)
    node = busy.nodes[0]
    for degraded in (False, True):
        if degraded:
            busy.good_wait()
            busy.mirror.tell(node, "fail", "data", "0")
        busy.load.stop([node])
        busy.daemons[node].kill()
        expect_read_ahead(busy, node)
        busy.daemons_start([node])
        busy.write(node)
    disk_returns(busy, [node], "leg0")
    busy.end()


def swap_superblocks(busy, contents):
    """Returns what the disks had."""
    previous = {}
    for name, content in contents.items():
        with open(busy.cluster.disk_path(name), "r+b") as disk:
            previous[name] = disk.read(len(content))
            disk.seek(0)
            disk.write(content)
    return previous


@test
def reads_stop_for_unknown_disks(lab):
    """A restarted daemon that does not recognize its disks stops the reads too, until the disks are back."""
    busy = Busy(lab, node_count=1)
    node = busy.nodes[0]
    busy.load.stop([node])
    busy.daemons[node].kill()
    superblocks = swap_superblocks(busy, dict.fromkeys(("leg0", "leg1"), bytes(SUPERBLOCK_AREA_BYTES)))
    busy.daemons_start([node])
    wait_until("both legs are suspended",
               lambda: node.run("dmsetup", "info", "-c", "--noheadings", "-o", "suspended", "data-leg0", "data-leg1").split()
               == ["Suspended"] * 2)  # fmt: skip
    reader = node.start("dd", f"if={busy.mirror.device}", "of=/dev/null", "count=1", "bs=4k", "iflag=direct")
    wait_until("a read waits", lambda: node.run("cat", f"{device_sysfs(node, 'data')}/inflight").split()[0] != "0")
    busy.daemons[node].signal(signal.SIGSTOP)
    swap_superblocks(busy, superblocks)
    busy.daemons[node].signal(signal.SIGCONT)
    reader.check(PROGRESS_SECONDS)
    busy.write(node)
    busy.end()


@test
def source_erased_without_daemon(lab):
    """The next daemon rejects the disk. Reads wait until its leg has failed, and then return the data."""
    busy = Busy(lab, node_count=2, leg_mib=12)
    (node, other), (source, _) = busy.nodes, busy.mirror.source_and_other()
    busy.load.stop(busy.nodes)
    read = ("sh", "-c", f"dd if={busy.mirror.device} bs=1M iflag=direct | md5sum")
    checksum = node.run(*read)
    busy.daemons[node].kill()
    busy.daemons[other].signal(signal.SIGSTOP)
    swap_superblocks(busy, {source: bytes(busy.cluster.disk_bytes(source))})
    busy.daemons_start([node])
    wait_until("the disk is rejected", lambda: "was overwritten" in busy.daemons[node].log())
    wait_until("its leg is suspended", lambda: "SUSPENDED" in node.run("dmsetup", "info", f"data-{source}"))
    reader = node.start(*read)
    wait_until("a read waits", lambda: node.run("cat", f"{device_sysfs(node, 'data')}/inflight").split()[0] != "0")
    busy.daemons[other].signal(signal.SIGCONT)
    checks.expect("the checksum", reader.check(PROGRESS_SECONDS), checksum)
    leg_state_wait(busy, 0, "out")
    busy.mirror.tell(node, "replace", "data", "0", busy.mirror.disk_device("spare"), "--wipe")
    busy.write(*busy.nodes)
    busy.end()


@test
def leg_fails_while_it_joins(lab):
    """The joining leg is so slow that the top device does not drain. Its reload is given up, and the leg can be failed."""
    busy = Busy(lab, node_count=1, think_ms=0)
    mirror, node = busy.mirror, busy.nodes[0]
    mirror.tell(node, "fail", "data", "1")
    busy.allowed = DISK_BROKEN
    mirror.disk_break(node, "leg1", "data writes are slow")
    node.start("/run/build/mirrorlogctl", "re-add", "data", "1").wait(PROGRESS_SECONDS)
    wait_until("the reload is given up", lambda: "data was not reloaded" in busy.daemons[node].log())
    mirror.disk_break(node, "leg1", "writes")
    leg_state_wait(busy, 1, "out")
    busy.load.progress_wait([node])
    if not block_read(node, mirror.device, 0):
        raise checks.CheckError("the mirror cannot be read")
    disk_returns(busy, [node], "leg1")
    busy.end()
