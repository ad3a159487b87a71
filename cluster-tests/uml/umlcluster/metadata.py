# SPDX-License-Identifier: GPL-2.0-or-later
"""A second reading of labels and areas on a disk, made without the daemon's code, for checking it."""

import struct

BLOCK_BYTES = 4096
LABEL_TITLE = b"mirrorlogd label"
AREA_TITLE = b"mirrorlogd area "
HEADERS_BLOCK = 64  # the blocks before have the labels that each node has written last
AREAS_MAX = 32
LABEL = struct.Struct("<16sI16s64sQQQIIIBB" + 2 * "16sBQ" + "BBB16s")
HEADER = struct.Struct(f"<16sIBQQQIIBQ{AREAS_MAX}Q")
LEG_STATES = ("good", "building", "out")
FIRST_EPOCH, EPOCH, ROUND = 1 << 48, 1 << 30, 1 << 10  # in the generations of version 2
EMPTY, IN_USE, LEFT = range(3)


class FormatError(Exception):
    """The disk has no label, or a broken one."""


class Label:
    """The label with the highest generation."""

    def __init__(self, file):
        copies = []
        for block in range(HEADERS_BLOCK):
            file.seek(block * BLOCK_BYTES)
            fields = LABEL.unpack(file.read(LABEL.size))
            if fields[0] == LABEL_TITLE:
                copies.append(fields[2:])
        if not copies:
            raise FormatError(f"{file.name} has no label")
        fields = max(copies, key=lambda copy: copy[2])
        self.mirror, name, self.generation, self.size_bytes, self.data_offset_bytes = fields[:5]
        self.name = name.rstrip(b"\0").decode()
        self.region_bytes, self.areas, self.bitmap_blocks, self.this_leg, self.source = fields[5:10]
        self.disks = [fields[10], fields[13]]
        self.states = [LEG_STATES[fields[11]], LEG_STATES[fields[14]]]
        self.note = LEG_STATES[fields[18]] if fields[16] else None  # what a leg is about to become

    @property
    def epoch(self):
        """0 in version 1."""
        return (self.generation - FIRST_EPOCH) // EPOCH + 1 if self.generation >= FIRST_EPOCH else 0

    @property
    def round(self):
        """0 unless a ballot is open."""
        return self.generation % EPOCH // ROUND if self.epoch else 0

    @property
    def region_count(self):
        return -(-self.size_bytes // self.region_bytes)


class Area:
    """What one node has written."""

    def __init__(self, file, label, node):
        file.seek((HEADERS_BLOCK + node - 1) * BLOCK_BYTES)
        fields = HEADER.unpack(file.read(HEADER.size))
        self.node = node
        self.state, self.machine, self.boot, self.life = fields[2:6] if fields[0] == AREA_TITLE else (EMPTY, 0, 0, 0)
        self.lock = range(fields[6], fields[6] + fields[7])
        self.reconnect_open = fields[8] != 0
        self.replied = fields[9]
        self.adopted = fields[10:]
        first = HEADERS_BLOCK + label.areas + 2 * (node - 1) * label.bitmap_blocks
        self.marks = self._regions(file, label, first)
        self.dirt = self._regions(file, label, first + label.bitmap_blocks)

    @staticmethod
    def _regions(file, label, block):
        file.seek(block * BLOCK_BYTES)
        bits = int.from_bytes(file.read(-(-label.region_count // 8)), "little")
        return {region for region in range(label.region_count) if bits >> region & 1}


def label_read(path):
    with open(path, "rb") as file:
        return Label(file)


def areas_read(path):
    """Returns the label of a disk, and all areas on it."""
    with open(path, "rb") as file:
        label = Label(file)
        return label, [Area(file, label, node) for node in range(1, label.areas + 1)]


def covered_regions(path):
    """Regions that may differ between the legs, as this disk alone says."""
    label, areas = areas_read(path)
    covered = set()
    for area in areas:
        adopted = any(other.adopted[area.node - 1] == area.life for other in areas if area.life)
        if area.state == EMPTY or adopted:
            continue
        if area.reconnect_open:
            return set(range(label.region_count))
        covered |= area.dirt | (area.marks if area.state == IN_USE else set())
    return covered
