# SPDX-License-Identifier: GPL-2.0-or-later
"""Hosts with the package, a mailer and a file system by the guide. After a boot, systemd starts everything."""

import os
import pathlib
import re
import xml.etree.ElementTree as ElementTree

from .. import debian, recipe
from ..cluster import FOUR_DISKS, Cluster, on_each
from ..hosts import HostCluster, systemd_wait
from ..lab import Lab
from ..node import Node
from ..pacemaker import CHANGE_SECONDS, FIRST_PROPERTIES, Managed
from ..sandbox import command_run

DISKS = {"data": ("leg0", "leg1"), "logs": ("spare", "spare2")}
LEG_MIB = 320  # XFS needs 300
SECOND_NAMES = {"data": "logs", "storage": "storage2", "files": "files2", "service": "service2"}

# It runs before systemd. /run/share/disks has the tables of the disks, and `first-boot` what the guide does on each node.
BOOT = """
ln -sfn /proc/self/fd /dev/fd
DM_DISABLE_UDEV=1 bash -e /run/share/disks
mkdir -p /dev/disk/by-id
for pair in A:leg0 B:leg1 D:spare E:spare2; do ln -s ../../mapper/disk-${pair#*:} /dev/disk/by-id/wwn-${pair%:*}; done
modprobe gfs2
mount -n -t tmpfs none /srv
printf '[Service]\\nNice=-15\\n' | install -D -m 644 /dev/fd/0 /run/systemd/system/pacemaker.service.d/nice.conf
# The nodes have a common address, so that only one mails a loss. A script in front of the mailer keeps the mail on the node.
printf '#!/bin/sh\\nexec /run/dma -i root\\n' >/run/sendmail
chmod +x /run/sendmail
cp -p "$(realpath /usr/sbin/sendmail)" /run/dma
mount -n --bind /run/sendmail /usr/sbin/sendmail
if $first; then
	echo MIRRORLOGD_MAILTO=ops@example.org >>/etc/default/mirrorlogd
	install -D -t /etc/corosync /run/share/corosync.conf
	install -o hacluster -g haclient -m 600 /run/share/first-cib.xml /var/lib/pacemaker/cib/cib.xml
	install -d -g mail -m 2775 /var/spool/dma /var/mail
	rm -rf /etc/dma
	: >/etc/aliases
	mkdir -p /etc/systemd/system/multi-user.target.wants
	ln -s /lib/systemd/system/{corosync.service,pacemaker.service,mirrorlog-notify.timer} /etc/systemd/system/multi-user.target.wants
	. /run/share/first-boot
fi
"""
# The host learns of each line when it has been flushed. The file does not exist while nothing is mounted.
WRITER = """
exec 3<> <(:)
while read -rt 1 -u 3 || :; do
	for name in data logs; do
		line=$EPOCHREALTIME
		[ -e /dev/mapper/$name ] || continue
		dd of=/srv/$name/$0 oflag=append conv=notrunc,nocreat,fsync status=none 2>/dev/null <<<"$line" &&
			echo "$line" >>/run/share/flushed-$name
	done
done
"""


class InstalledCluster(HostCluster):
    disk_names = FOUR_DISKS
    has_outsider = False

    def corosync_conf(self) -> str:
        text: str = super().corosync_conf().replace("to_stderr: yes", "to_stderr: no").replace("to_syslog: no", "to_syslog: yes")
        return text.replace("quorum {", "quorum {\n\ttwo_node: 1") if len(self.nodes) == 2 else text


def flushed_lines(node: Node, name: str) -> list[str]:
    """What WRITER has flushed on that node to the file system of that mirror."""
    path = pathlib.Path(node.share, f"flushed-{name}")
    return path.read_text(encoding="ascii").split() if path.exists() else []


def renamed(lines: list[str], name: str) -> list[str]:
    """The lines of a recipe, for the first mirror or the second."""
    if name == "data":
        return lines
    return [re.sub(rf"\b({'|'.join(SECOND_NAMES)})\b", lambda word: SECOND_NAMES[word[1]], line) for line in lines]


