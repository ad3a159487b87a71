# SPDX-License-Identifier: GPL-2.0-or-later
"""Disks that fail, return, and are replaced, under load from all nodes."""

import signal
import time

from umlcluster import checks
from umlcluster.alerts import LONG_MINUTES, expect_alerts, expect_no_alerts
from umlcluster.busy import DISK_BROKEN, Busy, busy_test
from umlcluster.cluster import on_each
from umlcluster.external.expect import expect_equal
from umlcluster.guest import BUILD
from umlcluster.lab import test, wait_until
from umlcluster.load import PROGRESS_SECONDS
from umlcluster.outage import CHECK_CRITICAL, CHECK_OK, CHECK_WARNING, CTL, Outage, expect_check, expect_metrics
from umlcluster.writer import BLOCK_BYTES

RATE_SECONDS = 3
BAD_READS = 3


def block_read(node, device, block):
    """Reads 4 KiB; returns whether that went well."""
    words = ("dd", f"if={device}", "of=/dev/null", f"bs={BLOCK_BYTES}", "count=1", "iflag=direct", f"skip={block}")
    return node.start(*words).wait(PROGRESS_SECONDS) == 0


def block_write(node, device, block):
    words = ("dd", "if=/dev/zero", f"of={device}", f"bs={BLOCK_BYTES}", "count=1", "oflag=direct", f"seek={block}")
    return node.start(*words).wait(PROGRESS_SECONDS) == 0


def reads_begin(node, device, first):
    """Reads all from that block on, again and again, until there is an error."""
    read = f"dd if={device} of=/dev/null bs={BLOCK_BYTES} iflag=direct skip={first} status=none"
    return node.start("sh", "-c", f"while {read}; do :; done")


def leg_state_wait(busy, leg, state):
    for node in busy.alive:
        busy.mirror.status_wait(busy.daemons[node], f"leg {leg} is {state}",
                                lambda status: status["legs"][leg]["state"] == state)  # fmt: skip


def disk_fails(busy, nodes, disk, fails="everything"):
    """A disk breaks on these nodes (Mirror.disk_break), and goes out on all, in time."""
    busy.allowed = DISK_BROKEN
    broken = time.time()
    on_each(lambda node: busy.mirror.disk_break(node, disk, fails), nodes)
    leg_state_wait(busy, busy.mirror.leg_disks().index(disk), "out")
    busy.in_time(f"{disk} failed", broken)


def disk_returns(busy, nodes, disk):
    on_each(lambda node: busy.mirror.disk_mend(node, disk), nodes)
    busy.mirror.tell(busy.alive[0], "re-add", busy.mirror.name, busy.mirror.disk_device(disk))


def expect_outage(outage: Outage, node, leg: int, *phrases: str) -> None:
    """All tools show that the node's I/O waits, and which leg is at fault."""
    outage.wait()
    expect_check(node, CHECK_CRITICAL, "data failed, I/O has waited for", *phrases)
    legs_up = {f'leg_up{{mirror="data",leg="{each}"}}': int(each != leg) for each in (0, 1)}
    expect_metrics(node, {'failed{mirror="data"}': 1, **legs_up}, ('oldest_wait_seconds{mirror="data"}',))


def site_fails(busy, victim, disk, before_fencing=lambda: None):
    """A node dies together with the disk beside it. The others write on as soon as the node is known to be dead."""
    others = busy.others(victim)
    busy.allowed = DISK_BROKEN
    busy.kill(victim)
    on_each(lambda node: busy.mirror.disk_break(node, disk), others)
    before_fencing()
    busy.confirm_dead(victim)
    dead = time.time()
    leg_state_wait(busy, busy.mirror.leg_disks().index(disk), "out")
    busy.in_time(f"{victim.name} and {disk} failed", dead)


