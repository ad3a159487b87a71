#!/usr/bin/python3 -S
# SPDX-License-Identifier: GPL-2.0-or-later
"""Process 1 inside a node: sets the node up, then runs commands for the host until the node is killed.

Commands come and answers go through files in a directory of the host (hostfs, mounted sync). That needs neither
network nor interrupts, both of which user-mode-linux may lose, and what a process wrote before its node was
killed is there to read afterwards.

  cmd/ID.json  {"argv": [...], "env": {...}}   host -> node: start this
  cmd/ID.ask   {"socket": ..., "line": ...}    host -> node: send this to a Unix socket; the answer is its output
  cmd/ID.kill-N  signal number                 host -> node: signal its process group, in the order of N
  out/ID.out, out/ID.err                       the command's output, as it is written
  out/ID.rc    exit status, -N: signal N       node -> host: it ended
"""

import ctypes
import json
import mmap
import os
import select
import signal
import socket
import sys
import time

MS_RDONLY = 1
MS_SYNCHRONOUS = 16
MS_BIND = 4096

SHARE_ENV = "guest_share"
SHARE = "/run/share"
INIT = SHARE + "/init"  # if this script exists, it becomes process 1, and a child runs the commands
BUILD = "/run/build"
MODULE_ROOT = "/run/modules"
MODULES = ("dm-mod", "dm-mirror", "dm-log-userspace", "dm-delay", "dm-zero", "dm-dust", "dm-flakey", "dm-unstripe", "cn",
           "loop")  # fmt: skip
# Each look costs a millisecond of a processor: often only as long as somebody is asking.
POLL_SECONDS = 0.01
IDLE_POLL_SECONDS = 0.06
IDLE_AFTER_POLLS = 5
ANSWER_SECONDS = 3
READER_COUNT = 4
READER_SECONDS = 0.24  # four readers: one read every 60 ms, and one lost interrupt does not stop them all

_libc = ctypes.CDLL(None, use_errno=True)


def must(*argv):
    """Without the subprocess module, which is slow to import in a node."""
    if os.waitpid(os.posix_spawnp(argv[0], argv, os.environ), 0)[1] != 0:
        raise OSError(f"{' '.join(argv)} has failed")


def mount(kind, where, options="", source="none", flags=0):
    """Without mount(8): a process costs user-mode-linux 50 ms."""
    if _libc.mount(source.encode(), where.encode(), kind.encode(), flags, options.encode()) != 0:
        raise OSError(ctypes.get_errno(), f"mount {kind} on {where}")


def share_mount(path):
    mount("proc", "/proc")
    mount("tmpfs", "/run", "mode=755")
    for where in (SHARE, BUILD, MODULE_ROOT + "/lib/modules", "/run/lock"):
        os.makedirs(where)
    mount("hostfs", SHARE, path, flags=MS_SYNCHRONOUS)


def mounts_make(config):
    mount("sysfs", "/sys")
    with open("/sys/kernel/uevent_helper", "w", encoding="ascii") as file:
        file.write("\n")  # no process for each event of a device
    if not os.path.ismount("/dev"):
        mount("devtmpfs", "/dev")
    mount("hostfs", BUILD, config["build"], flags=MS_RDONLY)
    for path in ("/tmp", "/var/lib", "/var/log", "/etc/corosync", "/dev/shm", "/dev/pts"):
        if not os.path.isdir(path):
            os.makedirs(path)
        mount("devpts" if path.endswith("pts") else "tmpfs", path)
    os.makedirs("/var/lib/corosync")
    os.makedirs("/var/log/corosync")
    mount("none", MODULE_ROOT + "/lib/modules", source=config["module_dir"], flags=MS_BIND)
    # All nodes share the host's root, but each is a machine of its own.
    write_whole("/run/machine-id", config["machine_id"] + "\n")
    mount("none", "/etc/machine-id", source="/run/machine-id", flags=MS_BIND)


def network_start(config):
    socket.sethostname(config["name"])
    write_whole("/run/ip-commands", f"link set lo up\naddress add {config['address']} dev eth0\nlink set eth0 up\n")
    must("ip", "-batch", "/run/ip-commands")


def idle_disk_read(path):
    """Reads an unused disk for ever: each end of a read also delivers the ends that user-mode-linux had lost."""
    buffer = mmap.mmap(-1, 4096)
    fd = os.open(path, os.O_RDONLY | os.O_DIRECT)
    while True:
        os.preadv(fd, [buffer], 0)
        time.sleep(READER_SECONDS)


def readers_start(path):
    for index in range(READER_COUNT):
        if os.fork() == 0:
            # All else in the node waits for them, the load too. corosync has 99.
            os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(50))
            time.sleep(index * READER_SECONDS / READER_COUNT)
            idle_disk_read(path)


def write_whole(path, text):
    with open(path + ".new", "w", encoding="utf-8") as file:
        file.write(text)
    os.rename(path + ".new", path)


def request_take(name: str) -> bytes:
    path = f"{SHARE}/cmd/{name}"
    with open(path, "rb", buffering=0) as file:
        request = file.readall()
    os.unlink(path)
    return request


