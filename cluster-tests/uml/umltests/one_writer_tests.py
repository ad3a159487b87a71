# SPDX-License-Identifier: GPL-2.0-or-later
"""Mirrors with one writer, without Pacemaker: promote, demote, and the standbys as members."""

import signal
import time

from umlcluster import checks
from umlcluster.busy import DISK_BROKEN, Busy
from umlcluster.checks import expect
from umlcluster.cluster import on_each
from umlcluster.daemon import daemons_start
from umlcluster.external.dlm import GatedSwitch, dlm_start
from umlcluster.guest import BUILD
from umlcluster.lab import Lab, needs, test, wait_until
from umlcluster.load import PROGRESS_SECONDS
from umlcluster.mirror import Mirror
from umlcluster.mixed import NEW, Mixed
from umlcluster.node import Node
from umlcluster.outage import CHECK_OK, CHECK_WARNING, expect_check
from umlcluster.torn import check_torn, start_torn_writes

from .leg_tests import leg_state_wait

CTL = f"{BUILD}/mirrorlogctl"
DEVICE = "/dev/mapper/data"
MOUNT = f"mkdir -p /run/files; mount -n {DEVICE} /run/files"
UNMOUNT = "umount -n /run/files"
UNFENCED_SECONDS = 10  # longer than the watch for heartbeats, and shorter than the wait of `promote`


class Standbys(Busy):
    """All nodes are standbys at first. Only a node that has the device gets a load."""

    def __init__(self, lab: Lab, **arguments: object) -> None:
        super().__init__(lab, shared=False, **arguments)

    def write(self, *nodes: Node) -> None:
        super().write(*filter(has_device, nodes))


class FencedStandbys(Standbys):
    def __init__(self, lab: Lab) -> None:
        self.switch: GatedSwitch | None = None
        super().__init__(lab, fencing="dlm")

    def prepare(self, nodes: list[Node]) -> None:
        self.switch = self.switch or GatedSwitch(self.cluster)
        dlm_start(self.cluster, nodes)


def has_device(node: Node) -> bool:
    """The kernel is asked too, because /dev/mapper can lag behind it."""
    return bool(node.shell(f"ls {DEVICE} 2>/dev/null || grep -lx data /sys/block/dm-*/dm/name || true").strip())


def expect_in(text: str, *parts: str) -> None:
    for part in parts:
        expect(f"{part!r} is in {text!r}", part in text, True)


def expect_refusal(node: Node, line: str, *parts: str) -> None:
    command = node.start(CTL, *line.split())
    expect(f"the exit status of {command}", command.wait(PROGRESS_SECONDS), 1)
    print(f"{node.name}# mirrorlogctl {line}\n{command.stderr()}", end="", flush=True)
    expect_in(command.stderr(), *parts)


def expect_writers(busy: Busy, *writers: Node, members: list[Node] | None = None) -> None:
    """Exactly these nodes have the device, and all members report that."""
    numbers = [node.number for node in writers]
    for node in members or busy.alive:
        role = "writer" if node in writers else "standby"
        busy.mirror.status_wait(busy.daemons[node], f"it is a {role}, and the writers are {numbers}",
                                lambda now, role=role: now["active"] and (now["role"], now["writers"]) == (role, numbers), 60)
        expect(f"{node.name} has the device", has_device(node), node in writers)


def promote(busy: Busy, node: Node) -> None:
    busy.mirror.tell(node, "promote", "data")
    busy.load.start(node)
    busy.load.progress_wait([node])


def demote(busy: Busy, node: Node) -> None:
    busy.load.stop([node])
    busy.load.slices_remove(node)
    busy.mirror.tell(node, "demote", "data")


def end(busy: Busy) -> None:
    """As Busy.end(), for nodes of which only some write, or have ever written."""
    busy.load.stop(list(busy.load.devices))
    busy.good_wait()
    busy.load.slices_remove()
    busy.mirror.deactivate(*busy.alive)
    checks.check_legs_equal(busy.mirror)
    for node in busy.load.commands:
        checks.check_record(busy.load.record(node), node, busy.mirror)
    checks.check_complaints(busy.alive, busy.allowed)
    checks.check_daemons(busy.daemons[node] for node in busy.alive)
    checks.check_all_clean(busy.mirror)


def expect_protected(node: Node) -> None:
    """No internal device can be written or mounted."""
    abused = node.shell(f"""mkdir -p /run/files
        test -b {DEVICE}:logged
        for device in {DEVICE}[:-]*; do
            ! dd if=/dev/zero of=$device bs=4k count=1 seek=1 oflag=direct conv=nocreat 2>/dev/null || echo written $device
            ! mount -n -t ext4 -o ro $device /run/files 2>/dev/null || {{ echo mounted $device; {UNMOUNT}; }}
        done""")
    expect(f"what {node.name} can do with its internal devices", abused, "")


