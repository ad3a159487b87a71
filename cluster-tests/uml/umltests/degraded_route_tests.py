# SPDX-License-Identifier: GPL-2.0-or-later
"""Writes that bypass the daemon while a leg is out (hazards W6 and W7)."""

import signal
import time

from umlcluster import checks
from umlcluster.busy import DISK_BROKEN, Busy, shared_test
from umlcluster.cluster import on_each
from umlcluster.daemon import RUN_DIR
from umlcluster.external.expect import expect, expect_equal, expect_failure
from umlcluster.lab import Lab, test, wait_until
from umlcluster.load import PROGRESS_SECONDS
from umlcluster.node import Command, Node
from umlcluster.outage import CHECK_CRITICAL, CTL, expect_check
from umlcluster.writer import BLOCK_BYTES

from .leg_tests import block_write, disk_fails, disk_returns
from .shortcut_tests import degraded_route_wait, degraded_routed_writes, write_counts
from .start_tests import agreed

THINK_MS = 15
LEG_MIB = 16
REBUILD_SECONDS = 5  # in which such a leg is rebuilt if nothing prevents it


class Routing(Busy):
    """Three nodes that write often enough to be routed."""

    def __init__(self, lab: Lab) -> None:
        super().__init__(lab, token_ms=1500, leg_mib=LEG_MIB, think_ms=THINK_MS)


def degrade(busy: Busy) -> str:
    """Takes out a leg, and waits for routed writes on all nodes. Returns the leg's number."""
    leg = str(busy.lab.chance.randrange(2))
    busy.mirror.tell(busy.nodes[0], "fail", "data", leg)
    degraded_route_wait(busy.nodes)
    return leg


def routed_region(busy: Busy, node: Node) -> int:
    direct = node.run("dmsetup", "info", "-c", "--noheadings", "-o", "major,minor", "data:direct").strip()
    segments = [line.split() for line in node.run("dmsetup", "table", "data:route").splitlines()]
    return next(int(words[0]) for words in segments if words[3] == direct) // busy.mirror.region_sectors


