# SPDX-License-Identifier: GPL-2.0-or-later
"""Nodes that write to one mirror, each acknowledged write on record, and what must be true of it at any time."""

import functools
import time
from collections.abc import Callable
from typing import TypeVar

from . import checks
from .cluster import on_each
from .daemon import daemons_start
from .guest import BUILD
from .lab import Lab, test
from .load import PROGRESS_SECONDS, WriterLoad
from .mirror import Mirror

# What kernels say of a disk that the test has broken. While it hangs no mark gets there, and the log is asked again.
DISK_BROKEN = (
    r"Request timed out: .* retrying|I/O error, dev dm-|Mirror (write|read) failed|mirror.*(fail|device)|"
    r"[Uu]nable to (read|write)|leg|dust"
)

# A longer wait means that a timeout had to end it: those of a leg change and of the kernel's requests are 10 and 15 s.
# cluster-tests/bench measures how short the pauses are.
STALL_SECONDS = 5
Kind = TypeVar("Kind", bound="Busy")


class Busy:
    """A cluster at work. One node alone has no corosync."""

    cluster_arguments = {}  # for subclasses
    mirror_kind = Mirror
    log_option = "-D"

    def __init__(self, lab, node_count=3, token_ms=3000, fencing="none", daemon_options=(), copied=True, leg_mib=32,
                 think_ms=40, create_options=(), **arguments):  # fmt: skip
        """copied: begin when both legs are good. think_ms: between two writes, so that there is time for all else.
        arguments: for Mirror()."""
        self.lab = lab
        self.alone = node_count == 1
        self.cluster = lab.cluster(node_count, corosync=not self.alone, token_ms=token_ms, leg_mib=leg_mib,
                                   **self.cluster_arguments)
        self.nodes = self.cluster.members
        self.allowed = None  # a pattern of kernel messages that the test has caused
        self.prepare(self.nodes)
        self.daemons = daemons_start(self.cluster, self.nodes, cluster_kind="none" if self.alone else "corosync", fencing=fencing,
                                     options=[*daemon_options, *lab.options.daemon_option], log_option=self.log_option)  # fmt: skip
        self.mirror = self.mirror_kind(self.cluster, **arguments)
        self.mirror.disks_scramble(lab.options.seed)
        self.mirror.create(self.nodes[0], *create_options)
        self.mirror.activate(*self.nodes)
        if copied:
            self.good_wait()
        self.load = WriterLoad(self.mirror, lab.chance, think_ms)
        self.write(*self.nodes)

    def prepare(self, nodes):
        """For subclasses: called after each boot of these nodes, before their daemons start."""

    @property
    def alive(self):
        return [node for node in self.nodes if node.alive()]

    def others(self, *nodes):
        return [node for node in self.alive if node not in nodes]

    def write(self, *nodes):
        for node in nodes:
            self.load.start(node)
        self.load.progress_wait(nodes)

    def good_wait(self):
        """Waits until all living nodes say that all legs are good, and that nothing is to be copied."""
        for node in self.alive:
            self.mirror.good_wait(self.daemons[node])

    # --- nodes that go and come -----------------------------------------------------------------------------------

    def kill(self, node):
        node.kill()
        self.load.dead(node)

    def power_cut(self):
        self.cluster.power_cut()
        for node in self.nodes:
            self.load.dead(node)

    def boot(self, *nodes):
        """Brings dead nodes to where their daemons serve."""
        for node in nodes:
            node.boot()
        for node in nodes:
            node.boot_wait()
        if not self.alone:
            self.cluster.corosync_start(*nodes)
            self.cluster.quorum_wait(self.alive)
        on_each(self.mirror.disks_create, nodes)
        self.prepare(nodes)
        self.daemons_start(nodes)

    def daemons_start(self, nodes):
        for node in nodes:
            self.daemons[node].start()
        for node in nodes:
            self.daemons[node].ready_wait()

    def come_back(self, *nodes):
        """Boots dead nodes, which then write again."""
        self.boot(*nodes)
        self.activate(*nodes)

    def deactivate(self, *nodes):
        """They stop to write, and to use the mirror."""
        self.load.stop(nodes)
        self.load.slices_remove(*nodes)
        self.mirror.deactivate(*nodes)

    def activate(self, *nodes):
        self.mirror.activate(*nodes)
        self.write(*nodes)

    def begin_again(self):
        """After end()."""
        for node in self.nodes:
            node.console_mark()
        self.allowed = None
        self.activate(*self.nodes)

    def confirm_dead(self, victim, *options):
        """Says so on another node, as soon as that one accepts it."""
        by = self.others(victim)[0]
        deadline = time.monotonic() + PROGRESS_SECONDS
        while by.start(f"{BUILD}/mirrorlogctl", "confirm-dead", str(victim.number), *options).wait(PROGRESS_SECONDS) != 0:
            if time.monotonic() > deadline:
                raise checks.CheckError(f"{by.name} does not take {victim.name} for dead")

    # --- what must be true ----------------------------------------------------------------------------------------

    def in_time(self, what, since, limit_seconds=STALL_SECONDS):
        """All living nodes write again, and no write after that time.time() has waited for longer."""
        self.load.progress_wait(self.alive)
        waited = max(self.load.longest_wait(node, since) for node in self.alive)
        self.lab.note(f"{what}: writes waited {waited:.2f} s")
        if waited > limit_seconds:
            raise checks.CheckError(f"{what}: a write waited {waited:.2f} s")

    def _check(self):
        """While nobody writes: nothing is lost, different, dirty, or complained about."""
        checks.check_legs_equal(self.mirror)
        for node in self.nodes:
            checks.check_record(self.load.record(node), node, self.mirror)
        checks.check_complaints(self.alive, self.allowed)
        checks.check_daemons(self.daemons[node] for node in self.alive)

    def check(self):
        """All legs become good, and then all must be right. The load goes on after that."""
        self.load.stop(self.alive)
        self.good_wait()
        self._check()
        for node in self.alive:
            node.console_mark()
        self.allowed = None
        self.write(*self.alive)

    def end(self):
        """The same, and nothing is left when the mirror is no longer active."""
        self.load.stop(self.alive)
        self.good_wait()
        self.load.slices_remove()
        self.mirror.deactivate(*self.alive)
        self._check()
        checks.check_all_clean(self.mirror)


def shared_test(kind: type[Kind]) -> Callable[[Callable[[Kind], None]], Callable[[Lab], None]]:
    """Registers a test that gets kind(lab), and after which end() makes its checks.

    If it passes and all nodes are alive, the next test of that kind gets the same cluster, after begin_again()."""

    def register(function: Callable[[Kind], None]) -> Callable[[Lab], None]:
        @functools.wraps(function)
        def run(lab: Lab) -> None:
            if lab.busy:
                lab.busy.begin_again()
            else:
                lab.busy = kind(lab)
            function(lab.busy)
            lab.busy.end()

        setattr(run, "shared_kind", kind)
        return test(run)

    return register


# Three nodes write to a mirror with two legs in sync. Earlier tests may have changed its disks and its source.
busy_test = shared_test(Busy)
