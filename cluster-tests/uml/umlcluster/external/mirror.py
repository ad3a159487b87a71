# SPDX-License-Identifier: GPL-2.0-or-later
"""A device whose table is one external mirror, with its volumes and its expected contents."""

import dataclasses

from .. import writer
from ..checks import CheckError, few, frozen
from ..lab import wait_until
from . import log_device
from .content import REGION_BLOCKS, Content, block_of, differing_blocks, differing_regions
from .expect import expect, expect_equal
from .table import REGION_SECTORS, Device, Table
from .volume import SECTOR_BYTES

# With this delay on a leg, the kernel's resync of SLOW_REGIONS lasts for about a minute unless the test restores the leg.
SLOW_LEG_MS = 200
SLOW_REGIONS = 256
# Once a write has waited, the daemon copies 8 MiB at a time. So a resync under load lasts only in a larger mirror.
LONG_PADDING_MIB = 1024
SHORT_PADDING_MIB = 128
# How a table treats errors. The kernel of all but the first acknowledges a write that has missed a leg.
KINDS = {
    "handle_errors": {},
    "plain": {"handle_errors": False},
    "plain_core": {"log": "core", "handle_errors": False},
    "pvmove": {"log": "core", "handle_errors": False},
}


class ExternalMirror(Device):
    """The first leg starts with the data and every other leg with different data, so that each copy is visible."""

    def __init__(self, testbed, log="disk", legs=2, regions=32, name="mirror", **table):
        """log: "disk" or "core", optionally followed by flags. table: other fields of Table."""
        super().__init__(name, testbed.cluster.nodes)
        self.testbed = testbed
        *self.legs, self.log = testbed.add_volumes(*(f"{name}-leg{index}" for index in range(legs)), f"{name}-log")
        self.log.zero()
        self._padding_sectors = 0
        self.content = Content(testbed, self, self.legs[0].read())
        self.table = Table(testbed.new_uuid(), tuple(self.legs), None, regions * REGION_SECTORS)
        self.change(log, **table)

    def change(self, log=None, **table):
        """Changes the table that the next create() or reload() uses."""
        if log:
            kind, _, flags = log.partition(" ")
            table = {"log": self.log if kind == "disk" else None, "flags": flags, **table}
        self.table = dataclasses.replace(self.table, **table)
        return self

    @classmethod
    def of_kind(cls, testbed, kind, **arguments):
        """kind: a key of KINDS."""
        mirror = cls(testbed, **KINDS[kind], **arguments)
        return mirror.change(uuid=mirror.table.uuid + "-pvmove") if kind == "pvmove" else mirror

    @property
    def length(self):
        return (self.table.sectors - self._padding_sectors) * SECTOR_BYTES

    # --- the owner's commands -------------------------------------------------------------------------------------

    def create(self, nodes=None):
        """One node after the other, so the first one becomes the leader."""
        for node in nodes or self.nodes:
            self.dmsetup("create", table=self.table.line(), nodes=[node])
        return self

    def load(self, nodes=None):
        self.dmsetup("load", table=self.table.line(), nodes=nodes)

    def reload(self, log=None, **table):
        """Replaces the table; all nodes suspend before any resumes."""
        self.change(log, **table)
        self.load()
        self.suspend()
        self.resume()

    def remove_in_order(self):
        """The last node is alone when its table goes, so no other one resyncs the regions that it has marked."""
        for node in self.nodes:
            self.remove([node])

    def load_linear(self, leg):
        self.dmsetup("load", table=f"0 {self.table.sectors} linear {leg.number} 0")

    def make_linear(self, leg):
        """Keeps one leg, as the end of a pvmove, its abort, and the repair of a mirror do."""
        self.load_linear(leg)
        self.suspend()
        self.resume()

    # --- common starting points -----------------------------------------------------------------------------------

    def start_load(self, nodes=None):
        self.content.start_load(self.table.regions - self._padding_sectors // REGION_SECTORS, nodes)

    def start_synced(self):
        self.create().sync_wait()
        return self

    def start_busy(self):
        """In sync, with load on all nodes."""
        self.start_synced().start_load()
        return self

    def pad(self, mib: int, in_front: bool = False) -> "ExternalMirror":
        """Before create(). Adds regions that store nothing, and that neither the writes nor the checks cover.

        A resync begins with the lowest regions, so padding in front keeps it away from the data."""
        self._padding_sectors = (mib << 20) // SECTOR_BYTES
        self.change(sectors=self.table.sectors + self._padding_sectors)
        for leg in self.legs:
            leg.pad(self.nodes, self._padding_sectors, self.legs[0], in_front)
        self.content.first_sector = self._padding_sectors if in_front else 0
        return self

    def slow_down(self, milliseconds=SLOW_LEG_MS):
        """Before create(). The kernel's resync then lasts until speed_up(). The daemon's also needs pad()."""
        self.table.legs[1].delay_writes(self.nodes, milliseconds)
        return self

    def start_resyncing(self, padding_mib=LONG_PADDING_MIB):
        """With load on all nodes during a slow resync."""
        self.pad(padding_mib).slow_down().create().start_load()
        self.expect_resyncing()
        return self

    def expect_resyncing(self):
        expect(not self.status().complete, "the resync is still running")

    def speed_up(self):
        self.table.legs[1].restore(self.nodes)

    # --- faults ---------------------------------------------------------------------------------------------------

    def start_torn_writes(self, node, *regions):
        """Starts writes that reach the first leg and wait at the second, until speed_up(). Returns them."""
        self.table.legs[1].suspend([node])
        writes = [self.content.start_write(region, node) for region in regions]
        wait_until("the writes reach the first leg", lambda: all(write.reached(self.table.legs[0]) for write in writes))
        return writes

    def _torn_blocks(self, node):
        """Blocks that the node's writers have written to the first leg, but not yet to the second."""
        first, second = (leg.read(self.length) for leg in self.table.legs[:2])
        return [block for block in differing_blocks(first, second)
                if block % REGION_BLOCKS == node.number - 1 and writer.block_parse(block_of(first, block))]  # fmt: skip

    def kill_while_writing(self, node):
        """Kills the node between the two legs of a write, which needs a slow second leg. Returns the affected regions.

        The node wrote to them, so they were in sync, and no other node writes these blocks: only recovery repairs them."""

        def kill_if_torn():
            with frozen(self.testbed.cluster):
                torn = self._torn_blocks(node)
                if torn:
                    node.kill()
            return torn

        blocks = wait_until(f"{node.name} has a write on one leg only", kill_if_torn, poll_seconds=0.2)
        self.content.node_died(node)
        expect_equal("blocks that differ after the kill", self._torn_blocks(node), blocks)
        regions = {block // REGION_BLOCKS for block in blocks}
        if self.table.log:
            expect_equal("differing regions that are clean in the log", regions - self.dirty_regions(), set())
        return regions

    def recovery_wait(self, node):
        wait_until(f"the interrupted writes of {node.name} are resynced", lambda: not self._torn_blocks(node))

    # --- checks ---------------------------------------------------------------------------------------------------

    def dirty_regions(self):
        return log_device.dirty_regions(self.table.log, self.table.regions)

    def clean_wait(self):
        wait_until("the log is clean", lambda: not self.dirty_regions())

    def differing_regions(self, leg=1):
        return differing_regions(*(self.table.legs[index].read(self.length) for index in (0, leg)))

    def check_legs(self):
        """While nothing is written: every leg has all acknowledged writes, and the legs are equal."""
        for index, leg in enumerate(self.table.legs):
            self.content.check(leg.name, leg.read(self.length))
            if differing := self.differing_regions(index):
                raise CheckError(f"{leg.name} differs from the first leg in regions {few(differing)}")

    def finish(self):
        """Waits for the resync, removes the device, and checks the data and the log."""
        self.content.stop_load()
        self.sync_wait()
        self.content.check_device(self.length, padded=self._padding_sectors > 0)
        expect_equal("health of the legs", self.status().leg_health, "A" * len(self.table.legs))
        self.remove()
        self.check_legs()
        if self.table.log:
            expect_equal("dirty regions after the removal", self.dirty_regions(), set())

    def finish_on(self, leg):
        """After make_linear(): removes the device, and checks the data."""
        self.content.stop_load()
        self.content.check_device(self.length)
        self.remove()
        self.content.check(leg.name, leg.read(self.length))

    def expect_resync_of(self, regions):
        """Activates the mirror with a second leg that differs everywhere; exactly these regions must be copied."""
        self.testbed.scramble(self.table.legs[1])
        self.start_synced().remove()
        self.expect_copied(regions)

    def expect_copied(self, regions):
        copied = set(range(self.table.regions)) - self.differing_regions()
        expect_equal("regions that were copied", sorted(copied), sorted(regions))
        self.content.check("the first leg", self.table.legs[0].read(self.length))
