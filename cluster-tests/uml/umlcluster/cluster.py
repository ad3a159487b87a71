# SPDX-License-Identifier: GPL-2.0-or-later
"""Several nodes on one bridge, with shared disks and corosync."""

import concurrent.futures
import os
import re
import shutil
import subprocess
import sys
import time

from . import kick, status_watch, transport, writer
from .guest import BUILD
from .lost_time import LostTime
from .node import KERNEL, MODULE_DIR, Node
from .sandbox import SetupError, command_run, start_with_priority
from .timer_kick import TimerKick

BRIDGE = "br0"
NETWORK = "10.77.0."
# Disks of a node by their role; user-mode-linux has eight at most. The last one is the node's own and never used.
DISK_NAMES = ("leg0", "leg1", "spare")
FOUR_DISKS = (*DISK_NAMES, "spare2")
PROGRAMS = ("mirrorlogd", "mirrorlogctl")
UBD_MAJOR = 98
UBD_MINORS = 16
POLL_SECONDS = 0.05
# The token goes round as fast as it can until nothing was sent in so many rounds, corosync's own is 30. Under a load that
# never ends, and takes all of the processors.
TOKEN_IDLE_ROUNDS = 2
KICK_PRIORITY_STEPS = 20  # before the nodes themselves: they stand still without it
COROSYNC_PRELOAD = f"LD_PRELOAD={BUILD}/memset-shim.so"

MEMBERS = re.compile(r"\[QUORUM\] Members\[\d+\]: ([\d ]+)")
MEMBERSHIP = re.compile(r"(\w{3} \d+ [\d:]{8})(\.\d+).* A new membership .* was formed")

COROSYNC_CONF = """\
totem {{
	version: 2
	cluster_name: demo
{transport}	token: {token_ms}
	token_coefficient: 0
	seqno_unchanged_const: {idle_rounds}
	interface {{
		ringnumber: 0
		bindnetaddr: {network}0
	}}
}}
nodelist {{
{nodes}}}
quorum {{
	provider: corosync_votequorum
}}
logging {{
	to_stderr: yes
	to_logfile: no
	to_syslog: no
	timestamp: hires
}}
"""
COROSYNC_NODE = """\
	node {{
		nodeid: {number}
		name: {name}
		ring0_addr: {address}
	}}
"""


def on_each(function, nodes):
    """Calls function(node) for all nodes at the same time; commands in nodes mostly wait. Returns what they return."""
    nodes = list(nodes)
    if not nodes:
        return []
    with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
        return list(pool.map(function, nodes))


def _membership_parse(line):
    """The time of a line of corosync's log that says a membership was formed, else None."""
    found = MEMBERSHIP.match(line)
    if not found:
        return None
    year = time.localtime().tm_year
    return time.mktime(time.strptime(f"{year} {found[1]}", "%Y %b %d %H:%M:%S")) + float(found[2])


def machine_check(needs_fio=True):
    """Raises SetupError, saying what to do, when this machine lacks something the cluster needs."""
    if os.geteuid() != 0:
        raise SetupError("run this as root: it makes network namespaces and boots kernels")
    for tool, package in ((KERNEL, "user-mode-linux"), ("corosync", "corosync"), ("dmsetup", "dmsetup"),
                          ("fio", "fio"), ("cc", "gcc"), ("ip", "iproute2"), ("modprobe", "kmod")):  # fmt: skip
        if (needs_fio or tool != "fio") and not shutil.which(tool, path="/usr/sbin:/usr/bin:/sbin:/bin"):
            raise SetupError(f"{tool} not found: install {package} (contrib/install-deps does)")
    if not os.path.isdir(MODULE_DIR):
        raise SetupError(f"{MODULE_DIR} not found: install user-mode-linux (contrib/install-deps does)")
    if not os.path.exists("/etc/machine-id"):
        raise SetupError("/etc/machine-id not found: install systemd (contrib/install-deps does)")
    if not os.path.exists("/dev/net/tun"):
        raise SetupError("/dev/net/tun not found: load the tun module, or give it to this container")


def programs_copy(build_dir, where):
    """Copies the built programs: a build that goes on beside a test must not change what runs in it."""
    for name in PROGRAMS:
        for top, _, files in os.walk(build_dir):
            path = os.path.join(top, name)
            if name in files and os.access(path, os.X_OK):
                shutil.copy2(path, where)
                break
        else:
            raise SetupError(f"{name} not found under {build_dir}: build first (meson compile -C {build_dir})")


