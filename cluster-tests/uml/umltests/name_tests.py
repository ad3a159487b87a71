# SPDX-License-Identifier: GPL-2.0-or-later
"""Names and UUIDs of mirrors, and rename."""

import json
import os
import shutil

from umlcluster.daemon import Daemon
from umlcluster.external.expect import expect_equal
from umlcluster.guest import BUILD
from umlcluster.lab import test
from umlcluster.mirror import Mirror
from umlcluster.mixed import RELEASE_0_2, RELEASE_0_3, RELEASE_0_4
from umlcluster.release import build_release
from umlcluster.single_node import single_node_mirror

CTL = f"{BUILD}/mirrorlogctl"
RELEASES = (RELEASE_0_2, RELEASE_0_3, RELEASE_0_4)  # the last one converts the mirror
FILL = "dd if=/dev/urandom of=/dev/mapper/data bs=1M count=1 iflag=fullblock oflag=direct conv=fsync"


def checksum(node, name):
    return node.shell(f"set -o pipefail; dd if=/dev/mapper/{name} bs=1M count=1 iflag=direct status=none | cksum")


def refusal(node, *words):
    command = node.start(CTL, *words)
    expect_equal(f"the exit status of {command}", command.wait(90), 1)
    return command.stderr()


def expect_in(part, text):
    expect_equal(f"{part!r} is in {text!r}", part in text, True)


def lone_mirror(lab):
    """An active mirror `data`. /run/foreign has the metadata of leg 0 of an earlier mirror with that name."""
    node, daemon, mirror = single_node_mirror(lab)
    leg0, leg1 = mirror.disk_device("leg0"), mirror.disk_device("leg1")
    node.shell(f"dd if={leg0} of=/run/foreign bs=1M count=1 iflag=direct")
    mirror.tell(node, "create", "data", "--leg", leg0, "--leg", leg1, "--assume-clean", "--wipe")
    mirror.activate(node)
    node.shell(FILL)
    return node, daemon, mirror


@test
def foreign_mirror_of_one_name(lab):
    """A mirror works beside a foreign disk with its name; paths and UUIDs name it; and both mirrors can be renamed."""
    node, daemon, mirror = lone_mirror(lab)
    written, own = checksum(node, "data"), daemon.mirror_status("data")["uuid"]
    leg1, spare = mirror.disk_device("leg1"), mirror.disk_device("spare")
    node.shell("ln -s /dev/mapper/data /run/link")
    for word in "/dev/mapper/data", "/run/link", own:
        expect_in("OK", mirror.tell(node, "check", word))

    node.shell(f"dd if=/run/foreign of={spare} bs=1M oflag=direct")
    foreign = json.loads(mirror.tell(node, "examine", spare, "--json"))["mirror"]["uuid"]
    daemon.kill()
    daemon.start()
    daemon.ready_wait()
    mirror.good_wait(daemon)
    for repair in ("re-add", "data", "1"), ("replace", own, "1", leg1, "--wipe"):
        mirror.tell(node, "fail", "/run/link", "1")
        mirror.tell(node, *repair)
        mirror.good_wait(daemon)
    expect_in("is active on this node", refusal(node, "rename", "/dev/mapper/data", "other", "--assume-inactive"))
    expect_in(f"rename {foreign} NEWNAME", refusal(node, "activate", foreign, "--degraded"))

    mirror.tell(node, "deactivate", own)
    said = refusal(node, "activate", "data")
    expect_in(foreign, said)
    mirror.tell(node, *said.split("mirrorlogctl ")[-1].split())
    expect_equal("the data after the advice", checksum(node, "data"), written)

    renamed = node.start(CTL, "rename", foreign, "disk-leg0")
    renamed.check(90)
    expect_in("another device-mapper device called disk-leg0", renamed.stderr())
    mirror.deactivate(node)
    mirror.tell(node, "activate", "/dev/mapper/data")
    mirror.deactivate(node)
    mirror.tell(node, "destroy", foreign)
    said = node.shell(f"{CTL} create disk-spare --leg {spare} --leg missing --wipe 2>&1")
    expect_in("another device-mapper device called disk-spare", said)

    # Either name works if the power fails between the two disks.
    node.shell(f"dd if={leg1} of=/run/before bs=256K count=1 iflag=direct")
    mirror.tell(node, "rename", "data", "other")
    node.shell(f"dd if=/run/before of={leg1} bs=256K oflag=direct")
    mirror.tell(node, "activate", "other")
    mirror.tell(node, "wait", "other")
    expect_equal("the data under the new name", checksum(node, "other"), written)
    mirror.tell(node, "deactivate", "other")
    expect_in("no disk of this node belongs", refusal(node, "activate", "data"))


@test
def release_opens_renamed(lab):
    """Earlier releases activate a renamed mirror with both legs, and no longer know its previous name."""
    directories = {commit: lab.directory("release") for commit in RELEASES}
    for commit, directory in directories.items():
        build_release(commit, directory)
    # No daemon of this release runs, because it would convert the mirror.
    mirror = Mirror(lab.cluster(1, corosync=False, leg_mib=16))
    node, previous = mirror.cluster.nodes[0], "data"
    mirror.create(node, "--assume-clean")
    node.shell("dd if=/dev/urandom of=/run/data bs=1M count=1 iflag=fullblock")
    for disk in "leg0", "leg1":
        node.run("dd", "if=/run/data", f"of={mirror.disk_device(disk)}", "bs=1M", "oflag=direct,seek_bytes",
                 f"seek={mirror.label.data_offset_bytes}")  # fmt: skip
    written = node.shell("cksum </run/data")
    for commit, directory in directories.items():
        name = f"for-{commit[:7]}"
        shutil.copytree(directory, os.path.join(mirror.cluster.work_dir, "programs", commit))
        mirror.tell(node, "rename", previous, name)
        daemon = Daemon(node, cluster_kind="none", fencing="none")
        daemon.program = f"{commit}/mirrorlogd"
        daemon.start()
        daemon.ready_wait()
        refusal(node, "activate", previous)
        node.run(f"{BUILD}/{commit}/mirrorlogctl", "activate", name)
        expect_equal("the legs", [leg["state"] for leg in daemon.mirror_status(name)["legs"]], ["good", "good"])
        expect_equal("the data", checksum(node, name), written)
        mirror.tell(node, "deactivate", daemon.mirror_status(name)["uuid"])
        daemon.stop()
        previous = name