@busy_test
def site_lost(busy):
    """A node and the disk that all read are lost at once; the others report the outage, go on, and both return."""
    victim, (source, _) = busy.lab.chance.choice(busy.nodes), busy.mirror.source_and_other()
    survivor, leg = busy.others(victim)[0], busy.mirror.leg_disks().index(source)
    outage = Outage(survivor)

    def before_fencing() -> None:
        expect_outage(outage, survivor, leg, f"node {victim.number}")
        expect_alerts(survivor, "MirrorFailed", "AwaitsFencing", "RedundancyLost", f"LegDown:{leg}")

    site_fails(busy, victim, source, before_fencing)
    outage.wait_for_end()
    checks.check_dirt_known(busy.mirror)
    busy.come_back(victim)
    disk_returns(busy, busy.others(victim), source)


@busy_test
def leg_fails_everywhere(busy):
    """A disk dies for all nodes; it returns, and gets what it has missed."""
    _, disk = busy.mirror.source_and_other()
    leg = busy.mirror.leg_disks().index(disk)
    expect_no_alerts(busy.nodes[0])
    disk_fails(busy, busy.nodes, disk)
    expect_alerts(busy.nodes[0], "RedundancyLost", f"LegDown:{leg}", minutes=LONG_MINUTES)
    disk_returns(busy, busy.nodes, disk)


@busy_test
def source_fails_on_one_node(busy):
    """One node loses its path to the disk that all read: it goes out for all, and comes back."""
    victim, (source, _) = busy.lab.chance.choice(busy.nodes), busy.mirror.source_and_other()
    disk_fails(busy, [victim], source)
    disk_returns(busy, [victim], source)


@busy_test
def leg_cannot_flush(busy):
    """A disk takes what is written, but cannot flush it: nobody knows what it still has, so it goes out."""
    victim, (_, disk) = busy.lab.chance.choice(busy.nodes), busy.mirror.source_and_other()
    disk_fails(busy, [victim], disk, "flushes")
    disk_returns(busy, [victim], disk)


@busy_test
def leg_hangs(busy):
    """A disk hangs, and reports errors in the end, as multipath does after its time-out: no write waits for longer.

    Meanwhile all tools report the outage and name the leg."""
    victim, (_, disk) = busy.lab.chance.choice(busy.nodes), busy.mirror.source_and_other()
    leg, outage = busy.mirror.leg_disks().index(disk), Outage(victim)
    busy.mirror.disk_hang(victim, disk)
    busy.mirror.status_wait(busy.daemons[victim], "the leg hangs", lambda status: status["legs"][leg]["fault"] == "hung")
    expect_outage(outage, victim, leg, f"leg {leg} (", "has not answered for")
    expect_metrics(victim, {}, (f'leg_wait_seconds{{mirror="data",leg="{leg}"}}',))
    busy.mirror.status_wait(busy.daemons[victim], "the node is stranded", lambda status: status["stranded_s"] > 0)
    expect_alerts(victim, "MirrorFailed", "NodeStranded", "RedundancyLost", f"LegDown:{leg}", f"LegSlow:{leg}")
    disk_fails(busy, [victim], disk)
    outage.wait_for_end()
    disk_returns(busy, [victim], disk)


