# SPDX-License-Identifier: GPL-2.0-or-later
"""Node 2 reads from leg 1, which is not the source, while that is safe."""

import time

from umlcluster import checks
from umlcluster.busy import DISK_BROKEN, Busy
from umlcluster.lab import test, wait_until
from umlcluster.writer import BLOCK_BYTES

READ_SECONDS = 3  # after which no exception of guarantee 4 applies


def block_put(busy, disk, block, text):
    with open(busy.cluster.disk_path(disk), "r+b") as file:
        file.seek(busy.mirror.disk_block(block) * BLOCK_BYTES)
        file.write(text.encode().ljust(BLOCK_BYTES))


def block_get(busy, node, block):
    return node.run("dd", f"if={busy.mirror.device}", "bs=4k", f"skip={block}", "count=1", "iflag=direct").strip()


def disk_read_by(busy, node, block):
    """The host writes the name of each disk into a block of it that no writer uses."""
    for disk in ("leg0", "leg1"):
        block_put(busy, disk, block, disk)
    found = block_get(busy, node, block)
    block_put(busy, "leg1", block, "leg0")
    return found


def expect_disk(busy, node, block, disk):
    if (found := disk_read_by(busy, node, block)) != disk:
        raise checks.CheckError(f"{node.name} reads {found!r}, not {disk}")


def local_wait(busy, node, block):
    busy.mirror.status_wait(busy.daemons[node], "reads are local", lambda status: status["read_leg"] == 1)
    expect_disk(busy, node, block, "leg1")


@test
def local_reads(lab):
    """Reads are local only if set. They return for a bad block, before an exit, and before corosync notices a death."""
    busy = Busy(lab, token_ms=10000)
    mirror, (one, two, three) = busy.mirror, busy.nodes
    block = mirror.free_block(3)
    mirror.tell(one, "set", "data", "--leg0-nodes", "1,3", "--leg1-nodes", "2")
    expect_disk(busy, two, block, "leg0")
    mirror.tell(one, "set", "data", "--local-reads", "on")
    local_wait(busy, two, block)
    expect_disk(busy, one, block, "leg0")

    busy.allowed = DISK_BROKEN + "|[Rr]ead fail"
    mirror.disk_spoil(two, "leg1", mirror.disk_block(block))
    expect_disk(busy, two, block, "leg0")
    wait_until("the error is logged", lambda: "a read from the local leg has failed" in busy.daemons[two].log())
    local_wait(busy, two, block)

    busy.daemons[two].stop()
    expect_disk(busy, two, block, "leg0")
    busy.daemons_start([two])
    local_wait(busy, two, block)

    killed = time.time()
    busy.kill(three)
    time.sleep(READ_SECONDS)
    expect_disk(busy, two, block, "leg0")
    lab.note(f"corosync noticed the death after {busy.cluster.membership_wait(busy.alive, killed) - killed:.0f} s")
    busy.confirm_dead(three)
    local_wait(busy, two, block)
    busy.end()
