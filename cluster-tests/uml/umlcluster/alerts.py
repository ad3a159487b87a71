# SPDX-License-Identifier: GPL-2.0-or-later
"""Which alerts Prometheus would raise if the metrics of a node stayed as they are."""

import time

from . import promtool
from .checks import CheckError
from .load import PROGRESS_SECONDS
from .node import Node
from .outage import CTL

FAULT_MINUTES = 10  # longer than the `for` time of every rule but those for resync, verify and other lasting problems
LONG_MINUTES = 180  # longer than those too, except NeverVerified
SETTLE_SECONDS = 20
POLL_SECONDS = 0.5
NO_DAEMON_STATUS = 3


def _compare(node: Node, alerts: tuple[str, ...], minutes: int) -> str:
    command = node.start(CTL, "metrics")
    metrics = command.stdout() if command.wait(PROGRESS_SECONDS) == NO_DAEMON_STATUS else command.check(PROGRESS_SECONDS)
    if complaints := promtool.run("check", "metrics", text=metrics):
        raise CheckError(f"{node.name}: malformed metrics: {complaints}")
    samples = (line.rpartition(" ") for line in metrics.splitlines() if not line.startswith("#"))
    return promtool.compare_alerts({series: value for series, _, value in samples}, alerts, minutes)


def expect_alerts(node: Node, *alerts: str, minutes: int = FAULT_MINUTES) -> None:
    """Exactly these alerts fire when a sample is held for that time, or for their `for` time if that is longer.

    Takes further samples if not: holding one would turn a disk's slow moment on a busy host into an alert."""
    minutes = max([minutes, *map(promtool.pending_minutes, alerts)])
    deadline = time.monotonic() + SETTLE_SECONDS
    while difference := _compare(node, alerts, minutes):
        if time.monotonic() > deadline:
            raise CheckError(f"{node.name}: wrong alerts: {difference}")
        time.sleep(POLL_SECONDS)


def expect_no_alerts(node: Node) -> None:
    expect_alerts(node, minutes=LONG_MINUTES)
