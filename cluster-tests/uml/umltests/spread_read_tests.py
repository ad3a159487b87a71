# SPDX-License-Identifier: GPL-2.0-or-later
"""Nodes spread their reads over the legs, while that is safe."""

import contextlib
import shutil
import signal
import time
from collections.abc import Iterator

from umlcluster import reader
from umlcluster.busy import DISK_BROKEN, Busy
from umlcluster.external.expect import expect_equal
from umlcluster.guest import BUILD, MODULE_ROOT, SHARE
from umlcluster.lab import Lab, test, wait_until
from umlcluster.load import PROGRESS_SECONDS
from umlcluster.mixed import OLD, RELEASE_0_5, Mixed, release_dir
from umlcluster.node import Node
from umlcluster.torn import block_differs

from .leg_tests import disk_fails, disk_returns
from .local_read_tests import READ_SECONDS, block_get, block_put

CHUNK_REGIONS = 8
LIMITS = "logical_block_size minimum_io_size optimal_io_size max_sectors_kb chunk_sectors discard_max_bytes write_cache"


def last_block(busy: Busy, chunk: int) -> int:
    """Neither writers nor readers use it."""
    return int(busy.mirror.free_block((chunk + 1) * CHUNK_REGIONS - 1))


def reads_of_legs(node: Node, legs: int) -> list[int]:
    """The daemon's own I/O bypasses the leg devices."""
    return [int(sysfs(node, f"data-leg{leg}", "cat stat").split()[0]) for leg in range(legs)]


def sysfs(node: Node, device: str, command: str) -> str:
    return str(node.shell(f"cd /sys/block/$(dmsetup info -c --noheadings -o blkdevname {device}); {command}"))


def spread_wait(busy: Busy, node: Node, legs: int = 2) -> None:
    busy.mirror.status_wait(busy.daemons[node], "reads are spread", lambda status: status["read_legs"] == list(range(legs)))
    before = reads_of_legs(node, legs)
    node.run("dd", f"if={busy.mirror.device}", "of=/dev/null", "bs=1M", f"count={legs}", "iflag=direct")
    expect_equal("the legs that serve reads", [new > old for new, old in zip(reads_of_legs(node, legs), before)], [True] * legs)


def spread(busy: Busy) -> None:
    for node in busy.nodes:
        node.run("modprobe", "-d", MODULE_ROOT, "dm-switch")
    busy.mirror.tell(busy.nodes[0], "set", "data", "--spread-reads", "on")
    for node in busy.nodes:
        spread_wait(busy, node)


def removal_wait(node: Node) -> None:
    wait_until("data:spread is removed", lambda: "data:spread" not in node.shell("dmsetup ls; ls /dev/mapper"))


@contextlib.contextmanager
def checked_reads(busy: Busy, *nodes: Node) -> Iterator[None]:
    """Each reader has one block in each chunk. The static ones continue while writes wait."""
    commands = []
    for index, (node, kind) in enumerate((node, kind) for node in nodes for kind in ("static", "changing")):
        blocks = [str(busy.mirror.free_block(region)) for region in range(index, busy.mirror.region_count, CHUNK_REGIONS)]
        shutil.copy(reader.__file__, f"{node.share}/{kind}")
        commands.append(node.start(f"{SHARE}/{kind}", busy.mirror.device, kind, *blocks))
    wait_until("the readers have begun", lambda: all("reading" in command.stdout() for command in commands))
    yield
    for command in commands:
        command.signal(signal.SIGTERM)
        command.check(PROGRESS_SECONDS)


def sector_goes_bad(busy: Busy, node: Node, leg: int) -> None:
    """The read spans two chunks, so only a part of it fails."""
    block, disk = last_block(busy, leg), f"leg{leg}"
    for each in "leg0", "leg1":
        block_put(busy, each, block, "bad" if each == disk else "good")
    busy.mirror.disk_spoil(node, disk, busy.mirror.disk_block(block))
    node.run("dd", f"if={busy.mirror.device}", "of=/run/read", "bs=8k", f"skip={4 * block}k", "count=1", "iflag=direct,skip_bytes")
    expect_equal("the block", node.run("head", "-c4096", "/run/read").strip(), "good")
    wait_until("the block is repaired", lambda: not block_differs(busy.mirror, block))
    spread_wait(busy, node)
    expect_equal("the repaired block", block_get(busy, node, block), "good")


