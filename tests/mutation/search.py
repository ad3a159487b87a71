# SPDX-License-Identifier: GPL-2.0-or-later
"""Decides which mutants meet which test next. README describes the order."""

import contextlib
import sys
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path
from typing import TypeVar

from catalog import WAITING, Test
from execution import ENDLESS, Run, Stopped, execute, stop
from sample import Mutant, Sample

FIRST_BUDGETS = (0.3, 1.0)  # CPU seconds for each mutant
SEED_BUDGET = 3.0
CHANGED_SEEDS_MAX = 3  # from then on, a mutant shares no seed with others
SLOWDOWN_MAX, CPU_SECONDS_MIN = 10, 2

Item = TypeVar("Item")


def for_each(action: Callable[[Item], object], items: Iterable[Item], jobs: int) -> None:
    with ThreadPoolExecutor(jobs) as pool, contextlib.suppress(Stopped):
        list(pool.map(action, items))


class Search:
    def __init__(self, sample: Sample, mutants: list[Mutant], jobs: int, budget: float) -> None:
        self.sample, self.mutants, self.jobs, self.budget = sample, mutants, jobs, budget
        self.start = time.monotonic()

    def undetected(self) -> list[Mutant]:
        return [mutant for mutant in self.mutants if not mutant.detection]

    def tests(self, stage: str) -> list[Test]:
        def rank(test: Test) -> tuple[int, float]:
            baseline = self.sample.baselines.get(test.name)
            return test.seed, baseline.cpu_seconds if baseline else test.timeout

        return sorted((test for test in self.sample.tests.values() if test.stage == stage), key=rank)

    def show_progress(self, step: str) -> None:
        if not stop.is_set():
            print(f"{time.monotonic() - self.start:5.0f} s  {step}: {len(self.undetected())} undetected", file=sys.stderr)

    def execute(self, test: Test, mutants: list[Mutant]) -> Run:
        baseline = self.sample.baselines.get(test.name)
        limit = CPU_SECONDS_MIN + round(SLOWDOWN_MAX * baseline.cpu_seconds) if baseline else test.timeout
        return execute(test, [mutant.number for mutant in mutants], len(self.sample.mutants), limit)

    def measure(self, test: Test) -> None:
        if test.name not in self.sample.baselines:
            self.sample.record(self.execute(test, []))

    def confirm(self, test: Test, mutant: Mutant, run: Run) -> None:
        """A failure counts if it repeats. A test that depends on the clock must also pass in between, without the mutant."""
        if test.stage in WAITING:
            self.sample.record(self.execute(test, []))
        if self.sample.baselines[test.name].failure:
            return
        if run.failure != ENDLESS:
            run = self.execute(test, [mutant])
        self.sample.record(run if run.decisive >> mutant.number & 1 else replace(run, failure=""))

    def attempt(self, test: Test, mutants: list[Mutant]) -> None:
        """Mutants share a result only if the test passes, and if a seed prints what it prints without them."""
        mutants = [mutant for mutant in mutants if not mutant.detection and test.name not in mutant.settled]
        if not mutants:
            return
        run = self.execute(test, mutants)
        if not run.failure and (len(mutants) == 1 or not self.sample.changes_seed(run)):
            self.sample.record(run)
            return
        self.measure(test)
        if len(mutants) == 1:
            self.confirm(test, mutants[0], run)
            return
        mutants = [mutant for mutant in mutants if test.name not in mutant.settled]
        self.attempt(test, mutants[:len(mutants) // 2])
        self.attempt(test, mutants[len(mutants) // 2:])

    def together(self, test: Test) -> None:
        mutants = self.undetected()
        if test.seed and mutants:
            self.measure(test)
            for mutant in mutants:
                if mutant.changed_seeds and mutant.cpu_seconds < min(SEED_BUDGET, self.budget):
                    self.attempt(test, [mutant])
            mutants = [mutant for mutant in mutants if mutant.changed_seeds < CHANGED_SEEDS_MAX]
        self.attempt(test, mutants)

    def candidates(self, mutant: Mutant) -> list[Test]:
        """The likeliest and cheapest first. Seeds keep their order, because little happens in the cheapest."""
        def rank(test: Test) -> tuple[bool, int, float]:
            baseline = self.sample.baselines[test.name]
            likelihood = 4 ** sum(word in test.name for word in topic)
            return not baseline.decisive >> mutant.number & 1, test.seed, baseline.cpu_seconds / likelihood

        topic = {word for word in f"{Path(mutant.place.file).stem}_{mutant.place.function}".split("_") if len(word) > 3}
        return sorted((test for name, test in self.sample.tests.items()
                       if name in self.sample.baselines and name not in mutant.settled and test.stage not in WAITING), key=rank)

    def alone(self, budget: float) -> None:
        def spend(mutant: Mutant) -> None:
            for test in self.candidates(mutant):
                if mutant.cpu_seconds < budget:
                    self.attempt(test, [mutant])

        budget = min(budget, self.budget)
        for_each(spend, self.undetected(), self.jobs)
        self.show_progress(f"alone, up to {budget:g} s")

    def sweep(self, stage: str, jobs: int) -> None:
        if self.tests(stage) and self.undetected():
            for_each(self.together, self.tests(stage), jobs)
            self.show_progress(f"together, {stage}")

    def waiting_lane(self) -> None:
        self.sweep("waiting", self.jobs)
        self.sweep("serial", 1)

    def computing_lane(self) -> None:
        self.sweep("seeds", self.jobs)
        budget = SEED_BUDGET
        while not stop.is_set() and any(each.cpu_seconds < self.budget and self.candidates(each) for each in self.undetected()):
            self.alone(budget)
            budget *= 2

    def run(self) -> None:
        for_each(self.measure, self.tests("quick"), self.jobs)
        self.show_progress("baseline")
        for budget in FIRST_BUDGETS:
            self.alone(budget)
        self.sweep("quick", self.jobs)
        self.sweep("shared", self.jobs)
        for_each(lambda lane: lane(), [self.waiting_lane, self.computing_lane], min(self.jobs, 2))

    def run_singly(self) -> None:
        """For few mutants and tests. A test is measured only when its turn has come."""
        def try_all(test: Test) -> None:
            for mutant in self.undetected():
                self.measure(test)
                self.attempt(test, [mutant])

        for_each(try_all, self.sample.tests.values(), 1)
