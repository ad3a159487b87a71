# SPDX-License-Identifier: GPL-2.0-or-later
"""Pacemaker runs the mirror as mirrorlog(7) says."""

import time

from umlcluster import checks
from umlcluster.busy import DISK_BROKEN, shared_test
from umlcluster.cluster import on_each
from umlcluster.final_check import expect_sound_setup
from umlcluster.lab import test, wait_until
from umlcluster.pacemaker import CHANGE_SECONDS, STORAGE, Managed

# What a write may wait when a disk dies, on three slow nodes that must agree.
FAILOVER_SECONDS = 20.0


class UnderLoad(Managed):
    """All nodes write when a test begins and ends. Pacemaker shows a writer as started seconds before its first write."""

    def __init__(self, lab):
        super().__init__(lab)
        self.load.progress_wait(self.nodes)

    def begin_again(self):
        super().begin_again()
        self.load.progress_wait(self.nodes)

    def end(self):
        self.load.progress_wait(self.alive)
        super().end()


def node_is_fenced(managed, victim):
    """A node loses its network: it is fenced, the others write on, and it comes back."""
    lost = time.time()
    managed.cluster.partition(victim)
    cut = managed.fenced_wait(victim, lost)
    noticed = managed.cluster.membership_wait(managed.alive, lost)
    managed.load.dead(victim)
    managed.in_time(f"{victim.name} was fenced after {cut - lost:.0f} s", lost, (cut - lost) / 2)
    managed.good_wait()
    managed.step(f"{victim.name} was fenced")
    managed.boot(victim)
    managed.load.progress_wait(managed.nodes, 500)
    managed.step(f"{victim.name} is back")
    if managed.lab.options.pictures:
        managed.fencing_draw(managed.lab.options.pictures, victim, lost, noticed, cut)


def leg_is_lost(managed):
    """A disk dies: crm_mon says so, and nothing is moved."""
    managed.allowed = DISK_BROKEN
    broken = time.time()
    on_each(lambda node: managed.mirror.disk_break(node, "leg1"), managed.nodes)
    managed.in_time("a disk failed", broken, FAILOVER_SECONDS)
    wait_until("crm_mon shows why the mirror is degraded",
               lambda: managed.crm_mon().count("leg-out") == len(managed.nodes), CHANGE_SECONDS)  # fmt: skip
    managed.step("a disk is dead")
    on_each(lambda node: managed.mirror.disk_mend(node, "leg1"), managed.nodes)
    runs = [managed.load.runs[node] for node in managed.nodes]
    managed.mirror.tell(managed.nodes[0], "re-add", "data", "1")
    managed.good_wait()
    wait_until("crm_mon no longer shows the degraded state", lambda: "leg-out" not in managed.crm_mon(), CHANGE_SECONDS)
    managed.load.progress_wait(managed.nodes)
    if runs != [managed.load.runs[node] for node in managed.nodes]:
        raise checks.CheckError("the writers were restarted")
    managed.step("the disk is back")


def daemon_is_killed(managed, victim):
    """A daemon dies: Pacemaker starts the next one, and nothing else happens."""
    killed = time.time()
    victim.shell("kill -KILL $(cat /run/mirrorlogd.pid)")
    wait_until("the next daemon", managed.daemons[victim].running, CHANGE_SECONDS)
    managed.load.progress_wait(managed.nodes)
    managed.step(f"the daemon of {victim.name} was killed {time.time() - killed:.0f} s ago")


@shared_test(UnderLoad)
def pacemaker(managed):
    """Pacemaker runs everything: a node is fenced under load, a daemon is killed, a disk dies."""
    managed.step("all runs")
    daemon_is_killed(managed, managed.nodes[0])
    leg_is_lost(managed)
    node_is_fenced(managed, managed.nodes[-1])


def standby(managed, node):
    """A node stops everything in order, and takes it up again; nobody is fenced."""
    managed.attribute(node, "standby", "on")
    managed.running_wait([node], ())
    managed.load.progress_wait(managed.others(node))
    managed.step(f"{node.name} is in standby")
    managed.attribute(node, "standby", "off")
    managed.running_wait(managed.nodes)


def daemons_are_replaced(managed):
    """A new version, node by node: each daemon ends, and the next one starts, while everybody writes."""
    for node in managed.nodes:
        before = node.shell("cat /run/mirrorlogd.pid")
        node.shell("kill -TERM $(cat /run/mirrorlogd.pid); while pidof mirrorlogd; do sleep 0.1; done; mirrorlogd")
        if node.shell("cat /run/mirrorlogd.pid") == before:
            raise checks.CheckError(f"{node.name}: the daemon is the same as before")
        managed.load.progress_wait(managed.nodes)


def mirror_is_kept(managed, node):
    """Something has the mirror open that Pacemaker does not know: the stop fails, and the node is fenced."""
    managed.apply("pcs resource update data op stop timeout=40s")
    keeper = node.start("sh", "-c", "exec sleep 3600 </dev/mapper/data")
    asked = time.time()
    managed.attribute(node, "standby", "on")
    managed.fenced_wait(node, asked)
    managed.load.dead(node)
    managed.load.progress_wait(managed.alive)
    managed.step(f"{node.name} could not stop the mirror: {keeper}")
    managed.attribute(node, "standby", "off")
    managed.boot(node)


