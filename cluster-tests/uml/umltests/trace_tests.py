# SPDX-License-Identifier: GPL-2.0-or-later
"""The protocol trace of `mirrorlogd -D`."""

import re

from umlcluster import checks
from umlcluster.daemon import daemons_start
from umlcluster.lab import Lab, test, wait_until
from umlcluster.mirror import Mirror
from umlcluster.recipe import GUIDES
from umlcluster.trace import expect_trace, has_traced, quiet_wait

WRITE = "dd if=/dev/zero of=/dev/mapper/data bs=4k seek=5000 count=1 oflag=direct"


def manual_excerpt() -> list[str]:
    page = GUIDES[0].with_name("mirrorlogd.8").read_text(encoding="utf-8")
    (block,) = re.findall(r"^\.Sh TRACING$.*?^\.Bd -literal\n(.*?)^\.Ed", page, re.M | re.S)
    return re.sub(r"\n +", " ", block).splitlines()


@test
def trace(lab: Lab) -> None:
    """-D shows views and checkpoints, is quiet when idle or off, and traces a write, a wait and a leg failure."""
    cluster = lab.cluster(3, corosync=True, token_ms=3000, leg_mib=32)
    one, two, _ = daemons = list(daemons_start(cluster, fencing="none").values())
    mirror = Mirror(cluster)
    mirror.create(one.node, "--assume-clean")
    mirror.activate(*cluster.members)
    for group, members in ("managed", " for nodes 1 2 3"), ("external", ""):
        expect_trace(one, [f"{group} group: view with quorum: nodes 1 2 3"])
        expect_trace(one, [f"{group} group: delivered from node 2: COMPLETE, checkpoint ends{members}"])

    request, write, broadcast, delivery, durable, reply, proposal = manual_excerpt()
    start = quiet_wait(one)
    one.node.shell(WRITE)
    # The reply does not wait for the broadcast.
    expect_trace(one, [request, write, durable, reply], start)
    expect_trace(one, [request, broadcast, delivery], start)
    expect_trace(two, [delivery])

    mirror.tell(one.node, "trace", "off")
    start = quiet_wait(one)
    one.node.shell(WRITE)
    checks.expect("lines while the trace is off", one.trace()[start:], [])
    mirror.tell(one.node, "trace", "on")
    mirror.disk_hang(one.node, "leg0")
    write_that_waits = one.node.start("sh", "-c", WRITE)
    wait_until("the trace names the disk",
               lambda: any(re.match(r"data: I/O has waited [1-4]\.\d s, for leg 0 \(/dev/mapper/disk-leg0\)(;|$)", line)
                           for line in one.trace()))
    mirror.disk_mend(one.node, "leg0")
    write_that_waits.check(60)

    mirror.disk_break(two.node, "leg1")
    two.node.shell(WRITE)
    votes = [proposal, proposal.replace("none, awaiting 1 2 3", "1 2 3, awaiting none")]
    wait_until(f"the leader traces {votes}", lambda: any(has_traced(daemon, votes) for daemon in daemons))
    checks.check_daemons(daemons)
