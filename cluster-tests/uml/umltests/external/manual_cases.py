# SPDX-License-Identifier: GPL-2.0-or-later
"""The procedures of mirrorlog-external(7), with the commands taken from the page, and the package's view of real tables."""

import itertools
import pathlib
import re

from umlcluster.cluster import on_each
from umlcluster.external.content import Content
from umlcluster.external.expect import expect, expect_equal, expect_failure
from umlcluster.external.mirror import ExternalMirror
from umlcluster.external.table import REGION_SECTORS, Device
from umlcluster.external.volume import SECTOR_BYTES, VOLUME_BYTES
from umlcluster.guest import BUILD
from umlcluster.lab import wait_until

from .suites import ALONE, MANUAL

CONTRIB = pathlib.Path(__file__).resolve().parents[4] / "contrib"
MARK_STEP = 1024 // REGION_SECTORS  # a region of the page's table, in the regions by which Content counts


def blocks(heading):
    """The literal blocks between a heading and the next one."""
    page = (CONTRIB / "man/mirrorlog-external.7").read_text(encoding="utf-8")
    section = re.search(rf"^\.S[hs] {heading}\n(.*?)^\.S[hs] ", page, re.MULTILINE | re.DOTALL)[1]
    return [block.replace("\\e", "\\") for block in re.findall(r"^\.Bd .*?\n(.*?)^\.Ed", section, re.MULTILINE | re.DOTALL)]


