# SPDX-License-Identifier: GPL-2.0-or-later
"""A cluster of the previous release is upgraded while Pacemaker manages it."""

import os
import pathlib
import shutil
import time

from umlcluster import checks, recipe
from umlcluster.busy import DISK_BROKEN
from umlcluster.cluster import on_each
from umlcluster.lab import Lab, test, wait_until
from umlcluster.mixed import release_dir
from umlcluster.node import Node
from umlcluster.pacemaker import CHANGE_SECONDS
from umlcluster.release import PREVIOUS_COMMIT, PREVIOUS_VERSION, ROOT
from umlcluster.sandbox import command_run

from .leg_tests import leg_state_wait
from .pacemaker_tests import FAILOVER_SECONDS, UnderLoad
from .spread_read_tests import spread_wait

AGENTS = ("daemon", "mirror")
AGENT_DIR = "/usr/lib/ocf/resource.d/mirrorlog"
INSTALLED = " ".join(["$(realpath $(which mirrorlogd mirrorlogctl))", *(f"{AGENT_DIR}/{name}" for name in AGENTS)])


class Outdated(UnderLoad):
    """The programs and agents of the previous release cover the installed ones. The resources still form a single group."""

    storage_commands = recipe.FORMER_GFS2

    def __init__(self, lab: Lab) -> None:
        self._release = release_dir(lab)
        for name in AGENTS:
            agent = pathlib.Path(self._release, name)
            agent.write_text(command_run("git", "-C", ROOT, "show", f"{PREVIOUS_COMMIT}:contrib/ocf/{name}"), encoding="utf-8")
            agent.chmod(0o755)
        super().__init__(lab)

    def disks_attach(self, node: Node) -> None:
        super().disks_attach(node)
        shutil.copytree(self._release, os.path.join(node.share, "release"))
        node.shell(f"for file in {INSTALLED}; do mount -n --bind /run/share/release/${{file##*/}} $file; done")

    def version(self, node: Node) -> object:
        return (self.daemons[node].status() or {}).get("version")

    def upgrade(self, node: Node) -> None:
        """As the package does."""
        checks.expect(f"the release of {node.name}", self.version(node), PREVIOUS_VERSION)
        since = time.time()
        node.shell(f"umount -n --lazy {INSTALLED}; kill -HUP $(cat /run/mirrorlogd.pid)")
        wait_until(f"{node.name} runs the new daemon", lambda: self.version(node) not in (None, PREVIOUS_VERSION), CHANGE_SECONDS)
        self.mirror.activate(node)  # it returns when the new daemon has taken over
        self.in_time(f"the upgrade of {node.name}", since, FAILOVER_SECONDS)
        self.acknowledged_check()


@test
def release_pacemaker(lab: Lab) -> None:
    """Under load, two nodes are upgraded with spread reads, and the last while the source is out. No resource is restarted."""
    managed = Outdated(lab)
    *others, last = managed.nodes
    runs = [managed.load.runs[node] for node in managed.nodes]
    managed.good_wait()
    last.run("mirrorlogctl", "set", "data", "--spread-reads", "on")
    for upgraded in others:
        on_each(lambda node: spread_wait(managed, node), managed.nodes)
        managed.upgrade(upgraded)
    on_each(lambda node: spread_wait(managed, node), managed.nodes)

    managed.allowed = DISK_BROKEN
    on_each(lambda node: managed.mirror.disk_break(node, "leg0"), managed.nodes)
    leg_state_wait(managed, 0, "out")
    managed.upgrade(last)
    on_each(lambda node: managed.mirror.disk_mend(node, "leg0"), managed.nodes)
    managed.mirror.tell(last, "re-add", "data", "0")
    managed.good_wait()
    on_each(lambda node: spread_wait(managed, node), managed.nodes)

    checks.expect("the runs of the writers", [managed.load.runs[node] for node in managed.nodes], runs)
    checks.expect("a resource has failed", "Failed Resource" in managed.crm_mon(), False)
    managed.end()
