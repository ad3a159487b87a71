# SPDX-License-Identifier: GPL-2.0-or-later
"""Disks with data become mirrors and plain disks again, as under MOVING IN AND OUT in mirrorlog-rescue(7)."""

import hashlib
import json
import pathlib
import re

from umlcluster import checks, recipe
from umlcluster.checks import CheckError
from umlcluster.cluster import on_each
from umlcluster.daemon import daemons_start
from umlcluster.external.dlm import dlm_start
from umlcluster.fencing import PowerSwitch
from umlcluster.guest import BUILD
from umlcluster.lab import needs, test, wait_until
from umlcluster.mirror import Mirror
from umlcluster.pacemaker import LINKS

MIB = 1 << 20
BLOCK = 4096
SLOW_SECONDS = 300
FIRST_DISK, SECOND_DISK = "/dev/disk/by-id/wwn-A", "/dev/disk/by-id/wwn-B"
ENVIRONMENT = f"PATH={BUILD}:$PATH; export LVM_SYSTEM_DIR=/tmp/lvm MDADM_NO_UDEV=1\n"


def shell(node, *lines):
    return node.shell(ENVIRONMENT + "\n".join(lines), seconds=SLOW_SECONDS)


def is_refused(node, line, words):
    command = node.start("bash", "-c", ENVIRONMENT + line)
    if command.wait(SLOW_SECONDS) != 1 or words not in command.stderr():
        raise CheckError(f"{command} is not refused with `{words}`: {command.stderr()}")


class Move:
    """Nodes with daemons and disks, but no mirror yet. They see `disk_share` of each disk."""

    def __init__(self, lab, node_count, leg_mib, disk_share=1):
        alone = node_count == 1
        self.cluster = lab.cluster(node_count, corosync=not alone, leg_mib=leg_mib, token_ms=10000)
        self.nodes = self.cluster.nodes
        self.first = self.nodes[0]
        if not alone:
            PowerSwitch(self.cluster)
            dlm_start(self.cluster, self.nodes)
        self.daemons = daemons_start(self.cluster, cluster_kind="none" if alone else "corosync", fencing="none" if alone else "dlm")
        self.mirror = Mirror(self.cluster, disk_share=disk_share)
        on_each(self.mirror.disks_create, self.nodes)
        self.everywhere(LINKS)

    def everywhere(self, *lines):
        return on_each(lambda node: shell(node, *lines), self.nodes)

    def adoption_line(self):
        """What the dry run prints for a plain LUN."""
        return shell(self.first, *recipe.commands("From a plain LUN")[0]).splitlines()[-1]

    def activate(self):
        self.everywhere(*recipe.commands("The second leg")[0])

    def second_leg_add(self):
        shell(self.first, *recipe.commands("The second leg")[1])
        for daemon in self.daemons.values():
            self.mirror.good_wait(daemon)

    def release(self):
        self.mirror.deactivate(*self.nodes)
        shell(self.first, *recipe.commands("Back to a plain disk")[0])

    def fail_over_under_load(self):
        """All nodes write files while the second leg is built and the adopted disk dies. Returns their lines for sha256sum."""
        loop = ("cd /srv/data; until [ -e /tmp/stop ]; do i=$((i % 8 + 1)); head -c 200000 /dev/urandom >/tmp/file; "
                "dd if=/tmp/file of=$HOSTNAME-$i conv=fsync status=none; echo $(sha256sum </tmp/file) $HOSTNAME-$i; done")
        writers = [node.start("nice", "bash", "-ec", loop) for node in self.nodes]

        def progress_wait():
            for writer in writers:
                wanted = writer.stdout().count("\n") + 3
                wait_until(f"{writer} goes on", lambda writer=writer, wanted=wanted: writer.stdout().count("\n") >= wanted,
                           SLOW_SECONDS)

        self.second_leg_add()
        progress_wait()
        on_each(lambda node: self.mirror.disk_break(node, "leg0"), self.nodes)
        wait_until("leg 0 is out", lambda: "leg0" not in self.mirror.legs())
        progress_wait()
        self.everywhere("touch /tmp/stop")
        latest = [{name: digest for digest, _, name in map(str.split, writer.check(SLOW_SECONDS).splitlines())}
                  for writer in writers]
        return ["".join(f"{digest}  {name}\n" for name, digest in files.items()) for files in latest]