@busy_test
def leg_hangs_on_the_writer(busy):
    """A disk hangs for the only node that writes. That node is stranded, and `fail` is refused on any node.

    With --force, the command reports that the change is undecided, and the status goes on naming the disk."""
    mirror, writer, standby = busy.mirror, busy.nodes[0], busy.nodes[1]
    disk = mirror.source_and_other()[1]
    leg, daemon = mirror.leg_disks().index(disk), busy.daemons[writer]
    busy.allowed = DISK_BROKEN
    busy.load.stop(busy.others(writer))
    mirror.disk_hang(writer, disk)
    status = mirror.status_wait(daemon, "the writer is stranded", lambda status: status["stranded_s"] > 0)
    busy.lab.note(f"stranded for {status['stranded_s']} s: {status['text']}. Next: {status['help']}")
    expect_equal("stranded_s of the standby", busy.daemons[standby].mirror_status("data")["stranded_s"], 0)

    for node in (writer, standby):
        refused = node.start(CTL, "fail", "data", str(leg))
        expect_equal("the status of a refused fail", refused.wait(PROGRESS_SECONDS), 1)
        busy.lab.note(refused.stderr())
        expect_equal("it names the node", f"hangs on node {writer.number}" in refused.stderr(), True)
        expect_equal("it warns of fencing", "would be fenced" in refused.stderr(), True)
    expect_equal("the state of the standby", busy.daemons[standby].mirror_status("data")["state"], "good")

    forced = writer.start(CTL, "fail", "data", str(leg), "--force")
    expect_equal("the status of a forced fail", forced.wait(PROGRESS_SECONDS), 3)
    busy.lab.note(forced.stderr())
    status = mirror.status_wait(daemon, "the halt is explained", lambda status: status["stranded_s"] > 0 and not status["active"]
                                and status["text"].startswith(f"leg {leg} (") and "has not answered" in status["text"])  # fmt: skip
    busy.lab.note(f"stranded for {status['stranded_s']} s: {status['text']}")
    mirror.disk_mend(writer, disk)
    leg_state_wait(busy, leg, "out")
    busy.load.progress_wait([writer])
    disk_returns(busy, [writer], disk)


def invisible_disk_is_refused(busy, leg, disk):
    """One node does not see the new disk: `replace` names the node and the disk, and neither a leg nor the writers are affected."""
    mirror, first, blind = busy.mirror, busy.nodes[0], busy.nodes[-1]
    legs, device, begin = mirror.legs(), mirror.disk_device(disk), time.time()
    busy.allowed = DISK_BROKEN
    mirror.disk_break(blind, disk)
    refused = first.start(f"{BUILD}/mirrorlogctl", "replace", "data", str(leg), device, "--wipe")
    expected = f": node {len(busy.nodes)} does not see the disk"
    if refused.wait(PROGRESS_SECONDS) != 1 or expected not in refused.stderr() or device not in refused.stderr():
        raise checks.CheckError(f"not refused: {refused.stderr()}")
    if mirror.legs() != legs:
        raise checks.CheckError(f"the legs were {legs}, and are {mirror.legs()}")
    busy.in_time(f"{blind.name} does not see {disk}", begin)
    mirror.disk_mend(blind, disk)


@busy_test
def leg_is_replaced(busy):
    """A dead disk is replaced by a new one, though the other one has a bad sector, which costs no other read an error."""
    (source, disk), new = busy.mirror.source_and_other(), busy.mirror.spare_disk()
    leg, copier, bad = busy.mirror.leg_disks().index(disk), busy.nodes[0], busy.mirror.free_block(0)
    invisible_disk_is_refused(busy, leg, new)
    disk_fails(busy, busy.nodes, disk)
    busy.mirror.disk_spoil(copier, source, busy.mirror.disk_block(bad))
    reader = reads_begin(copier, busy.mirror.device, bad + 1)
    for _ in range(BAD_READS):
        if block_read(copier, busy.mirror.device, bad):
            raise checks.CheckError("the block was to be unreadable")
    if reader.status() is not None:
        raise checks.CheckError(f"another block could not be read: {reader.stderr()}")
    reader.signal(signal.SIGKILL)
    busy.mirror.tell(copier, "replace", "data", str(leg), busy.mirror.disk_device(new))
    status = busy.mirror.status_wait(busy.daemons[copier], "the sector is named", lambda status: "dd if=" in status["help"])
    copier.run(*status["help"][status["help"].index("dd if=") :].split())
    busy.good_wait()
    busy.mirror.disk_mend(copier, source)
    if set(busy.mirror.good_disks()) != {source, new}:
        raise checks.CheckError(f"the legs are {busy.mirror.legs()}")
    on_each(lambda node: busy.mirror.disk_mend(node, disk), busy.nodes)


