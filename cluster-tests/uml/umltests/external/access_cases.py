# SPDX-License-Identifier: GPL-2.0-or-later
"""Resync and I/O that meet in one region."""

from umlcluster.daemon import RUN_DIR
from umlcluster.external.content import REGION_BLOCKS
from umlcluster.external.diagnosis import reason_wait
from umlcluster.external.expect import expect, expect_equal
from umlcluster.external.mirror import LONG_PADDING_MIB, SLOW_LEG_MS, SLOW_REGIONS, ExternalMirror
from umlcluster.lab import wait_until

from .device_fault_cases import LEG_FAILED
from .suites import FAULTS, SYNC

REWRITE = """
for block in {blocks}; do
    dd if={path} of=/run/block$block bs=4k skip=$block count=1 iflag=direct status=none
    while [ ! -e /run/enough ]; do
        dd if=/run/block$block of={path} bs=4k seek=$block oflag=direct status=none
    done &
    sleep 0.03
done
echo writing
wait
rm /run/enough
"""


@SYNC.case()
def region_that_is_never_idle(testbed):
    """Several writers overlap in one region, so the kernel never clears it. The restart makes it due."""
    mirror, node = ExternalMirror(testbed).start_synced(), testbed.node
    mirror.legs[1].delay_writes([node], SLOW_LEG_MS)
    blocks = " ".join(str(block) for block in range(REGION_BLOCKS))
    writers = node.start("sh", "-c", REWRITE.format(blocks=blocks, path=mirror.path))
    wait_until("the writers run", lambda: "writing" in writers.stdout())
    testbed.daemons[node].kill()
    testbed.start_daemons(node)
    mirror.sync_wait()
    expect_equal("copies", testbed.log_status(node)["repaired_regions"], 1)
    node.run("touch", "/run/enough")
    writers.check(90)
    mirror.finish()


@SYNC.case()
def table_without_state_writes_all_legs(testbed):
    mirror, node = ExternalMirror(testbed).start_synced(), testbed.node
    testbed.daemons[node].kill()
    node.shell(f"rm {RUN_DIR}/external.????????????????")
    testbed.start_daemons(node)
    mirror.content.write(5)
    expect_equal("reason", testbed.log_status(node)["reason"], "state-lost")
    mirror.check_legs()
    mirror.reload()
    mirror.finish()


@FAULTS.case()
def new_leg_fails_in_a_copy_by_the_kernel(testbed):
    """That kernel knows the error, and holds the write. The suspend for the repair must end, and the write must be kept."""
    mirror, node = ExternalMirror(testbed), testbed.node
    testbed.allow(LEG_FAILED)
    mirror.legs[1].fail([node])
    reason_wait(mirror.create(), node, "leg-failed", "a copy to leg 1")
    write = mirror.content.start_write(20)
    reason_wait(mirror, node, "leg-failed", "Writes wait until the table is replaced")
    mirror.suspend()
    expect(write.reached(mirror.legs[0]), "the first leg has the write")
    mirror.speed_up()
    mirror.reload()
    mirror.content.complete(write)
    mirror.finish()


@FAULTS.case()
def new_leg_fails_under_a_waiting_write(testbed):
    """The daemon's copy fails. The write continues on the first leg, and the repair keeps it."""
    mirror, node = ExternalMirror(testbed, regions=SLOW_REGIONS), testbed.node
    testbed.allow(LEG_FAILED)
    mirror.pad(LONG_PADDING_MIB, in_front=True).slow_down().create().content.write(1)
    mirror.legs[1].suspend([node])
    write = mirror.content.start_write(20)
    wait_until("the write waits for its copy", lambda: testbed.log_status(node)["waiting_requests"] > 0)
    mirror.legs[1].fail([node])
    mirror.content.complete(write)
    expect(write.reached(mirror.legs[0]), "the first leg has the write")
    reason_wait(mirror, node, "leg-failed", "a copy to leg 1")
    mirror.suspend()
    mirror.speed_up()
    mirror.reload()
    mirror.content.write(21)  # so that the daemon copies the padding, which is faster
    mirror.finish()
