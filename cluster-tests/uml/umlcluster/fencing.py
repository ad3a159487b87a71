# SPDX-License-Identifier: GPL-2.0-or-later
"""The power switch that fence_switch asks."""

import os
import threading
import time

POLL_SECONDS = 0.02


class PowerSwitch:
    """Answers the fence agents of all nodes, in a thread of its own."""

    def __init__(self, cluster):
        self._nodes = {node.name: node for node in cluster.nodes}
        self.cuts = []  # (time.time(), name of the node), oldest first
        self.hold = threading.Lock()  # requests wait while somebody has it
        for node in cluster.nodes:
            os.makedirs(os.path.join(node.share, "fence"), exist_ok=True)
        threading.Thread(target=self._run, daemon=True).start()

    def _run(self):
        while True:
            time.sleep(POLL_SECONDS)
            for node in self._nodes.values():
                directory = os.path.join(node.share, "fence")
                for name in sorted(os.listdir(directory)):
                    if name.endswith(".ask"):
                        with self.hold:
                            self._serve(os.path.join(directory, name))

    def _serve(self, question):
        with open(question, encoding="ascii") as file:
            victim = file.read().strip()
        os.unlink(question)
        self._nodes[victim].kill("it was fenced")
        self.cuts.append((time.time(), victim))
        answer = question.removesuffix(".ask") + ".answer"
        with open(answer + ".new", "w", encoding="ascii") as file:
            file.write("0")
        os.rename(answer + ".new", answer)