@shared_test(UnderLoad)
def pacemaker_maintenance(managed):
    """A new version and a standby disturb nobody; a mirror that cannot be stopped costs its node the power."""
    daemons_are_replaced(managed)
    standby(managed, managed.nodes[1])
    if managed.switch.cuts:
        raise checks.CheckError(f"fenced: {managed.switch.cuts}")
    mirror_is_kept(managed, managed.nodes[2])


@shared_test(UnderLoad)
def pacemaker_quorum(managed):
    """Without quorum nothing is stopped, and writes go on; when it returns everything runs again."""
    managed.good_wait()  # a node that dies while it copies holds up writes there until it is fenced, which takes quorum
    *others, last = managed.nodes
    for node in others:
        node.kill()
        managed.load.dead(node)
    wait_until("the last node has no quorum", lambda: "WITHOUT quorum" in managed.crm_mon(), CHANGE_SECONDS)
    managed.load.progress_wait([last])
    managed.step("no quorum")
    managed.boot(*others)
    managed.step("quorum is back")


@shared_test(UnderLoad)
def pacemaker_power_cut(managed):
    """All nodes lose power at once; Pacemaker starts everything again, and nothing is lost."""
    managed.cluster.power_cut()
    for node in managed.nodes:
        managed.load.dead(node)
    managed.boot(*managed.nodes)
    managed.load.progress_wait(managed.nodes)
    managed.step("power is back")


@shared_test(UnderLoad)
def pacemaker_late_array(managed):
    """A node starts the mirror by itself when a disk arrives after the start has failed. One that loses the last disk is fenced."""
    managed.good_wait()
    managed.allowed = DISK_BROKEN
    late = managed.nodes[-1]
    managed.attribute(late, "standby", "on")
    managed.running_wait([late], ())
    managed.apply("pcs resource update data op start timeout=30s")
    managed.mirror.disk_break(late, "leg1")
    managed.attribute(late, "standby", "off")
    wait_until("the start has failed", lambda: "is missing" in managed.crm_mon(), CHANGE_SECONDS)
    managed.mirror.disk_mend(late, "leg1")
    managed.running_wait(managed.nodes)
    managed.step("the late disk is there")

    managed.apply("pcs resource update writer op stop timeout=20s")  # the agent's own value: the stop is meant to time out
    cut = time.time()
    # The first side to report its loss keeps the mirror, so the late node's disk hangs until the others have done so.
    managed.mirror.disk_hang(late, "leg0")
    on_each(lambda node: managed.mirror.disk_break(node, "leg1"), managed.nodes[:-1])
    wait_until("the failure of leg 1 is proposed",
               lambda: "leg 1 goes out" in managed.mirror.tell(managed.nodes[0], "status"), CHANGE_SECONDS)  # fmt: skip
    managed.mirror.disk_break(late, "leg0")
    fenced = managed.fenced_wait(late, cut)
    managed.load.dead(late)
    managed.in_time(f"the storage link was cut, and {late.name} fenced after {fenced - cut:.0f} s", cut, FAILOVER_SECONDS)
    on_each(lambda node: managed.mirror.disk_mend(node, "leg1"), managed.alive)
    managed.mirror.tell(managed.nodes[0], "re-add", "data", "1")


def lines_append(node, count):
    """Each line is on the disks before the next one is written."""
    node.shell(f"for i in $(seq {count}); do echo $i >>/srv/data/{node.name}; sync /srv/data/{node.name}; done", seconds=CHANGE_SECONDS)


@test
def pacemaker_gfs2(lab):
    """GFS2 on the mirror, as mirrorlog(7) says: all nodes write files, one of them is fenced, and the others have all files."""
    managed = Managed(lab, leg_mib=256, writer=False)
    on_each(lambda node: node.shell("modprobe -d /run/modules gfs2; mount -t tmpfs none /srv; mkdir /srv/data"), managed.nodes)
    managed.gfs2_create()
    expect_sound_setup(managed)
    on_each(lambda node: lines_append(node, 20), managed.nodes)
    managed.step("GFS2 is mounted")
    *others, victim = managed.nodes
    lost = time.time()
    victim.kill()
    managed.fenced_wait(victim, lost)
    on_each(lambda node: lines_append(node, 20), others)
    lab.note(f"the others wrote again {time.time() - lost:.0f} s after a node was lost")
    for node in others:
        counts = node.shell("cd /srv/data; wc -l <node1; wc -l <node2; wc -l <node3").split()
        if counts != ["40", "40", "20"]:
            raise checks.CheckError(f"{node.name} sees {counts} lines")
    managed.property("stop-all-resources", "true")
    managed.running_wait(others, ())
    managed.step("all is stopped")
    checks.check_legs_equal(managed.mirror)
