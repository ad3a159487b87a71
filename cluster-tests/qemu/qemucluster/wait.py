# SPDX-License-Identifier: GPL-2.0-or-later
"""Bounded polling of a guest."""

from umlcluster.checks import CheckError
from umlcluster.lab import wait_until

WAIT_SECONDS = 300
POLL_SECONDS = 0.5  # each poll starts a process in an emulated guest


def state_wait(what, read, holds):
    """Polls until holds(read()) is true, and returns that state. A timeout reports the last state."""
    state = None

    def reached():
        nonlocal state
        state = read()
        return holds(state)

    try:
        wait_until(what, reached, WAIT_SECONDS, POLL_SECONDS)
    except CheckError as error:
        raise CheckError(f"{error}; last seen: {state}") from None
    return state
