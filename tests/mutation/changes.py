# SPDX-License-Identifier: GPL-2.0-or-later
"""Finds the places in code that has changed since a revision."""

import re
import subprocess
from pathlib import Path

from place import Place, Refusal
from syntax import read_source


def changed_lines(root: Path, revision: str) -> dict[str, set[int]]:
    """The lines of the working tree that `revision` lacks. Moving a file or changing white space does not count."""
    done = subprocess.run(["git", "diff", "--no-ext-diff", "--no-color", "--no-prefix", "--relative", "--unified=0", "-w",
                           "--find-renames", "-l0", "--end-of-options", revision, "--", "*.c"],
                          cwd=root, capture_output=True, encoding="latin-1", check=False)
    if done.returncode != 0:
        raise Refusal(f"cannot compare with {revision}: {done.stderr.strip()}")
    files: dict[str, set[int]] = {}
    lines: set[int] = set()
    for file, first, count in re.findall(r"^--- .*\n\+\+\+ (.*)|^@@ \S+ \+(\d+)(?:,(\d+))? @@", done.stdout, re.M):
        if file:
            lines = files.setdefault(file, set())
        else:
            lines.update(range(int(first), int(first) + int(count or 1)))
    return files


def since(root: Path, revision: str, places: list[Place]) -> list[Place]:
    """Keeps the places of which at least one line has changed."""
    changed = changed_lines(root, revision)
    sources = {file: read_source(root / file) for file in changed.keys() & {place.file for place in places}}

    def has_changed(place: Place) -> bool:
        first = place.line(sources[place.file])
        return not changed[place.file].isdisjoint(range(first, first + place.text.count("\n") + 1))

    return [place for place in places if place.file in changed and has_changed(place)]
