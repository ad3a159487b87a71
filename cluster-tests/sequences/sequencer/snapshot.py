# SPDX-License-Identifier: GPL-2.0-or-later
"""What the raw disks hold at one moment."""

import io
from collections.abc import Sequence

from umlcluster import metadata

from .disks import BLOCK_BYTES, NAMES, Disks
from .oracle import Copy, Finding, View

MIRROR_BLOCKS = 384
REGION_BLOCKS = 32
HEAD_BLOCKS = 256  # the data offset
SLOTS = 2
METADATA_BLOCKS = metadata.HEADERS_BLOCK + 3 * SLOTS
IN_TRANSIT = metadata.LABEL_TITLE + b"\xff\xff"

# For each block in the order of the regions, where it is on a leg, and on a plain disk. protocol/FORMATS has the layout.
ON_LEG = range(HEAD_BLOCKS, HEAD_BLOCKS + MIRROR_BLOCKS)
CREATED_ORDER = range(MIRROR_BLOCKS)
ADOPTED_ORDER = [block % MIRROR_BLOCKS for block in ON_LEG]


def split(content: bytes) -> list[bytes]:
    return [content[offset : offset + BLOCK_BYTES] for offset in range(0, len(content), BLOCK_BYTES)]


def read_copies(disks: Disks, name: str, places: Sequence[int]) -> list[Copy]:
    first, unreadable = min(places), disks.unreadable(name)
    blocks = split(disks.read(name, first, len(places)))
    return [None if place in unreadable else blocks[place - first] for place in places]


class Snapshot:
    def __init__(self, disks: Disks) -> None:
        self.heads = {name: disks.read(name, 0, METADATA_BLOCKS) for name in NAMES}
        self.superblocks = {}
        for name, head in self.heads.items():
            if head.startswith(IN_TRANSIT):
                raise Finding(f"stranded: {name} is neither a leg nor a plain disk")
            if any(head.startswith(metadata.LABEL_TITLE, offset) for offset in range(0, len(head), BLOCK_BYTES)):
                self.superblocks[name] = metadata.Label(io.BytesIO(head))
        if not self.superblocks:
            raise Finding("lost: no disk has a superblock")
        newest = max(self.superblocks.values(), key=lambda superblock: superblock.rank)
        assert (newest.data_offset_bytes, newest.size_bytes) == (HEAD_BLOCKS * BLOCK_BYTES, MIRROR_BLOCKS * BLOCK_BYTES)
        self.name: str = newest.name
        self.legs: list[str | None] = metadata.leg_names(self.superblocks, newest)
        replacements = frozenset(self.legs[number] for number in newest.replacements)
        states = {disk: state for disk, state in zip(self.legs, newest.states) if disk}
        copies = {name: read_copies(disks, name, ON_LEG) for name in self.superblocks if name not in disks.dead}
        self.view = View(states, self.legs[newest.source], copies, replacements)
        self.has_unnoticed_death = any(state != "out" and disk in disks.dead for disk, state in states.items())
        self.is_changing = bool(newest.note or replacements or "building" in newest.states or self.has_unnoticed_death)

    def pending_regions(self) -> set[int]:
        """The regions in the resync bitmap."""
        slots = [metadata.Area(io.BytesIO(self.heads[disk]), self.superblocks[disk], 1) for disk in self.view.legs("good")]
        return {region for slot in slots for region in slot.dirt}

    def disk_named(self, word: str) -> str | None:
        """The disk that an argument of a command means."""
        if word.isdigit():
            return self.legs[int(word)] if int(word) < len(self.legs) else None
        by_uuid = {superblock.this_disk.hex(): name for name, superblock in self.superblocks.items()}
        return word if word in NAMES else by_uuid.get(word.replace("-", ""))

    def __str__(self) -> str:
        legs = [f"{disk} {self.view.states[disk]}" if disk else "no disk" for disk in self.legs]
        return f"{self.name}: {', '.join(legs)}; source {self.view.source}"
