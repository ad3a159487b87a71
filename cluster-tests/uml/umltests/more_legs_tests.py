# SPDX-License-Identifier: GPL-2.0-or-later
"""Mirrors that have a third leg, for good or while a disk is exchanged."""

import concurrent.futures
import contextlib
import functools
import re
import threading
import time

from umlcluster import checks, metadata, recipe
from umlcluster.busy import DISK_BROKEN, Busy
from umlcluster.cluster import FOUR_DISKS, FourDiskCluster, on_each
from umlcluster.external.expect import expect, expect_blocked, expect_equal
from umlcluster.guest import BUILD
from umlcluster.lab import test, wait_until
from umlcluster.mirror import COPY_SECONDS
from umlcluster.writer import BLOCK_BYTES

WATCH_SECONDS = 0.05
DAMAGED_BLOCK = 100
LINKS = {disk: f"/dev/disk/by-id/wwn-{letter}" for disk, letter in zip(FOUR_DISKS, "ABCD")}


def kernel_legs(node):
    """{index: target} of the leg devices; None if the table of the mirror has another number of legs."""
    logged, *tables = node.shell("dmsetup table data:logged | head -n 1\n"
                                 "for i in 0 1 2 3; do echo $(dmsetup table data-leg$i 2>/dev/null); done").splitlines()
    legs = {index: table.split()[2] for index, table in enumerate(tables) if table}
    return legs if re.search(rf"clustered-core \d+ +{len(legs)} ", logged) else None


def kernel_legs_wait(busy, wanted):
    for node in busy.alive:
        wait_until(f"{node.name} has the legs {wanted}", lambda node=node: kernel_legs(node) == wanted, poll_seconds=0.5)


def two_disks_fail(busy, disks):
    """Both hang before the first error, so that the mirror cannot deal with one while the other still works."""
    mirror = busy.mirror
    busy.allowed = DISK_BROKEN
    for step in (mirror.disk_hang, mirror.disk_break):
        on_each(lambda node, step=step: [step(node, disk) for disk in disks], busy.nodes)
    broken = time.time()
    wait_until("both legs are out", lambda: not set(disks) & set(mirror.legs()))
    busy.in_time("two disks failed", broken)


def odd_leg_is_named(busy, disk):
    mirror, node = busy.mirror, busy.nodes[0]
    with open(busy.cluster.disk_path(disk), "r+b") as file:
        file.seek(mirror.disk_block(DAMAGED_BLOCK) * BLOCK_BYTES)
        file.write(b"damage")
    verify = node.start(f"{BUILD}/mirrorlogctl", "verify", "data", "--repair")
    said = verify.check(COPY_SECONDS) + verify.stderr()
    expect_equal(f"the outvoted legs in {said!r}", re.findall(r"leg (\d) is outvoted", said), [str(mirror.leg_disks().index(disk))])


def try_re_add(mirror, node, disk):
    """The command is refused during the ballot that ends the rebuild of another leg."""
    command = node.start(f"{BUILD}/mirrorlogctl", "re-add", "data", mirror.disk_device(disk))
    if command.wait(90) != 0 and (mirror.were_late(command) or "another leg change" in command.stderr()):
        return False
    command.check(90)
    return True


@test
def three_legs(lab):
    """The source and a second disk are lost at once and return. Verify names a damaged leg, and the first leg is removed."""
    busy = Busy(lab, node_count=2, leg_mib=12, think_ms=200, first_legs=("leg0", "leg1", "spare"))
    mirror, (first, second) = busy.mirror, busy.nodes
    lost = ("leg0", "leg1")
    two_disks_fail(busy, lost)
    checks.check_dirt_known(mirror)
    on_each(lambda node: [mirror.disk_mend(node, disk) for disk in lost], busy.nodes)
    for disk in lost:
        wait_until(f"{disk} is re-added", functools.partial(try_re_add, mirror, second, disk), COPY_SECONDS)
    busy.load.stop(busy.nodes)
    busy.good_wait()
    checks.check_legs_equal(mirror)
    odd_leg_is_named(busy, "leg1")
    busy.write(*busy.nodes)
    mirror.tell(first, "remove", "data", mirror.disk_device("leg0"))
    expect_equal("the disks of the legs", mirror.leg_disks(), ["leg1", "spare"])
    kernel_legs_wait(busy, {1: "linear", 2: "linear"})
    busy.daemons[second].kill()
    busy.daemons_start([second])
    busy.load.progress_wait(busy.nodes)
    busy.end()


