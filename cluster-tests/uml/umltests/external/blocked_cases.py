# SPDX-License-Identifier: GPL-2.0-or-later
"""A failed or lost table marks regions that are not in sync. They are not copied, and no I/O waits for that (rules D and H)."""

import time

from umlcluster.daemon import RUN_DIR
from umlcluster.external.diagnosis import entry_of, reason_wait
from umlcluster.external.expect import BLOCKED_SECONDS, expect_equal
from umlcluster.external.mirror import LONG_PADDING_MIB, SLOW_REGIONS, ExternalMirror
from umlcluster.external.testbed import Testbed
from umlcluster.node import Node

from .device_fault_cases import LEG_FAILED
from .suites import LEGS_CLUSTER, legs_case
from .usable_cases import UNCOPIED, WRITTEN_FIRST, end, expect_copies, start_used

# Enough for a loaded machine, and well below the two minutes for which release 0.8 can let such a write wait.
AT_ONCE_SECONDS = 45


def write_at_once(mirror: ExternalMirror, region: int, node: Node) -> None:
    write = mirror.content.start_write(region, node, node.number - 1)
    write.command.check(AT_ONCE_SECONDS)
    mirror.content.accept(write)


@legs_case()
def lost_table_copies_nothing(testbed: Testbed) -> None:
    """Neither a write nor the background resync causes a copy until the reload, which keeps all writes."""
    mirror, lost = start_used(testbed), testbed.nodes[-1]
    testbed.daemons[lost].kill()
    lost.shell(f"rm {RUN_DIR}/external.????????????????")
    testbed.start_daemons(lost)
    for node in reversed(testbed.nodes):
        write_at_once(mirror, UNCOPIED + node.number, node)
    reason_wait(mirror, lost, "state-lost")
    mirror.speed_up()
    written = mirror.legs[1].sectors_written(testbed.nodes)
    time.sleep(BLOCKED_SECONDS)
    mirror.content.check_device(mirror.length, padded=True)
    expect_equal("sectors written to the second leg", mirror.legs[1].sectors_written(testbed.nodes), written)
    expect_copies(mirror, set())
    mirror.reload()
    mirror.content.write(UNCOPIED)  # so that the daemon copies the padding, which is faster
    end(mirror)


@LEGS_CLUSTER.case()
def write_behind_mark_of_failed_table(testbed: Testbed) -> None:
    """A table resumes without a reload after its write has missed the second leg. It marks that region, which is not in sync."""
    mirror, (node, failed) = ExternalMirror.of_kind(testbed, "plain", regions=SLOW_REGIONS), testbed.nodes
    mirror.pad(LONG_PADDING_MIB, in_front=True).slow_down().create()
    testbed.allow(LEG_FAILED)
    mirror.content.write(WRITTEN_FIRST, node)
    mirror.legs[1].fail([failed])
    mirror.content.write(UNCOPIED, failed)
    mirror.legs[1].restore([failed])
    mirror.suspend()
    for each in testbed.nodes:
        mirror.resume([each])
    write_at_once(mirror, UNCOPIED, node)
    expect_equal("the state of the writer's table", entry_of(mirror, node)["state"], "failed")
    expect_copies(mirror, set())
    mirror.content.check_device(mirror.length, padded=True)
    mirror.reload()
    end(mirror)
