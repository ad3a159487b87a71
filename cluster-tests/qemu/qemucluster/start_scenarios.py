# SPDX-License-Identifier: GPL-2.0-or-later
"""Races with the platform at the start of a node: quorum that arrives late, and multipath maps that do."""

import time

from umlcluster import checks, recipe
from umlcluster.cluster import DISK_NAMES, on_each
from umlcluster.external.expect import expect, expect_equal
from umlcluster.guest import BUILD
from umlcluster.lab import test

from .busy import PATH_FAILED, MultipathMirror, QemuBusy
from .node import ADAPTERS, COMMAND_SECONDS, disk_map
from .service import Service
from .wait import state_wait

# A daemon that joins its lockspace without quorum does so within this time. A slow machine cannot fail the test by it.
JOIN_SECONDS = 3


def quorum_arrives_after_restart(cluster, services):
    first, second = cluster.nodes
    # The race needs a node without a lockspace, as after a boot.
    expect_equal("lockspaces before the start", first.shell("[ ! -d /sys/kernel/dlm ] || ls /sys/kernel/dlm"), "")
    cluster.corosync_start(first)
    for command in ("start", "restart"):
        services[first].systemctl(command)
        state_wait(f"the daemon is connected to corosync, without quorum, after its {command}", services[first].status,
                   lambda status: status and status["connected"] and not status["quorate"])  # fmt: skip
        time.sleep(JOIN_SECONDS)
    cluster.corosync_start(second)
    services[second].start()
    on_each(Service.ready_wait, services.values())
    expect_equal("the daemon and its supervisor", len(first.run("pgrep", "--exact", "mirrorlogd").split()), 2)
    # The lockup is a loop in the kernel's list of misc devices, which both of these walk.
    first.shell("test $(grep -c dlm_mirrorlogd /proc/misc) = 1; : </dev/misc/dlm_mirrorlogd")
    checks.check_daemons(services.values())
    checks.check_complaints(cluster.nodes)


@test
def restart_without_quorum(lab):
    """The daemon is restarted on a node that waits for quorum; when quorum arrives, it joins DLM and the kernel stays alive."""
    cluster = lab.cluster(corosync=False)
    services = {node: Service(node) for node in cluster.nodes}
    for done in range(lab.options.repeat):
        lab.notes[:] = [f"{done} of {lab.options.repeat} times without a lockup"]
        quorum_arrives_after_restart(cluster, services)
        on_each(Service.stop, services.values())
        on_each(lambda node: node.run("systemctl", "stop", "dlm", "corosync"), cluster.nodes)
    lab.notes[:] = [f"{lab.options.repeat} times without a lockup"]
    expect_equal("nodes that were fenced", cluster.switch.cuts, [])


def maps_remove(node):
    node.udev_settle()
    for disk in DISK_NAMES:
        node.run("multipathd", "remove", "map", disk_map(disk))
    state_wait(f"{node.name} has no multipath map", node.active_paths, lambda found: not found)


def expect_refusal(busy, node, reason):
    """Activation fails, creates no device, and both the daemon's log and `scan` give the reason."""
    command = node.start(f"{BUILD}/mirrorlogctl", "activate", busy.mirror.name)
    expect(command.wait(COMMAND_SECONDS) != 0, "the mirror is not activated on bare paths")
    expect(f"{busy.mirror.name}-leg" not in node.run("dmsetup", "ls"), "a refused activation leaves no device")
    state_wait(f"the daemon logs that a path {reason}", busy.daemons[node].log, lambda text: reason in text)
    scan = node.start(f"{BUILD}/mirrorlogctl", "scan")
    scan.wait(COMMAND_SECONDS)
    expect(reason in scan.stdout() + scan.stderr(), f"scan says that a path {reason}: {scan.stdout()}{scan.stderr()}")


@test
def bare_paths(lab):
    """A mirror is activated before udev or multipathd is ready. It takes no single path, and later survives the loss of one."""
    busy = QemuBusy(lab)
    first, second = busy.nodes
    busy.mirror.deactivate(first)
    busy.write(second)

    # Only the first adapter has found its disks, and udev has not processed them.
    maps_remove(first)
    first.paths_delete(DISK_NAMES)
    first.udev_settle()
    first.run("udevadm", "control", "--stop-exec-queue")
    first.adapter_scan(ADAPTERS[0])
    state_wait("the kernel has three disks", lambda: first.shell("ls /dev").split(),
               lambda names: sum(name.startswith("sd") for name in names) == len(DISK_NAMES))  # fmt: skip
    expect_refusal(busy, first, "is not used until udev has processed it")

    # udev has marked them as paths, but their maps are missing.
    first.run("udevadm", "control", "--start-exec-queue")
    first.paths_wait(**dict.fromkeys(DISK_NAMES, 1))
    maps_remove(first)
    expect_refusal(busy, first, "multipath has claimed it as a path")

    first.run("multipathd", "reconfigure")
    first.adapter_scan(ADAPTERS[1])
    first.paths_wait()
    first.console_mark()
    busy.activate(first)
    busy.check_on_maps(first)
    busy.allowed = PATH_FAILED
    first.paths_fail(DISK_NAMES, ADAPTERS[:1])
    first.paths_wait(**dict.fromkeys(DISK_NAMES, 1))
    busy.load.progress_wait(busy.nodes)
    busy.end()


@test
def single_host_loses_array(lab):
    """A host without a cluster loses power and one array. systemd starts the mirror again, with the flushed data."""
    cluster = lab.cluster(node_count=1, corosync=False)
    node, mirror = cluster.nodes[0], MultipathMirror(cluster)
    mirror.create(node, "--assume-clean")
    node.shell("echo MIRRORLOGD_OPTIONS=--cluster=none >>/etc/default/mirrorlogd; systemctl mask corosync dlm")
    node.shell("systemctl enable --now mirrorlog@data; head -c 1M /dev/urandom >/run/share/data; sync")
    node.shell(recipe.line("Starting with a disk missing", "mirrorlogctl set"))
    node.shell(f"dd if=/run/share/data of={mirror.device} bs=1M conv=fsync")
    cluster.power_cut()
    cluster.disk_take("leg0")
    node.boot()
    node.boot_wait()
    state_wait("the unit is active", lambda: node.shell("systemctl is-active mirrorlog@data || true"),
               lambda text: text == "active\n")
    node.shell(f"cmp -n 1M /run/share/data {mirror.device}")
    state_wait("the log says that nothing is lost", node.journal, lambda text: "without leg 0. Nothing is lost: leg 1" in text)
