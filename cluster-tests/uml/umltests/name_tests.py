# SPDX-License-Identifier: GPL-2.0-or-later
"""Names and UUIDs of mirrors, and rename."""

import json

from umlcluster.daemon import daemons_start
from umlcluster.external.expect import expect_equal
from umlcluster.guest import BUILD
from umlcluster.lab import Lab, test
from umlcluster.mirror import Mirror
from umlcluster.node import Node
from umlcluster.single_node import single_node_mirror

CTL = f"{BUILD}/mirrorlogctl"
FILL = "dd if=/dev/urandom of=/dev/mapper/data bs=1M count=1 iflag=fullblock oflag=direct conv=fsync"


def checksum(node, name):
    return node.shell(f"set -o pipefail; dd if=/dev/mapper/{name} bs=1M count=1 iflag=direct status=none | cksum")


def refusal(node, *words):
    command = node.start(CTL, *words)
    expect_equal(f"the exit status of {command}", command.wait(90), 1)
    return command.stderr()


def expect_in(part, text):
    expect_equal(f"{part!r} is in {text!r}", part in text, True)


def overwritten(node, legs):
    """Takes the superblocks off the disks of these --leg options. Unlike `destroy`, that leaves the node's records as they are."""
    for option in legs:
        node.shell(f"dd if=/dev/zero of={option.removeprefix('--leg=')} bs=1M count=1 oflag=direct")
    return legs


def lone_mirror(lab):
    """An active mirror `data`. /run/foreign has the metadata of leg 0 of an earlier mirror with that name."""
    node, daemon, mirror = single_node_mirror(lab)
    leg0, leg1 = mirror.disk_device("leg0"), mirror.disk_device("leg1")
    node.shell(f"dd if={leg0} of=/run/foreign bs=1M count=1 iflag=direct")
    mirror.tell(node, "create", "data", *overwritten(node, [f"--leg={leg0}", f"--leg={leg1}"]), "--assume-clean", "--wipe")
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
    mirror.activate(node)
    expect_equal("the data of the mirror that this node knows by that name", checksum(node, "data"), written)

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
def guest_mirror_of_one_name(lab: Lab) -> None:
    """A host whose own disks are late neither starts nor changes the mirror `data` of a guest, unless it is given the UUID."""
    cluster = lab.cluster(2, corosync=False, leg_mib=32)
    host, guest = cluster.nodes
    daemons, mirror = daemons_start(cluster, cluster_kind="none", fencing="none"), Mirror(cluster)
    daemon = daemons[host]

    def attach(node: Node, owner: str) -> list[str]:
        """Each owner has two LUNs, which are parts of the shared disks."""
        for disk in "leg0", "leg1":
            offset = 2048 if owner == "host" else 32768
            node.run("dmsetup", "create", f"{owner}-{disk}", "--table", f"0 24576 linear {cluster.disk_number(disk)} {offset}")
        return [f"--leg=/dev/mapper/{owner}-{disk}" for disk in ("leg0", "leg1")]

    def detach(owner: str) -> None:
        host.run("dmsetup", "remove", f"{owner}-leg0", f"{owner}-leg1")

    def use(node: Node, word: str = "data") -> str:
        mirror.tell(node, "activate", word)
        written = checksum(node, "data")
        mirror.deactivate(node)
        return written

    ids, sums = {}, {}
    for node, owner in (host, "host"), (guest, "guest"):
        mirror.tell(node, "create", "data", *attach(node, owner), "--assume-clean")
        mirror.activate(node)
        node.shell(FILL)
        ids[owner], sums[owner] = daemons[node].mirror_status("data")["uuid"], checksum(node, "data")
        mirror.deactivate(node)
    daemons[guest].stop()
    daemon.stop()
    detach("host")
    attach(host, "guest")
    daemon.start()
    daemon.ready_wait()

    for words in ("destroy",), ("rename", "other"), ("keep", "0"), ("erase", "1"), ("release", "0"), ("activate", "--degraded"), (
            "activate",):
        said = refusal(host, words[0], "data", *words[1:])
        expect_in(f"knows data as the mirror {ids['host']}, but sees only another one of that name: {ids['guest']}", said)
    expect_in(f"mirrorlogctl activate {ids['guest']}", said)
    expect_in(ids["host"], mirror.tell(host, "status"))
    expect_in("CRITICAL", host.shell(f"{CTL} check data || [ $? = 2 ]"))

    attach(host, "host")
    expect_equal("the data once the host's disks are there", use(host), sums["host"])
    detach("guest")
    expect_equal("the refusals", daemon.status()["refused"], [])

    detach("host")
    attach(host, "guest")
    expect_equal("the data by UUID", use(host, ids["guest"]), sums["guest"])
    expect_equal("the data by name from then on", use(host), sums["guest"])

    # Without a daemon, another mirror is created while the disks of that one are absent.
    daemon.stop()
    detach("guest")
    mirror.tell(host, "create", "data", *overwritten(host, attach(host, "host")), "--assume-clean", "--wipe")
    daemon.start()
    daemon.ready_wait()
    use(host)

    # The guest renames its mirror, which the host has used last, and creates another with the old name.
    detach("host")
    attach(host, "guest")
    use(host, ids["guest"])
    mirror.tell(guest, "rename", "data", "other", "--assume-inactive")
    mirror.tell(guest, "create", "data", *overwritten(guest, attach(guest, "host")), "--assume-clean", "--wipe")
    attach(host, "host")
    use(host)
