# SPDX-License-Identifier: GPL-2.0-or-later
"""Buffered writers on slow disks (hazard K24). The benchmark's machine runs the same script on a later kernel."""

import pathlib

from umlcluster.guest import BUILD, MODULE_ROOT, SHARE
from umlcluster.lab import Lab, test

SCRIPT = pathlib.Path(__file__).resolve().parents[2] / "buffered-writers"

# Four requests of 128 KiB in 50 ms.
SLOW_DISKS = f"""modprobe -d {MODULE_ROOT} -a sd_mod dm-flakey gfs2
modprobe -d {MODULE_ROOT} scsi_debug dev_size_mb=320 add_host=3 per_host_store=1 ndelay=50000000
for disk in sda sdb sdc; do
    timeout 30 sh -c "until [ -e /sys/block/$disk/queue/scheduler ]; do sleep 0.2; done"
    echo none >/sys/block/$disk/queue/scheduler
    echo 128 >/sys/block/$disk/queue/max_sectors_kb
    echo 4 >/sys/block/$disk/device/queue_depth
    echo 4 >/sys/block/$disk/queue/nr_requests
done
"""


def run_parts(lab: Lab, parts: str) -> None:
    node = lab.cluster(1, corosync=False, memory_mib=2048).nodes[0]
    node.shell(SLOW_DISKS)
    node.shell("echo 60 >/proc/sys/vm/dirty_ratio")  # as on a larger host
    node.file_put(SCRIPT.name, SCRIPT.read_text(encoding="utf-8"))
    node.shell(f"PATH={BUILD}:$PATH sh {SHARE}/{SCRIPT.name} $(cat /sys/block/sd[abc]/dev) {parts} >&2", seconds=900)


@test
def leg_dies_under_ext4(lab: Lab) -> None:
    """A buffered writer on ext4 gets no error, and both legs have its data after the re-add."""
    run_parts(lab, "ext4")


@test
def leg_dies_under_xfs(lab: Lab) -> None:
    """A buffered writer on XFS gets no error, and both legs have its data after the re-add."""
    run_parts(lab, "xfs")


@test
def leg_dies_under_gfs2(lab: Lab) -> None:
    """A buffered writer on GFS2 gets no error, and both legs have its data after the re-add."""
    run_parts(lab, "gfs2")


@test
def long_write_queue(lab: Lab) -> None:
    """A queue of half a minute is not critical, and a leg can be added and removed meanwhile."""
    run_parts(lab, "backlog")
