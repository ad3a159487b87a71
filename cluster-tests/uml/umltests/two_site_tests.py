# SPDX-License-Identifier: GPL-2.0-or-later
"""Two nodes at two sites, with a quorum device at a third."""

import re
import time

from umlcluster import checks, recipe
from umlcluster.busy import DISK_BROKEN, Busy, shared_test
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


def device_vote_wait(nodes, has_vote):
    for node in nodes:
        wait_until(f"the quorum device {'votes' if has_vote else 'has no vote'}",
                   lambda node=node: ("NV" not in node.run("corosync-quorumtool", "-l")) == has_vote, poll_seconds=2)


def all_votes_wait(sites):
    lines = re.compile(r"Expected votes:\s+3\n.*Total votes:\s+3\n\s*Quorum:\s+2\b", re.S)
    for node in sites.nodes:
        wait_until(f"{node.name} has 3 votes and needs 2",
                   lambda node=node: lines.search(node.shell("corosync-quorumtool -s || true")), poll_seconds=1)


@test
def site_and_arbiter_lost(lab):
    """The surviving node has no quorum, so its writes wait until the runbook's commands have lowered the expected votes."""
    sites = SwitchedSites(lab)
    one, two = sites.nodes
    sites.cluster.partition(sites.cluster.arbiter)
    device_vote_wait([two], has_vote=False)
    sites.site_lose(one)
    sites.mirror.status_wait(sites.daemons[two], "quorum is reported as lost", lambda status: status["reason"] == "quorum")
    if "leg0" not in sites.mirror.legs():
        raise checks.CheckError("leg 0 was failed without quorum")
    lower_votes, remove_vote, (reload, _) = recipe.commands("Quorum or corosync is lost")
    two.shell("\n".join(remove_vote + lower_votes))
    sites.load.progress_wait([two])

    sites.cluster.heal(sites.cluster.arbiter)
    sites.links_mend()
    sites.come_back(one)
    two.shell(reload)
    sites.cluster.qdevice_start(two)  # the node has no systemd
    all_votes_wait(sites)
    re_add(sites, 0)
    sites.end()


@shared_test(ManagedSites)
def site_disaster(sites):
    """Each site in turn is lost under load. The other serves without an administrator, and the lost one is brought back."""
    for leg, lost in enumerate(sites.nodes):
        since = time.time()
        sites.site_lose(lost)
        wait_until(f"leg {leg} is out", lambda leg=leg: f"leg{leg}" not in sites.mirror.legs(), CHANGE_SECONDS)
        sites.in_time(f"the site of {lost.name} was lost", since, SBD_SECONDS)
        sites.acknowledged_check()
        sites.crm_mon_wait("leg-out")
        sites.site_returns(lost)
        re_add(sites, leg)


def arbiter_is_lost(sites, what):
    since = time.time()
    sites.cluster.partition(sites.cluster.arbiter)
    device_vote_wait(sites.nodes, has_vote=False)
    sites.in_time(what, since, NO_PAUSE_SECONDS)
    sites.cluster.heal(sites.cluster.arbiter)
    device_vote_wait(sites.nodes, has_vote=True)


def network_is_cut(sites, loser, what):
    since = time.time()
    sites.cluster.link_set(False)
    sites.reset_wait(loser)
    sites.in_time(what, since, NO_PAUSE_SECONDS)
    sites.site_returns(loser)


@shared_test(ManagedSites)
def site_links(sites):
    """The quorum device, the network and the storage link fail, each alone. The site that is to win a tie continues."""
    one, _ = sites.nodes
    sites.mirror.tell(one, "set", "data", "--tie-leg", "1")
    arbiter_is_lost(sites, "the quorum device was lost")
    network_is_cut(sites, one, "the network was cut")
    sites.good_wait()
    since = time.time()
    sites.storage_cut()
    sites.reset_wait(one)
    sites.lab.note(f"the stranded node was reset after {time.time() - since:.0f} s")
    sites.in_time("the storage link was cut", since, FAILOVER_SECONDS)
    sites.site_returns(one)
    re_add(sites, 0)


@shared_test(ManagedSites)
def site_links_degraded(sites):
    """The same while leg 0 is out, and then its site is lost. The site with the data continues."""
    one, two = sites.nodes
    sites.leg_fails("leg0")
    arbiter_is_lost(sites, "the quorum device was lost")
    network_is_cut(sites, one, "the network was cut")
    since = time.time()
    sites.storage_cut()
    sites.crm_mon_wait("I/O fails or waits")
    sites.step("node 1 has lost the only leg in sync")
    sites.load.progress_wait([two])
    waited = sites.load.longest_wait(two, since)
    sites.lab.note(f"the storage link was cut: writes waited {waited:.2f} s")
    if waited > NO_PAUSE_SECONDS:
        raise checks.CheckError(f"a write of {two.name} waited {waited:.0f} s")
    since = time.time()
    sites.site_lose(one)
    sites.crm_mon_wait(f"{one.name}: OFFLINE")
    sites.in_time("the site without data was lost", since, NO_PAUSE_SECONDS)
    sites.site_returns(one)
    re_add(sites, 0)


@shared_test(ManagedSites)
def site_is_given_up(sites):
    """The site that has continued alone is lost. Pacemaker shows what the other one needs. Later the lost site returns."""
    one, two = sites.nodes
    one.run("crm_resource", "--resource=data", "--set-parameter=stranded_timeout", "--parameter-value=0")
    cut = sites.storage_cut()
    wait_until("leg 1 is out", lambda: "leg1" not in sites.mirror.legs())
    sites.load.progress_wait([one])
    sites.crm_mon_wait("waiting for a disk that other nodes use")
    sites.kill(one)
    sites.crm_mon_wait(f"{one.name}: OFFLINE")
    sites.crm_mon_wait("waiting for a disk that has newer data")
    status = sites.mirror.status_wait(sites.daemons[two], "--degraded is advised", lambda status: "--degraded" in status["help"])
    sites.step("the mirror needs an administrator")
    sites.load.discard(one, cut)
    sites.mirror.tell(two, *status["help"].rpartition("mirrorlogctl ")[2].split())
    sites.load.progress_wait([two])
    sites.crm_mon_wait("leg-out")

    sites.links_mend()
    sites.start_again(one)
    sites.crm_mon_wait("split brain")
    sites.step("the site is back with its discarded disk")
    sites.load.progress_wait([two])
    two.shell(recipe.line("Split brain", "mirrorlogctl replace"))
    sites.running_wait(sites.nodes)
    sites.load.progress_wait(sites.nodes)
