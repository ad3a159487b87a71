# SPDX-License-Identifier: GPL-2.0-or-later
"""The tests of the suites unit and sim, divided into single seeds, stories, scenarios and cases of scripts."""

import fnmatch
import json
import os
import re
import zlib
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path

from place import Refusal
from programs import Build

EARLY_SEEDS = 30  # of each simulator; they count as quick tests
CASE_SECONDS = 60  # the timeout of one case of a script, which thus runs before the long scripts that cannot be divided
WAITING = ("waiting", "serial")  # the stages of the tests that depend on the clock


@dataclass(frozen=True)
class Test:
    name: str
    command: list[str]
    directory: str
    environment: dict[str, str]
    programs: list[str]  # relative to the build directory
    timeout: int
    stage: str  # quick, shared, seeds, waiting or serial; see search.py
    limits_memory: bool
    seed: int = 0


def scenarios(build: Build, program: str) -> list[str]:
    """The test cases of a scenario program: the functions that TEST() or a similar macro defines."""
    for file, objects in build.compilations.items():
        if "/scenarios/test_" in file and any(output.startswith(f"{program}.p/") for output in objects):
            return re.findall(r"^[A-Z_]+\((\w+)[\w\s,]*\)\n\{", (build.root / file).read_text(), re.M)
    return []


def script_cases(command: list[str]) -> list[str]:
    """The test cases of a script that uses unittest. Its last argument may name the class."""
    text = Path(command[0]).read_text(encoding="utf-8") if "/tests/cli/" in command[0] else ""
    named = re.search(rf"^class {re.escape(command[-1])}\(.*?(?=^class |\Z)", text, re.M | re.S)
    return list(dict.fromkeys(re.findall(r"^    def (test_\w+)\(", named[0] if named else text, re.M)))


def divided(build: Build, test: Test) -> Iterator[Test]:
    if seeds := re.search(r" --seeds=(\d+)\.\.(\d+)", " ".join(test.command)):
        options = [word for word in test.command[1:] if not word.startswith(("--seeds=", "--jobs="))]
        yield from (with_seed(test, options, seed) for seed in range(int(seeds[1]), int(seeds[2]) + 1))
    elif test.command[0].endswith("/stories/check"):
        for story in sorted(Path(test.command[0]).parent.glob("[0-9]*-*")):
            yield replace(test, name=f"story {story.name}", command=[test.command[1], f"--script={story}"], stage="quick")
    elif cases := scenarios(build, test.programs[0]):
        for case in cases:
            yield replace(test, name=f"{test.name}/{case}", environment={**test.environment, "TEST_FILTER": case})
    elif cases := script_cases(test.command):
        for case in cases:
            yield replace(test, name=f"{test.name}/{case}", command=[*test.command, "-k", f"*.{case}"],
                          timeout=min(test.timeout, CASE_SECONDS))
    else:
        yield test


def stage_of(program: str, is_compiled: bool, suites: set[str]) -> str:
    if "sim" in suites:
        return "shared"
    return "quick" if is_compiled and "slow" not in suites and not program.startswith("tests/port/") else "waiting"


def all_tests(build: Build, target: Path) -> Iterator[tuple[str, Test]]:
    """Yields each test with the name that meson has for it. A test that runs no compiled program is left out."""
    links = build.commands("c_LINKER")
    leak_sanitizer = {"LD_PRELOAD": build.run(["gcc", "-print-file-name=liblsan.so"]).strip(),
                      "LSAN_OPTIONS": "hard_rss_limit_mb=4096"}
    for entry in json.loads((build.directory / "meson-info/intro-tests.json").read_bytes()):
        name, suites = entry["name"], {suite.partition(":")[2] for suite in entry["suite"]}
        directory = entry["workdir"] or str(build.directory)
        paths = [os.path.relpath(os.path.join(directory, word), build.directory) for word in entry["cmd"]]
        programs = [path for path in paths if path in links]
        if not programs or "source" in suites or not suites & {"unit", "sim"}:
            continue
        stage = stage_of(programs[0], paths[0] in links, suites) if entry["is_parallel"] else "serial"
        environment = {"MALLOC_PERTURB_": str(1 + zlib.crc32(name.encode()) % 255), "UBSAN_OPTIONS": "halt_on_error=1",
                       **entry["env"]}
        test = Test(name, [str(target / path) if path in links else word for word, path in zip(entry["cmd"], paths)], directory,
                    environment, programs, entry["timeout"], stage, not any("-fsanitize=" in links[path] for path in programs))
        yield from ((name, part) for part in divided(build, test))
        if "leaks" in suites and not build.has_sanitizers:
            yield name, replace(test, name=f"{name} (leaks)", environment=environment | leak_sanitizer, limits_memory=False,
                                stage="shared" if stage == "quick" else stage)


def with_seed(test: Test, options: list[str], seed: int) -> Test:
    words = [*options, f"--seed={seed}"]
    return replace(test, name=" ".join([Path(test.command[0]).name, *words]), command=[test.command[0], *words],
                   stage="quick" if seed <= EARLY_SEEDS and not options else "seeds", seed=seed)


def matching(tests: list[tuple[str, Test]], pattern: str) -> list[Test]:
    """A single seed of a simulator may have any options, although no default test has them."""
    if seed := re.fullmatch(r"(\S+)(.*) --seed=([1-9]\d*)", pattern):
        example = next((test for _, test in tests if test.seed and Path(test.command[0]).name == seed[1]), None)
        return [with_seed(example, seed[2].split(), int(seed[3]))] if example else []
    matches = re.compile(fnmatch.translate(pattern)).match
    return [test for name, test in tests if matches(name) or matches(test.name)]


def selected(build: Build, target: Path, patterns: list[str]) -> list[Test]:
    tests, found = list(all_tests(build, target)), {}
    for pattern in patterns or ["*"]:
        if not (matches := matching(tests, pattern)):
            raise Refusal(f"no such test: {pattern}")
        found.update({test.name: test for test in matches})
    return sorted(found.values(), key=lambda test: (test.seed, test.timeout))
