# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs a program under strace, and works out what was durable at each of its system calls."""

import collections
import os
import re
import subprocess
import tempfile
from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

CALLS = "/^(p?write|pread|f(data)?sync|openat|mkdir|rename|unlink|ftruncate|fallocate|sendto)"
LINE = re.compile(r"(\w+)\((.*)\) += (-?\d+)(?:<(.*)>)?")


class Sync(NamedTuple):
    """The nth call of that name on a file."""
    call: str
    path: Path
    nth: int


class Change(NamedTuple):
    path: Path  # whose sync makes it durable
    what: str
    extent: range = range(0)


def completed_calls(lines: Iterable[str]) -> Iterator[str]:
    """In the order in which they return. strace splits a call if another thread makes one meanwhile."""
    begun = {}
    for line in lines:
        thread, text = line.rstrip().split(maxsplit=1)
        if text.endswith(" <unfinished ...>"):
            begun[thread] = text.removesuffix(" <unfinished ...>")
        elif text.startswith("<... "):
            yield begun.pop(thread) + text.partition(" resumed>")[2]
        else:
            yield text


class Trace:
    """Covers the files below `root`. `describe` names a range of bytes. `failing` gets EIO, and then only its file is traced."""

    def __init__(self, command: Sequence[str], root: Path, describe: Callable[[range], str], dirty: Sequence[str] = (),
                 failing: Sync | None = None) -> None:
        self.steps: list[str] = []  # each has the changes that a power cut could reorder
        self.syncs: list[Sync] = []  # those that made something durable
        self.faults: list[str] = []
        self.after_failure: list[str] | None = None  # the changes that followed the failed sync
        self._root, self._describe = root, describe
        self._existing = {root, *root.rglob("*")}
        self._counts: collections.Counter[tuple[str, Path]] = collections.Counter()
        self._is_synchronous: dict[str, bool] = {}  # by descriptor, as strace prints it
        self.pending: list[Change] = []
        self._step: set[str] = set()
        for path in dirty:
            self._change(Change(Path(path), "cache"))
        inject = ["-P", str(failing.path), "-e", f"inject={failing.call}:error=EIO:when={failing.nth}"] if failing else []
        with tempfile.NamedTemporaryFile("r", encoding="utf-8") as log:
            done = subprocess.run(["strace", "-fy", "--seccomp-bpf", "-s1", "-o", log.name, "-e", f"trace={CALLS}",
                                   *inject, *command],
                                  env={**os.environ, "ASAN_OPTIONS": "detect_leaks=0:verify_asan_link_order=0"},
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120, check=False)
            for line in completed_calls(log):
                if "(INJECTED)" in line:
                    self.after_failure = []
                elif (match := LINE.match(line)) and int(match[3]) >= 0:
                    self._take(match[1], match[2], int(match[3]), match[4])
        self.status, self.output = done.returncode, done.stdout
        self._require_durable("exits")

    def _require_durable(self, action: str) -> None:
        if self.pending:
            self.faults.append(f"{action} while this is not durable: {self.pending[0]}")

    def _change(self, change: Change) -> None:
        self.pending.append(change)
        self._step.add(f"{change.path.name}:{change.what}")
        if self.after_failure is not None:
            self.after_failure.append(change.what)

    def _sync(self, call: str, path: Path, remaining: list[Change]) -> None:
        if remaining != self.pending:
            self.syncs.append(Sync(call, path, self._counts[call, path]))
        self.pending = remaining
        if self._step and not remaining:
            self.steps.append("+".join(sorted(self._step)))
            self._step.clear()

    def _take(self, call: str, arguments: str, result: int, opened: str | None) -> None:
        if call == "sendto":
            self._require_durable("sends a message")
        named = re.search(r'"(.*)"' if call.startswith("mkdir") else r"<(.*?)>", arguments)
        path = Path(opened or (named[1] if named else ""))
        if call.startswith(("rename", "unlink", "ftruncate", "fallocate")):
            assert str(self._root) not in arguments, f"{call} needs a rule here"
        elif path.is_relative_to(self._root):
            self._counts[call, path] += 1
            if call.endswith("sync"):
                self._sync(call, path, [change for change in self.pending if change.path != path])
            elif "write" in call or "read" in call:
                self._transfer(call, path, arguments, result)
            else:
                self._is_synchronous[f"{result}<{path}>"] = "O_DSYNC" in arguments
                if path not in self._existing:
                    self._existing.add(path)
                    self._change(Change(path.parent, "entry"))

    def _transfer(self, call: str, path: Path, arguments: str, size: int) -> None:
        words, has_offset = arguments.split(", "), call.startswith("p")
        offset = int(words[-2 if call.endswith("v2") else -1]) if has_offset else 0
        extent = range(offset, offset + size)
        if "write" in call:
            self._change(Change(path, self._describe(extent), extent) if has_offset else Change(path, "bytes"))
            if "RWF_DSYNC" in arguments or self._is_synchronous.get(words[0]):
                self._sync(call, path, self.pending[:-1])
        elif any(change.path == path and change.extent.start < extent.stop and offset < change.extent.stop
                 for change in self.pending):
            self.faults.append(f"reads {extent} of {path} back from the cache")