def move_file_system(busy: Busy, old: Node, new: Node) -> None:
    tell = busy.mirror.tell
    expect_writers(busy)
    expect_in(tell(old, "activate", "data"), "standby", "mirrorlogctl promote data")
    for _ in range(2):
        tell(old, "promote", "data")
        tell(new, "demote", "data")
    expect_writers(busy, old)
    written = old.shell(f"mkfs.ext4 -q -F -E nodiscard {DEVICE}; {MOUNT}; head -c 1M /dev/urandom | tee /run/files/file | cksum")
    expect_refusal(new, "promote data", f"node {old.number}", "demote")
    expect_protected(new)
    for word in "demote", "deactivate":
        attempt = old.start(CTL, word, "data")
        busy.mirror.status_wait(busy.daemons[old], f"the status says what blocks {word}",
                                lambda now: f"{DEVICE} is mounted on /run/files" in now["text"] and now["help"], 60)
        expect(f"the exit status of {attempt}", attempt.wait(PROGRESS_SECONDS), 1)
        expect_in(attempt.stderr(), "lsblk")
    expect_writers(busy, old)
    expect_in(tell(new, "status"), f"this node is a standby; node {old.number}")
    expect_in(tell(new, "check", "data"), "OK: ")
    expect_in(tell(new, "status", "--terse"), "data good none 0 no standby")
    expect_in(tell(new, "metrics"), 'mirrorlogd_writer{mirror="data"} 0\n')
    old.shell(UNMOUNT)
    begin = time.monotonic()
    tell(old, "demote", "data")
    tell(new, "promote", "data")
    busy.lab.note(f"demote and promote took {time.monotonic() - begin:.1f} s")
    expect_writers(busy, new)
    expect_protected(old)
    expect("the file on the new writer", new.shell(f"{MOUNT}; cksum </run/files/file; {UNMOUNT}"), written)
    tell(new, "demote", "data")


def kill_daemons(busy: Busy, writer: Node, standby: Node) -> None:
    """The writer keeps its device without a daemon, so it must keep the role too."""
    busy.daemons[writer].kill()
    attempt = standby.start(CTL, "promote", "data")
    wait_until("the daemon is missed", lambda: writer.number not in busy.daemons[standby].status()["members"])
    expect("the standby has the device", has_device(standby), False)
    busy.daemons_start([writer])
    expect(f"the exit status of {attempt}", attempt.wait(PROGRESS_SECONDS), 1)
    expect_writers(busy, writer)
    busy.daemons[standby].kill()
    busy.load.progress_wait([writer])
    expect_protected(standby)
    busy.daemons_start([standby])
    expect_writers(busy, writer)
    expect_refusal(standby, "promote data", f"node {writer.number}")
    busy.load.progress_wait([writer])


def change_legs(busy: Busy, writer: Node, standby: Node) -> None:
    """The standby gives the commands."""
    mirror, (source, _) = busy.mirror, busy.mirror.source_and_other()
    busy.allowed = DISK_BROKEN
    mirror.disk_break(writer, source)
    leg_state_wait(busy, mirror.leg_disks().index(source), "out")
    busy.load.progress_wait([writer])
    mirror.disk_mend(writer, source)
    mirror.tell(standby, "re-add", "data", mirror.disk_device(source))
    mirror.tell(standby, "wait", "data")
    busy.good_wait()
    expect_writers(busy, writer)
    expect_protected(standby)


def grow(busy: Busy, writer: Node, standby: Node) -> None:
    def size(node: Node) -> int:
        return int(node.run("blockdev", "--getsize64", DEVICE))

    before = size(writer)
    busy.mirror.disks_grow(busy.nodes)
    busy.mirror.grow(standby)
    wait_until("the writer has the new size", lambda: size(writer) == busy.mirror.label.size_bytes > before)
    expect_writers(busy, writer)
    demote(busy, writer)
    promote(busy, standby)
    expect("the size on the next writer", size(standby), busy.mirror.label.size_bytes)
    busy.good_wait()
    busy.mirror.tell(writer, "verify", "data", "--fail-on-mismatch")


def change_mode(busy: Busy, writer: Node, standby: Node) -> None:
    """The two nodes end with each other's roles."""
    expect_refusal(standby, "set data --shared on", "holds ext4")
    expect_in(busy.mirror.tell(standby, "set", "data", "--shared", "on", "--force"), "shared: on\n")
    expect_writers(busy, *busy.nodes)
    busy.write(standby)
    busy.load.progress_wait([writer, standby])
    expect_refusal(writer, "set data --shared off", "demote")
    demote(busy, writer)
    expect_in(busy.mirror.tell(writer, "set", "data", "--shared", "off"), "shared: off\n")
    expect_refusal(writer, "promote data", f"node {standby.number}")
    expect_writers(busy, standby)