@busy_test
def last_leg_fails(busy):
    """A node loses the only good leg: its programs get an error, the others go on, and so does it with the disk back."""
    victim, (source, other) = busy.lab.chance.choice(busy.nodes), busy.mirror.source_and_other()
    busy.mirror.tell(busy.nodes[0], "fail", "data", busy.mirror.disk_device(other))
    busy.allowed = DISK_BROKEN
    busy.mirror.disk_break(victim, source)
    status = busy.load.commands[victim].wait(PROGRESS_SECONDS)
    said = busy.load.commands[victim].stderr()
    if status != 1 or said.count("Input/output error") == 0:
        raise checks.CheckError(f"the writers of {victim.name} ended with {status}: {said}")
    expect_check(victim, CHECK_CRITICAL, "data failed", "I/O fails")
    busy.load.progress_wait(busy.others(victim))
    busy.mirror.disk_mend(victim, source)
    wait_until(f"{victim.name} can write again", lambda: block_write(victim, busy.mirror.device, busy.mirror.free_block(0)))
    busy.write(victim)
    busy.mirror.tell(busy.nodes[0], "re-add", "data", busy.mirror.disk_device(other))


@busy_test
def read_error(busy):
    """A sector that cannot be read is written anew from the other leg: no error, and no leg goes out."""
    mirror, victim = busy.mirror, busy.lab.chance.choice(busy.nodes)
    source, _ = mirror.source_and_other()
    block = mirror.free_block(busy.lab.chance.randrange(mirror.region_count - 1))
    busy.allowed = DISK_BROKEN
    mirror.disk_spoil(victim, source, mirror.disk_block(block))

    def disk_is_readable():
        return block_read(victim, mirror.disk_device(source), mirror.disk_block(block))

    if disk_is_readable():
        raise checks.CheckError("the block was to be unreadable")
    if not block_read(victim, mirror.device, block):
        raise checks.CheckError("the error of one leg reached a program")
    wait_until("the block was mended", disk_is_readable)
    wait_until("reads bypass the daemon again", lambda: " AA " in victim.run("dmsetup", "status", "data:read"))
    if len(mirror.good_disks()) != 2:
        raise checks.CheckError(f"a read error cost a leg: {mirror.legs()}")
    mirror.disk_mend(victim, source)


def expect_mismatch_until_repair(busy: Busy, node) -> None:
    """One region differs. Only --fail-on-mismatch makes that an error of verify."""

    def verify(status: int, differing: int, *options: str) -> None:
        command = node.start(CTL, "verify", "data", *options)
        if command.wait(PROGRESS_SECONDS) != status or not command.stdout().startswith(f"{differing} of"):
            raise checks.CheckError(f"{command}: status {command.status()}: {command.stdout()}{command.stderr()}")

    busy.load.stop(busy.nodes)  # verify waits for a pause in the writes to each region
    verify(0, 1)
    expect_check(node, CHECK_WARNING, "verify found 1 differing region", "verify data --repair")
    expect_metrics(node, {'mismatched_regions{mirror="data"}': 1})
    expect_alerts(node, "Mismatch")
    verify(4, 1, "--fail-on-mismatch")
    busy.write(*busy.nodes)
    verify(0, 1, "--repair")
    busy.load.stop(busy.nodes)
    busy.good_wait()
    expect_check(node, CHECK_OK)
    verify(0, 0, "--fail-on-mismatch")
    expect_no_alerts(node)
    busy.write(*busy.nodes)


