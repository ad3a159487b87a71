# SPDX-License-Identifier: GPL-2.0-or-later
"""The units of the package, from the first boot to the purge."""

import pathlib

from umlcluster.external.expect import expect, expect_equal
from umlcluster.lab import test, wait_until

from .busy import MultipathMirror
from .cluster import QemuLab
from .node import BOOT_SECONDS, QemuNode

# The image has no persistent journal and no timers. The hook delivers in the background, as mailers do.
PREPARE = r"""
mkdir -p /var/log/journal
systemctl unmask systemd-journal-flush.service
journalctl --flush
systemctl mask corosync dlm
printf '#!/bin/sh\n(sleep 3; echo "$2" >>/run/share/messages) &\n' >/usr/local/bin/hook
chmod +x /usr/local/bin/hook
printf '%s\n' MIRRORLOGD_OPTIONS=--cluster=none MIRRORLOGD_NOTIFY_HOOK=/usr/local/bin/hook >>/etc/default/mirrorlogd
test -L /etc/systemd/system/timers.target.wants/mirrorlog-notify.timer
systemctl add-wants multi-user.target mirrorlog-notify.timer
systemctl is-active blk-availability.service
systemctl enable --now mirrorlog@data
"""
VOLUME = """
vgcreate --physicalextentsize 1m --setautoactivation n group /dev/mapper/data
lvcreate --yes --size 8m --name volume group
mkfs.ext4 -q /dev/group/volume
mount /dev/group/volume /mnt
"""


def reboot_quietly(node: QemuNode) -> None:
    node.start("systemctl", "reboot")
    wait_until("the node has shut down", lambda: not node.alive(), BOOT_SECONDS)
    node.kill()
    node.boot()
    node.boot_wait()
    last_boot = node.run("journalctl", "--boot=-1")
    node.file_put("last-boot.log", last_boot)
    expect("Stopped mirrorlogd.service" in last_boot, "the journal has the shutdown")
    expect("ordering cycle" not in last_boot, "the units can be ordered")
    node.run("mirrorlogctl", "check", "data")


def alarms(node: QemuNode) -> str:
    return str(node.run("journalctl", "--quiet", "--priority=warning", "--unit=mirrorlog*"))


@test
def quiet_reboot(lab: QemuLab) -> None:
    """Boots and reboots raise no alarm. The timer reports a daemon that has ended, and a purge leaves nothing enabled."""
    cluster = lab.cluster(node_count=1, corosync=False)
    node = cluster.nodes[0]
    messages = pathlib.Path(node.share, "messages")
    messages.touch()
    MultipathMirror(cluster).create(node, "--assume-clean")
    node.shell(PREPARE + VOLUME)
    reboot_quietly(node)
    node.shell("wipefs --all /dev/mapper/data; mkfs.ext4 -q /dev/mapper/data; mount /dev/mapper/data /mnt")
    reboot_quietly(node)
    node.shell("mirrorlog-notify --check; systemctl start mirrorlog-notify; systemctl start mirrorlog-notify")
    node.shell("mirrorlogctl set data --start-after 60s; mirrorlogctl check-setup >&2", seconds=BOOT_SECONDS)
    logged = alarms(node)

    node.run("systemctl", "stop", "mirrorlogd")
    wait_until("the timer reports the daemon", lambda: "CRITICAL: mirrorlogd does not run" in messages.read_text("utf-8"),
               BOOT_SECONDS)
    others = messages.read_text("utf-8").splitlines()[:-1]
    expect("Starting" not in node.run("journalctl", "--unit=mirrorlog-notify.service"), "a run leaves no line in the journal")
    node.shell("systemctl enable --now mirrorlogd; systemctl stop mirrorlog@data; dpkg --purge mirrorlogd")
    expect_equal("files after the purge", node.shell("find /etc /var/lib -name 'mirrorlog*'"), "")
    expect_equal("alarms, and other messages", (logged, others), ("", []))