@test
def one_writer(lab: Lab) -> None:
    """The role moves by command. It stays through killed daemons, a failed leg and a grow, and the mode changes both ways."""
    busy = Standbys(lab, node_count=2, leg_mib=16, disk_share=0.75)
    first, second = busy.nodes
    move_file_system(busy, first, second)
    promote(busy, first)
    kill_daemons(busy, first, second)
    change_legs(busy, first, second)
    grow(busy, first, second)
    change_mode(busy, second, first)
    busy.deactivate(first)
    promote(busy, second)
    expect_in(busy.mirror.tell(first, "activate", "data"), "standby", f"Node {second.number}")
    expect_writers(busy, second)
    end(busy)


@test
def one_writer_is_fenced(lab: Lab) -> None:
    """A writer is cut off, and the next one loses power during a write. A standby takes over only after the fencing."""
    busy = FencedStandbys(lab)
    first, second, third = busy.nodes
    assert busy.switch
    busy.allowed = "dlm: "
    promote(busy, first)

    busy.switch.enabled.clear()
    busy.cluster.partition(first)
    busy.cluster.quorum_wait([second, third])
    attempts = {node: node.start(CTL, "promote", "data") for node in (second, third)}
    deadline = time.monotonic() + UNFENCED_SECONDS
    while time.monotonic() < deadline:
        expect("the standbys have the device", on_each(has_device, [second, third]), [False, False])
        busy.load.progress_wait([first])
    busy.switch.enabled.set()
    statuses = {node: command.wait(PROGRESS_SECONDS) for node, command in attempts.items()}
    expect("the exit statuses of two promotions at once", sorted(statuses.values()), [0, 1])
    expect("the old writer runs", first.alive(), False)
    busy.load.dead(first)
    writer, standby = sorted(statuses, key=statuses.__getitem__)
    busy.write(writer)
    busy.cluster.heal(first)
    busy.come_back(first)
    expect_writers(busy, writer)
    busy.good_wait()

    check_torn(busy, start_torn_writes(busy, [writer]), lambda: busy.kill(writer))
    busy.cluster.quorum_wait(busy.alive)
    promote(busy, standby)
    expect("fenced", [name for _, name in busy.switch.cuts], [first.name, writer.name])
    expect_writers(busy, standby)
    end(busy)


@test
def one_writer_beside_release(lab: Lab) -> None:
    """The mirror gets one writer during an upgrade. The role then moves between the two releases."""
    busy = Mixed(lab)
    first, second, old = busy.nodes
    busy.upgrade_by_reload(first)
    busy.upgrade_by_restart(second)
    demote(busy, second)
    demote(busy, old)
    busy.mirror.tell(first, "set", "data", "--shared", "off")
    expect_refusal(old, "promote data", f"node {first.number} is the writer")
    demote(busy, first)
    promote(busy, old)
    expect_refusal(second, "promote data", f"node {old.number} is the writer")
    demote(busy, old)
    promote(busy, second)
    expect_writers(busy, second)
    end(busy)
    busy.expect_fenced()


@test
def one_writer_alone(lab: Lab) -> None:
    """A single host gets the device from `activate`, also after a power cut."""
    cluster = lab.cluster(1, corosync=False, leg_mib=16)
    (node,), mirror = cluster.nodes, Mirror(cluster, shared=False)
    daemon = daemons_start(cluster, cluster_kind="none", fencing="none")[node]
    read = f"dd if={DEVICE} bs=1M count=1 iflag=direct status=none | cksum"
    mirror.create(node, "--assume-clean")
    expect("the output of activate", mirror.tell(node, "activate", "data"), "")
    node.run("dd", "if=/dev/urandom", f"of={DEVICE}", "bs=1M", "count=1", "iflag=fullblock", "oflag=direct", "conv=fsync")
    written = node.shell(read)
    mirror.tell(node, "demote", "data")
    expect("the device exists", has_device(node), False)
    mirror.tell(node, "promote", "data")
    expect("the data after promote", node.shell(read), written)
    node.kill()
    node.boot()
    node.boot_wait()
    mirror.disks_create(node)
    daemon.start()
    daemon.ready_wait()
    mirror.activate(node)
    expect("the data after the power cut", node.shell(read), written)
    mirror.good_wait(daemon)
    mirror.deactivate(node)
    checks.check_legs_equal(mirror)
    checks.check_daemons([daemon])


