# SPDX-License-Identifier: GPL-2.0-or-later
"""The tests. Each tells one story; its first line says what it shows."""

import pathlib
import signal
import time
from concurrent.futures import ThreadPoolExecutor

from netnscluster.cluster import MANY_NODES, poll
from netnscluster.lab import MIRROR, SECONDS, check

TESTS = []
# Copying 8 MiB takes some seconds.
SLOW_COPY = ("--copy-window=1M",)
SLOW_RATE = "2M"
COPY_SECONDS = 600
# A node that dies has written some blocks to one leg only.
SLOW_LEGS_US = 50000


def test(function):
    TESTS.append(function)
    return function


def busy_lab(context, **arguments):
    """Three nodes write to a mirror whose legs are good."""
    lab = context.lab(**arguments)
    lab.activate()
    lab.state_wait("good")
    lab.load_start()
    lab.progress_wait()
    return lab


@test
def first_activation(context):
    """Three nodes activate a new mirror at once, and write while its second leg is built."""
    lab = context.lab(daemon_options=SLOW_COPY)
    lab.ctl(1, "copy", "rate", SLOW_RATE)
    lab.activate()
    lab.load_start()
    deadline = time.monotonic() + COPY_SECONDS
    while (status := lab.mirror(1))["state"] == "copying":
        check(time.monotonic() < deadline, f"still copying after {COPY_SECONDS} s: {status}")
        lab.progress_wait()
        lab.dirt_check()
        context.note(f"{lab.mirror(1)['dirty_regions']} dirty")
    check(len(context.notes) > 1, "copied before anybody wrote")
    lab.end_check()


@test
def node_killed(context):
    """A node dies under load: nobody waits for it, and what it was writing is copied. Then it returns."""
    lab = busy_lab(context, delay_us=SLOW_LEGS_US)
    lab.node_kill(3)
    lab.load_start()  # the longest wait counts from here
    lab.dirt_check()
    context.note(f"{len(lab.different_regions())} regions differed")
    lab.progress_wait()  # and nobody has said yet that the node is dead
    lab.confirm_dead(1, 3)
    lab.state_wait("good")
    longest = max(lab.kernels[node_id].info()["longest_ms"] for node_id in lab.alive())
    context.note(f"others waited {longest} ms")
    check(longest < 10000, f"a write of the others waited {longest} ms for a dead node")
    lab.quiet_check()  # before the node itself can make up for what it has left
    lab.node_boot(3)
    lab.load_start()
    lab.progress_wait()
    lab.end_check()


@test
def all_nodes_killed(context):
    """All nodes lose power under load. The mirror is activated again, and what was under way is copied."""
    lab = busy_lab(context, delay_us=SLOW_LEGS_US)
    for node_id in lab.alive():
        lab.node_kill(node_id)
    lab.dirt_check()
    context.note(f"{len(lab.different_regions())} regions differed")
    lab.node_boot(1, 2, 3)
    lab.load_start()
    lab.progress_wait()
    lab.end_check()


@test
def daemons_killed(context):
    """Daemons are killed under load, one by one and all at once: no kernel notices that nobody listened."""
    lab = busy_lab(context)
    for victims in ([1], [2, 3], [1, 2, 3], [1, 2, 3]):
        for node_id in victims:
            lab.cluster[node_id].process_kill("daemon")
        lab.dirt_check()
        for node_id in victims:
            lab.daemon_start(node_id)
        lab.progress_wait()
    lab.daemons_wait()
    lost = [lab.kernels[node_id].info()["complaints"]["server-lost"] for node_id in lab.alive()]
    check(not any(lost), f"kernels found {lost} times that nobody listens")
    lab.end_check()


@test
def daemon_and_keeper_killed(context):
    """A daemon dies together with the process that keeps its socket: the kernel reconnects, and nothing is lost."""
    lab = busy_lab(context)
    lab.daemon_kill_all(2)
    lab.dirt_check()
    poll(lambda: lab.kernels[2].info()["complaints"]["server-lost"], SECONDS, "the kernel notices")
    lab.daemon_start(2)
    lab.progress_wait()
    lab.end_check()


@test
def daemons_stopped_in_order(context):
    """SIGTERM ends a daemon under load; the next one goes on."""
    lab = busy_lab(context)
    for node_id in lab.alive():
        daemon = lab.cluster[node_id].processes.pop("daemon")
        daemon.signal(signal.SIGTERM)
        check(daemon.popen.wait(SECONDS) == 0, f"n{node_id}: the daemon ended with {daemon.popen.returncode}")
        lab.daemon_start(node_id)
    lab.progress_wait()
    lab.end_check()


@test
def partition(context):
    """The network splits: both sides write. It is whole again: nothing is lost."""
    lab = busy_lab(context)
    lab.cluster.partition([1], [2, 3])
    lab.daemons_wait([1], quorate=False)
    lab.progress_wait()
    lab.dirt_check()
    lab.cluster.heal()
    lab.daemons_wait()
    lab.progress_wait()
    lab.end_check()


