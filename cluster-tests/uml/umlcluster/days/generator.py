# SPDX-License-Identifier: GPL-2.0-or-later
"""Random steps. At most two faults are open at once, and some node can always serve."""

import random
from collections.abc import Iterator

from .day import Day
from .installation import DISKS

FAULTS_MAX = 2
LATE_SECONDS = (0, 0, 30, 130)


def candidates(day: Day, chance: random.Random) -> list[str]:
    hosts, room = day.hosts, FAULTS_MAX - len(day.off | day.standby) - len(day.hosts.dead_disks)
    node = chance.choice(day.online).number
    whole = [disk for name in hosts.mirrors if not hosts.dead_disks & set(DISKS[name]) for disk in DISKS[name]]
    order = [each.number for each in chance.sample(hosts.nodes, len(hosts.nodes))]
    boots = " ".join(map(str, [chance.choice(LATE_SECONDS), *order]))
    steps = 3 * [f"boot {each.number}" for each in hosts.nodes if each in day.off]
    steps += 3 * [f"online {each.number}" for each in hosts.nodes if each in day.standby]
    steps += [f"{verb} {disk}" for disk in sorted(hosts.dead_disks) for verb in ("return", "return", "exchange")]
    if room > 0:
        steps += [f"kill {node}", f"reinstall {node}", f"cut {boots}"]
    if room > 0 and whole:
        steps += 2 * [f"die {chance.choice(whole)}"] + [f"hang {chance.choice(whole)}"]
    if room > 0 and len(day.online) == len(hosts.nodes):
        steps += [f"{verb} {node}" for verb in ("standby", "reboot", "shutdown", "crash")]
        steps += ["second"] if len(hosts.mirrors) == 1 else []
    if room > 1 and whole:
        steps += [f"cut {boots} {chance.choice(whole)}", f"crash {node} {chance.choice(whole)}"]
    if room > 1 and whole and len(day.online) == len(hosts.nodes):
        steps += [f"hang {chance.choice(whole)} crash"]
    return steps


def steps_of(day: Day, chance: random.Random, count: int) -> Iterator[str]:
    for _ in range(count):
        yield chance.choice(candidates(day, chance))
