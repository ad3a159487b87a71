# SPDX-License-Identifier: GPL-2.0-or-later
"""The measurements on three nodes: user-mode Linux, with corosync and DLM fencing. Each subject gets a new cluster."""

import pathlib
import random
import shutil
import signal
import tempfile
import time
from collections.abc import Callable, Iterator

from umlcluster.cluster import Cluster, on_each
from umlcluster.external.dlm import dlm_start
from umlcluster.fencing import PowerSwitch
from umlcluster.lab import wait_until
from umlcluster.load import WriterLoad

from .subjects import BareDisk, Managed, MdCluster

SUBJECTS = {"disk": BareDisk, "md": MdCluster, "mirrorlogd": Managed}
DISK_MIB, SPARSE_MIB = 256, 8192
WARM_SECONDS, RATE_SECONDS, REBUILD_SECONDS = 4, 6, 15
SAMPLE_SECONDS = 0.5  # a rebuild of the small disks takes a few seconds
AFTERMATH_SECONDS = 3  # in which a pause still counts, after a fault has been handled


class Run:
    def __init__(self, cluster: Cluster, subject: BareDisk):
        self.cluster, self.subject = cluster, subject
        self.load = WriterLoad(subject, random.Random(1))

    @property
    def alive(self) -> list:
        return [node for node in self.cluster.nodes if node.alive()]

    def writers_start(self) -> None:
        on_each(self.load.start, self.cluster.nodes)
        self.load.progress_wait(self.cluster.nodes)
        time.sleep(WARM_SECONDS)

    def write_rate(self) -> float:
        self.writers_start()
        before = self.load.total()
        time.sleep(RATE_SECONDS)
        return (self.load.total() - before) / RATE_SECONDS

    def rebuild_rates(self) -> tuple[float, float]:
        """Writes and rebuilt MiB per second, until the last look at which the rebuild was still running."""
        on_each(lambda node: self.subject.disk_mend(node, "leg1"), self.alive)
        self.subject.rebuild_start()
        samples = []
        while not samples or samples[-1][0] < samples[0][0] + REBUILD_SECONDS:
            if (mib := self.subject.rebuilt_mib()) is None:
                break
            samples.append((time.monotonic(), self.load.total(), mib))
            time.sleep(SAMPLE_SECONDS)
        seconds, writes, mib = (last - first for first, last in zip(samples[0], samples[-1]))
        return writes / seconds, mib / seconds

    def rebuild_finish(self) -> None:
        self.load.stop(self.alive)
        wait_until("the rebuild has ended", lambda: not self.subject.is_degraded(), poll_seconds=1)
        self.writers_start()

    def pause(self, fault: Callable[[], None]) -> float:
        """The longest wait of a write on any living node. `fault` returns when the cluster has handled it."""
        begin = time.time()
        fault()
        time.sleep(AFTERMATH_SECONDS)
        self.load.progress_wait(self.alive)
        return max(self.load.longest_wait(node, begin) for node in self.alive)

    def leg_dies(self) -> None:
        on_each(lambda node: self.subject.disk_break(node, "leg1"), self.alive)
        wait_until("the leg has failed", self.subject.is_degraded, poll_seconds=1)

    def node_dies(self, switch: PowerSwitch) -> None:
        self.cluster.nodes[-1].kill()
        wait_until("the node was fenced", lambda: switch.cuts)

    def daemons_die(self) -> None:
        daemons = [self.subject.daemons[node] for node in self.alive]
        on_each(lambda daemon: (daemon.kill(), daemon.start()), daemons)
        on_each(lambda daemon: daemon.ready_wait(), daemons)

    def daemon_reloads(self) -> None:
        self.subject.daemons[self.alive[0]].signal(signal.SIGHUP)


def _measure_sparse(name: str, run: Run, mdadm: pathlib.Path) -> Iterator[tuple[str, float]]:
    run.subject.start(mdadm)
    yield "sparse_nodes_writes", (in_sync := run.write_rate())
    if name == "disk":
        return
    run.leg_dies()
    time.sleep(AFTERMATH_SECONDS)
    writes, mib = run.rebuild_rates()
    yield "sparse_nodes_resync_share", writes / in_sync
    yield "sparse_nodes_resync", mib


def _measure(name: str, run: Run, mdadm: pathlib.Path, switch: PowerSwitch) -> Iterator[tuple[str, float]]:
    run.subject.disks_scramble()  # a rebuild of zeroes would write nothing
    run.subject.start(mdadm)
    yield "nodes_writes", (in_sync := run.write_rate())
    if name == "disk":
        return
    if name == "mirrorlogd":
        yield "reload_pause", run.pause(run.daemon_reloads)
    yield "leg_pause", run.pause(run.leg_dies)
    writes, mib = run.rebuild_rates()
    yield "nodes_resync_share", writes / in_sync
    yield "nodes_resync", mib
    run.rebuild_finish()
    yield "node_pause", run.pause(lambda: run.node_dies(switch))
    if name == "mirrorlogd":
        yield "restart_pause", run.pause(run.daemons_die)


def nodes_run(mdadm: pathlib.Path, build: pathlib.Path, work_dir: pathlib.Path, subjects: list[str], sparse: bool) -> Iterator[str]:
    """Yields lines like those of the guest's groups. Call it inside the sandbox."""
    for name in subjects:
        cluster = Cluster(tempfile.mkdtemp(dir=work_dir), leg_mib=SPARSE_MIB if sparse else DISK_MIB, build_dir=build)
        try:
            cluster.start()
            cluster.corosync_start()
            cluster.quorum_wait()
            switch = PowerSwitch(cluster)
            dlm_start(cluster, cluster.nodes)
            run = Run(cluster, SUBJECTS[name](cluster))
            for row, value in _measure_sparse(name, run, mdadm) if sparse else _measure(name, run, mdadm, switch):
                yield f"figure {row} {name} {value}"
        finally:
            cluster.close()
            shutil.rmtree(cluster.disk_dir)
