# SPDX-License-Identifier: GPL-2.0-or-later
"""Nodes as namespaces, a bridge for each side of a partition, corosync in each node.

To be used inside sandbox_run(): all processes, mounts and links then end with the sandbox.
"""

import contextlib
import ctypes
import os
import pathlib
import re
import signal
import subprocess
import time
import uuid

from umlcluster import transport
from umlcluster.sandbox import SetupError, command_run

MNT_DETACH = 2
NETWORK = "10.77.0."
# In milliseconds. Corosync gives up a node after `token` and `consensus`, and then forms a new ring.
SHORT_TIMEOUTS = {"token": 1000, "consensus": 1200, "join": 50, "send_join": 0}
# For many nodes, which wait for the host's processors.
LONG_TIMEOUTS = {"token": 5000, "consensus": 6000, "join": 500, "send_join": 80}
MANY_NODES = 16
# A killed process ends at once, but the machine may be busy.
END_SECONDS = 60
# Sets up a node's mounts, then holds its namespaces until standard input is closed.
# Arguments: the file with the boot ID, the file with the machine ID, the text of corosync.conf.
HOLDER_SCRIPT = """
tmpfs() { mount -n -t tmpfs -o "size=$2,mode=0755" tmpfs "$1"; }
tmpfs /run 64m
tmpfs /dev/shm 512m
tmpfs /etc/corosync 1m
tmpfs /var/lib/corosync 16m
mount -n --bind "$1" /proc/sys/kernel/random/boot_id
mount -n --bind "$2" /etc/machine-id
printf %s "$3" >/etc/corosync/corosync.conf
echo ready
exec cat >/dev/null 2>&1
"""

_libc = ctypes.CDLL(None, use_errno=True)


def poll(condition, seconds, what, interval=0.05):
    """Waits until condition() is true and returns its value; TimeoutError after `seconds`."""
    end = time.monotonic() + seconds
    while not (value := condition()):
        if time.monotonic() > end:
            raise TimeoutError(f"{what}: not within {seconds:g} s")
        time.sleep(interval)
    return value


def _mount(source, target, kind, flags=0, options=""):
    if _libc.mount(str(source).encode(), str(target).encode(), kind.encode(), flags, options.encode()) != 0:
        raise OSError(ctypes.get_errno(), f"mount {target}")


def tmpfs_mount(target, size_mib):
    _mount("tmpfs", target, "tmpfs", 0, f"size={size_mib}m,mode=0755")


def tmpfs_remove(target):
    """The mount, and the empty directory under it. Without a mount the sandbox has removed the directory."""
    _libc.umount2(str(target).encode(), MNT_DETACH)
    with contextlib.suppress(FileNotFoundError):
        os.rmdir(target)


class Process:
    """A process in a node. Its output goes to a file."""

    def __init__(self, node, name, argv, stdout=None, env=None):
        self.log_path = node.cluster.work_dir / f"{node.name}-{name}.log"
        # Appended: a program that is started again goes on in the same file.
        with open(self.log_path, "ab") as log:
            self.popen = subprocess.Popen(node.enter_argv() + [str(arg) for arg in argv], stdin=subprocess.DEVNULL,
                                          stdout=stdout or log, stderr=log, env=env, start_new_session=True)

    def alive(self):
        return self.popen.poll() is None

    def signal(self, number):
        if self.alive():
            self.popen.send_signal(number)

    def stopped(self):
        """After SIGSTOP: has each of its threads come to rest? One that waits for a disk does so first."""
        states = []
        for stat in pathlib.Path(f"/proc/{self.popen.pid}/task").glob("*/stat"):
            with contextlib.suppress(OSError):  # a thread that has ended
                states.append(stat.read_text(errors="replace").rpartition(")")[2].split()[0])
        return all(state in "TtZX" for state in states)

    def kill(self):
        self.signal(signal.SIGKILL)
        self.popen.wait(END_SECONDS)

    def log_text(self):
        return self.log_path.read_text(errors="replace")


