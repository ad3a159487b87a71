# SPDX-License-Identifier: GPL-2.0-or-later
"""What an administrator's tools must show while the I/O of a node waits."""

import json
import signal

from . import status_watch
from .checks import CheckError
from .guest import BUILD
from .lab import wait_until
from .load import PROGRESS_SECONDS
from .node import Node

CTL = f"{BUILD}/mirrorlogctl"
OUTAGE_SECONDS = 10
CHECK_OK, CHECK_WARNING, CHECK_CRITICAL = 0, 1, 2


def expect_check(node: Node, status: int, *phrases: str) -> None:
    """`mirrorlogctl check` exits with that status, and prints all the phrases."""
    command = node.start(CTL, "check")
    if command.wait(PROGRESS_SECONDS) != status or not all(phrase in command.stdout() for phrase in phrases):
        raise CheckError(f"{command}: expected {status} and {phrases}, got {command.status()}: {command.stdout()}")


def expect_metrics(node: Node, equal: dict[str, int], long_waits: tuple[str, ...] = ()) -> None:
    """Names have their labels, but not the prefix. long_waits: these must show an outage."""
    lines = [line.removeprefix("mirrorlogd_") for line in node.run(CTL, "metrics").splitlines() if line[0] != "#"]
    metrics = {name: float(value) for name, value in (line.rsplit(" ", 1) for line in lines)}
    wrong = [name for name, value in equal.items() if metrics.get(name) != value]
    wrong += [name for name in long_waits if metrics.get(name, 0) < OUTAGE_SECONDS]
    if wrong:
        actual = {name: metrics.get(name) for name in wrong}
        raise CheckError(f"{node.name}: wrong metrics: {actual}")


class Outage:
    """Follows `mirrorlogctl events` on a node with writers. Create it before the fault."""

    def __init__(self, node: Node) -> None:
        self._node = node
        self._events = node.start(CTL, "events")
        wait_until("events prints the first state", self._subjects)

    def _subjects(self) -> list[dict]:
        events = map(json.loads, self._events.stdout().split("\n")[:-1])
        return [event[key] for event in events for key in ("mirror", "log") if key in event]

    def wait(self) -> None:
        """Waits until the status has reported the wait to the writers, and there was an event for it."""
        wait_until(f"{self._node.name} reports the wait", lambda: status_watch.read_verdicts(self._node.share))
        wait_until("an event has the state failed", lambda: self._subjects()[-1]["state"] == "failed")

    def wait_for_end(self) -> None:
        wait_until("an event ends the state failed", lambda: self._subjects()[-1]["state"] != "failed")
        self._events.signal(signal.SIGTERM)
        self._events.wait(PROGRESS_SECONDS)
