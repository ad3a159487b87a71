# SPDX-License-Identifier: GPL-2.0-or-later
"""Fencing modes that differ or change, the fence program, and fencing that does not work."""

import shutil
import signal
import time

from umlcluster import checks, recipe
from umlcluster.busy import DISK_BROKEN, Busy
from umlcluster.cluster import on_each
from umlcluster.external.dlm import AGENT
from umlcluster.fencing import PowerSwitch
from umlcluster.guest import BUILD
from umlcluster.lab import test, wait_until
from umlcluster.mixed import Mixed
from umlcluster.pacemaker import CHANGE_SECONDS
from umlcluster.sites import ManagedSites

from .leg_tests import disk_returns, leg_state_wait
from .site_tests import RECOVERY_SECONDS, Sites

PROGRAM = "/run/share/fence-program"
VERDICT_SECONDS = 15  # more than --fence-delay, and than DLM and the watch for heartbeats take


def expect_lasting(what, holds):
    deadline = time.monotonic() + VERDICT_SECONDS
    while time.monotonic() < deadline:
        checks.expect(what, holds(), True)
        time.sleep(0.5)


def status_wait(busy, node, words):
    wait_until(f"the status of {node.name} says {words!r}",
               lambda: words in " ".join(busy.mirror.tell(node, "status").split()), poll_seconds=1)  # fmt: skip


def program_install(busy, node):
    shutil.copy2(AGENT, node.share)
    shutil.copy2(f"{recipe.ROOT}/contrib/fence/fence-agent", node.share)
    node.file_put("fence-program", '#!/bin/sh\nMIRRORLOGD_FENCE_DIR=/run/fence exec /run/share/fence-agent "$@"\n')
    files = (f"printf 'agent=/run/share/fence_switch\\nport={each.name}\\ntypo=1\\n' >/run/fence/{each.name}"
             for each in busy.nodes)
    node.shell("\n".join([f"chmod +x {PROGRAM}; mkdir /run/fence", *files]))


def restart_with(busy, node, mode):
    busy.daemons[node].stop()
    busy.daemons[node].add_option(f"--fencing={mode}")
    busy.daemons_start([node])


def lose_node_and_disk(busy, victim):
    """Returns the time. A node that was only cut off would still vote through the disks."""
    busy.allowed = DISK_BROKEN + "|dlm: "
    since = time.time()
    busy.kill(victim)
    on_each(lambda node: busy.mirror.disk_break(node, "leg0"), busy.others(victim))
    return since


def survivors_serve(busy, victim, since):
    wait_until(f"{victim.name} is fenced", lambda: busy.switch.cuts)
    leg_state_wait(busy, 0, "out")
    busy.lab.note(f"the leg was out after {time.time() - since:.1f} s")
    busy.in_time("a node and a disk were lost", since, RECOVERY_SECONDS)
    disk_returns(busy, busy.alive, "leg0")
    busy.end()
    checks.expect("fenced", [name for _, name in busy.switch.cuts], [victim.name])


@test
def mixed_fencing(lab):
    """A node with another mode activates nothing. A daemon that restarts with another mode under a mirror keeps the former one."""
    sites = Sites(lab)
    odd, first, _ = sites.nodes
    restart_with(sites, odd, "none")
    status_wait(sites, odd, "--fencing=none is not in effect")
    sites.deactivate(odd)
    restart_with(sites, odd, "none")
    status_wait(sites, first, "fencing modes differ: dlm here, none on node 1")
    said = odd.shell(f"! {BUILD}/mirrorlogctl activate {sites.mirror.name} 2>&1")
    checks.expect(f"the reason in {said!r}", "node 2 has --fencing=dlm, but this node has --fencing=none" in said, True)
    sites.load.progress_wait(sites.others(odd))
    restart_with(sites, odd, "dlm")
    sites.activate(odd)
    sites.end()


class WithProgram(Busy):
    def __init__(self, lab):
        super().__init__(lab, fencing="program", daemon_options=[f"--fence-program={PROGRAM}"])
        self.switch = PowerSwitch(self.cluster)

    def prepare(self, nodes):
        on_each(lambda node: program_install(self, node), nodes)

    def corosync_stop(self, node):
        self.cluster.corosync[node].signal(signal.SIGTERM)
        self.cluster.corosync[node].wait(90)


