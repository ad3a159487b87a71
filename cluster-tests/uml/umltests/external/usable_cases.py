# SPDX-License-Identifier: GPL-2.0-or-later
"""With default options a table is usable during its resync. Counts judge that, because times vary with the machine's load."""

from umlcluster.external.content import BLOCK_BYTES, REGION_BLOCKS, Job
from umlcluster.external.diagnosis import entry_of, reason_wait
from umlcluster.external.expect import expect, expect_blocked, expect_equal, expect_failure
from umlcluster.external.mirror import LONG_PADDING_MIB, SLOW_LEG_MS, SLOW_REGIONS, ExternalMirror
from umlcluster.external.testbed import Testbed
from umlcluster.external.volume import SECTOR_BYTES
from umlcluster.lab import wait_until
from umlcluster.node import Command, Node

from .device_fault_cases import LEG_FAILED
from .leg_error_cases import READ_FAILED
from .restart_cases import REQUEST_REPEATED
from .suites import SYNC, USABLE, USABLE_CLUSTER

ALL_REGIONS = frozenset(range(SLOW_REGIONS))
WRITTEN_FIRST, UNCOPIED = 0, 9
BRISK_LEG_MS = 15
# A write to a new region takes at most eight. One that waited in IS_REMOTE_RECOVERING would take hundreds.
REQUESTS_PER_WRITE = 20


def start_used(testbed: Testbed, log: str = "disk", leg_ms: int = SLOW_LEG_MS) -> ExternalMirror:
    """The resync is far from the data, and each node has written, so the daemon copies."""
    mirror = ExternalMirror(testbed, log, regions=SLOW_REGIONS).pad(LONG_PADDING_MIB, in_front=True).slow_down(leg_ms).create()
    for node in testbed.nodes:
        mirror.content.write(WRITTEN_FIRST, node, node.number - 1)
    return mirror


def expect_copies(mirror: ExternalMirror, regions: set[int]) -> None:
    """Only these regions of the data were copied, and both legs have their writes."""
    expect_equal("regions that were copied", sorted(ALL_REGIONS - mirror.differing_regions()), sorted({WRITTEN_FIRST, *regions}))
    mirror.content.check("the first leg", mirror.legs[0].read(mirror.length))


def start_read(mirror: ExternalMirror, region: int, node: Node) -> Command:
    skip = mirror.content.first_sector * SECTOR_BYTES // BLOCK_BYTES + region * REGION_BLOCKS
    return node.start("dd", f"if={mirror.path}", "of=/dev/null", "bs=4k", f"skip={skip}", "count=1", "iflag=direct", "status=none")


def end(mirror: ExternalMirror) -> None:
    mirror.speed_up()
    mirror.finish()


