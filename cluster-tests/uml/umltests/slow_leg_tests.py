# SPDX-License-Identifier: GPL-2.0-or-later
"""A source on dm-delay, while all nodes write."""

import signal
import time

from umlcluster import checks
from umlcluster.busy import Busy
from umlcluster.lab import Lab, test
from umlcluster.load import PROGRESS_SECONDS

from .local_read_tests import expect_disk
from .upkeep_tests import expect_refusal

DELAY_MS = 50
LONG_DELAY_MS = 1500
MOVE_SECONDS = 120  # twice what is promised, for a busy host


def source_wait(busy: Busy, leg: int) -> None:
    for node in busy.nodes:
        status = busy.mirror.status_wait(busy.daemons[node], "the source moves", lambda now: now["read_leg"] == leg, MOVE_SECONDS)
        checks.expect("the legs", [each["state"] for each in status["legs"]], ["good", "good"])
        expect_disk(busy, node, busy.mirror.free_block(3), f"leg{leg}")


@test
def slow_source(lab: Lab) -> None:
    """It is only named while it is read continuously. It then loses its role, and gets it back by a command."""
    busy = Busy(lab, think_ms=2000)
    mirror, (first, second, _) = busy.mirror, busy.nodes
    daemon = busy.daemons[first]
    reader = second.start("dd", f"if={mirror.device}", "of=/dev/null", "bs=512", "iflag=direct")
    epoch, began = daemon.mirror_status("data")["epoch"], time.time()
    for node in busy.nodes:
        mirror.disk_lag(node, "leg0", DELAY_MS)
    mirror.status_wait(daemon, "the leg lags", lambda now: "lags" in now["legs"][0], MOVE_SECONDS)
    lab.note(said := mirror.tell(first, "status"))
    checks.expect("the status names the command", "mirrorlogctl set-source data 1" in said, True)
    mirror.tell(first, "check")
    time.sleep(15)  # in which it would be judged slow
    checks.expect("the epoch", daemon.mirror_status("data")["epoch"], epoch)
    reader.signal(signal.SIGKILL)
    checks.expect("the reader had no error", reader.wait(PROGRESS_SECONDS) <= 0, True)
    source_wait(busy, 1)
    checks.expect("the slow legs", ["slow" in leg for leg in daemon.mirror_status("data")["legs"]], [True, False])
    busy.in_time("the move", began)
    for node in busy.nodes:
        mirror.disk_mend(node, "leg0")
    mirror.status_wait(daemon, "the leg has recovered", lambda now: "slow" not in now["legs"][0], MOVE_SECONDS)
    began = time.time()
    lab.note(mirror.tell(second, "set-source", "data", mirror.disk_device("leg0")))
    source_wait(busy, 0)
    busy.in_time("set-source", began)
    busy.end()


@test
def very_slow_source(lab: Lab) -> None:
    """No ballot begins by itself, and the command needs --force. Such a disk can still join."""
    busy = Busy(lab, node_count=2, think_ms=2000, slices_per_node=2)
    mirror, first = busy.mirror, busy.nodes[0]
    daemon = busy.daemons[first]
    epoch = daemon.mirror_status("data")["epoch"]
    busy.load.stop(busy.nodes)
    for node in busy.nodes:
        mirror.disk_lag(node, "leg0", LONG_DELAY_MS)
    mirror.status_wait(daemon, "the leg is slow", lambda now: "slow" in now["legs"][0], 2 * MOVE_SECONDS)
    time.sleep(15)  # in which a ballot would begin
    status = daemon.mirror_status("data")
    checks.expect("the epoch and the reason", (status["epoch"], status["reason"]), (epoch, "none"))
    expect_refusal(first, "Use --force", "set-source", "data", "1")
    began = time.time()
    mirror.tell(first, "set-source", "data", "1", "--force")
    lab.note(f"set-source took {time.time() - began:.0f} s")
    source_wait(busy, 1)
    mirror.tell(first, "fail", "data", "0", seconds=120)
    mirror.tell(first, "re-add", "data", "0", seconds=240)  # a search must wait for that disk
    for node in busy.nodes:
        mirror.disk_mend(node, "leg0")
    mirror.tell(first, "wait", "data", seconds=240)
    busy.write(*busy.nodes)
    busy.end()
