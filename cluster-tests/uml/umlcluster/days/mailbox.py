# SPDX-License-Identifier: GPL-2.0-or-later
"""Compares the nodes' mail with the test's own record of what has happened."""

import dataclasses
import enum
import re
import time

from .. import mail
from ..checks import CheckError
from ..node import Node

SOON_SECONDS = 120
REBUILD_SECONDS = 60
ITEM = re.compile(r"^(New or worse|This began and ended|Not solved yet|This has ended).*:\n((?:.+\n)+)", re.M)
NODE = "this"  # the first word of a node's problem, where that of a mirror has the mirror's name


class Kind(enum.Enum):
    LOSS = "a loss of redundancy"
    OUTAGE = "an outage"
    QUORUM = "a boot without quorum"
    START = "a start that could not succeed"
    STALL = "a leg change that waits for a hanging node"


# The earliest and the latest mail, in seconds. The wait for quorum begins with the notifier's first run after corosync's start.
WINDOWS = {Kind.LOSS: (0, SOON_SECONDS), Kind.OUTAGE: (0, 60), Kind.QUORUM: (300, 300 + SOON_SECONDS)}


@dataclasses.dataclass
class Trouble:
    mirror: str
    kind: Kind
    node: str | None = None  # that must mail it; None if any may
    is_certain: bool = True  # otherwise it may be mailed, but need not be
    begin: float = dataclasses.field(default_factory=time.time)
    end: float | None = None  # for a loss: when the disk has returned


@dataclasses.dataclass(frozen=True)
class Letter:
    node: str
    when: float
    subject: str
    text: str


@dataclasses.dataclass(frozen=True)
class Item:
    """A paragraph of a letter."""

    letter: Letter
    heading: str
    text: str

    @property
    def is_news(self) -> bool:
        return self.heading in ("New or worse", "This began and ended")

    @property
    def kind(self) -> Kind:
        if re.match(r"\S+ (degraded|copying)[^:]*: a leg change .* waits for node", self.text):
            return Kind.STALL
        if re.match(r"\S+ (became degraded|degraded|copying)\b", self.text):
            return Kind.LOSS
        if re.match(r"\S+ had an outage", self.text):
            return Kind.OUTAGE
        return Kind.QUORUM if self.text.startswith("this node has no quorum") else Kind.START

    def fits(self, trouble: Trouble) -> bool:
        if self.text.split()[0] != trouble.mirror or self.letter.when + 1 < trouble.begin:
            return False
        if "ended" in self.heading and trouble.kind == Kind.LOSS and (trouble.end is None or self.letter.when + 1 < trouble.end):
            return False
        if "ended" not in self.heading and trouble.end and self.letter.when > trouble.end + REBUILD_SECONDS:
            return False
        return trouble.kind == self.kind


def items_of(letters: list[Letter]) -> list[Item]:
    return [Item(letter, heading, " ".join(text.split())) for letter in letters for heading, text in ITEM.findall(letter.text)]


class Mailbox:
    def __init__(self) -> None:
        self.troubles: list[Trouble] = []
        self.restarts: list[float] = []  # from which a daemon and a timer have run again
        self.departures: list[float] = []  # at which a node has left the mirrors, with what it knew of the other's mail
        self._letters: dict[str, list[Letter]] = {}

    def collect(self, nodes: list[Node]) -> list[Letter]:
        for node in nodes:
            box = node.shell("[ ! -e /var/mail/root ] || cat /var/mail/root")
            self._letters[node.name] = [Letter(node.name, when, *letter) for when, letter in zip(mail.times(box), mail.parse(box))]
        return sorted((letter for letters in self._letters.values() for letter in letters), key=lambda letter: letter.when)

    def end(self, mirror: str, kind: Kind) -> None:
        for trouble in self.troubles:
            if (trouble.mirror, trouble.kind, trouble.end) == (mirror, kind, None):
                trouble.end = time.time()

    def _cause(self, item: Item) -> Trouble | None:
        """The latest trouble that had begun at the time that the item names. Its mail may come after later troubles."""
        began = mail.time_in(item.text) or item.letter.when
        return next((trouble for trouble in reversed(self.troubles) if item.fits(trouble) and trouble.begin <= began + 1), None)

    def reports(self, trouble: Trouble, letters: list[Letter]) -> list[Letter]:
        return [item.letter for item in items_of(letters) if item.is_news and self._cause(item) is trouble]

    def _first_report(self, trouble: Trouble, letters: list[Letter]) -> Letter | None:
        return next((letter for letter in self.reports(trouble, letters) if trouble.node in (None, letter.node)), None)

    def unreported(self, letters: list[Letter]) -> list[Trouble]:
        return [trouble for trouble in self.troubles if trouble.is_certain and not self._first_report(trouble, letters)]

    def _check_trouble(self, trouble: Trouble, letters: list[Letter]) -> None:
        reports = self.reports(trouble, letters)
        subjects = [letter.subject for letter in reports]
        if len({letter.node for letter in reports}) < len(reports):
            raise CheckError(f"a node has mailed {trouble.kind.value} twice: {subjects}")
        if trouble.kind == Kind.LOSS and reports[1:] and not any(trouble.begin < at < reports[1].when for at in self.departures):
            raise CheckError(f"two nodes have mailed one loss: {subjects}")
        if not (first := self._first_report(trouble, letters)):
            return
        earliest, latest = WINDOWS[trouble.kind]
        since = max([trouble.begin, *(at for at in self.restarts if at < first.when)])
        if not trouble.begin + earliest - 1 <= first.when <= since + latest:
            raise CheckError(f"mailed after {first.when - trouble.begin:.0f} s: {first.subject}")

    def check(self, letters: list[Letter]) -> None:
        for letter in letters:
            if not (items := items_of([letter])) or not all(map(self._cause, items)):
                raise CheckError(f"a mail without a cause: {letter.subject}\n{letter.text}")
            if any("ended" in item.heading and "Next" in item.text for item in items):
                raise CheckError(f"an all-clear has advice: {letter.text}")
        for trouble in filter(lambda trouble: trouble.is_certain, self.troubles):
            self._check_trouble(trouble, letters)

    def summary(self, letters: list[Letter]) -> list[str]:
        """For each trouble, which nodes have mailed it, and after how many seconds."""
        return [f"{trouble.kind.value} at {time.strftime('%T', time.localtime(trouble.begin))}: " +
                (", ".join(f"{letter.node} after {letter.when - trouble.begin:.0f} s" for letter in self.reports(trouble, letters))
                 or "no mail") for trouble in self.troubles]
