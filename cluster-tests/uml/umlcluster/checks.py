# SPDX-License-Identifier: GPL-2.0-or-later
"""What must be true, as functions that raise CheckError with everything a reader needs to know."""

import contextlib
import json
import re

from .writer import record_check


class CheckError(Exception):
    """A guarantee is broken."""


def few(items, count=12):
    items = sorted(items)
    return f"{items[:count]}{' ...' if len(items) > count else ''} ({len(items)} in all)"


@contextlib.contextmanager
def frozen(cluster):
    """Inside, no node runs and no disk request is under way."""
    cluster.freeze()
    try:
        yield
    finally:
        cluster.thaw()


def check_dirt_known(mirror, accident=None):
    """No region whose legs differ is clean on a good disk: at any moment, whoever just died.

    accident: called first, with all nodes frozen, so that none can react before the check.
    Returns (regions that differ, regions that may)."""
    with frozen(mirror.cluster):
        if accident:
            accident()
        differing = mirror.differing_regions()
        covered = mirror.covered_regions()
    for disk, regions in covered.items():
        if lost := differing - regions:
            raise CheckError(f"legs differ in regions that {disk} calls clean: {few(lost)}")
    return differing, set.union(*covered.values())


def check_legs_equal(mirror, disks=None):
    if differing := mirror.differing_regions(disks):
        raise CheckError(f"legs differ in regions {few(differing)} of {mirror.region_count}")


def check_all_clean(mirror):
    for disk, regions in mirror.covered_regions().items():
        if regions:
            raise CheckError(f"regions are still marked or dirty on {disk}: {few(regions)} of {mirror.region_count}")


def check_record(record, node, mirror, disks=None):
    """What a node's writers were told to be written is on these disks, or on all good ones."""
    if lost := record_check(record, node, mirror, disks or mirror.good_disks()):
        raise CheckError(f"{len(lost)} acknowledged writes lost: " + "; ".join(lost[:5]))


def check_complaints(nodes, allowed=None):
    """No kernel spoke of a timeout, a failed log, leg or server since its mark, but of what the test did to it.

    allowed: a pattern."""
    said = [
        f"{node.name}: {line}" for node in nodes for line in node.complaints() if not (allowed and re.search(allowed, line))
    ]
    if said:
        raise CheckError(f"{len(said)} kernel messages: " + "; ".join(said[:6]))


def check_daemons(daemons):
    """All run, and none says something of a sanitizer or an assertion."""
    for daemon in daemons:
        if faults := daemon.faults():
            raise CheckError(f"{daemon.node.name}: mirrorlogd said: " + "; ".join(faults[:3]))
        if not daemon.running():
            raise CheckError(f"{daemon.node.name}: mirrorlogd is gone: {daemon.log()[-600:]}")


def fio_start(node, device, seconds, seed, think_ms=0):
    """Starts random 4 KiB writes, each read back and verified after a few others; think_ms: between two of them."""
    return node.start(
        "fio", "--name=load", f"--filename={device}", "--direct=1", "--rw=randwrite", "--bs=4k",
        "--ioengine=psync", "--thread", "--time_based", f"--runtime={seconds}", f"--randseed={seed}",
        f"--thinktime={think_ms * 1000}",
        "--verify=crc32c", "--verify_fatal=1", "--verify_backlog=8", "--output-format=json",
    )  # fmt: skip


def fio_check(command, seconds):
    """Waits for it, checks that all data was as written; returns (blocks written, slowest write in seconds)."""
    return fio_result(command, command.check(seconds))


def fio_job(command, text):
    job = json.loads(text[text.index("{") :])["jobs"][0]
    if job["error"]:
        raise CheckError(f"{command}: fio error {job['error']}")
    return job


def fio_result(command, text):
    job = fio_job(command, text)
    if not job["read"]["total_ios"] or not job["write"]["total_ios"]:
        raise CheckError(f"{command}: fio wrote or verified nothing")
    return job["write"]["total_ios"], job["write"]["clat_ns"]["max"] / 1e9


def expect(what: str, found: object, wanted: object) -> None:
    if found != wanted:
        raise CheckError(f"{what}: {found}, not {wanted}")
