# SPDX-License-Identifier: GPL-2.0-or-later
"""The request for stable pages (hazard K27). `cluster-tests/bench scsi_errors` tests its effect on disks that need them."""

from umlcluster.busy import Busy
from umlcluster.external.expect import expect_equal
from umlcluster.lab import Lab, test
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
