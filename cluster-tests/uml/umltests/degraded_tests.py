# SPDX-License-Identifier: GPL-2.0-or-later
"""`activate --degraded` on nodes that see different disks."""

import re
import signal

from umlcluster.busy import DISK_BROKEN, Busy
from umlcluster.checks import CheckError, check_daemons, expect
from umlcluster.daemon import daemons_start
from umlcluster.external.dlm import dlm_start
from umlcluster.guest import BUILD
from umlcluster.lab import Lab, test, wait_until
from umlcluster.load import PROGRESS_SECONDS
from umlcluster.mirror import Mirror
from umlcluster.node import Command


def start_degraded(node, mirror, *options):
    return node.start(f"{BUILD}/mirrorlogctl", "activate", mirror.name, "--degraded", *options)


def write(node, mirror):
    node.run("dd", "if=/dev/zero", f"of=/dev/mapper/{mirror.name}", "bs=4k", "count=1", "oflag=direct")


@test
def degraded_twice(lab):
    """Two nodes with DLM see one disk each. An absent daemon holds up --degraded only if its node has an active mirror."""
    cluster = lab.cluster(2)
    first, second = cluster.nodes
    dlm_start(cluster, cluster.nodes)
    daemons = daemons_start(cluster, cluster_kind="corosync", fencing="dlm")
    mirror = Mirror(cluster)
    mirror.create(first, "--assume-clean")
    mirror.disk_break(first, "leg1")
    mirror.disk_break(second, "leg0")

    # A daemon that is killed without mirrors stays in the lockspace, but holds no lock.
    wait_until("the lockspace is joined", lambda: not daemons[second].status().get("text"))
    daemons[second].kill()
    start_degraded(first, mirror).check(PROGRESS_SECONDS)
    write(first, mirror)
    if (state := daemons[first].mirror_status(mirror.name)["state"]) != "degraded":
        raise CheckError(f"the mirror is {state} on {first.name}")
    daemons[second].start()
    daemons[second].ready_wait()

    daemons[first].kill()
    command = start_degraded(second, mirror)
    advice = f"on node {first.number}: systemctl start mirrorlogd"
    wait_until("the command waits or ends", lambda: advice in command.stderr() or command.status() is not None)
    if command.status() is not None:
        raise CheckError(f"--degraded did not wait for {first.name}: {command.status()} {command.stderr()}")

    daemons[first].start()
    if command.wait(PROGRESS_SECONDS) == 0 or "Leg 1 is OUTDATED" not in command.stderr():
        raise CheckError(f"--degraded was not refused after the daemon had returned: {command.stderr()}")
    if daemons[second].mirror_status(mirror.name):
        raise CheckError(f"the mirror is in use on {second.name}")
    write(first, mirror)
    check_daemons(daemons.values())


@test
def degraded_interrupted(lab: Lab) -> None:
    """--degraded waits for the node that knows its disk to be outdated. The consent survives neither a signal nor that news."""
    cluster = lab.cluster(2)
    first, second = cluster.nodes
    daemons = daemons_start(cluster, cluster_kind="corosync", fencing="none")
    mirror = Mirror(cluster)
    mirror.create(first, "--assume-clean")
    daemons[second].stop()  # so that it does not hear of the failure
    mirror.activate(first)
    mirror.disk_break(first, "leg1")
    write(first, mirror)
    expect("the legs in sync", mirror.good_disks(), ["leg0"])
    mirror.deactivate(first)
    mirror.disk_break(second, "leg0")

    def start_waiting_command() -> Command:
        for daemon in daemons.values():
            if daemon.running():
                daemon.stop()
        daemons[second].start()
        daemons[second].ready_wait()
        waiting: Command = start_degraded(second, mirror)
        wait_until("the command waits or ends", lambda: "second terminal" in waiting.stderr() or waiting.status() is not None)
        expect(f"the exit status after {waiting.stderr()!r}", waiting.status(), None)
        return waiting

    def needs_command() -> bool:
        status = daemons[second].mirror_status(mirror.name)
        return status is None or "--degraded" in status["help"]

    def return_first_node() -> None:
        daemons[first].start()
        daemons[first].ready_wait()
        wait_until("another command is needed", needs_command)
        second.run("test", "!", "-e", f"/dev/mapper/{mirror.name}")
        expect("the legs in sync", mirror.good_disks(), ["leg0"])

    for number in signal.SIGTERM, signal.SIGKILL:  # commands in a node ignore SIGINT
        command = start_waiting_command()
        command.signal(number)
        expect("the exit status", command.wait(PROGRESS_SECONDS), -number)
        # This removes the obstacle without adding evidence, so only the signal can have ended the consent.
        mirror.tell(second, "confirm-dead", str(first.number), "--force")
        wait_until("another command is needed", needs_command)
        return_first_node()

    command = start_waiting_command()
    return_first_node()
    expect("the exit status", command.wait(PROGRESS_SECONDS), 1)
    expect(f"{command.stderr()!r} names the loss", "Leg 1 is OUTDATED" in command.stderr(), True)

    command = start_degraded(second, mirror)
    expect("the exit status", command.wait(PROGRESS_SECONDS), 1)
    expect(f"{command.stderr()!r} names --force", "--force" in command.stderr(), True)

    loss = "without leg 0. Leg 1 is OUTDATED"
    answer = start_degraded(second, mirror, "--force").check(PROGRESS_SECONDS)
    expect(f"{answer!r} names the loss", loss in answer, True)
    wait_until("the loss is logged", lambda: loss in daemons[second].log())
    write(second, mirror)
    check_daemons(daemons.values())


