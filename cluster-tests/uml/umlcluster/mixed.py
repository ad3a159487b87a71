# SPDX-License-Identifier: GPL-2.0-or-later
"""A cluster under load that starts with the previous release, and whose nodes are upgraded one by one."""

import filecmp
import os
import shutil
import signal
import time

from .busy import Busy
from .checks import CheckError
from .cluster import PROGRAMS, on_each
from .daemon import RUN_DIR
from .external.dlm import GatedSwitch, dlm_start
from .guest import BUILD
from .lab import wait_until
from .release import build_release
from .status_watch import PROGRAM as STATUS_WATCH
from .torn import check_torn, start_torn_writes
from .writer import PROGRAM as WRITER

# A node has both versions. BUILD, from where the harness runs all programs, becomes the node's own installation.
NEW = "/run/versions"
OLD = f"{NEW}/release"
PRIVATE_BUILD = f"""
mkdir {NEW}
mount -n --bind {BUILD} {NEW}
mount -n -t tmpfs none {BUILD}
cp {NEW}/{WRITER} {NEW}/{STATUS_WATCH} {BUILD}
"""


def release_dir(lab):
    """Builds the release; returns the directory of its programs."""
    directory = lab.directory("release")
    build_release(directory)
    return directory


class Mixed(Busy):
    """More than one node means DLM, with a fence device. The release creates the mirror."""

    def __init__(self, lab, node_count=3, **arguments):
        self._release = release_dir(lab)
        self.installed = {}  # OLD or NEW for each node; it survives a reboot
        self.switch = None
        super().__init__(lab, node_count, fencing="dlm" if node_count > 1 else "none", **arguments)

    def prepare(self, nodes):
        if not self.installed:
            programs = os.path.join(self.cluster.work_dir, "programs")
            if filecmp.cmp(f"{programs}/mirrorlogd", f"{self._release}/mirrorlogd", shallow=False):
                raise CheckError("the build under test is the release itself")
            shutil.copytree(self._release, os.path.join(programs, os.path.basename(OLD)))
            self.installed = dict.fromkeys(self.nodes, OLD)
            self.switch = None if self.alone else GatedSwitch(self.cluster)
        on_each(lambda node: node.shell(PRIVATE_BUILD), nodes)
        on_each(lambda node: self.install(node, self.installed[node]), nodes)
        if not self.alone:
            dlm_start(self.cluster, nodes)

    def install(self, node, version):
        """Replaces the files by renaming, as dpkg does. A running daemon is not affected."""
        node.shell("\n".join(f"cp {version}/{name} {BUILD}/new; mv {BUILD}/new {BUILD}/{name}" for name in PROGRAMS))
        self.installed[node] = version

    @staticmethod
    def runs(node, version):
        compare = f"cmp /proc/$(cat {RUN_DIR}.pid)/exe {version}/mirrorlogd"
        return node.start("sh", "-c", compare).wait(90) == 0

    def expect_versions(self, *versions):
        """One version for each node."""
        for node, version in zip(self.nodes, versions, strict=True):
            if not self.runs(node, version):
                raise CheckError(f"{node.name} does not run {version}/mirrorlogd")

    def _upgraded(self, node, how, since):
        wait_until(f"{node.name} runs the new daemon", lambda: self.runs(node, NEW))
        self.daemons[node].ready_wait()
        wait_until(f"{node.name} has taken over the mirror", lambda: " delay " in node.run("dmsetup", "table", self.mirror.name))
        self.mirror.status_wait(self.daemons[node], "the mirror is active", lambda status: status["active"])
        self.in_time(f"{how} of {node.name}", since)

    def upgrade_by_reload(self, node):
        self.install(node, NEW)
        since = time.time()
        self.daemons[node].signal(signal.SIGHUP)
        self._upgraded(node, "reload", since)

    def upgrade_by_restart(self, node):
        self.install(node, NEW)
        since = time.time()
        if (status := self.daemons[node].stop()) != 0:
            raise CheckError(f"{node.name}: the old daemon exited with status {status}")
        self.daemons[node].start()
        self._upgraded(node, "restart", since)

    def expect_fenced(self, *victims):
        """Exactly these nodes were fenced since the last call."""
        fenced = {name for _, name in self.switch.cuts}
        if fenced != {node.name for node in victims}:
            raise CheckError(f"fenced: {sorted(fenced)}, expected: {[node.name for node in victims]}")
        self.switch.cuts.clear()

    def lose(self, victim):
        """The node dies during a write. DLM fences it, and the others resync without an administrator."""
        self.good_wait()
        self.expect_fenced()
        (torn,) = start_torn_writes(self, [victim])
        check_torn(self, {torn}, lambda: self.kill(victim))
        wait_until(f"{victim.name} is fenced", lambda: self.switch.cuts)
        for node in self.alive:
            self.mirror.status_wait(self.daemons[node], f"{victim.name} is gone",
                                    lambda status: victim.number not in status["active_nodes"])  # fmt: skip
        self.check()
        self.expect_fenced(victim)