@busy_test
def commands_online(busy):
    """fail, re-add, verify --repair, copy pause, rate and resume, while all nodes write."""
    mirror, first = busy.mirror, busy.nodes[0]
    _, disk = mirror.source_and_other()
    status = busy.daemons[busy.nodes[1]].mirror_status

    mirror.tell(first, "copy", "pause")
    mirror.tell(first, "fail", "data", mirror.disk_device(disk))
    busy.load.progress_wait(busy.nodes)
    mirror.tell(first, "re-add", "data", mirror.disk_device(disk))
    paused = mirror.status_wait(busy.daemons[busy.nodes[1]], "copying is paused", lambda mirror: mirror["reason"] == "paused")
    time.sleep(1)
    if status("data")["dirty_regions"] < paused["dirty_regions"]:
        raise checks.CheckError("copying goes on though it is paused")
    expect_alerts(busy.nodes[1], "ResyncPaused", "NotRedundant")
    mirror.tell(first, "copy", "rate", "1M")
    mirror.tell(first, "copy", "resume")
    before, begin = status("data")["dirty_regions"], time.monotonic()
    time.sleep(RATE_SECONDS)
    copied = (before - status("data")["dirty_regions"]) * mirror.label.region_bytes / (time.monotonic() - begin)
    busy.lab.note(f"{copied / 2**20:.1f} MiB/s with a limit of 1 for each node")
    mirror.tell(first, "copy", "rate", "0")
    busy.good_wait()

    with open(busy.cluster.disk_path(disk), "r+b") as file:
        file.seek(mirror.disk_block(mirror.free_block(1)) * BLOCK_BYTES)
        file.write(b"damaged" * 100)
    expect_mismatch_until_repair(busy, first)


@test
def mirror_grows(lab):
    """The disks become larger, and so does the mirror, while all nodes write; one of them sees it later than the others."""
    busy = Busy(lab, disk_share=0.75)
    *others, late = busy.nodes
    mirror, size = busy.mirror, ("blockdev", "--getsize64", busy.mirror.device)
    before = int(late.run(*size))
    busy.allowed = "device-mapper|too small|dm-"
    mirror.disks_grow(others)
    mirror.grow(others[0], "--force")
    for node in others:
        wait_until(f"the mirror has grown on {node.name}", lambda node=node: int(node.run(*size)) > before)
    busy.load.progress_wait(busy.nodes)
    wait_until("a late node says what it lacks", lambda: "the mirror has grown" in mirror.tell(late, "status"))
    mirror.tell(others[0], "fail", "data", "1")  # all nodes have to agree
    mirror.disks_grow([late])
    wait_until(f"the mirror has grown on {late.name}", lambda: int(late.run(*size)) > before)
    if not block_write(late, mirror.device, int(late.run(*size)) // BLOCK_BYTES - 1):
        raise checks.CheckError("the last block cannot be written")
    mirror.tell(others[0], "re-add", "data", "1")
    busy.end()


def device_sysfs(node, name):
    return "/sys/block/" + node.run("dmsetup", "info", "-c", "--noheadings", "-o", "blkdevname", name).strip()


@test
def internal_names_are_taken(lab):
    """Other devices are called data-leg0 and data-zero: the right leg still goes out, and those devices are left alone."""
    busy = Busy(lab, node_count=1)
    mirror, node, table = busy.mirror, busy.nodes[0], "0 8 zero"
    busy.deactivate(node)
    node.shell(f"dmsetup create data-leg0 --table '{table}' && dmsetup create data-zero --table '{table}'")
    busy.activate(node)
    disk_fails(busy, [node], "leg0", "flushes")
    node.run("dmsetup", "info", "data:leg0", "data-leg1", "data:zero")
    for name in "data-leg0", "data-zero":
        if node.run("dmsetup", "table", name).strip() != table:
            raise checks.CheckError(f"{name} was changed")
    node.shell("dmsetup remove data-leg0 data-zero")  # the internal devices keep their names
    disk_returns(busy, [node], "leg0")
    busy.end()
    if "data" in (left := node.run("dmsetup", "ls")):
        raise checks.CheckError(f"devices are left: {left}")
