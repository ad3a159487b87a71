# SPDX-License-Identifier: GPL-2.0-or-later
"""The failover recipe of mirrorlog(7): XFS on a logical volume, under Pacemaker without DLM."""

import time

from umlcluster import debian, recipe
from umlcluster.checks import expect
from umlcluster.cluster import Cluster
from umlcluster.final_check import expect_sound_setup
from umlcluster.lab import Lab, needs, test, wait_until
from umlcluster.node import Node
from umlcluster.pacemaker import CHANGE_SECONDS

from .fencing_tests import lose_node_and_disk
from .shared_lvm_tests import LvmHosts, expect_refused, type_in

LEG_MIB = 320  # XFS needs 300
STORAGE = ("mirrorlogd", "data")
SERVING = (*STORAGE, "volume", "files")
DIGESTS = "md5sum /srv/data/*"


class FailoverHosts(LvmHosts):
    def __init__(self, lab: Lab) -> None:
        super().__init__(lab, leg_mib=LEG_MIB, writer=False)
        self.server_wait()
        expect_sound_setup(self)

    def disks_attach(self, node: Node) -> None:
        super().disks_attach(node)
        node.file_put("lvmlocal.conf", (debian.unpacked("lvm2") / "etc/lvm/lvmlocal.conf").read_text(encoding="utf-8"))
        settings = [line for line in recipe.commands(recipe.XFS)[0] if not line.startswith(("apt ", "systemctl "))]
        type_in(node, "cp /run/share/lvmlocal.conf /etc/lvm", "mount -t tmpfs none /srv", *settings)

    def configure(self, writer: bool) -> None:
        _, storage, volume, service = recipe.commands(recipe.XFS)
        self._mirror_create()
        self.apply(*self.fencing_commands(), *storage)
        type_in(self.nodes[0], *volume)
        # Before the resource agent runs, which may turn autoactivation off by itself.
        type_in(self.nodes[0], "vgchange --activate ay")
        expect("the volume has activated itself", has_volume(self.nodes[0]), False)
        self.apply(*service)

    def server_wait(self) -> Node:
        server: Node = wait_until("the file system is mounted",
                                  lambda: next((node for node in self.alive if self.all_run([node], SERVING)), None),
                                  CHANGE_SECONDS)
        return server


class TwoNodeCluster(Cluster):
    def corosync_conf(self) -> str:
        """As `pcs cluster setup` writes it for two nodes."""
        text: str = super().corosync_conf()
        return text.replace("quorum {", "quorum {\n\ttwo_node: 1")


class TwoFailoverHosts(FailoverHosts):
    node_count = 2
    cluster_arguments = {"kind": TwoNodeCluster}

    def fencing_commands(self) -> list[str]:
        return [*super().fencing_commands(), recipe.line("The cluster", "pcs stonith update")]


def has_volume(node: Node) -> bool:
    return "ha-files" in node.run("dmsetup", "ls").split()


def expect_no_second_mount(node: Node, server: Node) -> None:
    expect_refused(node, "lvchange --activate y ha/files", f"Cannot access VG ha with system ID {server.name}")
    expect_refused(node, "mount /dev/mapper/data /srv", "LVM2_member")
    type_in(node, "vgchange --activate y")
    expect(f"the volume is active on {node.name}", has_volume(node), False)


def file_add(node: Node) -> str:
    """Returns the digests of all files."""
    digests: str = node.shell(f"dd if=/dev/urandom of=$(mktemp -p /srv/data) bs=1M count=4; sync -f /srv/data; {DIGESTS}")
    return digests


def takeover_wait(hosts: FailoverHosts, victim: Node, since: float, digests: str) -> Node:
    hosts.fenced_wait(victim, since)
    server = hosts.server_wait()
    expect("the files", server.shell(DIGESTS), digests)
    hosts.lab.note(f"{server.name} took over in {time.time() - since:.0f} s")
    expect("fenced", {name for when, name in hosts.switch.cuts if when > since}, {victim.name})
    return server


def server_dies(hosts: FailoverHosts) -> None:
    """Leg 0 is lost with it. The node returns, and must leave the volume alone."""
    old = hosts.server_wait()
    expect_no_second_mount(hosts.others(old)[0], old)
    digests = file_add(old)
    new = takeover_wait(hosts, old, lose_node_and_disk(hosts, old), digests)
    expect("legs in sync", list(hosts.mirror.legs()), ["leg1"])
    expect("the dlm module is loaded", "dlm" in new.run("cat", "/proc/modules").split(), False)

    booted = time.time()
    hosts.start_again(old)
    hosts.running_wait([old], STORAGE)
    type_in(new, "crm_resource --wait")
    expect("the server after the return", hosts.server_wait().name, new.name)
    expect_no_second_mount(old, new)
    expect("fenced after the return", [name for when, name in hosts.switch.cuts if when > booted], [])


@test
@needs("lvm2")
def failover_recipe(lab: Lab) -> None:
    """Each of two nodes dies with XFS mounted, and then node 1 wins a partition. No data is lost, and no second mount succeeds."""
    hosts = TwoFailoverHosts(lab)
    for _ in hosts.nodes:
        server_dies(hosts)
    loser, digests, since = hosts.nodes[1], file_add(hosts.server_wait()), time.time()
    hosts.cluster.partition(loser)
    takeover_wait(hosts, loser, since, digests)


@test
@needs("lvm2")
def failover_three_nodes(lab: Lab) -> None:
    """A failover with two survivors, both of which may run the fence program."""
    server_dies(FailoverHosts(lab))
