# SPDX-License-Identifier: GPL-2.0-or-later
"""Daemons and corosync restart under load. No write may fail or miss a leg."""

import contextlib
import signal

from umlcluster import checks
from umlcluster.alerts import expect_alerts
from umlcluster.external.content import THINK_MS
from umlcluster.external.expect import expect_equal
from umlcluster.external.mirror import SLOW_REGIONS, ExternalMirror
from umlcluster.lab import wait_until
from umlcluster.load import WriterLoad
from umlcluster.mirror import Mirror

from .suites import ALONE, DLM, FAULTS, QUORUM

REQUEST_REPEATED = r"Request timed out: .* retrying"
RECONNECTING = r"Userspace log server not found"
NO_RECEIVER = r"Unable to send log request \[\d+\] to userspace: -3"
KEEPER = "@mirrorlog-keeper"


def restart_daemons(mirror, *nodes):
    for node in nodes:
        mirror.testbed.daemons[node].kill()
    mirror.testbed.start_daemons(*nodes)
    mirror.content.progress_wait()


@FAULTS.case("core", "disk")
@ALONE.case("disk")
def daemon_killed(testbed, log):
    mirror = ExternalMirror(testbed, log).start_busy()
    for _ in range(2):
        restart_daemons(mirror, testbed.node)
    mirror.finish()


@FAULTS.case()
def daemon_killed_during_resync(testbed):
    """The second time it stays away until the kernel repeats a request, which takes 15 seconds."""
    mirror = ExternalMirror(testbed, regions=SLOW_REGIONS).start_resyncing()
    restart_daemons(mirror, testbed.node)
    testbed.allow(REQUEST_REPEATED)
    testbed.daemons[testbed.node].kill()
    expect_alerts(testbed.node, "DaemonDown")
    wait_until("the kernel repeats a request", testbed.node.complaints)
    testbed.start_daemons(testbed.node)
    mirror.content.progress_wait()
    mirror.expect_resyncing()
    mirror.speed_up()
    mirror.finish()


@FAULTS.case("core", "disk")
@ALONE.case("disk")
@DLM.case("disk")
def netlink_socket_lost(testbed, log):
    """Without the keeper the socket closes, and the kernel reconnects with CTR and RESUME."""
    mirror = ExternalMirror(testbed, log).start_busy()
    node = testbed.node
    testbed.allow(f"{RECONNECTING}|{NO_RECEIVER}|{REQUEST_REPEATED}")
    keeper = node.run("pidof", KEEPER).split()
    testbed.daemons[node].kill()
    node.shell(f"kill -KILL {' '.join(keeper)}")
    # A request that the old socket had accepted is repeated only after 15 seconds; this one fails at once.
    status = mirror.start_dmsetup(node, "status")
    wait_until("the kernel finds no log server", lambda: any(RECONNECTING in line for line in node.complaints()))
    testbed.start_daemons(node)
    status.check(90)
    mirror.content.progress_wait()
    mirror.finish()


def reload_daemon(mirror, node):
    """SIGHUP makes the daemon execute itself again, as in an upgrade."""
    daemon = mirror.testbed.daemons[node]
    starts = daemon.log().count("started")
    daemon.signal(signal.SIGHUP)
    wait_until(f"the daemon of {node.name} starts again", lambda: daemon.log().count("started") > starts)
    daemon.ready_wait()
    mirror.content.progress_wait()


def await_exit(node, process):
    node.shell(f"while [ -e {process} ]; do sleep 0.1; done")


def restart_searching_daemons(mirror, *nodes):
    """For daemons that may still be reading all devices, to find the disks of a managed mirror."""
    processes = {node: mirror.testbed.daemons[node].kill_main_thread() for node in nodes}
    mirror.testbed.start_daemons(*nodes)
    mirror.content.progress_wait()
    for node, process in processes.items():
        await_exit(node, process)


