# SPDX-License-Identifier: GPL-2.0-or-later
"""Disks and spares that do not fit their mirror."""

import re
import struct

from umlcluster.cluster import Cluster
from umlcluster.external.expect import expect_equal
from umlcluster.guest import MODULE_ROOT
from umlcluster.lab import test
from umlcluster.mirror import COPY_SECONDS, SECTOR_BYTES
from umlcluster.outage import CTL
from umlcluster.single_node import single_node_mirror

MIB = 1 << 20
DISK_MIB = 16
MD_RESERVED_BYTES = 64 << 10
# `addpart /dev/md1 2 0 1024`, which Debian 13 does not have: the ioctl BLKPG with BLKPG_ADD_PARTITION.
ADD_PARTITION = """
import ctypes, fcntl, struct
partition = ctypes.create_string_buffer(struct.pack("qqi128x0q", 0, 1024 * 512, 2))
fcntl.ioctl(open("/dev/md1"), 0x1269, struct.pack("iiiP", 1, 0, len(partition), ctypes.addressof(partition)))
"""


def said(node, status, *words):
    command = node.start(CTL, *words)
    expect_equal(f"the exit status of {command}", command.wait(60), status)
    return command.stdout() + command.stderr()


def expect_words(text, *parts):
    for part in parts:
        expect_equal(f"'{part}' in '{text}'", part in text, True)


def disk_resize(node, disk, mib):
    table = f"0 {mib * MIB // SECTOR_BYTES} linear {Cluster.disk_number(disk)} 0"
    node.shell(f"dmsetup load disk-{disk} --table '{table}' && dmsetup resume --noflush --nolockfs disk-{disk}")


def size_mib(node, mirror):
    return int(node.run("blockdev", "--getsize64", mirror.device)) / MIB


def write_protected(node, mirror):
    disks = [mirror.disk_device(disk) for disk in ("leg0", "leg1")]
    node.run("blockdev", "--setro", *disks)
    expect_words(said(node, 1, "activate", "data"), *(f"{disk}, is write-protected" for disk in disks))
    node.run("blockdev", "--setrw", *disks)


def rebuilt_after_shrinking(node, mirror):
    expect_equal("the size on one leg", size_mib(node, mirror), DISK_MIB - 2)
    expect_words(said(node, 1, "check"), "too small")
    expect_words(said(node, 1, "re-add", "data", "1"), "is too small")
    disk_resize(node, "leg1", DISK_MIB)
    mirror.tell(node, "re-add", "data", "1")
    mirror.tell(node, "wait", "data", seconds=COPY_SECONDS)


def shrunk(node, mirror, daemon):
    disk_resize(node, "leg1", DISK_MIB - 2)
    refusal = said(node, 1, "activate", "data")
    expect_words(refusal, "disk-leg1, is too small")
    mirror.tell(node, *re.search("Next.*: mirrorlogctl (.*)", refusal)[1].split())
    rebuilt_after_shrinking(node, mirror)

    mirror.tell(node, "activate", "data")  # returns when the reload that ends the rebuild is over
    daemon.stop()
    disk_resize(node, "leg1", DISK_MIB - 2)
    daemon.start()
    mirror.status_wait(daemon, "the leg is out", lambda status: status["state"] == "degraded", 60)
    rebuilt_after_shrinking(node, mirror)


def expect_spare_warning(node, cause):
    expect_words(said(node, 1, "check"), "WARNING", cause)
    expect_words(said(node, 0, "status"), cause)
    expect_words(said(node, 0, "metrics"), 'mirrorlogd_unusable_spares{mirror="data"} 1')


