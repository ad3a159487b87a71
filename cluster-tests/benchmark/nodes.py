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
from umlcluster.external.dlm import GatedSwitch, dlm_start
from umlcluster.fencing import PowerSwitch
from umlcluster.guest import SHARE
from umlcluster.lab import wait_until
from umlcluster.load import PROGRESS_SECONDS, WriterLoad
from umlcluster.node import Command

from . import paced_rebuild
from .subjects import BareDisk, DenseManaged, External, Managed, MdCluster

SUBJECTS = {"disk": BareDisk, "md": MdCluster, "mirrorlogd": Managed}
OTHER_SUBJECTS = {"sparse_nodes": {"md": MdCluster, "mirrorlogd": DenseManaged},
                  **dict.fromkeys(("external_nodes", "absent_nodes", "light_nodes"), {"mirrorlogd": External, "other": External}),
                  **dict.fromkeys(paced_rebuild.GROUPS, paced_rebuild.SUBJECTS)}
DISK_MIB, SPARSE_MIB = 256, 8192
WARM_SECONDS, RATE_SECONDS = 4, 4
REBUILD_SECONDS = 10  # for which the rebuild of a large leg is timed
POLL_SECONDS = 0.2
ABSENT_SECONDS = 20  # for which a daemon is stopped, or fencing is withheld
AFTERMATH_SECONDS = 2  # in which a pause still counts, after a fault has been handled
LIGHT_RATE, LIGHT_MIB, LIGHT_SECONDS = 20, 256, 12  # of a light writer; it outlasts corosync's new ring


class Run:
    def __init__(self, cluster: Cluster, subject: BareDisk):
        self.cluster, self.subject = cluster, subject
        self.load = WriterLoad(subject, random.Random(1))

    @property
    def alive(self) -> list:
        return [node for node in self.cluster.nodes if node.alive()]

    def write_rate(self) -> float:
        on_each(self.load.start, self.cluster.nodes)
        self.load.progress_wait(self.cluster.nodes)
        time.sleep(WARM_SECONDS)
        begin, before = time.monotonic(), self.load.total()
        time.sleep(RATE_SECONDS)
        return (self.load.total() - before) / (time.monotonic() - begin)

    def whole_rebuild(self) -> tuple[float, float]:
        """Writes and rebuilt MiB per second, from when the leg has joined until it is in sync."""
        self.subject.rebuild_start()
        begin, before = time.monotonic(), self.load.total()
        wait_until("the rebuild has ended", lambda: not self.subject.is_degraded(), poll_seconds=POLL_SECONDS)
        seconds = time.monotonic() - begin
        return (self.load.total() - before) / seconds, self.subject.rebuilt_mib() / seconds

    def pause(self, fault: Callable[[], None]) -> float:
        """The longest wait of a write on any living node. `fault` returns when the cluster has handled it.

        WriterLoad.longest_wait() would subtract the time in which a node waited for a processor, which can be most of a pause."""
        begin = time.time()
        fault()
        time.sleep(AFTERMATH_SECONDS)
        self.load.progress_wait(self.alive)
        return self.longest_write(self.alive, begin)

    def longest_write(self, nodes: list, since: float) -> float:
        return max(end - max(start, since) for node in nodes for _, _, start, end in self.load.entries(node, since))

    def disk_returns(self) -> None:
        on_each(lambda node: self.subject.disk_mend(node, "leg1"), self.alive)

    def node_dies(self, switch: PowerSwitch) -> None:
        self.cluster.nodes[-1].kill()
        wait_until("the node was fenced", lambda: switch.cuts)

    def daemons_die(self) -> None:
        daemons = [self.subject.daemons[node] for node in self.alive]
        on_each(lambda daemon: (daemon.kill(), daemon.start()), daemons)
        on_each(lambda daemon: daemon.ready_wait(), daemons)

    def daemon_reloads(self) -> None:
        daemon = self.subject.daemons[self.alive[0]]
        logged = len(daemon.log())
        daemon.signal(signal.SIGHUP)
        wait_until("the new daemon has reloaded the tables", lambda: "devices -> live" in daemon.log()[logged:])


def _measure_sparse(run: Run, mdadm: pathlib.Path) -> Iterator[tuple[str, float]]:
    run.subject.start(mdadm)
    yield "sparse_nodes_writes", (in_sync := run.write_rate())
    paced_rebuild.rebuild_begin(run.subject)
    begin, before = time.monotonic(), run.load.total()
    yield "sparse_nodes_resync", paced_rebuild.rebuild_speed(run.subject, REBUILD_SECONDS)
    yield "sparse_nodes_resync_share", (run.load.total() - before) / (time.monotonic() - begin) / in_sync


