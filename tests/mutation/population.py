# SPDX-License-Identifier: GPL-2.0-or-later
"""Decides which places of the tree can be drawn, and draws them."""

import hashlib
import os
import pickle
import re
from collections.abc import Collection
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from pathlib import Path

import syntax
from place import Place, Refusal
from programs import Build

PRODUCT = ("common", "contrib", "daemon", "protocol")

Key = tuple[str, str]  # the file of a static function, or nothing; the name


def parse_cached(build: Build, file: str, only: Collection[str] = ()) -> list[syntax.Function]:
    key = Path(syntax.__file__).read_bytes() + " ".join([file, *sorted(only)]).encode() + (build.root / file).read_bytes()
    path = build.directory / "mutation-cache" / hashlib.sha256(key).hexdigest()
    if not path.exists():
        path.parent.mkdir(exist_ok=True)
        new = path.with_suffix(f".{os.getpid()}")
        new.write_bytes(pickle.dumps(syntax.parse(build.root, file, build.parser_options(file), only)))
        new.replace(path)
    return list(pickle.loads(path.read_bytes()))


class CallGraph:
    def __init__(self, files: dict[str, list[syntax.Function]]) -> None:
        self.functions = {(file if function.is_static or not function.name else "", function.name): (file, function)
                          for file, functions in files.items() for function in functions}

    def key(self, file: str, name: str) -> Key:
        return (file, name) if (file, name) in self.functions else ("", name)

    def reachable(self, roots: set[Key], barred: set[Key]) -> set[Key]:
        found: set[Key] = set()
        while roots := (roots & self.functions.keys()) - found - barred:
            found |= roots
            roots = {self.key(self.functions[key][0], name) for key in roots for name in self.functions[key][1].uses}
        return found

    def only_for_checks(self, used_elsewhere: set[str]) -> set[Key]:
        checks = {key for key, (_, function) in self.functions.items() if function.is_check}
        asserted = {self.key(file, name) for file, function in self.functions.values() for name in function.uses_in_checks}
        for_checks = self.reachable(checks | asserted, set())
        return for_checks - self.reachable((self.functions.keys() - for_checks) | {("", name) for name in used_elsewhere}, checks)


def all_places(build: Build, jobs: int) -> list[Place]:
    files, used_elsewhere = [], set()
    for path in sorted(path for folder in PRODUCT for path in (build.root / folder).rglob("*.[ch]")):
        if (file := str(path.relative_to(build.root))) in build.compilations:
            files.append(file)
        else:
            code = syntax.code_of(syntax.read_source(path))
            used_elsewhere |= syntax.identifiers("".join(re.findall(r"^\{.*?^\}", code, re.M | re.S)))
    with ThreadPoolExecutor(jobs) as pool:
        parsed = dict(zip(files, pool.map(partial(parse_cached, build), files)))
    graph = CallGraph(parsed)
    excluded = graph.only_for_checks(used_elsewhere)
    return [place for file in files for function in parsed[file] if graph.key(file, function.name) not in excluded
            for place in function.places if graph.key(file, place.text.partition("(")[0]) not in excluded]


def draw(places: list[Place], seed: int, count: int) -> list[Place]:
    """Ordering by a hash is uniform, and keeps most of a sample when the tree changes."""
    if not 0 < count <= len(places):
        raise Refusal(f"cannot draw {count} of {len(places)} places")
    return sorted(places, key=lambda place: hashlib.sha256(f"{seed} {place.name}".encode()).digest())[:count]


def functions_of(names: Collection[str]) -> dict[str, set[str]]:
    functions: dict[str, set[str]] = {}
    for name in names:
        file, function, *_ = f"{name}:".split(":")
        functions.setdefault(file, set()).add(function)
    return functions


def look_up(build: Build, names: Collection[str]) -> dict[str, list[Place]]:
    """Parses only what the names refer to. FILE:FUNCTION stands for all places of that function, except for its values."""
    functions = {f"{file}:{function.name}": function for file, only in functions_of(names).items() if file in build.compilations
                 for function in parse_cached(build, file, only)}

    def find(name: str) -> list[Place]:
        parts, (prefix, _, replacement) = name.split(":"), name.partition("=")
        function = functions.get(":".join(parts[:2]), syntax.Function(""))
        if parts[2:3] != ["value"]:
            return beginning_with(function.places, name)
        found = beginning_with(function.values, prefix)
        return [replace(place, name=name) for place in found if place.name == prefix] if replacement else found

    return {name: find(name) for name in names}


def beginning_with(places: list[Place], name: str) -> list[Place]:
    return [place for place in places if f"{place.name}:".startswith(f"{name}:")]


def all_found(found: dict[str, list[Place]]) -> list[Place]:
    if unknown := [name for name, places in found.items() if not places]:
        raise Refusal("no such place: " + " ".join(unknown))
    return list(dict.fromkeys(place for places in found.values() for place in places))


def named(build: Build, names: Collection[str]) -> list[Place]:
    return all_found(look_up(build, names))


def matching(places: list[Place], names: Collection[str]) -> list[Place]:
    return all_found({name: beginning_with(places, name) for name in names})