def unusable_spare(node, mirror):
    spare = mirror.disk_device("spare")
    mirror.tell(node, "spare", "add", "data", spare)
    expect_words(said(node, 0, "metrics"), 'mirrorlogd_usable_spares{mirror="data"} 1')
    said(node, 0, "check")
    node.run("blockdev", "--setro", spare)
    expect_spare_warning(node, f"{spare} is write-protected")
    node.run("blockdev", "--setrw", spare)
    disk_resize(node, "spare", DISK_MIB - 2)
    expect_spare_warning(node, f"{spare} is too small")
    disk_resize(node, "spare", DISK_MIB)
    mirror.tell(node, "spare", "remove", "data", spare)
    said(node, 0, "check")

    mirror.tell(node, "spare", "add", "data", spare)
    mirror.tell(node, "fail", "data", "1")
    mirror.tell(node, "spare", "use", "data")
    mirror.tell(node, "wait", "data", seconds=COPY_SECONDS)
    said(node, 0, "check")

    mirror.tell(node, "spare", "add", "data", mirror.disk_device("leg1"), "--wipe")
    expect_words(said(node, 0, "spare", "remove", "data", "missing"), "unchanged: no spare of data is missing")
    mirror.disk_break(node, "leg1")
    node.run("dmsetup", "rename", "disk-leg1", "disk-away")
    expect_spare_warning(node, "sees 0 of 1")
    mirror.tell(node, *re.search("mirrorlogctl (.*)", said(node, 1, "check"))[1].split())
    said(node, 0, "check")


def md_superblock(size_bytes):
    """Version 0.90, for the only member of a clean RAID 1 of that size."""
    words = [0] * 1024
    words[:12] = 0xA92B4EFC, 0, 90, 0, 0, 1, 1, 1, size_bytes // 1024, 1, 1, 1  # magic .. level, size, disks, minor
    words[33:36] = 1, 1, 1  # clean; active and working disks
    words[39] = words[41] = 1  # events, and those of the last checkpoint
    words[128 + 4] = words[992 + 4] = 6  # the disk is active and in sync
    total = sum(words)
    words[38] = (total & 0xFFFFFFFF) + (total >> 32)
    return struct.pack("<1024I", *words)


def md_takes(node, disk):
    """Assembles /dev/md1 as mdadm would. Returns whether the kernel has found a superblock on the disk."""
    number = node.run("dmsetup", "info", "-c", "--noheadings", "-o", "major,minor", f"disk-{disk}").strip()
    script = f"""[ -d /sys/block/md1 ] || echo md1 >/sys/module/md_mod/parameters/new_array
        cd /sys/block/md1/md && echo 0.90 >metadata_version && echo {number} >new_dev && echo readonly >array_state"""
    return node.start("sh", "-c", script).wait(60) == 0


def md_member_inside(node, mirror):
    node.run("modprobe", "-d", MODULE_ROOT, "raid1")
    for options, is_at_the_end in ((), False), (("--size", f"{DISK_MIB - 1}M"), True):
        if options:
            mirror.activate(node)
            mirror.tell(node, "grow", "data", *options)
            mirror.tell(node, "wait", "data", seconds=COPY_SECONDS)
        offset = int(size_mib(node, mirror) * MIB) - MD_RESERVED_BYTES
        octal = "".join(f"\\{byte:o}" for byte in md_superblock(offset))
        node.shell(f"printf '{octal}' | dd of={mirror.device} bs=4096 seek={offset // 4096} iflag=fullblock oflag=direct")
        mirror.deactivate(node)
        expect_equal("md finds a superblock on the bare leg", md_takes(node, "leg0"), is_at_the_end)
    expect_words(said(node, 1, "activate", "data"), "disk-leg0, is held by /dev/md1", "mdadm --stop /dev/md1")
    # The kernel's POWERTEC parser has already made such a partition of one superblock in 256.
    node.shell(f"[ -d /sys/block/md1/md1p2 ] || python3 -c '{ADD_PARTITION}'; [ -d /sys/block/md1/md1p2 ]")
    expect_equal("scan lists the array", "md1" in said(node, 0, "scan"), False)
    node.shell("echo clear >/sys/block/md1/md/array_state")
    mirror.activate(node)
    expect_equal("the size", size_mib(node, mirror), DISK_MIB - 1)


@test
def disks_that_do_not_fit(lab):
    """Legs and a spare are write-protected or too small, and md assembles a leg from a superblock inside the mirror."""
    node, daemon, mirror = single_node_mirror(lab, DISK_MIB)
    write_protected(node, mirror)
    shrunk(node, mirror, daemon)
    unusable_spare(node, mirror)
    md_member_inside(node, mirror)
    mirror.deactivate(node)
