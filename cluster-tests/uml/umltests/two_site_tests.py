# SPDX-License-Identifier: GPL-2.0-or-later
"""Two nodes at two sites, with a quorum device at a third."""

import time

from umlcluster import checks
from umlcluster.busy import DISK_BROKEN, Busy
from umlcluster.external.dlm import dlm_start
from umlcluster.fencing import PowerSwitch
from umlcluster.lab import test, wait_until
from umlcluster.pacemaker import CHANGE_SECONDS
from umlcluster.sites import ManagedSites, SiteFaults

NO_PAUSE_SECONDS = 10
FAILOVER_SECONDS = 30
SBD_SECONDS = 120  # the manual's stonith-timeout


class SwitchedSites(SiteFaults, Busy):
    """Without Pacemaker: DLM fences with a power switch."""

    def __init__(self, lab):
        self.switch = None
        super().__init__(lab, fencing="dlm")
        self.allowed = DISK_BROKEN + "|dlm: "

    def prepare(self, nodes):
        self.switch = self.switch or PowerSwitch(self.cluster)
        dlm_start(self.cluster, nodes)


def expect_passes(sites, *wanted):
    if (found := [sites.site_passes(node) for node in sites.nodes]) != list(wanted):
        raise checks.CheckError(f"check-site passes: {found}")


def re_add(sites, leg):
    sites.mirror.tell(sites.alive[0], "re-add", "data", str(leg))
    sites.good_wait()


@test
def site_with_data_wins(lab):
    """Leg 0 is out when the sites lose each other. The quorum device chooses node 2, although it has the higher ID."""
    sites = SwitchedSites(lab)
    one, _ = sites.nodes
    expect_passes(sites, False, False)
    sites.sites_set("--tie-leg", "0")
    expect_passes(sites, True, False)
    sites.leg_fails("leg0")
    expect_passes(sites, False, True)
    cut = time.time()
    sites.cluster.link_set(False)
    sites.mirror.disk_hang(one, "leg1")
    wait_until("a node was fenced", lambda: sites.switch.cuts)
    if [name for _, name in sites.switch.cuts] != [one.name]:
        raise checks.CheckError(f"fenced: {sites.switch.cuts}")
    sites.load.dead(one)
    sites.in_time("the sites lost each other", cut, NO_PAUSE_SECONDS)
    re_add(sites, 0)
    sites.end()


def managed_sites(lab):
    sites = ManagedSites(lab)
    sites.allowed = DISK_BROKEN + "|dlm: |watchdog"
    return sites


def acknowledged_check(sites):
    with checks.frozen(sites.cluster):
        for node in sites.nodes:
            checks.check_record(sites.load.record(node), node, sites.mirror)


def crm_mon_wait(sites, words):
    wait_until(f"crm_mon shows {words}", lambda: words in sites.crm_mon(), CHANGE_SECONDS)


@test
def site_disaster(lab):
    """Each site in turn is lost under load. The other serves without an administrator, and the lost one is brought back."""
    sites = managed_sites(lab)
    for leg, lost in enumerate(sites.nodes):
        since = time.time()
        sites.site_lose(lost)
        wait_until(f"leg {leg} is out", lambda leg=leg: f"leg{leg}" not in sites.mirror.legs(), CHANGE_SECONDS)
        sites.in_time(f"the site of {lost.name} was lost", since, SBD_SECONDS)
        acknowledged_check(sites)
        crm_mon_wait(sites, "leg-out")
        sites.site_returns(lost)
        re_add(sites, leg)
    sites.end()


def arbiter_is_lost(sites, what):
    since = time.time()
    sites.cluster.partition(sites.cluster.arbiter)
    for node in sites.nodes:
        wait_until("the quorum device has no vote", lambda node=node: "NV" in node.run("corosync-quorumtool", "-l"), poll_seconds=2)
    sites.in_time(what, since, NO_PAUSE_SECONDS)
    sites.cluster.heal(sites.cluster.arbiter)
    for node in sites.nodes:
        wait_until("the quorum device votes", lambda node=node: "NV" not in node.run("corosync-quorumtool", "-l"), poll_seconds=2)


def network_is_cut(sites, loser, what):
    since = time.time()
    sites.cluster.link_set(False)
    sites.reset_wait(loser)
    sites.in_time(what, since, NO_PAUSE_SECONDS)
    sites.site_returns(loser)


@test
def site_links(lab):
    """The quorum device, the network and the storage link fail, each alone. The site that is to win a tie continues."""
    sites = managed_sites(lab)
    one, _ = sites.nodes
    sites.mirror.tell(one, "set", "data", "--tie-leg", "1")
    arbiter_is_lost(sites, "the quorum device was lost")
    network_is_cut(sites, one, "the network was cut")
    sites.good_wait()
    since = time.time()
    sites.storage_cut()
    sites.reset_wait(one)
    lab.note(f"the stranded node was reset after {time.time() - since:.0f} s")
    sites.in_time("the storage link was cut", since, FAILOVER_SECONDS)
    sites.site_returns(one)
    re_add(sites, 0)
    sites.end()
