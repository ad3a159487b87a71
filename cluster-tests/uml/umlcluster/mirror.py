# SPDX-License-Identifier: GPL-2.0-or-later
"""A mirror over the shared disks, made and used as an administrator does, and what is on the disks."""

import contextlib
import time

from . import metadata
from .checks import CheckError
from .cluster import Cluster, on_each
from .guest import BUILD, MODULE_ROOT
from .node import Node

SECTOR_BYTES = 512
BLOCK_SECTORS = 8
CHUNK_KIB = 64  # a resync skips so many zeroes at a time
POLL_SECONDS = 0.2
COPY_SECONDS = 240
STALL_MS = 3600 * 1000


class Mirror:
    """leg0 and leg1 with a device-mapper device below each, so that they can be slow, fail and come back on one node.

    leg_delay_ms: writes to leg 1 take that long, so that the legs of a dead node do differ.
    disk_share: how much of each disk there is until disks_grow().
    write_cache: what the kernel believes of leg0 and leg1; the spare disk always has one.
    first_legs: the disks with which it is created; None for a missing leg.
    shared: it is created with --shared."""

    def __init__(self, cluster, name="data", region_kib=128, leg_delay_ms=0, slices_per_node=1, disk_share=1,
                 write_cache=True, first_legs=("leg0", "leg1"), shared=True):  # fmt: skip
        self.cluster = cluster
        self.name = name
        self.region_kib = region_kib
        self.leg_delay_ms = leg_delay_ms
        self.slices_per_node = slices_per_node
        self.disk_share = disk_share
        self.write_cache = write_cache
        self.first_legs = first_legs
        self.shared = shared
        self.device = f"/dev/mapper/{name}"
        self._label = None

    # --- disks --------------------------------------------------------------------------------------------------

    def disk_device(self, disk):
        """What the administrator names: leg0, leg1 or spare."""
        return f"/dev/mapper/disk-{disk}"

    def _disk_table(self, disk):
        size = int(self.cluster.disk_bytes(disk) * self.disk_share) // SECTOR_BYTES
        number = Cluster.disk_number(disk)
        if disk == "leg1" and self.leg_delay_ms:
            return f"0 {size} delay {number} 0 0 {number} 0 {self.leg_delay_ms}"
        return f"0 {size} linear {number} 0"

    def disks_create(self, node):
        """Makes the devices below the legs, once after each boot."""
        tables = {disk: self._disk_table(disk) for disk in self.cluster.disk_names}
        for disk in () if self.write_cache else ("leg0", "leg1"):
            node.shell(f"echo write through >/sys/dev/block/{Cluster.disk_number(disk)}/queue/write_cache")
        node.shell("\n".join(f"dmsetup create disk-{disk} --table '{table}'" for disk, table in tables.items()))

    @staticmethod
    def _disk_replace(node, disk, table):
        """In one step: what is under way on the disk ends before."""
        node.shell(f"echo '{table}' | dmsetup load disk-{disk} && dmsetup resume --noflush --nolockfs disk-{disk}")

    def disk_break(self, node, disk, fails="everything"):
        """From now on everything fails that this node asks of that disk; or only writes and flushes; or flushes alone; or
        writes outside of its metadata take 4 s."""
        self._disk_replace(node, disk, self.disk_table(disk, fails))

    def disk_table(self, disk, fails=None):
        if fails is None:
            return self._disk_table(disk)
        size, number = self.cluster.disk_bytes(disk) // SECTOR_BYTES, Cluster.disk_number(disk)
        last = size - BLOCK_SECTORS
        data = self.label.data_offset_bytes // SECTOR_BYTES if fails == "data writes are slow" else 0
        last_block = f"{last} {BLOCK_SECTORS} flakey {number} {last} 0 86400 1 error_writes"
        delays = f"{number} {data} 0 {number} {data} 4000 {number} {data} 0"  # in ms, of reads, writes and flushes
        return {
            # The last block keeps the device below in use. Otherwise the daemon's search finds the disk there, intact.
            "everything": f"0 {last} error\n{last_block}",
            "data writes are slow": f"0 {data} linear {number} 0\n{data} {size - data} delay {delays}",
            "writes": f"0 {size} flakey {number} 0 0 86400 1 error_writes",
            # A flush goes to each part of the disk; nothing is written to the last one.
            "flushes": f"0 {last} linear {number} 0\n{last_block}",
        }[fails]  # fmt: skip

    def disk_mend(self, node, disk):
        self._disk_replace(node, disk, self._disk_table(disk))

    def check_only_intact_disks(self, node: Node) -> None:
        """The node has no device-mapper device but the disks, and their tables inject no fault."""
        tables = node.run("dmsetup", "table").splitlines()
        if set(tables) != {f"disk-{disk}: {self._disk_table(disk)}" for disk in self.cluster.disk_names}:
            raise CheckError(f"{node.name}: the previous test has left these tables: {tables}")

    def disks_grow(self, nodes):
        """These nodes see the whole size of all disks, as after a change in a storage array."""
        self.disk_share = 1
        for node in nodes:
            for disk in self.cluster.disk_names:
                self.disk_mend(node, disk)

    def grow(self, node, *options):
        said = self.tell(node, "grow", self.name, *options)
        self._label = None
        return said

    def disk_spoil(self, node, disk, block):
        """A 4 KiB block of the disk cannot be read on that node until it is written, as on a worn disk."""
        size = self.cluster.disk_bytes(disk) // SECTOR_BYTES
        self._disk_replace(node, disk, f"0 {size} dust {Cluster.disk_number(disk)} 0 {BLOCK_SECTORS * SECTOR_BYTES}")
        node.run("dmsetup", "message", f"disk-{disk}", "0", "addbadblock", str(block))
        node.run("dmsetup", "message", f"disk-{disk}", "0", "enable")

    def disk_stall_block(self, node, disk, block):
        """This node's writes to one 4 KiB block never reach the disk. Other writes and flushes take leg_delay_ms."""
        size, number = self.cluster.disk_bytes(disk) // SECTOR_BYTES, Cluster.disk_number(disk)
        first, delay = block * BLOCK_SECTORS, self.leg_delay_ms
        parts = ((0, first, delay), (first, first + BLOCK_SECTORS, STALL_MS), (first + BLOCK_SECTORS, size, delay))
        self._disk_replace(node, disk, "\n".join(
            f"{start} {end - start} delay {number} {start} 0 {number} {start} {write_ms} {number} {start} {delay}"
            for start, end, write_ms in parts))  # fmt: skip

    def disk_slow(self, node, disk, write_ms):
        """Writes take that long, until disk_mend(). Reads and flushes do not."""
        size, number = self.cluster.disk_bytes(disk) // SECTOR_BYTES, Cluster.disk_number(disk)
        self._disk_replace(node, disk, f"0 {size} delay {number} 0 0 {number} 0 {write_ms} {number} 0 0")

    def disk_lag(self, node: Node, disk: str, delay_ms: int) -> None:
        """All requests take that long, until disk_mend()."""
        _, size, _, number, *_ = self._disk_table(disk).split()
        self._disk_replace(node, disk, f"0 {size} delay {number} 0 {delay_ms}")

    def disk_limit(self, node: Node, disk: str) -> None:
        """Outside of its metadata it takes four requests of 64 KiB in 50 ms, and makes further ones wait."""
        size, number = self.cluster.disk_bytes(disk) // SECTOR_BYTES, Cluster.disk_number(disk)
        data = self.label.data_offset_bytes // SECTOR_BYTES
        node.run("dmsetup", "create", f"late-{disk}", "--table", f"0 {size - data} delay {number} {data} 50")
        loop = node.shell(f"modprobe -d {MODULE_ROOT} loop && losetup --find --show --direct-io=on /dev/mapper/late-{disk}").strip()
        node.shell(f"cd /sys/block/{loop.removeprefix('/dev/')}/queue && echo 4 >nr_requests && echo 64 >max_sectors_kb && "
                   "echo write through >write_cache")
        self._disk_replace(node, disk, f"0 {data} linear {number} 0\n{data} {size - data} linear {loop} 0")

    def disk_gate(self, node: Node, disk: str) -> None:
        """Writes outside of its metadata pass through a new device `gate`, which a test can suspend."""
        size, number = self.cluster.disk_bytes(disk) // SECTOR_BYTES, Cluster.disk_number(disk)
        data = self.label.data_offset_bytes // SECTOR_BYTES
        node.run("dmsetup", "create", "gate", "--table", f"0 {size - data} linear {number} {data}")
        self._disk_replace(node, disk, f"0 {data} linear {number} 0\n"
                           f"{data} {size - data} delay {number} {data} 0 /dev/mapper/gate 0 0 {number} {data} 0")

    def disk_hang(self, node, disk):
        """Requests to that disk do not end, until disk_mend()."""
        node.run("dmsetup", "suspend", "--noflush", "--nolockfs", f"disk-{disk}")

    # --- the administrator --------------------------------------------------------------------------------------

    def tell(self, node, *words, seconds=90, columns=None):
        """Runs mirrorlogctl, as an administrator does: again, when nodes that have too much to do were late."""
        deadline = time.monotonic() + COPY_SECONDS
        while True:
            command = node.start(*(("env", f"COLUMNS={columns}") if columns else ()), f"{BUILD}/mirrorlogctl", *words)
            if command.wait(seconds) == 0 or not self.were_late(command) or time.monotonic() > deadline:
                return command.check(seconds)

    @staticmethod
    def were_late(command):
        """A leg change was given up, for not all nodes had replied or agreed in time."""
        return any(f"not {what} in time" in command.stderr() for what in ("replied", "agreed"))

    def create(self, node, *options):
        on_each(self.disks_create, self.cluster.nodes)
        legs = [word for disk in self.first_legs for word in ("--leg", self.disk_device(disk) if disk else "missing")]
        return self.create_with(node, *legs, "--region-size", f"{self.region_kib}K", *options)

    def create_with(self, node: Node, *options: str) -> str:
        """The options name the disks, which must exist."""
        return self.tell(node, "create", self.name, *options, *(["--shared"] if self.shared else []))

    def activate(self, *nodes, seconds=90):
        """On all given nodes at the same time, as a cluster start does."""
        started = [node.start(f"{BUILD}/mirrorlogctl", "activate", self.name) for node in nodes]
        for command in started:
            command.check(seconds)

    def deactivate(self, *nodes, seconds=90):
        started = [node.start(f"{BUILD}/mirrorlogctl", "deactivate", self.name) for node in nodes]
        for command in started:
            command.check(seconds)

    def status_wait(self, daemon, what, holds, seconds=COPY_SECONDS):
        """Waits until holds(status of this mirror) is true; returns that status."""
        deadline = time.monotonic() + seconds
        while True:
            status = daemon.mirror_status(self.name)
            if status and holds(status):
                return status
            if time.monotonic() > deadline:
                raise TimeoutError(f"{daemon.node.name}: {what}, not within {seconds} s: {status}")
            time.sleep(POLL_SECONDS)

    def good_wait(self, daemon, seconds=COPY_SECONDS):
        """Waits until all legs are good, and nothing is left to copy."""
        return self.status_wait(daemon, "all is good", lambda status: status["state"] == "good", seconds)

    # --- slices: blocks of one node in regions of all ------------------------------------------------------------

    @property
    def label(self):
        if self._label is None:
            self._label = metadata.label_read(self.cluster.disk_path("leg0"))
        return self._label

    @property
    def region_count(self):
        """Whole regions: slices use no others."""
        return self.label.size_bytes // self.label.region_bytes

    @property
    def region_sectors(self):
        return self.region_kib * 1024 // SECTOR_BYTES

    def slice_sectors(self):
        """Size of a node's part of each region: all nodes write all regions, no two the same block."""
        return self.region_sectors // (len(self.cluster.nodes) * self.slices_per_node) // BLOCK_SECTORS * BLOCK_SECTORS

    def slice_offset_sectors(self, node, region, which=0):
        index = node.number - 1 + which * len(self.cluster.nodes)
        return region * self.region_sectors + index * self.slice_sectors()

    def slice_blocks(self):
        """Number of 4 KiB blocks in one node's slice of the mirror."""
        return self.slice_sectors() // BLOCK_SECTORS * self.region_count

    def slice_block_offset_bytes(self, node, block):
        """Where a block of a node's slice lies on each disk."""
        region, index = divmod(block, self.slice_sectors() // BLOCK_SECTORS)
        sectors = self.slice_offset_sectors(node, region) + index * BLOCK_SECTORS
        return self.label.data_offset_bytes + sectors * SECTOR_BYTES

    def free_block(self, region):
        """A 4 KiB block of the mirror in that region, but in nobody's slice."""
        return (region + 1) * self.region_sectors // BLOCK_SECTORS - 1

    def disk_block(self, block):
        """Where that block lies on each disk."""
        return self.label.data_offset_bytes // BLOCK_SECTORS // SECTOR_BYTES + block

    def _slice_name(self, which):
        return f"{self.name}-slice{which or ''}"

    def slice_table_put(self, node, which=0):
        """Leaves the table of the linear device over the node's blocks in /run/share; returns the device's name."""
        size = self.slice_sectors()
        lines = [
            f"{region * size} {size} linear {self.device} {self.slice_offset_sectors(node, region, which)}"
            for region in range(self.region_count)
        ]
        name = self._slice_name(which)
        node.file_put(name, "\n".join(lines) + "\n")
        return name

    def slice_create(self, node, which=0):
        """Makes that device; returns its path. which: below slices_per_node."""
        name = self.slice_table_put(node, which)
        node.run("dmsetup", "create", name, f"/run/share/{name}", seconds=120)
        return f"/dev/mapper/{name}"

    def slice_remove(self, node, which=0):
        node.run("dmsetup", "remove", "--retry", self._slice_name(which), seconds=120)

    # --- what is on the disks, read by the host --------------------------------------------------------------------

    def _labels(self):
        """{disk: its label}, and the newest of them."""
        labels = {}
        for disk in self.cluster.disk_names:
            with contextlib.suppress(metadata.FormatError):
                labels[disk] = metadata.label_read(self.cluster.disk_path(disk))
        return labels, max(labels.values(), key=lambda label: label.rank)

    def leg_disks(self):
        """The disks of the legs by number, also of one that is out."""
        return metadata.leg_names(*self._labels())

    def source_and_other(self):
        """The disk that all nodes read, and that of the other leg."""
        _, newest = self._labels()
        disks = self.leg_disks()
        return disks[newest.source], disks[1 - newest.source]

    def spare_disk(self):
        disks = self.leg_disks()
        return next(disk for disk in self.cluster.disk_names if disk not in disks)

    def legs(self):
        """{disk: "good" or "building"}, as the newest label says."""
        labels, newest = self._labels()
        return {disk: state for disk, state in zip(metadata.leg_names(labels, newest), newest.states) if disk and state != "out"}

    def newest_areas(self):
        """The newest label, and all areas beside it."""
        labels, newest = self._labels()
        return metadata.areas_read(self.cluster.disk_path(next(disk for disk, label in labels.items() if label is newest)))

    def converted_wait(self):
        """Waits until each leg that has not failed has a superblock of version 2."""
        deadline = time.monotonic() + COPY_SECONDS
        while True:
            labels, _ = self._labels()
            if all(labels[disk].epoch for disk in self.legs()):
                return
            if time.monotonic() > deadline:
                raise TimeoutError(f"not converted: { {disk: hex(label.generation) for disk, label in labels.items()} }")
            time.sleep(POLL_SECONDS)

    def good_disks(self):
        return [disk for disk, state in self.legs().items() if state == "good"]

    def differing_regions(self, disks=None):
        """Regions in which these disks, or those of all legs that are not out, differ now."""
        disks = disks or list(self.legs())
        found = set()
        with contextlib.ExitStack() as stack:
            files = [stack.enter_context(open(self.cluster.disk_path(disk), "rb")) for disk in disks]
            for file in files:
                file.seek(self.label.data_offset_bytes)
            for region in range(self.label.region_count):
                left = self.label.size_bytes - region * self.label.region_bytes
                first, *others = [file.read(min(self.label.region_bytes, left)) for file in files]
                if any(other != first for other in others):
                    found.add(region)
        return found

    def covered_regions(self):
        """{good disk: regions that may differ, as that disk alone says}"""
        return {disk: metadata.covered_regions(self.cluster.disk_path(disk)) for disk in self.good_disks()}

    def disks_scramble(self, seed=1):
        """Fills the disks beyond their first MiB with different data, so that a copy that copies nothing is seen.

        No chunk is left all zero, so a resync writes everything."""
        for index, name in enumerate(self.cluster.disk_names):
            with open(self.cluster.disk_path(name), "r+b") as disk:
                for offset in range(1 << 20, self.cluster.disk_bytes(name) - 4096, min(self.region_kib, CHUNK_KIB) * 1024):
                    disk.seek(offset)
                    disk.write(f"disk {index} offset {offset} seed {seed}\n".encode() * 16)
