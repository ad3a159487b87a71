# SPDX-License-Identifier: GPL-2.0-or-later
"""Decides whether the product has lost data. It does no I/O. ../README defines the rules and the excuses."""

import dataclasses
from collections.abc import Container, Iterable, Mapping, Sequence

Copy = bytes | None  # one block on one disk; None if it cannot be read


class Finding(Exception):
    """A fault of the product. The text begins with its kind."""


@dataclasses.dataclass(frozen=True)
class View:
    """The legs at one moment, by the names of their disks."""

    states: Mapping[str, str]
    source: str | None
    copies: Mapping[str, Sequence[Copy]]  # dead disks are absent
    replacements: frozenset[str | None] = frozenset()  # new legs whose predecessors have not left yet

    def legs(self, *states: str) -> list[str]:
        """The living legs in these states."""
        return [disk for disk, state in self.states.items() if state in states and disk in self.copies]


class Oracle:
    def __init__(self, data: Sequence[bytes], region_blocks: int, view: View) -> None:
        self.data = list(data)
        self.view = view
        self.owed = set(range(len(data)))
        self.excused: list[str] = []
        self._region_blocks = region_blocks
        # Damage is identified by its content, so it stays the same damage when the product copies it.
        self._damage: list[set[Copy]] = [set() for _ in data]
        self._revealed: list[set[Copy]] = [set() for _ in data]
        self._unverified_sectors: set[tuple[str, int]] = set()
        self._interrupted: set[str] = set()
        self._given_up: set[str] = set()
        self._flawed: set[str] = set()

    def _trusted(self, view: View) -> list[str]:
        return [disk for disk in view.legs("good") if disk not in self._interrupted and disk not in self._given_up]

    def trusted_legs(self) -> list[str]:
        """The living legs in sync, except those that the product may fail at any moment."""
        return self._trusted(self.view)

    def holders(self, block: int) -> list[str]:
        """The legs in sync from which the product must be able to get the block."""
        return [disk for disk in self.trusted_legs() if self.view.copies[disk][block] == self.data[block]]

    def _excuse(self, blocks: Iterable[int], why: str) -> None:
        if forfeited := sorted(self.owed.intersection(blocks)):
            self.excused.append(f"{blocks_text(forfeited)}: {why}")
        for block in forfeited:
            self.owed.remove(block)
            self._revealed[block].clear()

    def _only_on(self, disk: str, blocks: Iterable[int]) -> list[int]:
        return [block for block in blocks if set(self.holders(block)) <= {disk}]

    # --- what the test does ---

    def write(self, block: int, content: bytes) -> None:
        self.data[block] = content
        self._damage[block].clear()
        self._revealed[block].clear()
        self.owed.discard(block)  # until observe() finds it: it may have gone to worn sectors only

    def damage(self, disk: str, block: int, content: Copy) -> None:
        """Silent damage, or a bad sector if content is None."""
        self._flawed.add(disk)
        if content is None:
            self._unverified_sectors.add((disk, block))
        else:
            self._damage[block].add(content)
        self._excuse(self._only_on(disk, [block]), "the test has damaged the last copy")

    def kill(self, disk: str) -> None:
        self._excuse(self._only_on(disk, self.owed), "the last copy has died with its disk")
        self._interrupted.add(disk)

    def force(self, given_up: Iterable[str]) -> None:
        for disk in given_up:
            self._excuse(self._only_on(disk, self.owed), "--force")
            self._given_up.add(disk)

    def keep(self, disk: str) -> None:
        """After `keep --force`, whatever that disk has is acceptable."""
        self.force(other for other in self.view.states if other != disk)
        for block, content in enumerate(self.view.copies[disk]):
            if content not in (None, self.data[block]):
                self._damage[block].add(content)

    def drop(self, disk: str) -> None:
        """A command has taken the leg out at once, without reading the others."""
        others = set(self.view.legs("good")) - {disk}
        unknown = [block for other, block in self._unverified_sectors if other in others and self.view.copies[other][block] is None]
        self._excuse(self._only_on(disk, unknown), "dropped beside a bad sector that no verify has met")

    def verify(self, after: View, pending: Container[int] = ()) -> None:
        """A verify that began at the last view has completed. Call observe() afterwards, to judge its repairs.

        A resync may have changed the `pending` regions before the verify reached them, so there the later view counts.
        """
        legs = self.view.legs("good")
        if set(legs) != set(after.legs("good")) or len(legs) < 2:
            return
        self._interrupted -= set(legs)
        self._unverified_sectors = {sector for sector in self._unverified_sectors if sector[0] not in legs}
        for first in range(0, len(self.data), self._region_blocks):
            region = range(first, first + self._region_blocks)
            seen = after if first // self._region_blocks in pending else self.view
            right = [disk for disk in legs if all(seen.copies[disk][block] == self.data[block] for block in region)]
            if 2 * len(right) > len(legs):
                for block in region:
                    self._revealed[block] |= self._damage[block] & {seen.copies[disk][block] for disk in legs}

    # --- what the product does ---

    def observe(self, view: View) -> None:
        """Raises Finding if the change since the last view is a fault."""
        before, self.view = self.view, view
        in_use = {disk for disk, state in view.states.items() if state != "out"}
        self._interrupted &= in_use
        self._given_up &= in_use
        trusted, members = self._trusted(view), view.legs("good", "building")
        lost = []
        for block, right in enumerate(self.data):
            copies = [view.copies[disk][block] for disk in trusted]
            for disk, copy in zip(trusted, copies):
                if copy not in (right, None):
                    self._flawed.add(disk)
                    if copy not in self._damage[block]:
                        raise Finding(f"wrong: {disk} is in sync, but its block {block} has outdated or foreign data")
            if right in copies:
                if copies.count(right) + copies.count(None) == len(copies):
                    self.owed.add(block)
            elif block in self.owed:
                if why := self._find_excuse(before, block):
                    self._excuse([block], why)
                elif all(view.copies[disk][block] != right for disk in members):
                    lost.append(block)
        if lost:
            raise Finding(f"lost: {blocks_text(lost)}. Before: {self._describe(before, lost[0])}. "
                          f"Now: {self._describe(view, lost[0])}")
        self._check_source(before)

    def _find_excuse(self, before: View, block: int) -> str | None:
        hidden = self._damage[block] - self._revealed[block]
        if any(view.copies[disk][block] in hidden for view in (before, self.view) for disk in view.legs("good")):
            return "silent damage that no verify has outvoted"
        rebuilt = [disk for disk in self.view.legs("good") if before.states.get(disk) != "good" or disk in before.replacements]
        if any(self.view.copies[disk][block] is None for disk in rebuilt):
            return "the rebuild has written it to a bad sector"
        return None

    def _check_source(self, before: View) -> None:
        source = self.view.source
        if source == before.source or source not in self.view.copies:
            return
        odd = [block for block in self.owed if self._revealed[block] and self.view.copies[source][block] in self._revealed[block]]
        flawless = set(self._trusted(before)).intersection(self._trusted(self.view)) - self._flawed
        if odd and flawless:
            raise Finding(f"source: {source} was outvoted in {blocks_text(odd)}, but became the source instead of {min(flawless)}")

    def check_read(self, block: int, content: Copy) -> None:
        if content is None:
            if block in self.owed and self.holders(block):
                raise Finding(f"read: block {block} cannot be read. Legs: {self._describe(self.view, block)}")
        elif content != self.data[block] and content not in self._damage[block]:
            raise Finding(f"read: block {block} has outdated or foreign data")

    def check_left_behind(self, disk: str, copies: Sequence[Copy]) -> None:
        """After `release` or `destroy`, the disk has all that it had as a leg. Data may have moved onto a worn sector."""
        lost = [block for block, right in enumerate(self.data)
                if disk in self.holders(block) and copies[block] not in (right, None)]
        if lost:
            raise Finding(f"lost: {disk} no longer has {blocks_text(lost)}")

    def _describe(self, view: View, block: int) -> str:
        def quality(disk: str) -> str:
            if disk not in view.copies:
                return "dead"
            names = {**dict.fromkeys(self._revealed[block], "outvoted"), None: "unreadable", self.data[block]: "right"}
            return names.get(view.copies[disk][block], "wrong")

        return ", ".join(f"{disk} ({state}) {quality(disk)}" for disk, state in view.states.items())


def blocks_text(blocks: Sequence[int]) -> str:
    return f"block {blocks[0]}" + (f" and {len(blocks) - 1} more" if len(blocks) > 1 else "")
