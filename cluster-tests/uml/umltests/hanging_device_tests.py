# SPDX-License-Identifier: GPL-2.0-or-later
"""A device that has nothing to do with any mirror, and never answers."""

from umlcluster.daemon import RUN_DIR
from umlcluster.external.expect import expect_equal
from umlcluster.guest import BUILD
from umlcluster.lab import test, wait_until
from umlcluster.single_node import single_node_mirror

CTL = f"{BUILD}/mirrorlogctl"
NAMED = "/dev/mapper/stuck does not answer"
READERS_MAX = 4  # daemon/port/disk/find.h
COMMAND_SECONDS = 90


def helpers(node):
    """How many mirrorlogctl processes have a thread in uninterruptible I/O."""
    lines = node.shell("cat /proc/[0-9]*/task/*/stat 2>/dev/null || true").splitlines()
    return sum("(mirrorlogctl) D " in line for line in lines)


def start_piped(node, words):
    """The shell ends only when the command has been reaped and nobody holds its pipe."""
    return node.start("sh", "-c", f'said=$({CTL} {words} 2>&1); status=$?; echo "$said"; exit $status')


def expect_success_and_name(commands):
    for command in commands:
        expect_equal(f"{command} names the device", NAMED in command.check(COMMAND_SECONDS), True)


@test
def unrelated_device_hangs(lab):
    """Commands that search the disks end and name a suspended device, few helpers stay behind, and a disk is re-added."""
    node, daemon, mirror = single_node_mirror(lab)
    mirror.activate(node)
    mirror.tell(node, "set", "data", "--re-add-after", "1s")
    node.shell("dmsetup create stuck --table '0 8192 zero' && dmsetup suspend stuck")

    spare = mirror.disk_device("spare")
    searches = ["scan"] * READERS_MAX + ["spare list", f"examine {mirror.disk_device('leg0')}"]
    expect_success_and_name([start_piped(node, words) for words in [*searches, f"create other --leg {spare} --leg missing"]])
    expect_equal("helpers that stay behind", helpers(node), READERS_MAX)

    mirror.disk_break(node, "leg1")
    node.run("dd", "if=/dev/urandom", f"of={mirror.device}", "bs=64K", "count=1", "oflag=direct")
    mirror.status_wait(daemon, "leg 1 is out", lambda status: status["state"] == "degraded")
    mirror.disk_mend(node, "leg1")
    # A helper of `create` that still held the disk would make this fail.
    expect_success_and_name([start_piped(node, "destroy other")])
    mirror.good_wait(daemon)
    children = f"pgrep -x -P $(cat {RUN_DIR}.pid) mirrorlogctl || true"
    wait_until("the daemon has reaped mirrorlogctl", lambda: not node.shell(children))
    expect_equal("helpers that stay behind", helpers(node), READERS_MAX)

    node.run("dmsetup", "resume", "stuck")
    wait_until("the helpers have ended", lambda: helpers(node) == 0)
    expect_equal("scan names a device that answers", NAMED in mirror.tell(node, "scan"), False)
    mirror.deactivate(node)
    expect_equal("regions that differ", mirror.differing_regions(), set())