class Query(socket.socket):
    """One line to a Unix socket and one line back, which costs far less than a process. It never blocks."""

    def __init__(self, number: str) -> None:
        super().__init__(socket.AF_UNIX, socket.SOCK_STREAM | socket.SOCK_NONBLOCK)
        request = json.loads(request_take(f"{number}.ask"))
        self._number = number
        self._answer = b""
        self._deadline = time.monotonic() + ANSWER_SECONDS
        try:
            self.connect(request["socket"])
            self.sendall(request["line"].encode() + b"\n")
        except OSError:
            self._deadline = 0

    def advance(self) -> bool:
        """Returns whether it still waits. Otherwise it has reported like a command, with status 0 for a whole line."""
        try:
            while not self._answer.endswith(b"\n") and (data := self.recv(16384)):
                self._answer += data
        except OSError as error:
            if isinstance(error, BlockingIOError) and time.monotonic() < self._deadline:
                return True
        self.close()
        with open(f"{SHARE}/out/{self._number}.out", "wb") as file:
            file.write(self._answer)
        write_whole(f"{SHARE}/out/{self._number}.rc", "0" if self._answer.endswith(b"\n") else "1")
        return False


def command_start(number, environment):
    request = json.loads(request_take(f"{number}.json"))
    flags = os.O_WRONLY | os.O_CREAT | os.O_APPEND
    actions = [
        (os.POSIX_SPAWN_OPEN, 0, "/dev/null", os.O_RDONLY, 0),
        (os.POSIX_SPAWN_OPEN, 1, f"{SHARE}/out/{number}.out", flags, 0o644),
        (os.POSIX_SPAWN_OPEN, 2, f"{SHARE}/out/{number}.err", flags, 0o644),
    ]
    argv = request["argv"]
    try:
        return os.posix_spawnp(
            argv[0], argv, {**environment, **request.get("env", {})}, file_actions=actions, setsid=True
        )
    except OSError as error:
        write_whole(f"{SHARE}/out/{number}.err", f"{argv[0]}: {error}\n")
        write_whole(f"{SHARE}/out/{number}.rc", "127")
        return None


def command_signal(number, name, running):
    signum = int(request_take(name))
    for pid, other in running.items():
        if other == number:
            try:
                os.killpg(pid, signum)
            except ProcessLookupError:
                pass


def children_reap(running):
    """Reports the commands that have ended; returns whether there were any."""
    ended = False
    while True:
        try:
            pid, status = os.waitpid(-1, os.WNOHANG)
        except ChildProcessError:
            return ended
        if pid == 0:
            return ended
        number = running.pop(pid, None)
        ended = ended or number is not None
        if number is not None:
            write_whole(f"{SHARE}/out/{number}.rc", str(os.waitstatus_to_exitcode(status)))


def commands_serve(variables):
    environment = {
        "PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
        "HOME": "/root",
        "LANG": "C.UTF-8",
        "TERM": "dumb",
        **variables,
    }
    running = {}
    queries = []
    idle_polls = 0
    # The end of a command interrupts the wait.
    ended, wakeup = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
    signal.signal(signal.SIGCHLD, lambda *_: None)
    signal.set_wakeup_fd(wakeup)
    while True:
        idle_polls += 1
        for name in sorted(os.listdir(SHARE + "/cmd")):
            number, _, kind = name.rpartition(".")
            if kind == "ask":
                queries.append(Query(number))
            elif kind == "json":
                idle_polls = 0
                pid = command_start(number, environment)
                if pid is not None:
                    running[pid] = number
            elif kind.startswith("kill-"):
                idle_polls = 0
                command_signal(number, name, running)
        queries = [query for query in queries if query.advance()]
        if ended in select.select([ended, *queries], [], [], POLL_SECONDS if idle_polls < IDLE_AFTER_POLLS else IDLE_POLL_SECONDS)[0]:
            os.read(ended, 4096)
            if children_reap(running):
                idle_polls = 0


def main():
    os.environ["PATH"] = "/usr/sbin:/usr/bin:/sbin:/bin"
    share_mount(os.environ[SHARE_ENV])
    with open(f"{SHARE}/config.json", encoding="utf-8") as file:
        config = json.load(file)
    mounts_make(config)
    must("modprobe", "-d", MODULE_ROOT, "-a", *MODULES)
    network_start(config)
    readers_start(config["idle_disk"])
    if os.path.exists(INIT) and os.fork() != 0:
        os.execv("/bin/bash", ["bash", "-e", INIT])
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    with open("/proc/sys/kernel/random/boot_id", encoding="ascii") as file:
        write_whole(f"{SHARE}/boot-{config['boot']}", file.read())
    # no udev here: dmsetup makes the nodes in /dev/mapper itself
    commands_serve({"DM_DISABLE_UDEV": "1", "MIRRORLOGD_CHECK_INVARIANTS": config["check_invariants"]})


if __name__ == "__main__":
    try:
        main()
    except BaseException as error:  # process 1 must say why before the kernel panics over its end
        print(f"guest: {error!r}", file=sys.stderr, flush=True)
        raise
