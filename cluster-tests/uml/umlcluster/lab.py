# SPDX-License-Identifier: GPL-2.0-or-later
"""What a test gets: options, its own chance, and clusters that end with it."""

import os
import random
import tempfile
import time
import traceback
from collections.abc import Callable

from . import status_watch
from .checks import CheckError
from .cluster import Cluster
from .load import PROGRESS_SECONDS

TESTS = []


def test(function):
    """Registers a test; its first line of text says what it shows."""
    TESTS.append(function)
    return function


def needs(*packages):
    """For a test whose nodes run programs from these Debian packages, which the host need not have."""

    def mark(function):
        function.packages = packages
        return function

    return mark


def exclusive(function: Callable[..., object]) -> Callable[..., object]:
    """For a test whose idle nodes almost fill one processor. No other cluster runs beside it."""
    setattr(function, "is_exclusive", True)
    return function


class Lab:
    """What a test gets: the options, its own chance, and clusters that end with it."""

    def __init__(self, options, work_dir, name):
        self.options = options
        self.chance = random.Random(f"{options.seed} {name}")
        self.busy = None  # what shared_test() has started
        self._work_dir = work_dir
        self._clusters = []
        self.notes = []

    def _cluster_create(self, path, node_count, kind=Cluster, **arguments):
        return kind(path, node_count, build_dir=self.options.build, **arguments)

    def cluster_unstarted(self, node_count, **arguments):
        path = tempfile.mkdtemp(prefix="cluster", dir=self._work_dir)
        cluster = self._cluster_create(path, node_count, **arguments)
        self._clusters.append(cluster)
        return cluster

    def cluster(self, node_count=3, corosync=True, **arguments):
        cluster = self.cluster_unstarted(node_count, **arguments)
        cluster.start()
        if corosync:
            cluster.corosync_start()
            cluster.quorum_wait()
        return cluster

    def can_share(self, kind: type | None) -> bool:
        """Whether a shared_test() of that kind can continue with the cluster of the previous test."""
        return self.busy.__class__ is kind and self.busy.alive == self.busy.nodes

    def directory(self, prefix):
        """A new directory, which lasts as long as the sandbox."""
        return tempfile.mkdtemp(prefix=prefix, dir=self._work_dir)

    def shared_directory(self, name):
        """The same directory for all tests in the sandbox."""
        return os.path.join(self._work_dir, name)

    def note(self, text):
        self.notes.append(text)

    def check_monitoring(self) -> None:
        """No daemon has kept quiet about a write that waited or failed."""
        nodes = [node for cluster in self._clusters for node in cluster.nodes]
        if misses := [f"{node.name}: {line}" for node in nodes for line in status_watch.take_misses(node.share)]:
            raise CheckError("the status is not `failed`: " + "; ".join(misses[:3]))

    def logs_copy(self, where):
        for number, cluster in enumerate(self._clusters):
            cluster.logs_copy(os.path.join(where, f"cluster{number}"))

    def close(self):
        for cluster in self._clusters:
            cluster.close()


def attempt(lab, name, function):
    """Runs a test, or a round; returns whether it held."""
    start = time.monotonic()
    why = ""
    try:
        function()
        lab.check_monitoring()
    except Exception as error:  # a failed test is a result, whatever it died of
        where = traceback.extract_tb(error.__traceback__)[-1]
        why = str(error) or f"{type(error).__name__} at {os.path.basename(where.filename)}:{where.lineno}"
        if lab.options.verbose:
            traceback.print_exc()
        if lab.options.logs:
            lab.logs_copy(os.path.join(lab.options.logs, name.replace(" ", "-")))
    detail = "; ".join([f"{time.monotonic() - start:.0f} s", *lab.notes])
    print(f"not ok {name}: {why} ({detail})" if why else f"ok {name} ({detail})", flush=True)
    lab.notes.clear()
    return not why


def wait_until(what, holds, seconds=PROGRESS_SECONDS, poll_seconds=0.05):
    """Polls until holds() is true; returns what it gave."""
    deadline = time.monotonic() + seconds
    while not (result := holds()):
        if time.monotonic() > deadline:
            raise CheckError(f"{what}: not within {seconds} s")
        time.sleep(poll_seconds)
    return result
