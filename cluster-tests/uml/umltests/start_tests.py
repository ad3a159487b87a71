# SPDX-License-Identifier: GPL-2.0-or-later
"""Cold starts: with disks that are missing, stale, copied or at odds, and after power cuts in the middle of leg changes."""

import shutil

from umlcluster import checks
from umlcluster.busy import Busy
from umlcluster.guest import BUILD
from umlcluster.lab import test, wait_until
from umlcluster.load import PROGRESS_SECONDS
from umlcluster.metadata import IN_USE


def activate(busy, *options):
    """What the administrator is told; None when it worked."""
    command = busy.nodes[0].start(f"{BUILD}/mirrorlogctl", "activate", "data", *options)
    return None if command.wait(PROGRESS_SECONDS) == 0 else command.stderr()


def must_refuse(busy, *words):
    said = activate(busy)
    if said is None or not all(word in said for word in words):
        raise checks.CheckError(f"activate was to be refused because of {words}, and says: {said}")


def start_degraded(busy, missing):
    """Starts without one disk, which is called out on the other from then on."""
    busy.cluster.disk_take(missing)
    busy.boot(*busy.nodes)
    must_refuse(busy, "--degraded")
    if said := activate(busy, "--degraded"):
        raise checks.CheckError(f"activate --degraded: {said}")
    wait_until(f"{missing} is out", lambda: len(busy.mirror.legs()) == 1)


def start_without(lab, missing):
    busy = Busy(lab, node_count=1)
    busy.power_cut()
    start_degraded(busy, missing)
    busy.write(*busy.nodes)
    busy.power_cut()
    busy.cluster.disk_return(missing)
    busy.come_back(*busy.nodes)
    if missing in busy.mirror.legs():
        raise checks.CheckError(f"{missing} is stale, and used: {busy.mirror.legs()}")
    busy.mirror.tell(busy.nodes[0], "re-add", "data", busy.mirror.disk_device(missing))
    busy.end()


@test
def second_disk_missing(lab):
    """A mirror does not start with one disk unless told to; the other one returns, and is not used before it was copied."""
    start_without(lab, "leg1")


@test
def first_disk_missing(lab):
    """The same with the first disk: when it returns it comes first, and is stale."""
    start_without(lab, "leg0")


@test
def disks_at_odds(lab):
    """Two disks that went on without each other, and a copy of a disk, are refused by name; wiping one of them helps."""
    busy = Busy(lab, node_count=1)
    node, device = busy.nodes[0], busy.mirror.disk_device

    def disk_wipe(disk):
        node.run("dd", "if=/dev/zero", f"of={device(disk)}", "bs=1M", "count=1", "oflag=direct")

    for missing in ("leg1", "leg0"):
        busy.power_cut()
        start_degraded(busy, missing)
        busy.power_cut()
        busy.cluster.disk_return(missing)
    shutil.copyfile(busy.cluster.disk_path("leg0"), busy.cluster.disk_path("spare"))
    busy.boot(node)
    must_refuse(busy, device("leg0"), device("spare"), "copy")
    disk_wipe("spare")
    must_refuse(busy, device("leg0"), device("leg1"), "split brain")
    disk_wipe("leg1")
    busy.mirror.activate(node)
    busy.write(node)
    busy.mirror.tell(node, "replace", "data", "1", device("leg1"), "--wipe")
    busy.end()


# --- power cuts in leg changes ----------------------------------------------------------------------------------------


def agreed(label, areas):
    return sum(1 for area in areas if label.note and area.replied == label.generation)


def users(areas):
    return sum(1 for area in areas if area.state == IN_USE)


# {what is to be seen: whether the disks show that a change of that leg has come so far}
GOES_OUT = {
    "a leg is to go out": lambda leg, label, areas: label.note == "out",
    "one node has agreed": lambda leg, label, areas: agreed(label, areas) >= 1,
    "all nodes have agreed": lambda leg, label, areas: agreed(label, areas) == users(areas),
    "the leg is out": lambda leg, label, areas: label.states[leg] == "out",
}
RETURNS = {
    "a leg is to be built": lambda leg, label, areas: label.note == "building",
    "the leg is being built": lambda leg, label, areas: label.states[leg] == "building",
    "the leg is to be good": lambda leg, label, areas: label.note == "good",
}


def power_cut_at(busy, step, reached, leg, *command):
    """Cuts the power in the middle of a leg change, or at its end, when this host looked too late. Then the leg returns."""

    def tell():
        return busy.nodes[0].start(f"{BUILD}/mirrorlogctl", *command)

    changes = [tell()]

    def is_reached():
        if changes[-1].status():
            if not busy.mirror.were_late(changes[-1]):
                raise checks.CheckError(f"{changes[-1]}: {changes[-1].stderr()}")
            changes.append(tell())
        label, areas = busy.mirror.newest_areas()
        return reached(leg, label, areas) or label.states[leg] == ("out" if command[0] == "fail" else "good")

    wait_until(step, is_reached, poll_seconds=0)
    busy.power_cut()
    differing, _ = checks.check_dirt_known(busy.mirror)
    busy.lab.note(f"{step}: {len(differing)} regions differed")
    busy.come_back(*busy.nodes)
    wait_until("the change is over", lambda: busy.mirror.newest_areas()[0].note is None)
    if busy.mirror.leg_disks()[leg] not in busy.mirror.legs():
        busy.mirror.tell(busy.nodes[0], "re-add", "data", str(leg))


@test
def power_cut_while_leg_goes_out(lab):
    """The power fails at each step of taking a leg out; it goes out in the end, or stays."""
    busy = Busy(lab)
    for step, reached in GOES_OUT.items():
        power_cut_at(busy, step, reached, 1, "fail", "data", "1")
        busy.check()


@test
def power_cut_while_leg_returns(lab):
    """The power fails at each step of a disk's return; it is copied, and good, in the end."""
    busy = Busy(lab)
    for step, reached in RETURNS.items():
        busy.mirror.tell(busy.nodes[0], "fail", "data", "1")
        busy.load.progress_wait(busy.nodes)
        power_cut_at(busy, step, reached, 1, "re-add", "data", "1")
        busy.check()


@test
def power_cut_while_disk_is_replaced(lab):
    """The power fails at each step of a replacement; one disk or the other is copied to, and good, in the end."""
    busy = Busy(lab)
    for step, reached in RETURNS.items():
        new = "leg1" if busy.mirror.leg_disks()[1] == "spare" else "spare"
        busy.mirror.tell(busy.nodes[0], "fail", "data", "1")
        power_cut_at(busy, step, reached, 1, "replace", "data", "1", busy.mirror.disk_device(new), "--wipe")
        busy.check()
