# SPDX-License-Identifier: GPL-2.0-or-later
"""`mirrorlogctl verify` and `wait`."""

import json

from umlcluster.external.content import BLOCK_BYTES
from umlcluster.external.expect import expect, expect_blocked, expect_equal
from umlcluster.external.mirror import SLOW_REGIONS, ExternalMirror
from umlcluster.external.table import REGION_BYTES, REGION_SECTORS, Table
from umlcluster.external.volume import SECTOR_BYTES, VOLUME_BYTES
from umlcluster.lab import wait_until

from .suites import LEGS_SHORT, VERIFY

SCHEDULED = ("verify", "--all", "--older-than", "25d", "--list")  # as in mirrorlog-verify.service
ADVICE = 'Next: mirrorlogctl verify mirror --list. Before any resync, see "The legs differ" in mirrorlog-external(7)'
# Rewrites one block with two patterns in turn, until the file `stop` appears.
HAMMER = """
import mmap, os, sys
device, offset = os.open(sys.argv[1], os.O_WRONLY | os.O_DIRECT), int(sys.argv[2])
blocks = [mmap.mmap(-1, 4096), mmap.mmap(-1, 4096)]
blocks[1].write(b"x" * 4096)
while not os.path.exists("/run/stop"):
    for block in blocks:
        os.pwrite(device, block, offset)
os.remove("/run/stop")
"""


def finished(command, status, *parts):
    """Returns the standard output."""
    expect_equal(f"the exit status of {command}, which says {command.stderr()!r}", command.wait(150), status)
    said = command.stdout() + command.stderr()
    for part in parts:
        expect(part in said, f"{command} says {part!r}, but it says {said!r}")
    return command.stdout()


def ctl(testbed, words, status, *parts, node=None):
    words = words.split() if isinstance(words, str) else words
    return finished(testbed.start_ctl(node or testbed.node, *words), status, *parts)


def spoil(testbed, leg, offset):
    leg.write(testbed.chance.randbytes(SECTOR_BYTES), offset)


def start_slow_verify(mirror):
    """It lasts until the limit is lifted."""
    testbed = mirror.testbed
    ctl(testbed, "repair throttle mirror 1K", 0)
    command = testbed.start_ctl(testbed.node, "verify", "mirror")
    testbed.status_wait(testbed.node, r"verify: \d+ of \d+ regions")
    return command


@LEGS_SHORT.case()
def scheduled_verify_finds_a_stale_block(testbed):
    mirror, offset = ExternalMirror(testbed).create(), 5 * REGION_BYTES + BLOCK_BYTES
    ctl(testbed, "wait mirror --timeout 90", 0)
    spoil(testbed, mirror.legs[1], offset + SECTOR_BYTES)
    ctl(testbed, SCHEDULED, 0, "skipped: the node that leads", node=testbed.nodes[1])
    ctl(testbed, SCHEDULED, 0, f"mirror: 1 of 32 regions are different, first at offset {offset};",
        f"\noffset {5 * REGION_BYTES} length {REGION_BYTES}\n")  # fmt: skip
    ctl(testbed, "check", 1, "WARNING: mirror good, verify found 1 differing region. " + ADVICE)
    expect_equal("regions that still differ", mirror.differing_regions(), {5})
    mirror.remove()


@VERIFY.case()
def writers_cause_no_alarm_and_hide_no_difference(testbed):
    """Both nodes write all regions, and one block each without end. The second leg always lags behind."""
    mirror = ExternalMirror(testbed).start_synced()
    mirror.legs[1].delay_writes(mirror.nodes, 300)
    mirror.start_load()
    hot = {node: node.number * REGION_BYTES + 3 * BLOCK_BYTES for node in testbed.nodes}
    hammers = [node.start("python3", "-c", HAMMER, mirror.path, str(offset)) for node, offset in hot.items()]
    wait_until("the writes make the legs differ", lambda: {1, 2} <= mirror.differing_regions())
    for _ in range(2):
        for command in [testbed.start_ctl(node, "verify", "mirror", "--fail-on-mismatch") for node in testbed.nodes]:
            finished(command, 0, "0 of 32 regions are different\n")
    offset = 2 * REGION_BYTES + 2 * BLOCK_BYTES
    sound = mirror.legs[1].read(BLOCK_BYTES, offset)
    spoil(testbed, mirror.legs[1], offset)
    ctl(testbed, "verify mirror --fail-on-mismatch", 4, f"1 of 32 regions are different, first at offset {offset};")
    mirror.legs[1].write(sound, offset)
    for node, hammer in zip(testbed.nodes, hammers):
        node.run("touch", "/run/stop")
        hammer.check(90)
    mirror.speed_up()
    for region in 1, 2:
        mirror.content.write(region)
    mirror.finish()


