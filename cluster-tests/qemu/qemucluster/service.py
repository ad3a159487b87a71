# SPDX-License-Identifier: GPL-2.0-or-later
"""The installed mirrorlogd.service of a node."""

from umlcluster.cluster import on_each
from umlcluster.daemon import Daemon

from .node import COMMAND_SECONDS, Journal
from .wait import state_wait


class Service(Daemon):
    """It has the default options, unless a scenario changes /etc/default/mirrorlogd."""

    def __init__(self, node):
        super().__init__(node)
        self._journal = Journal(node, "mirrorlogd")
        self.expected_restarts = 0

    def systemctl(self, *words):
        return self.node.run("systemctl", *words, "mirrorlogd").strip()

    def start(self):
        self.systemctl("start")

    def stop(self, seconds=COMMAND_SECONDS):
        self.node.run("systemctl", "stop", "mirrorlogd", seconds=seconds)

    def signal(self, signum):
        self.systemctl("kill", "--kill-who=main", f"--signal={int(signum)}")

    def kill(self):
        self.systemctl("kill", "--kill-who=main", "--signal=KILL")

    def status(self, seconds=COMMAND_SECONDS):
        return super().status(seconds)

    def ready_wait(self, seconds=None):
        """Waits until the daemon has quorum and has joined its lockspace."""
        state_wait(f"{self.node.name}: mirrorlogd has quorum", self.status, lambda status: status and status["quorate"])
        state_wait(f"{self.node.name}: mirrorlogd has joined its lockspace", lambda: self.node.run("ls", "/sys/class/misc"),
                   lambda names: "dlm_mirrorlogd" in names.split())  # fmt: skip

    def running(self):
        return self.systemctl("show", "--property=ActiveState", "--value") == "active"

    def log(self):
        return self._journal.stderr()

    def faults(self):
        """Includes a crash or a watchdog timeout, which systemd would hide by starting the daemon again."""
        restarts = self.systemctl("show", "--property=NRestarts", "--value")
        is_expected = int(restarts) == self.expected_restarts
        return super().faults() + ([] if is_expected else [f"systemd has restarted it {restarts} times"])


def services_start(cluster):
    """Starts the daemon on all nodes, waits until they are ready, and returns them by node."""
    services = {node: Service(node) for node in cluster.nodes}
    on_each(Service.start, services.values())
    on_each(Service.ready_wait, services.values())
    return services
