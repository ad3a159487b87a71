# SPDX-License-Identifier: GPL-2.0-or-later
"""The procedures of mirrorlog-external(7), with the commands taken from the page, and the package's view of real tables."""

import pathlib
import re

from umlcluster.cluster import on_each
from umlcluster.external.expect import expect, expect_equal, expect_failure
from umlcluster.external.mirror import ExternalMirror
from umlcluster.external.volume import SECTOR_BYTES, VOLUME_BYTES
from umlcluster.guest import BUILD
from umlcluster.lab import wait_until

from .suites import ALONE, QUORUM

CONTRIB = pathlib.Path(__file__).resolve().parents[4] / "contrib"
WRITE = "dd if=/dev/urandom of=/dev/mapper/m bs=4k count=1 oflag=direct conv=notrunc,nocreat status=none"


def blocks(heading):
    """The literal blocks between a heading and the next one."""
    page = (CONTRIB / "man/mirrorlog-external.7").read_text(encoding="utf-8")
    section = re.search(rf"^\.S[hs] {heading}\n(.*?)^\.S[hs] ", page, re.MULTILINE | re.DOTALL)[1]
    return [block.replace("\\e", "\\") for block in re.findall(r"^\.Bd .*?\n(.*?)^\.Ed", section, re.MULTILINE | re.DOTALL)]


class Reader:
    """Runs blocks of the page with the variables that it defines."""

    def __init__(self, testbed):
        self.testbed = testbed
        self.a, self.b, self.log = testbed.add_volumes("a", "b", "log")
        self.sectors = VOLUME_BYTES // SECTOR_BYTES // 2

    def run(self, block, nodes=None):
        script = (f"set -e; PATH=$PATH:{BUILD}\n{blocks('PROCEDURES')[0]}"
                  f"A={self.a.device} B={self.b.device} LOG={self.log.device} SECTORS={self.sectors}\n{block}")  # fmt: skip
        on_each(lambda node: node.shell(script), nodes or self.testbed.nodes)

    def change_table(self, while_suspended=None):
        suspend, resume = blocks("Change the table on several nodes")
        self.run(suspend)
        if while_suspended:
            self.run(while_suspended, [self.testbed.node])
        self.run(resume)

    def check_wait(self, node, status, part):
        def matches():
            check = self.testbed.start_ctl(node, "check", "m")
            return check.wait(90) == status and part in check.stdout()

        wait_until(f"check on {node.name} exits with {status} and prints {part!r}", matches, poll_seconds=0.2)

    def expect_healthy(self):
        for node in self.testbed.nodes:
            self.testbed.status_wait(node, r"\nm +good +\S+ MiB +100 % +\d+:\d+ +\d +\d \d \d +m-log\n"
                                     rf"  legs: 0 {self.a.device}, 1 {self.b.device}\n$")  # fmt: skip
            self.check_wait(node, 0, "OK")
        length = self.sectors * SECTOR_BYTES
        expect(self.a.read(length) == self.b.read(length), "the legs are equal")


@QUORUM.case()
def procedures_of_the_manual(testbed):
    reader, node = Reader(testbed), testbed.nodes[1]
    testbed.allow(r"I/O error|Userspace log server error|has failed")
    erase, create = blocks("Create a mirror")
    data = reader.a.read()
    reader.run(erase, [node])
    reader.run(create)
    reader.expect_healthy()
    for each in testbed.nodes:
        reader.run(blocks("Reload the same table")[0], [each])
    reader.sectors *= 2
    reader.change_table()
    reader.expect_healthy()
    expect(reader.b.read() == data, "the second leg has the data of the first")

    reader.b.fail(testbed.nodes)
    write = node.start(*WRITE.split())
    reader.check_wait(node, 2, f"a write or flush to leg 1 ({reader.b.device}) failed")
    reader.check_wait(testbed.node, 1, f"node {node.number} ({node.name}) has failed")
    (reader.b,) = testbed.add_volumes("new-leg")
    reader.change_table()
    write.check(90)
    reader.expect_healthy()

    reader.log.fail(testbed.nodes)
    write = node.start(*WRITE.split(), "seek=512")
    reader.check_wait(node, 2, "the log device failed")
    (reader.log,) = testbed.add_volumes("new-log")
    reader.change_table(erase)
    write.check(90)
    reader.expect_healthy()
    reader.run(blocks("Remove a mirror")[0])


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
