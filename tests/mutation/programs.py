# SPDX-License-Identifier: GPL-2.0-or-later
"""Builds test programs with switches in them. Commands and unchanged objects come from a build directory of meson."""

import json
import os
import shlex
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from place import Place, Refusal, with_switches
from syntax import read_source

HERE = Path(__file__).resolve().parent
LINKER = ["-fuse-ld=lld", "-Wl,--threads=1"] if shutil.which("ld.lld") else []


class Build:
    def __init__(self, directory: Path) -> None:
        self.directory = directory.resolve()
        if not (directory / "compile_commands.json").exists():
            raise Refusal(f"{directory} is not a build directory: run `meson setup {directory}`")
        self.root = Path(json.loads((directory / "meson-info/meson-info.json").read_bytes())["directories"]["source"])
        self.compilations: dict[str, dict[str, str]] = {}  # source, object, command
        for entry in json.loads((directory / "compile_commands.json").read_bytes()):
            file = os.path.relpath(self.directory / entry["file"], self.root)
            self.compilations.setdefault(file, {})[entry["output"]] = entry["command"]
        self.has_sanitizers = "-fsanitize=" in entry["command"]

    def run(self, command: list[str]) -> str:
        done = subprocess.run(command, cwd=self.directory, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            raise Refusal(f"{command[0]} failed:\n{done.stdout[-4000:]}{done.stderr[-4000:]}")
        return done.stdout

    def commands(self, rule: str) -> dict[str, str]:
        return {entry["output"]: entry["command"] for entry in json.loads(self.run(["ninja", "-t", "compdb", rule]))}

    def parser_options(self, file: str) -> list[str]:
        words = shlex.split(next(iter(self.compilations[file].values())))
        return [f"-I{self.directory / word[2:]}" if word.startswith("-I") else word
                for word in words if word.startswith(("-I", "-isystem", "-D", "-std"))]


def compiler(command: str) -> list[str]:
    words = shlex.split(command)
    return [*words[:words.index("-MD")], "-w", "-g0", f"-I{HERE.parents[1]}"]


def compilations(build: Build, places: list[Place], target: Path) -> dict[str, list[str]]:
    """Writes the sources with switches, and returns the command for each object."""
    commands = {}
    for file in {place.file for place in places}:
        source = target / file
        source.parent.mkdir(parents=True, exist_ok=True)
        text = with_switches(read_source(build.root / file), {n: place for n, place in enumerate(places) if place.file == file})
        source.write_text(f'#include "tests/mutation/switch.h"\n#line 1 "{file}"\n{text}', encoding="latin-1")
        for output, command in build.compilations[file].items():
            commands[output] = [*compiler(command), "-c", str(source), "-o", str(target / output)]
    return commands


def compile_error(build: Build, place: Place, target: Path) -> str:
    """Empty if the file compiles with the switch for this place."""
    command, *_ = compilations(build, [place], target).values()
    done = subprocess.run([*command, "-fsyntax-only", "-fdiagnostics-color=never"], cwd=build.directory, capture_output=True,
                          text=True, check=False)
    return done.stderr.partition("error: ")[2].partition("\n")[0] or done.stderr if done.returncode != 0 else ""


def build_programs(build: Build, places: list[Place], programs: set[str], target: Path, jobs: int) -> None:
    """The programs get the same paths below `target` as they have in the build directory."""
    def run_all(commands: dict[str, list[str]]) -> None:
        for output in commands:
            (target / output).parent.mkdir(parents=True, exist_ok=True)
        with ThreadPoolExecutor(jobs) as pool:
            list(pool.map(build.run, commands.values()))

    def redirected(words: list[str]) -> list[str]:
        return [str(target / word) if word in objects or word in archives or word in links else word for word in words]

    links = {output: shlex.split(command) for output, command in build.commands("c_LINKER").items() if output in programs}
    inputs = {word for words in links.values() for word in words if word.endswith((".o", ".a")) and not os.path.isabs(word)}
    build.run(["ninja", f"-j{jobs}", *inputs])
    archives = {output: [word for word in shlex.split(command) if word.endswith(".o")]
                for output, command in build.commands("STATIC_LINKER").items() if output in inputs}
    inputs.update(*archives.values())
    objects = {output: command for output, command in compilations(build, places, target).items() if output in inputs}
    archives = {output: members for output, members in archives.items() if objects.keys() & members}
    example = compiler(next(iter(build.compilations[places[0].file].values())))
    switch, case_filter = str(target / "switch.o"), str(target / "test_filter.o")
    for output, source in (switch, HERE / "switch.c"), (case_filter, HERE.parent / "unit/runner.c"):
        objects[output] = [*example, "-fPIC", "-fno-sanitize=all", "-c", str(source), "-o", output]
    for words in links.values():
        words[1:1] = [switch, case_filter] if any("cmocka" in word for word in words) else [switch]
    run_all(objects)
    for output in archives:
        (target / output).unlink(missing_ok=True)  # ar would keep the members of an interrupted build
    run_all({output: ["ar", "csrT", str(target / output), *(str(build.directory / member) for member in redirected(members))]
             for output, members in archives.items()})
    run_all({output: [*redirected(words), *LINKER, "-Wl,--strip-debug"] for output, words in links.items()})
