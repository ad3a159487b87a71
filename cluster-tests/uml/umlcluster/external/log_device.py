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
    """The daemon seals its record of the legs by counting one more region, which is dirty."""
    if (stored := region_count(volume)) not in (regions, regions + 1, ANY_REGION_COUNT):
        raise CheckError(f"the header of {volume.name} has {stored} regions, the mirror has {regions}")
    bits = int.from_bytes(volume.read(regions // 8 + 1, BITMAP_OFFSET), "little")
    if stored == regions + 1 and bits >> regions & 1:
        raise CheckError(f"the region of the seal is clean in {volume.name}, so a longer mirror would not copy it")
    return {region for region in range(regions) if not bits >> region & 1}


def initialize_like_lvm(volume, fill):
    """LVM fills a new log with 0x00, or with 0xff for --nosync, and writes a header that fits any mirror."""
    header = HEADER.pack(MAGIC, VERSION, ANY_REGION_COUNT)
    volume.write(header.ljust(LVM_INITIALIZED_BYTES, bytes([fill])))
