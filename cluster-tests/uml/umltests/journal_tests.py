# SPDX-License-Identifier: GPL-2.0-or-later
"""What the log says of routine work, and of a disk's failure."""

import pathlib
import re

from umlcluster import syslog
from umlcluster.busy import Busy
from umlcluster.checks import expect
from umlcluster.lab import Lab, test, wait_until
from umlcluster.node import Node

from .leg_tests import disk_fails, disk_returns, leg_state_wait
from .site_tests import Sites

ALARM = r" (warning|error) |is dead|recovered the slot"


def lines(busy: Busy, node: Node, pattern: str) -> list[str]:
    return [line for line in busy.daemons[node].log().splitlines() if " debug " not in line and re.search(pattern, line)]


def expect_on_each(busy: Busy, pattern: str, count: int) -> None:
    for node in busy.nodes:
        busy.daemons[node].status()  # updates the log
    wait_until(f"all have logged '{pattern}'", lambda: all(len(lines(busy, node, pattern)) >= count for node in busy.nodes))
    for node in busy.nodes:
        found = lines(busy, node, pattern)
        expect(f"the number of {found} on {node.name}", len(found), count)


def reboot_cleanly(busy: Busy, node: Node) -> None:
    busy.deactivate(node)
    expect("the daemon's exit status", busy.daemons[node].stop(), 0)
    node.shell("""while [ -e /sys/kernel/dlm/mirrorlogd ]; do dlm_tool leave mirrorlogd || true; sleep 0.2; done
        for name in dlm_controld corosync; do
            pid=$(pidof $name); kill $pid
            while grep -qs '^State:.[^Z]' /proc/$pid/status; do sleep 0.1; done
        done""")
    node.kill()
    busy.cluster.quorum_wait(busy.alive)
    busy.come_back(node)


@test
def journal(lab: Lab) -> None:
    """Routine work logs no alarm. A lost leg is an error with its cause on each node, until it is in sync. Commands are logged."""
    busy = Sites(lab)
    mirror, (first, second, third) = busy.mirror, busy.nodes
    reboot_cleanly(busy, third)
    busy.good_wait()
    mirror.tell(first, "replace", "data", "1", mirror.disk_device(mirror.spare_disk()), "--wipe")
    busy.good_wait()
    expect_on_each(busy, ALARM, 0)

    commands = pathlib.Path(first.share, "syslog")
    first.start("python3", "-c", pathlib.Path(syslog.__file__).read_text(encoding="utf-8"), "/run/share/syslog")
    wait_until("syslog listens", commands.exists)
    _, disk = mirror.source_and_other()
    disk_fails(busy, [second], disk)
    expect_on_each(busy, r"error +data: leg-out: leg \d .* is out: ", 1)
    cause = lines(busy, second, "leg-out: ")[0].partition(" is out: ")[2].partition(". ")[0]
    expect_on_each(busy, f"leg-out: .*{re.escape(cause)}", 1)
    mirror.tell(first, "copy", "pause")
    disk_returns(busy, [second], disk)
    leg_state_wait(busy, mirror.leg_disks().index(disk), "building")
    mirror.tell(first, "status")
    expect_on_each(busy, "leg-out: solved", 0)
    mirror.tell(first, "copy", "resume")
    busy.good_wait()
    expect_on_each(busy, "leg-out: solved", 1)
    expect("the commands", re.findall(r"mirrorlogctl\[\d+\]: (.*)", commands.read_text(encoding="utf-8")),
           ["copy pause: done", f"re-add data {mirror.disk_device(disk)}: done", "copy resume: done"])  # fmt: skip
    lab.note(lines(busy, third, "leg-out: ")[0])
    busy.end()
