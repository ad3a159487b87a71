# SPDX-License-Identifier: GPL-2.0-or-later
"""The Debian and RPM packages on a node that systemd manages."""

import glob
import os
import re
import shutil
import time

from umlcluster.busy import DISK_BROKEN, Busy
from umlcluster.checks import CheckError, expect
from umlcluster.daemon import Daemon
from umlcluster.lab import Lab, test, wait_until
from umlcluster.load import WriterLoad
from umlcluster.mirror import Mirror
from umlcluster.release import PREVIOUS_COMMIT, PREVIOUS_VERSION, ROOT
from umlcluster.sandbox import command_run

from .leg_tests import leg_state_wait

PACKAGE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../contrib/package")
DPKG = ("dpkg", "--no-triggers")  # those of other packages only cost time
# Debian has no RPM database, and so none of the dependencies in it.
RPM = ("rpm", "--dbpath=/var/lib/rpm", "--nodeps", "--noplugins")
AGENT = "/usr/lib/ocf/resource.d/mirrorlog/daemon"
CIB_TOOL = "/usr/sbin/cibadmin"
SYSTEM_SECONDS = 100
COMMAND_SECONDS = 400  # dpkg reads the host's whole database, which takes over a minute in user-mode-linux

# The root of all nodes is the host's, and read-only: here it gets a layer in memory. systemd wants to be process 1.
PREPARE = """
modprobe -d /run/modules overlay
mount -t cgroup2 none /sys/fs/cgroup
mkdir -p /run/layers /run/units
mount -t tmpfs none /run/layers
"""
SYSTEM = r"""
set -e
for directory in usr etc var; do
	layer=/run/layers/$directory
	mkdir -p $layer/upper $layer/work
	mount -t overlay none -o lowerdir=/$directory,upperdir=$layer/upper,workdir=$layer/work /$directory
done
rm -f /usr/sbin/policy-rc.d # with which containers forbid packages to start services
# Nothing else is to start.
for target in test sysinit basic shutdown umount final multi-user remote-fs-pre; do
	printf '[Unit]\nDescription=%s\nDefaultDependencies=no\n' $target >/run/units/$target.target
done
echo DefaultEnvironment=MIRRORLOGD_CHECK_INVARIANTS=1 >>/etc/systemd/system.conf
echo 'MIRRORLOGD_OPTIONS=--cluster=none' >/etc/default/mirrorlogd
export container=test SYSTEMD_UNIT_PATH=/run/units:/lib/systemd/system
exec /lib/systemd/systemd --system --unit=test.target
"""


class Service(Daemon):
    """A daemon that systemd runs on a node."""

    def __init__(self, node):
        super().__init__(node)
        node.shell(PREPARE)
        node.file_put("system", SYSTEM)
        node.start("unshare", "--pid", "--fork", "--mount", "--mount-proc", "bash", "/run/share/system")
        self._system = wait_until("systemd runs", lambda: node.shell("pidof -s systemd || true").strip(), SYSTEM_SECONDS)
        wait_until("systemd is ready", lambda: self.start_in_system("systemctl", "is-system-running").wait(SYSTEM_SECONDS) == 0,
                   SYSTEM_SECONDS)  # fmt: skip

    def start_in_system(self, *argv):
        return self.node.start("nsenter", f"--target={self._system}", "--pid", "--mount", *argv)

    def run_in_system(self, *argv):
        return self.start_in_system(*argv).check(COMMAND_SECONDS)

    def systemctl(self, *words):
        return self.run_in_system("systemctl", *words, "mirrorlogd").strip()

    def state(self):
        return self.systemctl("show", "--property=ActiveState", "--value")

    def program_put(self, path, text):
        """Makes a program, where only this system sees it."""
        self.node.file_put("program", text)
        self.run_in_system("install", "/run/share/program", path)

    def keeps_package(self, why, command=("dpkg", "--remove")):
        removal = self.start_in_system(*command, "mirrorlogd")
        if removal.wait(COMMAND_SECONDS) == 0 or why not in removal.stderr():
            raise CheckError(f"the package was removed: {removal.stderr()}")

    def running_program(self):
        """The file that runs; `(deleted)` when another one has taken its place."""
        return self.run_in_system("readlink", f"/proc/{self.systemctl('show', '--property=MainPID', '--value')}/exe")

    def running(self):
        return self.status() is not None


