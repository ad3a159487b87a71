# SPDX-License-Identifier: GPL-2.0-or-later
"""The conversion of a mirror to superblock version 2."""

import json
import pathlib

from umlcluster import checks
from umlcluster.busy import Busy
from umlcluster.daemon import RUN_DIR
from umlcluster.external.expect import expect_equal
from umlcluster.guest import BUILD
from umlcluster.lab import Lab, test, wait_until
from umlcluster.metadata import BLOCK_BYTES
from umlcluster.mirror import SECTOR_BYTES
from umlcluster.mixed import NEW, RELEASE_0_2, RELEASE_0_3, Mixed, release_dir

from .release_tests import check_content, disk_read, expect_older_daemon_refuses, upgrade_offline

DELAYS_MS = {"leg0": 400, "leg1": 650}
WRITES_PER_LEG = 6  # the proposal, the accept record and the decision, each into both blocks of the node


@test
def conversion(lab: Lab) -> None:
    """A new mirror is converted when it is activated. Re-add and rename then work on version 2."""
    busy = Busy(lab, node_count=1, leg_mib=8)
    node, mirror = busy.nodes[0], busy.mirror
    mirror.converted_wait()
    mirror.tell(node, "fail", "data", "1")
    busy.load.progress_wait(busy.nodes)
    mirror.tell(node, "re-add", "data", "1")
    busy.check()
    epoch = mirror.newest_areas()[0].epoch
    examined = json.loads(mirror.tell(node, "examine", mirror.disk_device("leg1"), "--json"))["mirror"]
    for shown in examined, busy.daemons[node].mirror_status("data"):
        expect_equal("the format and the epoch", (shown["format_version"], shown["epoch"]), (2, epoch))
    expect_equal("status names the old format", "format 1" in mirror.tell(node, "status"), False)
    busy.end()
    mirror.tell(node, "rename", "data", "other")
    mirror.tell(node, "activate", "other")
    mirror.tell(node, "wait", "other")


@test
def conversion_keeps_releases_out(lab: Lab) -> None:
    """Releases 0.2 and 0.3 refuse a converted mirror without writing to it, and it works again after the next upgrade."""
    for commit in RELEASE_0_2, RELEASE_0_3:
        busy = Mixed(lab, release_dir(lab, commit), node_count=1, leg_mib=8)
        node = busy.nodes[0]
        busy.upgrade_by_reload(node)
        busy.mirror.converted_wait()
        expect_older_daemon_refuses(busy, node)
        busy.end()
        busy.cluster.close()


def _records(busy: Mixed) -> tuple[bytes, ...]:
    """The superblocks and accept records of node 1 on each leg."""
    areas = [disk_read(busy, disk, 0, 2 * BLOCK_BYTES) for disk in DELAYS_MS]
    return tuple(area[: 3 * SECTOR_BYTES] + area[BLOCK_BYTES : BLOCK_BYTES + 3 * SECTOR_BYTES] for area in areas)


def _record_conversion(busy: Mixed) -> list[dict[str, bytes]]:
    """Activates on slow disks. Returns what a power cut after each write would have left on them."""
    node, mirror = busy.nodes[0], busy.mirror
    for disk, delay_ms in DELAYS_MS.items():
        mirror.disk_slow(node, disk, delay_ms)
    seen, images = [_records(busy)], []

    def is_complete() -> bool:
        if _records(busy) != seen[-1]:
            with checks.frozen(busy.cluster):
                seen.append(_records(busy))
                images.append({disk: pathlib.Path(busy.cluster.disk_path(disk)).read_bytes() for disk in DELAYS_MS})
        return all(len(set(states)) > WRITES_PER_LEG for states in zip(*seen))

    node.start(f"{BUILD}/mirrorlogctl", "activate", "data")
    wait_until(f"{WRITES_PER_LEG} writes to each leg", is_complete, poll_seconds=0.01)
    busy.power_cut()
    label = mirror.newest_areas()[0]
    expect_equal("the epoch and round after these writes", (label.epoch, label.round), (2, 0))
    return images


@test
def power_cut_while_converting(lab: Lab) -> None:
    """The power fails after each write of the conversion. The mirror activates with both legs and all data, and is converted."""
    busy = Mixed(lab, release_dir(lab, RELEASE_0_3), node_count=1, leg_mib=8)
    node, mirror, label = busy.nodes[0], busy.mirror, busy.mirror.label
    busy.end()
    data = disk_read(busy, "leg0", label.data_offset_bytes, label.size_bytes)
    upgrade_offline(busy)
    images = _record_conversion(busy)
    busy.boot(node)
    busy.expect_versions(NEW)
    for image in images:
        busy.daemons[node].stop()
        node.shell(f"rm -r {RUN_DIR}")
        for disk, content in image.items():
            with open(busy.cluster.disk_path(disk), "r+b") as file:
                file.write(content)
        busy.daemons_start([node])
        mirror.activate(node)
        mirror.converted_wait()
        busy.good_wait()
        check_content(busy, node, [data])
        mirror.deactivate(node)
    checks.check_daemons(busy.daemons.values())
    lab.note(f"{len(images)} states of the disks")