@test
def reload_beside_discarded_disk(lab):
    """After a site disaster and --degraded, the discarded disk returns. The mirror survives a reload, and its advice works."""
    cluster = lab.cluster(2)
    first, second = cluster.nodes
    daemons = daemons_start(cluster, cluster_kind="corosync", fencing="none")
    mirror = Mirror(cluster)
    mirror.create(first, "--assume-clean")
    mirror.activate(first)
    mirror.disk_break(first, "leg1")
    write(first, mirror)
    mirror.deactivate(first)

    # The daemon of the first node still runs, and its slot on leg 1 is still in use.
    mirror.disk_break(second, "leg0")
    start_degraded(second, mirror, "--force").check(PROGRESS_SECONDS)
    write(second, mirror)

    mirror.disk_mend(second, "leg0")
    mirror.disk_mend(first, "leg1")
    starts = daemons[second].log().count("started")
    daemons[second].signal(signal.SIGHUP)
    wait_until("the daemon starts again", lambda: daemons[second].log().count("started") > starts)
    status = mirror.status_wait(daemons[second], "it serves", lambda status: status["state"] == "degraded", PROGRESS_SECONDS)
    write(second, mirror)

    refused = first.start(f"{BUILD}/mirrorlogctl", "activate", mirror.name)
    if refused.wait(PROGRESS_SECONDS) == 0 or f"on node {second.number}: mirrorlogctl status" not in refused.stderr():
        raise CheckError(f"{first.name} is not referred to {second.name}: {refused.stderr()}")
    if not (advice := re.search(r"mirrorlogctl replace .* --wipe$", status["help"])):
        raise CheckError(f"the status does not advise a replacement: {status}")
    second.shell(f"{BUILD}/{advice[0]}")
    mirror.good_wait(daemons[second])
    mirror.activate(first)
    write(first, mirror)
    mirror.deactivate(first, second)
    if differing := mirror.differing_regions():
        raise CheckError(f"the legs differ in regions {differing}")
    check_daemons(daemons.values())


@test
def degraded_after_interrupted_reload(lab):
    """A daemon starts in the middle of a reload, without a disk. It fails that leg and ends the reload without a command."""
    cluster = lab.cluster(1)
    node = cluster.nodes[0]
    daemon = daemons_start(cluster)[node]
    mirror = Mirror(cluster)
    mirror.create(node, "--assume-clean")
    mirror.activate(node)
    write(node, mirror)

    daemon.kill()
    node.run("dmsetup", "suspend", "--noflush", "--nolockfs", mirror.name)
    mirror.disk_break(node, "leg1")
    daemon.start()
    wait_until("the leg is failed", lambda: mirror.good_disks() == ["leg0"])
    write(node, mirror)
    if (state := daemon.mirror_status(mirror.name)["state"]) != "degraded":
        raise CheckError(f"the mirror is {state}")
    check_daemons([daemon])


@test
def only_stopped_node_has_data(lab):
    """A stopped node regains one disk after the running node has lost both. That node must stop, so that --degraded can end."""
    busy = Busy(lab, node_count=2, leg_mib=16)
    first, second = busy.nodes
    mirror = busy.mirror
    busy.allowed = DISK_BROKEN

    def lose_disks(node):
        # A write would fail, or request a leg failure. This case needs a mirror without an open proposal.
        busy.load.stop([node])
        mirror.status_wait(busy.daemons[node], "no mark is left", lambda status: not status["own_marked_regions"], PROGRESS_SECONDS)
        busy.daemons[node].signal(signal.SIGSTOP)  # so that it loses both disks at once
        for disk in mirror.first_legs:
            mirror.disk_break(node, disk)
        busy.daemons[node].signal(signal.SIGCONT)

    lose_disks(first)
    mirror.tell(second, "set", mirror.name, "--re-add-after", "1h")  # an epoch that the first node cannot read
    wait_until("the first node stops", busy.daemons[first].has_stopped_io)
    busy.load.progress_wait([second])
    lose_disks(second)
    mirror.disk_mend(first, "leg0")
    mirror.status_wait(busy.daemons[first], "it gives advice", lambda status: "--degraded" in status["help"], PROGRESS_SECONDS)
    expect("the legs in sync before the command", mirror.good_disks(), ["leg0", "leg1"])
    expect("the second node has stopped before the command", busy.daemons[second].has_stopped_io(), False)

    start_degraded(first, mirror).check(PROGRESS_SECONDS)
    expect("the legs in sync", mirror.good_disks(), ["leg0"])
    expect("the second node has stopped", busy.daemons[second].has_stopped_io(), True)
    busy.write(first)
    mirror.disk_mend(second, "leg0")
    busy.write(second)

    for node in busy.nodes:
        mirror.disk_mend(node, "leg1")
    mirror.tell(first, "re-add", mirror.name, "1")
    busy.end()
