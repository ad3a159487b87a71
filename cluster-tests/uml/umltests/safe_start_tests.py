# SPDX-License-Identifier: GPL-2.0-or-later
"""All nodes lose power, and one array does not return."""

import pathlib
import time

from umlcluster import recipe
from umlcluster.checks import CheckError
from umlcluster.cluster import on_each
from umlcluster.external.expect import expect_equal
from umlcluster.lab import test, wait_until
from umlcluster.pacemaker import CHANGE_SECONDS, STORAGE, Managed

MOUNTED = (*STORAGE, "files")
# The host learns of each line when it has been flushed.
WRITER = "while line=$(date +%s%N) && echo $line >>/srv/data/$0 && sync /srv/data/$0; do echo $line >>/run/share/flushed; done"


class WithFiles(Managed):
    def disks_attach(self, node):
        super().disks_attach(node)
        node.shell("modprobe -d /run/modules gfs2; mount -t tmpfs none /srv; mkdir /srv/data")


def flushed(node):
    path = pathlib.Path(node.share, "flushed")
    return path.read_text(encoding="ascii").split() if path.exists() else []


def writes_wait(managed):
    before = {node: len(flushed(node)) for node in managed.nodes}
    wait_until("all nodes write", lambda: all(len(flushed(node)) > count + 10 for node, count in before.items()), CHANGE_SECONDS)


def busy_file_system(lab):
    managed = WithFiles(lab, leg_mib=256, writer=False)
    managed.good_wait()
    managed.nodes[0].shell(recipe.line("Starting with a disk missing", "mirrorlogctl set"))
    managed.gfs2_create()
    for node in managed.nodes:
        node.start("sh", "-c", WRITER, node.name)
    writes_wait(managed)
    return managed


def power_returns_without(managed, disk):
    managed.cluster.power_cut()
    managed.cluster.disk_take(disk)
    managed.start_again(*managed.nodes)


def files_check(managed):
    managed.running_wait(managed.nodes, MOUNTED)
    for writer, reader in zip(managed.nodes, managed.nodes[1:] + managed.nodes[:1]):
        lost = set(flushed(writer)) - set(reader.run("cat", f"/srv/data/{writer.name}").split())
        expect_equal(f"flushed lines of {writer.name} that are lost", lost, set())
    managed.lab.note(f"{sum(len(flushed(node)) for node in managed.nodes)} flushed lines checked")


@test
def pacemaker_array_stays_dead(lab):
    """The source's array dies in a power cut under GFS2. The file system returns by itself, with every flushed write."""
    managed = busy_file_system(lab)
    power_returns_without(managed, "leg0")
    begin = time.monotonic()
    managed.running_wait(managed.nodes, MOUNTED)
    lab.note(f"mounted {time.monotonic() - begin:.0f} s after the start of Pacemaker")
    files_check(managed)
    expect_equal("nodes that were fenced", managed.switch.cuts, [])
    print(managed.mirror.tell(managed.nodes[0], "status"))


@test
def pacemaker_outdated_array(lab):
    """Only the array that had failed earlier returns. Nothing starts, the status says why, and the right array ends that."""
    managed = busy_file_system(lab)
    on_each(lambda node: managed.mirror.disk_hang(node, "leg0"), managed.nodes)
    on_each(lambda node: managed.mirror.disk_break(node, "leg0"), managed.nodes)
    writes_wait(managed)
    power_returns_without(managed, "leg1")

    def refusal(node):
        return next(iter((managed.daemons[node].status() or {}).get("refused", [])), None)

    first_s = wait_until("the activation is refused", lambda: refusal(managed.nodes[0]), CHANGE_SECONDS, poll_seconds=3)["at_s"]
    wait_until("it is refused after the delay", lambda: refusal(managed.nodes[0])["at_s"] > first_s + 50, CHANGE_SECONDS,
               poll_seconds=5)
    for node in managed.nodes:
        expect_equal("the visible data", refusal(node)["visible_data"], "outdated")
        node.run("test", "!", "-e", managed.mirror.device)
    status = managed.mirror.tell(managed.nodes[0], "status")
    print(status)
    if "Leg 0 is OUTDATED: it lacks the writes since" not in status:
        raise CheckError("the status does not say why")
    managed.cluster.power_cut()
    managed.cluster.disk_return("leg1")
    managed.start_again(*managed.nodes)
    files_check(managed)
