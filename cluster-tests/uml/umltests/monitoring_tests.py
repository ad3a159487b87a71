# SPDX-License-Identifier: GPL-2.0-or-later
"""Faults that monitoring must report for as long as they last, and no longer."""

import json
import signal

from umlcluster.alerts import expect_alerts, expect_no_alerts
from umlcluster.daemon import Daemon
from umlcluster.external.expect import expect_equal
from umlcluster.lab import test, wait_until
from umlcluster.load import PROGRESS_SECONDS
from umlcluster.mirror import Mirror
from umlcluster.outage import CHECK_CRITICAL, CHECK_OK, CHECK_WARNING, CTL, expect_check, expect_metrics

from .cache_tests import expect_flushes

FAILED = 'failed{mirror="data"}'
RETURNED = 'leg_returned{mirror="data",leg="1"}'
REMOVE_ALL = "dmsetup remove data data:route data:read data:flush data:logged data-leg0 data-leg1"
CHANGES = {
    "dmsetup remove data": "data was removed",
    "dmsetup remove data data:read": "data was removed",
    REMOVE_ALL: "data was removed",
    "dmsetup rename data other": "data was renamed",
    "dmsetup rename data:logged other": "data:logged was renamed",
    "dmsetup rename data-leg1 other": "data-leg1 was renamed",
    "dmsetup wipe_table data": "data has a table",
    "dmsetup wipe_table data:read": "data:read has a table",
    "dmsetup wipe_table data:logged": "data:logged has a table",
    "dmsetup wipe_table data:flush": "data:flush has a table",
    "dmsetup wipe_table data-leg1": "data-leg1 has a table",
    "rm /dev/mapper/data": "data is missing in /dev/mapper (/dev/mapper/data: ENOENT; expected block device",
    "ln -sfn data-leg0 /dev/mapper/data": "leads to another device (/dev/mapper/data -> data-leg0: block device",
}


def lone_mirror(lab):
    cluster = lab.cluster(1, corosync=False, leg_mib=16)
    (node,) = cluster.nodes
    daemon = Daemon(node, cluster_kind="none", fencing="none")
    daemon.start()
    daemon.ready_wait()
    mirror = Mirror(cluster)
    mirror.create(node, "--assume-clean")
    mirror.activate(node)
    return node, daemon, mirror


def expect_failure(node, phrase, *words):
    command = node.start(CTL, *words)
    expect_equal(f"the status of {words}", command.wait(PROGRESS_SECONDS), 1)
    expect_equal(f"{phrase!r} in {command.stderr()!r}", phrase in command.stderr(), True)
    return command.stdout()


def own_devices(node):
    return sorted(name for name in node.run("dmsetup", "info", "-c", "--noheadings", "-o", "name").split()
                  if not name.startswith("disk-"))  # fmt: skip


@test
def devices_are_changed(lab):
    """Another program removes, renames and replaces devices. That is reported, and activate and deactivate work."""
    node, daemon, mirror = lone_mirror(lab)
    devices = own_devices(node)

    def expect_serving():
        expect_check(node, CHECK_OK)
        expect_flushes(node, "data")
        expect_equal("the devices", own_devices(node), devices)
        node.shell(f"dd if=/dev/urandom of=/run/block bs=4k count=1 status=none && dd if=/run/block of={mirror.device} "
                   f"oflag=direct conv=nocreat,fsync status=none && dd if={mirror.device} bs=4k count=1 iflag=direct status=none "
                   "| cmp - /run/block")  # fmt: skip
        expect_equal("regions that differ", mirror.differing_regions(), set())

    for change, phrase in CHANGES.items():
        node.shell(change)
        expect_check(node, CHECK_CRITICAL, phrase, "Next: mirrorlogctl activate data")
        expect_metrics(node, {FAILED: 1})
        mirror.activate(node)
        expect_serving()
        expect_equal(f"{phrase!r} in the log", phrase in daemon.log(), True)
        node.shell(change)
        mirror.deactivate(node)
        expect_equal(f"the devices after `{change}` and deactivate", own_devices(node), [])
        mirror.activate(node)

    # Without a status request in between.
    node.shell(f"dmsetup remove data && {CTL} activate data && test -b {mirror.device}")

    for change in ("dmsetup remove data", "dmsetup rename data other", "dmsetup wipe_table data"):
        daemon.stop()
        node.shell(change)
        daemon.start()
        daemon.ready_wait()
        mirror.activate(node)
        mirror.good_wait(daemon)
        expect_equal("the mirrors", [each["name"] for each in daemon.status()["mirrors"]], ["data"])
        expect_serving()

    # A foreign device has the name. It stays as it is, and does not block a leg change or a restart.
    node.shell("dmsetup remove data && dmsetup create data --table '0 8 zero'")
    expect_failure(node, "does not belong", "activate", "data")
    mirror.tell(node, "fail", "data", "1")
    daemon.stop()
    daemon.start()
    daemon.ready_wait()
    expect_failure(node, "does not belong", "activate", "data")
    expect_check(node, CHECK_CRITICAL, "does not belong", "rename or remove")
    mirror.deactivate(node)
    expect_equal("the foreign table", node.run("dmsetup", "table", "data").split(), ["0", "8", "zero"])
    expect_equal("the devices", own_devices(node), ["data"])


