# SPDX-License-Identifier: GPL-2.0-or-later
"""Writes that reach only one leg, so that the legs certainly differ when the writer dies."""

from . import checks
from .cluster import on_each
from .lab import wait_until
from .writer import BLOCK_BYTES


def block_differs(mirror, block):
    contents = set()
    for disk in mirror.good_disks():
        with open(mirror.cluster.disk_path(disk), "rb") as file:
            file.seek(mirror.disk_block(block) * BLOCK_BYTES)
            contents.add(file.read(BLOCK_BYTES))
    return len(contents) > 1


def start_torn_writes(busy, nodes):
    """Each node starts a write that never completes, and must be killed afterwards. Returns the regions.

    The load does not write to these blocks, so only a resync can make the legs equal again."""
    mirror = busy.mirror
    _, disk = mirror.source_and_other()
    regions = dict(zip(nodes, busy.lab.chance.sample(range(mirror.region_count - 1), len(nodes))))

    def tear(node):
        block = mirror.free_block(regions[node])
        mirror.disk_stall_block(node, disk, mirror.disk_block(block))
        node.start("dd", "if=/dev/urandom", f"of={mirror.device}", f"bs={BLOCK_BYTES}", "count=1", "oflag=direct", f"seek={block}")
        wait_until(f"the write of {node.name} reaches one leg", lambda: block_differs(mirror, block))

    on_each(tear, nodes)
    return set(regions.values())


def check_torn(busy, regions, accident=None):
    """Like check_dirt_known(), but the legs must differ in these regions. Returns all regions that differ."""
    differing, _ = checks.check_dirt_known(busy.mirror, accident)
    if equal := regions - differing:
        raise checks.CheckError(f"the legs should differ in regions {checks.few(equal)}")
    return differing
