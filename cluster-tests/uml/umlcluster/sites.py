# SPDX-License-Identifier: GPL-2.0-or-later
"""Two sites and a quorum device, as in mirrorlog-sites(7). Node 1 and leg 0 are one site, and node 2 and leg 1 the other.

The nodes run neither systemd nor pcsd. So pcs edits corosync.conf as a file, and the services are started directly."""

import os
import shlex
import time

from . import recipe
from .busy import DISK_BROKEN
from .cluster import Cluster, on_each
from .guest import BUILD
from .lab import wait_until
from .node import Node
from .pacemaker import CHANGE_SECONDS, Managed
from .sandbox import command_run

QNETD = "mkdir -p /run/corosync-qnetd; exec corosync-qnetd -f -d -s off -c off"
QDEVICE_PREPARE = """
mkdir -p /run/corosync-qdevice
for i in $(seq 200); do corosync-cmapctl -g totem.version && break; sleep 0.3; done
"""
# corosync 3.1.7 aborts if a node that it does not know yet registers its quorum device while the two join. With slow nodes that
# start together, this is likely.
PEER_WAIT = """
for i in $(seq 30); do [ $(corosync-quorumtool -l | grep -c ' node[12]') = 2 ] && break; sleep 1; done
"""
SOFTDOG = "/dev/watchdog1"  # /dev/watchdog is the driver of user-mode Linux
# As in Debian's /etc/default/sbd.
SBD_DEFAULTS = {"SBD_PACEMAKER": "yes", "SBD_STARTMODE": "always", "SBD_DELAY_START": "no", "SBD_SYNC_RESOURCE_STARTUP": "yes"}


class SiteCluster(Cluster):
    """The last node is the arbiter. It runs only corosync-qnetd."""

    def start(self) -> None:
        *self.members, self.arbiter = self.nodes
        super().start()
        self.arbiter.start("sh", "-c", QNETD)

    def corosync_conf(self) -> str:
        path = os.path.join(self.work_dir, "corosync.conf")
        if not os.path.exists(path):
            with open(path, "w", encoding="utf-8") as file:
                file.write(super().corosync_conf())
            command_run("pcs", f"--corosync_conf={path}", *shlex.split(recipe.line("Quorum", "pcs quorum device add"))[1:])
        with open(path, encoding="utf-8") as file:
            return file.read().replace("host: arbiter", f"host: {self.arbiter.address}\ntls: off").replace("/usr/sbin", BUILD)

    def corosync_start(self, *nodes: Node) -> None:
        super().corosync_start(*nodes)
        starting = nodes or self.members
        for node in starting:
            self.qdevice_start(node, QDEVICE_PREPARE + (PEER_WAIT if len(starting) > 1 else ""))

    @staticmethod
    def qdevice_start(node: Node, script_before: str = "") -> None:
        node.start("sh", "-c", script_before + "exec corosync-qdevice -f")


def remote_disk(node: Node) -> str:
    return "leg1" if node.number == 1 else "leg0"


class SiteFaults:
    """For a subclass of Busy."""

    cluster_arguments = {"kind": SiteCluster}

    def sites_set(self, *more: str) -> None:
        self.mirror.tell(self.nodes[0], *shlex.split(recipe.line("Sites", "mirrorlogctl set data --leg0"))[1:], *more)

    def site_passes(self, node: Node) -> bool:
        return node.start(f"{BUILD}/mirrorlogctl", "check-site").wait(60) == 0

    def leg_fails(self, disk: str) -> None:
        """The disk works again afterwards, but its leg stays out."""
        on_each(lambda node: self.mirror.disk_break(node, disk), self.alive)
        wait_until(f"{disk} is out", lambda: disk not in self.mirror.legs())
        self.load.progress_wait(self.alive)
        on_each(lambda node: self.mirror.disk_mend(node, disk), self.alive)

    def storage_cut(self) -> float:
        """I/O to the other site hangs on both nodes before it fails on either. Returns the time.time() between the two."""
        on_each(lambda node: self.mirror.disk_hang(node, remote_disk(node)), self.alive)
        cut = time.time()
        on_each(lambda node: self.mirror.disk_break(node, remote_disk(node)), self.alive)
        return cut

    def links_mend(self) -> None:
        self.cluster.link_set(True)
        on_each(lambda node: self.mirror.disk_mend(node, remote_disk(node)), self.alive)

    def site_lose(self, lost: Node) -> None:
        (other,) = self.others(lost)
        self.mirror.disk_hang(other, remote_disk(other))
        self.kill(lost)
        self.mirror.disk_break(other, remote_disk(other))


class PacemakerSiteFaults(SiteFaults):
    """For a subclass of Managed."""

    def reset_wait(self, node: Node) -> None:
        """The watchdog ends the node."""
        wait_until(f"{node.name} was reset", lambda: not node.alive(), CHANGE_SECONDS)
        self.kill(node)

    def site_returns(self, node: Node) -> None:
        wait_until(f"Pacemaker counts {node.name} as fenced", lambda: f"{node.name}: OFFLINE" in self.crm_mon(), CHANGE_SECONDS)
        self.links_mend()
        self.boot(node)
        self.load.progress_wait(self.nodes)


class ManagedSites(PacemakerSiteFaults, Managed):
    """With Pacemaker, SBD on softdog, and the manual's timeouts."""

    slowness = 1

    def __init__(self, lab) -> None:
        super().__init__(lab, leg_mib=32)
        self._sites_prepare()

    def begin_again(self) -> None:
        super().begin_again()
        self._sites_prepare()

    def _sites_prepare(self) -> None:
        self.allowed = DISK_BROKEN + "|dlm: |watchdog"
        self.sites_set()
        self.good_wait()
        self.load.progress_wait(self.nodes)

    def fencing_start(self, node: Node) -> dict[str, str]:
        words = shlex.split(recipe.line("Fencing with SBD", "pcs stonith sbd enable"))
        environment = {**SBD_DEFAULTS, **dict(word.split("=") for word in words if "=" in word), "SBD_WATCHDOG_DEV": SOFTDOG}
        node.start("sh", "-c", "modprobe -d /run/modules softdog && exec sbd -p /run/sbd.pid watch", env=environment)
        node.shell("until [ -s /run/sbd.pid ]; do sleep 0.3; done", seconds=60)
        return environment

    def fencing_commands(self) -> list[str]:
        # pcs would refuse the timeout, because it sees no SBD on the host.
        return [recipe.line("Fencing with SBD", "pcs property set") + " --force"]