class Installation(Managed):
    slowness = monitor_slowness = 3
    cluster_arguments = {"kind": InstalledCluster}

    def __init__(self, lab: Lab, file_system: str, node_count: int) -> None:
        self.file_system, self.node_count = file_system, node_count
        self.mirrors: list[str] = []
        self.dead_disks: set[str] = set()
        self._scripts = ""
        super().__init__(lab, leg_mib=LEG_MIB, writer=False)

    def programs_install(self) -> None:
        super().programs_install()
        if not (package := self.lab.options.package):
            return
        layer, self._scripts = self.lab.directory("package"), self.lab.directory("scripts")
        os.makedirs(f"{layer}/usr/lib")
        os.symlink("usr/lib", f"{layer}/lib")
        command_run("bash", "-c", 'dpkg-deb --fsys-tarfile "$0" | tar -x --keep-directory-symlink -C "$1"', package, layer)
        command_run("dpkg-deb", "--control", package, self._scripts)
        debian.layer_add(layer)

    def cluster_start(self) -> Cluster:
        self.cluster = self.lab.cluster_unstarted(self.node_count, leg_mib=LEG_MIB, token_ms=5000, **self.cluster_arguments)
        self._mirror_prepare()
        cib = pathlib.Path(self.cluster.work_dir, "first-cib.xml")
        cib.write_text(command_run("cibadmin", "--empty"), encoding="utf-8")
        recipe.pcs_apply(cib, [FIRST_PROPERTIES])
        settings = [line for line in recipe.commands(recipe.XFS)[0] if not line.startswith(("apt ", "systemctl "))]
        for node in self.cluster.nodes:
            node.file_put(cib.name, cib.read_text(encoding="utf-8"))
            node.file_put("corosync.conf", self.cluster.corosync_conf())
            node.file_put("first-boot", "\n".join(settings) if self.file_system == recipe.XFS else "")
            node.file_put("boot", BOOT)
            self._disks_describe(node)
        self.cluster.start()
        return self.cluster

    def cluster_create(self) -> None:
        on_each(self.booted, self.nodes)

    def booted(self, node: Node) -> None:
        node.boot_wait()
        systemd_wait(node)
        self.monitor_start(node)
        node.start("bash", "-c", WRITER, node.name)

    # --- disks ---

    def _disks_describe(self, node: Node) -> None:
        tables = {disk: self.mirror.disk_table(disk, "everything" if disk in self.dead_disks else None) for disk in FOUR_DISKS}
        node.file_put("disks", "".join(f"dmsetup create disk-{disk} <<<'{table}'\n" for disk, table in tables.items()))

    def disk_set(self, disk: str, is_dead: bool) -> None:
        """For all nodes, also those that boot later."""
        (self.dead_disks.add if is_dead else self.dead_disks.discard)(disk)
        for node in self.nodes:
            self._disks_describe(node)
        on_each(lambda node: (self.mirror.disk_break if is_dead else self.mirror.disk_mend)(node, disk), self.alive)

    # --- the guide ---

    def type_in(self, node: Node, lines: list[str]) -> None:
        node.shell("\n".join(f"echo y | {line}" if line.startswith("mkfs") else line for line in lines), seconds=CHANGE_SECONDS)

    def stretch(self, operation: ElementTree.Element) -> None:
        """A failed start of a mirror is part of the test."""
        if not re.match(r"(data|logs)-start", operation.attrib["id"]):
            super().stretch(operation)

    def configure(self, writer: bool) -> None:
        node = self.nodes[0]
        self.type_in(node, [recipe.creation(self.file_system)])
        delay = [recipe.line("The cluster", "pcs stonith update")] if self.node_count == 2 else []
        storage = recipe.commands(self.file_system)[self.file_system == recipe.XFS]
        self.apply(*self.fencing_commands(), *delay, *storage)
        self._file_system_create(node, "data")

    def second_mirror_add(self, node: Node) -> None:
        create, resources = recipe.commands("A second mirror")
        if self.file_system == recipe.XFS:
            first = recipe.commands(recipe.XFS)[1]
            create = [line.replace(" --shared", "") for line in create]
            resources = renamed(first[first.index(recipe.line(recipe.XFS, "pcs resource create data")):], "logs")
        self.type_in(node, create)
        self.apply(*resources)
        self._file_system_create(node, "logs")

    def _file_system_create(self, node: Node, name: str) -> None:
        if self.file_system == recipe.XFS:
            create, mount = recipe.commands(recipe.XFS)[3:5]
            node = self.promoted_wait(name)
        else:
            create, mount = recipe.commands(recipe.GFS2)[2:]
        self.type_in(node, renamed([*create, recipe.line("Starting with a disk missing", "mirrorlogctl set")], name))
        self.apply(*renamed(mount, name))
        node.run("crm_resource", "--wait", seconds=CHANGE_SECONDS)
        self.mirrors.append(name)
        files = " ".join(f"/srv/{name}/{each.name}" for each in self.nodes)
        on_each(lambda each: each.shell(f"! mountpoint -q /srv/{name} || {{ touch {files}; sync -f /srv/{name}; }}"), self.alive)

    def package_reinstall(self, node: Node) -> None:
        """The files stay, because dpkg would need minutes. Without a package, this is the guide's alternative."""
        if not self._scripts:
            node.run("systemctl", "reload", "mirrorlogd")
        for script, action in (("prerm", "upgrade"), ("postinst", "configure")) if self._scripts else ():
            node.file_put(script, pathlib.Path(self._scripts, script).read_text(encoding="utf-8"))
            node.run("sh", f"/run/share/{script}", action, "0", env={"DPKG_MAINTSCRIPT_PACKAGE": "mirrorlogd"})
