# SPDX-License-Identifier: GPL-2.0-or-later
"""A second reading of labels and areas on a disk, made without the daemon's code, for checking it."""

import struct

BLOCK_BYTES = 4096
LABEL_TITLE = b"mirrorlogd label"
AREA_TITLE = b"mirrorlogd area "
HEADERS_BLOCK = 64  # the blocks before have the labels that each node has written last
AREAS_MAX = 32
LABEL = struct.Struct("<16sI16s64sQQQIIIBB")
NOTE_OFFSET = 188
FEATURES_OFFSET, FEATURE_MORE_LEGS = 207, 2  # from here on: version 2
LEG = struct.Struct("<16sB")
LEG_OFFSETS = (138, 163, 216, 241)
LISTED_OFFSET, NUMBERS_OFFSET, WIDE_NOTE_OFFSET = 456, 458, 470
SECTOR_BYTES = 512
HEADER = struct.Struct(f"<16sIBQQQIIBQ{AREAS_MAX}Q")
LEG_STATES = ("good", "building", "out")
FIRST_EPOCH, EPOCH, ROUND = 1 << 48, 1 << 30, 1 << 10  # in the generations of version 2
EMPTY, IN_USE, LEFT = range(3)


class FormatError(Exception):
    """The disk has no label, or a broken one."""


class Label:
    """The label with the highest generation. Its lists of legs, and `source`, go by the numbers that users see."""

    def __init__(self, file):
        copies = []
        for block in range(HEADERS_BLOCK):
            file.seek(block * BLOCK_BYTES)
            if (sector := file.read(SECTOR_BYTES)).startswith(LABEL_TITLE):
                copies.append(sector)
        if not copies:
            raise FormatError(f"{file.name} has no label")
        sector = max(copies, key=lambda copy: LABEL.unpack_from(copy)[4])
        _, version, self.mirror, name, self.generation, self.size_bytes, self.data_offset_bytes, *rest = LABEL.unpack_from(sector)
        self.name = name.rstrip(b"\0").decode()
        self.region_bytes, self.areas, self.bitmap_blocks, this_leg, source = rest
        self.is_plain = version == 1 or not sector[FEATURES_OFFSET] & FEATURE_MORE_LEGS
        self.indexes = [0, 1] if self.is_plain else sorted(
            (index for index in range(len(LEG_OFFSETS)) if sector[LISTED_OFFSET] >> index & 1),
            key=lambda index: sector[NUMBERS_OFFSET + 3 * index])  # fmt: skip
        legs = [LEG.unpack_from(sector, offset) for offset in LEG_OFFSETS]
        self.disks = [legs[index][0] for index in self.indexes]
        self.states = [LEG_STATES[legs[index][1]] for index in self.indexes]
        self.this_disk, self.source = legs[this_leg][0], self.indexes.index(source)
        self.replacements = [number for number, index in enumerate(self.indexes) if sector[NUMBERS_OFFSET + 3 * index + 1]]
        note = NOTE_OFFSET if self.is_plain or sector[NOTE_OFFSET] else WIDE_NOTE_OFFSET
        self.note = LEG_STATES[sector[note + 2]] if sector[note] else None  # what a leg is about to become

    @property
    def rank(self):
        """The first label of an added disk can have the same generation as the mirror's, and yields to it."""
        return self.generation, self.is_plain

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


def leg_names(labels, newest):
    """Which of {name: label} each leg of the newest one is; None if it has no disk, or none of these."""
    names = {label.this_disk: name for name, label in reversed(labels.items()) if any(label.this_disk)}
    return [names.get(disk) for disk in newest.disks]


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
