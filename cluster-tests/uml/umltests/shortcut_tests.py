# SPDX-License-Identifier: GPL-2.0-or-later
"""Writes that bypass the daemon (hazards W1 to W7)."""

import pathlib

from umlcluster import checks
from umlcluster.busy import Busy
from umlcluster.cluster import on_each
from umlcluster.guest import BUILD, SHARE
from umlcluster.lab import Lab, test, wait_until
from umlcluster.node import CommandError, Node

from .leg_tests import device_sysfs

HAZARDS = pathlib.Path(__file__).resolve().parents[2] / "shortcut-hazards"


def write_count(node: Node, name: str) -> int:
    """0 if there is no such device."""
    def read() -> int:
        if name not in node.run("dmsetup", "ls").split():
            return 0
        return int(node.run("cat", f"{device_sysfs(node, name)}/stat").split()[4])

    try:
        return read()
    except CommandError as error:
        if "does not exist" not in str(error) and "No such" not in str(error):
            raise
        return read()  # the daemon has removed or replaced it since the listing


def write_counts(node):
    """Those that were routed, and those that have passed through the daemon, since their devices were created."""
    return [write_count(node, name) for name in ("data:direct", "data:logged")]


def routed_regions(busy, node):
    return busy.daemons[node].mirror_status("data")["own_routed_regions"]


def degraded_routed_writes(node: Node) -> int:
    """How many writes NAME:direct has completed, if it leads to a single leg."""
    lines = node.shell("dmsetup status --noflush data:direct && "
                       "cat /sys/block/$(dmsetup info -c --noheadings -o blkdevname data:direct)/stat || true").splitlines()
    return int(lines[1].split()[4]) if len(lines) == 2 and " striped " in lines[0] else 0


def degraded_route_wait(nodes: list[Node]) -> None:
    """Waits until each node has routed further writes to a mirror with a single member leg."""
    counts = {node: degraded_routed_writes(node) for node in nodes}
    for node in nodes:
        wait_until(f"{node.name} routes writes while a leg is out",
                   lambda node=node: degraded_routed_writes(node) not in (0, counts[node]), poll_seconds=0.5)


def run_hazards(lab: Lab, layouts: str) -> None:
    cluster = lab.cluster(1, corosync=False, leg_mib=12)
    node = cluster.nodes[0]
    node.file_put(HAZARDS.name, HAZARDS.read_text(encoding="utf-8"))
    disks = " ".join(cluster.disk_number(name) for name in ("leg0", "leg1", "spare"))
    node.shell(f"PATH={BUILD}:$PATH sh {SHARE}/{HAZARDS.name} {disks} {layouts} >&2", seconds=600)


@test
def shortcut_hazards(lab):
    """Routed writes need no daemon. A resume, a failed flush, a failed write and a new daemon leave the legs equal."""
    run_hazards(lab, "two_of_two")


@test
def shortcut_hazards_degraded(lab: Lab) -> None:
    """The same with one leg of two, and with two of three. The other leg returns after each hazard."""
    run_hazards(lab, "one_of_two two_of_three")


@test
def shortcut_comes_and_goes(lab):
    """Three nodes route their writes, and verify meanwhile. Idle regions lose their route and marks; an option removes it."""
    busy = Busy(lab, think_ms=10)
    first = busy.nodes[0]
    for node in busy.nodes:
        wait_until("regions are routed", lambda node=node: routed_regions(busy, node))
    busy.mirror.tell(first, "verify", "data", seconds=300)
    wait_until("regions are routed again", lambda: routed_regions(busy, first))
    busy.load.stop([first])
    wait_until("idle regions leave the route", lambda: not routed_regions(busy, first), poll_seconds=1)
    wait_until("their marks are cleared", lambda: not busy.daemons[first].mirror_status("data")["own_marked_regions"],
               poll_seconds=1)
    if not routed_regions(busy, busy.nodes[1]):
        raise checks.CheckError("busy regions have left the route")
    busy.write(first)

    on_each(lambda node: busy.daemons[node].kill(), busy.nodes)
    for daemon in busy.daemons.values():
        daemon.add_option("--write-shortcut=off")
    busy.daemons_start(busy.nodes)
    for node in busy.nodes:
        wait_until("the devices are gone",
                   lambda node=node: not {"data:route", "data:direct"} & set(node.run("dmsetup", "ls").split()))
    busy.load.progress_wait(busy.nodes)
    busy.end()
