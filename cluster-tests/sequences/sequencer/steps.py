# SPDX-License-Identifier: GPL-2.0-or-later
"""The language of sequences; ../README lists the steps."""

import time

from . import advice, product
from .oracle import Finding, blocks_text
from .session import Session

SETTLE_SECONDS = 45  # longer than the daemon leaves an unreadable region alone
BRIEF_SECONDS = 3
NEW_DISK_WORDS = ("DISK", "NEWDISK", "NEW")
ONLY_SHOW = ("status", "scan", "examine")


def run_step(session: Session, line: str) -> None:
    session.transcript.append(line)
    words = line.split()
    if session.has_mirror == (words[0] in ("create", "adopt")):
        raise ValueError("a sequence has one mirror: it begins with create or adopt, and nothing follows release or destroy")
    match words:
        case ["create", *rest]:
            session.create([word for word in rest if word[0] != "-"], [word for word in rest if word[0] == "-"])
        case ["adopt", disk]:
            session.adopt(disk)
        case ["try" | "must" as mode, *command]:
            if not session.command(*command) and mode == "must":
                raise Finding(f"expected: `{' '.join(command)}` has failed")
            return
        case ["follow", choice]:
            _follow(session, int(choice))
        case ["write", block]:
            session.write(int(block))
        case ["read"]:
            session.read()
        case ["intact", *disks]:
            _check_intact(session, disks)
        case ["rot", disk, block]:
            session.rot(disk, int(block))
        case ["bad" | "worn" as kind, disk, block]:
            session.spoil(disk, int(block), is_worn=kind == "worn")
        case ["die", disk]:
            session.kill_disk(disk)
        case ["revive", disk]:
            session.disks.set_dead(disk, False)
        case ["renew", disk]:
            session.disks.renew(disk)
        case ["reload"]:
            session.daemon.reload()
        case ["kill"]:
            session.daemon.kill()
            session.daemon.start()
        case ["sleep", seconds]:
            time.sleep(float(seconds))
        case ["settle"]:
            _settle(session)
        case _:
            raise ValueError(f"no such step: {line}")
    if words[0] != "create":
        session.counts[words[0]] += 1
    session.observe()


def _check_intact(session: Session, disks: list[str]) -> None:
    mirror = session.read()
    for name, copies in [("the mirror", mirror), *((disk, session.now.view.copies[disk]) for disk in disks)]:
        if wrong := [block for block, right in enumerate(session.oracle.data) if copies[block] != right]:
            raise Finding(f"expected: {name} lacks {blocks_text(wrong)}")


def _settle(session: Session) -> None:
    """Waits until dead disks are failed, and until rebuilds have ended if they can."""

    def has_settled() -> bool:
        session.observe()
        is_complete = len(session.oracle.owed) == len(session.oracle.data)
        may_last = session.is_paused or (not is_complete and time.monotonic() > begin + BRIEF_SECONDS)
        is_replacing = session.now.view.replacements.intersection(session.now.view.legs("good"))
        return not session.now.has_unnoticed_death and (may_last or not (session.now.view.legs("building") or is_replacing))

    begin = time.monotonic()
    if session.is_active and not product.poll(has_settled, SETTLE_SECONDS):
        raise Finding(f"stuck: after {SETTLE_SECONDS} s, the legs are still {session.now}")


def _applies(session: Session, words: list[str]) -> bool:
    """Would an administrator who knows which disks are dead choose this command?"""
    placeholders = [word for word in words if word.isalpha() and word.isupper()]
    if placeholders and (words[0] not in ("add", "replace", "spare") or placeholders[0] not in NEW_DISK_WORDS):
        return False
    if "--force" in words and words[0] in ("replace", "remove") and session.now.disk_named(words[2]) in session.now.view.copies:
        return False
    if placeholders:
        return bool(session.free_disks())
    if words[0] == "re-add":
        return session.now.disk_named(words[2]) not in (None, *session.disks.dead)
    return True


def _follow(session: Session, choice: int) -> None:
    """Follows the advice of the last command."""
    for block in map(session.order.index, advice.blocks_to_restore(session.output)):
        if block in session.oracle.owed and (holders := session.oracle.holders(block)):
            session.report(f"advice: zeroes are offered for block {block}, which {holders[0]} has")
        else:
            session.note(f"$ write {block}")
            session.write(block)
            session.observe()
    chains = [[words for words in chain if words[0] not in ONLY_SHOW] for chain in advice.alternatives(session.output)]
    chains = [chain for chain in chains if chain and all(_applies(session, words) for words in chain)]
    is_warned = "is overwritten only with --force" in " ".join(session.output.split())
    for words in chains[choice % len(chains)] if chains else []:
        if not session.has_mirror or not _run_advised(session, words, is_warned):
            break


def _run_advised(session: Session, words: list[str], is_warned: bool = False) -> bool:
    if set(words).intersection(NEW_DISK_WORDS):
        disk = session.free_disks()[0]
        session.note(f"$ renew {disk}")
        session.disks.renew(disk)
        session.observe()
        words = [disk if word in NEW_DISK_WORDS else word for word in words]
    if words[0] in ("wait", "verify") and session.is_paused:
        _run_advised(session, ["copy", "resume"])
    session.note(f"$ {' '.join(words)}")
    session.counts["advised commands"] += 1
    if words[0] == "wait":
        _settle(session)
        words = [*words, f"--timeout={BRIEF_SECONDS}"]
    before = session.now
    if session.command(*words):
        return True
    is_outdated = session.is_active and (before.has_unnoticed_death or str(before) != str(session.now))
    is_preview = words[0] == "keep" and "--force" not in words
    is_announced = is_warned and "was the source while the legs differed" in session.output
    if not (is_outdated or is_preview or is_announced or "is not in sync after" in session.output):
        session.report(f"advice: `{' '.join(words)}` was advised, and has failed: {session.output.strip()}")
    return False