OLD_FILE = "cd /srv/data; head -c 6000000 /dev/urandom | tee old-$HOSTNAME | sha256sum | sed s/-/old-$HOSTNAME/; sync -f ."
MOUNT_POINT = "mount -n -t tmpfs none /srv; mkdir /srv/data"


def sums_check(node, sums):
    node.file_put("sums", sums)
    shell(node, "cd /srv/data; sha256sum --check --strict --quiet /run/share/sums >&2")


@test
@needs("mdadm")
def adoption_of_md_cluster(lab):
    """GFS2 on md-cluster is adopted, mirrored under load and failed over. The second leg is then released."""
    move = Move(lab, 3, leg_mib=128)
    first, *others = move.nodes
    disks = f"{FIRST_DISK} {SECOND_DISK}"
    move.everywhere("modprobe -d /run/modules -a raid1 md-cluster gfs2", MOUNT_POINT)
    shell(first, f"mdadm --create /dev/md0 --run --level=1 --raid-devices=2 --bitmap=clustered --assume-clean {disks}",
          "mkfs.gfs2 -O -q -K -p lock_dlm -t demo:data -j 3 -J 8 /dev/md0")
    for node in others:
        shell(node, f"mdadm --assemble /dev/md0 {disks}")
    old = "".join(move.everywhere("mount -n /dev/md0 /srv/data", OLD_FILE))
    stop, (adopt,) = recipe.commands("From md-cluster")
    is_refused(first, adopt, "is part of the device")
    shell(first, *stop)
    is_refused(first, adopt, "is in use on node")
    on_each(lambda node: shell(node, *stop), others)
    shell(first, adopt)
    move.activate()
    move.everywhere("mount -n /dev/mapper/data /srv/data")
    sums_check(others[0], old)
    new = "".join(move.fail_over_under_load())
    sums_check(others[1], old + new)
    move.everywhere("umount -n /srv/data")
    move.release()
    shell(first, f"fsck.gfs2 -n {SECOND_DISK}", f"mount -n {SECOND_DISK} /srv/data")
    sums_check(first, old + new)
    is_refused(others[0], f"mirrorlogctl create again --adopt {SECOND_DISK} --size 64M", "--size is too small")


LVM_CONF = """
mkdir -p /tmp/lvm; modprobe -d /run/modules ext4
cat >/tmp/lvm/lvm.conf <<END
devices { filter = ["a|^/dev/mapper/disk-leg|", "a|^/dev/mapper/data$|", "r|.*|"] obtain_device_list_from_udev = 0 }
activation { udev_sync = 0 udev_rules = 0 monitoring = 0 }
backup { backup = 0 archive = 0 }
END
"""


@test
@needs("lvm2")
def adoption_of_volume_group(lab):
    """The same for a volume group with a mirrored volume, on LUNs that are enlarged for it."""
    move = Move(lab, 3, leg_mib=96, disk_share=0.75)
    first, second, _ = move.nodes
    mount = "lvchange -ay vg/$HOSTNAME; mount -n /dev/mapper/vg-$HOSTNAME /srv/data"
    unmount = "umount -n /srv/data; vgchange --activate n vg"
    move.everywhere(LVM_CONF, MOUNT_POINT)
    shell(first, f"vgcreate vg {FIRST_DISK} {SECOND_DISK}",
          "lvcreate --yes --type mirror --mirrorlog core --mirrors 1 --nosync --size 4M --name lv vg",
          *(f"lvcreate --yes --size 20M --name {node.name} vg {FIRST_DISK}; mkfs.ext4 -q /dev/mapper/vg-{node.name}"
            for node in move.nodes),
          *recipe.commands("From a plain LUN")[1], "vgchange --activate n vg")
    old = move.everywhere(mount, OLD_FILE)
    adopt = move.adoption_line()
    move.everywhere(unmount)
    is_refused(first, adopt, "is too small")
    move.mirror.disks_grow(move.nodes)
    is_refused(first, re.sub(r"\d+$", "70M", adopt), "--size is too small")
    second.run("dlm_tool", "join", "lvm_vg")  # as lvmlockd does
    is_refused(first, adopt, f"is in use on node {second.number}")
    second.run("dlm_tool", "leave", "lvm_vg")
    shell(first, adopt)
    move.activate()
    move.everywhere(mount)
    sums = dict(zip(move.nodes, map("".join, zip(old, move.fail_over_under_load()))))
    move.everywhere(unmount)
    move.release()
    for node in move.nodes:
        shell(node, "lvchange -ay vg/$HOSTNAME; e2fsck -fn /dev/mapper/vg-$HOSTNAME", mount)
        sums_check(node, sums[node])


