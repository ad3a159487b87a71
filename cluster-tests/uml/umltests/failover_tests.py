# SPDX-License-Identifier: GPL-2.0-or-later
"""The failover recipe of mirrorlog(7): XFS on a mirror with one writer, under Pacemaker without DLM."""

import time

from umlcluster import debian, recipe
from umlcluster.busy import shared_test
from umlcluster.checks import expect
from umlcluster.cluster import Cluster
from umlcluster.failover import STANDING_BY, Failover, mount_count
from umlcluster.final_check import expect_sound_setup
from umlcluster.lab import Lab, needs, test, wait_until
from umlcluster.node import Node
from umlcluster.pacemaker import CHANGE_SECONDS

from .fencing_tests import lose_node_and_disk
from .shared_lvm_tests import LVM_CONF, expect_refused, type_in

STRANDED_SECONDS = 60  # the agent's default
SWITCH_FAILS = """sed 's/^reboot | off)/& exit 1/' /usr/sbin/fence_switch >/run/dead_switch; chmod +x /run/dead_switch
    mount -n --bind /run/dead_switch /usr/sbin/fence_switch"""

failover_test = shared_test(Failover)


def expect_no_second_mount(node: Node, server: Node) -> None:
    expect_refused(node, "mount /dev/mapper/data /mnt", "does not exist")
    expect_refused(node, "mirrorlogctl promote data", f"node {server.number}")


def expect_no_daemon(node: Node) -> None:
    expect(f"the exit status of `status` on {node.name}", node.start("mirrorlogctl", "status").wait(CHANGE_SECONDS), 3)


@failover_test
def failover_standby(hosts: Failover) -> None:
    """The guide's steps for work on a node move the service away, stop the daemon there, and bring the node back as a standby."""
    (standby,), (unstandby, wait) = recipe.commands("Working on a node")
    check = recipe.line("Checks for a monitoring system", "mirrorlogctl check")
    node, other = hosts.nodes
    if hosts.server_wait() is not node:
        hosts.move(node)
    hosts.apply(standby.removesuffix(" --wait"))
    type_in(node, "crm_resource --wait")
    expect_no_daemon(node)
    expect("the server", hosts.data_check().name, other.name)
    results = [each.start(*check.split()).wait(CHANGE_SECONDS) for each in hosts.nodes]
    expect("`check` in standby, and on the server", results, [1, 0])
    hosts.apply(unstandby.removesuffix(" --wait"))
    type_in(node, "crm_resource --wait", wait, check)
    expect_no_second_mount(node, other)
    expect("fenced", hosts.switch.cuts, [])


@failover_test
def failover_move(hosts: Failover) -> None:
    """The service moves there and back on request, and stays when the constraint is gone. A standby cannot mount."""
    for _ in hosts.nodes:
        old = hosts.server_wait()
        new, since = hosts.others(old)[0], time.time()
        expect_no_second_mount(new, old)
        hosts.move(new)
        hosts.pause_note(f"move to {new.name}", since)
    expect("fenced", hosts.switch.cuts, [])
    expect("an action has failed", "Failed Resource" in hosts.crm_mon(), False)


@failover_test
def failover_killed_daemon(hosts: Failover) -> None:
    """The daemon of the writer is killed, and then that of the standby. Both return in their roles, and nothing is restarted."""
    server = hosts.server_wait()
    mounts = [mount_count(node) for node in hosts.nodes]
    for node, role in (server, "writer"), (hosts.others(server)[0], "standby"):
        since = time.time()
        node.shell("kill -KILL $(cat /run/mirrorlogd.pid)")
        wait_until("the next daemon", hosts.daemons[node].running, CHANGE_SECONDS)
        expect(f"the role of {node.name}", hosts.mirror.good_wait(hosts.daemons[node])["role"], role)
        hosts.file_add()
        hosts.pause_note(f"daemon of the {role}", since)
    # Meanwhile the other node was degraded. A real failure would stay for the whole failure-timeout, which is longer.
    wait_until("crm_mon shows no failure", lambda: "Failed Resource" not in hosts.crm_mon(), 40)
    expect("the mounts", [mount_count(node) for node in hosts.nodes], mounts)
    expect("fenced", hosts.switch.cuts, [])


def mount_by_hand(hosts: Failover, writer: Node) -> None:
    (disable, mount), _ = recipe.commands("Working on the file system by hand")
    hosts.apply(disable.removesuffix(" --wait"))
    hosts.running_wait(hosts.nodes, STANDING_BY)
    type_in(writer, "crm_resource --wait", mount)


@failover_test
def failover_hand_work(hosts: Failover) -> None:
    """While the service is stopped, only the writer can mount and check the file system. The service then returns there."""
    _, (umount, enable) = recipe.commands("Working on the file system by hand")
    writer = hosts.server_wait()
    mount_by_hand(hosts, writer)
    expect_no_second_mount(hosts.others(writer)[0], writer)
    type_in(writer, umount, "xfs_repair /dev/mapper/data")
    hosts.apply(enable)
    expect("the server", hosts.data_check().name, writer.name)
    expect("fenced", hosts.switch.cuts, [])


