# SPDX-License-Identifier: GPL-2.0-or-later
"""A place where a fault can be planted, and the source text that results."""

import difflib
from dataclasses import dataclass

NAME = r"[\w/.-]+\.c:\w+:[a-z]+:[0-9a-f]{6}"


class Refusal(Exception):
    """The request cannot be carried out. The text is for the user."""


@dataclass(frozen=True)
class Place:
    name: str  # FILE:FUNCTION:KIND:HASH, and for a value perhaps =REPLACEMENT
    start: int  # offsets in the file
    end: int
    text: str
    value: int  # what the mutant uses in place of an expression
    has_effects: bool  # the mutant may differ even where the expression has that value

    def __str__(self) -> str:
        return " ".join([self.name, *self.text.split()])

    @property
    def file(self) -> str:
        return self.name.split(":")[0]

    @property
    def function(self) -> str:
        return self.name.split(":")[1]

    @property
    def kind(self) -> str:
        return self.name.split(":")[2]

    @property
    def replacement(self) -> str:
        return self.name.partition("=")[2] or str(self.value)

    def line(self, source: str) -> int:
        return source.count("\n", 0, self.start) + 1

    def diff(self, source: str) -> list[str]:
        new = {"call": "(void)0", "operand": "true" if self.value else "false",
               "guard": f"({self.text}) " + ("|| true" if self.value else "&& false")}.get(self.kind, self.replacement)
        mutated = source[:self.start] + new + source[self.end:]
        return list(difflib.unified_diff(source.splitlines(), mutated.splitlines(), n=1, lineterm=""))[3:]


def with_switches(source: str, places: dict[int, Place]) -> str:
    """Wraps each place in a macro of switch.h. Places may be nested. No line moves."""
    insertions = []
    for number, place in places.items():
        depth = (place.start - place.end, place.kind != "guard", place.kind == "value")
        opening = f"MUTATION_{place.kind.upper()}({number}, ({place.replacement}), "
        insertions += [(place.start, depth, opening), (place.end, depth, ")")]
    for offset, _, text in sorted(insertions, reverse=True):
        source = source[:offset] + text + source[offset:]
    return source
