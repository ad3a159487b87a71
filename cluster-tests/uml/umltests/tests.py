# SPDX-License-Identifier: GPL-2.0-or-later
"""Nodes and daemons that come and go under load."""

import signal
import time

from umlcluster import checks
from umlcluster.busy import Busy, busy_test
from umlcluster.cluster import on_each
from umlcluster.lab import test, wait_until
from umlcluster.load import PROGRESS_SECONDS
from umlcluster.outage import CTL
from umlcluster.torn import check_torn, start_torn_writes

LEG_DELAY_MS = 20


@test
def lone_node(lab):
    """--cluster=none: a mirror is written while it is copied, loses power, and leaves two equal disks."""
    busy = Busy(lab, node_count=1, copied=False, leg_delay_ms=LEG_DELAY_MS)
    busy.check()
    busy.power_cut()
    checks.check_dirt_known(busy.mirror)
    busy.come_back(*busy.nodes)
    busy.end()


@test
def three_nodes(lab):
    """Three nodes write verified data into the same regions, first while the second disk is built."""
    busy = Busy(lab, copied=False, slices_per_node=2)
    seconds = lab.options.seconds
    loads = [
        checks.fio_start(node, busy.mirror.slice_create(node, 1), seconds, lab.options.seed + node.number)
        for node in busy.nodes
    ]
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        time.sleep(lab.chance.uniform(0.5, 2))
        checks.check_dirt_known(busy.mirror)
    results = [checks.fio_check(load, seconds + PROGRESS_SECONDS) for load in loads]
    lab.note(f"{sum(count for count, _ in results)} blocks verified")
    for node in busy.nodes:
        busy.mirror.slice_remove(node, 1)
    busy.end()


def node_killed_with(lab, token_ms):
    busy = Busy(lab, leg_delay_ms=LEG_DELAY_MS, token_ms=token_ms)
    victim = lab.chance.choice(busy.nodes)
    torn = start_torn_writes(busy, [victim])
    killed = time.time()
    differing = check_torn(busy, torn, lambda: busy.kill(victim))
    busy.cluster.membership_wait(busy.alive, killed)
    busy.in_time(f"{len(differing)} regions of a dead node differed", killed)
    busy.confirm_dead(victim)
    busy.end()


@test
def node_killed(lab):
    """A node dies under load: no write of the others waits for it, and what it was writing is copied."""
    node_killed_with(lab, 1500)


@test
def node_killed_slow_corosync(lab):
    """The same while corosync takes ten seconds to notice, which no write may wait for."""
    node_killed_with(lab, 10000)


@busy_test
def daemons_killed(busy):
    """All daemons are killed and started again, three times, under load: no error, a short pause."""
    for _ in range(3):
        killed = time.time()
        on_each(lambda daemon: daemon.kill(), busy.daemons.values())
        busy.daemons_start(busy.nodes)
        busy.in_time("all daemons killed", killed)
        checks.check_dirt_known(busy.mirror)


@test
def orderly_restart(lab):
    """A daemon that is stopped or reloaded under load leaves nothing to resync, and one that is killed does."""
    busy = Busy(lab, node_count=1)
    node = busy.nodes[0]
    daemon = busy.daemons[node]

    def resynced_bytes():
        daemon.ready_wait()
        busy.load.progress_wait([node])
        # The handover needs devices that have been taken over.
        node.run(CTL, "activate", "data")
        busy.good_wait()
        return daemon.mirror_status("data")["copied_bytes"]

    if daemon.mirror_status("data")["own_marked_regions"] == 0:
        raise checks.CheckError("the status does not show the marked regions")
    daemon.stop()
    daemon.start()
    after_stop, starts = resynced_bytes(), daemon.log().count("started")
    daemon.signal(signal.SIGHUP)
    wait_until("the daemon starts again", lambda: daemon.log().count("started") > starts)
    after_reload = resynced_bytes()
    daemon.kill()
    daemon.start()
    after_kill = resynced_bytes()
    if after_stop or after_reload or not after_kill:
        raise checks.CheckError(f"bytes resynced: {after_stop} after a stop, {after_reload} after a reload, {after_kill} after a kill")
    busy.end()


@busy_test
def quorum_lost(busy):
    """No node has quorum for a while: writes go on, and nothing is lost."""
    busy.cluster.partition(*busy.nodes)
    wait_until("no daemon has quorum",
               lambda: not any((daemon.status() or {"quorate": True})["quorate"] for daemon in busy.daemons.values()))  # fmt: skip
    busy.load.progress_wait(busy.nodes)
    checks.check_dirt_known(busy.mirror)
    busy.cluster.heal()
    busy.cluster.quorum_wait()


@test
def power_cut(lab):
    """All nodes lose power under load; the mirror is activated again, and what was in flight is copied."""
    busy = Busy(lab, leg_delay_ms=LEG_DELAY_MS)
    torn = start_torn_writes(busy, busy.nodes)
    busy.power_cut()
    differing = check_torn(busy, torn)
    lab.note(f"{len(differing)} regions differed")
    busy.come_back(*busy.nodes)
    busy.end()