def write_blocks(busy: Busy, node: Node, first: int, count: int = 1) -> bytes:
    """Writes new data in one request, and returns it."""
    text = busy.lab.chance.randbytes(count * BLOCK_BYTES // 2).hex()
    node.file_put("blocks", text)
    node.run("dd", "if=/run/share/blocks", f"of={busy.mirror.device}", f"bs={len(text)}", f"seek={first * BLOCK_BYTES}",
             "iflag=fullblock", "oflag=seek_bytes,direct")
    return text.encode()


def disks_with(busy: Busy, first: int, data: bytes) -> set[str]:
    """The members that hold the data at that block of the mirror."""
    disks = set()
    for disk in busy.mirror.legs():
        with open(busy.cluster.disk_path(disk), "rb") as file:
            file.seek(busy.mirror.disk_block(first) * BLOCK_BYTES)
            if file.read(len(data)) == data:
                disks.add(disk)
    return disks


@shared_test(Routing)
def leg_returns_under_route(busy: Routing) -> None:
    """The source fails and returns while all nodes route their writes. Then a leg returns just after all daemons were killed."""
    source, _ = busy.mirror.source_and_other()
    disk_fails(busy, busy.nodes, source)
    degraded_route_wait(busy.nodes)
    checks.check_dirt_known(busy.mirror)
    disk_returns(busy, busy.nodes, source)
    busy.good_wait()
    busy.check()

    leg = degrade(busy)
    on_each(lambda daemon: daemon.kill(), busy.daemons.values())
    busy.daemons_start(busy.nodes)
    busy.mirror.activate(busy.nodes[0])
    busy.mirror.tell(busy.nodes[0], "re-add", "data", leg)
    checks.check_dirt_known(busy.mirror)
    busy.good_wait()


def block_table_helper(node: Node) -> Command:
    """Until that command is killed."""
    lock = node.start("flock", f"{RUN_DIR}/tables-data", "sh", "-c", f"echo locked; sleep {PROGRESS_SECONDS}")
    wait_until("the table lock is taken", lock.stdout)
    return lock


@shared_test(Routing)
def route_outlasts_vote(busy: Routing) -> None:
    """A node votes for a returning leg, but cannot withdraw its route, which lacks that leg. Nor can its next daemon."""
    mirror, (leader, slow, victim) = busy.mirror, busy.nodes
    leg = degrade(busy)
    source, other = mirror.source_and_other()
    busy.load.stop(busy.nodes)

    last_vote = block_table_helper(slow)
    re_add = leader.start(CTL, "re-add", "data", leg)
    wait_until("two nodes have voted", lambda: agreed(*mirror.newest_areas()) == 2)
    withdrawal = block_table_helper(victim)
    last_vote.signal(signal.SIGKILL)
    wait_until("the leg has joined", lambda: other in mirror.legs())
    block = mirror.free_block(routed_region(busy, victim))

    def write_during_rebuild() -> bytes:
        time.sleep(REBUILD_SECONDS)
        data = write_blocks(busy, victim, block)
        expect_equal("the disks that the old route reaches", disks_with(busy, block, data), {source})
        expect_equal("the legs in sync", mirror.good_disks(), [source])
        checks.check_dirt_known(mirror)
        return data

    write_during_rebuild()
    busy.daemons[victim].kill()
    busy.daemons_start([victim])
    written = write_during_rebuild()
    withdrawal.signal(signal.SIGKILL)
    re_add.check(PROGRESS_SECONDS)
    busy.good_wait()
    expect_equal("the disks with that write", disks_with(busy, block, written), {source, other})
    busy.write(*busy.nodes)


@shared_test(Routing)
def last_leg_fails_under_route(busy: Routing) -> None:
    """The only leg fails for all nodes. Their writers get errors, and are routed again when the disk is back."""
    mirror, leg = busy.mirror, degrade(busy)
    source, _ = mirror.source_and_other()
    busy.allowed = DISK_BROKEN
    on_each(lambda node: mirror.disk_break(node, source), busy.nodes)
    for node in busy.nodes:
        writer = busy.load.commands[node]
        expect_equal("the exit status of the writers", writer.wait(PROGRESS_SECONDS), 1)
        expect("Input/output error" in writer.stderr(), f"the writers report an I/O error: {writer.stderr()}")
        expect_check(node, CHECK_CRITICAL, "data failed", "I/O fails")
    on_each(lambda node: mirror.disk_mend(node, source), busy.nodes)
    for node in busy.nodes:
        wait_until(f"{node.name} can write again", lambda node=node: block_write(node, mirror.device, mirror.free_block(0)))
    busy.write(*busy.nodes)
    degraded_route_wait(busy.nodes)
    mirror.tell(busy.nodes[0], "re-add", "data", leg)


@shared_test(Routing)
def crash_under_degraded_route(busy: Routing) -> None:
    """The only node that has written without a leg dies. A re-add copies its routed writes. Then the same after a power cut."""
    first, second, victim = busy.nodes
    busy.deactivate(first, second)  # their marks would cover the regions of the victim
    busy.mirror.activate(first, second)
    busy.mirror.tell(first, "fail", "data", "1")
    degraded_route_wait([victim])
    busy.kill(victim)
    busy.confirm_dead(victim)
    busy.mirror.tell(first, "re-add", "data", "1")
    busy.good_wait()
    checks.check_legs_equal(busy.mirror)
    checks.check_record(busy.load.record(victim), victim, busy.mirror)

    busy.write(first, second)
    busy.mirror.tell(first, "fail", "data", "0")
    degraded_route_wait([first, second])
    busy.power_cut()
    busy.boot(*busy.nodes)
    busy.mirror.activate(*busy.nodes)
    busy.mirror.tell(first, "re-add", "data", "0")
    busy.good_wait()
    checks.check_legs_equal(busy.mirror)
    busy.write(*busy.nodes)


def write_at_end(busy: Busy, node: Node, logged: int) -> tuple[int, bytes]:
    """One write to the end of the last whole region, which is routed, and to any rest, which is logged.

    Returns its first block and its data."""
    mirror = busy.mirror
    first = mirror.free_block(mirror.region_count - 1)
    count = mirror.label.size_bytes // BLOCK_BYTES - first
    busy.load.stop([node])
    busy.load.slices_remove(node)  # the next one has the present size

    def is_routed() -> bool:
        before = degraded_routed_writes(node)
        node.run("fio", "--name=end", f"--filename={mirror.device}", "--direct=1", "--rw=write", "--thread", "--loops=100",
                 f"--offset={first * BLOCK_BYTES}")
        return degraded_routed_writes(node) > before

    wait_until("the end of the mirror is routed", is_routed)
    before = write_counts(node)
    data = write_blocks(busy, node, first, count)
    expect_equal("its routed and logged parts", [new - old for old, new in zip(before, write_counts(node))], [1, logged])
    expect_equal("the disks with that write", disks_with(busy, first, data), {"leg0"})
    busy.write(node)
    return first, data


def grow_while_degraded(busy: Busy, late: Node) -> None:
    """The command needs all legs. But a node can see the larger disks after a leg has gone out."""
    mirror, others = busy.mirror, busy.others(late)
    busy.allowed = "too small"
    mirror.disks_grow(others)
    mirror.grow(others[0], "--size", "11M", "--force")
    mirror.tell(others[0], "fail", "data", "1")
    degraded_route_wait(busy.nodes)

    def has_grown() -> bool:
        return int(late.run("blockdev", "--getsize64", mirror.device)) == mirror.label.size_bytes

    expect(not has_grown(), f"{late.name} lacks the new size")
    mirror.disks_grow([late])
    wait_until(f"the mirror has grown on {late.name}", has_grown)
    degraded_route_wait([late])


@test
def only_leg_is_routed(lab: Lab) -> None:
    """A mirror that ends inside a region, and never had a second leg, routes its writes. It gets that leg, loses it, and grows."""
    busy = Busy(lab, copied=False, leg_mib=LEG_MIB, think_ms=THINK_MS, first_legs=("leg0", None), disk_share=0.625,
                create_options=("--size", "6156K"))
    mirror, (first, second, _) = busy.mirror, busy.nodes
    degraded_route_wait(busy.nodes)
    written = [write_at_end(busy, second, logged=1)]
    refusal = expect_failure(first.start(CTL, "grow", "data"))
    expect("only while all legs are good" in refusal, f"grow names the missing leg: {refusal}")
    mirror.tell(first, "add", "data", mirror.disk_device("leg1"))
    busy.good_wait()
    busy.check()

    grow_while_degraded(busy, second)
    written.append(write_at_end(busy, second, logged=0))
    mirror.tell(first, "re-add", "data", "1")
    busy.good_wait()
    for block, data in written:
        expect_equal(f"the disks with the write at block {block}", disks_with(busy, block, data), {"leg0", "leg1"})
    busy.end()