@test
def node_without_daemon_is_not_confirmed_dead(context):
    """It writes no heartbeats, but corosync lists it."""
    lab = context.lab()
    lab.activate()
    lab.state_wait("good")
    lab.daemon_kill_all(3)
    poll(lambda: lab.status(1)["members"] == [1, 2], SECONDS, "the daemon of n3 has left")
    said = lab.ctl_try(1, "confirm-dead", 3).stderr
    check("node 3 is alive, because corosync lists it" in said, f"confirm-dead says: {said}")
    lab.node_kill(3)
    lab.confirm_dead(1, 3)
    lab.end_check()


@test
def writer_of_inactive_mirror(context):
    """`confirm-dead` sees the heartbeats of a partitioned node although the mirror is not active here."""
    lab = context.lab()
    lab.activate(3)
    lab.state_wait("good", [3])
    lab.cluster.partition([1, 2], [3])
    poll(lambda: lab.status(1)["members"] == [1, 2], SECONDS, "n3 has left")
    said = lab.ctl_try(1, "confirm-dead", 3).stderr
    check("of data as node 3: power it off first" in said, f"confirm-dead says: {said}")
    lab.cluster.heal()
    lab.daemons_wait()
    lab.activate(1, 2)
    lab.end_check()


@test
def node_dies_while_it_joins(context):
    """CPG may keep listing a node that has died while the ring was synchronized. A leg change does not wait for it."""
    lab = context.lab()
    cluster, victim = lab.cluster, lab.cluster[3]
    lab.activate(1, 2)
    lab.state_wait("good", [1, 2])
    lab.node_kill(3)
    cluster.quorum_wait([cluster[1], cluster[2]])
    victim.reboot()
    cluster.partition([1, 2], [3])
    corosync = victim.start("corosync", ["env", f"LD_PRELOAD={context.sync_death}", "corosync", "-f"])
    lab.kernel_start(3)
    lab.daemon_start(3)
    poll(lambda: (lab.status(3) or {}).get("members") == [3], SECONDS, "n3 is in its own group")
    pathlib.Path(victim.path("/run/armed")).touch()
    rings = cluster[1].processes["corosync"].log_text().count("Completed service synchronization")
    cluster.heal()
    poll(lambda: not corosync.alive(), SECONDS, "corosync ends on n3")
    lab.node_kill(3)
    poll(lambda: cluster[1].processes["corosync"].log_text().count("Completed service synchronization") > rings, SECONDS, "a new ring")
    cluster.quorum_wait([cluster[1], cluster[2]])
    # Releases of corosync after 3.1.10 do not have that defect.
    context.note("CPG lists n3" if " 3 (" in cluster[1].run("corosync-cpgtool").stdout else "CPG does not list n3")
    lab.load_start()
    lab.progress_wait()
    lab.disk_fail("leg1", True)
    lab.state_wait("degraded", seconds=SECONDS)
    lab.progress_wait()
    check(lab.status(1)["members"] == [1, 2], f"members: {lab.status(1)['members']}")
    lab.load_stop()
    lab.content_check()
    lab.health_check()


@test
def leg_fails(context):
    """One node loses a leg under load: it goes out for all, comes back, fails again, and is replaced."""
    lab = busy_lab(context)
    lab.disk_fail("leg1", True, 2)
    lab.state_wait("degraded")
    lab.progress_wait()
    lab.dirt_check()
    lab.disk_fail("leg1", False, 2)
    lab.ctl(3, "re-add", MIRROR, lab.disk("leg1"))
    lab.state_wait("good")
    lab.quiet_check()

    lab.load_start()
    lab.disk_fail("leg0", True)  # the leg that all read
    lab.state_wait("degraded")
    lab.progress_wait()
    lab.ctl(1, "replace", MIRROR, lab.disk("leg0"), lab.disk("spare"), "--wipe")
    lab.state_wait("good")
    lab.progress_wait()
    check(lab.legs()[0] == ["spare", "leg1"], f"legs are {lab.legs()[0]}")
    lab.end_check()


@test
def legs_come_and_go(context):
    """Under load a third leg is added, one node loses two disks, they return, a leg is removed, and one in sync is replaced."""
    lab = busy_lab(context)

    def expect_legs(*names):
        lab.ctl(2, "wait", MIRROR)
        check(tuple(lab.legs()[0]) == names, f"legs are {lab.legs()[0]}")
        lab.progress_wait()
        lab.quiet_check()
        lab.load_start()

    lab.ctl(1, "add", MIRROR, lab.disk("spare"), "--wipe")
    expect_legs("leg0", "leg1", "spare")
    for name in ("leg0", "leg1"):
        lab.disk_fail(name, True, 2)
    poll(lambda: lab.legs()[1].states == ["out", "out", "good"], SECONDS, "both legs are out")
    lab.progress_wait()
    lab.dirt_check()
    for name in ("leg0", "leg1"):
        lab.disk_fail(name, False, 2)
        lab.ctl(3, "re-add", MIRROR, lab.disk(name))
    expect_legs("leg0", "leg1", "spare")
    lab.ctl(3, "remove", MIRROR, lab.disk("leg0"))
    expect_legs("leg1", "spare")
    lab.ctl(1, "replace", MIRROR, lab.disk("leg1"), lab.disk("leg0"), "--wipe")
    expect_legs("leg0", "spare")
    lab.end_check()


