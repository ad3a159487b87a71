# SPDX-License-Identifier: GPL-2.0-or-later
"""The format of the kernel's `disk` log, implemented independently of the daemon."""

import struct

from ..checks import CheckError

MAGIC = 0x4D695272
VERSION = 2
HEADER = struct.Struct("<IIQ")  # magic, version, number of regions
BITMAP_OFFSET = 1024  # one bit for each region; 1 is clean
ANY_REGION_COUNT = (1 << 64) - 1
LVM_INITIALIZED_BYTES = 64 << 10


def region_count(volume):
    magic, version, regions = HEADER.unpack(volume.read(HEADER.size))
    if (magic, version) != (MAGIC, VERSION):
        raise CheckError(f"{volume.name} is not a dirty log: magic {magic:#x}, version {version}")
    return regions


def dirty_regions(volume, regions):
    if (stored := region_count(volume)) not in (regions, ANY_REGION_COUNT):
        raise CheckError(f"the header of {volume.name} has {stored} regions, the mirror has {regions}")
    bits = int.from_bytes(volume.read((regions + 7) // 8, BITMAP_OFFSET), "little")
    return {region for region in range(regions) if not bits >> region & 1}


def initialize_like_lvm(volume, fill):
    """LVM fills a new log with 0x00, or with 0xff for --nosync, and writes a header that fits any mirror."""
    header = HEADER.pack(MAGIC, VERSION, ANY_REGION_COUNT)
    volume.write(header.ljust(LVM_INITIALIZED_BYTES, bytes([fill])))