@VERIFY.case()
def hanging_write_of_another_node_is_no_difference(testbed):
    mirror = ExternalMirror(testbed).start_synced()
    writes = mirror.start_torn_writes(testbed.nodes[1], 7)
    command = testbed.start_ctl(testbed.node, "verify", "mirror")
    for _ in range(3):
        expect_blocked(command)
    mirror.legs[1].restore([testbed.nodes[1]])
    mirror.content.complete(*writes)
    finished(command, 0, "0 of 32 regions are different\n")
    mirror.finish()


@VERIFY.case()
def legs_and_places_are_named(testbed):
    """The device has a linear target, and two mirror targets whose legs begin at different offsets."""
    mirror, start = ExternalMirror(testbed, "core", legs=9, regions=8), 64
    legs, second_start = mirror.legs, start + mirror.table.sectors
    second = Table(testbed.new_uuid(), tuple(legs[:3]), None, 4 * REGION_SECTORS + 1, offsets=(1024, 2049, 3072))
    mirror.dmsetup("create", table=f"0 {start} zero\n{mirror.table.line(start)}\n{second.line(second_start)}")
    waited = json.loads(ctl(testbed, "wait /dev/mapper/mirror --timeout 90 --json", 0))
    expect_equal("the size of both targets", waited["size_bytes"], (mirror.table.sectors + second.sectors) * SECTOR_BYTES)
    ctl(testbed, "verify mirror", 0, "mirror: 0 of 8 regions are different\n", "mirror: 0 of 5 regions are different\n")
    spoil(testbed, legs[8], 3 * REGION_BYTES)
    spoil(testbed, legs[1], (2049 + 4 * REGION_SECTORS) * SECTOR_BYTES)
    legs[4].fail_sectors([testbed.node], 6 * REGION_SECTORS + 9, 1)
    first_bytes, last_bytes = start * SECTOR_BYTES, second_start * SECTOR_BYTES + 4 * REGION_BYTES
    lines = ctl(testbed, "verify mirror --json --list --fail-on-mismatch", 4,
                f"leg 8 ({legs[8].device}) is outvoted in 1 region, first at offset {first_bytes + 3 * REGION_BYTES}",
                f"leg 4 ({legs[4].device}) is unreadable in 1 region, first at offset "
                f"{first_bytes + 6 * REGION_BYTES + BLOCK_BYTES}").splitlines()  # fmt: skip
    report = {each["uuid"]: each for each in map(json.loads, lines)}[second.uuid]
    expect_equal("the report on the second target", (report["odd_regions"], report["ranges"]),
                 ([0, 1, 0], [{"offset_bytes": last_bytes, "length_bytes": SECTOR_BYTES}]))  # fmt: skip
    for leg in legs:
        leg.fail_sectors([testbed.node], REGION_SECTORS, 1)
    ctl(testbed, ["verify", mirror.table.uuid, "--list"], 1, "has blocks that no leg can read",
        f"offset {first_bytes + REGION_BYTES} length {REGION_BYTES} unreadable\n")  # fmt: skip
    expect_equal("health of the legs", mirror.statuses()[0].leg_health, "A" * 9)
    mirror.remove()


@VERIFY.case()
def legs_with_large_sectors(testbed):
    node, size = testbed.node, VOLUME_BYTES // SECTOR_BYTES
    volumes = testbed.add_volumes("a", "b")
    loops = [node.run("losetup", "-f", "--show", "--direct-io", "--sector-size=4096", each.device).strip() for each in volumes]
    node.run("dmsetup", "create", "mirror", "--table",
             f"0 {size - 8} mirror userspace 3 large clustered-core 1024 2 {loops[0]} 0 {loops[1]} 8 1 handle_errors")  # fmt: skip
    ctl(testbed, "wait mirror --timeout 90", 0)
    ctl(testbed, "verify large", 0, "0 of 8 regions are different\n")
    spoil(testbed, volumes[1], VOLUME_BYTES - SECTOR_BYTES)
    ctl(testbed, "verify mirror", 0, f"1 of 8 regions are different, first at offset {VOLUME_BYTES - 2 * BLOCK_BYTES};")
    node.run("dmsetup", "remove", "--retry", "mirror")
    node.run("losetup", "--detach", *loops)


