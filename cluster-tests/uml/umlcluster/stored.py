# SPDX-License-Identifier: GPL-2.0-or-later
"""Nodes that run this release on the disks and node records of a fixture."""

import json
from pathlib import Path

from . import checks
from .cluster import on_each
from .daemon import RUN_DIR, Daemon
from .fixtures import DISK_MIB, RECORD_DIR, Fixture
from .guest import SHARE
from .lab import Lab
from .metadata import BLOCK_BYTES
from .mirror import Mirror


def check_incidents(daemon: Daemon, fixture: Fixture) -> None:
    """A daemon that has just started reports the incidents that the release has stored. It may add keys to them."""
    stored = json.loads(fixture.records(daemon.node).get("incidents", "[]"))
    reported = daemon.status()["incidents"]
    checks.expect("the number of incidents", len(reported), len(stored))
    checks.expect("the incidents", [{key: new.get(key) for key in old} for new, old in zip(reported, stored)], stored)


class Stored:
    """One boot serves many fixtures. One node alone has no corosync."""

    def __init__(self, lab: Lab, node_count: int = 1) -> None:
        self.cluster = lab.cluster(node_count, corosync=node_count > 1, leg_mib=DISK_MIB)
        self.nodes, self.node = self.cluster.nodes, self.cluster.nodes[0]
        options = [f"--state-dir={SHARE}/{RECORD_DIR}", *lab.options.daemon_option]
        self.daemons = {node: Daemon(node, "corosync" if node_count > 1 else "none", "none", options) for node in self.nodes}
        self.mirror = Mirror(self.cluster)
        self._writers = self.nodes
        self._content = bytearray()
        self._torn_blocks: list[int] = []
        on_each(self.mirror.disks_create, self.nodes)

    def load(self, fixture: Fixture) -> None:
        """New daemons get nothing but what the fixture has. No mirror may be active."""
        running = [daemon for daemon in self.daemons.values() if daemon.running()]
        on_each(lambda daemon: (daemon.stop(), daemon.node.run("rm", "-r", RUN_DIR)), running)
        fixture.restore(self.cluster)
        self.mirror = Mirror(self.cluster, fixture.facts.name)
        self._writers = self.nodes if fixture.facts.is_shared else self.nodes[-1:]
        self._content, self._torn_blocks = bytearray(fixture.files["content"]), fixture.facts.torn_blocks
        for daemon in self.daemons.values():
            daemon.start()
        for daemon in self.daemons.values():
            daemon.ready_wait()

    def tell(self, command: str, *words: str) -> str:
        """Runs a command for the mirror. A word may be the name of a disk."""
        disks = {disk: self.mirror.disk_device(disk) for disk in self.cluster.disk_names}
        return str(self.mirror.tell(self.node, *command.split(), self.mirror.name, *(disks.get(word, word) for word in words)))

    def good_wait(self) -> None:
        for daemon in self.daemons.values():
            self.mirror.good_wait(daemon, 60)

    def write(self) -> None:
        """Each node writes a block of its own. If the mirror has one writer, that must be the last node."""
        for node in self._writers:
            text, start = f"{node.name} of this release", node.number * BLOCK_BYTES
            node.shell(f"echo -n {text} | dd of={self.mirror.device} bs={BLOCK_BYTES} seek={node.number} conv=sync oflag=direct")
            self._content[start : start + BLOCK_BYTES] = text.encode().ljust(BLOCK_BYTES, b"\0")

    def check_content(self) -> None:
        """The mirror has all acknowledged writes of the release, and those of write()."""
        node = self.nodes[-1]
        node.run("dd", f"if={self.mirror.device}", f"of={SHARE}/content", "bs=1M", "iflag=direct")
        found = Path(node.share, "content").read_bytes()
        checks.expect("the size of the mirror", len(found), len(self._content))
        wrong = {start // BLOCK_BYTES for start in range(0, len(found), BLOCK_BYTES)
                 if found[start : start + BLOCK_BYTES] != self._content[start : start + BLOCK_BYTES]}
        checks.expect("blocks with other data", sorted(wrong.difference(self._torn_blocks)), [])

    def end(self) -> None:
        """All legs become good, equal and clean, with all data. The mirror is inactive afterwards."""
        self.good_wait()
        self.check_content()
        self.mirror.deactivate(*self.nodes)
        checks.check_legs_equal(self.mirror)
        checks.check_all_clean(self.mirror)
        checks.check_daemons(self.daemons.values())
