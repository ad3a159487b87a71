# SPDX-License-Identifier: GPL-2.0-or-later
"""Small disks that can have faults. Each is a slice of one RAM disk, which the test reads and damages directly."""

import mmap
import os

from .mapper import Mapper, Target

NAMES = tuple("abcdef")
BLOCK_BYTES = 4096
BLOCK_SECTORS = 8
DISK_BLOCKS = 1024
# The first slice is unused, so that the devices below the disks show no superblock.
STORE_BLOCKS = (len(NAMES) + 1) * DISK_BLOCKS
STORE = "/dev/ram0"
DUST = "dust"
ALWAYS_BAD_BLOCK = DISK_BLOCKS - 1


def path(name: str) -> str:
    return f"/dev/mapper/{name}"


class Device:
    """Direct I/O in blocks."""

    def __init__(self, device_path: str, blocks_max: int) -> None:
        self._fd = os.open(device_path, os.O_RDWR | os.O_DIRECT)
        self._buffer = memoryview(mmap.mmap(-1, blocks_max * BLOCK_BYTES))

    def read(self, block: int, count: int = 1) -> bytes:
        buffer = self._buffer[: count * BLOCK_BYTES]
        if os.preadv(self._fd, [buffer], block * BLOCK_BYTES) != len(buffer):
            raise OSError("short read")
        return bytes(buffer)

    def try_read(self, block: int, count: int = 1) -> bytes | None:
        try:
            return self.read(block, count)
        except OSError:
            return None

    def write(self, block: int, content: bytes) -> None:
        self._buffer[: len(content)] = content
        if os.pwrite(self._fd, self._buffer[: len(content)], block * BLOCK_BYTES) != len(content):
            raise OSError("short write")
        os.fsync(self._fd)

    def close(self) -> None:
        os.close(self._fd)


class Disks:
    def __init__(self) -> None:
        self.dead: set[str] = set()
        self._bad: dict[str, set[int]] = {name: set() for name in NAMES}  # until they are written
        self._worn: dict[str, set[int]] = {name: set() for name in NAMES}  # for good
        self._mapper = Mapper()
        self._mapper.create(DUST, [(0, STORE_BLOCKS * BLOCK_SECTORS, "dust", f"{STORE} 0 {BLOCK_BYTES}")])
        for message in ("quiet", f"addbadblock {ALWAYS_BAD_BLOCK}", "enable"):
            self._mapper.message(DUST, message)
        for name in NAMES:
            self._mapper.create(name, self._table(name))
        self._store = Device(STORE, DISK_BLOCKS)
        self._dust = Device(path(DUST), 1)

    @staticmethod
    def _start(name: str) -> int:
        return (NAMES.index(name) + 1) * DISK_BLOCKS

    def _table(self, name: str) -> list[Target]:
        def target(block: int) -> tuple[str, str]:
            sector = (self._start(name) + block) * BLOCK_SECTORS
            if name in self.dead:
                return "flakey", f"{STORE} {sector} 0 9999"
            if block in self._worn[name]:  # dm-delay can send reads and writes to different devices
                return "delay", f"{path(DUST)} {ALWAYS_BAD_BLOCK * BLOCK_SECTORS} 0 {STORE} {sector} 0"
            return "linear", f"{path(DUST) if block in self._bad[name] else STORE} {sector}"

        faulty = self._bad[name] | self._worn[name]
        edges = sorted({0, DISK_BLOCKS, *faulty, *(block + 1 for block in faulty)})
        return [(first * BLOCK_SECTORS, (end - first) * BLOCK_SECTORS, *target(first)) for first, end in zip(edges, edges[1:])]

    def _reload(self, name: str) -> None:
        self._mapper.replace(name, self._table(name))

    def read(self, name: str, block: int, count: int) -> bytes:
        return self._store.read(self._start(name) + block, count)

    def write(self, name: str, block: int, content: bytes) -> None:
        self._store.write(self._start(name) + block, content)

    def unreadable(self, name: str) -> set[int]:
        self._bad[name] = {block for block in self._bad[name] if self._dust.try_read(self._start(name) + block) is None}
        return self._bad[name] | self._worn[name]

    def spoil(self, name: str, block: int, is_worn: bool) -> None:
        if is_worn:
            self._worn[name].add(block)
        elif block not in self.unreadable(name):
            self._mapper.message(DUST, f"addbadblock {self._start(name) + block}")
            self._bad[name].add(block)
        self._reload(name)

    def set_dead(self, name: str, is_dead: bool) -> None:
        (self.dead.add if is_dead else self.dead.discard)(name)
        self._reload(name)

    def renew(self, name: str) -> None:
        """Makes it a blank disk without faults."""
        for block in self._bad[name]:
            self._dust.write(self._start(name) + block, bytes(BLOCK_BYTES))
        self.write(name, 0, bytes(DISK_BLOCKS * BLOCK_BYTES))
        if self._bad[name] or self._worn[name] or name in self.dead:
            self._bad[name].clear()
            self._worn[name].clear()
            self.set_dead(name, False)