@failover_test
def failover_hand_mount(hosts: Failover) -> None:
    """A mount by hand is forgotten. The service starts on the same node, or on another one after that node has been fenced."""
    enable = recipe.line("Working on the file system by hand", "pcs resource enable")
    old = hosts.server_wait()
    new = hosts.others(old)[0]
    mount_by_hand(hosts, old)
    hosts.apply(enable)
    expect("the server beside the forgotten mount", hosts.data_check().name, old.name)
    expect_no_second_mount(new, old)

    # The stop of ocf:heartbeat:Filesystem removes the first mount.
    mount_by_hand(hosts, old)
    since = time.time()
    hosts.move_request(new)
    hosts.apply(enable)
    hosts.takeover_wait("blocked move", old, since)
    hosts.constraint_clear()
    hosts.rejoin(old)


@failover_test
def failover_partition(hosts: Failover) -> None:
    """The writer loses a partition while it still reaches the disks. The standby takes over after the fencing."""
    loser = hosts.nodes[1]
    if hosts.server_wait() is not loser:
        hosts.move(loser)
    since = time.time()
    hosts.cluster.partition(loser)
    hosts.takeover_wait("partition", loser, since)
    hosts.rejoin(loser)


def site_is_lost(hosts: Failover) -> None:
    old = hosts.server_wait()
    hosts.dead_disks.add("leg0")
    new = hosts.takeover_wait("site lost", old, lose_node_and_disk(hosts, old))
    expect("legs in sync", list(hosts.mirror.legs()), ["leg1"])
    expect("the dlm module is loaded", "dlm" in new.run("cat", "/proc/modules").split(), False)
    hosts.file_add()
    hosts.rejoin(old)
    expect_no_second_mount(old, new)
    hosts.disk_return("leg0")


@failover_test
def failover_site_lost(hosts: Failover) -> None:
    """The writer dies together with a disk. The standby takes over unattended, and the node returns as a standby."""
    site_is_lost(hosts)


def controller(hosts: Failover) -> Node:
    """Pacemaker's DC."""
    node: Node = wait_until("a controller is elected", lambda: next(
        (node for node in hosts.alive if f"Current DC: {node.name} " in hosts.crm_mon()), None), CHANGE_SECONDS)
    return node


def is_fenced(status: dict, node: Node) -> bool:
    """A node is lost as soon as it has left corosync, and also silent until the fence program has ended."""
    return node.number in status.get("lost_nodes", []) and node.number not in status["silent_nodes"]


@failover_test
def failover_while_degraded(hosts: Failover) -> None:
    """A leg is out, and Pacemaker's controller dies, first as the writer and then as the standby. No change of role waits."""
    first = controller(hosts)
    second = hosts.others(first)[0]
    if hosts.server_wait() is not first:
        hosts.move(first)
    hosts.dead_disks.add("leg0")
    for node in hosts.nodes:
        hosts.mirror.disk_break(node, "leg0")
    hosts.crm_mon_wait("leg-out")
    since = time.time()
    first.kill()
    hosts.takeover_wait("crash", first, since)
    hosts.rejoin(first)

    hosts.move(first)
    expect("the controller", controller(hosts).name, second.name)
    hosts.crm_mon_wait("leg-out")
    second.kill()
    # A node that boots before the daemon's fence program has ended would be fenced again.
    wait_until("the daemon knows of the fencing", lambda: is_fenced(hosts.daemons[first].status() or {}, second), CHANGE_SECONDS, 1)
    hosts.rejoin(second)
    query = "cibadmin", "--query", "--xpath", "//lrm_rsc_op[@id='data_monitor_9000' and @rc-code='8']"
    wait_until("the writer's monitor has a successful result again", lambda: first.start(*query).wait(CHANGE_SECONDS) == 0, 60, 2)
    since = time.time()
    hosts.move(second)
    hosts.pause_note("move", since)
    hosts.disk_return("leg0")


@failover_test
def failover_power_cut(hosts: Failover) -> None:
    """Both nodes lose power, and a disk does not return. The service starts unattended."""
    since = time.time()
    hosts.cluster.power_cut()
    hosts.dead_disks.add("leg0")
    hosts.start_again(*hosts.nodes)
    hosts.data_check()
    hosts.pause_note("power cut", since)
    expect("legs in sync", list(hosts.mirror.legs()), ["leg1"])
    expect("fenced", hosts.switch.cuts, [])
    hosts.disk_return("leg0")


def boot_alone(hosts: Failover, node: Node) -> None:
    """After a power cut, only this node returns. It has no quorum, so Pacemaker does not start the daemon."""
    hosts.cluster.power_cut()
    node.boot()
    node.boot_wait()
    hosts.cluster.heal(node)
    hosts.cluster.corosync_start(node)
    hosts.pacemaker_start(node)
    hosts.crm_mon_wait("partition WITHOUT quorum")
    expect_no_daemon(node)


