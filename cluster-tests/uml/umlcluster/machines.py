# SPDX-License-Identifier: GPL-2.0-or-later
"""Machines that share a mirror's disks, and whose node IDs, machine IDs and node lists a test changes."""

import shutil
import signal
import uuid

from . import metadata, recipe, transport
from .checks import check_daemons, expect
from .cluster import COROSYNC_CONF, COROSYNC_NODE, COROSYNC_PRELOAD, NETWORK, TOKEN_IDLE_ROUNDS, on_each
from .daemon import Daemon
from .external.dlm import AGENT
from .external.expect import expect_failure
from .fencing import PowerSwitch
from .guest import BUILD
from .lab import Lab, wait_until
from .mirror import Mirror
from .node import Node

CTL = f"{BUILD}/mirrorlogctl"
FENCE_DIR = "/etc/mirrorlogd/fence"
STATE_DIR = "/run/share/state"  # survives a reboot
OPTIONS = ["--fence-program=/run/share/fence-agent", f"--state-dir={STATE_DIR}"]
DELAY_SECONDS = 10


def quote(node: Node, command: str, output: str, words: str) -> None:
    """Prints what an administrator has seen, which must include these words."""
    print(f"{node.name}# mirrorlogctl {command}\n{output}", end="", flush=True)
    expect(f"{output!r} has {words!r}", words in " ".join(output.split()), True)


class Machines:
    """The first `members` form a cluster with fence files, and have the mirror active. With none, each has --cluster=none."""

    def __init__(self, lab: Lab, count: int, members: int, disk_share: float = 1) -> None:
        self.cluster = lab.cluster(count, corosync=False, leg_mib=16)
        self.nodes: list[Node] = self.cluster.nodes
        self.listed = {node.number: node for node in self.nodes[:members]}  # by node ID
        self.switch = PowerSwitch(self.cluster)
        self.daemons = {node: Daemon(node, "corosync", "program", OPTIONS) if members else Daemon(node, "none", "none")
                        for node in self.nodes}
        self.mirror = Mirror(self.cluster, disk_share=disk_share)
        self._written = ""
        on_each(self._install, self.nodes)
        self.mirror.create(self.nodes[0], "--assume-clean", "--nodes", "4")
        self.join(*self.listed.values())
        self.mirror.activate(*self.listed.values())

    @staticmethod
    def _install(node: Node) -> None:
        node.make_etc_writable()
        shutil.copy2(AGENT, node.share)
        shutil.copy2(f"{recipe.ROOT}/contrib/fence/fence-agent", node.share)

    def boot(self, node: Node) -> None:
        node.boot()
        node.boot_wait()
        self._install(node)
        self.mirror.disks_create(node)

    @staticmethod
    def set_machine_id(node: Node, like: Node | None = None) -> None:
        """Until its next boot."""
        node.shell(f"echo {like.run('cat', '/etc/machine-id').strip() if like else uuid.uuid4().hex} >/etc/machine-id")

    # --- the cluster ---

    def put_fence_files(self, node: Node) -> None:
        files = (f"printf 'agent=/run/share/fence_switch\\nport={each.name}\\n' >{FENCE_DIR}/{each.name}"
                 for each in self.listed.values())
        node.shell("\n".join([f"rm -rf {FENCE_DIR}; mkdir -p {FENCE_DIR}", *files]))

    def put_node_list(self, node: Node) -> None:
        entries = "".join(COROSYNC_NODE.format(number=number, name=each.name, address=each.address)
                          for number, each in self.listed.items())
        text = COROSYNC_CONF.format(token_ms=self.cluster.token_ms, idle_rounds=TOKEN_IDLE_ROUNDS, network=NETWORK, nodes=entries,
                                    transport=transport.totem_lines())
        quorum = f"quorum {{\n\ttwo_node: {int(len(self.listed) == 2)}\n\twait_for_all: 0"
        node.file_put("corosync.conf", text.replace("quorum {", quorum))
        node.run("cp", "/run/share/corosync.conf", "/etc/corosync")

    def reload_node_list(self, *nodes: Node) -> None:
        def is_read() -> bool:
            return all({each["node"] for each in self.daemons[node].status()["node_list"]} == set(self.listed) for node in nodes)

        on_each(self.put_node_list, nodes)
        nodes[0].run("corosync-cfgtool", "-R")
        wait_until("the daemons have the node list", is_read, poll_seconds=0.5)

    def start_corosync(self, node: Node) -> None:
        self.put_node_list(node)
        self.cluster.corosync[node] = node.start("env", COROSYNC_PRELOAD, "corosync", "-f")

    def stop_corosync(self, node: Node) -> None:
        self.cluster.corosync[node].signal(signal.SIGTERM)
        self.cluster.corosync[node].wait(90)

    def start_daemons(self, *nodes: Node) -> None:
        for node in nodes:
            self.daemons[node].start()
        for node in nodes:
            self.daemons[node].ready_wait()

    def join(self, *nodes: Node) -> None:
        on_each(self.put_fence_files, nodes)
        on_each(self.start_corosync, nodes)
        wait_until("all have joined", lambda: all(self.cluster.quorum_members(node) == sorted(self.listed) for node in nodes))
        self.start_daemons(*nodes)

    def leave(self, node: Node) -> None:
        self.daemons[node].stop()
        self.stop_corosync(node)

    # --- the mirror ---

    def set_start_after(self, node: Node) -> None:
        self.mirror.tell(node, "set", "data", "--start-after", f"{DELAY_SECONDS}s")
        self.safe_start_wait(node)

    def safe_start_wait(self, node: Node) -> None:
        self.mirror.status_wait(self.daemons[node], "a safe start is possible", lambda status: status["safe_start"]["possible"], 60)

    def write(self, node: Node) -> None:
        self._written = uuid.uuid4().hex
        node.shell(f"echo {self._written} | dd of={self.mirror.device} bs=4k conv=sync,fsync oflag=direct")

    def expect_last_write(self, node: Node) -> None:
        block = node.run("dd", f"if={self.mirror.device}", "bs=4k", "count=1", "iflag=direct")
        expect(f"the data on {node.name}", block[: len(self._written)], self._written)

    def is_recovered(self, node_id: int) -> bool:
        _, slots = metadata.areas_read(self.cluster.disk_path("leg0"))
        return any(slot.adopted[node_id - 1] == slots[node_id - 1].life for slot in slots)

    def expect_healthy(self, *nodes: Node) -> None:
        for node in nodes:
            self.mirror.good_wait(self.daemons[node], 60)
            self.expect_last_write(node)
        expect("regions that differ", self.mirror.differing_regions(), set())
        check_daemons(self.daemons[node] for node in nodes)

    # --- messages ---

    def succeeds(self, node: Node, command: str, words: str) -> None:
        quote(node, command, node.shell(f"{CTL} {command} 2>&1"), words)

    def fails(self, node: Node, command: str, words: str) -> None:
        quote(node, command, expect_failure(node.start(CTL, *command.split())), words)

    def status_wait(self, node: Node, words: str) -> None:
        try:
            wait_until(f"{node.name} says {words!r}", lambda: words in str(self.daemons[node].status()), poll_seconds=0.5)
        finally:
            self.succeeds(node, "status", "")
