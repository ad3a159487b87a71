# SPDX-License-Identifier: GPL-2.0-or-later
"""Mirror table lines, and the dmsetup commands that load, suspend and query them."""

import dataclasses
import itertools
import re

from ..checks import CheckError
from ..cluster import on_each
from ..lab import wait_until
from .volume import SECTOR_BYTES, Volume

REGION_SECTORS = 32
REGION_BYTES = REGION_SECTORS * SECTOR_BYTES
STATUS = re.compile(r" mirror .* (\d+)/(\d+) 1 (\w+) \d (.*)")


@dataclasses.dataclass(frozen=True)
class Table:
    """One mirror target. Without a log volume it has a core log."""

    uuid: str
    legs: tuple
    log: Volume | None
    sectors: int
    flags: str = ""  # sync, nosync, block_on_error, integrated_flush
    handle_errors: bool = True
    keep_log: bool = False  # requires handle_errors
    offsets: tuple = ()  # of the legs, in sectors; 0 by default
    log_arguments: str = ""  # replaces the log type and all that follows it
    kernel_log: bool = False  # the kernel's own log instead of the daemon's

    @property
    def regions(self):
        return -(-self.sectors // REGION_SECTORS)

    def _log_words(self):
        flags = self.flags.split()
        leading = [flag for flag in flags if flag == "integrated_flush"]
        trailing = [flag for flag in flags if flag not in leading]
        kind = "disk" if self.log else "core"
        arguments = [*([self.log.number] if self.log else []), str(REGION_SECTORS), *trailing]
        if self.kernel_log:
            return [kind, str(len(arguments)), *arguments]
        words = [self.uuid, *leading, *(self.log_arguments.split() or [f"clustered-{kind}", *arguments])]
        return ["userspace", str(len(words)), *words]

    def line(self, start=0):
        legs = [f"{leg.number} {offset}" for leg, offset in itertools.zip_longest(self.legs, self.offsets, fillvalue=0)]
        features = ["2 handle_errors keep_log"] if self.keep_log else ["1 handle_errors"] if self.handle_errors else []
        return " ".join([f"{start} {self.sectors} mirror", *self._log_words(), str(len(legs)), *legs, *features])


@dataclasses.dataclass(frozen=True)
class Status:
    """One mirror target in the output of `dmsetup status`."""

    in_sync: int
    regions: int
    leg_health: str
    log: str

    @property
    def complete(self):
        return self.in_sync == self.regions


class Device:
    """A device-mapper device with the same name on several nodes. Commands run on all of them unless nodes are given."""

    def __init__(self, name, nodes):
        self.name = name
        self.path = f"/dev/mapper/{name}"
        self._nodes = nodes

    @property
    def nodes(self):
        return [node for node in self._nodes if node.alive()]

    def start_dmsetup(self, node, *words, table=None):
        """Returns the running command. table: one or more lines."""
        if table is None:
            return node.start("dmsetup", *words, self.name)
        node.file_put(f"{self.name}.table", table + "\n")
        return node.start("dmsetup", *words, self.name, f"/run/share/{self.name}.table")

    def dmsetup(self, *words, table=None, nodes=None):
        """Returns the output of each node."""
        return on_each(lambda node: self.start_dmsetup(node, *words, table=table).check(90), nodes or self.nodes)

    def suspend(self, nodes=None, flush=False):
        self.dmsetup("suspend", "--nolockfs", *([] if flush else ["--noflush"]), nodes=nodes)

    def resume(self, nodes=None):
        self.dmsetup("resume", nodes=nodes)

    def remove(self, nodes=None):
        self.dmsetup("remove", "--retry", nodes=nodes)

    def statuses(self, node=None):
        """Of all mirror targets in the table."""
        [text] = self.dmsetup("status", nodes=[node or self.nodes[0]])
        found = [Status(int(done), int(total), legs, log.strip()) for done, total, legs, log in STATUS.findall(text)]
        if not found:
            raise CheckError(f"{self.name} has no mirror target: {text}")
        return found

    def status(self, node=None):
        [status] = self.statuses(node)
        return status

    def sync_wait(self, nodes=None):
        for node in nodes or self.nodes:
            wait_until(f"{self.name} is in sync on {node.name}",
                       lambda node=node: all(status.complete for status in self.statuses(node)), poll_seconds=0.1)  # fmt: skip
