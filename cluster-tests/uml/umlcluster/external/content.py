# SPDX-License-Identifier: GPL-2.0-or-later
"""Writes to a device, and the contents that it must have as a result.

A region has four blocks. The writers of nodes 1 to 3 own one each; the last one is for single writes of a test.
"""

import itertools
import os
import shutil

from .. import mixer, writer
from ..checks import CheckError, few
from ..load import WriterLoad
from ..node import Command, Node
from .table import REGION_BYTES
from .volume import SECTOR_BYTES

BLOCK_BYTES = writer.BLOCK_BYTES
REGION_BLOCKS = REGION_BYTES // BLOCK_BYTES
THINK_MS = 100
# For record files and data files. They stay clear of the runs of a managed mirror's writers, which count from 1.
_serial_numbers = itertools.count(1000)
# The blocks that one process reads ("r") and writes ("w") in turn.
Job = list[tuple[str, int]]


def block_of(data, block):
    return data[block * BLOCK_BYTES : (block + 1) * BLOCK_BYTES]


def differing_blocks(one, other):
    return [block for block in range(-(-len(one) // BLOCK_BYTES)) if block_of(one, block) != block_of(other, block)]


def differing_regions(one, other):
    return {block // REGION_BLOCKS for block in differing_blocks(one, other)}


class Stripes:
    """The part of a device that each node's writers own, in the form that WriterLoad needs."""

    def __init__(self, cluster, device, regions):
        self.cluster = cluster
        self._device = device
        self._regions = regions

    def slice_blocks(self):
        return self._regions

    def slice_create(self, node):
        sectors = BLOCK_BYTES // SECTOR_BYTES
        table = f"0 {self._regions * sectors} unstriped {REGION_BLOCKS} {sectors} {node.number - 1} {self._device.path} 0"
        node.run("dmsetup", "create", f"{self._device.name}-stripe", "--table", table)
        return f"{self._device.path}-stripe"

    def slice_remove(self, node):
        node.run("dmsetup", "remove", "--retry", f"{self._device.name}-stripe")


class StripeLoad(WriterLoad):
    """Writers whose record files are their own, because many loads follow each other in one boot."""

    def start(self, node, seconds=600):
        self.slice_create(node)
        run = next(_serial_numbers)
        self.runs[node].append(run)
        seed = self._chance.randrange(1 << 30)
        self.commands[node] = writer.writer_start(node, self.devices[node], self.mirror.slice_blocks(), seconds, seed, run,
                                                  THINK_MS)  # fmt: skip


class Write:
    """A single write that may still be waiting."""

    def __init__(self, node, device, first_sector, block, data):
        self.block = block
        self.data = data
        name = f"block-{next(_serial_numbers)}"
        with open(os.path.join(node.share, name), "wb") as file:
            file.write(data)
        self.command = node.start("dd", f"if=/run/share/{name}", f"of={device.path}", f"bs={BLOCK_BYTES}",
                                  f"seek={first_sector * SECTOR_BYTES + block * BLOCK_BYTES}", "oflag=direct,seek_bytes",
                                  "conv=notrunc,nocreat", "status=none")  # fmt: skip

    def reached(self, leg):
        return leg.read(BLOCK_BYTES, self.block * BLOCK_BYTES) == self.data


class Content:
    """The initial data of a device, with every acknowledged write applied."""

    def __init__(self, testbed, device, initial):
        self._testbed = testbed
        self._device = device
        self._image = bytearray(initial)
        self.first_sector = 0  # of the device; start_load() needs 0
        self._load = None
        self._writing = []
        self._interrupted = set()  # numbers of the nodes that died while they were writing

    def _apply(self, block, data):
        self._image[block * BLOCK_BYTES : (block + 1) * BLOCK_BYTES] = data

    # --- single writes ------------------------------------------------------------------------------------------

    def start_write(self, region, node=None, block=REGION_BLOCKS - 1):
        data = self._testbed.chance.randbytes(BLOCK_BYTES)
        return Write(node or self._device.nodes[0], self._device, self.first_sector, region * REGION_BLOCKS + block, data)

    def complete(self, *writes):
        """Waits for the writes, which must succeed."""
        for write in writes:
            write.command.check(120)
            self.accept(write)

    def accept(self, write):
        """The write is part of the contents from now on, whether or not it was acknowledged."""
        self._apply(write.block, write.data)

    def write(self, region, node=None, block=REGION_BLOCKS - 1):
        self.complete(self.start_write(region, node, block))

    # --- lists of reads and writes ------------------------------------------------------------------------------

    def _start_jobs(self, node: Node, jobs: list[Job]) -> Command:
        shutil.copy(mixer.__file__, node.share)
        with open(os.path.join(node.share, "expected"), "wb") as file:
            file.write(self._image)
        words = [",".join(f"{kind}{block}" for kind, block in job) for job in jobs]
        first_block = self.first_sector * SECTOR_BYTES // BLOCK_BYTES
        return node.start("/run/share/mixer.py", self._device.path, str(first_block), "/run/share/expected", *words)

    def run_jobs(self, jobs: dict[Node, list[Job]]) -> None:
        """All at once. No job may use a block that another one writes. Every read must return the right data."""
        before = bytes(self._image)
        for node, command in [(node, self._start_jobs(node, own)) for node, own in jobs.items()]:
            command.check(120)
            with open(os.path.join(node.share, "expected"), "rb") as file:
                after = file.read()
            for block in differing_blocks(after, before):
                self._apply(block, block_of(after, block))

    # --- continuous load ----------------------------------------------------------------------------------------

    def start_load(self, regions, nodes=None):
        """Random writes to the first `regions` regions. Returns when the first ones are acknowledged."""
        cluster = self._testbed.cluster
        self._load = self._load or StripeLoad(Stripes(cluster, self._device, regions), self._testbed.chance)
        for node in nodes or self._device.nodes:
            self._load.start(node)
            self._writing.append(node)
        self.progress_wait()

    def progress_wait(self):
        self._load.progress_wait(self._writing)

    def acknowledged_writes(self):
        return sum(self._load.count(node) for node in self._load.runs)

    def node_died(self, node):
        self._writing.remove(node)
        self._load.dead(node)
        self._interrupted.add(node.number)

    def stop_load(self):
        """Fails if any write has failed."""
        if not self._writing:
            return
        self._load.stop(self._writing)
        self._load.slices_remove()
        self._writing = []
        for node in filter(self._load.runs.get, self._load.runs):
            for region, generation in self._load.record(node).generations().items():
                self._apply(region * REGION_BLOCKS + node.number - 1, writer.block_make(node.number, region, generation))

    # --- checks -------------------------------------------------------------------------------------------------

    def _is_interrupted_write(self, block, data):
        """A dead node may have written a block without recording it."""
        region, stripe = divmod(block, REGION_BLOCKS)
        found, acknowledged = writer.block_parse(data), writer.block_parse(block_of(self._image, block))
        is_own = found and found[:2] == (stripe + 1, region) and found[0] in self._interrupted
        return is_own and (not acknowledged or found[2] > acknowledged[2])

    def check(self, what, data):
        wrong = [block for block in differing_blocks(data, self._image)
                 if not self._is_interrupted_write(block, block_of(data, block))]  # fmt: skip
        if wrong:
            raise CheckError(f"{what} has wrong data in regions {few({block // REGION_BLOCKS for block in wrong})}")

    def check_blocks(self, first, end):
        """Reads these blocks of the device on every node."""
        for node in self._device.nodes:
            node.run("dd", f"if={self._device.path}", "of=/run/share/image", f"bs={(end - first) * BLOCK_BYTES}", "count=1",
                     f"skip={self.first_sector * SECTOR_BYTES + first * BLOCK_BYTES}", "iflag=direct,skip_bytes",
                     "status=none")  # fmt: skip
            with open(os.path.join(node.share, "image"), "rb") as file:
                data = self._image[: first * BLOCK_BYTES] + file.read()
            self.check(f"{self._device.name} on {node.name}", data.ljust(end * BLOCK_BYTES, b"?"))

    def check_device(self, length, padded=False):
        """Reads the device on every node."""
        limit = [f"skip={self.first_sector * SECTOR_BYTES >> 20}", f"count={length >> 20}"] if padded else []
        for node in self._device.nodes:
            node.run("dd", f"if={self._device.path}", "of=/run/share/image", "bs=1M", "iflag=direct", "status=none", *limit)
            with open(os.path.join(node.share, "image"), "rb") as file:
                data = file.read()
            if len(data) != length:
                raise CheckError(f"{self._device.name} has {len(data)} bytes on {node.name}, expected {length}")
            self.check(f"{self._device.name} on {node.name}", data)
