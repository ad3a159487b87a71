# SPDX-License-Identifier: GPL-2.0-or-later
"""Managed mirrors on SCSI disks with multipath."""

from umlcluster.checks import CheckError
from umlcluster.external.expect import expect_equal
from umlcluster.lab import test

from .busy import PATH_FAILED, QemuBusy
from .node import COMMAND_SECONDS, disk_wwn

WRITES_PER_STEP = 50  # of each node


def check_members(busy: QemuBusy, node) -> None:
    """lsblk and `status` identify both legs."""
    mirror = busy.mirror
    node.udev_settle()
    for leg, disk in enumerate(mirror.leg_disks()):
        shown = node.run("lsblk", "--nodeps", "--noheadings", "--output=FSTYPE,LABEL", mirror.disk_device(disk)).split()
        expect_equal(f"{node.name}: lsblk of leg {leg}", shown, ["mirrorlog_member", mirror.name])
    wwids = [leg["wwid"] for leg in busy.daemons[node].mirror_status(mirror.name)["legs"]]
    expect_equal(f"{node.name}: WWIDs in the status", wwids, [f"naa.{disk_wwn(disk)}" for disk in mirror.leg_disks()])


def check_pvcreate_refuses(busy: QemuBusy, node) -> None:
    """The mirror is inactive, so only the member signature protects its disks."""
    command = node.start("sh", "-c", f"pvcreate {busy.mirror.disk_device(busy.mirror.leg_disks()[0])} </dev/null")
    if command.wait(COMMAND_SECONDS) == 0 or "signature detected" not in command.stderr():
        raise CheckError(f"pvcreate did not ask before it overwrites a leg: {command.stderr()}")


@test
def path_and_leg_fail(lab):
    """Both nodes write; a path fails; a leg fails and is replaced; the data is compared. Other tools recognize the members."""
    busy = QemuBusy(lab)
    first = busy.nodes[0]
    source, _ = busy.mirror.source_and_other()
    generation = busy.mirror.newest_areas()[0].generation
    check_members(busy, first)
    busy.write(*busy.nodes)

    busy.allowed = PATH_FAILED
    first.paths_fail([source], [0])
    first.paths_wait(**{source: 1})
    busy.load.progress_wait(busy.nodes, WRITES_PER_STEP)
    expect_equal("superblock generation after the loss of one path", busy.mirror.newest_areas()[0].generation, generation)

    busy.disk_fail(source)
    busy.load.progress_wait(busy.nodes, WRITES_PER_STEP)
    busy.disk_replace(source)
    busy.load.progress_wait(busy.nodes, WRITES_PER_STEP)
    for node in busy.nodes:
        busy.check_on_maps(node)
    # Another node has written the superblock of the surviving leg, which causes no event here.
    busy.nodes[-1].run("udevadm", "trigger", *map(busy.mirror.disk_device, busy.mirror.leg_disks()))
    check_members(busy, busy.nodes[-1])
    busy.end()
    check_pvcreate_refuses(busy, first)