def _measure(name: str, run: Run, mdadm: pathlib.Path, switch: PowerSwitch) -> Iterator[tuple[str, float]]:
    run.subject.disks_scramble()  # a rebuild of zeroes would write nothing
    run.subject.start(mdadm)
    yield "nodes_writes", (in_sync := run.write_rate())
    if name == "disk":
        return
    yield "leg_pause", run.pause(run.subject.lose_leg)
    run.disk_returns()
    writes, mib = run.whole_rebuild()
    yield "nodes_resync_share", writes / in_sync
    yield "nodes_resync", mib
    time.sleep(WARM_SECONDS)
    if name == "mirrorlogd":
        yield "reload_pause", run.pause(run.daemon_reloads)
    yield "node_pause", run.pause(lambda: run.node_dies(switch))
    if name == "mirrorlogd":
        yield "restart_pause", run.pause(run.daemons_die)


def _measure_external(run: Run, mdadm: pathlib.Path) -> Iterator[tuple[str, float]]:
    run.subject.start(mdadm)
    yield "external_nodes_writes", run.write_rate()
    yield "external_nodes_longest", run.longest_write(run.cluster.nodes, since=0)


def _measure_absent(run: Run, mdadm: pathlib.Path, switch: GatedSwitch) -> Iterator[tuple[str, float]]:
    *writers, follower = run.cluster.nodes
    run.subject.start(mdadm, "nosync")
    yield "external_nodes_in_sync", run.write_rate()

    begin = time.time()
    run.subject.daemons[follower].kill()
    time.sleep(ABSENT_SECONDS)
    run.subject.daemons[follower].start()
    run.load.progress_wait(run.cluster.nodes)
    yield "external_daemon_pause", run.longest_write(writers, begin)

    def dies_unfenced() -> None:
        switch.enabled.clear()
        follower.kill()
        time.sleep(ABSENT_SECONDS)
        switch.enabled.set()

    yield "external_node_pause", run.pause(dies_unfenced)


def _measure_light(run: Run, mdadm: pathlib.Path, switch: PowerSwitch) -> Iterator[tuple[str, float]]:
    """The survivors make the same writes twice, so the first pass has marked all regions of the second."""
    def start_writers() -> list[Command]:
        return [node.start(f"{SHARE}/paced", run.subject.device, *map(str, (LIGHT_RATE, LIGHT_MIB, LIGHT_SECONDS, node.number)))
                for node in survivors]

    survivors = run.cluster.nodes[:-1]
    paced_rebuild.paced_build(survivors)
    run.subject.start(mdadm, "nosync")
    for writer in start_writers():
        writer.check(PROGRESS_SECONDS)
    writers = start_writers()
    time.sleep(1)
    run.node_dies(switch)
    yield "external_light_pause", max(float(writer.check(PROGRESS_SECONDS).split()[2]) for writer in writers) / 1000


def nodes_run(mdadm: pathlib.Path, build: pathlib.Path, work_dir: pathlib.Path, group: str, subjects: list[str],
              other: list[str]) -> Iterator[str]:
    """Yields lines like those of the guest's groups. Call it inside the sandbox."""
    kinds = OTHER_SUBJECTS.get(group, SUBJECTS)
    for name in (subject for subject in subjects if subject in kinds):
        cluster = Cluster(tempfile.mkdtemp(dir=work_dir), leg_mib=DISK_MIB if group == "nodes" else SPARSE_MIB, build_dir=build)
        try:
            cluster.start()
            cluster.corosync_start()
            cluster.quorum_wait()
            switch = GatedSwitch(cluster)
            dlm_start(cluster, cluster.nodes)
            run = Run(cluster, kinds[name](cluster))
            if name == "other":
                run.subject.other = other
            measurements = {"nodes": _measure(name, run, mdadm, switch), "sparse_nodes": _measure_sparse(run, mdadm),
                            **{paced: paced_rebuild.measure(paced, run.subject, mdadm) for paced in paced_rebuild.GROUPS},
                            "external_nodes": _measure_external(run, mdadm), "absent_nodes": _measure_absent(run, mdadm, switch),
                            "light_nodes": _measure_light(run, mdadm, switch)}
            for row, value in measurements[group]:
                yield f"figure {row} {name} {value}"
        finally:
            cluster.close()
            shutil.rmtree(cluster.disk_dir)
