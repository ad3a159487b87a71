# SPDX-License-Identifier: GPL-2.0-or-later
"""Commands ask the other nodes before they change anything."""

from umlcluster.checks import expect
from umlcluster.daemon import daemons_start
from umlcluster.lab import Lab, test, wait_until
from umlcluster.mirror import Mirror
from umlcluster.node import Node

from .one_writer_tests import expect_in, expect_refusal

SPARE = "/dev/mapper/disk-spare"
WIPING = (f"add data {SPARE} --wipe", f"replace data 1 {SPARE} --wipe", f"spare add data {SPARE} --wipe")
CREATING = (f"create other --leg {SPARE} --leg missing --wipe", f"create other --adopt {SPARE} --size 4M")
EXT4_MAGIC = slice(1080, 1082)


def start(lab: Lab, disk_share: float = 1) -> tuple[Mirror, Node, Node]:
    cluster = lab.cluster(2, corosync=True, leg_mib=16)
    daemons_start(cluster)
    mirror = Mirror(cluster, disk_share=disk_share, shared=False)
    mirror.create(cluster.nodes[0], "--assume-clean")
    mirror.activate(*cluster.nodes)
    return mirror, *cluster.nodes


def expect_intact(mirror: Mirror, node: Node, lines: tuple[str, ...], cause: str) -> None:
    for line in lines:
        try:
            expect_refusal(node, line, f"{SPARE} is left as it is", cause)
        finally:
            with open(mirror.cluster.disk_path("spare"), "rb") as disk:
                expect(f"the magic number of ext4 after {line}", disk.read(4096)[EXT4_MAGIC], b"\x53\xef")


@test
def disk_in_use_elsewhere(lab: Lab) -> None:
    """No command overwrites a disk without a WWID that another node has mounted, has mapped a part of, or could not use."""
    mirror, first, second = start(lab)
    second.shell(f"mkfs.ext4 -q {SPARE} 4M && mkdir -p /run/files && mount -n {SPARE} /run/files && echo text >/run/files/file")
    second.run("fsfreeze", "--freeze", "/run/files")  # a late write would give the refusal another cause
    expect_intact(mirror, first, WIPING + CREATING, "in use on node 2")
    second.run("fsfreeze", "--unfreeze", "/run/files")
    expect("the file", second.shell(f"umount -n /run/files && mount -n -o ro {SPARE} /run/files && cat /run/files/file"), "text\n")
    second.shell(f"umount -n /run/files && dmsetup create part --table '0 2048 linear {SPARE} 2048'")
    mirror.deactivate(second)
    expect_intact(mirror, first, WIPING[:1], "in use on node 2")
    second.run("dmsetup", "remove", "part")
    mirror.activate(second)

    second.run("blockdev", "--setro", SPARE)
    expect_intact(mirror, first, WIPING[:1], "node 2 sees the disk write-protected")
    second.run("blockdev", "--setrw", SPARE)
    mirror.disk_break(second, "spare")
    expect_intact(mirror, first, WIPING[:1], "node 2 does not see the disk")
    mirror.disk_mend(second, "spare")
    expect_in(mirror.tell(first, *WIPING[0].split()), f"wiping {SPARE}, which holds ext4")
    mirror.tell(first, "wait", "data")
    mirror.deactivate(first, second)


@test
def grow_needs_all_nodes(lab: Lab) -> None:
    """`grow` refuses until it is forced. The resource agent can then tell from NAME:logged that the standby is short."""
    mirror, first, second = start(lab, disk_share=0.75)

    def is_short(node: Node) -> bool:
        return int(node.run("blockdev", "--getsize64", "/dev/mapper/data:logged")) < mirror.label.size_bytes

    mirror.tell(first, "promote", "data")
    mirror.disks_grow([first])
    expect_refusal(first, "grow data", "data keeps its size", "node 2 cannot see the new size")
    expect_in(mirror.grow(first, "--force"), "warning: do not use the new space yet")
    expect("which nodes are short", (is_short(first), is_short(second)), (False, True))
    mirror.disks_grow([second])
    wait_until("the standby follows", lambda: not is_short(second))

    mirror.deactivate(first, second)
    first.shell("""dmsetup rename --manglename none disk-leg0 "$(printf 'first\\nsecond')" """)
    mirror.activate(first)
    expect_in(mirror.tell(first, "status"), r"/dev/mapper/first\x0asecond")
    mirror.deactivate(first)
