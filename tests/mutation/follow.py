# SPDX-License-Identifier: GPL-2.0-or-later
"""Finds the present place that is most similar to one of an earlier revision."""

import re
import subprocess
import tempfile
from collections.abc import Iterator
from difflib import SequenceMatcher
from functools import cache
from pathlib import Path

import population
import syntax
from place import Place, Refusal
from programs import Build

DEFINITION = re.compile(r"^[\w\[][^;{}()=]*?(\w+)\([^;{}]*\)\s*\{", re.M)
CONTEXT_WORDS = 12  # on each side of a place
SIMILARITY_MIN = 0.6


def words(code: str) -> list[str]:
    """An identifier is divided at its underscores, because most renames keep a part of it."""
    return re.findall(r"[^\W_]+|[^\w\s]", code)


@cache
def code_in(path: Path) -> str:
    return syntax.code_of(syntax.read_source(path))


def vocabularies(root: Path, file: str) -> Iterator[tuple[str, set[tuple[str, str]]]]:
    """Yields FILE:FUNCTION with the pairs of adjacent words in it."""
    code = code_in(root / file)
    for match in DEFINITION.finditer(code):
        rest = re.compile(r"^\}|\Z|" + DEFINITION.pattern, re.M).search(code, match.end())
        sequence = words(code[match.start():rest.start() if rest else None])
        yield f"{file}:{match[1]}", set(zip(sequence, sequence[1:]))


def surroundings(root: Path, place: Place) -> list[list[str]]:
    code = code_in(root / place.file)
    before, after = words(code[max(0, place.start - 1000):place.start]), words(code[place.end:place.end + 1000])
    return [before[-CONTEXT_WORDS:], words(code[place.start:place.end]), after[:CONTEXT_WORDS]]


def similarity(old: list[list[str]], new: list[list[str]]) -> float:
    """From 0 to 1. The text of the place counts as much as both of its sides."""
    before, text, after = (SequenceMatcher(None, *pair, autojunk=False).ratio() for pair in zip(old, new))
    return (before + 2 * text + after) / 4


def earlier_places(build: Build, revision: str, names: list[str], root: Path) -> Iterator[Place]:
    archive = subprocess.run(["git", "archive", "--end-of-options", revision], cwd=build.root, capture_output=True, check=False)
    if archive.returncode != 0:
        raise Refusal(f"cannot read {revision}: {archive.stderr.decode().strip()}")
    subprocess.run(["tar", "-x"], cwd=root, input=archive.stdout, check=True)
    options = [f"-I{root}", *dict.fromkeys(option for file in build.compilations for option in build.parser_options(file))]
    for file, only in population.functions_of(names).items():
        for function in syntax.parse(root, file, options, only) if (root / file).exists() else ():
            yield from (place for place in function.places + function.values if place.name in names)


def successors(build: Build, revision: str, names: list[str]) -> dict[str, tuple[Place, Place]]:
    """Returns the earlier and the present place for each name that has both."""
    present = dict(entry for file in build.compilations if (build.root / file).exists() for entry in vocabularies(build.root, file))
    found = {}
    with tempfile.TemporaryDirectory(prefix="mutation-", dir=build.directory) as directory:
        root = Path(directory)
        for old in earlier_places(build, revision, names, root):
            pairs = dict(vocabularies(root, old.file)).get(f"{old.file}:{old.function}", set())
            function = max(present, key=lambda name: len(pairs & present[name]) / len(pairs | present[name]))
            candidates, = population.look_up(build, [f"{function}:{old.kind}"]).values()
            scores = {new: similarity(surroundings(root, old), surroundings(build.root, new))
                      for new in candidates if new.value == old.value}
            if scores and max(scores.values()) >= SIMILARITY_MIN:
                found[old.name] = old, max(scores, key=scores.__getitem__)
    return found