class Node:
    """One node: namespaces held by a process that only sleeps, and what runs in them."""

    def __init__(self, cluster, node_id):
        self.cluster = cluster
        self.node_id = node_id
        self.name = f"n{node_id}"
        self.machine_id = uuid.uuid4().hex
        self.processes = {}
        self.boot()

    def boot(self):
        """Makes the namespaces. After each boot /run is empty, and the boot id is another one."""
        argv = ["unshare", "--mount", "--net", "sh", "-ec", HOLDER_SCRIPT, "sh", self._id_file("boot_id", uuid.uuid4()),
                self._id_file("machine-id", self.machine_id), self.cluster.corosync_conf()]
        self._holder = subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        self.holder = self._holder.pid
        with self._holder.stdout as output:
            answer = output.read().strip()
        if answer != "ready":
            self._holder_end()
            raise SetupError(f"{self.name}: {answer or 'no namespaces'}")
        outside = f"v{self.name}"
        inside = ["nsenter", f"--net=/proc/{self.holder}/ns/net", "ip"]
        command_run("ip", "link", "add", outside, "type", "veth", "peer", "name", "eth0", "netns", str(self.holder))
        command_run("ip", "link", "set", outside, "master", "br0", "up")
        command_run(*inside, "link", "set", "lo", "up")
        command_run(*inside, "addr", "add", f"{NETWORK}{self.node_id}/24", "dev", "eth0")
        command_run(*inside, "link", "set", "eth0", "up")

    def _id_file(self, name, text):
        """Writes a file that the holder mounts over one of the host's IDs, and returns its path."""
        own = self.cluster.work_dir / f"{self.name}-{name}"
        own.write_text(f"{text}\n")
        return own

    def _holder_end(self):
        self._holder.stdin.close()
        self._holder.kill()
        self._holder.wait(END_SECONDS)

    def enter_argv(self):
        return ["nsenter", f"--net=/proc/{self.holder}/ns/net", f"--mount=/proc/{self.holder}/ns/mnt", "--"]

    def path(self, path):
        """A path inside the node as this process sees it."""
        return f"/proc/{self.holder}/root{path}"

    def start(self, name, argv, **kwargs):
        self.processes[name] = Process(self, name, argv, **kwargs)
        return self.processes[name]

    def run(self, *argv, timeout=60):
        return subprocess.run(self.enter_argv() + [str(arg) for arg in argv], stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=timeout, check=False)

    def process_kill(self, name):
        if process := self.processes.pop(name, None):
            process.kill()

    def corosync_start(self):
        return self.start("corosync", ["corosync", "-f"])

    def quorum(self):
        """(quorate, number of nodes of the ring), (False, 0) without corosync."""
        try:
            text = self.run("corosync-quorumtool", "-s").stdout
        except subprocess.TimeoutExpired:  # corosync is forming a ring
            return False, 0
        quorate = re.search(r"^Quorate:\s+(\w+)", text, re.M)
        nodes = re.search(r"^Nodes:\s+(\d+)", text, re.M)
        return (quorate.group(1) == "Yes", int(nodes.group(1))) if quorate and nodes else (False, 0)

    def pids(self):
        """Of all that runs in the node, whoever has started it."""
        own = os.readlink(f"/proc/{self.holder}/ns/mnt")
        found = []
        for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
            with contextlib.suppress(OSError):  # it has ended
                if pid != self.holder and os.readlink(f"/proc/{pid}/ns/mnt") == own:
                    found.append(pid)
        return found

    def signal(self, number):
        """To all that runs in the node, corosync first: it must not say that the others have ended."""
        if corosync := self.processes.get("corosync"):
            corosync.signal(number)
        for pid in self.pids():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def kill(self):
        """The node loses power."""
        deadline = time.monotonic() + END_SECONDS
        while pids := self.pids():
            if time.monotonic() > deadline:
                raise TimeoutError(f"{self.name}: processes {pids} survive SIGKILL for {END_SECONDS} s")
            self.signal(signal.SIGKILL)
            time.sleep(0.001)
        for process in self.processes.values():
            process.popen.wait(END_SECONDS)
        self.processes.clear()

    def destroy(self):
        """The namespaces end, with all that is in them."""
        self.kill()
        self._holder_end()
        # The link may have ended with the namespace already.
        subprocess.run(["ip", "link", "del", f"v{self.name}"], capture_output=True, timeout=END_SECONDS, check=False)

    def reboot(self):
        self.destroy()
        self.boot()


class Cluster:
    """Nodes 1 .. count on a bridge. stop() cleans up after a start() that failed, too."""

    def __init__(self, work_dir):
        self.work_dir = pathlib.Path(work_dir)
        self.count = 0
        self.bridges = 0
        self.nodes = {}

    def start(self, count):
        self.count = count
        command_run("ip", "link", "set", "lo", "up")
        self._bridge_make()
        for node_id in range(1, count + 1):
            self.nodes[node_id] = Node(self, node_id)

    def _bridge_make(self):
        # Without snooping a bridge passes on everything from the first frame.
        command_run("ip", "link", "add", "name", f"br{self.bridges}", "type", "bridge", "forward_delay", "0",
                    "mcast_snooping", "0")
        command_run("ip", "link", "set", f"br{self.bridges}", "up")
        self.bridges += 1

    def corosync_conf(self):
        nodes = "".join(f"  node {{\n    ring0_addr: {NETWORK}{i}\n    name: n{i}\n    nodeid: {i}\n  }}\n"
                        for i in range(1, self.count + 1))
        timeouts = SHORT_TIMEOUTS if self.count < MANY_NODES else LONG_TIMEOUTS
        totem = "".join(f"  {name}: {ms}\n" for name, ms in timeouts.items())
        return (f"totem {{\n  version: 2\n  cluster_name: netns\n{transport.totem_lines()}"
                f"  token_coefficient: 0\n{totem}}}\n"
                "logging {\n  to_stderr: yes\n  to_syslog: no\n  to_logfile: no\n  timestamp: hires\n}\n"
                "quorum {\n  provider: corosync_votequorum\n}\n"
                f"nodelist {{\n{nodes}}}\n")

    def __iter__(self):
        return iter(self.nodes.values())

    def __getitem__(self, node_id):
        return self.nodes[node_id]

    def corosync_start(self):
        for node in self:
            node.corosync_start()

    def quorum_wait(self, nodes=None, seconds=90):
        """Until all of them are quorate and see exactly each other."""
        nodes = list(nodes or self)
        poll(lambda: all(node.quorum() == (True, len(nodes)) for node in nodes), seconds,
             f"quorum of {len(nodes)} nodes", interval=0.2)

    def partition(self, *sides):
        """Each side, a list of node ids, gets a bridge of its own; nodes that are not named stay where they are."""
        while self.bridges < len(sides):
            self._bridge_make()
        for bridge, side in enumerate(sides):
            for node_id in side:
                command_run("ip", "link", "set", f"v{self.nodes[node_id].name}", "master", f"br{bridge}")

    def heal(self):
        self.partition(list(self.nodes))

    def stop(self):
        for node in self:
            node.destroy()
        for bridge in range(self.bridges):
            command_run("ip", "link", "del", f"br{bridge}")
