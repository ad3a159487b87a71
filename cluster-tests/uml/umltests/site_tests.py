# SPDX-License-Identifier: GPL-2.0-or-later
"""Faults that last, with DLM fencing and default timeouts. Node 1 and leg 0 are one site; nodes 2 and 3 and leg 1 are the other."""

import signal
import time

from umlcluster import checks
from umlcluster.busy import DISK_BROKEN, Busy
from umlcluster.cluster import on_each
from umlcluster.external.dlm import dlm_start
from umlcluster.fencing import PowerSwitch
from umlcluster.lab import test, wait_until

from .leg_tests import disk_returns, leg_state_wait

FENCE_TIMEOUT_SECONDS = 60
RECOVERY_SECONDS = 45  # for corosync, fencing and the leg change


class Sites(Busy):
    def __init__(self, lab):
        self.switch = None
        super().__init__(lab, fencing="dlm")
        self.allowed = DISK_BROKEN + "|dlm: "
        self.far, *self.near = self.nodes

    def prepare(self, nodes):
        self.switch = self.switch or PowerSwitch(self.cluster)
        dlm_start(self.cluster, nodes)

    def storage_cut(self):
        """At the same moment on all nodes: the I/O of each waits until all have lost their disk."""
        lost = {node: "leg1" if node is self.far else "leg0" for node in self.nodes}
        on_each(lambda node: node.run("dmsetup", "suspend", "--noflush", "--nolockfs", f"disk-{lost[node]}"), self.nodes)
        on_each(lambda node: self.mirror.disk_break(node, lost[node]), self.nodes)

    def near_site_serves(self, what, since, limit_seconds=RECOVERY_SECONDS):
        """The far node is fenced, and no acknowledged write of any node is lost."""
        wait_until(f"{self.far.name} was fenced", lambda: self.switch.cuts, limit_seconds)
        self.load.dead(self.far)
        leg_state_wait(self, 0, "out")
        self.in_time(what, since, limit_seconds)
        if [name for _, name in self.switch.cuts] != [self.far.name]:
            raise checks.CheckError(f"fenced: {self.switch.cuts}")
        disk_returns(self, self.near, "leg0")
        self.end()


@test
def site_cut_network_first(lab):
    """The link between two sites is cut, the network just before the storage."""
    sites, cut = Sites(lab), time.time()
    sites.cluster.partition(sites.far)
    sites.storage_cut()
    sites.near_site_serves("the network and then the storage were cut", cut)


@test
def site_cut_storage_first(lab):
    """The same in the other order, after the leader has noticed that its other disk is gone."""
    sites, cut = Sites(lab), time.time()
    sites.storage_cut()
    wait_until("the far node has noticed", lambda: "leg 1 (" in sites.daemons[sites.far].log(), poll_seconds=0.005)
    sites.cluster.partition(sites.far)
    sites.near_site_serves("the storage and then the network were cut", cut)


@test
def storage_cut(lab):
    """Only the storage link is cut. The larger site goes on, and the other one stops and says so."""
    sites, cut = Sites(lab), time.time()
    sites.storage_cut()
    sites.mirror.status_wait(sites.daemons[sites.far], "the far node is stranded", lambda status: status["stranded_s"] > 0)
    sites.load.progress_wait(sites.near)
    sites.cluster.partition(sites.far)
    sites.near_site_serves("the storage link was cut", cut)


@test
def stuck_node_is_fenced(lab):
    """The leader's daemon stands still while a disk dies, so the others have it fenced."""
    sites = Sites(lab)
    sites.daemons[sites.far].signal(signal.SIGSTOP)
    broken = time.time()
    on_each(lambda node: sites.mirror.disk_break(node, "leg0"), sites.near)
    sites.near_site_serves("a disk failed while a daemon was stuck", broken, FENCE_TIMEOUT_SECONDS + RECOVERY_SECONDS)
    if sites.switch.cuts[0][0] < broken + FENCE_TIMEOUT_SECONDS:
        raise checks.CheckError("the node was fenced too early")
