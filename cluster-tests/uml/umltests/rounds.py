# SPDX-License-Identifier: GPL-2.0-or-later
"""Random faults: in each round all nodes write, something breaks and returns, and then everything is checked."""

import signal
import time
from collections.abc import Callable

from umlcluster import checks
from umlcluster.busy import Busy
from umlcluster.cluster import on_each
from umlcluster.lab import Lab

from .leg_tests import disk_fails, site_fails
from .shortcut_tests import degraded_route_wait, degraded_routed_writes, write_counts
from .start_tests import GOES_OUT, RETURNS, power_cut_at

# Each cluster draws a delay. The clusters of a run take the options in turn, so that every other one routes its writes.
LEG_DELAYS_MS = (0, 20)
OPTIONS = ((), ("--linger-regions=1",), (), ("--linger-regions=20", "--copy-window=1M"))
BUSY_THINK_MS, LIMITED_THINK_MS = 5, 40  # only busy writers are routed, and --linger-regions limits the route
HANG_SECONDS = 8  # below the 15 s after which a kernel complains


class RoundCluster(Busy):
    def __init__(self, lab: Lab) -> None:
        options = OPTIONS[lab.options.seed // ROUNDS_PER_CLUSTER % len(OPTIONS)]
        self.routes = not options
        super().__init__(lab, token_ms=1500, leg_delay_ms=lab.chance.choice(LEG_DELAYS_MS), daemon_options=options,
                         think_ms=BUSY_THINK_MS if self.routes else LIMITED_THINK_MS)


def some(busy, least=1, spare=0):
    """Random nodes, at least so many, and at least so many others."""
    chance = busy.lab.chance
    return chance.sample(busy.nodes, chance.randint(least, len(busy.nodes) - spare))


def perhaps(busy):
    return busy.lab.chance.random() < 0.5


def wait(busy, longest_s):
    """Most of what happens takes milliseconds."""
    time.sleep(longest_s * busy.lab.chance.random() ** 3)


def names(nodes):
    return ", ".join(node.name for node in nodes)


# --- nodes, daemons and the network: each fault leaves all as it was, and returns what it did -------------------------


def nodes_killed(busy):
    victims = some(busy, spare=1)
    for node in victims:
        busy.kill(node)
        wait(busy, 2)
    checks.check_dirt_known(busy.mirror)
    busy.load.progress_wait(busy.alive)
    if len(victims) == 1 and perhaps(busy):  # the others have quorum
        busy.confirm_dead(victims[0])
        busy.check()
    busy.come_back(*victims)
    return names(victims)


def all_nodes_killed(busy):
    busy.power_cut()
    differing, _ = checks.check_dirt_known(busy.mirror)
    busy.come_back(*busy.nodes)
    return f"{len(differing)} regions differed"


def node_stands_still(busy):
    victim = some(busy)[0]
    victim.pause()
    wait(busy, HANG_SECONDS)
    victim.resume()
    return victim.name


def network_split(busy):
    victims = some(busy)
    busy.cluster.partition(*victims)
    wait(busy, 10)
    checks.check_dirt_known(busy.mirror)
    busy.cluster.heal()
    busy.cluster.quorum_wait()
    return names(victims)


def corosync_killed(busy):
    victims = some(busy)
    for node in victims:
        busy.cluster.corosync[node].signal(signal.SIGKILL)
    wait(busy, 5)
    busy.cluster.corosync_start(*victims)
    busy.cluster.quorum_wait()
    return names(victims)


def daemons_killed(busy):
    victims = some(busy)
    for node in victims:
        busy.daemons[node].kill()
        wait(busy, 1)
    checks.check_dirt_known(busy.mirror)
    busy.daemons_start(victims)
    return names(victims)


def daemon_killed_again_and_again(busy):
    victim, times = some(busy)[0], busy.lab.chance.randint(2, 5)
    for _ in range(times):
        busy.daemons[victim].kill()
        busy.daemons[victim].start()
        wait(busy, 3)
    busy.daemons[victim].ready_wait()
    return f"{victim.name}, {times} times"


def daemons_and_node_killed(busy):
    victim, *others = busy.lab.chance.sample(busy.nodes, len(busy.nodes))
    on_each(lambda node: busy.daemons[node].kill(), others)
    busy.kill(victim)
    checks.check_dirt_known(busy.mirror)
    busy.daemons_start(others)
    busy.load.progress_wait(others)
    busy.come_back(victim)
    return victim.name


def deactivated(busy):
    victims = busy.nodes if perhaps(busy) else some(busy)
    busy.deactivate(*victims)
    if len(victims) == len(busy.nodes):
        checks.check_all_clean(busy.mirror)
    wait(busy, 1)
    busy.activate(*victims)
    return names(victims)


# --- disks ------------------------------------------------------------------------------------------------------------


def leg_choose(busy):
    """Returns the number of a leg, and its disk."""
    leg = busy.lab.chance.randrange(2)
    return leg, busy.mirror.leg_disks()[leg]


def route_degraded(busy: RoundCluster) -> None:
    if busy.routes:
        degraded_route_wait(busy.alive)
        busy.lab.note(f"{sum(map(degraded_routed_writes, busy.alive))} writes routed while degraded")


def leg_return(busy, leg):
    """The same disk, or the third one. Mostly under routed writes, and otherwise at once."""
    if busy.lab.chance.random() < 0.75:
        route_degraded(busy)
    by = some(busy)[0]
    if perhaps(busy):
        busy.mirror.tell(by, "re-add", "data", str(leg))
        return "re-added"
    spare = busy.mirror.spare_disk()
    busy.mirror.tell(by, "replace", "data", str(leg), busy.mirror.disk_device(spare), "--wipe")
    return f"replaced by {spare}"


def leg_fails(busy):
    victims, (leg, disk) = some(busy), leg_choose(busy)
    fails = busy.lab.chance.choice(("everything", "writes", "flushes"))
    disk_fails(busy, victims, disk, fails)
    checks.check_dirt_known(busy.mirror)
    on_each(lambda node: busy.mirror.disk_mend(node, disk), victims)
    return f"{disk} on {names(victims)} ({fails}), {leg_return(busy, leg)}"


def leg_hangs(busy):
    """A disk does not answer for a while; then it does, or its requests fail."""
    victims, (leg, disk) = some(busy), leg_choose(busy)
    on_each(lambda node: busy.mirror.disk_hang(node, disk), victims)
    wait(busy, HANG_SECONDS)
    checks.check_dirt_known(busy.mirror)
    if perhaps(busy):
        on_each(lambda node: busy.mirror.disk_mend(node, disk), victims)
        return f"{disk} on {names(victims)}"
    disk_fails(busy, victims, disk)
    on_each(lambda node: busy.mirror.disk_mend(node, disk), victims)
    return f"{disk} on {names(victims)}, then failed, {leg_return(busy, leg)}"


def leg_taken_out(busy):
    """By an administrator."""
    leg, disk = leg_choose(busy)
    busy.mirror.tell(some(busy)[0], "fail", "data", busy.mirror.disk_device(disk))
    wait(busy, 1)
    return f"{disk}, {leg_return(busy, leg)}"


def site_lost(busy):
    victim, (leg, disk) = some(busy)[0], leg_choose(busy)
    others = busy.others(victim)
    site_fails(busy, victim, disk)
    checks.check_dirt_known(busy.mirror)
    on_each(lambda node: busy.mirror.disk_mend(node, disk), others)
    busy.come_back(victim)
    return f"{victim.name} and {disk}, {leg_return(busy, leg)}"


def power_cut_while_leg_goes_out(busy):
    leg, disk = leg_choose(busy)
    step, reached = busy.lab.chance.choice(list(GOES_OUT.items()))
    power_cut_at(busy, step, reached, leg, "fail", "data", str(leg))
    return disk


def power_cut_while_leg_returns(busy):
    leg, disk = leg_choose(busy)
    step, reached = busy.lab.chance.choice(list(RETURNS.items()))
    busy.mirror.tell(some(busy)[0], "fail", "data", str(leg))
    route_degraded(busy)
    power_cut_at(busy, step, reached, leg, "re-add", "data", str(leg))
    return disk


def while_degraded(busy: RoundCluster, *faults: Callable[[Busy], str]) -> str:
    """One of these faults, while a leg is out."""
    (leg, disk), fault = leg_choose(busy), busy.lab.chance.choice(faults)
    busy.mirror.tell(some(busy)[0], "fail", "data", str(leg))
    route_degraded(busy)
    busy.lab.note(f"{fault.__name__} without {disk}")
    busy.lab.note(fault(busy))
    for daemon in busy.daemons.values():
        daemon.ready_wait()
    busy.mirror.activate(*busy.nodes)  # it returns when a new daemon has taken over
    return leg_return(busy, leg)


def crash_while_degraded(busy: RoundCluster) -> str:
    return while_degraded(busy, all_nodes_killed, daemons_and_node_killed)


def interruption_while_degraded(busy: RoundCluster) -> str:
    return while_degraded(busy, daemons_killed, daemon_killed_again_and_again, network_split, corosync_killed)


FAULTS = (
    nodes_killed, all_nodes_killed, node_stands_still, network_split, corosync_killed, daemons_killed,
    daemon_killed_again_and_again, daemons_and_node_killed, deactivated, leg_fails, leg_hangs, leg_taken_out, site_lost,
    power_cut_while_leg_goes_out, power_cut_while_leg_returns, crash_while_degraded, interruption_while_degraded,
)  # fmt: skip
ROUNDS_PER_CLUSTER = len(FAULTS)


class Rounds:
    """A cluster, and one fault after the other. Each comes once before one comes again."""

    def __init__(self, lab):
        self.lab = lab
        self._busy = None
        self._faults = []
        self._writes = {}

    def _note_routed_writes(self, busy):
        """Since the last round. A node's count begins again when it activates the mirror."""
        routed = logged = 0
        for node in busy.alive:
            counts, before = write_counts(node), self._writes.get(node, [0, 0])
            before = [old if old <= new else 0 for old, new in zip(before, counts)]
            routed, logged = routed + counts[0] - before[0], logged + counts[1] - before[1]
            self._writes[node] = counts
        self.lab.note(f"{routed} of {routed + logged} writes routed")

    def next(self):
        busy = self._busy = self._busy or RoundCluster(self.lab)
        self._faults = self._faults or self.lab.chance.sample(FAULTS, len(FAULTS))
        fault = self._faults.pop()
        self.lab.note(fault.__name__)
        self.lab.note(fault(busy))
        busy.load.progress_wait(busy.alive)
        busy.check()
        self._note_routed_writes(busy)
