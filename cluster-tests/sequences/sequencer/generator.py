# SPDX-License-Identifier: GPL-2.0-or-later
"""Random steps. Each is chosen for the state that the disks have at that moment."""

import random
from collections.abc import Iterator, Sequence

from .disks import NAMES
from .session import Session
from .snapshot import MIRROR_BLOCKS

Steps = Iterator[str]


class Generator:
    def __init__(self, session: Session, seed: int) -> None:
        self._session = session
        self._seed = seed
        self._random = random.Random(seed)
        # Faults have to meet to do harm. So they share a few blocks, and a sequence has only some kinds (swarm testing).
        self._blocks = self._random.sample(range(MIRROR_BLOCKS), 4)
        self._blocks.append(self._blocks[0] ^ 1)
        self._faults = self._random.choice([["rot"], ["rot"], ["worn"], ["bad", "worn"], ["rot", "bad"], ["rot", "bad", "worn"]])

    def steps(self, rounds: int) -> Steps:
        yield from self._begin()
        for number in range(rounds):
            self._random.seed(f"{self._seed} {number}")  # a race in one round does not shift the choices of the next
            for phase in (self._harm, self._inspect, self._throttle, self._change, self._disturb, self._recover):
                yield from self._activate()
                yield from phase()
        yield from self._end()

    @property
    def _name(self) -> str:
        return self._session.now.name

    def _chance(self, probability: float) -> bool:
        return self._random.random() < probability

    def _maybe(self, probability: float, text: str) -> str:
        return text if self._chance(probability) else ""

    def _pick(self, choices: Sequence[str]) -> str:
        return choices[int(self._random.random() * len(choices))]

    def _leg(self, *states: str) -> str:
        """Prefers legs in these states, and among them the source."""
        view = self._session.now.view
        legs = [disk for disk, state in view.states.items() if state in states] or list(view.states)
        return self._pick(legs + [disk for disk in legs if disk == view.source])

    def _leg_word(self, *states: str) -> str:
        disk = self._leg(*states)
        return str(self._session.now.legs.index(disk)) if self._chance(0.3) or disk in self._session.disks.dead else disk

    def _try(self, command: str, follow: float = 0.3) -> Steps:
        yield f"try {command}"
        choice = self._random.randrange(6)
        if self._chance(follow) and "Next" in self._session.output:
            yield f"follow {choice}"

    def _bring_disk(self, command: str, options: str = "") -> Steps:
        if free := self._session.free_disks():
            disk = self._pick(free)
            is_used = disk in self._session.now.superblocks
            if (self._chance(0.6) and is_used) or disk in self._session.disks.dead:
                yield f"renew {disk}"
                is_used = False
            yield from self._try(f"{command} {disk}{self._maybe(0.9 * is_used, ' --wipe')}{options}")

    def _begin(self) -> Steps:
        count = self._random.choice([2, 3, 3, 3, 4] if "rot" in self._faults else [2, 2, 2, 3])
        if self._chance(0.2):
            yield self._pick(["adopt a", "adopt a", "create a missing"])
            yield "must activate data"
            for disk in NAMES[1:count]:
                yield f"must add data {disk}"
        else:
            yield f"create {' '.join(NAMES[:count])}{self._maybe(0.8, ' --assume-clean')}"
            yield "must activate data"
        if self._chance(0.8):
            yield "settle"

    def _activate(self) -> Steps:
        if not self._session.is_active:
            yield from self._try(f"activate {self._name}", follow=1)
        if not self._session.is_active:
            yield f"must activate {self._name} --degraded"

    def _harm(self) -> Steps:
        for _ in range(self._random.choice([1, 1, 1, 2] if "rot" in self._faults else [1, 2, 2])):
            yield f"{self._pick(self._faults)} {self._leg()} {self._random.choice(self._blocks)}"

    def _resume(self) -> Steps:
        if self._session.is_paused:
            yield "must copy resume"

    def _inspect(self) -> Steps:
        can_compare = len(self._session.now.view.legs("good")) > 1
        if self._chance(0.8 if "rot" in self._faults else 0.3) and can_compare:
            yield from self._resume()
            yield from self._try(f"verify {self._name}{self._maybe(0.25, ' --repair')}")
        if self._chance(0.2):
            yield "read"

    def _throttle(self) -> Steps:
        if self._chance(0.35):
            yield "must copy " + self._pick(["pause", "pause", "rate 1M", "rate 0"])

    def _change(self) -> Steps:
        name, view = self._name, self._session.now.view
        out, good = list(view.states.values()).count("out"), len(view.legs("good"))
        weights = {"replace": 8, "add": 12 if good < 2 else 3, "remove": good, "fail": good, "re-add": 0.3 + 8 * out,
                   "spare": 2 + 3 * out, "set": 1.5, "set-source": good, "die": good, "offline": 3, "misplaced": 0.5}
        [kind] = self._random.choices(list(weights), list(weights.values()))
        force = self._maybe(0.05, " --force")
        match kind:
            case "replace":
                yield from self._bring_disk(f"replace {name} {self._leg_word()}", force)
            case "add":
                yield from self._bring_disk(f"add {name}")
            case "remove" | "fail":
                yield from self._try(f"{kind} {name} {self._leg_word()}{force}")
            case "set-source":
                yield from self._try(f"set-source {name} {self._leg_word()}")
            case "re-add":
                yield from self._revive()
                yield from self._try(f"re-add {name} {self._leg_word('out')}")
            case "spare":
                yield from self._spare()
            case "set":
                leg = self._random.randrange(len(self._session.now.legs))
                sites = [f"--tie-leg={leg} --leg{leg}-nodes=2", f"--leg{leg}-nodes=1 --local-reads=on"]
                yield f"try set {name} " + self._pick(["--spare-after=1s", "--re-add-after=1s", *sites])
            case "die":
                yield from self._die()
            case "offline":
                yield from self._offline()
            case "misplaced":
                yield "try " + self._pick([f"destroy {name}", f"release {name} {self._leg()}", f"rename {name} other",
                                           f"keep {name} {self._leg()} --force", f"add {name} {self._leg()} --wipe"])

    def _spare(self) -> Steps:
        if not self._session.spares:
            yield from self._bring_disk(f"spare add {self._name}")
        elif self._chance(0.3):
            yield f"try spare remove {self._name} {min(self._session.spares)}"
        if "out" in self._session.now.view.states.values():
            yield from self._try(f"spare use {self._name}")

    def _die(self) -> Steps:
        disk, now = self._leg("good", "building"), self._session.now
        if set(self._session.oracle.trusted_legs()) - {disk} and disk in now.view.copies:
            yield f"die {disk}"
            if self._chance(0.6):
                yield "settle"

    def _revive(self) -> Steps:
        if self._session.disks.dead:
            yield f"revive {self._pick(sorted(self._session.disks.dead))}"

    def _offline(self) -> Steps:
        yield f"must deactivate {self._name}"
        match self._pick(["harm", "die", "keep", "rename"]):
            case "harm":
                yield from self._harm()
            case "die":
                yield from self._die()
            case "keep":
                yield from self._try(f"keep {self._name} {self._leg()}{self._maybe(0.7, ' --force')}")
            case "rename":
                yield f"try rename {self._name} {self._name}x"

    def _disturb(self) -> Steps:
        if self._chance(0.3) and self._session.now.view.legs("building"):
            yield self._pick(["reload", "kill"])
        for _ in range(self._random.choice([0, 0, 1, 1, 2])):
            match self._pick(["write", "write", "write", "reload", "kill", "reactivate", "die", "harm", "sleep", "change"]):
                case "write":
                    yield f"write {self._random.choice(self._blocks) ^ self._random.choice([0, 2])}"
                case "reactivate":
                    yield f"must deactivate {self._name}"
                case "die":
                    yield from self._die()
                case "harm":
                    yield from self._harm()
                case "change":
                    yield from self._change()
                case "sleep":
                    yield "sleep 0.5"
                case restart:
                    yield restart
            yield from self._activate()

    def _recover(self) -> Steps:
        if self._chance(0.3):
            yield from self._revive()
        if self._chance(0.75):
            yield from self._resume()
            yield "settle"
        if self._chance(0.5):
            yield from self._try("status", follow=1)

    def _end(self) -> Steps:
        yield from self._activate()
        yield from self._resume()
        yield "settle"
        yield "read"
        yield f"must deactivate {self._name}"
        if self._chance(0.5):
            release = f"release {self._name} {self._leg('good')}"
            yield from self._try(self._pick([release, release, f"destroy {self._name}"]), follow=1)