# --- from two old arrays to two new ones ------------------------------------------------------------------------------


class Arrays(Busy):
    cluster_arguments = {"kind": FourDiskCluster}

    def prepare(self, nodes):
        links = [f"ln -sfn ../../mapper/disk-{disk} {link}" for disk, link in LINKS.items()]
        on_each(lambda node: node.shell("\n".join(["mkdir -p /dev/disk/by-id", *links])), nodes)


@contextlib.contextmanager
def redundancy_watch(mirror):
    """The host reads the superblocks all the time. Yields the list of the different sets of disks that were in sync."""
    seen, over = [], threading.Event()

    def watch():
        while True:
            is_last = over.wait(WATCH_SECONDS)
            if [good := set(mirror.good_disks())] != seen[-1:]:
                seen.append(good)
            if is_last:
                return

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        watcher = pool.submit(watch)
        try:
            yield seen
        finally:
            over.set()
        watcher.result()


def old_legs_are_current(busy, disks):
    """They have all that was acknowledged while the new one was being built."""
    busy.load.progress_wait(busy.nodes)
    busy.load.stop(busy.nodes)
    checks.check_legs_equal(busy.mirror, disks)
    for node in busy.nodes:
        checks.check_record(busy.load.record(node), node, busy.mirror, disks)
    busy.write(*busy.nodes)


def exchange(busy, replace, wait, victim=None):
    """Node 1 begins it, and node 2 waits. The victim dies during the rebuild."""
    mirror, (first, second, _) = busy.mirror, busy.nodes
    old, new = (next(disk for disk, link in LINKS.items() if link == word) for word in replace.split()[-2:])
    before = mirror.leg_disks()
    mirror.tell(first, "copy", "rate", "16K")
    mirror.tell(first, *replace.split()[1:])
    waiting = second.start(f"{BUILD}/mirrorlogctl", *wait.split()[1:])
    expect_equal("the legs", mirror.legs(), {**dict.fromkeys(before, "good"), new: "building"})
    kernel_legs_wait(busy, dict(zip(mirror.newest_areas()[0].indexes, ("linear", "linear", "delay"))))
    old_legs_are_current(busy, before)
    if victim:
        checks.check_dirt_known(mirror, lambda: busy.kill(victim))
        busy.confirm_dead(victim)
        busy.load.progress_wait(busy.alive)
    expect_blocked(waiting)
    mirror.tell(second, "copy", "rate", "0")
    waiting.check(COPY_SECONDS)
    expect_equal("the disks when `wait` returns", mirror.leg_disks(), [new if disk == old else disk for disk in before])
    kernel_legs_wait(busy, dict.fromkeys(mirror.newest_areas()[0].indexes, "linear"))
    if victim:
        busy.come_back(victim)
    busy.check()


def rescue_script_finds_the_legs(busy, disk):
    label = metadata.label_read(busy.cluster.disk_path(disk))
    script = recipe.commands("Reading the superblock without mirrorlogctl")[0]
    said = busy.nodes[0].shell("\n".join([f"DISK={LINKS[disk]}", *script]), seconds=COPY_SECONDS)
    wanted = sorted(f"leg {index}: state 0, disk {uuid.hex()}" for index, uuid in zip(label.indexes, label.disks))
    expect_equal("the legs that the script lists", re.findall(r"^(?:leg|proposed).*", said, re.MULTILINE), wanted)


@test
def array_exchange(lab):
    """Both disks are exchanged under load, as in mirrorlog-rescue(7). The node that began the second exchange dies in it."""
    busy = Arrays(lab)
    mirror, (lines,) = busy.mirror, recipe.commands("From two old arrays to two new ones")
    with redundancy_watch(mirror) as seen:
        exchange(busy, *lines[:2])
        exchange(busy, *lines[2:], victim=busy.nodes[0])
    lab.note("in sync: " + " > ".join("+".join(sorted(disks)) for disks in seen))
    expect(all(len(disks) >= 2 for disks in seen), f"two legs are in sync throughout: {seen}")
    for node in busy.nodes:
        legs = busy.daemons[node].mirror_status("data")["legs"]
        expect_equal(f"the legs on {node.name}", [leg["device"] for leg in legs], list(map(mirror.disk_device, FOUR_DISKS[2:])))
    busy.end()
    rescue_script_finds_the_legs(busy, "spare2")
