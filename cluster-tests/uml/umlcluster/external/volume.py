# SPDX-License-Identifier: GPL-2.0-or-later
"""Legs and log devices: slices of one shared disk, each behind a device-mapper device on every node."""

from ..node import Node

DISK = "spare"  # the other two disks stay free for a managed mirror
SECTOR_BYTES = 512
VOLUME_BYTES = 4 << 20
# Fixed, so that a volume has the same device number on all nodes and after a reboot.
FIRST_MINOR = 100


class Volume:
    """The host reads and writes its contents directly. A node can slow it down, suspend it or make it fail."""

    def __init__(self, cluster, name, index, major, size_bytes=VOLUME_BYTES, uuid=None):
        self.name = name
        # The daemon takes a disk's identity from the device-mapper UUID of its multipath map.
        self.uuid = uuid or f"mpath-36001405{index:025x}"
        self.device = f"/dev/mapper/{name}"
        self.minor = FIRST_MINOR + index
        self.number = f"{major}:{self.minor}"
        self.size_bytes = size_bytes
        self._path = cluster.disk_path(DISK)
        self._disk = cluster.disk_number(DISK)
        self._padding_sectors = 0
        self._is_padded_in_front = False
        self._zeroes = ""
        self._offset = index * VOLUME_BYTES
        assert self._offset + size_bytes <= cluster.disk_bytes(DISK), "too many volumes in one case"

    def read(self, length=None, offset=0):
        with open(self._path, "rb") as disk:
            disk.seek(self._offset + offset)
            return disk.read(length or self.size_bytes)

    def write(self, data, offset=0):
        assert offset + len(data) <= self.size_bytes
        with open(self._path, "r+b") as disk:
            disk.seek(self._offset + offset)
            disk.write(data)

    def zero(self):
        self.write(bytes(self.size_bytes))

    def sectors_written(self, nodes: list[Node]) -> int:
        """By these nodes together, since each has mapped the volume."""
        return sum(int(node.run("cat", f"/sys/dev/block/{self.number}/stat").split()[6]) for node in nodes)

    def _table(self, target, separator="\n"):
        sectors = self.size_bytes // SECTOR_BYTES
        data = f"{sectors} " + target.format(backing=f"{self._disk} {self._offset // SECTOR_BYTES}")
        if not self._padding_sectors:
            return f"0 {data}"
        padding = f"{self._padding_sectors} " + ("zero" if target.startswith("linear") else target.format(backing=self._zeroes))
        if self._is_padded_in_front:
            return f"0 {padding}{separator}{self._padding_sectors} {data}"
        return f"0 {data}{separator}{sectors} {padding}"

    def pad(self, nodes, sectors, first, in_front):
        """Adds sectors that store nothing. A delay of these is backed by the padding of the volume `first`."""
        self._padding_sectors, self._is_padded_in_front = sectors, in_front
        self._zeroes = f"{first.number} {0 if in_front else first.size_bytes // SECTOR_BYTES}"
        self.restore(nodes)

    def concise(self):
        """The device in the syntax of `dmsetup create --concise`."""
        return f"{self.name},{self.uuid},{self.minor},," + self._table("linear {backing}", ",")

    def _load(self, nodes, table):
        for node in nodes:
            node.shell(f"echo '{table}' | dmsetup load {self.name}\ndmsetup resume --noflush --nolockfs {self.name}")

    def _replace(self, nodes, target):
        self._load(nodes, self._table(target))

    def move_onto(self, nodes: list[Node], lower: "Volume") -> None:
        """Makes this volume a linear mapping of an earlier one, as a leg of LVM is of its disk."""
        self._offset = lower._offset
        self._load(nodes, f"0 {self.size_bytes // SECTOR_BYTES} linear {lower.number} 0")

    def delay_writes(self, nodes, milliseconds):
        """Reads and cache flushes are not delayed."""
        self._replace(nodes, f"delay {{backing}} 0 {{backing}} {milliseconds} {{backing}} 0")

    def fail(self, nodes):
        self._replace(nodes, "error")

    def fail_writes(self, nodes: list[Node]) -> None:
        """Cache flushes fail too. After fail() they are dropped instead."""
        self._replace(nodes, "flakey {backing} 0 86400 1 error_writes")

    def fail_sectors(self, nodes: list[Node], first: int, count: int) -> None:
        """Reads and writes of these sectors fail."""
        start, end = self._offset // SECTOR_BYTES, first + count
        self._load(nodes, f"0 {first} linear {self._disk} {start}\n{first} {count} error\n"
                          f"{end} {self.size_bytes // SECTOR_BYTES - end} linear {self._disk} {start + end}")  # fmt: skip

    def write_protect(self, nodes: list[Node], is_protected: bool = True) -> None:
        for node in nodes:
            node.run("blockdev", "--setro" if is_protected else "--setrw", self.device)

    def restore(self, nodes):
        """Ends a delay, a failure or a suspension."""
        self._replace(nodes, "linear {backing}")

    def suspend(self, nodes):
        for node in nodes:
            node.run("dmsetup", "suspend", "--noflush", "--nolockfs", self.name)
