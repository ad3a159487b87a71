# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs on the host: divides the sequences among independent nodes. A sequence mostly waits, so several share a processor."""

import compileall
import dataclasses
import json
import pathlib
import shutil
import time
from collections.abc import Iterator

from umlcluster import metadata
from umlcluster.cluster import Cluster
from umlcluster.guest import BUILD, MODULE_ROOT, SHARE
from umlcluster.node import Node
from umlcluster.timer_kick import TimerKick

from .disks import BLOCK_BYTES, STORE_BLOCKS

Plan = tuple[str, int | list[str]]  # a name, and a seed or the steps
ROUND_SECONDS = 300
# Page faults are slow in user-mode Linux, so malloc is told to keep freed memory.
TUNABLES = f"glibc.malloc.mmap_max=0:glibc.malloc.trim_threshold={64 << 20}:glibc.malloc.arena_max=1"
START = (f"modprobe -d {MODULE_ROOT} brd rd_nr=1 rd_size={STORE_BLOCKS * BLOCK_BYTES // 1024} && cd {BUILD} && "
         f"GLIBC_TUNABLES={TUNABLES} exec python3 -S -m sequencer.guest {SHARE}/plans")


@dataclasses.dataclass
class Outcome:
    name: str
    findings: list[str]
    transcript: list[str]
    counts: dict[str, int]
    seconds: float
    log: str


class Machines(Cluster):
    disk_names = ()

    def start(self) -> None:
        """The nodes send no packets, so they do without kick.py, which would keep them busy."""
        self._network_create()
        self._timer_kick = TimerKick(self.nodes)
        for node in self.nodes:
            node.boot()


class Worker:
    def __init__(self, node: Node, plans: list[Plan], rounds: int) -> None:
        self._rounds = rounds
        self._node = node
        self.plans = plans
        self._start()

    def _start(self) -> None:
        self._node.boot_wait()
        self._node.file_put("plans", json.dumps({"rounds": self._rounds, "plans": [plan for _, plan in self.plans]}))
        self._command = self._node.start("sh", "-c", START)
        self._reported = 0
        self._since = time.monotonic()

    def collect(self) -> Iterator[Outcome]:
        is_stuck = not self._node.alive() or time.monotonic() > self._since + (self._rounds + 1) * ROUND_SECONDS
        status = self._command.status()
        for line in self._command.stdout().split("\n")[self._reported : -1]:
            self._reported += 1
            self._since = time.monotonic()
            yield Outcome(self.plans.pop(0)[0], **json.loads(line))
        if self.plans and (is_stuck or status):
            said = self._command.stderr().splitlines() + self._node.console().splitlines()[-40:]
            yield Outcome(self.plans.pop(0)[0], ["test: the node has stopped"], said, {}, time.monotonic() - self._since, "")
        if not self.plans or is_stuck or status is not None:
            self._node.kill()
            if self.plans:
                self._node.boot()
                self._start()


def _install(programs: pathlib.Path) -> None:
    shutil.copytree(pathlib.Path(__file__).parent, programs / "sequencer")
    (programs / "umlcluster").mkdir()
    shutil.copy(metadata.__file__, programs / "umlcluster")
    compileall.compile_dir(programs, quiet=1)


def run_plans(plans: list[Plan], rounds: int, build: pathlib.Path, work_dir: str, jobs: int) -> Iterator[Outcome]:
    count = min(jobs, len(plans))
    machines = Machines(work_dir, count, build_dir=build, memory_mib=256)
    _install(pathlib.Path(work_dir, "programs"))
    try:
        machines.start()
        workers = [Worker(node, plans[index::count], rounds) for index, node in enumerate(machines.nodes)]
        while workers := [worker for worker in workers if worker.plans]:
            time.sleep(0.5)
            for worker in workers:
                yield from worker.collect()
    finally:
        machines.close()