class Reader:
    """Creates the mirror of the page and follows its procedures, with the test's volumes in place of its disks and sizes."""

    def __init__(self, testbed):
        self.testbed = testbed
        self.a, self.b, self.log = testbed.add_volumes("a", "b", "log")
        self.sectors = VOLUME_BYTES // SECTOR_BYTES // 2
        self.content = Content(testbed, Device("m", testbed.nodes), self.a.read())
        self._regions = itertools.cycle(range(MARK_STEP, self.sectors // REGION_SECTORS, MARK_STEP))
        testbed.allow(r"I/O error|Userspace log server error|has failed|Primary mirror")

    def create(self, nodes=None):
        erase, create, wait = blocks("Create a mirror")
        self.run(erase, [self.testbed.node])
        self.run(create, nodes)
        self.run(wait, nodes)
        return self

    def script(self, block):
        """The page's own assignments of disks and sizes give way to the attributes."""
        block = re.sub(r"^(B|LOG|SECTORS)=\S+$", "", block, flags=re.MULTILINE)
        return (f"set -e; PATH=$PATH:{BUILD}\n{blocks('PROCEDURES')[0]}"
                f"A={self.a.device} B={self.b.device} LOG={self.log.device} SECTORS={self.sectors}\n{block}")  # fmt: skip

    def run(self, block, nodes=None):
        return on_each(lambda node: node.shell(self.script(block)), nodes or self.testbed.nodes)

    def load_and_switch(self, heading):
        for block in (blocks(heading)[0], *blocks("Switch all nodes to a new table")):
            self.run(block)

    def exchange_legs(self):
        [devices] = self.run(blocks("A leg fails")[0] + "echo $A $B", [self.testbed.node])
        self.a, self.b = ({self.a.device: self.a, self.b.device: self.b}[device] for device in devices.split())

    def start_write(self):
        """On the last node, to another region each time."""
        return self.content.start_write(next(self._regions), self.testbed.nodes[-1])

    def check_wait(self, node, status, part):
        def matches():
            check = self.testbed.start_ctl(node, "check", "m")
            return check.wait(90) == status and part in check.stdout() and check.stdout()

        return wait_until(f"check on {node.name} exits with {status} and prints {part!r}", matches, poll_seconds=0.2)

    def lose_leg(self, position, *others):
        """Returns a waiting write, and the advice. The failed leg is then `b`."""
        leg, node = (self.a, self.b)[position], self.testbed.nodes[-1]
        for volume in (leg, *others):
            volume.fail(self.testbed.nodes)
        write = self.content.start_write(0, node)
        said = self.check_wait(node, 2, "CRITICAL" if others else f"a write or flush to leg {position} ({leg.device}) failed")
        if not others:
            self.check_wait(self.testbed.node, 1, f"node {node.number} ({node.name}) has failed")
        if position == 0:
            self.exchange_legs()
        return write, said

    def expect_healthy(self):
        """Both legs, and the device on each node, have all acknowledged writes."""
        self.content.complete(self.start_write())
        for node in self.testbed.nodes:
            self.testbed.status_wait(node, r"\nm +good +\S+ MiB +100 % +\d+:\d+ +\d +\d \d \d +m-log\n"
                                     rf"(  last verify .*\n)?  legs: 0 {self.a.device}, 1 {self.b.device}\n$")  # fmt: skip
            self.check_wait(node, 0, "OK")
        length = self.sectors * SECTOR_BYTES
        self.content.check_device(length)
        for leg in (self.a, self.b):
            self.content.check(leg.name, leg.read(length))

    def finish(self):
        self.expect_healthy()
        self.run(blocks("Remove a mirror")[0])


@MANUAL.case()
def mirror_is_created_reloaded_and_grown(testbed):
    reader = Reader(testbed).create()
    reader.expect_healthy()
    for node in testbed.nodes:
        reader.run(blocks("Reload the same table")[0], [node])
    reader.sectors *= 2
    reader.load_and_switch("Grow a mirror")
    reader.finish()


@MANUAL.case(0, 1)
def leg_is_replaced_by_a_spare(testbed, position):
    reader = Reader(testbed).create()
    write, _ = reader.lose_leg(position)
    (reader.b,) = testbed.add_volumes("spare")
    reader.load_and_switch("Replace a leg with a spare disk")
    reader.content.complete(write)
    reader.finish()


def return_from_linear(reader, write):
    reader.content.complete(write, reader.start_write(), reader.start_write())
    for volume in (reader.b, reader.log):
        volume.restore(reader.testbed.nodes)
    reader.load_and_switch("Return from a linear table")
    reader.finish()


@MANUAL.case("0", "1", "0 log", "1 log")
def leg_is_missing_for_a_while(testbed, variant):
    """Alone, or with the log device in the same array."""
    reader = Reader(testbed).create()
    write, _ = reader.lose_leg(int(variant[0]), *([reader.log] if "log" in variant else []))
    reader.load_and_switch("Continue without a spare disk")
    return_from_linear(reader, write)


def follow_advice(reader, write, said):
    commands = re.findall(r"dmsetup load m --table '.*?'|dmsetup [-a-z ]+ m(?=\.)", said)
    expect_equal("advised commands", [command.split()[1] for command in commands], ["load", "suspend", "resume"])
    for command in commands:
        reader.run(command)
    expect(f"with {reader.a.device} as its first leg and with `sync`" in said, f"the advice has the way back: {said}")
    return_from_linear(reader, write)


@MANUAL.case(0, 1)
def advice_for_a_failed_leg_is_followed_literally(testbed, position):
    reader = Reader(testbed).create()
    follow_advice(reader, *reader.lose_leg(position))


@MANUAL.case()
def advice_for_a_dead_array_is_followed_literally(testbed):
    """The write waits for its mark, so only a read meets the dead first leg."""
    reader, node = Reader(testbed).create(), testbed.nodes[-1]
    testbed.allow("Read failure on mirror device")
    for volume in (reader.a, reader.log):
        volume.fail(testbed.nodes)
    reader.content.check_device(reader.sectors * SECTOR_BYTES)
    write = reader.start_write()
    said = reader.check_wait(node, 2, "the log device failed, and a read from leg 0")
    reader.exchange_legs()
    follow_advice(reader, write, said)


@MANUAL.case()
def log_device_is_replaced(testbed):
    reader = Reader(testbed).create()
    reader.log.fail(testbed.nodes)
    write = reader.start_write()
    reader.check_wait(testbed.nodes[-1], 2, "the log device failed")
    (reader.log,) = testbed.add_volumes("new-log")
    reader.run(blocks("Create a mirror")[0], [testbed.node])
    reader.load_and_switch("Replace the log device")
    reader.content.complete(write)
    reader.finish()


@MANUAL.case(0, 1)
def differing_leg_is_overwritten(testbed, position):
    reader = Reader(testbed).create()
    (reader.a, reader.b)[position].write(bytes(SECTOR_BYTES), reader.sectors * SECTOR_BYTES // 2)
    verify = blocks("The legs differ")[1]
    expect_failure(testbed.node.start("bash", "-c", reader.script(verify)))
    if position == 0:
        reader.exchange_legs()
    reader.load_and_switch("The legs differ")
    reader.run(verify, [testbed.node])
    reader.finish()


@MANUAL.case()
def node_sees_another_wwid(testbed):
    reader, node = Reader(testbed).create(testbed.nodes[:-1]), testbed.nodes[-1]
    node.run("dmsetup", "remove", reader.b.name)
    node.run("dmsetup", "create", "--concise", reader.b.concise().replace("mpath-36001405", "mpath-36001406"))
    create = node.start("bash", "-c", reader.script(blocks("Create a mirror")[1]))
    testbed.status_wait(node, "ignore_identities")
    end_wait, overrule = blocks("WWIDs differ or change")
    reader.run(end_wait, [node])
    create.check(90)
    reader.run(overrule, [node])
    reader.finish()


@MANUAL.case()
def node_is_rebooted(testbed):
    reader, node = Reader(testbed).create(), testbed.nodes[-1]
    reader.content.complete(reader.start_write())
    reader.run(blocks("Remove a mirror")[0], [node])
    testbed.daemons[node].stop()
    node.kill()
    reader.content.write(1, testbed.node)
    testbed.reboot(node)
    reader.run(blocks("Reboot a node")[0], [node])
    reader.finish()


@ALONE.case()
def package_removal_finds_tables_without_a_daemon(testbed):
    node = testbed.node
    node.file_put("prerm", (CONTRIB / "debian/mirrorlogd.prerm").read_text(encoding="utf-8"))
    live = ExternalMirror(testbed, name="live").start_synced()
    loaded = ExternalMirror(testbed, name="loaded")
    node.run("dmsetup", "create", "--notable", "loaded")
    loaded.load()
    testbed.daemons[node].kill()
    said = expect_failure(node.start("sh", "/run/share/prerm", "remove"))
    expect_equal("tables that prerm names", re.findall(r"external table (\S+) is loaded", said), ["live", "loaded"])
    testbed.start_daemons(node)
    loaded.remove()
    live.finish()
    node.run("sh", "/run/share/prerm", "remove")
