# SPDX-License-Identifier: GPL-2.0-or-later
"""Hot spares, automatic re-add and scheduled verify."""

import json
import pathlib
import re
import time

from umlcluster.busy import DISK_BROKEN, Busy, busy_test
from umlcluster.cluster import on_each
from umlcluster.external.expect import expect_equal
from umlcluster.guest import BUILD
from umlcluster.lab import test, wait_until
from umlcluster.mirror import COPY_SECONDS
from umlcluster.writer import BLOCK_BYTES

from .leg_tests import disk_fails, leg_state_wait

UNIT = pathlib.Path(__file__).resolve().parents[3] / "contrib/systemd/mirrorlog-verify.service.in"
QUIET_SECONDS = 3  # in which something must not happen that would be due after one


def expect_refusal(node, words, *arguments):
    command = node.start(f"{BUILD}/mirrorlogctl", *arguments)
    expect_equal(f"the exit status of {command}", command.wait(COPY_SECONDS), 1)
    expect_equal(f"'{words}' in '{command.stderr()}'", words in command.stderr(), True)


def spares(busy, node):
    return [spare["device"] for spare in json.loads(busy.mirror.tell(node, "spare", "list", "--json"))["spares"]]


def count_logged(busy, words):
    return sum(daemon.log().count(words) for daemon in busy.daemons.values())


def break_everywhere(busy, disk):
    """Unlike disk_fails(), this does not wait to see the leg out, which a spare soon ends."""
    busy.allowed = DISK_BROKEN
    on_each(lambda node: busy.mirror.disk_break(node, disk), busy.nodes)


def expect_leg_stays_out(busy, leg):
    time.sleep(QUIET_SECONDS)
    expect_equal("the leg", busy.daemons[busy.nodes[0]].mirror_status("data")["legs"][leg]["state"], "out")


@busy_test
def spare_takes_over(busy):
    """One node replaces a dead disk with a spare that all see, but not a disk that an administrator has failed."""
    mirror, (first, second, third) = busy.mirror, busy.nodes
    (source, disk), new = mirror.source_and_other(), mirror.spare_disk()
    leg, spare, taken = mirror.leg_disks().index(disk), mirror.disk_device(new), "replacing it with a spare"
    before = count_logged(busy, taken)

    expect_refusal(second, "are one disk", "spare", "add", "data", mirror.disk_device(mirror.leg_disks()[0]))
    mirror.disk_break(third, new)
    expect_refusal(second, "node 3 does not see the disk", "spare", "add", "data", spare, "--wipe")
    mirror.disk_mend(third, new)
    expect_equal("the spares after a refusal", spares(busy, first), [])
    mirror.tell(second, "spare", "add", "data", spare)
    expect_equal("the spares", spares(busy, third), [spare])
    expect_refusal(third, "is a spare of data", "create", "other", "--leg", spare, "--leg", "missing", "--wipe")
    mirror.tell(third, "set", "data", "--spare-after", "1s")

    mirror.tell(third, "fail", "data", str(leg))
    expect_leg_stays_out(busy, leg)
    mirror.tell(first, "re-add", "data", str(leg))
    busy.good_wait()

    break_everywhere(busy, disk)
    wait_until("the spare is in sync", lambda: set(mirror.good_disks()) == {source, new}, COPY_SECONDS)
    expect_equal("the replacements begun", count_logged(busy, taken) - before, 1)
    expect_equal("the spares that are left", spares(busy, second), [])
    on_each(lambda node: mirror.disk_mend(node, disk), busy.nodes)
    mirror.tell(first, "set", "data", "--spare-after", "off")


