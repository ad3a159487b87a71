# SPDX-License-Identifier: GPL-2.0-or-later
"""A running cluster with daemons, on which one case after the other creates its volumes and tables."""

import re

from .. import checks
from ..cluster import on_each
from ..daemon import daemons_start
from ..guest import BUILD
from ..lab import wait_until
from .dlm import GatedSwitch, dlm_start
from .expect import expect_equal
from .volume import VOLUME_BYTES, Volume

DISK_MIB = 64
TOKEN_MS = 3000


class Testbed:
    """chance: a random.Random for data, UUIDs and load. daemons: {node: its running Daemon}."""

    def __init__(self, cluster, daemons, chance):
        self.cluster = cluster
        self.nodes = cluster.nodes
        self.node = self.nodes[0]
        self.daemons = daemons
        self.chance = chance
        self.switch = None  # with DLM
        self._volumes = []
        self._allowed = []
        self.major = int(re.search(r"(\d+) device-mapper", self.alive[0].run("cat", "/proc/devices"))[1])

    @classmethod
    def boot(cls, lab, node_count=1, cluster_kind="corosync", fencing="none", options=()):
        cluster = lab.cluster(node_count, corosync=cluster_kind == "corosync", leg_mib=DISK_MIB, token_ms=TOKEN_MS)
        switch = None
        if fencing == "dlm":
            switch = GatedSwitch(cluster)
            dlm_start(cluster, cluster.nodes)
        options = [*options, *lab.options.daemon_option]
        daemons = daemons_start(cluster, cluster_kind=cluster_kind, fencing=fencing, options=options)
        testbed = cls(cluster, daemons, lab.chance)
        testbed.switch = switch
        return testbed

    @property
    def alive(self):
        return [node for node in self.nodes if node.alive()]

    # --- volumes --------------------------------------------------------------------------------------------------

    def new_uuid(self):
        """In the form that LVM uses."""
        return "LVM-" + self.chance.randbytes(32).hex()

    def scramble(self, volume):
        volume.write(self.chance.randbytes(volume.size_bytes))

    def add_volumes(self, *names, size_bytes=VOLUME_BYTES, uuid=None):
        """Creates volumes with random contents on all nodes. uuid: for a single volume that is not a multipath map."""
        first = len(self._volumes)
        volumes = [Volume(self.cluster, name, first + index, self.major, size_bytes, uuid) for index, name in enumerate(names)]
        for volume in volumes:
            self.scramble(volume)
        self._volumes += volumes
        on_each(lambda node: self.map_volumes(node, volumes), self.alive)
        return volumes

    def map_volumes(self, node, volumes=None):
        if volumes := volumes or self._volumes:
            node.run("dmsetup", "create", "--concise", ";".join(volume.concise() for volume in volumes))

    def remove_volumes(self):
        """Fails if the daemon keeps one of them open after the last table is gone."""
        if names := [volume.name for volume in reversed(self._volumes)]:
            on_each(lambda node: node.run("dmsetup", "remove", "--retry", *names), self.alive)
        self._volumes = []

    # --- daemons and nodes ----------------------------------------------------------------------------------------

    @staticmethod
    def start_ctl(node, *words):
        return node.start(f"{BUILD}/mirrorlogctl", *words)

    def log_status(self, node):
        """Of the only log."""
        [log] = self.daemons[node].status()["logs"]
        return log

    def status_wait(self, node, pattern):
        """Waits until the text of `mirrorlogctl status` matches."""
        text = ""

        def matches():
            nonlocal text
            text = self.start_ctl(node, "status").check(90)
            return re.search(pattern, text)

        try:
            wait_until(f"the status of {node.name} says {pattern!r}", matches, poll_seconds=0.2)
        except checks.CheckError as error:
            raise checks.CheckError(f"{error}; it says:\n{text}") from None

    def start_daemons(self, *nodes):
        for node in nodes:
            self.daemons[node].start()
        for node in nodes:
            self.daemons[node].ready_wait()

    def reboot(self, *nodes):
        """Brings dead nodes back, with the volumes of this case."""
        for node in nodes:
            node.boot()
        for node in nodes:
            node.boot_wait()
            self.cluster.heal(node)
        if self.cluster.corosync:
            self.cluster.corosync_start(*nodes)
            self.cluster.quorum_wait(self.alive)
        if self.switch:
            dlm_start(self.cluster, nodes)
        on_each(self.map_volumes, nodes)
        self.start_daemons(*nodes)

    # --- the end of a case ----------------------------------------------------------------------------------------

    def allow(self, pattern):
        """Kernel messages that this case causes."""
        self._allowed.append(pattern)

    def end_case(self):
        self.remove_volumes()
        checks.check_complaints(self.alive, "|".join(self._allowed))
        checks.check_daemons(self.daemons[node] for node in self.alive)
        if self.switch:
            expect_equal("nodes that were fenced unexpectedly", self.switch.cuts, [])
        self._allowed = []
        for node in self.alive:
            node.console_mark()