class Packaged(Busy):
    """One node, where the package is installed, and a program that writes."""

    def __init__(self, lab):  # pylint: disable=super-init-not-called
        self.lab = lab
        self.alone = True
        self.allowed = "autofs4|kbrequest"  # what systemd misses in these kernels
        self.cluster = lab.cluster(1, corosync=False, leg_mib=32)
        self.nodes = self.cluster.nodes
        self.service = Service(self.nodes[0])
        self.daemons = {self.nodes[0]: self.service}
        self.install()
        self.service.systemctl("start")
        self.mirror = Mirror(self.cluster, shared=False)
        self.mirror.disks_scramble(lab.options.seed)
        self.mirror.create(self.nodes[0])
        self.mirror.activate(self.nodes[0])
        self.good_wait()
        self.load = WriterLoad(self.mirror, lab.chance)
        self.write(self.nodes[0])

    def install(self) -> None:
        packages_build(self.lab, self.nodes[0].share)
        # The options file exists already (SYSTEM), so dpkg would ask which one to keep.
        self.service.run_in_system(*DPKG, "--force-confold", "--install", "/run/share/old.deb")

    def replace(self, what, *command):
        """Runs a command that ends the daemon; another one follows, and writes hardly wait."""
        begin, before = time.time(), self.service.systemctl("show", "--property=ExecMainStartTimestampMonotonic")
        self.service.run_in_system(*command)
        self.in_time(what, begin)
        return before != self.service.systemctl("show", "--property=ExecMainStartTimestampMonotonic")


class RpmPackaged(Packaged):
    """The RPM package of the previous release is installed, and that of this tree is new.rpm."""

    def install(self) -> None:
        for name, commit in ("old", [PREVIOUS_COMMIT]), ("new", []):
            built = self.lab.directory("rpm")
            command_run(f"{ROOT}/tests/rpm/build", built, str(os.cpu_count()), "with", *commit)
            shutil.copy(f"{built}/mirrorlogd.rpm", f"{self.nodes[0].share}/{name}.rpm")
        self.service.run_in_system(*RPM, "--install", "/run/share/old.rpm")

    def version(self) -> object:
        return (self.service.status() or {}).get("version")


def packages_build(lab, directory):
    """Builds the package as old.deb, and a newer version of it as newer.deb."""
    built = lab.directory("package")
    old = lab.options.package
    if not old:
        command_run(PACKAGE, built)
        old = next(path for path in glob.glob(f"{built}/*.deb") if "dbgsym" not in path)
    command_run("dpkg-deb", "--raw-extract", old, f"{built}/newer")
    with open(f"{built}/newer/DEBIAN/control", "r+", encoding="utf-8") as file:
        text = re.sub(r"^(Version: .*)$", r"\1.1", file.read(), flags=re.MULTILINE)
        file.seek(0)
        file.write(text)
    command_run("dpkg-deb", "--build", f"{built}/newer", f"{directory}/newer.deb")
    command_run("cp", old, f"{directory}/old.deb")


def stop_while_disk_hangs(busy):
    """The daemon cannot end then. When Pacemaker has stopped it, systemd starts no other one."""
    node, service, (_, disk) = busy.nodes[0], busy.service, busy.mirror.source_and_other()
    busy.mirror.disk_hang(node, disk)
    if service.start_in_system("mirrorlogctl", "activate", "data").wait(SYSTEM_SECONDS) == 0:
        raise CheckError("a mirror was activated without a disk")
    service.run_in_system("env", "OCF_ROOT=/usr/lib/ocf", "OCF_RESOURCE_INSTANCE=test", AGENT, "stop")
    wait_until("systemd waits for the daemon no longer", lambda: service.state() != "deactivating", SYSTEM_SECONDS)
    if service.state() not in ("inactive", "failed"):
        raise CheckError(f"a daemon that was stopped is {service.state()}")
    busy.mirror.disk_mend(node, disk)


def external_table_create(busy):
    """Both legs and the log are on the spare disk; the log device is its first MiB, which is blank."""
    disk = busy.cluster.disk_number("spare")
    table = f"0 2048 mirror userspace 4 external-log clustered-disk {disk} 256 2 {disk} 2048 {disk} 4096 1 handle_errors"
    busy.nodes[0].run("dmsetup", "create", "external", "--table", table)


