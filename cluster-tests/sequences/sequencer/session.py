# SPDX-License-Identifier: GPL-2.0-or-later
"""Carries out the steps of one sequence, and shows the disks to the oracle around each."""

import collections
import random
import re
import time
from collections.abc import Sequence

from . import product
from .disks import BLOCK_BYTES, NAMES, Device, Disks
from .oracle import Copy, Finding, Oracle
from .snapshot import ADOPTED_ORDER, CREATED_ORDER, MIRROR_BLOCKS, ON_LEG, REGION_BLOCKS, SLOTS, Snapshot, read_copies, split

GEOMETRY = [f"--size={MIRROR_BLOCKS * BLOCK_BYTES}", f"--region-size={REGION_BLOCKS * BLOCK_BYTES}", f"--nodes={SLOTS}"]
VERIFY_RESULT = re.compile(r"\d+ of \d+ regions")
CHANGING_COMMANDS = {"add", "replace", "remove", "fail", "re-add", "set-source", "spare", "keep", "rename", "release", "destroy"}
READ_RETRY_SECONDS = 15
LEGS_MAX = 4


class Session:
    oracle: Oracle
    now: Snapshot

    def __init__(self, disks: Disks, daemon: product.Daemon) -> None:
        self.disks = disks
        self.daemon = daemon
        self.transcript: list[str] = []
        self.findings: list[str] = []
        self.counts: collections.Counter[str] = collections.Counter()
        self.has_mirror = False
        self.is_paused = False
        self.heals_itself = False
        self.spares: set[str] = set()
        self.order: Sequence[int] = CREATED_ORDER
        self.output = ""
        self._contents = random.Random(0)

    @property
    def is_active(self) -> bool:
        return product.is_active(self.now.name)

    def free_disks(self) -> list[str]:
        return [name for name in NAMES if name not in self.now.legs and name not in self.spares]

    def note(self, text: str) -> None:
        self.transcript += [f"    # {line}" for line in text.splitlines()]

    def report(self, finding: str) -> None:
        self.findings.append(finding)
        self.note(f"FINDING {finding}")

    def observe(self) -> None:
        if not self.has_mirror:
            return
        self.daemon.check()
        before, self.now = self.now, Snapshot(self.disks)
        if str(before) != str(self.now):
            self.note(f"[{self.now}]")
        self.spares -= set(self.now.legs)
        self.oracle.observe(self.now.view)
        while self.oracle.excused:
            self.note(f"[excused: {self.oracle.excused.pop(0)}]")
            self.counts["excused losses"] += 1

    # --- commands ---

    def _ctl(self, words: Sequence[str]) -> int:
        status, self.output = product.ctl(words)
        self.note(self.output + (f"[exit status {status}]" if status else ""))
        self.counts[words[0] + (" failed" if status else "")] += 1
        return status

    def command(self, *words: str) -> bool:
        """Runs mirrorlogctl. Returns false if it has refused."""
        before, verb = self.now, words[0]
        disk = before.disk_named(words[2]) if len(words) > 2 else None
        if self._ctl(words) != 0 and not (verb == "verify" and VERIFY_RESULT.search(self.output)):
            self.observe()
            if verb in CHANGING_COMMANDS:
                self._check_refusal(before, words)
            return False
        # A command that has done nothing must not excuse a loss.
        if re.search("^unchanged: ", self.output, re.MULTILINE):
            self.observe()
            if verb in CHANGING_COMMANDS:
                self._check_refusal(before, words)
            return True
        if verb in ("release", "destroy"):
            self._check_end(verb, disk)
        elif verb == "keep" and disk:
            self.oracle.keep(disk)
        elif "--force" in words and disk:
            self.oracle.force([disk])
        elif disk and (verb in ("fail", "remove") or (verb == "replace" and len(before.legs) == LEGS_MAX)):
            self.oracle.drop(disk)
        elif verb == "copy" and words[1] != "rate":
            self.is_paused = words[1] == "pause"
        elif verb == "set":
            self.heals_itself |= any("-after" in word for word in words)
        elif verb == "spare" and words[1] in ("add", "remove"):
            (self.spares.add if words[1] == "add" else self.spares.discard)(words[3])
        elif verb == "verify" and VERIFY_RESULT.search(self.output):
            self.oracle.verify(Snapshot(self.disks).view, before.pending_regions())
        self.observe()
        return True

    def _check_refusal(self, before: Snapshot, words: Sequence[str]) -> None:
        is_active, now = self.is_active, self.now
        if is_active and (before.is_changing or self.heals_itself):
            return
        in_use = before.view.legs("good") if is_active else []
        changed = [name for name in NAMES if name not in in_use
                   and (before.heads[name], before.view.copies.get(name)) != (now.heads[name], now.view.copies.get(name))]
        if changed or (before.name, before.legs, before.view.states) != (now.name, now.legs, now.view.states):
            self.report(f"refusal: `{' '.join(words)}` has failed or is a no-op, but changed {', '.join(changed) or 'the legs'}")

    def _check_end(self, verb: str, released: str | None) -> None:
        if self.is_active:
            raise Finding(f"lost: `{verb}` has accepted an active mirror")
        self.has_mirror = False
        for disk in [released] if released else self.now.view.legs("good"):
            self.oracle.check_left_behind(disk, read_copies(self.disks, disk, self.order if released else ON_LEG))

    def create(self, legs: Sequence[str], options: Sequence[str]) -> None:
        content = self._initial_content()
        for disk in legs if "--assume-clean" in options else legs[:1]:
            self.disks.write(disk, ON_LEG[0], content)
        self._begin([*(word for disk in legs for word in ("--leg", disk)), *options], content)

    def adopt(self, disk: str) -> None:
        content = self._initial_content()
        self.disks.write(disk, 0, content)
        self.order = ADOPTED_ORDER
        self._begin(["--adopt", disk], content)

    def _initial_content(self) -> bytes:
        """The second region is zero, because resync treats zeroes differently."""
        size = REGION_BLOCKS * BLOCK_BYTES
        return self._contents.randbytes(size) + bytes(size) + self._contents.randbytes(MIRROR_BLOCKS * BLOCK_BYTES - 2 * size)

    def _begin(self, arguments: Sequence[str], content: bytes) -> None:
        if self._ctl(["create", "data", *arguments, *GEOMETRY]) != 0:
            raise Finding("expected: the mirror was not created")
        blocks = split(content)
        self.now = Snapshot(self.disks)
        self.oracle = Oracle([blocks[place] for place in self.order], REGION_BLOCKS, self.now.view)
        self.has_mirror = True

    # --- I/O ---

    def write(self, block: int) -> None:
        content = self._contents.randbytes(BLOCK_BYTES)
        product.use_mirror(self.now.name, lambda device: device.write(self.order[block], content))
        self.oracle.write(block, content)

    def read(self) -> list[Copy]:
        """Reads the whole mirror. A block that a leg in sync has is retried, because read repair takes a moment."""

        def read_range(device: Device, first: int, count: int) -> list[Copy]:
            deadline = time.monotonic() + READ_RETRY_SECONDS
            while not (content := device.try_read(self.order[first], count)):
                if count > 1:
                    return read_range(device, first, count // 2) + read_range(device, first + count // 2, count // 2)
                if not self.oracle.holders(first) or time.monotonic() > deadline:
                    return [None]
                time.sleep(0.5)
            return list(split(content))

        copies = product.use_mirror(self.now.name, lambda device: [
            copy for first in range(0, MIRROR_BLOCKS, REGION_BLOCKS) for copy in read_range(device, first, REGION_BLOCKS)])
        not_retried = [block for block, copy in enumerate(copies) if copy is None and not self.oracle.holders(block)]
        self.observe()
        regained = set(filter(self.oracle.holders, not_retried))  # a rebuild has ended meanwhile
        for block, copy in enumerate(copies):
            if block not in regained:
                self.oracle.check_read(block, copy)
        return self.read() if regained else copies

    # --- faults ---

    def rot(self, disk: str, block: int) -> None:
        content = self._contents.randbytes(BLOCK_BYTES)
        self.oracle.damage(disk, block, content)
        self.disks.write(disk, ON_LEG[block], content)

    def spoil(self, disk: str, block: int, is_worn: bool) -> None:
        self.oracle.damage(disk, block, None)
        self.disks.spoil(disk, ON_LEG[block], is_worn)

    def kill_disk(self, disk: str) -> None:
        self.oracle.kill(disk)
        self.disks.set_dead(disk, True)
