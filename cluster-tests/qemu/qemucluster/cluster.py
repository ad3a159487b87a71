# SPDX-License-Identifier: GPL-2.0-or-later
"""QEMU guests on one bridge, with shared SCSI disks, and corosync and DLM as services of systemd."""

import shutil

from umlcluster.cluster import COROSYNC_NODE, DISK_NAMES, NETWORK, TOKEN_IDLE_ROUNDS, Cluster, on_each
from umlcluster.external import dlm
from umlcluster.fencing import PowerSwitch
from umlcluster.lab import Lab

from .node import COMMAND_SECONDS, Journal, QemuNode, disk_map, disk_wwn

DISK_MIB = 16
# An emulated node on a busy host must not be taken for dead, neither by corosync nor by DLM's startup fencing.
TOKEN_MS = 20000
POST_JOIN_SECONDS = 120

COROSYNC_CONF = """\
totem {{
	version: 2
	cluster_name: test
	token: {token_ms}
	seqno_unchanged_const: {idle_rounds}
	interface {{
		linknumber: 0
		knet_ping_interval: 1000
		knet_ping_timeout: {token_ms}
	}}
}}
nodelist {{
{nodes}}}
quorum {{
	provider: corosync_votequorum
	two_node: {two_node:d}
}}
logging {{
	to_stderr: no
	to_syslog: yes
}}
"""
DLM_CONF = f"""\
enable_fencing=1
post_join_delay={POST_JOIN_SECONDS}

device switch /run/share/fence_switch
"""


class QemuCluster(Cluster):
    """After start(), all nodes have their multipath maps and configuration files. No cluster service runs yet."""

    def __init__(self, work_dir, node_count, image, token_ms=TOKEN_MS, leg_mib=DISK_MIB, **arguments):
        self._image = image
        self._has_network = False
        super().__init__(work_dir, node_count, leg_mib, token_ms=token_ms, **arguments)
        self.switch = PowerSwitch(self)

    def _nodes_create(self, node_count, programs, memory_mib):
        disks = [self.disk_path(name) for name in DISK_NAMES]
        return [QemuNode(number, self.work_dir, disks, programs, memory_mib, f"{NETWORK}{number}", self._image)
                for number in range(1, node_count + 1)]  # fmt: skip

    @staticmethod
    def disk_number(name):
        """What a table calls the disk. The device number of a map differs between nodes, so this is a path."""
        return f"/dev/mapper/{disk_map(name)}"

    @staticmethod
    def disk_device(name):
        return f"/dev/disk/by-id/wwn-0x{disk_wwn(name)}"

    def start(self):
        self._network_create()
        self._has_network = True
        for node in self.nodes:
            node.boot()
        on_each(self._node_prepare, self.nodes)

    def _node_prepare(self, node):
        node.boot_wait()
        listed = "".join(COROSYNC_NODE.format(number=each.number, name=each.name, address=each.address) for each in self.nodes)
        ports = "".join(f"connect switch node={each.number} port={each.name}\n" for each in self.nodes)
        node.file_put("corosync.conf", COROSYNC_CONF.format(token_ms=self.token_ms, idle_rounds=TOKEN_IDLE_ROUNDS, nodes=listed,
                                                            two_node=len(self.nodes) == 2))  # fmt: skip
        node.file_put("dlm.conf", DLM_CONF + ports)
        shutil.copy2(dlm.AGENT, node.share)
        node.shell("cd /run/share; cp corosync.conf /etc/corosync; install -D -t /etc/dlm dlm.conf; sync")
        node.paths_wait()

    def close(self):
        super().close()
        if self._has_network:
            self._network_remove()
            self._has_network = False

    def corosync_start(self, *nodes):
        """Starts corosync and dlm_controld on the given nodes, or on all."""
        nodes = nodes or self.nodes
        for node in nodes:
            self.corosync[node] = Journal(node, "corosync")
        on_each(lambda node: node.run("systemctl", "start", "corosync", "dlm"), nodes)

    def quorum_wait(self, nodes=None, seconds=COMMAND_SECONDS):
        super().quorum_wait(nodes, seconds)

    def waited_seconds(self, begin, end):
        """The time that the host withholds from a guest is not measured here, so it counts as waiting."""
        return end - begin


class QemuLab(Lab):
    """options.image is the directory that the script `image` has built."""

    def _cluster_create(self, path, node_count, **arguments):
        return QemuCluster(path, node_count, self.options.image, build_dir=self.options.build, **arguments)

    def cluster(self, node_count=2, corosync=True, **arguments):
        return super().cluster(node_count, corosync, **arguments)
