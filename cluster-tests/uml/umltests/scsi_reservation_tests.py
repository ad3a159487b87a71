# SPDX-License-Identifier: GPL-2.0-or-later
"""SCSI reservations on the disks of a mirror, which LIO provides from the node's own memory."""

from umlcluster.checks import expect
from umlcluster.daemon import daemons_start
from umlcluster.external.dlm import dlm_start
from umlcluster.guest import BUILD, SHARE
from umlcluster.lab import Lab, needs, test, wait_until
from umlcluster.node import Node

CTL = f"{BUILD}/mirrorlogctl"
DISKS = ("/dev/sda", "/dev/sdb")
WRITE = "dd if=/dev/zero of=/dev/mapper/data bs=64k count=64 oflag=direct conv=fsync status=none"
SECTORS = 8192
FLUSHES = 50

TARGET = """
mkdir -p /etc/target/pr
modprobe -d /run/modules -a sd_mod tcm_loop
mountpoint -q /sys/kernel/config || mount -n -t configfs none /sys/kernel/config
for letter in a b; do
	store=/sys/kernel/config/target/core/rd_mcp_0/$letter
	group=/sys/kernel/config/target/loopback/naa.500000000000000$letter/tpgt_1
	mkdir -p $store $group/lun/lun_0
	echo rd_pages=4096 >$store/control
	echo ${letter}0 >$store/wwn/vpd_unit_serial
	echo 1 >$store/enable
	echo 1 >$store/attrib/emulate_write_cache
	echo naa.500000000000001$letter >$group/nexus
	ln -s $store $group/lun/lun_0/store
	timeout 60 sh -c "until sg_turs /dev/sd$letter; do sleep 0.2; done"
done
"""

# Makes the calls of linux/pr.h for a node that has the key 0xa, and prints those that succeed.
# Type 1 is "write exclusive", and flag 1 ignores the old key.
CALLS = """
import fcntl, os, struct, sys
fd = os.open(sys.argv[1], os.O_RDWR)
for name, number, argument in (("reserve", 201, struct.pack("QII", 0xA, 1, 0)),
                               ("release", 202, struct.pack("QII", 0xA, 1, 0)),
                               ("register", 200, struct.pack("QQII", 0, 0xB, 1, 0)),
                               ("preempt", 203, struct.pack("QQII", 0xB, 0xB, 1, 0)),
                               ("register", 200, struct.pack("QQII", 0, 0xA, 1, 0)),
                               ("clear", 205, struct.pack("QII", 0xA, 0, 0))):
    try:
        if fcntl.ioctl(fd, 1 << 30 | len(argument) << 16 | ord("p") << 8 | number, bytearray(argument)) == 0:
            print(name)
    except OSError:
        pass
"""


def create_mirror(node: Node) -> None:
    """The node has the key 0xa on both disks."""
    node.shell(TARGET)
    node.run(CTL, "create", "data", *(f"--leg={disk}" for disk in DISKS), "--assume-clean", "--size", "4M")
    for disk in DISKS:
        node.run("sg_persist", "--out", "--register", "-S", "a", disk)


def reservations(node: Node) -> list[str]:
    """This includes the generation, which counts each change of the keys."""
    return [node.shell(f"sg_persist -n --read-keys {disk}; sg_persist -n --read-reservation {disk}") for disk in DISKS]


def expect_refused(node: Node, state: str, device: str = "/dev/mapper/data") -> None:
    before = reservations(node)
    accepted = node.run("python3", "-S", f"{SHARE}/calls.py", device).split()
    expect(f"accepted calls and reservations {state}", (accepted, reservations(node)), ([], before))


def count_flushes(node: Node) -> list[int]:
    """What some flushes of the mirror cause on each leg. Device-mapper counts a flush as a write."""
    def writes() -> list[int]:
        minors = node.run("dmsetup", "info", "-c", "--noheadings", "-o", "minor", "data-leg0", "data-leg1").split()
        return [int(node.run("cat", f"/sys/block/dm-{minor}/stat").split()[4]) for minor in minors]

    before = writes()
    node.run("sync", *["/dev/mapper/data"] * FLUSHES)
    return [new - old for old, new in zip(before, writes())]


