# SPDX-License-Identifier: GPL-2.0-or-later
"""The daemon finds a table among devices with unusual names, and does not keep the mirror open."""

from umlcluster.external.mirror import SLOW_REGIONS, ExternalMirror

from .restart_cases import restart_daemons
from .suites import FAULTS

ODD_NAME = 'a "name" with\\ $paces'


@FAULTS.case()
def unusual_name_and_uuid(testbed):
    """libdevmapper rejects such a name by default. The UUID has a backslash, a quote and a control character."""
    dmsetup = ("dmsetup", "--manglename", "none")
    testbed.node.run(*dmsetup, "create", ODD_NAME, "--notable")
    mirror = ExternalMirror(testbed, uuid="clustered-core\\x20\"\033").start_busy()
    restart_daemons(mirror, testbed.node)
    testbed.node.run(*dmsetup, "remove", ODD_NAME)
    mirror.finish()


@FAULTS.case()
def suspended_mirror_can_be_removed_during_resync(testbed):
    """Each resume makes the daemon wake the kernel with a read, which must not stay behind in the suspended device."""
    mirror = ExternalMirror(testbed, regions=SLOW_REGIONS)
    mirror.legs[1].delay_writes(mirror.nodes, 20)
    mirror.create()
    for _ in range(5):
        mirror.suspend()
        mirror.resume()
    mirror.expect_resyncing()
    mirror.suspend()
    mirror.remove()


@FAULTS.case()
def status_follows_a_rename(testbed):
    """The status suggests dmsetup commands, so it must not keep a name that another device may get."""
    mirror = ExternalMirror(testbed).start_synced()
    testbed.node.run("dmsetup", "rename", mirror.name, "renamed")
    testbed.status_wait(testbed.node, r"\nrenamed +good")
    testbed.node.run("dmsetup", "rename", "renamed", mirror.name)
    mirror.finish()
