# SPDX-License-Identifier: GPL-2.0-or-later
"""The directory of a sample: its places, its tests, and the results so far."""

import json
import os
import threading
from dataclasses import asdict, dataclass, field
from pathlib import Path

import catalog
from execution import Run
from place import Place, Refusal
from programs import Build, build_programs
from syntax import read_source


@dataclass
class Mutant:
    number: int
    place: Place
    line: int
    diff: list[str]
    detection: str = ""
    was_executed: bool = False
    settled: set[str] = field(default_factory=set)  # the tests that need not run again
    survived: int = 0
    survived_alone: int = 0
    changed_seeds: int = 0  # they pass, but with another output
    cpu_seconds: float = 0  # of the runs in which it was alone


def create(directory: Path, build: Build, places: list[Place], patterns: list[str], jobs: int) -> None:
    target = directory.resolve() / "programs"
    tests = catalog.selected(build, target, patterns)
    build_programs(build, places, {program for test in tests for program in test.programs}, target, jobs)
    sources = {place.file: read_source(build.root / place.file) for place in places}
    entries = [(asdict(place), place.line(sources[place.file]), place.diff(sources[place.file])) for place in places]
    (directory / "places").write_text("".join(f"{place.name}\n" for place in places))
    (directory / "runs").write_text("")
    (directory / "sample.json").write_text(json.dumps({"places": entries, "tests": list(map(vars, tests))}))


class Sample:
    def __init__(self, directory: Path) -> None:
        if not (directory / "sample.json").exists():
            raise Refusal(f"{directory} has no sample: draw one first")
        stored = json.loads((directory / "sample.json").read_bytes())
        self.mutants = [Mutant(number, Place(**place), line, diff) for number, (place, line, diff) in enumerate(stored["places"])]
        self.tests = {test["name"]: catalog.Test(**test) for test in stored["tests"]}
        self.baselines: dict[str, Run] = {}
        self.skipped: set[str] = set()
        self.journal, self.lock = directory / "runs", threading.Lock()
        for line in self.journal.read_text().split("\n")[:-1]:
            self.apply(Run(**json.loads(line)))

    def drop_incomplete_record(self) -> None:
        os.truncate(self.journal, self.journal.read_bytes().rfind(b"\n") + 1)

    def record(self, run: Run) -> None:
        with self.lock, self.journal.open("a") as journal:
            journal.write(json.dumps(vars(run)) + "\n")
            self.apply(run)

    def changes_seed(self, run: Run) -> bool:
        return bool(self.tests[run.test].seed) and run.output_hash != self.baselines[run.test].output_hash

    def apply(self, run: Run) -> None:
        if run.was_skipped:
            self.skipped.add(run.test)
        if not run.mutants:
            self.apply_baseline(run)
        for number in run.mutants:
            mutant, was_executed = self.mutants[number], bool(run.executed >> number & 1)
            mutant.settled.add(run.test)
            mutant.was_executed |= was_executed
            mutant.survived += was_executed
            if run.failure:
                mutant.detection = mutant.detection or f"{run.test}: {run.failure}"
            if len(run.mutants) == 1:
                mutant.survived_alone += was_executed
                mutant.cpu_seconds += run.cpu_seconds
                mutant.changed_seeds += self.changes_seed(run)

    def apply_baseline(self, run: Run) -> None:
        self.baselines[run.test] = run
        for mutant in self.mutants:
            mutant.was_executed |= bool(run.executed >> mutant.number & 1)
            if run.failure or not (run.executed if mutant.place.has_effects else run.decisive) >> mutant.number & 1:
                mutant.settled.add(run.test)