def route_everything(node: Node) -> None:
    def is_routed() -> bool:
        node.shell(WRITE)
        direct = node.shell("dmsetup info -c --noheadings -o major,minor data:direct || true").strip()
        return node.run("dmsetup", "table", "data:route").startswith(f"0 {SECTORS} linear {direct} 0")

    wait_until("the whole mirror is routed", is_routed)


@test
@needs("sg3-utils")
def reservation_through_mirror(lab: Lab) -> None:
    """No reservation call on a mirror, or on a volume above it, reaches a disk. That costs no flush."""
    cluster = lab.cluster(1, corosync=False)
    node = cluster.nodes[0]
    node.make_etc_writable()
    node.file_put("calls.py", CALLS)
    daemons_start(cluster, cluster_kind="none", fencing="none")
    create_mirror(node)
    node.run(CTL, "activate", "data")
    expect("flushes of the legs", count_flushes(node), [FLUSHES, FLUSHES])
    expect_refused(node, "of a new mirror")
    node.run("dmsetup", "create", "volume", "--table", f"0 {SECTORS} linear /dev/mapper/data 0")
    expect_refused(node, "through a volume", "/dev/mapper/volume")
    node.run("dmsetup", "remove", "volume")
    route_everything(node)
    expect_refused(node, "while all writes are routed")
    node.run(CTL, "fail", "data", "1")
    expect_refused(node, "with one leg")
    route_everything(node)
    expect_refused(node, "with one leg while all writes are routed")
    node.run(CTL, "deactivate", "data")
    expect("calls that a disk accepts", node.run("python3", "-S", f"{SHARE}/calls.py", DISKS[0]).split(),
           ["reserve", "release", "register", "preempt", "register", "clear"])


@test
@needs("sg3-utils")
def reservation_with_two_node(lab: Lab) -> None:
    """A reservation with two_node, or on only one leg, prevents a new activation, but does not stop an inherited mirror."""
    cluster = lab.cluster(2)
    node = cluster.nodes[0]
    dlm_start(cluster, cluster.nodes)
    daemon = daemons_start(cluster, [node], fencing="dlm")[node]

    def set_two_node(value: int) -> None:
        for each in cluster.nodes:
            each.run("corosync-cmapctl", "-s", "quorum.two_node", "u8", str(value))

    def start_and_write() -> None:
        node.run(CTL, "activate", "data")
        node.run(CTL, "promote", "data")
        node.shell(WRITE)

    create_mirror(node)
    set_two_node(1)
    start_and_write()
    node.run("sg_persist", "--out", "--reserve", "-T", "5", "-K", "a", DISKS[1])
    daemon.kill()
    daemon.start()
    daemon.ready_wait()
    wait_until("the new daemon serves the mirror", lambda: (daemon.mirror_status("data") or {}).get("state") == "good")
    start_and_write()
    node.run(CTL, "deactivate", "data")

    for option in "", "--degraded":
        said = node.shell(f"! {CTL} activate data {option} 2>&1")
        expect(f"the reason in {said!r}", f"{DISKS[1]} has a SCSI reservation, and corosync has two_node" in said, True)
    expect("devices after the refusal", "data" in node.run("dmsetup", "ls"), False)

    set_two_node(0)
    said = node.shell(f"! {CTL} activate data 2>&1")
    expect(f"the reason in {said!r}", f"{DISKS[0]} has no SCSI reservation, unlike {DISKS[1]}" in said, True)
    node.run("sg_persist", "--out", "--reserve", "-T", "5", "-K", "a", DISKS[0])
    start_and_write()
    node.run(CTL, "deactivate", "data")
    set_two_node(1)
    for disk in DISKS:
        node.run("sg_persist", "--out", "--clear", "-K", "a", disk)
    start_and_write()