def contents_check(node, device, data):
    if shell(node, f"dd if={device} bs=1M count={len(data)} iflag=direct,count_bytes status=none | sha256sum").split()[0] \
            != hashlib.sha256(data).hexdigest():
        raise CheckError(f"{device} has other data")


def disk_block_of(move, disk, data, block):
    """Found by its contents, and not by the product's arithmetic."""
    return pathlib.Path(move.cluster.disk_path(disk)).read_bytes().index(data[block * BLOCK : (block + 1) * BLOCK]) // BLOCK


def differences_are_listed(move, data, blocks):
    with open(move.cluster.disk_path("leg1"), "r+b") as disk:
        for block in blocks:
            disk.seek(disk_block_of(move, "leg0", data, block) * BLOCK)
            disk.write(b"damage")
    ranges = json.loads(shell(move.first, "mirrorlogctl verify data --list --json"))["ranges"]
    covered = [[block for block in blocks if 0 <= block * BLOCK - part["offset_bytes"] < part["length_bytes"]] for part in ranges]
    if sorted(block for some in covered for block in some) != blocks or sum(part["length_bytes"] for part in ranges) > 2 * MIB:
        raise CheckError(f"blocks {blocks} differ, but verify lists {ranges}")


def lost_blocks_are_zeroed(move, data, blocks):
    """Follows the advice of the status for each."""
    node, daemon = move.first, move.daemons[move.first]
    move.mirror.tell(node, "fail", "data", "1")
    first, *others = [disk_block_of(move, "leg0", data, block) for block in blocks]
    move.mirror.disk_spoil(node, "leg0", first)
    for block in others:
        node.run("dmsetup", "message", "disk-leg0", "0", "addbadblock", str(block))
    move.mirror.tell(node, "replace", "data", "1", SECOND_DISK, "--wipe")
    followed = [""]
    for block in blocks:
        status = move.mirror.status_wait(daemon, "a lost block",
                                         lambda status: "dd if=" in status["help"] and status["help"] not in followed)
        followed.append(status["help"])
        shell(node, status["help"][status["help"].index("dd if=") :])
        data[block * BLOCK : (block + 1) * BLOCK] = bytes(BLOCK)
    move.mirror.good_wait(daemon)


@test
def adopted_offsets(lab):
    """In each part of an adopted mirror that has grown, verify, the advice for a lost block and the rescue recipe are right."""
    move = Move(lab, 1, leg_mib=32, disk_share=0.25 + 1 / 256)
    node, mirror = move.first, move.mirror
    data = bytearray(lab.chance.randbytes(int(32 * MIB * mirror.disk_share)))
    with open(move.cluster.disk_path("leg0"), "r+b") as disk:
        disk.write(data)
    adopt, adopted_blocks = move.adoption_line(), len(data) // BLOCK
    mirror.disks_grow([node])
    shell(node, adopt)
    move.activate()
    contents_check(node, mirror.device, data)
    move.second_leg_add()
    shell(node, "mirrorlogctl grow data --size 12M")
    wait_until("the mirror has grown", lambda: node.run("blockdev", "--getsize64", mirror.device).strip() == str(12 * MIB))
    data += lab.chance.randbytes(12 * MIB - len(data))
    pathlib.Path(node.share, "data").write_bytes(data)
    shell(node, f"dd if=/run/share/data of={mirror.device} bs=1M skip=8 seek=8 oflag=direct conv=fsync")
    mirror.good_wait(move.daemons[node])
    blocks = [3, 1000, adopted_blocks + 1]
    differences_are_listed(move, data, blocks)
    lost_blocks_are_zeroed(move, data, blocks)
    contents_check(node, mirror.device, data)
    mirror.deactivate(node)
    checks.check_legs_equal(mirror)
    for section in ("Reading the superblock with mirrorlogctl", "Reading the superblock without mirrorlogctl"):
        shell(node, f"DISK={SECOND_DISK}", *recipe.commands(section)[0], *recipe.commands("Mapping the data")[1])
        contents_check(node, "/dev/mapper/rescue", data)
        node.run("dmsetup", "remove", "rescue")
    shell(node, *recipe.commands("Back to a plain disk")[0])
    contents_check(node, SECOND_DISK, data)
