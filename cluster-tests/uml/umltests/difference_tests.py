# SPDX-License-Identifier: GPL-2.0-or-later
"""One of two legs is damaged, and the administrator follows "Two legs differ" in mirrorlog(7)."""

import re
import time

from umlcluster import recipe
from umlcluster.busy import Busy
from umlcluster.external.expect import expect_equal
from umlcluster.guest import BUILD
from umlcluster.lab import Lab, test, wait_until
from umlcluster.node import Node

from .adoption_tests import shell
from .leg_tests import disk_fails, leg_state_wait
from .local_read_tests import block_get, block_put
from .slow_leg_tests import DELAY_MS, MOVE_SECONDS
from .spread_read_tests import last_block, spread, spread_wait
from .upkeep_tests import expect_refusal

SECTION = "Two legs differ"


def damage(busy: Busy, disk: str, block: int) -> None:
    for each in "leg0", "leg1":
        block_put(busy, each, block, "damaged" if each == disk else "intact")


def expect_all_read(busy: Busy, block: int, text: str) -> None:
    for node in busy.nodes:
        busy.mirror.status_wait(busy.daemons[node], "one leg is read", lambda status: len(status["read_legs"]) == 1, 10)
        expect_equal(f"the block on {node.name}", block_get(busy, node, block), text)


def copy_on(busy: Busy, node: Node, disk: str, listing: str) -> str:
    ((start, length),) = re.findall(r"offset (\d+) length (\d+)", listing)
    shell(node, f"cd /run; DISK={busy.mirror.disk_device(disk)} START={start} LENGTH={length}",
          *recipe.commands("Reading the superblock with mirrorlogctl")[0], *recipe.commands("Mapping the data")[1],
          *recipe.commands(SECTION)[1])
    return str(node.run("tail", "-c4096", "/run/copy")).strip()


@test
def damaged_source(lab: Lab) -> None:
    """Spread reads hide the damage only until a verify finds it. Both copies can be seen, and the other leg's is kept."""
    busy = Busy(lab, node_count=2, token_ms=10000, think_ms=200, slices_per_node=2)
    mirror, (one, two) = busy.mirror, busy.nodes
    block = last_block(busy, 1)
    spread(busy)
    damage(busy, "leg0", block)
    expect_equal("the block, which leg 1 serves", block_get(busy, two, block), "intact")
    listing = shell(one, *recipe.commands(SECTION)[0])
    expect_equal("the result names the source", "a repair keeps leg 0" in listing, True)
    expect_all_read(busy, block, "damaged")
    said = mirror.tell(two, "status")
    expect_equal("the status names it", "the source is leg 0" in said and "which keeps leg 0" in said, True)
    expect_equal("the copies", [copy_on(busy, two, disk, listing) for disk in ("leg0", "leg1")], ["damaged", "intact"])
    set_source, repair = recipe.commands(SECTION)[2]
    expect_refusal(two, "would change the data", *set_source.split()[1:])
    said = shell(two, f"{set_source} --force", repair)
    expect_equal("the repair names the leg", "the repair has kept leg 1" in said, True)
    for node in busy.nodes:
        spread_wait(busy, node)
        expect_equal("the repaired block", block_get(busy, node, block), "intact")
    busy.end()


@test
def source_slows_during_verify(lab: Lab) -> None:
    """The run has found the other leg damaged, and a power cut ends it."""
    busy = Busy(lab, node_count=1, slices_per_node=2)
    mirror, node = busy.mirror, busy.nodes[0]
    daemon, block = busy.daemons[node], mirror.free_block(1)
    busy.load.stop(busy.nodes)
    damage(busy, "leg1", block)
    mirror.tell(node, "copy", "rate", "32K")  # a faster run would count as load, which explains the lag
    node.start(f"{BUILD}/mirrorlogctl", "verify", "data")
    mirror.status_wait(daemon, "a region differs", lambda status: status["mismatched_regions"] == 1)
    for is_running in True, False:
        mirror.disk_lag(node, "leg0", DELAY_MS)
        mirror.status_wait(daemon, "the source is slow", lambda status: "slow" in status["legs"][0], MOVE_SECONDS)
        time.sleep(5)  # in which it would lose its role
        status = daemon.mirror_status("data")
        expect_equal("the run and the count", (status["verifying"], status["mismatched_regions"]), (is_running, 1))
        expect_all_read(busy, block, "intact")
        if is_running:
            busy.power_cut()
            busy.come_back(node)
            busy.load.stop(busy.nodes)
    expect_equal("the repair names the leg", "has kept leg 0" in mirror.tell(node, "verify", "data", "--repair", seconds=240), True)
    mirror.disk_mend(node, "leg0")
    expect_all_read(busy, block, "intact")
    busy.write(node)
    busy.end()


@test
def source_fails_while_legs_differ(lab: Lab) -> None:
    """Its disk has the only good copy, and is not overwritten without --force."""
    busy = Busy(lab, node_count=1, slices_per_node=2)
    mirror, node = busy.mirror, busy.nodes[0]
    daemon, block = busy.daemons[node], mirror.free_block(1)
    damage(busy, "leg1", block)
    listing = mirror.tell(node, "verify", "data", "--list")
    mirror.tell(node, "set", "data", "--re-add-after", "1s")
    disk_fails(busy, busy.nodes, "leg0")
    mirror.disk_mend(node, "leg0")
    wait_until("healing is refused", lambda: "only good copy" in daemon.mirror_status("data")["re_add_failure"], MOVE_SECONDS)
    expect_equal("the count", daemon.mirror_status("data")["mismatched_regions"], 1)
    mirror.tell(node, "set", "data", "--re-add-after", "off")
    expect_equal("the status warns", "overwritten only with --force" in mirror.tell(node, "status", columns=200), True)
    expect_refusal(node, "use --force", "re-add", "data", "0")
    expect_equal("the copy on the failed disk", copy_on(busy, node, "leg0", listing), "intact")
    shell(node, f"tail -c4096 /run/copy | dd of={mirror.device} bs=4k seek={block} iflag=fullblock oflag=direct")
    mirror.tell(node, "re-add", "data", "0", "--force")
    leg_state_wait(busy, 0, "good")
    expect_all_read(busy, block, "intact")
    busy.end()