@test
def fence_program_spares(lab):
    """Restarts of corosync and the daemon, and a clean shutdown, fence nobody. A missing program is named, and proves nothing."""
    busy = WithProgram(lab)
    first, second, third = busy.nodes
    busy.allowed = DISK_BROKEN
    busy.corosync_stop(second)
    busy.cluster.corosync_start(second)
    busy.cluster.quorum_wait()
    busy.deactivate(third)
    busy.corosync_stop(third)
    busy.daemons[second].kill()
    expect_lasting("nobody is fenced", lambda: not busy.switch.cuts)
    busy.daemons_start([second])
    busy.cluster.corosync_start(third)
    busy.cluster.quorum_wait()
    first.run("mv", PROGRAM, f"{PROGRAM}.away")
    lose_node_and_disk(busy, second)
    status_wait(busy, first, f"the fence program {PROGRAM} (fence, node 2) cannot be run")
    checks.expect("leg 0 stays", "leg0" in busy.mirror.legs(), True)
    first.run("mv", f"{PROGRAM}.away", PROGRAM)
    wait_until("leg 0 is out", lambda: "leg0" not in busy.mirror.legs())
    since = time.time()
    busy.activate(third)
    survivors_serve(busy, second, since)


@test
def fence_program(lab):
    """With --fencing=program and a plain fence agent, a node and a disk are lost together."""
    busy = WithProgram(lab)
    warning = "the fence program warns: /run/fence/node2:3: the agent has no such parameter"
    checks.expect("the check's warning is logged", warning in busy.daemons[busy.nodes[0]].log(), True)
    survivors_serve(busy, busy.nodes[0], lose_node_and_disk(busy, busy.nodes[0]))


@test
def fence_dlm(lab):
    """The same with DLM."""
    sites = Sites(lab)
    survivors_serve(sites, sites.far, lose_node_and_disk(sites, sites.far))


@test
def upgrade_and_change_fencing(lab):
    """A cluster is upgraded under load, and then stops its mirror to leave DLM. Then it loses a node and a disk."""
    busy = Mixed(lab)
    for node in busy.nodes:
        busy.upgrade_by_reload(node)
    for node in busy.nodes:
        busy.deactivate(node)
    for node in busy.nodes:
        program_install(busy, node)
        busy.daemons[node].add_option(f"--fence-program={PROGRAM}")
        restart_with(busy, node, "program")
    for node in busy.nodes:
        busy.activate(node)
    busy.load.progress_wait(busy.nodes)
    for node in busy.nodes:
        wait_until("the lockspace is left", lambda node=node: not node.run("ls", "/sys/kernel/dlm").strip())
    on_each(lambda node: node.shell("kill $(pidof dlm_controld); while pidof dlm_controld; do sleep 0.2; done"), busy.nodes)
    survivors_serve(busy, busy.nodes[0], lose_node_and_disk(busy, busy.nodes[0]))


@test
def sbd_does_not_reset(lab):
    """In maintenance mode, a node without Pacemaker loses its network. SBD lets it run, and it is reported as fenced."""
    sites = ManagedSites(lab)
    one, two = sites.nodes
    sites.property("maintenance-mode", "true")
    sites.crm_mon_wait("DISABLED")
    two.shell("kill $(pidof pacemakerd); while pidof pacemakerd; do sleep 1; done", seconds=CHANGE_SECONDS)
    sites.cluster.partition(two)
    wait_until("DLM gives its verdict", lambda: "is dead: its lock is free" in sites.daemons[one].log(), CHANGE_SECONDS)
    expect_lasting("node 2 runs and is awaited", lambda: two.alive() and sites.daemons[one].status()["silent_nodes"] == [2])
    status_wait(sites, one, "fencing has not worked")
    sites.load.progress_wait(sites.nodes)
    sites.kill(two)
    sites.confirm_dead(two)
    sites.good_wait()
    sites.acknowledged_check()
