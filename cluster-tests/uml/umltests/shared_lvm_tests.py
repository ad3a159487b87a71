# SPDX-License-Identifier: GPL-2.0-or-later
"""The lvmlockd recipe of mirrorlog(7). Direct I/O takes the place of a guest."""

import pathlib

from umlcluster import checks, recipe
from umlcluster.checks import CheckError, expect
from umlcluster.cluster import on_each
from umlcluster.final_check import expect_sound_setup
from umlcluster.lab import Lab, needs, test, wait_until
from umlcluster.node import Node
from umlcluster.pacemaker import CHANGE_SECONDS, STORAGE, Managed

VOLUME = "/dev/mapper/vms-guest"
CHUNK_BYTES = 1 << 20
# The nodes have no udev. There is no filter, so LVM also scans the legs and the mirror's internal devices.
LVM_CONF = """
mkdir -p /etc/lvm /run/lvm
echo 'activation { udev_sync = 0 udev_rules = 0 monitoring = 0 }' >/etc/lvm/lvm.conf
"""


class LvmHosts(Managed):
    monitor_slowness = 6

    def disks_attach(self, node: Node) -> None:
        super().disks_attach(node)
        node.make_etc_writable()
        node.shell(LVM_CONF)


class Guest:
    """Appends random data to the volume, and remembers it."""

    def __init__(self, lab: Lab) -> None:
        self._chance = lab.chance
        self._data = b""

    def write(self, node: Node) -> None:
        chunk = self._chance.randbytes(CHUNK_BYTES)
        pathlib.Path(node.share, name := f"chunk-{len(self._data)}").write_bytes(chunk)
        type_in(node, f"dd if=/run/share/{name} of={VOLUME} bs=64k seek={len(self._data)} "
                      "oflag=direct,seek_bytes conv=nocreat,fsync")
        self._data += chunk

    def check(self, node: Node) -> None:
        type_in(node, f"dd if={VOLUME} of=/run/share/volume bs={len(self._data)} count=1 iflag=direct")
        expect(f"{node.name} reads all that was written", pathlib.Path(node.share, "volume").read_bytes() == self._data, True)


def type_in(node: Node, *lines: str) -> None:
    node.shell("\n".join(lines), seconds=CHANGE_SECONDS)


def expect_refused(node: Node, line: str, words: str) -> None:
    command = node.start("sh", "-c", line)
    if command.wait(CHANGE_SECONDS) == 0 or words not in command.stderr():
        raise CheckError(f"{command} is not refused with `{words}`: {command.stderr()}")


@test
@needs("lvm2-lockd")
def lvmlockd_recipe(lab: Lab) -> None:
    """A logical volume passes to another node with all its data, although the source disk fails during the handover."""
    _, resource, create, join, (share,), (release, take), leave = recipe.commands("VIRTUAL MACHINES ON SHARED LVM")
    hosts, guest = LvmHosts(lab, writer=False), Guest(lab)
    mirror, (old, new, _) = hosts.mirror, hosts.nodes
    hosts.apply(*resource)
    hosts.running_wait(hosts.nodes, (*STORAGE, "lvmlockd"))
    hosts.good_wait()
    type_in(old, *create)
    on_each(lambda node: type_in(node, *join), hosts.nodes)
    expect_sound_setup(hosts)
    guest.write(old)
    expect_refused(new, share, "locked by other host")

    type_in(old, share)
    type_in(new, share)
    on_each(lambda node: mirror.disk_break(node, "leg0"), hosts.nodes)
    guest.write(old)
    wait_until("leg 0 is out", lambda: mirror.good_disks() == ["leg1"], CHANGE_SECONDS)
    guest.check(new)
    type_in(old, release)
    type_in(new, take)
    expect_refused(old, share, "locked by other host")
    guest.write(new)

    on_each(lambda node: mirror.disk_mend(node, "leg0"), hosts.nodes)
    mirror.tell(new, "re-add", "data", "0")
    hosts.good_wait()
    guest.check(new)
    type_in(new, *leave)
    hosts.property("stop-all-resources", "true")
    hosts.running_wait(hosts.nodes, ())
    expect("fenced", hosts.switch.cuts, [])
    checks.check_legs_equal(mirror)
