# SPDX-License-Identifier: GPL-2.0-or-later
"""Long queues of writes on slow disks (hazard K24). The benchmark's machine runs the same script on a later kernel."""

import pathlib
import time

from umlcluster import checks
from umlcluster.busy import Busy
from umlcluster.guest import BUILD, MODULE_ROOT, SHARE
from umlcluster.lab import Lab, test

from .leg_tests import DISK_BROKEN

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


@test
def leg_dies_during_zeroing(lab: Lab) -> None:
    """One request queues a minute of writes. Its node is busy, but neither failed nor expelled."""
    busy = Busy(lab, leg_mib=320, daemon_options=["--fence-timeout=10"])
    mirror, (zeroer, other, _) = busy.mirror, busy.nodes
    busy.load.stop(busy.nodes)
    for disk in "leg0", "leg1":
        mirror.disk_limit(zeroer, disk)
    zeroing = zeroer.start("blkdiscard", "--force", "--zeroout", "--length=300M", mirror.device)
    for _ in range(15):
        time.sleep(1)
        checks.expect("the state", busy.daemons[zeroer].mirror_status("data")["state"], "good")
    checks.expect("the status names the queue", "busy" in mirror.tell(zeroer, "status").lower(), True)

    began, states = time.time(), set()
    mirror.disk_break(other, "leg1")
    mirror.status_wait(busy.daemons[other], "the leg is out", lambda now: now["legs"][1]["state"] == "out")
    other.run("dd", "if=/dev/zero", f"of={mirror.device}", "bs=4k", "count=1", "oflag=direct", "conv=fsync")
    lab.note(f"another node wrote after {time.time() - began:.0f} s")
    while zeroing.status() is None and time.time() < began + 300:
        states |= {busy.daemons[node].mirror_status("data")["state"] for node in busy.nodes}
        time.sleep(1)
    zeroing.check(1)
    checks.expect("the request has outlasted --fence-timeout", time.time() - began > 20, True)
    checks.expect("the states meanwhile", states, {"degraded"})
    for node in busy.nodes:
        checks.expect(f"{node.name} has expelled a node", "have waited for node" in busy.daemons[node].log(), False)

    mirror.disk_mend(other, "leg1")
    for disk in "leg0", "leg1":
        mirror.disk_mend(zeroer, disk)
    mirror.tell(other, "re-add", "data", "1")
    busy.good_wait()
    other.run("cmp", "--bytes=300M", mirror.device, "/dev/zero")
    checks.check_legs_equal(mirror)
    checks.check_complaints(busy.nodes, DISK_BROKEN)
    checks.check_daemons(busy.daemons.values())