@test
def copies_and_writes(context):
    """A leg goes out and comes back again and again, while all nodes write the same regions and daemons are slow."""
    lab = busy_lab(context, delay_us=0, daemon_options=SLOW_COPY)
    lab.load_start(rate=1500)
    with lab.shaken():
        for _ in range(6):
            lab.ctl(1, "fail", MIRROR, lab.disk("leg1"))
            lab.progress_wait()
            lab.ctl(2, "re-add", MIRROR, lab.disk("leg1"))
            lab.state_wait("good")
    lab.end_check()


@test
def malformed_requests(context):
    """What no kernel sends is refused where an answer can be addressed, and changes nothing."""
    lab = busy_lab(context)
    lab.quiet_check()
    kernel = lab.kernels[1]
    before = lab.metadata_bytes()
    kernel.ask("malformed")
    info = poll(lambda: kernel.info() if kernel.info()["malformed_refused"] == kernel.info()["malformed_sent"] else None,
                SECONDS, "each malformed request is refused")
    context.note(f"{info['malformed_sent']} kinds")
    time.sleep(1)
    info = kernel.info()
    check(info["malformed_accepted"] == 0, f"{info['malformed_accepted']} malformed requests were accepted")
    check(info["malformed_refused"] == info["malformed_sent"], "some were refused twice")
    check(lab.metadata_bytes() == before, "malformed requests have changed the disks")
    lab.load_start()
    lab.progress_wait()
    lab.end_check()


@test
def tiny_limits(context):
    """Only one mark may linger, and copies are as small as they can be, while a node dies and returns."""
    lab = busy_lab(context, daemon_options=("--linger-regions=1", "--copy-window=1M"))
    lab.node_kill(2)
    lab.confirm_dead(3, 2)
    lab.progress_wait()
    lab.node_boot(2)
    lab.load_start()
    lab.progress_wait()
    lab.end_check()


def activation_outlives_daemon(lab, node_id):
    """The daemon is killed while the mirror waits for quorum. The next one goes on, and the tool asks it."""
    lab.cluster.partition([node_id], [other for other in lab.alive() if other != node_id])
    lab.daemons_wait([node_id], quorate=False)
    with ThreadPoolExecutor() as pool:
        activation = pool.submit(lab.activate, node_id)
        poll(lambda: "quorum" in lab.mirror(node_id).get("text", ""), SECONDS, f"n{node_id}: the mirror waits for quorum")
        lab.cluster[node_id].process_kill("daemon")
        lab.daemon_start(node_id)
        poll(lambda: lab.mirror(node_id), SECONDS, f"n{node_id}: the next daemon activates the mirror")
        lab.cluster.heal()
        activation.result()


@test
def deactivation(context):
    """A mirror in use is not deactivated. A node leaves while the others write, and comes back though its daemon is killed."""
    lab = busy_lab(context)
    check(lab.ctl_try(2, "deactivate", MIRROR).returncode != 0, "a mirror in use was deactivated")
    lab.progress_wait()
    lab.load_stop(2)
    lab.load_start(2, depth=0)
    check(lab.ctl_try(2, "deactivate", MIRROR).returncode != 0, "an open, idle mirror was deactivated")
    lab.load_stop(2)
    lab.deactivate(2)
    check(lab.mirror(1)["active_nodes"] == [1, 3], f"active nodes: {lab.mirror(1)['active_nodes']}")
    lab.dirt_check()
    activation_outlives_daemon(lab, 2)
    lab.load_start(2)
    lab.progress_wait()
    lab.end_check()


@test
def many_nodes(context):
    """Sixteen nodes write while a leg fails and is replaced, and while a node dies and returns. This needs two processors."""
    lab = context.lab(node_count=MANY_NODES, disk_mib=65)
    load = {"rate": 600 // MANY_NODES, "depth": 4}

    def all_write_when(state: str) -> None:
        lab.state_wait(state, seconds=COPY_SECONDS)
        lab.progress_wait(count=3)

    lab.activate()
    lab.state_wait("good")
    lab.load_start(**load)
    all_write_when("good")
    lab.disk_fail("leg0", True)
    all_write_when("degraded")
    lab.ctl(1, "replace", MIRROR, lab.disk("leg0"), lab.disk("spare"), "--wipe")
    all_write_when("good")
    lab.node_kill(1)
    lab.confirm_dead(2, 1)
    all_write_when("good")
    lab.node_boot(1)
    lab.load_start(1, **load)
    all_write_when("good")
    active = lab.mirror(1)["active_nodes"]
    check(active == lab.alive(), f"active nodes: {active}")
    lab.end_check()