@failover_test
def failover_one_node_returns(hosts: Failover) -> None:
    """The writer stays off after a power cut, and the runbook starts the service on the other node, even without a fence device."""
    (lower_votes,), (confirm,), (confirm_dead,) = recipe.commands("After a power cut only one node returns")
    survivor, lost = hosts.nodes
    for has_switch in True, False:
        if hosts.server_wait() is not lost:
            hosts.move(lost)
        boot_alone(hosts, survivor)
        if not has_switch:
            type_in(survivor, SWITCH_FAILS)
        since = time.time()
        type_in(survivor, lower_votes)
        if not has_switch:
            hosts.crm_mon_wait("Failed Fencing Actions")
            expect("the lost node is unclean", "UNCLEAN" in hosts.crm_mon(), True)
            type_in(survivor, confirm.replace("pcs stonith confirm", "stonith_admin --confirm"))  # what pcs runs
            wait_until("the status lists the mirror", lambda: hosts.daemons[survivor].mirror_status("data"), CHANGE_SECONDS, 1)
            type_in(survivor, confirm_dead)
        expect("the server", hosts.data_check().name, survivor.name)
        hosts.lab.note(f"{'with' if has_switch else 'without'} a fence device, writes resumed after {time.time() - since:.0f} s")
        expect("fenced", {name for when, name in hosts.switch.cuts if when > since}, {lost.name} if has_switch else set())
        if not has_switch:
            type_in(survivor, "umount -n /usr/sbin/fence_switch")
        # A node that boots before the daemon's fence program has ended would be fenced again.
        hosts.good_wait()
        hosts.rejoin(lost)
        expect("the expected votes", "Expected votes:   2" in survivor.run("corosync-quorumtool", "-s"), True)


@failover_test
def failover_leg_hangs(hosts: Failover) -> None:
    """A leg hangs only on the writer. Pacemaker moves the service, but not before stranded_timeout, and both legs stay."""
    old, since = hosts.server_wait(), time.time()
    hosts.mirror.disk_hang(old, "leg1")
    # crm_mon goes on showing the degraded result that came before.
    wait_until("the monitor fails", lambda: "another node can serve data" in hosts.daemons[old].log(), CHANGE_SECONDS, 1)
    waited = time.time() - since
    hosts.lab.note(f"the monitor failed after {waited:.0f} s")
    expect("the monitor has failed early", waited < STRANDED_SECONDS, False)
    hosts.takeover_wait("hanging leg", old, since)
    expect("legs in sync", hosts.mirror.good_disks(), ["leg0", "leg1"])
    hosts.rejoin(old)


class ThreeNodes(Failover):
    node_count = 3
    cluster_arguments = {"kind": Cluster}


@test
def failover_three_nodes(lab: Lab) -> None:
    """The loss of a site with two survivors, both of which may run the fence program."""
    site_is_lost(hosts := ThreeNodes(lab))
    hosts.end()


class FormerRecipe(Failover):
    """As in the guide of release 0.7: a shared mirror, and a volume group with a system ID."""

    file_system = recipe.GFS2  # which creates a shared mirror
    serving = (*Failover.serving, "volume")

    def disks_attach(self, node: Node) -> None:
        super().disks_attach(node)
        node.file_put("lvmlocal.conf", (debian.unpacked("lvm2") / "etc/lvm/lvmlocal.conf").read_text(encoding="utf-8"))
        type_in(node, LVM_CONF, "cp /run/share/lvmlocal.conf /etc/lvm", recipe.FORMER_XFS_SETTING)

    def configure(self, writer: bool) -> None:
        self._mirror_create()
        self.apply(*self.fencing_commands(), *recipe.FORMER_XFS)
        self.running_wait(self.nodes, STANDING_BY)
        type_in(self.nodes[0], *recipe.FORMER_XFS_VOLUME)
        self.apply(*recipe.FORMER_XFS_SERVICE)


@test
@needs("lvm2")
def failover_from_former_recipe(lab: Lab) -> None:
    """The steps in NEWS give the recipe of release 0.7 one writer, and restart nothing. Then the service moves and fails over."""
    hosts = FormerRecipe(lab)
    old, since = hosts.server_wait(), time.time()
    new = hosts.others(old)[0]
    check = old.start("mirrorlogctl", "check-setup")
    expect("check-setup before the change", (check.wait(CHANGE_SECONDS), "unguarded-mount" in check.stdout()), (2, True))

    mounts = mount_count(old)
    (maintenance, demote, set_mode), change, (*refresh, resume) = recipe.change_to_one_writer()
    hosts.apply(maintenance)
    type_in(new, demote)
    type_in(old, set_mode)
    hosts.apply(*change)
    type_in(old, *refresh)
    expect("the promoted node", hosts.promoted_wait().name, old.name)
    hosts.apply(resume)
    type_in(old, "crm_resource --wait")
    expect("the server, and its mounts", (hosts.data_check().name, mount_count(old)), (old.name, mounts))
    hosts.pause_note("the change", since)
    expect("an action has failed", "Failed Resource" in hosts.crm_mon(), False)
    expect_sound_setup(hosts)
    expect_no_second_mount(new, old)

    hosts.move(new)
    since = time.time()
    new.kill()
    hosts.takeover_wait("crash", new, since)
    hosts.rejoin(new)
    hosts.end()
