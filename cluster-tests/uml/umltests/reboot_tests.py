# SPDX-License-Identifier: GPL-2.0-or-later
"""`systemctl reboot --force` under a mounted mirror, with systemd as process 1 of each node and its default timeouts."""

import os
import time

from umlcluster import guest, metadata, recipe
from umlcluster.checks import expect
from umlcluster.cluster import on_each
from umlcluster.hosts import HostCluster
from umlcluster.lab import test, wait_until
from umlcluster.pacemaker import CHANGE_SECONDS, programs_install
from umlcluster.sandbox import command_run

SLICE_MIB = 40
FILE_SYSTEM_MIB = 16
REBOOT_SECONDS = 600
RESTARTED = "reboot: Restarting system"
UNMARKED = "written without a mark"

# In a container, systemd-shutdown would leave all file systems and devices alone.
BOOT = """
container=
install -D -t /etc/corosync /run/share/corosync.conf
echo MIRRORLOGD_OPTIONS=--fencing=none >/etc/default/mirrorlogd
"""
# The disks need a reader that systemd spares; see idle_disk_read().
READER = f"import sys; sys.path.append('{os.path.dirname(guest.__file__)}'); import guest; guest.idle_disk_read('/dev/ubdd')"
MANAGED = """
mirrorlogctl create $name --leg /dev/mapper/disk-leg0 --leg /dev/mapper/disk-leg1 --region-size 128K
mirrorlogctl activate $name
mirrorlogctl promote $name
mirrorlogctl wait $name
"""
# Without handle_errors, the kernel acknowledges a write whatever the log replies.
EXTERNAL = f"""
log='userspace 4 reboot clustered-core 256 nosync'
dmsetup create $name --table "0 {SLICE_MIB << 11} mirror $log 2 /dev/mapper/disk-leg0 0 /dev/mapper/disk-leg1 0"
"""
MOUNT = f"""
mkfs.ext4 -q -b 4096 -E nodiscard /dev/mapper/$name {FILE_SYSTEM_MIB}M
mkdir /tmp/files
mount -n /dev/mapper/$name /tmp/files
echo early >/tmp/files/early
sync -f /tmp/files
"""
# The new daemon withdraws the route, on which writes would need no daemon.
RESTART = "systemctl restart mirrorlogd; mirrorlogctl wait $name"
LATE_WRITER = "trap 'echo late >/tmp/files/late; exit' TERM; echo ready; sleep infinity & wait"


class RebootCluster(HostCluster):
    has_outsider = False


def slice_offset(node):
    return (node.number - 1) * SLICE_MIB << 20


def mount_mirror(node, creation):
    """Each node has a mirror of its own, on its slice of two disks."""
    for _ in range(2):
        node.start("bash", "-c", 'exec -a @reader /usr/bin/python3 -BSc "$0"', READER)
    for disk in ("leg0", "leg1"):
        table = f"0 {SLICE_MIB << 11} linear {HostCluster.disk_number(disk)} {slice_offset(node) >> 9}"
        node.run("dmsetup", "create", f"disk-{disk}", "--table", table)
    node.shell(f"systemctl start mirrorlogd; name={node.name}\n{creation}{MOUNT}{RESTART}", seconds=CHANGE_SECONDS)
    writer = node.start("bash", "-c", LATE_WRITER)
    wait_until("the writer is ready", writer.stdout, CHANGE_SECONDS)


def start_waiting_write(node):
    node.run("systemctl", "stop", "mirrorlogd", seconds=CHANGE_SECONDS)
    write = node.start("bash", "-c", f"dd of=/dev/mapper/$HOSTNAME bs=4K seek={FILE_SYSTEM_MIB + 8 << 8} oflag=direct conv=sync "
                                     f"<<<'{UNMARKED}'")
    time.sleep(10)
    expect("the exit status of a write without a daemon", write.status(), None)


def reboot(node):
    """Returns the seconds until the kernel has restarted, or None if it has not."""
    begin = time.monotonic()
    node.start(*recipe.line("Rebooting a node whose I/O waits", "systemctl reboot").split())
    while node.alive() and time.monotonic() < begin + REBOOT_SECONDS:
        time.sleep(1)
    return time.monotonic() - begin if RESTARTED in node.console() else None


def leg_copy(lab, cluster, node, disk, is_managed):
    """The data of one leg, as a file."""
    path = os.path.join(lab.directory("leg"), disk)
    with open(cluster.disk_path(disk), "rb") as source, open(path, "w+b") as copy:
        source.seek(slice_offset(node))
        copy.write(data := source.read(SLICE_MIB << 20))
        copy.flush()
        expect(f"{node.name}: {disk} has the write that waited", UNMARKED.encode() in data, False)
        if is_managed:
            copy.seek(0)
            copy.write(data[metadata.label_read(path).data_offset_bytes:])
    return path


@test
def forced_reboot(lab):
    """It ends under a managed mirror, which is unmounted cleanly, under an external table, and while writes wait for the daemon."""
    programs_install(lab)
    cluster = lab.cluster_unstarted(3, kind=RebootCluster, leg_mib=3 * SLICE_MIB, token_ms=10000)
    managed, external, waiting = cluster.nodes
    for node in cluster.nodes:
        node.file_put("corosync.conf", cluster.corosync_conf())
        node.file_put("boot", BOOT)
    cluster.start()
    on_each(lambda node: mount_mirror(node, EXTERNAL if node is external else MANAGED), cluster.nodes)
    start_waiting_write(waiting)

    times = on_each(reboot, cluster.nodes)
    for kind, seconds in zip(("managed", "external", "waiting"), times):
        lab.note(f"{kind}: " + (f"{seconds:.0f} s" if seconds else "hangs"))
    expect("the number of nodes that hang", times.count(None), 0)
    for node in cluster.nodes:
        for disk in ("leg0", "leg1"):
            leg = leg_copy(lab, cluster, node, disk, is_managed=node is not external)
            if node is managed:
                expect(f"{disk} was left mounted", "needs_recovery" in command_run("dumpe2fs", "-h", leg), False)
            command_run("sh", "-c", 'e2fsck -p "$0"; e2fsck -fn "$0"', leg)
            for name in ("early", "late") if node is managed else ("early",):
                expect(f"{node.name}: a file on {disk}", command_run("debugfs", "-R", f"cat {name}", leg).split()[-1:], [name])
