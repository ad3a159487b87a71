# SPDX-License-Identifier: GPL-2.0-or-later
"""A node without corosync: a log server, and a stand-in for the kernel that asks it."""

import os
import pathlib

from netnscluster.cluster import poll
from netnscluster.kernel import PORT, Kernel

MIRROR = "data"
DISKS = ("leg0", "leg1")
REGION_BYTES = 4096
LINGER_REGIONS = 4096  # fewer than with large regions, which take longer to copy
SECONDS = 60
ASK_SECONDS = 300  # on a machine that does much else


class Lone:
    """build: the directory of the build. node: of a Cluster. disks_dir: where the disks are made, with so many regions."""

    def __init__(self, build, node, disks_dir, regions=1 << 16):
        build = pathlib.Path(build).resolve()
        self._daemon = build / "daemon/mirrorlogd"
        self._ctl = build / "daemon/ctl/mirrorlogctl"
        self._stand_in = build / "cluster-tests/netns/kernel_stand_in"
        self.disks_dir = pathlib.Path(disks_dir)
        self.node = node
        for name in DISKS:
            with open(self.disks_dir / name, "wb") as file:
                file.truncate((regions + 4096) * REGION_BYTES)
        record = node.cluster.work_dir / f"record-{node.name}"
        self.kernel = Kernel(node, self._stand_in, disks_dir, record, 1, 1, regions, 1, 0, 1)
        poll(lambda: os.path.exists(self.node.path("/run/kernel.sock")), SECONDS, "the kernel's stand-in")

    def ctl(self, *words):
        done = self.node.run(self._ctl, *words, f"--disks-dir={self.disks_dir}")
        if done.returncode != 0:
            raise RuntimeError(f"mirrorlogctl {' '.join(map(str, words))}: {done.stdout}{done.stderr}")
        return done.stdout

    def _create(self, *words):
        legs = [word for name in DISKS for word in ("--leg", self.disks_dir / name)]
        self.ctl("create", MIRROR, *legs, "--region-size", str(REGION_BYTES), "--wipe", *words)

    def _activate(self):
        poll(lambda: self.node.run(self._ctl, "activate", MIRROR).returncode == 0, SECONDS, "the mirror is active")

    def daemon_start(self, nodes=1):
        """The daemon, with a new mirror whose legs are equal."""
        self._create("--nodes", nodes, "--assume-clean")
        self._daemon_run()
        self._activate()

    def _daemon_run(self):
        self.node.start("server", [
            self._daemon, "-f", "--cluster=none", f"--linger-regions={LINGER_REGIONS}", f"--netlink-peer={PORT}",
            f"--disks-dir={self.disks_dir}", f"--table-helper={self._stand_in}", "--write-shortcut=off"])

    def server_pid(self):
        """Of the log server."""
        return next(pid for pid in self.node.pids() if pathlib.Path(f"/proc/{pid}/comm").read_text(encoding="ascii").strip() == "mirrorlogd")

    def ask(self, what, count, depth=1, first=0, regions=1, step=1):
        """The kernel reads or writes; {"all_ns", "median_ns", "errors"}"""
        answer = self.kernel.ask(f"ask {what} {count} {depth} {first} {regions} {step}", ASK_SECONDS)
        if answer["errors"]:
            raise RuntimeError(f"{answer['errors']} of {count} {what} failed")
        return answer
