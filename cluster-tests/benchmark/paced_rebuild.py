# SPDX-License-Identifier: GPL-2.0-or-later
"""An unlimited rebuild on three nodes that write at a fixed rate."""

import dataclasses
import itertools
import pathlib
import signal
import time
from collections.abc import Iterator

from umlcluster.cluster import on_each
from umlcluster.guest import SHARE
from umlcluster.lab import wait_until
from umlcluster.node import Command, Node
from umlcluster.sandbox import SetupError, command_run

from .machine import GUEST
from .subjects import REGION_KIB, DenseManaged, Managed, MdCluster, UnlimitedMdCluster

SUBJECTS = {"md": UnlimitedMdCluster, "mirrorlogd": DenseManaged}
MARK_SECONDS = 6  # in which the writers hit each chunk of either bitmap
SETTLE_SECONDS = 3
LIMIT_SECONDS = 300


@dataclasses.dataclass(frozen=True)
class Setup:
    delay_ms: int  # dm-delay rounds it up to the nodes' ticks of 10 ms
    writes_per_second: int  # on each node
    seconds: int


GROUPS = {"slow_nodes": Setup(delay_ms=10, writes_per_second=100, seconds=15),
          "fast_nodes": Setup(delay_ms=0, writes_per_second=200, seconds=8)}


def paced_build(nodes: list[Node]) -> None:
    for node in nodes:
        command_run("cc", "-O2", "-DSTART_BYTES=0", "-o", f"{node.share}/paced", str(GUEST / "paced.c"))


def rebuild_begin(subject: MdCluster | Managed) -> None:
    """The writers must be running."""
    subject.lose_leg()
    time.sleep(MARK_SECONDS)
    on_each(lambda node: subject.disk_mend(node, "leg1"), subject.cluster.nodes)
    subject.rebuild_start()
    wait_until("the rebuild has begun", subject.rebuilt_mib, poll_seconds=0.5)
    time.sleep(SETTLE_SECONDS)


def rebuild_speed(subject: MdCluster | Managed, seconds: int) -> float:
    """In MiB per second."""
    first_mib, begin = subject.rebuilt_mib(), time.monotonic()
    time.sleep(seconds)
    speed = (subject.rebuilt_mib() - first_mib) / (time.monotonic() - begin)
    if not subject.is_degraded():
        raise SetupError("the rebuild has ended before its measurement: the disks are too small for this host")
    return speed


def measure(group: str, subject: UnlimitedMdCluster | DenseManaged, mdadm: pathlib.Path) -> Iterator[tuple[str, float]]:
    setup, nodes, seeds = GROUPS[group], subject.cluster.nodes, itertools.count(1)

    def start_writers(seconds: int) -> list[Command]:
        numbers = setup.writes_per_second, subject.region_count * REGION_KIB // 1024, seconds
        return [node.start(f"{SHARE}/paced", subject.device, *map(str, numbers), str(next(seeds))) for node in nodes]

    paced_build(nodes)
    subject.delay_ms = setup.delay_ms
    subject.start(mdadm)
    writers = start_writers(LIMIT_SECONDS)
    rebuild_begin(subject)
    for writer in writers:
        writer.signal(signal.SIGTERM)

    writers = start_writers(setup.seconds)
    yield f"{group}_rebuild", rebuild_speed(subject, setup.seconds)
    yield f"{group}_rebuild_p99", max(float(writer.check(LIMIT_SECONDS).split()[1]) for writer in writers)
