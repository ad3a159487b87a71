# SPDX-License-Identifier: GPL-2.0-or-later
"""The recipes for quorum and fencing in mirrorlog-sites(7), with pcs, pcsd and systemd."""

import re
import time

from umlcluster import iscsi, recipe
from umlcluster.checks import CheckError, expect
from umlcluster.final_check import expect_sound_setup
from umlcluster.hosts import PCS_SECONDS, Administered, HostCluster, pcsd_install
from umlcluster.lab import exclusive, needs, test, wait_until
from umlcluster.pacemaker import CHANGE_SECONDS
from umlcluster.sites import PacemakerSiteFaults

SCSI = iscsi.SECTION
SBD_SECONDS = 120  # the manual's stonith-timeout


class TwoHosts(PacemakerSiteFaults, Administered):
    cluster_arguments = {"kind": HostCluster}


def two_node_partition(hosts):
    one, two = hosts.nodes
    expect("two_node", one.run("corosync-cmapctl", "-g", "quorum.two_node").split()[-1], "1")
    hosts.apply(recipe.line("The cluster", "pcs stonith update"))
    hosts.settled_wait()
    expect_sound_setup(hosts)
    since = time.time()
    hosts.cluster.link_set(False)
    hosts.fenced_wait(two, since)
    hosts.load.progress_wait([one])
    hosts.site_returns(two)
    expect("fenced", hosts.fenced_by_switch(), [two.name])


def quorum_device_add(hosts):
    arbiter = hosts.cluster.outsider
    pcsd_install(arbiter)
    arbiter.run("systemctl", "enable", "--now", "corosync-qnetd", seconds=PCS_SECONDS)
    hosts.sites_set()
    hosts.type_in(*recipe.commands("Quorum")[1])
    lines = re.compile(r"State:\s+Connected.*Heuristics result:\s+Pass.*TLS active:\s+Yes", re.S)
    for node in hosts.nodes:
        wait_until(f"the quorum device of {node.name} uses TLS and the heuristic",
                   lambda node=node: lines.search(node.shell("corosync-qdevice-tool -sv || true")), CHANGE_SECONDS, poll_seconds=2)


def sbd_enable(hosts):
    hosts.type_in(*recipe.commands("Fencing with SBD")[0])
    # These commands stop the cluster, at which the crm_mon of Pacemaker 2.1.5 can crash.
    for node in hosts.nodes:
        if not node.shell("pidof crm_mon || true").strip():
            hosts.monitor_start(node)
    hosts.settled_wait()
    hosts.good_wait()


def site_is_lost(hosts):
    since = time.time()
    hosts.site_lose(hosts.nodes[0])
    wait_until("leg 0 is out", lambda: "leg0" not in hosts.mirror.legs(), CHANGE_SECONDS)
    hosts.in_time("a site was lost", since, SBD_SECONDS)
    hosts.acknowledged_check()


@test
@exclusive
def two_site_recipe(lab):
    """Two nodes begin with two_node and a power switch, get a quorum device with TLS and then SBD, and lose a site."""
    hosts = TwoHosts(lab, leg_mib=32)
    hosts.good_wait()
    hosts.load.progress_wait(hosts.nodes)
    two_node_partition(hosts)
    quorum_device_add(hosts)
    sbd_enable(hosts)
    expect_sound_setup(hosts)
    site_is_lost(hosts)


def keys_wait(hosts, disk, nodes):
    wanted = {node.name for node in nodes}
    wait_until(f"{disk} has the keys of {sorted(wanted)}", lambda: hosts.keys(disk) == wanted, CHANGE_SECONDS, poll_seconds=1)


def is_refused(hosts, line, words):
    command = hosts.alive[0].start("sh", "-c", line)
    if command.wait(CHANGE_SECONDS) == 0 or words not in command.stderr():
        raise CheckError(f"{command} is not refused with `{words}`: {command.stderr()}")


def leg_1_fails(hosts):
    hosts.mirror.disk_break(hosts.array, "leg1")
    wait_until("leg 1 is out", lambda: "leg1" not in hosts.mirror.legs(), CHANGE_SECONDS)
    hosts.load.progress_wait(hosts.alive)
    hosts.mirror.disk_mend(hosts.array, "leg1")


