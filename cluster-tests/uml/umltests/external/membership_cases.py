# SPDX-License-Identifier: GPL-2.0-or-later
"""Nodes die or lose quorum. The others wait for fencing, and then resync what the dead node was writing."""

from umlcluster.alerts import expect_alerts
from umlcluster.external.expect import expect, expect_blocked, expect_equal, expect_failure
from umlcluster.external.mirror import SLOW_LEG_MS, SLOW_REGIONS, ExternalMirror
from umlcluster.lab import wait_until

from .restart_cases import REQUEST_REPEATED
from .suites import ASSUME, DLM, QUORUM


def isolate(testbed, node):
    """Cuts the node off the network, and waits until both sides have noticed."""
    testbed.allow(REQUEST_REPEATED)
    testbed.cluster.partition(node)
    testbed.cluster.quorum_wait([other for other in testbed.nodes if other is not node])
    wait_until(f"{node.name} has no quorum", lambda: not testbed.daemons[node].status()["quorate"])


def reconnect(testbed):
    testbed.cluster.heal()
    testbed.cluster.quorum_wait()
    for daemon in testbed.daemons.values():
        daemon.ready_wait()


def fenced_wait(testbed, victim):
    wait_until(f"{victim.name} is fenced", lambda: testbed.switch.cuts)
    expect_equal("fenced nodes", {name for _, name in testbed.switch.cuts}, {victim.name})
    testbed.switch.cuts.clear()


def expect_mark_waits(mirror, region, node):
    """Returns a write to a region that nobody has marked; it must not reach any leg."""
    write = mirror.content.start_write(region, node)
    expect_blocked(write.command)
    expect(not any(map(write.reached, mirror.legs)), "no leg is written without a mark")
    return write


@DLM.case()
@ASSUME.case()
def leader_killed_during_resync(testbed):
    """All nodes write. The next member takes over the resync, and repairs the regions in which the leader died."""
    mirror = ExternalMirror(testbed, regions=SLOW_REGIONS).start_resyncing()
    victim = testbed.node
    testbed.allow(REQUEST_REPEATED)
    mirror.kill_while_writing(victim)
    mirror.expect_resyncing()
    if testbed.switch:
        fenced_wait(testbed, victim)
    mirror.speed_up()
    mirror.recovery_wait(victim)
    mirror.content.progress_wait()
    testbed.reboot(victim)
    mirror.create([victim]).start_load([victim])
    mirror.finish()


@DLM.case("follower", "leader")
def isolated_node_is_fenced_first(testbed, role):
    """The isolated node may still write. Until its power is cut the others copy nothing, and without their leader mark nothing."""
    *survivors, victim = testbed.nodes
    mirror = ExternalMirror(testbed).create(testbed.nodes if role == "follower" else [victim, *survivors])
    mirror.sync_wait()
    [torn] = mirror.start_torn_writes(victim, 7)
    testbed.switch.enabled.clear()
    isolate(testbed, victim)
    expect_alerts(survivors[0], "TablesAwaitNode")
    if role == "follower":
        write = mirror.content.start_write(20, survivors[1])
        write.command.check(90)
    else:
        write = expect_mark_waits(mirror, 20, survivors[1])
    expect_equal("regions that differ before the fencing", mirror.differing_regions(), {7})
    testbed.switch.enabled.set()
    fenced_wait(testbed, victim)
    mirror.content.complete(write)
    mirror.content.accept(torn)
    wait_until("the interrupted write is resynced", lambda: not mirror.differing_regions())
    mirror.finish()
    if role == "follower":
        testbed.reboot(victim)


@QUORUM.case("disk", "core")
def no_mark_or_join_without_quorum(testbed, log):
    mirror = ExternalMirror(testbed, log).start_synced()
    other = ExternalMirror(testbed, log, name="other")
    node = testbed.node  # the leader, which needs no other node for its own marks
    isolate(testbed, node)
    join = other.start_dmsetup(node, "create", table=other.table.line())
    write = expect_mark_waits(mirror, 20, node)
    testbed.status_wait(node, r"quorum")
    expect_equal("exit status of the create without quorum", join.status(), None)
    other.expect_copied([])
    reconnect(testbed)
    mirror.content.complete(write)
    join.check(90)
    other.create(testbed.nodes[1:]).finish()
    mirror.finish()


@QUORUM.case()
def fail_kept_lets_node_shut_down(testbed):
    """The waiting write fails without reaching a leg, and the table can be removed without quorum."""
    mirror = ExternalMirror(testbed).start_synced()
    *others, node = testbed.nodes
    expect("quorum" in expect_failure(testbed.start_ctl(node, "fail-kept")), "fail-kept is refused because of quorum")
    isolate(testbed, node)
    expect_alerts(node, "NoQuorum")
    testbed.allow(r"I/O error|Userspace log server error")
    write = expect_mark_waits(mirror, 20, node)
    testbed.start_ctl(node, "fail-kept").check(90)
    mirror.suspend([node], flush=True)
    expect("Input/output error" in expect_failure(write.command), "the write fails with EIO")
    mirror.remove([node])
    reconnect(testbed)
    mirror.content.write(21, others[0])
    mirror.create([node]).finish()


@QUORUM.case()
def dead_node_waits_for_confirm_dead(testbed):
    """The leader of a core log, so the survivors know nothing from a log device."""
    mirror = ExternalMirror(testbed, "core", regions=64).start_synced()
    victim, *survivors = testbed.nodes
    testbed.allow(REQUEST_REPEATED)
    mirror.legs[1].delay_writes([victim], SLOW_LEG_MS)
    mirror.content.start_load(32)
    torn = mirror.kill_while_writing(victim)
    testbed.cluster.quorum_wait(survivors)
    testbed.status_wait(survivors[0], rf"confirm-dead {victim.number}")
    write = expect_mark_waits(mirror, 50, survivors[1])
    expect(torn <= mirror.differing_regions(), "nothing is copied before the confirmation")
    testbed.start_ctl(survivors[1], "confirm-dead", str(victim.number)).check(90)
    mirror.content.complete(write)
    mirror.recovery_wait(victim)
    mirror.content.progress_wait()
    mirror.finish()