@test
@needs("mdadm")
def standby_of_release_is_protected(lab: Lab) -> None:
    """An md array runs on the internal devices of a standby that the previous release has left. The new daemon names it."""
    busy = Mixed(lab, node_count=2)
    (node, other), mirror, daemon = busy.nodes, busy.mirror, busy.daemons[busy.nodes[0]]
    demote(busy, other)
    mirror.tell(node, "set", "data", "--shared", "off")
    busy.load.stop([node])
    busy.load.slices_remove(node)
    stop = "mdadm --stop /dev/md5"
    node.shell(f"""modprobe -d /run/modules raid0
        mdadm --create /dev/md5 --run --level=0 --force --raid-devices=1 {DEVICE}; {stop}""")

    def assembles(name: str) -> bool:
        return node.start("mdadm", "--assemble", "/dev/md5", f"/dev/mapper/{name}").wait(PROGRESS_SECONDS) == 0

    mirror.tell(node, "demote", "data")
    expect("the release lets an array start", assembles("data:read"), True)
    busy.install(node, NEW)
    daemon.signal(signal.SIGHUP)
    mirror.status_wait(daemon, "the array is named", lambda now: "data:read is part of the device md5" in now["text"], 60)
    expect_check(node, CHECK_WARNING, "md5", "Next: ")
    mirror.tell(node, "fail", "data", "1")
    mirror.tell(node, "re-add", "data", "1")
    mirror.tell(node, "wait", "data")
    node.shell(stop)
    expect_check(node, CHECK_WARNING, "mirrorlogctl activate data")
    mirror.activate(node)
    expect_check(node, CHECK_OK)
    names = node.shell("dmsetup info -c --noheadings -o name | grep '^data[:-]'").split()
    expect("the devices on which an array starts", list(filter(assembles, names)), [])
    daemon.kill()
    expect_protected(node)
    # Without a daemon, mdadm waits for its reads and flushes of the devices above the legs.
    expect("the same without a daemon", list(filter(assembles, ["data-leg0", "data-leg1"])), [])
    daemon.start()
    daemon.ready_wait()
    expect_writers(busy)

    # A node of a shared mirror creates its device without a command that could fail.
    node.run("dmsetup", "remove", "data:standby")
    expect("an array starts", assembles("data:flush"), True)
    mirror.tell(node, "set", "data", "--shared", "on", "--force")
    mirror.status_wait(daemon, "the array is named", lambda now: now["role"] == "writer" and "md5" in now["text"], 60)
    node.shell(stop)
    mirror.tell(node, "wait", "data", "--device")
    node.run("dd", "if=/dev/zero", f"of={DEVICE}", "bs=4k", "count=1", "oflag=direct")
    mirror.deactivate(node, other)
    mirror.check_only_intact_disks(node)
    checks.check_legs_equal(mirror)


@test
def obstacles_of_a_standby(lab: Lab) -> None:
    """`check` names a file in the place of the device, and a program or a table that uses an internal device."""
    cluster = lab.cluster(1, corosync=False, leg_mib=16)
    (node,), mirror = cluster.nodes, Mirror(cluster, shared=False)
    daemons_start(cluster, cluster_kind="none", fencing="none")
    mirror.create(node, "--assume-clean")
    mirror.activate(node)
    mirror.tell(node, "demote", "data")
    for begin, phrase, undo in (
        (f"echo text >{DEVICE}", "regular file", f"rm {DEVICE}"),
        (f"dmsetup create other --table '0 8 linear {DEVICE}-leg1 0'", "data-leg1 is part of /dev/mapper/other",
         "dmsetup remove other"),
        (f"losetup --find --read-only {DEVICE}:logged", "data:logged is open",
         f"losetup -d $(losetup -nO NAME -j {DEVICE}:logged)"),
        (f"blockdev --setrw {DEVICE}-leg0", "data-leg0 is not protected", f"{CTL} activate data"),
        ("dmsetup remove data:standby", "is not protected", f"{CTL} activate data"),
    ):
        node.shell(begin)
        expect_check(node, CHECK_WARNING, phrase, "Next: ")
        node.shell(undo)
        wait_until("check is OK", lambda: node.start(CTL, "check").wait(PROGRESS_SECONDS) == CHECK_OK)
    expect_protected(node)
    node.shell(f"echo text >{DEVICE}")
    expect_refusal(node, "promote data", "regular file")
    node.shell(f"rm -f {DEVICE}")
    mirror.tell(node, "promote", "data")
    expect("the read-only devices of the writer", node.shell("grep -l 1 /sys/block/dm-*/ro || true"), "")
    mirror.deactivate(node)
    mirror.check_only_intact_disks(node)
