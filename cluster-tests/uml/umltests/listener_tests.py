# SPDX-License-Identifier: GPL-2.0-or-later
"""Another listener on the netlink group makes log requests fail (hazard K21). Root plays it, because the guest has Linux 6.1."""

import contextlib
import signal
import time
from collections.abc import Iterator

from umlcluster.busy import Busy
from umlcluster.daemon import Daemon
from umlcluster.external.expect import expect, expect_equal
from umlcluster.external.mirror import ExternalMirror
from umlcluster.external.testbed import Testbed
from umlcluster.guest import BUILD
from umlcluster.lab import Lab, test, wait_until
from umlcluster.node import Command, Node
from umlcluster.single_node import single_node_mirror

from .external.suites import ALONE, QUORUM
from .fit_tests import expect_words, said

REQUESTS_FAIL = r"Unable to send log request|Userspace log server|Error creating mirror dirty log|log \w+ failed"

# Runs only in a guest. It subscribes to group 7 of the connector, asks that its overflows fail the sender, and never reads.
LISTENER = """
import signal, socket
listener = socket.socket(socket.AF_NETLINK, socket.SOCK_DGRAM, 11)
listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1)
listener.setsockopt(270, 4, 1)
listener.bind((0, 1 << 6))
signal.pause()
"""


def listeners(daemon: Daemon) -> dict:
    return daemon.status()["listeners"]


def check_output(node: Node) -> str:
    command: Command = node.start(f"{BUILD}/mirrorlogctl", "check")
    command.wait(60)
    return command.stdout()


@contextlib.contextmanager
def full_listener(daemon: Daemon, device: str) -> Iterator[None]:
    """Inside, every log request of that node fails. The daemon has named the process by then."""
    node, before = daemon.node, listeners(daemon)["failed_requests"]
    command = node.start("python3", "-c", LISTENER)

    def requests_fail() -> bool:
        node.start("dmsetup", "status", device).wait(60)
        return listeners(daemon)["failed_requests"] > before

    try:
        pid = wait_until("the listener is reported", lambda: listeners(daemon).get("pid"))
        expect("signal.pause" in node.run("cat", f"/proc/{pid}/cmdline"), "the status names the listener")
        expect(f"process {pid} (python3) of user 0" in check_output(node), "check names the listener")
        expect("\nmirrorlogd_netlink_listeners 1\n" in node.run(f"{BUILD}/mirrorlogctl", "metrics"), "the metrics count it")
        wait_until("requests fail", requests_fail)
        yield
    finally:
        command.signal(signal.SIGKILL)
        command.wait(60)


def write_free_block(busy: Busy, region: int) -> None:
    busy.nodes[0].run("dd", "if=/dev/urandom", f"of={busy.mirror.device}", "bs=4k", "count=1", "oflag=direct",
                      f"seek={busy.mirror.free_block(region)}")  # fmt: skip


def expect_no_alarm(daemon: Daemon) -> None:
    """A report takes two searches, which are a second apart."""
    time.sleep(3)
    expect_equal("listeners", listeners(daemon), {"sockets": 0, "failed_requests": 0, "kernel_log": True})


def expect_repair(busy: Busy, region: int) -> None:
    """The second write shows that the kernel has forgotten the region's state, too."""
    wait_until("the legs are equal", lambda: not busy.mirror.differing_regions())
    busy.good_wait()
    write_free_block(busy, region)
    expect_equal("differing regions", list(busy.mirror.differing_regions()), [])


@test
def foreign_listener(lab: Lab) -> None:
    """Writes that a listener has sent to one leg are resynced, also if no daemon ever saw it."""
    # The writes of a busy writer would be routed. They then make no log requests, and reach both legs.
    busy = Busy(lab, node_count=1, think_ms=1000)
    node, logged = busy.nodes[0], f"{busy.mirror.name}:logged"
    daemon = busy.daemons[node]
    daemon.kill()
    busy.daemons_start([node])
    expect_no_alarm(daemon)
    busy.load.stop([node])
    busy.good_wait()
    expect_equal("routed regions", daemon.mirror_status("data")["own_routed_regions"], 0)
    busy.allowed = REQUESTS_FAIL

    with full_listener(daemon, logged):
        expect_equal("the state after failed queries", daemon.mirror_status("data")["state"], "good")
        daemon.kill()
        write_free_block(busy, 5)
        expect_equal("differing regions", list(busy.mirror.differing_regions()), [5])
    busy.daemons_start([node])
    expect_repair(busy, 5)
    expect(check_output(node).startswith("WARNING: log requests of the kernel have failed"), "check reports the failures")

    daemon.stop()
    busy.daemons_start([node])
    expect_no_alarm(daemon)

    busy.write(node)
    with full_listener(daemon, logged):
        writer = node.start("dd", "if=/dev/urandom", f"of={busy.mirror.device}", "bs=4k", "count=1", "oflag=direct",
                            f"seek={busy.mirror.free_block(9)}")  # fmt: skip
        wait_until("the mirror is out of sync", lambda: daemon.mirror_status("data")["dirty_regions"] > 0)
    writer.check(90)
    busy.load.progress_wait([node])
    busy.load.stop([node])
    expect_repair(busy, 9)
    busy.end()


@test
def demoted_leg_is_kept(lab: Lab) -> None:
    """The source dies during the rebuild that follows failed requests. The advice leads to the data on the other leg."""
    node, daemon, mirror = single_node_mirror(lab)
    other = mirror.disk_device("leg1")
    mirror.activate(node)
    node.shell(f"head -c 1M /dev/urandom >/run/data; dd if=/run/data of={mirror.device} bs=1M oflag=direct")
    mirror.tell(node, "copy", "pause")
    with full_listener(daemon, "data:logged"):
        writer = node.start("dd", "if=/dev/urandom", f"of={mirror.device}", "bs=4k", "count=1", "oflag=direct", "seek=2000")
        mirror.status_wait(daemon, "the failure is noticed", lambda status: status["dirty_regions"] > 0)
    writer.check(90)
    mirror.status_wait(daemon, "leg 1 is demoted", lambda status: status["legs"][1]["state"] == "building")
    mirror.disk_break(node, "leg0", "everything")
    mirror.status_wait(daemon, "keep is advised", lambda status: f"keep data {other}" in status["help"])
    mirror.tell(node, "deactivate", "data", "--force")
    expect_words(said(node, 1, "activate", "data"), f"keep data {other}")
    expect_words(said(node, 0, "keep", "data", other, "--force", "--assume-inactive"), "may lack writes")
    mirror.tell(node, "activate", "data")
    node.shell(f"dd if={mirror.device} bs=1M count=1 iflag=direct | cmp - /run/data")


@ALONE.case("core", "disk")
@QUORUM.case("disk")
def listener_fails_requests(testbed: Testbed, log: str) -> None:
    """The table stays failed until its owner reloads it, and is then resynced in full."""
    mirror = ExternalMirror(testbed, log)
    mirror.start_synced()
    testbed.allow(REQUESTS_FAIL)
    with full_listener(testbed.daemons[testbed.node], mirror.name):
        mirror.content.write(3)
        expect_equal("differing regions", mirror.differing_regions(), {3})
    testbed.status_wait(testbed.node, "Next: dmsetup load")
    mirror.reload()
    mirror.finish()
    testbed.daemons[testbed.node].stop()  # the next case expects no warning
    testbed.start_daemons(testbed.node)