@busy_test
def disk_is_re_added(busy):
    """A disk returns by itself once all nodes reach it, gets only what it has missed, and waits longer the next time."""
    mirror, (first, second, third) = busy.mirror, busy.nodes
    _, disk = mirror.source_and_other()
    leg, status = mirror.leg_disks().index(disk), busy.daemons[first].mirror_status
    disk_fails(busy, busy.nodes, disk)
    uuid = status("data")["legs"][leg]["disk"]
    mirror.tell(second, "set", "data", "--re-add-after", "1s")
    delay = status("data")["re_add_delay_s"]

    on_each(lambda node: mirror.disk_mend(node, disk), [first, second])
    expect_leg_stays_out(busy, leg)
    mirror.disk_mend(third, disk)
    leg_state_wait(busy, leg, "good")
    expect_equal("the disk's UUID, which a full rebuild would change", status("data")["legs"][leg]["disk"], uuid)

    disk_fails(busy, [third], disk)
    expect_equal("the delay after another failure", status("data")["re_add_delay_s"], 2 * delay)
    mirror.tell(second, "set", "data", "--re-add-after", "off")
    mirror.disk_mend(third, disk)
    mirror.tell(third, "re-add", "data", str(leg))


def start_unit(node, *more):
    """The command of the packaged unit."""
    words = re.search("^ExecStart=(.*)", UNIT.read_text(encoding="utf-8"), re.M)[1].replace("@sbindir@", BUILD).split()
    return node.start(*words, *more)


@busy_test
def scheduled_verify(busy):
    """All nodes start the timer's command, and one compares. It obeys the rate limit, and another node cancels it."""
    mirror, first = busy.mirror, busy.nodes[0]
    mirror.tell(first, "copy", "rate", "256K")
    started = {node: start_unit(node, "--older-than", "1s") for node in busy.nodes}
    wait_until("two nodes skip it", lambda: sum(command.status() == 0 for command in started.values()) == len(started) - 1)
    (runner,) = (node for node, command in started.items() if command.status() is None)
    other = busy.others(runner)[0]
    expect_equal("the reason", "data: skipped" in started[other].stdout(), True)
    expect_equal("the node that compares", busy.daemons[other].mirror_status("data")["verifying_node"], runner.number)

    mirror.tell(other, "verify", "data", "--cancel")
    expect_equal("the cancelled command", started[runner].wait(COPY_SECONDS), 1)
    expect_equal("the result", busy.daemons[other].mirror_status("data")["last_verify"]["result"], "cancelled")
    expect_equal("the next run of the timer", "skipped" in start_unit(other).check(COPY_SECONDS), True)
    mirror.tell(first, "copy", "rate", "0")


@test
def upkeep_survives_power_cut(lab):
    """The last verify, the settings and a spare that was being rebuilt are all there after a power cut."""
    busy = Busy(lab, node_count=1)
    mirror, node = busy.mirror, busy.nodes[0]
    (source, disk), new = mirror.source_and_other(), mirror.spare_disk()
    block = mirror.free_block(1)
    with open(busy.cluster.disk_path(disk), "r+b") as file:
        file.seek(mirror.disk_block(block) * BLOCK_BYTES)
        file.write(b"damaged" * 100)
    region_bytes = mirror.label.region_bytes
    listed = f"offset {block * BLOCK_BYTES // region_bytes * region_bytes} length {region_bytes}"
    expect_equal("the ranges", start_unit(node).check(COPY_SECONDS).splitlines()[1:], [listed])
    last = busy.daemons[node].mirror_status("data")["last_verify"]
    expect_equal("the result", (last["result"], last["different_regions"]), ("complete", 1))

    mirror.tell(node, "spare", "add", "data", mirror.disk_device(new), "--wipe")
    mirror.tell(node, "set", "data", "--spare-after", "1s")
    mirror.tell(node, "copy", "rate", "256K")
    break_everywhere(busy, disk)
    wait_until("the spare has joined", lambda: mirror.legs().get(new) == "building")
    busy.power_cut()
    busy.come_back(node)

    replaced = {**last, "different_regions": 0, "repaired_regions": 1}  # the damaged disk has left
    expect_equal("the last verify", busy.daemons[node].mirror_status("data")["last_verify"], replaced)
    metric = f'mirrorlogd_last_complete_verify_timestamp_seconds{{mirror="data"}} {last["ended_s"]}'
    expect_equal("its metric", metric in mirror.tell(node, "metrics").splitlines(), True)
    expect_equal("the settings", json.loads(mirror.tell(node, "set", "data", "--json"))["spare_after_s"], 1)
    busy.end()
    expect_equal("the legs", set(mirror.good_disks()), {source, new})
