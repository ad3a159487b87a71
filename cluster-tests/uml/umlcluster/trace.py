# SPDX-License-Identifier: GPL-2.0-or-later
"""Checks of a daemon's protocol trace."""

import re
import time

from .daemon import Daemon
from .lab import wait_until

VARYING = re.compile(r"(#|LUID |version |epoch |round )[0-9a-f]+|[\d.]+(?= ms\))|\d+(?= proposes)")
QUIET_SECONDS = 2  # longer than a heartbeat, and than a period of the rate limit


def quiet_wait(daemon: Daemon) -> int:
    """Waits until the trace has stopped growing, and returns its length."""

    def is_quiet() -> bool:
        before = len(daemon.trace())
        time.sleep(QUIET_SECONDS)
        return len(daemon.trace()) == before

    wait_until("an idle daemon traces nothing", is_quiet)
    return len(daemon.trace())


def has_traced(daemon: Daemon, lines: list[str], start: int = 0) -> bool:
    """In this order, with any lines between them. Numbers that differ from run to run are ignored."""
    remaining = (VARYING.sub(r"\1", line) for line in daemon.trace()[start:])
    return all(VARYING.sub(r"\1", line) in remaining for line in lines)


def expect_trace(daemon: Daemon, lines: list[str], start: int = 0) -> None:
    wait_until(f"{daemon.node.name} traces {lines}", lambda: has_traced(daemon, lines, start))
