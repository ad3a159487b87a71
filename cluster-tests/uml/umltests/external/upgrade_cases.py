# SPDX-License-Identifier: GPL-2.0-or-later
"""Rolling upgrades from the previous release."""

from pathlib import Path

from umlcluster.daemon import RUN_DIR
from umlcluster.external import log_device
from umlcluster.external.diagnosis import REFUSED_IO, reason_wait
from umlcluster.external.expect import expect, expect_equal, expect_failure
from umlcluster.external.mirror import SLOW_REGIONS, ExternalMirror
from umlcluster.guest import BUILD, SHARE
from umlcluster.lab import wait_until
from umlcluster.release import PREVIOUS_VERSION, ROOT, build_release

from .blocked_cases import lost_table_copies_nothing
from .keep_log_cases import expect_rejected
from .leg_record_cases import expect_start_without_copy
from .restart_cases import restart_daemons
from .suites import UPGRADE


def switch_daemons(testbed, directory, nodes):
    for node in nodes:
        testbed.daemons[node].kill()
        testbed.daemons[node].directory = directory
        testbed.start_daemons(node)
        expect_equal("the running daemon", node.shell(f"readlink /proc/$(cat {RUN_DIR}.pid)/exe"), f"{directory}/mirrorlogd\n")


def start_release(testbed, nodes):
    for node in nodes:
        build_release(node.share)
    switch_daemons(testbed, SHARE, nodes)


def leader_wait(testbed, leader):
    for node in testbed.nodes:
        wait_until(f"{leader.name} leads for {node.name}", lambda node=node: testbed.log_status(node)["leader"] == leader.number)


@UPGRADE.case("handle_errors", "plain", "pvmove")
def upgrade_under_writes(testbed, kind):
    start_release(testbed, testbed.nodes)
    mirror = ExternalMirror.of_kind(testbed, kind).start_busy()
    for node in testbed.nodes:
        switch_daemons(testbed, BUILD, [node])
        mirror.content.progress_wait()
    mirror.finish()


@UPGRADE.case("handle_errors first", "handle_errors last", "pvmove first", "pvmove last")
def upgrade_during_resync(testbed, variant):
    """The leader is upgraded first or last."""
    kind, place = variant.split()
    start_release(testbed, testbed.nodes)
    mirror = ExternalMirror.of_kind(testbed, kind, regions=SLOW_REGIONS).start_resyncing()
    leader_wait(testbed, testbed.node)
    first, *others = testbed.nodes if place == "first" else reversed(testbed.nodes)
    mirror.expect_resyncing()
    for node in first, *others:
        switch_daemons(testbed, BUILD, [node])
        mirror.content.progress_wait()
    mirror.speed_up()
    mirror.finish()


@UPGRADE.case("handle_errors old", "handle_errors new", "pvmove old", "pvmove new")
def activation_with_both_releases(testbed, variant):
    """The old or the new daemon leads the whole resync."""
    kind, leader = variant.split()
    old = testbed.nodes[:1] if leader == "old" else testbed.nodes[1:]
    start_release(testbed, old)
    mirror = ExternalMirror.of_kind(testbed, kind, regions=SLOW_REGIONS).slow_down().create()
    leader_wait(testbed, testbed.node)
    mirror.start_load()
    mirror.speed_up()
    mirror.sync_wait()
    mirror.content.progress_wait()
    leader_wait(testbed, testbed.node)
    mirror.finish()
    switch_daemons(testbed, BUILD, old)


@UPGRADE.case()
def daemons_go_back_and_forth(testbed):
    """Under load and during a resync, each daemon is replaced by the release, and then by this build again."""
    for node in testbed.nodes:
        build_release(node.share)
    mirror = ExternalMirror(testbed, regions=SLOW_REGIONS).start_resyncing()
    for directory in SHARE, BUILD:
        for node in testbed.nodes:
            testbed.daemons[node].directory = directory
            restart_daemons(mirror, node)
            expect_equal("the running daemon", node.shell(f"readlink /proc/$(cat {RUN_DIR}.pid)/exe"), f"{directory}/mirrorlogd\n")
        mirror.speed_up()
    mirror.finish()


@UPGRADE.case()
def log_device_of_release(testbed):
    """Each release trusts the other's clean bits, and keeps the record of the legs."""
    mirror = ExternalMirror(testbed)
    regions = mirror.table.regions
    start_release(testbed, testbed.nodes)
    mirror.create().finish()
    for directory in BUILD, SHARE, BUILD:
        switch_daemons(testbed, directory, testbed.nodes)
        expect_start_without_copy(mirror)
        mirror.content.write(2)
        mirror.finish()
        expect_equal("regions in the header", log_device.region_count(mirror.log), regions + 1)
    mirror.change(legs=(mirror.legs[0], *testbed.add_volumes("new"))).create().finish()


@UPGRADE.case()
def lost_table_beside_release(testbed):
    """The lost table tells the daemons of the release that no copy will come, so their writes do not wait either."""
    old = testbed.nodes[:-1]
    start_release(testbed, old)
    lost_table_copies_nothing(testbed)
    switch_daemons(testbed, BUILD, old)


@UPGRADE.case()
def package_asks_for_steps(testbed):
    """The package's script finds keep_log and --copy-on-access. Its steps and the upgrade then run under load."""
    preinst = ("sh", f"{SHARE}/preinst", "upgrade", PREVIOUS_VERSION)
    for node in testbed.nodes:
        node.file_put("preinst", Path(ROOT, "contrib/debian/mirrorlogd.preinst").read_text(encoding="utf-8"))
        testbed.daemons[node].add_option("--copy-on-access=off")
    start_release(testbed, testbed.nodes)
    mirror = ExternalMirror(testbed, keep_log=True).start_busy().change(keep_log=False)
    for node in testbed.nodes:
        said = expect_failure(node.start(*preinst))
        expect(f"writes:\n  {mirror.name}\n" in said and "the running daemon" in said, f"both obstacles are named: {said}")
        mirror.load([node])
        mirror.dmsetup("resume", "--noflush", "--nolockfs", nodes=[node])
        testbed.daemons[node].remove_option("--copy-on-access=off")
        restart_daemons(mirror, node)
        node.run(*preinst)
    for node in testbed.nodes:
        switch_daemons(testbed, BUILD, [node])
        mirror.content.progress_wait()
    mirror.finish()


@UPGRADE.case()
def keep_log_table_of_release(testbed):
    """An upgrade without the package finds the table running. It counts as lost, and its FLUSH fails, until the reload."""
    node = testbed.nodes[-1]
    start_release(testbed, testbed.nodes)
    testbed.allow(REFUSED_IO)
    mirror = ExternalMirror(testbed, keep_log=True).start_synced()
    mirror.content.write(2, node)
    switch_daemons(testbed, BUILD, [node])
    for region in 2, 3:
        expect_rejected(mirror, mirror.content.start_write(region, node))
    reason_wait(mirror, node, "state-lost")
    expect_equal("dirty regions", mirror.dirty_regions(), set(range(mirror.table.regions)))
    mirror.content.write(4, testbed.node)
    mirror.reload(keep_log=False)
    switch_daemons(testbed, BUILD, testbed.nodes[:-1])
    mirror.content.write(3, node)
    mirror.finish()
