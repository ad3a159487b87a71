# SPDX-License-Identifier: GPL-2.0-or-later
"""Nodes are added, replaced, retired, renumbered and cloned, and other hosts get the disks."""

from umlcluster.checks import expect
from umlcluster.cluster import on_each
from umlcluster.lab import Lab, test, wait_until
from umlcluster.machines import FENCE_DIR, STATE_DIR, Machines
from umlcluster.node import Node

from .fencing_tests import expect_lasting
from .setup_tests import expect_findings


def add_node(machines: Machines, new: Node) -> None:
    others = [node for node in machines.listed.values() if node != new]
    machines.listed[new.number] = new
    on_each(machines.put_fence_files, others)
    machines.reload_node_list(*others)
    machines.join(new)
    machines.mirror.activate(new)
    machines.expect_last_write(new)
    machines.write(new)
    machines.safe_start_wait(new)
    on_each(expect_findings, machines.listed.values())


def unlist_node(machines: Machines, old: Node) -> None:
    del machines.listed[old.number]
    on_each(machines.put_fence_files, machines.listed.values())
    machines.reload_node_list(*machines.listed.values())
    on_each(expect_findings, machines.listed.values())


def grow_before_rescan(machines: Machines, node: Node, late: Node) -> None:
    def size(where: Node) -> int:
        return int(where.run("blockdev", "--getsize64", machines.mirror.device))

    before = size(late)
    machines.mirror.disks_grow([node])
    machines.succeeds(node, "grow data --force", f"node {late.number}")
    machines.mirror.disks_grow([late])
    wait_until("both nodes have the new size", lambda: size(late) == size(node) > before, poll_seconds=1)


@test
def node_procedures(lab: Lab) -> None:
    """The guide adds, replaces and retires a node without Pacemaker, and the safe start still works. grow names a late node."""
    machines = Machines(lab, 3, members=2, disk_share=0.75)
    mirror, (first, second, third) = machines.mirror, machines.nodes
    machines.set_start_after(first)
    machines.write(first)
    grow_before_rescan(machines, first, second)
    mirror.disks_grow([third])

    # check-setup finds each step that was left out.
    machines.listed[3] = third
    machines.reload_node_list(first)
    expect_findings(first, "node-list:2", "unfenced-node:node3", "start-after:data")
    add_node(machines, third)

    third.kill()
    wait_until("the slot of node 3 is recovered", lambda: machines.is_recovered(3), poll_seconds=0.5)
    machines.expect_healthy(first, second)
    unlist_node(machines, third)
    machines.boot(third)
    machines.set_machine_id(third)
    third.run("rm", "-r", STATE_DIR)
    machines.switch.cuts.clear()
    add_node(machines, third)

    mirror.deactivate(third)
    machines.leave(third)
    unlist_node(machines, third)
    machines.expect_healthy(first, second)
    mirror.deactivate(first, second)
    on_each(lambda node: mirror.disk_break(node, "leg0"), [first, second])
    machines.succeeds(first, "activate data", "Nothing is lost")
    machines.expect_last_write(first)
    expect("fenced", machines.switch.cuts, [])


def renumber(machines: Machines, node_id: int) -> None:
    """Of the second node, whose daemon keeps running."""
    first, second = machines.nodes
    machines.stop_corosync(second)
    machines.listed = {1: first}
    machines.reload_node_list(first)
    machines.listed[node_id] = second
    machines.reload_node_list(first)
    machines.start_corosync(second)


@test
def changed_ids(lab: Lab) -> None:
    """The machine ID and node ID change under an active mirror. Each change is named, and the advice works."""
    machines = Machines(lab, 2, members=2)
    mirror, (first, second) = machines.mirror, machines.nodes
    daemon = machines.daemons[second]
    on_each(lambda node: node.shell(f"rm {FENCE_DIR}/node{3 - node.number}"), machines.nodes)

    machines.set_machine_id(second, like=first)
    daemon.stop()
    machines.start_daemons(second)
    machines.write(second)
    expect("the change is logged", "the machine ID has changed" in daemon.log(), True)

    renumber(machines, 5)
    machines.status_wait(second, "the node ID has changed from 2 to 5")
    machines.status_wait(first, "node 2 is not in corosync")
    daemon.stop()
    daemon.start()
    machines.status_wait(second, "the node ID has changed from 2 to 5")
    machines.write(second)
    mirror.deactivate(second)
    daemon.stop()
    machines.start_daemons(second)
    machines.fails(second, "activate data", "created for nodes 1 to 4, and this is node 5")
    machines.expect_healthy(first)
    on_each(machines.put_fence_files, machines.nodes)
    expect_findings(first, "node-id:node2", "machine-id:5")

    machines.set_machine_id(second)
    renumber(machines, 3)
    machines.status_wait(second, "the node ID has changed from 5 to 3")
    daemon.stop()
    machines.start_daemons(second)
    mirror.activate(second)
    machines.expect_healthy(first, second)
    expect_findings(first)
    expect("a disk was blamed", "lacks acknowledged writes" in daemon.log(), False)


def second_cluster(machines: Machines) -> None:
    first, second, stranger = machines.nodes
    machines.mirror.deactivate(first)
    owners, machines.listed = machines.listed, {1: stranger}
    machines.join(stranger)
    machines.fails(stranger, "activate data", "writes to the disks as node 2")
    machines.write(second)
    machines.expect_healthy(second)

    machines.mirror.deactivate(second)
    machines.mirror.activate(stranger)
    machines.expect_last_write(stranger)
    machines.fails(second, "activate data", "writes to the disks as node 1")
    machines.write(stranger)
    machines.mirror.deactivate(stranger)
    machines.leave(stranger)
    machines.listed = owners
    machines.mirror.activate(first, second)
    machines.expect_healthy(first, second)


def usurp(machines: Machines, refusal: str) -> None:
    """Node 2 is cut off and cannot be fenced. The third machine joins with its name, address and node ID."""
    first, old, new = machines.nodes
    on_each(lambda node: node.run("rm", "-r", FENCE_DIR), [first, old])
    machines.cluster.partition(old)
    machines.status_wait(first, "may still be writing")
    new.shell(f"hostname {old.name}; ip address flush dev eth0; ip address add {old.address}/24 dev eth0")
    first.run("ip", "neighbour", "flush", "all")
    machines.join(new)
    machines.put_fence_files(first)
    expect_lasting("the slot of the running node stays", lambda: not machines.is_recovered(2))
    machines.write(old)
    machines.fails(first, "confirm-dead 2", "--force")
    machines.fails(new, "activate data", refusal)


def end_usurped(machines: Machines) -> None:
    first, old, new = machines.nodes
    old.kill()
    machines.succeeds(first, "confirm-dead 2", "")
    machines.mirror.activate(new)
    machines.expect_healthy(first, new)
    expect("fenced", machines.switch.cuts, [])


@test
def foreign_writers(lab: Lab) -> None:
    """Two clusters use the mirror only in turn. A new machine with the ID of a running node does not end that node's slot."""
    machines = Machines(lab, 3, members=2)
    second_cluster(machines)
    usurp(machines, "machine ID")
    machines.status_wait(machines.nodes[0], "another machine")
    end_usurped(machines)


@test
def second_boot(lab: Lab) -> None:
    """A copy of a running node boots and joins. The heartbeats of the original refute that proof of its death."""
    machines = Machines(lab, 3, members=2)
    first, old, new = machines.nodes
    machines.set_machine_id(new, like=old)
    usurp(machines, "another host writes heartbeats")
    machines.status_wait(first, "a clone with the same machine ID")
    end_usurped(machines)
