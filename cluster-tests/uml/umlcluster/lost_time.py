# SPDX-License-Identifier: GPL-2.0-or-later
"""How long a node stood still because the host gave it no processor: no fault of what runs in the node."""

import os
import threading
import time

PERIOD_SECONDS = 0.2


def _delays():
    """{session: {process: seconds it has waited for a processor so far}}"""
    found = {}
    for name in filter(str.isdigit, os.listdir("/proc")):
        try:
            session = os.getsid(int(name))
            with open(f"/proc/{name}/schedstat", "rb", buffering=0) as file:
                found.setdefault(session, {})[name] = int(file.read(256).split()[1]) / 1e9
        except (OSError, IndexError):
            continue  # it has ended, or the host's kernel does not count
    return found


class LostTime:
    """Watches the nodes in a thread of its own until stop(). Nodes wait for each other, so the one that has lost most counts."""

    def __init__(self, nodes):
        self._nodes = nodes
        self._lost = []  # (when, seconds since the last look)
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def _run(self):
        before, looked = _delays(), time.time()
        while not self._ended.wait(PERIOD_SECONDS):
            now, when = _delays(), time.time()
            longest = max(self._node_lost(node, before, now) for node in self._nodes)
            self._lost.append((when, min(longest, when - looked)))
            before, looked = now, when

    @staticmethod
    def _node_lost(node, before, now):
        former = before.get(node.session(), {})
        return sum(delay - former.get(name, 0.0) for name, delay in now.get(node.session(), {}).items())

    def stop(self):
        self._ended.set()
        self._thread.join()

    def seconds(self, begin, end):
        """What was lost between two times (time.time())."""
        return min(sum(seconds for when, seconds in self._lost if begin < when <= end + PERIOD_SECONDS), end - begin)
