# SPDX-License-Identifier: GPL-2.0-or-later
"""The request for stable pages (hazard K27). `cluster-tests/bench scsi_errors` tests its effect on disks that need them."""

import signal
from collections.abc import Callable

from umlcluster.busy import Busy
from umlcluster.external.expect import expect_equal
from umlcluster.lab import Lab, test, wait_until
from umlcluster.node import Node

from .leg_tests import device_sysfs, leg_state_wait


def _flag(node: Node, name: str) -> str:
    return node.run("cat", f"{device_sysfs(node, name)}/queue/stable_writes").strip()


def _expect_flags(busy: Busy, when: str) -> None:
    for node in busy.nodes:
        flags = [_flag(node, name) for name in ("disk-leg0", "data", busy.load.devices[node])]
        expect_equal(f"{node.name}, {when}: stable_writes of a disk, the mirror and a volume", flags, ["0", "1", "1"])


@test
def stable_pages(lab: Lab) -> None:
    """On each node, the mirror and a volume on it ask for stable pages before any disk does, and through leg changes."""
    busy = Busy(lab, node_count=2, leg_mib=8, think_ms=200)
    mirror, (first, second) = busy.mirror, busy.nodes
    _expect_flags(busy, "activated")
    mirror.tell(first, "fail", "data", "1")
    leg_state_wait(busy, 1, "out")
    _expect_flags(busy, "degraded")
    mirror.tell(second, "replace", "data", "1", mirror.disk_device("spare"), "--wipe")
    leg_state_wait(busy, 1, "good")
    _expect_flags(busy, "rebuilt")
    busy.end()


def _reload_by(node: Node, action: Callable[[], object]) -> None:
    """Returns when the mirror has a new table, which restores `rotational` like every other queue limit."""
    path = f"{device_sysfs(node, 'data')}/queue/rotational"
    usual = node.run("cat", path)
    node.shell(f"echo {1 - int(usual)} >{path}")
    action()
    wait_until("the mirror has a new table", lambda: node.run("cat", path) == usual)


@test
def stable_pages_stay_cleared(lab: Lab) -> None:
    """A cleared flag survives each kind of reload. It is set by an activation, and on the devices of a release without it."""
    busy = Busy(lab, node_count=1, leg_mib=8, think_ms=200)
    mirror, node = busy.mirror, busy.nodes[0]
    daemon = busy.daemons[node]

    def clear(*names: str) -> None:
        for name in names:
            node.shell(f"echo 0 >{device_sysfs(node, name)}/queue/stable_writes")

    def restart() -> None:
        daemon.kill()
        daemon.start()

    def replace() -> None:
        mirror.tell(node, "fail", "data", "1")
        mirror.tell(node, "replace", "data", "1", mirror.disk_device("spare"), "--wipe")

    clear("data")
    for what, action in ("a reload", lambda: daemon.signal(signal.SIGHUP)), ("a restart", restart), ("a leg change", replace):
        _reload_by(node, action)
        busy.good_wait()
        wait_until(f"the flag is clear after {what}", lambda: _flag(node, "data") == "0")

    busy.deactivate(node)
    busy.activate(node)
    expect_equal("the flag after an activation", _flag(node, "data"), "1")
    clear("data", "data:read", "data:logged", "data:anchor")
    _reload_by(node, restart)
    busy.good_wait()
    expect_equal("the flag after an upgrade", _flag(node, "data"), "1")
    busy.end()