def node_is_fenced(hosts, victim):
    """Returns its attempt to write afterwards, which waits or fails."""
    others = hosts.others(victim)
    rejected = [iscsi.rejected_writes(node) for node in others]
    hosts.separate(victim)
    keys_wait(hosts, "leg0", others)
    hosts.crm_mon_wait(f"{victim.name}: OFFLINE")
    write = victim.start("dd", "if=/dev/zero", "of=/dev/mapper/data", "bs=4k", "count=1", "oflag=direct",
                         f"seek={hosts.mirror.free_block(0)}")
    hosts.load.progress_wait(others)
    expect("rejected writes of the survivors", [iscsi.rejected_writes(node) for node in others], rejected)
    return write


def watchdog_resets(hosts, victim):
    victim.shell("install -D -t /etc/watchdog.d /usr/share/cluster/fence_scsi_check_hardreboot; touch /etc/watchdog.conf")
    victim.start("watchdog", "--foreground")
    wait_until(f"{victim.name} was reset", lambda: not victim.alive(), CHANGE_SECONDS)
    hosts.kill(victim)


def disk_returns(hosts):
    """A node is fenced while the disk is not listed, so it keeps its key there."""
    victim = hosts.nodes[-1]
    *clear, add, key, persist, re_add = recipe.commands(SCSI)[5]
    leg_1_fails(hosts)
    hosts.type_in(recipe.line(SCSI, "pcs stonith update-scsi-devices scsi remove"))
    hosts.settled_wait()
    write = node_is_fenced(hosts, victim)
    is_refused(hosts, re_add, "has the SCSI reservation key")
    hosts.type_in(*clear)
    is_refused(hosts, re_add, "has no SCSI reservation")
    watchdog_resets(hosts, victim)
    if write.status() == 0:
        raise CheckError("a fenced node has written to the mirror")
    hosts.acknowledged_check()
    expect("fenced by the power switch", hosts.fenced_by_switch(), [])
    hosts.start_again(victim)
    wait_until(f"{victim.name} starts its resources", lambda: hosts.running(victim), PCS_SECONDS)
    if victim.name not in hosts.keys("leg0"):
        hosts.type_in(recipe.line(SCSI, "stonith_admin"))
    hosts.settled_wait()
    hosts.type_in(add)
    hosts.settled_wait()
    keys_wait(hosts, "leg1", hosts.nodes)
    hosts.type_in(f"{key}; {persist}", re_add)
    expect("APTPL", iscsi.is_persistent(hosts.array, "leg1"), True)
    hosts.good_wait()


def disk_is_replaced(hosts):
    replace = recipe.line("A leg is out", "mirrorlogctl replace")
    is_refused(hosts, replace, "has no SCSI reservation")
    is_refused(hosts, recipe.line("AUTOMATIC HEALING", "mirrorlogctl spare add"), "has no SCSI reservation")
    leg_1_fails(hosts)
    add, key, persist = recipe.commands(SCSI)[4]
    hosts.type_in(add)
    hosts.settled_wait()
    hosts.type_in(f"{key}; {persist}", replace)
    expect("APTPL", iscsi.is_persistent(hosts.array, "spare"), True)
    hosts.good_wait()
    expect("legs", hosts.mirror.good_disks(), ["leg0", "spare"])


def second_level_fences(hosts):
    """A listed disk is gone, so fence_scsi fails."""
    victim = hosts.nodes[-1]
    hosts.array.shell(f"rm {iscsi.PORTAL_GROUP}/lun/lun_2/store")
    wait_until("leg 1 is out", lambda: "spare" not in hosts.mirror.legs(), CHANGE_SECONDS)
    since = time.time()
    hosts.separate(victim)
    hosts.fenced_wait(victim, since)
    hosts.load.progress_wait(hosts.alive)
    hosts.acknowledged_check()


@test
@exclusive
@needs(*iscsi.PACKAGES)
def scsi_recipe(lab):
    """fence_scsi on LIO over iSCSI. A disk that a fenced node could write to does not join the mirror."""
    hosts = iscsi.Reserving(lab, leg_mib=32)
    hosts.good_wait()
    hosts.load.progress_wait(hosts.nodes)
    for disk in ("leg0", "leg1"):
        keys_wait(hosts, disk, hosts.nodes)
    expect_sound_setup(hosts)
    disk_returns(hosts)
    disk_is_replaced(hosts)
    second_level_fences(hosts)