def external_table_keeps_daemon(busy):
    """It has survived the upgrade and the restarts, and neither the package nor the agent removes it or its daemon."""
    node, service = busy.nodes[0], busy.service
    service.keeps_package("The external table external is loaded")
    stop = service.start_in_system("env", "OCF_ROOT=/usr/lib/ocf", "OCF_RESOURCE_INSTANCE=test", AGENT, "stop")
    if stop.wait(SYSTEM_SECONDS) != 1 or "external table external" not in stop.stderr():
        raise CheckError(f"the agent's stop does not fail because of the external table: {stop.stderr()}")
    service.run_in_system("systemctl", "stop", "mirrorlogd-shutdown")
    node.run("dd", "if=/dev/urandom", "of=/dev/mapper/external", "bs=1M", "count=1", "oflag=direct", "conv=nocreat")
    service.run_in_system("mirrorlogctl", "check", "external")
    node.run("dmsetup", "remove", "--retry", "external")


def stopped_daemon_is_reported(busy: Packaged) -> None:
    """The only mirror is the second segment of an external table, as during a pvmove."""
    node, service, disk = busy.nodes[0], busy.service, busy.cluster.disk_number("spare")
    node.file_put("segments", f"0 2048 linear {disk} 6144\n"
                              f"2048 2048 mirror userspace 4 moved clustered-core 256 nosync 2 {disk} 2048 {disk} 4096\n")
    node.run("dmsetup", "create", "segments", "/run/share/segments")
    service.run_in_system("systemctl", "stop", "mirrorlog-notify.timer", "mirrorlog-notify", "mirrorlogd")
    service.run_in_system("sh", "-c", "echo MIRRORLOGD_NOTIFY_HOOK=/bin/echo >>/etc/default/mirrorlogd")
    said = service.run_in_system("/usr/sbin/mirrorlog-notify")
    service.systemctl("start")
    wait_until("the daemon answers", service.running, SYSTEM_SECONDS)
    node.run("dmsetup", "remove", "--retry", "segments")
    if "CRITICAL: mirrorlogd does not run" not in said:
        raise CheckError(f"the notifier does not report the daemon: {said}")


@test
def package(lab):
    """The package is upgraded, and its daemon restarted and killed, while a program writes; it stays as long as the mirror."""
    busy = Packaged(lab)
    service = busy.service
    external_table_create(busy)
    busy.replace("upgraded", *DPKG, "--install", "/run/share/newer.deb")
    wait_until("the new program runs", lambda: "deleted" not in service.running_program())
    busy.replace("restarted", "systemctl", "restart", "mirrorlogd")
    if not busy.replace("killed", "systemctl", "kill", "--signal=KILL", "mirrorlogd"):
        raise CheckError("systemd has started no other daemon")
    service.keeps_package("The mirror data is active")
    busy.load.progress_wait(busy.nodes)
    busy.end()
    external_table_keeps_daemon(busy)
    stopped_daemon_is_reported(busy)
    stop_while_disk_hangs(busy)
    service.program_put(CIB_TOOL, "#!/bin/sh\necho '<primitive/>'\n")
    service.keeps_package("Pacemaker manages the daemon")
    service.run_in_system("rm", CIB_TOOL)
    service.run_in_system(*DPKG, "--purge", "mirrorlogd")
    if service.running():
        raise CheckError("the daemon outlives its package")


@test
def rpm_package(lab: Lab) -> None:
    """rpm upgrades the previous release while a program writes. The new package serves the mirror, and stays as long as that."""
    busy = RpmPackaged(lab)
    service, node = busy.service, busy.nodes[0]
    expect("the first release", busy.version(), PREVIOUS_VERSION)
    busy.replace("upgraded", *RPM, "--upgrade", "/run/share/new.rpm")
    installed = service.run_in_system("rpm", RPM[1], "--query", "--queryformat=%{VERSION}", "mirrorlogd")
    wait_until("the new program runs", lambda: busy.version() == installed != PREVIOUS_VERSION)
    busy.replace("killed", "systemctl", "kill", "--signal=KILL", "mirrorlogd")
    busy.allowed += f"|{DISK_BROKEN}"
    busy.mirror.disk_break(node, "leg0")
    leg_state_wait(busy, 0, "out")
    service.run_in_system("mirrorlogctl", "replace", "data", "0", busy.mirror.disk_device("spare"), "--wipe")
    service.keeps_package("The mirror data is active", (*RPM, "--erase"))
    busy.load.progress_wait(busy.nodes)
    busy.end()
    service.run_in_system(*RPM, "--erase", "mirrorlogd")
    expect("the daemon outlives its package", service.running(), False)
