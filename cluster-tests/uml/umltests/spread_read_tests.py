# SPDX-License-Identifier: GPL-2.0-or-later
"""Nodes spread their reads over the legs, while that is safe."""

import contextlib
import pathlib
import shutil
import signal
import time
from collections.abc import Iterator

from umlcluster import reader
from umlcluster.busy import DISK_BROKEN, Busy
from umlcluster.daemon import Daemon
from umlcluster.external.expect import expect_equal
from umlcluster.guest import BUILD, MODULE_ROOT, SHARE
from umlcluster.lab import Lab, test, wait_until
from umlcluster.load import PROGRESS_SECONDS
from umlcluster.node import Node
from umlcluster.single_node import single_node_mirror
from umlcluster.torn import block_differs

from .adoption_tests import MIB, Move, contents_check, shell
from .leg_tests import disk_fails, disk_returns
from .local_read_tests import READ_SECONDS, block_get, block_put

CHUNK_REGIONS = 8
LIMITS = "logical_block_size minimum_io_size optimal_io_size max_sectors_kb chunk_sectors discard_max_bytes write_cache"


def last_block(busy: Busy, chunk: int) -> int:
    """Neither writers nor readers use it."""
    return int(busy.mirror.free_block((chunk + 1) * CHUNK_REGIONS - 1))


def reads_of_legs(node: Node, legs: int, name: str = "data") -> list[int]:
    """The daemon's own I/O bypasses the leg devices."""
    return [int(sysfs(node, f"{name}-leg{leg}", "cat stat").split()[0]) for leg in range(legs)]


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


def spread_alone(daemon: Daemon, name: str) -> None:
    daemon.node.run("modprobe", "-d", MODULE_ROOT, "dm-switch")
    daemon.node.run(f"{BUILD}/mirrorlogctl", "set", name, "--spread-reads", "on")
    wait_until("reads are spread", lambda: daemon.mirror_status(name)["read_legs"] == [0, 1])


@test
def spread_adopted(lab: Lab) -> None:
    """An adopted mirror with the longest name returns its data from both legs, also after it has grown."""
    move = Move(lab, 1, leg_mib=32, disk_share=0.25 + 1 / 256)
    node, mirror, name = move.first, move.mirror, "n" * 63
    data = lab.chance.randbytes(12 * MIB)
    adopted = data[: int(32 * MIB * mirror.disk_share)]

    def check(expected: bytes) -> None:
        spread_alone(move.daemons[node], name)
        before = reads_of_legs(node, 2, name)
        contents_check(node, f"/dev/mapper/{name}", expected)
        expect_equal("the legs that serve reads", [new > old for new, old in zip(reads_of_legs(node, 2, name), before)], [True] * 2)

    with open(move.cluster.disk_path("leg0"), "r+b") as disk:
        disk.write(adopted)
    adopt = move.adoption_line()
    mirror.disks_grow([node])
    shell(node, adopt)
    move.activate()
    move.second_leg_add()
    mirror.deactivate(node)
    mirror.tell(node, "rename", "data", name)
    mirror.tell(node, "activate", name)
    check(adopted)
    mirror.tell(node, "grow", name, "--size", "12M")
    wait_until("the mirror has grown", lambda: int(sysfs(node, name, "cat size")) * 512 == len(data))
    pathlib.Path(node.share, "data").write_bytes(data)
    node.shell(f"dd if={SHARE}/data of=/dev/mapper/{name} bs=1M skip=8 seek=8 oflag=direct")
    check(data)
    mirror.tell(node, "check")
    mirror.tell(node, "deactivate", name)
    mirror.check_only_intact_disks(node)


def reader_state(node: Node) -> str:
    return str(node.run("dmsetup", "info", "data:read"))


@contextlib.contextmanager
def reload_behind_write(daemon: Daemon) -> Iterator[None]:
    """A new daemon reloads the tables, while a routed write waits at the gate."""
    node, write = daemon.node, "dd if=/dev/zero of=/dev/mapper/data bs=4k oflag=direct"

    def is_routed() -> bool:
        node.shell(f"{write} count=32")
        return bool(daemon.mirror_status("data")["own_routed_regions"]) and ":direct" in node.shell("dmsetup deps -o devname")

    wait_until("writes are routed", is_routed)
    node.run("dmsetup", "suspend", "--noflush", "--nolockfs", "gate")
    writer = node.start(*write.split(), "count=1")
    wait_until("the write waits", lambda: sysfs(node, "data:direct", "cat inflight").split() == ["0", "1"])
    daemon.kill()
    daemon.start()
    wait_until("the reload has begun", lambda: "INACTIVE" in reader_state(node))
    yield
    node.run("dmsetup", "resume", "gate")
    writer.check(PROGRESS_SECONDS)
    wait_until("the reload has ended", lambda: "INACTIVE" not in reader_state(node))


@test
def reads_during_drain(lab: Lab) -> None:
    """While a reload waits for routed writes, reads of the source continue, and spread reads stop."""
    node, daemon, mirror = single_node_mirror(lab)
    mirror.disk_gate(node, "leg1")
    mirror.activate(node)
    with reload_behind_write(daemon):
        for _ in range(10):
            time.sleep(0.1)
            expect_equal("reads have stopped", "SUSPENDED" in reader_state(node), False)
            node.run("dd", f"if={mirror.device}", "of=/dev/null", "bs=1M", "count=2", "iflag=direct")
    spread_alone(daemon, "data")
    with reload_behind_write(daemon):
        wait_until("reads stop", lambda: "SUSPENDED" in reader_state(node))
    mirror.good_wait(daemon)


@test
def spread_device_is_removed(lab: Lab) -> None:
    """The successor of a killed daemon removes NAME:spread, even if its removal was not yet scheduled."""
    busy = Busy(lab, node_count=1)
    (node,) = busy.nodes
    busy.load.stop([node])
    spread(busy)
    node.run("dmsetup", "message", "data:spread", "0", "@cancel_deferred_remove")  # as a killed helper leaves it
    busy.daemons[node].kill()
    busy.daemons_start([node])
    removal_wait(node)
    busy.write(node)
    busy.allowed = "[Uu]serspace log server"
    busy.end()
    busy.mirror.check_only_intact_disks(node)


@test
def spread_reads_need_long_timeouts(lab: Lab) -> None:
    """Reads stay on the source while corosync's timeouts are below their defaults, which a reload can change."""
    busy = Busy(lab, node_count=2, token_ms=3000, think_ms=200)
    node = busy.nodes[0]

    def set_token(token_ms: int) -> None:
        for each in busy.nodes:
            each.run("corosync-cmapctl", "-s", "totem.token", "u32", str(token_ms))

    spread(busy)
    set_token(2900)
    busy.mirror.status_wait(busy.daemons[node], "reads return to the source",
                            lambda status: (len(status["read_legs"]), status["read_reason"]) == (1, "timeouts"))  # fmt: skip
    said = " ".join(busy.mirror.tell(node, "status").split())
    expect_equal(f"the warning in {said!r}", "reads stay on the source while token and consensus" in said, True)
    set_token(3000)
    spread_wait(busy, node)
    busy.end()
