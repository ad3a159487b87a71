# SPDX-License-Identifier: GPL-2.0-or-later
"""Leg failures on nodes that have no processor time to spare."""

import contextlib
import os
import subprocess
import time
from collections.abc import Iterator

from umlcluster.busy import Busy
from umlcluster.lab import Lab, exclusive, test
from umlcluster.node import PRIORITY_STEPS
from umlcluster.sandbox import start_with_priority

from .leg_tests import disk_fails, disk_returns
from .rounds import leg_choose, some

FAILURES = 5
FAILURES_PER_CLUSTER = 5  # so that some failures hit a mirror whose writes are not routed yet


@contextlib.contextmanager
def busy_host() -> Iterator[None]:
    """Runs an endless loop on each processor, with the priority of the nodes."""
    loops = [start_with_priority(["taskset", "--cpu-list", str(processor), "sh", "-c", "while :; do :; done"],
                                 PRIORITY_STEPS, os.environ, subprocess.DEVNULL) for processor in os.sched_getaffinity(0)]
    try:
        yield
    finally:
        for loop in loops:
            loop.kill()
            loop.wait()


def leg_fails_and_returns(busy: Busy) -> float:
    """Returns the longest wait of a write."""
    victims, (_, disk) = some(busy), leg_choose(busy)
    with busy_host():
        busy.load.progress_wait(busy.nodes)
        broken = time.time()
        disk_fails(busy, victims, disk)
        waited = max(busy.load.longest_wait(node, broken) for node in busy.nodes)
    disk_returns(busy, victims, disk)
    busy.check()
    return waited


@test
@exclusive
def leg_fails_under_saturation(lab: Lab) -> None:
    """Three nodes write without a pause, trace with -D and share their processors. All vote on each of --steps leg failures."""
    failures, waits = int(lab.options.steps or FAILURES), list[float]()
    while len(waits) < failures:
        busy = Busy(lab, think_ms=0)
        for _ in range(min(FAILURES_PER_CLUSTER, failures - len(waits))):
            lab.notes[:] = [f"failure {len(waits) + 1}"]
            waits.append(leg_fails_and_returns(busy))
            print(f"# failure {len(waits)}: writes waited {waits[-1]:.2f} s", flush=True)
        busy.end()
        busy.cluster.close()
    lab.notes[:] = [f"{failures} failures, writes waited {min(waits):.2f} to {max(waits):.2f} s"]
