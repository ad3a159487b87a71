# SPDX-License-Identifier: GPL-2.0-or-later
"""External tables beside earlier releases: their log devices, and their daemons as members."""

from umlcluster.daemon import RUN_DIR
from umlcluster.external.expect import expect, expect_equal
from umlcluster.external.mirror import LONG_PADDING_MIB, SLOW_REGIONS, THROTTLE, ExternalMirror
from umlcluster.guest import BUILD, SHARE
from umlcluster.lab import wait_until
from umlcluster.mixed import RELEASE_0_3, RELEASE_0_4, RELEASE_0_7
from umlcluster.release import build_release

from .restart_cases import restart_daemons
from .suites import RELEASE, UPGRADE

COMMIT = "9b1b5daa7378cc04ccde96357619a017c1dbabd8"
REGIONS = 128
WRITTEN = (0, 5, 77, 127)


@RELEASE.case()
def log_left_dirty_by_release(testbed):
    """The node loses power while it writes under the release. After the reboot exactly the dirty regions are copied."""
    node = testbed.node
    build_release(COMMIT, node.share)
    testbed.daemons[node].stop()
    node.shell(f"rm -r {RUN_DIR}")
    release = node.start("/run/share/mirrorlogd", "-D", "--cluster=none")
    wait_until("the release serves", lambda: node.start("/run/share/mirrorlogctl", "status").wait(90) == 0)
    mirror = ExternalMirror(testbed, regions=REGIONS).start_synced()
    mirror.clean_wait()
    writes = mirror.start_torn_writes(node, *WRITTEN)
    expect(release.status() is None, "the release served the mirror")
    testbed.cluster.power_cut()
    expect_equal("regions that differ", mirror.differing_regions(), set(WRITTEN))
    expect_equal("dirty regions", mirror.dirty_regions(), set(WRITTEN))
    for write in writes:
        mirror.content.accept(write)
    testbed.reboot(node)
    mirror.expect_resync_of(WRITTEN)
    expect_equal("dirty regions after the resync", mirror.dirty_regions(), set())


@UPGRADE.case("0.3", "0.4", "0.7")
def daemons_go_back_and_forth(testbed, release):
    """Under load and during a resync, each daemon is replaced by the release, and then by this build again.

    Releases before 0.5 cannot take over a table that copies on access."""
    for node in testbed.nodes:
        build_release({"0.3": RELEASE_0_3, "0.4": RELEASE_0_4, "0.7": RELEASE_0_7}[release], node.share)
    is_throttled = release != "0.7"
    if is_throttled:
        for node, daemon in testbed.daemons.items():
            daemon.stop()
            daemon.add_option(THROTTLE)
            testbed.start_daemons(node)
            daemon.remove_option(THROTTLE)
    mirror = ExternalMirror(testbed, regions=SLOW_REGIONS).start_resyncing(0 if is_throttled else LONG_PADDING_MIB)
    for directory in SHARE, BUILD:
        for node in testbed.nodes:
            testbed.daemons[node].directory = directory
            restart_daemons(mirror, node)
            expect_equal("the running daemon", node.shell(f"readlink /proc/$(cat {RUN_DIR}.pid)/exe"), f"{directory}/mirrorlogd\n")
        mirror.speed_up()
    mirror.finish()
