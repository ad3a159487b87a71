# SPDX-License-Identifier: GPL-2.0-or-later
"""What the daemon reports about the table of a device, and the commands that it advises."""

import re

from ..checks import CheckError
from ..guest import BUILD
from ..lab import wait_until
from .expect import expect, expect_blocked, expect_equal, expect_failure

REFUSED_IO = r"I/O error|Userspace log server error"


def entry_of(mirror, node):
    """The device's element of "logs" in the status; empty if there is none. A refused target comes before any other."""
    logs = [log for log in mirror.testbed.daemons[node].status()["logs"] if log["name"] == mirror.name]
    return max(logs, key=lambda log: log["refused"], default={})


def reason_wait(mirror, node, reason, *phrases):
    """Waits for this reason, with all phrases in its text or advice. Returns the entry."""
    entry = {}

    def matches():
        nonlocal entry
        entry = entry_of(mirror, node)
        return entry.get("reason") == reason and all(phrase in f"{entry['text']} {entry['help']}" for phrase in phrases)

    try:
        wait_until(f"{mirror.name} has the reason {reason} and {phrases} on {node.name}", matches, 60, poll_seconds=0.2)
    except CheckError as error:
        raise CheckError(f"{error}; it has {[entry.get(key) for key in ('state', 'reason', 'text', 'help')]}") from None
    return entry


def open_incidents(mirror, node):
    """The kinds of those incidents of the mirror's log that have not ended on this node."""
    incidents = mirror.testbed.daemons[node].status()["incidents"]
    return {incident["kind"] for incident in incidents if incident["uuid"] == mirror.table.uuid and not incident["ended_s"]}


def leg_errors(entry):
    """For each leg, the kinds of I/O that have failed there."""
    return [[kind for kind in ("read", "write", "copy") if leg[f"{kind}_failed"]] for leg in entry["leg_states"]]


def run_advice(node, entry, pattern):
    """Runs the command in the advice that matches."""
    command = re.search(pattern, entry["help"])
    expect(command, f"the advice has {pattern!r}: {entry['help']}")
    node.shell(f"PATH=$PATH:{BUILD}; {command[0]}")


def remove_refused(mirror, node, cause, holds_reads=False):
    """The table is refused for this cause. Its I/O waits, and fails when the table is removed as advised."""
    mirror.testbed.allow(REFUSED_IO)
    entry = reason_wait(mirror, node, "refused", cause)
    expect_equal("state", entry["state"], "failed")
    write = mirror.content.start_write(3, node)
    read = node.start("dd", f"if={mirror.path}", "of=/dev/null", "bs=4k", "count=1", "iflag=direct", "status=none")
    if holds_reads:
        expect_blocked(write.command, read)
    else:
        expect_blocked(write.command)
        read.check(90)
    run_advice(node, entry, rf"dmsetup remove [-a-z ]*{mirror.name}")
    expect_failure(write.command)
    read.wait(90)
    expect(not any(map(write.reached, mirror.table.legs)), "the refused table has written no leg")
    wait_until("the status forgets the refused table", lambda: not entry_of(mirror, node))