def node_dies_in_a_write(busy: Busy, victim: Node) -> None:
    """The write reaches only the source, in a chunk that the nodes read from leg 1."""
    mirror, block = busy.mirror, last_block(busy, 5)
    for disk in "leg0", "leg1":
        block_put(busy, disk, block, "old")
    mirror.disk_stall_block(victim, "leg1", mirror.disk_block(block))
    victim.start("sh", "-c", f"printf %4096s new | dd of={mirror.device} bs=4k seek={block} iflag=fullblock oflag=direct")
    wait_until("the write reaches one leg", lambda: block_differs(mirror, block))
    busy.kill(victim)
    time.sleep(READ_SECONDS)
    for node in busy.alive:
        expect_equal("the block before the resync", block_get(busy, node, block), "new")
    busy.confirm_dead(victim)
    for node in busy.alive:
        spread_wait(busy, node)
        expect_equal("the block after the resync", block_get(busy, node, block), "new")


@test
def spread_reads(lab: Lab) -> None:
    """Readers check their data through a bad sector on each leg, a node's crash in a write, and the death of each leg."""
    busy = Busy(lab, token_ms=10000, think_ms=200)
    one, two, three = busy.nodes
    with checked_reads(busy, one, two):
        spread(busy)
        sector_goes_bad(busy, one, 1)
        sector_goes_bad(busy, two, 0)
        node_dies_in_a_write(busy, three)
        for disk in "leg1", "leg0":
            disk_fails(busy, busy.alive, disk)
            removal_wait(one)
            disk_returns(busy, busy.alive, disk)
            for node in busy.alive:
                spread_wait(busy, node)
    busy.allowed = DISK_BROKEN + "|[Rr]ead fail"
    busy.end()
    busy.mirror.check_only_intact_disks(one)


def check_missing_module(busy: Busy, node: Node) -> None:
    """The nodes cannot load a module on demand."""
    def is_reported() -> bool:
        return "module dm-switch is missing" in node.shell(f"{BUILD}/mirrorlogctl check-setup || true")

    expect_equal("check-setup asks for an unused module", is_reported(), False)
    busy.mirror.tell(node, "set", "data", "--spread-reads", "on")
    status = busy.mirror.status_wait(busy.daemons[node], "the module is named", lambda now: "dm-switch" in now["spread_failure"])
    expect_equal("the legs that are read", (status["read_legs"], status["read_reason"]), ([0], "source"))
    wait_until("check-setup names the module", is_reported)
    removal_wait(node)
    busy.allowed = "switch: unknown target type|error adding target to table"
    busy.check()
    busy.mirror.tell(node, "set", "data", "--spread-reads", "off")


@test
def spread_device(lab: Lab) -> None:
    """NAME:spread needs its module, changes no limit, follows growth and a third leg, and is removed with the mirror."""
    busy = Busy(lab, node_count=1, disk_share=0.5)
    mirror, (node,) = busy.mirror, busy.nodes
    check_missing_module(busy, node)
    limits = sysfs(node, "data:read", f"cd queue; grep . {LIMITS}")
    spread(busy)
    expect_equal("the limits", sysfs(node, "data:read", f"cd queue; grep . {LIMITS}"), limits)
    mirror.tell(node, "check")

    mirror.disks_grow([node])
    mirror.grow(node)
    spread_wait(busy, node)
    expect_equal("the size", sysfs(node, "data:spread", "cat size"), sysfs(node, "data", "cat size"))
    mirror.tell(node, "add", "data", mirror.disk_device("spare"), "--wipe")
    spread_wait(busy, node, 3)
    mirror.tell(node, "set", "data", "--leg0-nodes", "1", "--leg1-nodes", "1", "--local-reads", "on")
    spread_wait(busy, node)
    expect_equal("the legs of the site", node.run("dmsetup", "table", "data:spread").split()[2:4], ["switch", "2"])
    busy.end()
    mirror.check_only_intact_disks(node)


@test
def release_0_5_spread_reads(lab: Lab) -> None:
    """The successor of a killed daemon removes NAME:spread, even if it is of release 0.5, which does not know that device."""
    busy = Mixed(lab, release_dir(lab, RELEASE_0_5), node_count=1)
    (node,) = busy.nodes
    busy.upgrade_by_reload(node)
    busy.load.stop([node])
    for version in busy.installed[node], OLD:
        spread(busy)
        if version != OLD:
            node.run("dmsetup", "message", "data:spread", "0", "@cancel_deferred_remove")  # as a killed helper leaves it
        busy.install(node, version)
        busy.daemons[node].kill()
        busy.daemons_start([node])
        removal_wait(node)
    busy.expect_versions(OLD)
    busy.write(node)
    busy.allowed = "[Uu]serspace log server"
    busy.end()
    busy.mirror.check_only_intact_disks(node)
