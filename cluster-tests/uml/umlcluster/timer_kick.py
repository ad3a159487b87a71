# SPDX-License-Identifier: GPL-2.0-or-later
"""Gives each node an extra timer interrupt. Each one programs the next, so a single lost one would stop its timers for good."""

import threading
from collections.abc import Sequence

from .node import Node

PERIOD_SECONDS = 0.5


class TimerKick:
    """Runs in a thread of its own until stop()."""

    def __init__(self, nodes: Sequence[Node]) -> None:
        self._nodes = nodes
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def _run(self) -> None:
        while not self._ended.wait(PERIOD_SECONDS):
            for node in self._nodes:
                node.timer_interrupt()

    def stop(self) -> None:
        self._ended.set()
        self._thread.join()