class Cluster:
    """N nodes. Use inside sandbox_run(), which is what ends them; close() only ends them sooner."""

    disk_names = DISK_NAMES

    def __init__(self, work_dir, node_count=3, leg_mib=32, build_dir=None, memory_mib=512, token_ms=3000):
        self.work_dir = work_dir
        self.token_ms = token_ms
        self.disk_dir = os.path.join(work_dir, "disks")
        os.mkdir(self.disk_dir)
        for name in self.disk_names:
            self._disk_make(self.disk_path(name), leg_mib << 20)
        programs = os.path.join(work_dir, "programs")
        os.mkdir(programs)
        # Nodes run these copies: they may not see the files themselves, having a /tmp of their own.
        shutil.copy2(writer.__file__, os.path.join(programs, writer.PROGRAM))
        shutil.copy2(status_watch.__file__, os.path.join(programs, status_watch.PROGRAM))
        if build_dir:
            programs_copy(build_dir, programs)
        self.nodes = self._nodes_create(node_count, programs, memory_mib)
        self.members = self.nodes  # those that run corosync
        self.corosync = {}
        self.freezes = []  # (begin, end) of each freeze, time.time(): no wait of a node's own
        self._kick = None
        self._lost_time = None
        self._timer_kick = None

    def _nodes_create(self, node_count, programs, memory_mib):
        machine_check(needs_fio=False)
        environment = {"LD_PRELOAD": self.shim_build("xstate-shim", self.work_dir)}
        self.shim_build("memset-shim", programs)
        nodes = []
        for number in range(1, node_count + 1):
            idle = os.path.join(self.disk_dir, f"idle{number}")
            self._disk_make(idle, 1 << 20)
            disks = [*self.attached_disks(number), idle]
            address = f"{NETWORK}{number}"
            nodes.append(Node(number, self.work_dir, disks, programs, memory_mib, address, environment))
        return nodes

    def attached_disks(self, _node_number):
        """The host's files that a node has as disks."""
        return [self.disk_path(name) for name in self.disk_names]

    @staticmethod
    def shim_build(name, where):
        """Builds a library to preload; its source says what for."""
        path = os.path.join(where, f"{name}.so")
        source = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", f"{name}.c")
        command_run("cc", "-std=gnu23", "-O2", "-shared", "-fPIC", "-o", path, source)
        return path

    @staticmethod
    def _disk_make(path, size_bytes):
        with open(path, "wb") as file:
            file.truncate(size_bytes)

    def disks_erase(self) -> None:
        """Fills the shared disks with zeroes. No node may be using them."""
        for name in self.disk_names:
            self._disk_make(self.disk_path(name), self.disk_bytes(name))

    def disk_path(self, name):
        """The host's file behind a shared disk."""
        return os.path.join(self.disk_dir, name)

    def disk_bytes(self, name):
        return os.path.getsize(self.disk_path(name))

    @staticmethod
    def disk_number(name):
        """The disk's MAJ:MIN inside every node."""
        return f"{UBD_MAJOR}:{UBD_MINORS * FOUR_DISKS.index(name)}"

    @staticmethod
    def disk_device(name):
        return f"/dev/ubd{chr(ord('a') + FOUR_DISKS.index(name))}"

    # --- start and stop -----------------------------------------------------------------------------------------

    def _network_create(self):
        command_run("ip", "link", "set", "lo", "up")
        command_run("ip", "link", "add", BRIDGE, "type", "bridge", "stp_state", "0", "forward_delay", "0",
                    "mcast_snooping", "0")  # fmt: skip
        command_run("ip", "link", "set", BRIDGE, "up")
        for node in self.nodes:
            command_run("ip", "tuntap", "add", node.tap, "mode", "tap")
            command_run("ip", "link", "set", node.tap, "master", BRIDGE)
            command_run("ip", "link", "set", node.tap, "up")

    def _network_remove(self):
        for name in [node.tap for node in self.nodes] + [BRIDGE]:
            command_run("ip", "link", "delete", name)

    def start(self):
        """Makes the network and boots all nodes; returns when they take commands."""
        self._network_create()
        script = os.path.abspath(kick.__file__)
        argv = [sys.executable, script] + [node.tap for node in self.nodes]
        self._kick = start_with_priority(argv, KICK_PRIORITY_STEPS, os.environ, subprocess.DEVNULL)
        self._lost_time = LostTime(self.nodes)
        self._timer_kick = TimerKick(self.nodes)
        for node in self.nodes:
            node.boot()
        for node in self.nodes:
            node.boot_wait()

    def close(self):
        if self._timer_kick:
            self._timer_kick.stop()
        if self._lost_time:
            self._lost_time.stop()
            self._lost_time = None
        for node in self.nodes:
            node.kill()
        if self._kick:
            self._kick.kill()
            self._kick.wait()
            self._network_remove()
            self._kick = None

    def logs_copy(self, where):
        """Copies consoles and the output of all commands, so that they outlive the work directory."""
        for node in self.nodes:
            shutil.copytree(node.share, os.path.join(where, node.name), dirs_exist_ok=True)

    # --- corosync -----------------------------------------------------------------------------------------------

    def corosync_conf(self):
        listed = "".join(
            COROSYNC_NODE.format(number=node.number, name=node.name, address=node.address) for node in self.members
        )
        return COROSYNC_CONF.format(token_ms=self.token_ms, idle_rounds=TOKEN_IDLE_ROUNDS, network=NETWORK, nodes=listed,
                                    transport=transport.totem_lines())

    def corosync_start(self, *nodes):
        """Starts corosync on the given nodes, or on all."""
        text = self.corosync_conf()
        for node in nodes or self.members:
            node.file_put("corosync.conf", text)
            start = f"cp /run/share/corosync.conf /etc/corosync/ && {COROSYNC_PRELOAD} exec corosync -f"
            self.corosync[node] = node.start("sh", "-c", start)

    def quorum_members(self, node):
        """Node ids that a node's corosync counts in its quorate partition; empty when it is not quorate."""
        quorate, members = False, []
        for line in self.corosync[node].stderr().splitlines():
            if "[QUORUM] This node is within the" in line:
                quorate = "non-primary" not in line
            elif found := MEMBERS.search(line):
                members = [int(number) for number in found[1].split()]
        return members if quorate else []

    def quorum_wait(self, nodes=None, seconds=120):
        """Waits until the given nodes, or all, are quorate and see exactly each other."""
        nodes = nodes or self.members
        wanted = [node.number for node in nodes]
        deadline = time.monotonic() + seconds

        def node_wait(node):
            while (seen := self.quorum_members(node)) != wanted:
                if time.monotonic() > deadline:
                    log = self.corosync[node].stderr()[-1500:]
                    raise SetupError(f"{node.name}: no quorum of {wanted}, but of {seen}; corosync says:\n{log}")
                time.sleep(POLL_SECONDS)

        on_each(node_wait, nodes)

    def membership_time(self, node, after):
        """When the node's corosync last formed a membership after a time (time.time() of the host), or None."""
        found = [when for when in map(_membership_parse, self.corosync[node].stderr().splitlines()) if when]
        return found[-1] if found and found[-1] > after else None

    def membership_wait(self, nodes, after, seconds=120):
        """Waits until each node's corosync has formed a membership after that time; returns the last such time."""
        deadline = time.monotonic() + seconds
        while None in (times := [self.membership_time(node, after) for node in nodes]):
            if time.monotonic() > deadline:
                raise SetupError(f"corosync has formed no membership for {seconds} s")
            time.sleep(POLL_SECONDS)
        return max(times)

    # --- faults -------------------------------------------------------------------------------------------------

    def partition(self, *nodes):
        """Cuts each given node off from all others; commands and disks still reach it."""
        for node in nodes:
            command_run("ip", "link", "set", node.tap, "nomaster")

    def heal(self, *nodes):
        for node in nodes or self.nodes:
            command_run("ip", "link", "set", node.tap, "master", BRIDGE)

    def link_set(self, is_up):
        """Cuts the members off from each other, or joins them again. All still reach a node that is no member."""
        for node in self.members:
            command_run("bridge", "link", "set", "dev", node.tap, "isolated", "off" if is_up else "on")

    def freeze(self):
        """Stops all living nodes; what their disks were doing is over when this returns."""
        self.freezes.append((time.time(), None))
        for node in self.nodes:
            if node.alive():
                node.pause()
        for node in self.nodes:
            if node.alive():
                node.settle_wait()

    def thaw(self):
        for node in self.nodes:
            if node.alive():
                node.resume()
        self.freezes[-1] = (self.freezes[-1][0], time.time())

    def power_cut(self):
        """All nodes die at the same moment."""
        self.freeze()
        for node in self.nodes:
            node.kill()
        self.thaw()

    def disk_take(self, name):
        """Takes a disk away while no node runs: an empty one is in its place."""
        os.rename(self.disk_path(name), self.disk_path(name) + ".away")
        self._disk_make(self.disk_path(name), os.path.getsize(self.disk_path(name) + ".away"))

    def disk_return(self, name):
        os.rename(self.disk_path(name) + ".away", self.disk_path(name))

    def frozen_seconds(self, begin, end):
        """How much of that time the cluster was frozen."""
        return sum(max(0.0, min(end, until) - max(begin, since)) for since, until in self.freezes if until)

    def waited_seconds(self, begin, end):
        """How long something took, without the time in which the host did not let a node run."""
        lost = self.frozen_seconds(begin, end) + self._lost_time.seconds(begin, end)
        return max(0.0, end - begin - lost)


class FourDiskCluster(Cluster):
    disk_names = FOUR_DISKS
