# SPDX-License-Identifier: GPL-2.0-or-later
"""Other users of the daemon and its mirrors: LVM on a managed mirror, and an external table."""

from umlcluster.cluster import DISK_NAMES, on_each
from umlcluster.external.expect import expect_equal
from umlcluster.external.mirror import SHORT_PADDING_MIB, ExternalMirror
from umlcluster.external.testbed import Testbed
from umlcluster.lab import test
from umlcluster.mirror import SECTOR_BYTES
from umlcluster.writer import BLOCK_BYTES

from .busy import PATH_FAILED, MultipathMirror, QemuBusy
from .service import services_start

GROUP = "shared"
VOLUME_MIB = 4


class LvmMirror(MultipathMirror):
    """Each node writes to its own logical volume. There is no lock manager, so only one node at a time changes the group."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self._first_sector = {}

    def group_create(self):
        first = self.cluster.nodes[0]
        first.run("vgcreate", "--physicalextentsize=1M", "--setautoactivation=n", GROUP, self.device)
        for node in self.cluster.nodes:
            first.run("lvcreate", "--activate=n", "--zero=n", f"--size={VOLUME_MIB}M", f"--name={node.name}", GROUP)

    def slice_create(self, node, which=0):
        node.run("lvchange", "--activate=y", f"{GROUP}/{node.name}")
        [line] = node.run("dmsetup", "table", f"{GROUP}-{node.name}").splitlines()
        self._first_sector[node] = int(line.split()[-1])
        return f"/dev/{GROUP}/{node.name}"

    def slice_remove(self, node, which=0):
        node.run("lvchange", "--activate=n", f"{GROUP}/{node.name}")

    def slice_blocks(self):
        return (VOLUME_MIB << 20) // BLOCK_BYTES

    def slice_block_offset_bytes(self, node, block):
        return self.label.data_offset_bytes + self._first_sector[node] * SECTOR_BYTES + block * BLOCK_BYTES

    def check_group(self, node, volumes):
        """LVM finds the physical volume on the mirror alone, and not on a leg, a map or a path."""
        found = node.shell("pvs --noheadings --options=pv_name 2>&1").splitlines()
        # LVM also scans a disk that has failed, and reports that it cannot read it.
        failed = [self.cluster.disk_number(disk) for disk in DISK_NAMES if disk not in self.legs()]
        found = [line.strip() for line in found if not any(f"Error reading device {disk} " in line for disk in failed)]
        expect_equal(f"{node.name}: physical volumes, and warnings of duplicates", found, [self.device])
        expect_equal(f"{node.name}: logical volumes", node.run("lvs", "--noheadings", "--options=lv_name", GROUP).split(), volumes)


@test
def lvm_on_top(lab):
    """Both nodes write to logical volumes on the mirror; a leg fails, the group is changed, and the leg is replaced."""
    busy = QemuBusy(lab, LvmMirror)
    mirror, volumes = busy.mirror, [node.name for node in busy.nodes]
    mirror.group_create()
    busy.write(*busy.nodes)
    on_each(lambda node: mirror.check_group(node, volumes), busy.nodes)

    source, _ = mirror.source_and_other()
    busy.disk_fail(source)
    busy.nodes[1].run("lvcreate", "--size=1M", "--name=third", GROUP)
    busy.nodes[1].run("lvchange", "--activate=n", f"{GROUP}/third")
    on_each(lambda node: mirror.check_group(node, [*volumes, "third"]), busy.nodes)

    busy.disk_replace(source)
    on_each(lambda node: mirror.check_group(node, [*volumes, "third"]), busy.nodes)
    busy.end()


@test
def external_table(lab):
    """Both nodes write to a clustered-disk table during its resync, the loss of a path, a daemon restart and a table reload."""
    cluster = lab.cluster()
    testbed = Testbed(cluster, services_start(cluster), lab.chance)
    testbed.switch = cluster.switch
    first, second = cluster.nodes
    mirror = ExternalMirror(testbed, regions=256)
    mirror.start_resyncing(SHORT_PADDING_MIB)

    testbed.allow(PATH_FAILED)
    first.paths_fail(["spare"], [0])
    first.paths_wait(spare=1)
    mirror.content.progress_wait()
    mirror.speed_up()
    mirror.sync_wait()

    testbed.daemons[second].systemctl("restart")
    mirror.content.progress_wait()
    mirror.reload()
    mirror.content.progress_wait()
    mirror.finish()
    lab.note(f"{mirror.content.acknowledged_writes()} acknowledged writes checked")
    testbed.end_case()
