# SPDX-License-Identifier: GPL-2.0-or-later
"""A source on dm-delay loses its role, while all nodes write and one reads."""

import signal
import time

from umlcluster import checks
from umlcluster.busy import Busy
from umlcluster.lab import Lab, test
from umlcluster.load import PROGRESS_SECONDS

from .local_read_tests import expect_disk

DELAY_MS = 50
MOVE_SECONDS = 120  # twice what is promised, for a busy host
PAUSE_SECONDS = 10  # a longer wait counts as an outage


@test
def slow_source(lab: Lab) -> None:
    """All nodes then read the other leg, and name the slow one until it recovers."""
    busy = Busy(lab, think_ms=200)
    mirror = busy.mirror
    reader = busy.nodes[1].start("dd", f"if={mirror.device}", "of=/dev/null", "bs=512", "iflag=direct")
    began = time.time()
    for node in busy.nodes:
        mirror.disk_lag(node, "leg0", DELAY_MS)
    for node in busy.nodes:
        status = mirror.status_wait(busy.daemons[node], "the source has moved", lambda now: now["read_leg"] == 1, MOVE_SECONDS)
        checks.expect("the legs", [(leg["state"], "slow" in leg) for leg in status["legs"]], [("good", True), ("good", False)])
        checks.expect("the reason", status["reason"], "none")
    lab.note(f"the source moved after {time.time() - began:.0f} s")
    reader.signal(signal.SIGKILL)
    checks.expect("the reader had no error", reader.wait(PROGRESS_SECONDS) <= 0, True)
    busy.in_time("the move", began, PAUSE_SECONDS)
    for node in busy.nodes:
        expect_disk(busy, node, mirror.free_block(3), "leg1")
        mirror.disk_mend(node, "leg0")
    mirror.status_wait(busy.daemons[busy.nodes[0]], "the leg has recovered", lambda now: "slow" not in now["legs"][0], MOVE_SECONDS)
    busy.end()