@test
def findings_and_restart(lab):
    """Verify reports a block that neither leg can read, and a difference until its repair. A reload does not cost a rebuild."""
    node, daemon, mirror = lone_mirror(lab)
    bad, different = mirror.free_block(3), mirror.free_block(9)
    node.shell(f"echo x | dd of={mirror.disk_device('leg1')} bs=4k seek={mirror.disk_block(different)} conv=sync oflag=direct")
    for disk in ("leg0", "leg1"):
        mirror.disk_spoil(node, disk, mirror.disk_block(bad))
    report = json.loads(expect_failure(node, "neither leg can read", "verify", "--all", "--older-than", "1d", "--list", "--json"))
    region_bytes = mirror.label.region_bytes
    for key, region in (("unreadable_ranges", 3), ("ranges", 9)):
        expect_equal(key, report[key], [{"offset_bytes": region * region_bytes, "length_bytes": region_bytes}])
    expect_equal("the block in the text", f"offset {bad * 4096}; a repair keeps leg 0" in report["text"], True)
    expect_check(node, CHECK_WARNING, "neither leg in 1 region", f"seek={bad} ")
    expect_alerts(node, "Mismatch", "Unreadable")

    node.shell(daemon.mirror_status("data")["help"].split(": ")[-1])
    mirror.tell(node, "verify", "data", "--repair")
    mirror.good_wait(daemon)
    expect_check(node, CHECK_OK)
    counts = ("mismatched_regions", "unreadable_regions", "last_verify_different_regions")
    expect_metrics(node, {f'{name}{{mirror="data"}}': 0 for name in counts})
    expect_no_alerts(node)

    starts = daemon.log().count("started")
    daemon.signal(signal.SIGHUP)
    wait_until("the daemon starts again", lambda: daemon.log().count("started") > starts)
    daemon.ready_wait()
    mirror.activate(node)
    mirror.tell(node, "fail", "data", "1")
    mirror.tell(node, "re-add", "data", "1")
    copied = mirror.good_wait(daemon)["copied_bytes"]
    expect_equal(f"a short resync: {copied} bytes", copied <= 4 * region_bytes, True)
    mirror.deactivate(node)


@test
def severity_follows_redundancy(lab):
    """A move, a lost disk, its return, a missing daemon and standby, as `check`, the status and the alerts report them."""
    node, daemon, mirror = lone_mirror(lab)

    def check_data(status, phrase):
        command = node.start(CTL, "check", "data")
        expect_equal(f"the status of {command}", command.wait(PROGRESS_SECONDS), status)
        expect_equal(f"{phrase!r} in {command.stdout()!r}", phrase in command.stdout(), True)

    mirror.tell(node, "copy", "rate", "1M")
    mirror.tell(node, "replace", "data", "1", mirror.disk_device("spare"))
    expect_equal("the legs", [leg["state"] for leg in daemon.mirror_status("data")["legs"]], ["good", "good", "building"])
    expect_alerts(node)
    mirror.tell(node, "copy", "rate", "0")
    while_moving = f"until {CTL} wait data --timeout 0; do {CTL} check data || exit; done"
    node.start("sh", "-c", while_moving).check(PROGRESS_SECONDS)

    mirror.disk_break(node, "spare")
    mirror.status_wait(daemon, "the leg is out", lambda status: status["state"] == "degraded")
    check_data(CHECK_WARNING, "data degraded, no redundancy")
    expect_alerts(node, "RedundancyLost", "LegDown:1")
    disk = mirror.disk_device("spare")
    expect_metrics(node, {f'leg_info{{mirror="data",leg="1",device="{disk}",wwid=""}}': 1, RETURNED: 0})
    mirror.disk_mend(node, "spare")
    mirror.status_wait(daemon, "the disk is back", lambda status: status["legs"][1].get("returned_as") == disk)
    check_data(CHECK_WARNING, f"readable again on this node, as {disk}")
    expect_metrics(node, {RETURNED: 1})
    mirror.tell(node, "re-add", "data", "1")
    mirror.good_wait(daemon)
    check_data(CHECK_OK, "OK")

    daemon.stop()
    expect_check(node, CHECK_CRITICAL, "a mirror is active")
    expect_alerts(node, "DaemonDown")
    daemon.start()
    daemon.ready_wait()
    mirror.activate(node)
    mirror.deactivate(node)
    check_data(CHECK_CRITICAL, "data is not active")
    daemon.stop()
    expect_check(node, CHECK_OK, "is stopped")
    check_data(CHECK_WARNING, "is stopped")
    expect_alerts(node)
    daemon.start()
    daemon.ready_wait()