@contextlib.contextmanager
def busy_managed_mirror(testbed):
    managed = Mirror(testbed.cluster, region_kib=1024)
    managed.create(testbed.node, "--assume-clean")
    managed.activate(*testbed.nodes)
    load = WriterLoad(managed, testbed.chance, THINK_MS)
    for node in testbed.nodes:
        load.start(node)
    yield
    load.progress_wait(testbed.nodes)
    load.stop(testbed.nodes)
    load.slices_remove()
    managed.good_wait(testbed.daemons[testbed.node])
    managed.deactivate(*testbed.nodes)
    checks.check_legs_equal(managed)
    for node in testbed.nodes:
        checks.check_record(load.record(node), node, managed)


@DLM.case()
def daemons_restart_beside_managed_mirror(testbed):
    """Both kinds of mirror are written on all nodes. The leader's daemon, another one, and then all are replaced."""
    leader, follower, _ = testbed.nodes
    with busy_managed_mirror(testbed):
        mirror = ExternalMirror(testbed, regions=SLOW_REGIONS).start_resyncing()
        restart_searching_daemons(mirror, leader)
        reload_daemon(mirror, follower)
        mirror.speed_up()
        mirror.sync_wait()
        reload_daemon(mirror, leader)
        restart_searching_daemons(mirror, follower)
        restart_searching_daemons(mirror, *testbed.nodes)
    mirror.finish()


@QUORUM.case()
def killed_while_reading_own_table(testbed):
    """The search for disks reads an external table, so the killed daemon waits for its successor. That must not wait in turn."""
    leader, node, _ = testbed.nodes
    testbed.allow(REQUEST_REPEATED)
    with busy_managed_mirror(testbed):
        mirror = ExternalMirror(testbed).start_synced()
        device = f"/dev/mapper/{mirror.name}"
        testbed.daemons[leader].kill()
        # Its mark waits for the leader, and the kernel queues reads behind it.
        write = node.start("dd", f"if={device}", f"of={device}", "bs=4k", "count=1", "iflag=direct", "oflag=direct")
        wait_until("the write waits", lambda: testbed.log_status(node)["oldest_wait_ms"] > 1000)
        testbed.daemons[node].kill()
        testbed.start_daemons(node)
        wait_until("the search waits", lambda: f"{device} does not answer" in testbed.daemons[node].log())
        process = testbed.daemons[node].kill_main_thread()
        testbed.start_daemons(leader)
        expect_equal("a thread remains", bool(node.shell(f"grep -ls '^State:.D' {process}/task/*/status || true")), True)
        testbed.start_daemons(node)
        write.check(90)
        await_exit(node, process)
    mirror.finish()


@DLM.case("disk", "core")
def restarts_spare_the_other_nodes(testbed, log):
    """One node writes. It continues while a follower's daemon is away, and no restart has its regions resynced."""
    leader, writer, follower = testbed.nodes
    mirror = ExternalMirror(testbed, log).start_synced()
    copies = testbed.log_status(leader)["repaired_regions"]
    mirror.start_load([writer])
    testbed.daemons[follower].kill()
    testbed.status_wait(writer, "Writes continue")
    mirror.content.progress_wait()
    testbed.start_daemons(follower)
    mirror.sync_wait()
    expect_equal("copies after the follower's restart", testbed.log_status(leader)["repaired_regions"], copies)
    restart_daemons(mirror, leader)
    mirror.sync_wait()
    expect_equal("copies after the leader's", [testbed.log_status(node)["repaired_regions"] for node in testbed.nodes], [0, 0, 0])
    mirror.finish()


@QUORUM.case("disk", "core")
def corosync_restarts(testbed, log):
    """On the leader with a disk log, on another node with a core log. With DLM this would get the node fenced."""
    mirror = ExternalMirror(testbed, log).start_busy()
    node = testbed.nodes[0 if log == "disk" else 1]
    testbed.allow(REQUEST_REPEATED)
    testbed.cluster.corosync[node].signal(signal.SIGKILL if log == "disk" else signal.SIGTERM)
    testbed.cluster.corosync[node].wait(90)
    testbed.cluster.quorum_wait([other for other in testbed.nodes if other is not node])
    testbed.cluster.corosync_start(node)
    testbed.cluster.quorum_wait()
    testbed.daemons[node].ready_wait()
    mirror.content.progress_wait()
    mirror.finish()
