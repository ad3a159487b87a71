# SPDX-License-Identifier: GPL-2.0-or-later
"""Nodes that are like installed hosts: systemd starts their services, and pcs configures the cluster through pcsd.

The recipes of mirrorlog(7) run here as they are written. Each pcs command takes many seconds."""

import os
import time

from . import recipe
from .cluster import COROSYNC_PRELOAD, Cluster, on_each
from .guest import INIT, SHARE
from .lab import wait_until
from .node import Node
from .pacemaker import CHANGE_SECONDS, DEFAULT_TIMEOUT, FIRST_PROPERTIES, Managed
from .sandbox import command_run
from .sites import PEER_WAIT

PCS_SECONDS = 900
MEMORY_MIB = 1024
PASSWORD = "secret"

# /etc and /var are layers in an image, which outlives the node's power. Only what a test enables is started.
SYSTEM = r"""
export PATH=/usr/sbin:/usr/bin
modprobe -a overlay ext4
modprobe softdog nowayout=0  # as in other kernels. pcs opens the watchdog to probe it
mkdir /run/state /run/units
mount -n -o loop,sync /run/share/state.img /run/state
[ -d /run/state/etc ] && first=false || first=true
for directory in etc var; do
	layer=/run/state/$directory
	mkdir -p $layer/upper $layer/work
	mount -n -t overlay none -o lowerdir=/$directory,upperdir=$layer/upper,workdir=$layer/work /$directory
done
mount -n -t tmpfs none /var/log
install -d -o hacluster -g haclient /var/log/{pacemaker,pcsd,corosync,cluster}
if $first; then
	rm -rf /etc/systemd/system/* /etc/rc?.d/* /etc/hosts /etc/hostname /etc/fstab /var/lib/mirrorlog*
	cp /run/machine-id /run/share/hosts /etc
	hostname >/etc/hostname
	find /etc/init.d -type f ! -name corosync-qdevice -delete
	echo DefaultTimeoutStartSec=600 >>/etc/systemd/system.conf
	echo DefaultEnvironment=DM_DISABLE_UDEV=1 MIRRORLOGD_CHECK_INVARIANTS=1 >>/etc/systemd/system.conf
fi
settings=/usr/lib/python3/dist-packages/pcs/settings.py
{ cat $settings; echo default_request_timeout = 600; } >/run/settings.py
mount -n --bind /run/settings.py $settings
# /dev/watchdog is the driver of user-mode Linux, which needs a program on the host.
ln -f /dev/watchdog1 /dev/watchdog
ln -sfn . /dev/misc
# pcs lists all units again and again, which would take a minute each time with those of the host.
cp /lib/systemd/system/{corosync*,pacemaker,pcsd*,sbd,mirrorlog*}.service /lib/systemd/system/mirrorlog-notify.timer /run/units
for target in sysinit basic network network-online multi-user shutdown remote-fs-pre; do
	printf '[Unit]\nDefaultDependencies=no\n' >/run/units/$target.target
done
mkdir /run/units/corosync{,-qdevice}.service.d
cp /run/share/preload.conf /run/units/corosync.service.d
printf '[Service]\nExecStartPre=+/bin/sh /run/share/peer-wait\n' >/run/units/corosync-qdevice.service.d/peer.conf
mount -n --bind /run/units /lib/systemd/system
mount -n -t tmpfs none /lib/systemd/system-generators
syslog.py /run/share/syslog &
export container=test
[ ! -e /run/share/boot ] || . /run/share/boot
exec /lib/systemd/systemd --system --unit=multi-user.target --log-target=kmsg --log-level=warning --show-status=no
"""


class HostCluster(Cluster):
    """The last node is no member of the cluster."""

    last_name = "arbiter"
    has_outsider = True

    def __init__(self, work_dir: str, node_count: int, leg_mib: int, build_dir: str, token_ms: int) -> None:
        super().__init__(work_dir, node_count, leg_mib, build_dir, memory_mib=MEMORY_MIB, token_ms=token_ms)

    def start(self) -> None:
        names = {node: node.name for node in self.nodes}
        if self.has_outsider:
            *self.members, self.outsider = self.nodes
            names[self.outsider] = self.last_name
        for node in self.nodes:
            command_run("mkfs.ext4", "-q", "-b", "4096", os.path.join(node.share, "state.img"), "96M")
            node.file_put("hosts", "127.0.0.1 localhost\n" + "".join(f"{other.address} {name}\n" for other, name in names.items()))
            node.file_put("preload.conf", f"[Service]\nEnvironment={COROSYNC_PRELOAD}\n")
            node.file_put("peer-wait", PEER_WAIT)
            node.file_put(os.path.relpath(INIT, SHARE), SYSTEM)
        super().start()
        on_each(systemd_wait, self.nodes)

    def corosync_start(self, *nodes: Node) -> None:
        """systemd does that."""

    def quorum_wait(self, nodes: list[Node] | None = None, seconds: float = 0) -> None:
        """Pacemaker does that."""


def systemd_wait(node: Node) -> None:
    wait_until(f"systemd runs on {node.name}", lambda: node.start("test", "-S", "/run/systemd/private").wait(CHANGE_SECONDS) == 0,
               CHANGE_SECONDS, poll_seconds=1)


def pcsd_install(node: Node) -> None:
    """What `apt install pcs` and `passwd hacluster` leave."""
    node.shell(f"echo hacluster:{PASSWORD} | chpasswd --crypt-method SHA512; systemctl enable --now pcsd", seconds=PCS_SECONDS)


class Administered(Managed):
    """A cluster that was set up as under `The cluster` in mirrorlog(7), with the test's power switch."""

    # The nodes have one processor, which pcs needs for minutes.
    think_ms = 500
    monitor_slowness = 6

    def type_in(self, *lines: str) -> None:
        """Runs commands of the manual, for as many nodes as there are. The answers to `pcs host auth` come from standard input."""
        for line in lines:
            if len(self.nodes) == 2:
                line = line.replace(" node3", "")
            begin = time.monotonic()
            answers = f"printf 'hacluster\\n{PASSWORD}\\n' | " if line.startswith("pcs host auth") else ""
            self.alive[0].shell(answers + line, seconds=PCS_SECONDS)
            print(f"    {time.monotonic() - begin:3.0f} s: {line}", flush=True)

    def cluster_create(self) -> None:
        on_each(self.disks_attach, self.nodes)
        on_each(pcsd_install, self.nodes)
        self.type_in(recipe.line("The cluster", "pcs host auth"), recipe.line("The cluster", "pcs cluster setup"))
        on_each(self.monitor_start, self.nodes)
        # The start of a fence device has no operation whose time-out apply() could stretch.
        default_seconds = int(DEFAULT_TIMEOUT.removesuffix("s")) * self.slowness
        self.apply(FIRST_PROPERTIES, f"pcs resource op defaults update timeout={default_seconds}s")

    def settled_wait(self) -> None:
        """Pacemaker has done all that it had planned, and the writers run."""
        self.alive[0].run("crm_resource", "--wait", seconds=PCS_SECONDS)
        self.running_wait(self.alive)
        self.load.progress_wait(self.alive)

    def fenced_by_switch(self) -> list[str]:
        return [name for _, name in self.switch.cuts]

    def pacemaker_start(self, *nodes: Node) -> None:
        on_each(systemd_wait, nodes)
        on_each(self.disks_attach, nodes)
        on_each(self.monitor_start, nodes)