@SYNC.case("disk integrated_flush")
@USABLE.case("core", "disk")
@USABLE_CLUSTER.case("disk integrated_flush")
def writes_overtake_the_resync(testbed: Testbed, log: str) -> None:
    """Each write is the first to its region. The last node writes, which in a cluster is not the leader."""
    mirror, node = start_used(testbed, log, BRISK_LEG_MS), testbed.nodes[-1]
    regions = testbed.chance.sample(sorted(ALL_REGIONS - {WRITTEN_FIRST}), 40)
    requests = testbed.daemons[node].status()["requests"]
    mirror.content.run_jobs({node: [[("w", region * REGION_BLOCKS) for region in regions]]})
    requests = testbed.daemons[node].status()["requests"] - requests
    entry = entry_of(mirror, node)
    expect(entry["unsynced_regions"] > entry["region_count"] // 2, f"most regions are unsynced: {entry['unsynced_regions']}")
    expect(requests <= REQUESTS_PER_WRITE * len(regions), f"no write is repeated, but {len(regions)} took {requests} requests")
    expect_copies(mirror, set(regions))
    end(mirror)


@USABLE.case()
@USABLE_CLUSTER.case()
def reads_cause_no_copy(testbed: Testbed) -> None:
    """Each is for another region, because a second read in a row would wait for the copy (rule 24)."""
    mirror = start_used(testbed)
    blocks = [region * REGION_BLOCKS for region in testbed.chance.sample(range(1, SLOW_REGIONS), 100)]
    mirror.content.run_jobs({node: [[("r", block) for block in blocks]] for node in testbed.nodes})
    expect_copies(mirror, set())
    end(mirror)


@USABLE.case("idle", "read")
@USABLE_CLUSTER.case("idle")
def kernel_resyncs_unwritten_mirror(testbed: Testbed, use: str) -> None:
    mirror, daemon = ExternalMirror(testbed).slow_down(), testbed.daemons[testbed.node]
    start = len(daemon.trace())
    mirror.create([testbed.node])
    if use == "read":
        mirror.content.check_device(mirror.length)
        mirror.expect_resyncing()
    for node in testbed.nodes[1:]:
        mirror.create([node])
    mirror.speed_up()
    mirror.sync_wait()
    expect_equal("copies by the daemons", {entry_of(mirror, node)["repaired_regions"] for node in testbed.nodes}, {0})
    for request in "GET_RESYNC_WORK", "SET_REGION_SYNC":
        expect(any(request in line for line in daemon.trace()[start:]), f"the kernel has sent {request}")
    mirror.finish()


@USABLE.case("disk", "disk integrated_flush")
@USABLE_CLUSTER.case("disk", "disk integrated_flush", "core")
def reads_and_writes_during_resync(testbed: Testbed, log: str) -> None:
    """Each node has one block of every region. Two jobs only read, so that their reads arrive beside the writes of the third."""
    mirror = start_used(testbed, log, BRISK_LEG_MS)
    chance, jobs = testbed.chance, {}
    for node in testbed.nodes:
        blocks = [region * REGION_BLOCKS + node.number - 1 for region in chance.choices(range(SLOW_REGIONS), k=40)]
        mixed: Job = [(chance.choice("rw"), block) for block in chance.choices(blocks, k=100)]
        unwritten = range(REGION_BLOCKS - 1, SLOW_REGIONS * REGION_BLOCKS, REGION_BLOCKS)
        jobs[node] = [mixed, *([("r", block) for block in chance.choices(unwritten, k=100)] for _ in range(2))]
    mirror.content.run_jobs(jobs)
    mirror.expect_resyncing()
    end(mirror)


@USABLE.case()
@USABLE_CLUSTER.case()
def first_leg_dies_during_resync(testbed: Testbed) -> None:
    """No read returns data of the incomplete leg. Writes wait for the reload, and none is lost."""
    mirror, node = start_used(testbed), testbed.nodes[-1]
    testbed.allow(f"{LEG_FAILED}|{READ_FAILED}|Primary mirror .* failed")
    mirror.legs[0].fail(testbed.nodes)
    reason_wait(mirror, testbed.node, "leg-failed", f"a copy from leg 0 ({mirror.legs[0].device}) failed", "do NOT drop leg 0")
    start_read(mirror, WRITTEN_FIRST, node).check(90)
    expect("Input/output error" in expect_failure(start_read(mirror, UNCOPIED, node)), "the read fails with EIO")
    writes = [mirror.content.start_write(region, node) for region in (UNCOPIED, WRITTEN_FIRST)]
    reason_wait(mirror, node, "leg-failed", "Writes wait until the table is replaced", "do NOT drop leg 0")
    mirror.legs[0].restore(testbed.nodes)
    expect_blocked(*(write.command for write in writes))
    mirror.reload()
    mirror.content.complete(*writes)
    end(mirror)


@USABLE_CLUSTER.case()
def node_is_absent_during_resync(testbed: Testbed) -> None:
    """Nothing may be copied. A write that needs a copy holds up its kernel's worker, and so all further I/O of its node."""
    mirror, (leader, node, absent) = start_used(testbed), testbed.nodes
    testbed.allow(REQUEST_REPEATED)
    testbed.daemons[absent].kill()
    reason_wait(mirror, node, "fencing", f"node {absent.number} is absent", "holds up the other I/O")
    for region in WRITTEN_FIRST, UNCOPIED:
        start_read(mirror, region, node).check(90)
    mirror.content.write(WRITTEN_FIRST, node)
    write = mirror.content.start_write(UNCOPIED, node)
    wait_until("the write is reported", lambda: entry_of(mirror, node)["state"] == "failed", poll_seconds=0.2)
    reason_wait(mirror, node, "fencing", "so does the I/O behind them", f"confirm-dead {absent.number}")
    read = start_read(mirror, WRITTEN_FIRST, node)
    expect_blocked(write.command, read)
    start_read(mirror, UNCOPIED, leader).check(90)
    expect_copies(mirror, set())
    expect(not any(map(write.reached, mirror.legs)), "the write has reached no leg")
    testbed.start_daemons(absent)
    mirror.content.complete(write)
    read.check(90)
    end(mirror)


@USABLE.case()
@USABLE_CLUSTER.case()
def all_nodes_crash(testbed: Testbed) -> None:
    """The legs were complete, so their dirty regions are only to be repaired. No write waits for that."""
    mirror = ExternalMirror(testbed, "disk integrated_flush").start_synced()
    mirror.clean_wait()
    torn = {5 * node.number: node for node in testbed.nodes}
    writes = [write for region, node in torn.items() for write in mirror.start_torn_writes(node, region)]
    testbed.cluster.power_cut()
    expect_equal("regions that differ, and dirty ones", (mirror.differing_regions(), mirror.dirty_regions()), (set(torn),) * 2)
    for write in writes:
        mirror.content.accept(write)
    testbed.reboot(*testbed.nodes)
    for node in testbed.nodes:
        testbed.start_ctl(node, "repair", "pause").check(90)
    mirror.create()
    reason_wait(mirror, testbed.node, "paused")
    for node in testbed.nodes:
        for region in *torn, 1:
            mirror.content.write(region, node, node.number - 1)
        entry = entry_of(mirror, node)
        expect_equal(f"unsynced regions and repairs on {node.name}", (entry["unsynced_regions"], entry["repair_regions"]),
                     (0, len(torn)))  # fmt: skip
    expect_equal("regions that differ during the pause", mirror.differing_regions(), set(torn))
    mirror.content.check_device(mirror.length)
    for node in testbed.nodes:
        testbed.start_ctl(node, "repair", "resume").check(90)
    mirror.finish()
