# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs one command, counts its tests, and records those that pass."""

import contextlib
import os
import re
import signal
import subprocess
import time
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from results import Result

EXIT_SKIPPED = 77
KILL_SECONDS = 60  # after SIGTERM, on which a test removes its namespaces and devices
# With autogroups (sched(7)), a nice value counts only within a session, and the session has one of its own.
WITH_NICE = '{ echo "$0" >/proc/self/autogroup; } 2>/dev/null; exec nice -n "$0" setpriv --pdeathsig TERM -- "$@"'


@dataclass(frozen=True)
class Test:
    name: str
    inputs: Sequence[str] = ()  # glob patterns for all files that the result depends on; without any, it is never reused
    definition: str = ""  # what else it depends on, apart from the command


@dataclass(frozen=True)
class Step:
    """A command that is one test, or a batch. A batch prints `ok NAME ...` or `not ok NAME ...` for each of its tests."""

    command: Sequence[str]
    tests: Sequence[Test]
    select: Callable[[list[str]], list[str]] | None = None  # for a batch: the arguments that select these tests
    at_a_time: int = 1  # this many such steps fill a lane
    seconds: int | None = None  # a time limit of its own


@dataclass(frozen=True)
class Settings:
    logs: Path
    results: Path
    reuse: bool
    step_seconds: int
    common_inputs: Sequence[str] = ()


@dataclass
class Tally:
    counts: Counter[str] = field(default_factory=Counter)  # passed, skipped, and reused, which is a part of passed
    failures: list[str] = field(default_factory=list)
    cpu_seconds: float = 0

    def __str__(self) -> str:
        return f"{self.counts['passed']} passed, {len(self.failures)} failed, {self.counts['skipped']} skipped"


class Execution:
    def __init__(self, step: Step, group: str, settings: Settings, tally: Tally) -> None:
        self.step = step
        self.name = group if step.select or step.tests[0].name == group else f"{group}/{step.tests[0].name}"
        self._settings = settings
        self._tally = tally
        self._log = settings.logs / (re.sub(r"[^\w/.,=-]+", "_", self.name) + ".log")
        self._results: dict[str, Result] = {}
        self._pending: list[str] = []
        self._lines: list[str] = []
        self._bytes_read = 0
        self._has_failed = False
        self._stop_reason = ""

    def start(self, nice: int) -> bool:
        """Returns False if there is nothing to run."""
        for test in self.step.tests:
            result = self._result_of(test)
            if result and self._settings.reuse and result.has_passed():
                self._tally.counts.update(("passed", "reused"))
                continue
            self._pending.append(test.name)
            if result:
                result.forget()  # an earlier pass must not hide a failure of this run
                self._results[test.name] = result
        if not self._pending:
            return False
        command = [*self.step.command, *(self.step.select(self._pending) if self.step.select else ())]
        self._log.parent.mkdir(parents=True, exist_ok=True)
        with open(self._log, "wb") as log:
            self._process = subprocess.Popen(["sh", "-c", WITH_NICE, str(nice), *command], stdin=subprocess.DEVNULL, stdout=log,
                                             stderr=log, start_new_session=True)
        self._begin = time.monotonic()
        self._deadline = self._begin + (self.step.seconds or self._settings.step_seconds)
        return True

    def poll(self) -> bool:
        """Returns whether it has ended."""
        pid, status, usage = os.wait4(self._process.pid, os.WNOHANG)
        self._read_log(to_end=bool(pid))
        if pid:
            self._process.returncode = os.waitstatus_to_exitcode(status)
            self._tally.cpu_seconds += usage.ru_utime + usage.ru_stime
            with open(self._settings.logs / "times", "a", encoding="utf-8") as times:
                print(f"{time.monotonic() - self._begin:8.1f} {usage.ru_utime + usage.ru_stime:8.1f} {self.name}", file=times)
            self._finish(self._process.returncode)
        elif time.monotonic() > self._deadline:
            self.stop(f"still running after {time.monotonic() - self._begin:.0f} s")
        return bool(pid)

    def stop(self, reason: str) -> None:
        """Nothing passes from now on: a mutant that the signal ends would seem to be detected."""
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self._process.pid, signal.SIGKILL if self._stop_reason else signal.SIGTERM)
        self._stop_reason = self._stop_reason or reason
        self._deadline = time.monotonic() + KILL_SECONDS

    def progress(self) -> str:
        left = f", {len(self._pending)} tests left" if self.step.select else ""
        last_line = next(filter(None, reversed(self._lines)), "")
        return f"... {self.name} ({time.monotonic() - self._begin:.0f} s{left}): {last_line[:100]}"

    def _result_of(self, test: Test) -> Result | None:
        if not test.inputs:
            return None
        identity = repr((self.step.command, test.name, test.definition, os.uname().release))
        try:
            return Result(self._settings.results, identity, [*test.inputs, *self._settings.common_inputs])
        except (OSError, subprocess.CalledProcessError) as error:
            print(f"{test.name} will not be recorded, because an input cannot be read: {error}")
            return None

    def _read_log(self, to_end: bool) -> None:
        with open(self._log, "rb") as log:
            log.seek(self._bytes_read)
            data = log.read()
        data = data if to_end else data[: data.rfind(b"\n") + 1]
        self._bytes_read += len(data)
        for line in data.decode(errors="replace").splitlines():
            self._lines.append(line)
            if self.step.select and not self._stop_reason:
                self._take_verdict(line)

    def _take_verdict(self, line: str) -> None:
        words = re.split(r"[\s:]+", line) + [""]
        if words[0] == "ok" and words[1] in self._pending:
            self._pass(words[1])
        elif words[:2] == ["not", "ok"] and words[2] in self._pending:
            self._fail([words[2]], line.removeprefix("not ok "))
        elif words[:2] == ["not", "ok"]:
            # The runner has failed, for example in the clean-up after a pass.
            names = [test.name for test in self.step.tests]
            self._fail([name for name in names if name in words] or [name for name in names if name not in self._pending], line)

    def _pass(self, name: str) -> None:
        self._pending.remove(name)
        self._tally.counts["passed"] += 1
        if name in self._results and not self._results[name].record_pass():
            print(f"{name} is not recorded, because an input has changed during the run")

    def _fail(self, names: list[str], reason: str) -> None:
        for name in self._results.keys() & names:
            self._results[name].forget()
        self._pending = [name for name in self._pending if name not in names]
        self._has_failed = True
        self._tally.failures.append(f"not ok {self.name}: {reason[:600]}")
        print(self._tally.failures[-1])

    def _finish(self, status: int) -> None:
        if self._stop_reason:
            self._fail([], self._stop_reason)
        elif self.step.select and self._pending:
            self._fail([], f"exit status {status}, and no result for {' '.join(self._pending)}")
        elif not self.step.select and status == 0:
            self._pass(self._pending[0])
        elif not self.step.select and status == EXIT_SKIPPED:
            self._tally.counts["skipped"] += 1
            print(f"skipped {self.name}")
        elif status != 0 and not self._has_failed:
            self._fail(list(self._results), f"exit status {status}")
        if self._has_failed:
            print(f"--- {self._log}", *[line for line in self._lines if not line.startswith("ok ")][-150:], "---", sep="\n")
