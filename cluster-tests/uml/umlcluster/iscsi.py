# SPDX-License-Identifier: GPL-2.0-or-later
"""A storage array: the last node exports the shared disks with LIO, and the others reach them by iSCSI."""

import re

from . import debian, recipe
from .cluster import DISK_NAMES
from .hosts import PCS_SECONDS, Administered, HostCluster
from .node import Node

PACKAGES = ("open-iscsi", "sg3-utils", "watchdog", "fence-agents" if debian.IS_BOOKWORM else "fence-agents-scsi")
SECTION = "Fencing with SCSI reservations"
LINK = "/dev/disk/by-id/wwn-"
LETTERS = dict(zip(DISK_NAMES, "ABC"))
STORES = "/sys/kernel/config/target/core/iblock_0"
PORTAL_GROUP = "/sys/kernel/config/target/iscsi/iqn.2026-01.org.example:array/tpgt_1"

TARGET = f"""
mkdir -p /etc/target/pr
modprobe -a target_core_iblock iscsi_target_mod
mountpoint -q /sys/kernel/config || mount -n -t configfs none /sys/kernel/config
mkdir -p {PORTAL_GROUP}/np/0.0.0.0:3260
lun=0
for disk in {" ".join(DISK_NAMES)}; do
	store={STORES}/$disk
	mkdir -p $store {PORTAL_GROUP}/lun/lun_$lun
	echo udev_path=/dev/mapper/disk-$disk >$store/control
	echo a$lun >$store/wwn/vpd_unit_serial
	echo 1 >$store/enable
	ln -s $store {PORTAL_GROUP}/lun/lun_$lun/store
	lun=$((lun + 1))
done
cd {PORTAL_GROUP}
echo 0 | tee attrib/authentication attrib/demo_mode_write_protect
echo 1 | tee attrib/generate_node_acls attrib/cache_dynamic_acls enable
"""
# Runs at each boot, before systemd.
INITIATOR = f"""
modprobe -a sd_mod iscsi_tcp
mkdir -p /etc/iscsi /dev/disk/by-id
echo InitiatorName=iqn.2026-01.org.example:$(hostname) >/etc/iscsi/initiatorname.iscsi
echo 'node.session.timeo.replacement_timeout = 15' >/etc/iscsi/iscsid.conf  # see "Timeouts" in mirrorlog-sites(7)
iscsid
iscsiadm --mode discovery --type sendtargets --portal array --login
lun=0
for letter in {" ".join(LETTERS.values())}; do
	timeout 60 sh -c "until ls /sys/class/scsi_device/*:$lun/device/block/sd?; do sleep 0.3; done" >/dev/null 2>&1
	ln -s /dev/$(ls /sys/class/scsi_device/*:$lun/device/block) {LINK}$letter
	lun=$((lun + 1))
done
"""


def rejected_writes(node: Node) -> str:
    """What the manual's check prints."""
    return node.shell(recipe.line(SECTION, "dmesg") + " || [ $? = 1 ]")


def is_persistent(array: Node, disk: str) -> bool:
    return "Activated" in array.run("cat", f"{STORES}/{disk}/pr/res_aptpl_active")


def registered(array: Node, disk: str) -> set[str]:
    """The nodes that are registered with the disk, by the array's own account."""
    return set(re.findall(r":(node\d+)", array.run("cat", f"{STORES}/{disk}/pr/res_pr_registered_i_pts")))


class ArrayCluster(HostCluster):
    last_name = "array"

    def attached_disks(self, node_number: int) -> list[str]:
        return super().attached_disks(node_number) if node_number == Reserving.node_count else []


class Reserving(Administered):
    """Three nodes that fence as under `Fencing with SCSI reservations` in mirrorlog-sites(7)."""

    node_count = 4
    cluster_arguments = {"kind": ArrayCluster}

    @property
    def array(self) -> Node:
        return self.cluster.outsider

    def cluster_create(self) -> None:
        self.mirror.disks_create(self.array)
        self.array.shell(TARGET)
        super().cluster_create()

    def disks_attach(self, node: Node) -> None:
        if node.boots == 1:
            node.file_put("boot", INITIATOR)
            node.shell(INITIATOR, seconds=PCS_SECONDS)

    def fencing_commands(self) -> list[str]:
        device, levels = recipe.commands(SECTION)[:2]
        return [*super().fencing_commands(), *device, *(line.replace("node1", node.name) for node in self.nodes for line in levels)]

    def keys(self, disk: str) -> set[str]:
        return registered(self.array, disk)

    def separate(self, victim: Node) -> None:
        """The node loses the others until it reboots, but keeps the array."""
        victim.shell("\n".join(f"ip route add blackhole {node.address}" for node in self.others(victim)))
