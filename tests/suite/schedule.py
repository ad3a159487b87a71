# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs groups of steps in two lanes, and prints the results.

The foreground lane has the tests with deadlines, one group at a time. They mostly wait. The background lane only computes, and
gets the processor time that they leave.
"""

import signal
import time
import traceback
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from fractions import Fraction

from step import Execution, Settings, Step, Tally

FOREGROUND, BUILD, BACKGROUND = 0, 5, 19  # nice values; BUILD is in the background lane, but the foreground may wait for it
POLL_SECONDS = 0.05
PROGRESS_SECONDS = 30


@dataclass
class Group:
    name: str
    nice: int
    needs: Sequence[str]  # the groups that must pass first
    list_steps: Callable[[], Iterable[Step]]  # called when they have
    waiting: list[Step] = field(default_factory=list)
    running: list[Execution] = field(default_factory=list)
    tally: Tally = field(default_factory=Tally)
    begin: float | None = None
    seconds: float | None = None  # once it has ended


class Schedule:
    """Groups start in the order of the list, as far as their needs allow."""

    def __init__(self, groups: Sequence[Group], settings: Settings) -> None:
        self._groups = {group.name: group for group in groups}
        self._settings = settings
        self._is_interrupted = False

    def run(self) -> int:
        """Returns the exit status."""
        self._settings.logs.mkdir(parents=True, exist_ok=True)
        (self._settings.logs / "times").write_text(" elapsed  CPU (s)\n")
        for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
            if signal.getsignal(number) != signal.SIG_IGN:  # as under nohup
                signal.signal(number, self._interrupt)
        begin = shown = time.monotonic()
        while self._unfinished() and not self._is_interrupted:
            ready = [group for group in self._unfinished() if all(self._groups[name].seconds is not None for name in group.needs)]
            foreground = [group for group in ready if group.nice == FOREGROUND]
            self._fill([group for group in foreground if group.begin] or foreground[:1])
            self._fill([group for group in ready if group.nice != FOREGROUND])
            self._poll()
            if time.monotonic() - shown >= PROGRESS_SECONDS:
                shown = time.monotonic()
                for execution in self._running():
                    print(execution.progress())
        for execution in self._running():
            execution.stop("interrupted")
        while self._running():
            self._poll()
        return self._report(time.monotonic() - begin)

    def _interrupt(self, _number: int, _frame: object) -> None:
        self._is_interrupted = True

    def _unfinished(self) -> list[Group]:
        return [group for group in self._groups.values() if group.seconds is None]

    def _running(self) -> list[Execution]:
        return [execution for group in self._groups.values() for execution in group.running]

    def _open(self, group: Group) -> None:
        group.begin = time.monotonic()
        if broken := [name for name in group.needs if self._groups[name].tally.failures]:
            group.tally.failures.append(f"not ok {group.name}: it needs {', '.join(broken)}")
            return
        try:
            group.waiting = list(group.list_steps())
        except Exception:  # the other groups still run
            traceback.print_exc()
        if not any(step.tests for step in group.waiting):
            group.tally.failures.append(f"not ok {group.name}: no tests were found")

    def _fill(self, lane: list[Group]) -> None:
        room = 1 - sum(Fraction(1, execution.step.at_a_time) for group in lane for execution in group.running)
        for group in lane:
            if room and not group.begin:
                self._open(group)
            while group.waiting:
                share = Fraction(1, group.waiting[0].at_a_time)
                if share > room:
                    return
                execution = Execution(group.waiting.pop(0), group.name, self._settings, group.tally)
                if execution.start(group.nice):
                    group.running.append(execution)
                    room -= share

    def _poll(self) -> None:
        time.sleep(POLL_SECONDS)
        for group in self._unfinished():
            group.running = [execution for execution in group.running if not execution.poll()]
            if group.begin and not group.running and (self._is_interrupted or not group.waiting):
                group.seconds = time.monotonic() - group.begin
                print(f"{group.name}: {group.tally} ({group.seconds:.0f} s)")

    def _report(self, seconds: float) -> int:
        tallies = [group.tally for group in self._groups.values()]
        total = Tally(sum((tally.counts for tally in tallies), Counter()), [line for tally in tallies for line in tally.failures],
                      sum(tally.cpu_seconds for tally in tallies))
        if self._is_interrupted and not total.failures:
            total.failures.append("not ok: interrupted")
        print(*total.failures, f"{'part':18} elapsed (s) CPU (s)  passed  reused", sep="\n")
        rows = [(group.name, group.seconds or 0, group.tally) for group in self._groups.values() if group.begin]
        for name, elapsed, tally in [*rows, ("total", seconds, total)]:
            print(f"{name:18} {elapsed:11.0f} {tally.cpu_seconds:7.0f} {tally.counts['passed']:7} {tally.counts['reused']:7}")
        print(f"{total.counts['reused']} results were reused from earlier runs", total, sep="\n")
        return 0 if total.counts["passed"] and not total.failures else 1