@VERIFY.case()
def warning_outlasts_the_daemon_and_the_table(testbed):
    mirror, node = ExternalMirror(testbed).start_synced(), testbed.nodes[1]
    spoil(testbed, mirror.legs[1], 0)
    ctl(testbed, "verify mirror", 0, f"no majority shows whether leg 0 ({mirror.legs[0].device})", node=node)
    ctl(testbed, "verify mirror --repair", 1, "does not repair", node=node)
    mirror.remove()
    ctl(testbed, "check mirror", 2, "load an external table with dmsetup or LVM", node=node)
    testbed.daemons[node].kill()
    testbed.start_daemons(node)
    mirror.create()
    ctl(testbed, "check mirror", 1, ADVICE, node=node)
    ctl(testbed, "status", 0, "last verify on this node: 1 of 32 regions are different", "The legs differ", node=node)
    ctl(testbed, SCHEDULED, 0, "skipped: the legs were compared recently", node=node)
    mirror.reload("disk sync")
    ctl(testbed, "wait mirror --timeout 90", 0, node=node)
    ctl(testbed, "verify --all --older-than 1s", 0, "0 of 32", node=node)
    ctl(testbed, "check mirror", 0, node=node)
    mirror.finish()


@VERIFY.case("reload", "remove", "cancel", "new leg")
def owner_acts_during_a_verify(testbed, action):
    mirror = ExternalMirror(testbed).start_synced()
    command = start_slow_verify(mirror)
    ctl(testbed, "wait mirror --timeout 0", 5)
    if action == "reload":
        mirror.reload()
        finished(command, 0, "0 of 32 regions are different\n")
    elif action == "remove":
        # Without --retry, so that this fails if the daemon keeps a device open.
        testbed.node.run("dmsetup", "remove", mirror.name, *(volume.name for volume in mirror.legs))
        finished(command, 1, "because the table was removed")
        testbed.map_volumes(testbed.node, mirror.legs)
        mirror.create([testbed.node])
    elif action == "cancel":
        ctl(testbed, "verify --all --cancel", 0)
        finished(command, 1, "cancelled")
        ctl(testbed, SCHEDULED, 0, "skipped: the last verify was cancelled recently")
    else:
        mirror.reload(legs=(mirror.legs[0], *testbed.add_volumes("new")))
        finished(command, 1, "the verify has ended early")
    mirror.finish()


@VERIFY.case()
def wait_follows_a_resync_and_a_failure(testbed):
    mirror, other = ExternalMirror(testbed, regions=SLOW_REGIONS).slow_down().create(), testbed.nodes[1]
    ctl(testbed, "wait mirror --timeout 1", 5, "mirror is not in sync after 1 s")
    ctl(testbed, "wait mirror --device --timeout 0", 0)
    ctl(testbed, "verify mirror", 1, "the legs are not in sync yet")
    ctl(testbed, SCHEDULED, 0, "skipped: the legs are not in sync yet")
    waiting = testbed.start_ctl(other, "wait", mirror.table.uuid)
    mirror.suspend()
    ctl(testbed, "wait mirror --active --timeout 0", 5, "is not resumed")
    expect_blocked(waiting)
    mirror.speed_up()
    mirror.resume()
    finished(waiting, 0)
    mirror.check_legs()
    testbed.allow(r"I/O error|has failed")
    mirror.legs[1].fail([other])
    write = mirror.content.start_write(3, other)
    testbed.status_wait(testbed.node, "peer-failed")
    ctl(testbed, "wait mirror", 1, "will not get in sync")
    ctl(testbed, "verify mirror", 1, "has failed")
    mirror.legs[1].restore([other])
    mirror.reload()
    mirror.content.complete(write)
    mirror.finish()
