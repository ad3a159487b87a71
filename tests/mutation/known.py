# SPDX-License-Identifier: GPL-2.0-or-later
"""Reads the list of known mutants, and checks that each is detected by its test."""

import re
from collections.abc import Collection, Iterator
from dataclasses import dataclass
from pathlib import Path

import catalog
import population
from catalog import Test
from execution import ENDLESS, TIMED_OUT, execute
from place import NAME, Refusal
from programs import Build, build_programs, compile_error
from search import for_each

CPU_SECONDS = 120  # for each run of a test
CONSTANT = re.compile(r"true|false|\d+")


@dataclass(frozen=True)
class Entry:
    name: str
    places: list[str]  # all are switched on together
    test: str
    rule: str


def read(path: Path, names: Collection[str] = ()) -> list[Entry]:
    """Returns the named entries, or all."""
    entries: dict[str, Entry] = {}
    for number, line in enumerate(path.read_text().splitlines(), 1):
        if not line or line.startswith("#"):
            continue
        fields = re.fullmatch(rf"([\w-]+)\t({NAME}[^\t]*)\t([^\t]+)\t([^\t]+)", line)
        if not fields:
            raise Refusal(f"{path}:{number}: expected a name, places, a test and a rule, separated by tabs")
        if fields[1] in entries:
            raise Refusal(f"{path}:{number}: the name {fields[1]} is used twice")
        entries[fields[1]] = Entry(fields[1], re.split(f" (?={NAME})", fields[2]), fields[3], fields[4])
    if unknown := [name for name in names if name not in entries]:
        raise Refusal("no such mutant: " + " ".join(unknown))
    return [entry for name, entry in entries.items() if name in names or not names]


def store_tests(path: Path, tests: dict[str, str]) -> None:
    lines = [line.split("\t") for line in path.read_text().split("\n")]
    for fields in lines:
        if fields[0] in tests:
            fields[2] = tests[fields[0]]
    path.write_text("\n".join(map("\t".join, lines)))


def absence(build: Build, name: str) -> str:
    """Says how much of a missing place has gone."""
    file, function, *_ = f"{name}:".split(":")
    if file not in build.compilations:
        return f"no such place: {name}: the build has no such file"
    if not any(each.name == function for each in population.parse_cached(build, file, {function})):
        return f"no such place: {name}: the file has no such function"
    return f"no such place: {name}: its text has changed"


class Trial:
    """Entries that do not fit the tree are reported, and do not keep the others from running."""

    def __init__(self, build: Build, entries: list[Entry], target: Path) -> None:
        self.build, self.entries, self.target = build, entries, target
        self.found = population.look_up(build, {name for entry in entries for name in entry.places})
        all_tests = list(catalog.all_tests(build, target))
        self.tests = {entry.name: catalog.matching(all_tests, entry.test) for entry in entries}
        self.misfits = {entry.name: text for entry in entries if (text := "; ".join(self.misfits_of(entry)))}
        self.fitting = [entry for entry in entries if entry.name not in self.misfits]
        self.numbers = {name: number for number, name in enumerate(sorted({name for each in self.fitting for name in each.places}))}
        self.baselines: dict[str, str] = {}
        self.new_seeds: dict[str, str] = {}  # the name of an entry, and the test that has detected it instead of its own

    def misfits_of(self, entry: Entry) -> Iterator[str]:
        for name in entry.places:
            if not self.found[name]:
                yield absence(self.build, name)
            elif not CONSTANT.fullmatch(self.found[name][0].replacement):
                if error := compile_error(self.build, self.found[name][0], self.target):
                    yield f"the replacement does not compile: {error}"
        if not self.tests[entry.name]:
            yield f"no such test: {entry.test}"

    def build_programs(self, jobs: int) -> None:
        if self.fitting:
            programs = {program for entry in self.fitting for test in self.tests[entry.name] for program in test.programs}
            build_programs(self.build, [self.found[name][0] for name in self.numbers], programs, self.target, jobs)

    def failure(self, test: Test, entry: Entry | None) -> str:
        return execute(test, [self.numbers[name] for name in entry.places] if entry else [], len(self.numbers), CPU_SECONDS).failure

    def candidates(self, entry: Entry, seeds: int) -> Iterator[Test]:
        yield from (tests := self.tests[entry.name])
        if len(tests) == 1 and entry.test.endswith(f" --seed={tests[0].seed}"):
            yield from (catalog.with_seed(tests[0], tests[0].command[1:-1], seed) for seed in range(1, seeds + 1))

    def verdict(self, entry: Entry, seeds: int) -> str:
        if entry.name in self.misfits:
            return f"not ok {entry.name}: {self.misfits[entry.name]}"
        for test in self.candidates(entry, seeds):
            if not (failure := self.failure(test, entry)):
                continue
            if failure in (ENDLESS, TIMED_OUT):
                return f"not ok {entry.name}: {test.name} {failure}"
            if test.name not in self.baselines:
                self.baselines[test.name] = self.failure(test, None)
            if self.baselines[test.name]:
                return f"not ok {entry.name}: {test.name} fails without a mutant: {self.baselines[test.name]}"
            if test not in self.tests[entry.name]:
                self.new_seeds[entry.name] = test.name
            return f"ok {entry.name} {test.name}: {failure}"
        return f"not ok {entry.name}: not detected by {entry.test}: {entry.rule}"

    def run(self, seeds: int, jobs: int) -> int:
        """Prints a line for each entry, and returns how many were detected."""
        verdicts: list[str] = []

        def judge(entry: Entry) -> None:
            verdicts.append(verdict := self.verdict(entry, seeds))
            print(f"{verdict}\n", end="", flush=True)

        for_each(judge, self.entries, jobs)
        return sum(verdict.startswith("ok ") for verdict in verdicts)
