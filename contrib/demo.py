#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Shows a mirror that a cluster shares: three real Linux kernels on this machine, two disks, and then a third one.

Run as root on Debian 12 or 13. Installs the packages it needs, builds, boots, and tells what happens.
"""

import argparse
import json
import os
import random
import signal
import socket
import subprocess
import sys
import textwrap
import time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "cluster-tests", "uml"))
sys.dont_write_bytecode = True

# pylint: disable=wrong-import-position
from umlcluster import checks, guest  # noqa: E402
from umlcluster.cluster import Cluster, machine_check, on_each  # noqa: E402
from umlcluster.daemon import Daemon, daemons_start  # noqa: E402
from umlcluster.external.mirror import ExternalMirror  # noqa: E402
from umlcluster.external.testbed import Testbed  # noqa: E402
from umlcluster.load import WriterLoad  # noqa: E402
from umlcluster.mirror import Mirror  # noqa: E402
from umlcluster.node import CommandError  # noqa: E402
from umlcluster.sandbox import SetupError, fork_single_threaded, sandbox_run, work_dir_create  # noqa: E402

BUILD_DIR = os.path.join(ROOT, "build", "gcc")  # the tests go on with this build
STATE_FILE = "/run/mirrorlogd-demo.json"
COPY_SECONDS = 300
LEG_DELAY_MS = 5  # the second disk is slower, so that the disks of a dead node do differ
DISKS = ("leg0", "spare")  # at the end
BAR_WIDTH = 50
WIDTH = 120
COMMAND_SECONDS = 300
BUILD_SECONDS = 1800
ANSWER_SECONDS = 900  # of a kept cluster; longer than the deadlines of all steps of `boot` together

KEPT_COMMANDS = """\
  contrib/demo exec 1 mirrorlogctl status       run a command on node 1 (2, 3)
  contrib/demo exec 2 'dmsetup status'          a quoted text goes to the shell of the node
  contrib/demo kill 3                           cut the power of node 3
  contrib/demo boot 3                           boot it again, start all it had
  contrib/demo cut 3 | contrib/demo join 3      cut the node off the network, put it back
  contrib/demo compare                          compare the two disks (meaningful when nobody writes)
  contrib/demo stop                             end it all, nothing is left behind
"""
EPILOG = "With --keep the cluster stays up when the show is over. Then:\n" + KEPT_COMMANDS


class Failed(Exception):
    """The demonstration cannot go on; the text says why and what to do."""


# --- telling ----------------------------------------------------------------------------------------------------------

_start = time.monotonic()


def say(text):
    print(text, flush=True)


def narrate(text: str) -> None:
    say(textwrap.fill(text, WIDTH, initial_indent="  ", subsequent_indent="  ", break_on_hyphens=False))


def step(text):
    say(f"\n[{time.monotonic() - _start:5.1f} s] {text}")


def bar(mirror, daemon, load):
    """Shows the progress of the resync until both disks are good; on something that is no terminal, a line now and then.
    Returns the MiB copied per second and the writes per second during that time."""
    def sample():
        return time.monotonic(), status["dirty_regions"], load.total()

    shown, deadline, first = -1, time.monotonic() + COPY_SECONDS, None
    while True:
        status = daemon.mirror_status(mirror.name)
        if status and status["regions"]:
            done = 100 - 100 * status["dirty_regions"] // status["regions"]
            good = status["state"] == "good"
            first = first or sample()
            seconds, regions, writes = (abs(now - then) for now, then in zip(sample(), first))
            rates = regions * mirror.region_kib / 1024 / max(seconds, 1), writes / max(seconds, 1)
            line = f"  [{'#' * (BAR_WIDTH * done // 100):{BAR_WIDTH}}] {done:3} %"
            if seconds >= 1:
                line += f"  {rates[0]:5.1f} MiB/s, {rates[1]:4.0f} writes/s"
            if sys.stdout.isatty():
                print("\r" + line, end="\n" if good else "", flush=True)
            elif good or (done < 100 and done // 25 > shown // 25):
                say(line)
            shown = done
            if good:
                return rates
        if time.monotonic() > deadline:
            raise checks.CheckError(f"not copied within {COPY_SECONDS} s: {status}")
        time.sleep(1)


# --- before the show --------------------------------------------------------------------------------------------------


def must(argv, what):
    """Runs a step of the preparation; its output is shown only when it fails."""
    try:
        done = subprocess.run(argv, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=BUILD_SECONDS, check=False)  # fmt: skip
    except subprocess.TimeoutExpired as late:
        output = (late.stdout or b"").decode(errors="replace")
        raise Failed(f"{what} did not finish within {BUILD_SECONDS} s:\n{output[-3000:]}") from late
    if done.returncode != 0:
        raise Failed(f"{what} failed (exit status {done.returncode}):\n{done.stdout[-3000:]}")


def prepare(options):
    """Installs and builds; returns the build directory."""
    if os.geteuid() != 0:
        raise Failed("run this as root: it installs packages, makes network namespaces and boots kernels")
    if not options.no_install:
        if subprocess.run([os.path.join(ROOT, "contrib", "install-deps"), "demo"], check=False).returncode != 0:
            raise Failed("the packages could not be installed; see above")
    if options.build:
        return os.path.abspath(options.build)
    say(f"Building in {os.path.relpath(BUILD_DIR)} ...")
    must([os.path.join(ROOT, "tests", "suite", "compile"), "gcc", str(len(os.sched_getaffinity(0))),
          "daemon/mirrorlogd", "daemon/ctl/mirrorlogctl"], "the build")  # fmt: skip
    return BUILD_DIR


# --- the show ---------------------------------------------------------------------------------------------------------


class Show:
    """The cluster and what runs on it."""

    def __init__(self, build_dir, work_dir):
        self.cluster = Cluster(work_dir, build_dir=build_dir, leg_mib=256)
        self.mirror = Mirror(self.cluster, region_kib=512, leg_delay_ms=LEG_DELAY_MS)
        self.daemons = {}
        self.load = WriterLoad(self.mirror, random.Random(1))

    @property
    def alive(self):
        return [node for node in self.cluster.nodes if node.alive()]

    def tell(self, node, *words):
        """Shows a command of the administrator, runs it, and shows what it says."""
        say(f"  {node.name}# mirrorlogctl {' '.join(words)}")
        for line in self.mirror.tell(node, *words, columns=WIDTH - 4).splitlines():
            say(f"    {line}")

    def rate(self, seconds=4.0):
        """Writes a second of all nodes."""
        before = self.load.total()
        time.sleep(seconds)
        return (self.load.total() - before) / seconds

    def longest_write(self, node, since):
        """Of those that ended after that time; the nodes' time stood still while the disks were compared."""
        return max(end - start - self.cluster.frozen_seconds(start, end) for _, _, start, end in self.load.entries(node, since))

    def boot(self):
        step("Booting three Linux kernels (user-mode-linux), each with corosync, all with the same two disks")
        self.cluster.start()
        version = self.cluster.nodes[0].run("uname", "-r").strip()
        self.cluster.corosync_start()
        self.cluster.quorum_wait()
        say(f"  node1, node2 and node3 run Linux {version} and see each other: the cluster has quorum.")
        self.daemons = daemons_start(self.cluster, fencing="none")
        say("  mirrorlogd runs on all three.")

    def create(self):
        nodes = self.cluster.nodes
        step("Making a mirror of the two disks, which hold different data")
        self.mirror.disks_scramble()
        on_each(self.mirror.disks_create, nodes)
        disks = [self.mirror.disk_device(name) for name in ("leg0", "leg1")]
        self.tell(nodes[0], "create", self.mirror.name, "--shared", "--leg", disks[0], "--leg", disks[1])
        for node in nodes:
            self.tell(node, "activate", self.mirror.name)

    def write_while_copying(self):
        nodes = self.cluster.nodes
        step("All three nodes write into the same regions, while the second disk is still being copied")
        for node in nodes:
            self.load.start(node)
        self.load.progress_wait(nodes)
        self.tell(nodes[0], "status")
        mib, copying = bar(self.mirror, self.daemons[nodes[0]], self.load)
        good = self.rate()
        say(f"  {copying:.0f} writes a second while {mib:.1f} MiB a second were copied, {good:.0f} since then: "
            f"a share of {copying / good:.2f}.")

    def external_table(self) -> None:
        nodes = self.cluster.nodes
        step("Beside it, a second mirror whose table dmsetup loads on all three nodes, as LVM would")
        testbed = Testbed(self.cluster, self.daemons, random.Random(2))
        mirror = ExternalMirror(testbed, name="external", regions=16).change(uuid="demo-log")
        for node in nodes:
            say(f"  {node.name}# dmsetup create {mirror.name} --table \\\n      '{mirror.table.line()}'")
            mirror.create([node])
        mirror.start_load()
        mirror.sync_wait()
        say(f"  {nodes[1].name}# dmsetup status {mirror.name}")
        say(f"    {mirror.dmsetup('status', nodes=[nodes[1]])[0].strip()}")
        self.tell(nodes[1], "status")
        mirror.finish()
        testbed.remove_volumes()
        narrate(f"After `dmsetup remove` on all nodes, both legs hold all {mirror.content.acknowledged_writes()} "
                "acknowledged writes, and the log device is clean.")

    def kill_one(self):
        *survivors, victim = self.cluster.nodes
        step(f"Killing {victim.name} while all three write")
        killed = time.time()
        victim.kill()
        self.load.dead(victim)
        differing, covered = checks.check_dirt_known(self.mirror)
        narrate(f"{len(differing)} regions differ between the disks at this moment; they are among the {len(covered)} "
                "that the disks themselves call marked.")
        self.cluster.membership_wait(survivors, killed)
        self.load.progress_wait(survivors, 100)
        for node in survivors:
            count, longest = len(self.load.entries(node, killed)), self.longest_write(node, killed)
            say(f"  {node.name} went on: {count} writes since, the longest took {longest * 1000:.0f} ms.")
        say(f"  No write waits for corosync, which needed {time.time() - killed:.0f} s to be sure.")
        self.tell(survivors[0], "status")
        say("  This cluster has no fence device, so the administrator says that the node is off:")
        self.tell(survivors[0], "confirm-dead", str(victim.number))

    def replace_disk(self):
        survivors = self.alive
        step("The second disk dies")
        broken = time.time()
        for node in survivors:
            self.mirror.disk_break(node, "leg1")
        self.load.progress_wait(survivors, 100)
        longest = max(self.longest_write(node, broken) for node in survivors)
        say(f"  Writes go on with the other one; the longest took {longest:.1f} s.")
        self.tell(survivors[0], "status")
        say("  A new disk takes its place:")
        self.tell(survivors[0], "replace", self.mirror.name, "1", self.mirror.disk_device("spare"), "--wipe")
        bar(self.mirror, self.daemons[survivors[0]], self.load)
        self.tell(survivors[0], "status")

    def compare(self):
        step("Deactivating, and comparing the disks")
        alive = self.alive
        self.load.stop(alive)
        self.load.slices_remove()
        for node in alive:
            self.tell(node, "deactivate", self.mirror.name)
        total = 0
        for node in self.cluster.nodes:
            record = self.load.record(node)
            checks.check_record(record, node, self.mirror, DISKS)
            total += len(record.entries)
        checks.check_legs_equal(self.mirror, DISKS)
        narrate(f"All {total} acknowledged writes of all three nodes, the dead one's too, are on both disks, "
                "and the disks are identical, byte for byte.")

    def conclude(self):
        say("\nWhat happened: before a write could start, its region was marked on both disks. So when a node died in the")
        say("middle of its writes, the others knew what to copy, and nobody had to wait, to guess, or to copy everything.")

    # --- after the show: --keep ------------------------------------------------------------------------------------

    def command(self, node, argv):
        """Starts a command with the built programs in its path."""
        path = f"{guest.BUILD}:/usr/sbin:/usr/bin:/sbin:/bin"
        if len(argv) == 1:
            argv = ["bash", "-c", argv[0]]
        return node.start("env", f"PATH={path}", *argv)

    def node_boot(self, node):
        node.boot()
        node.boot_wait()
        self.cluster.corosync_start(node)
        self.cluster.quorum_wait([other for other in self.cluster.nodes if other.alive()])
        self.mirror.disks_create(node)
        self.daemons[node] = Daemon(node, fencing="none")
        self.daemons[node].start()
        self.daemons[node].ready_wait()
        self.mirror.activate(node)

    def request(self, words):
        """One command of the user. Returns (exit status, standard output, standard error)."""
        verb, numbers = words[0], words[1:2]
        if verb == "compare":
            differing = self.mirror.differing_regions(DISKS)
            return 0, f"{len(differing)} regions differ\n", ""
        node = self.cluster.nodes[int(numbers[0]) - 1]
        if (verb == "boot") == node.alive():
            return 1, "", f"{node.name} {'runs already' if node.alive() else 'is not running'}\n"
        if verb == "exec":
            command = self.command(node, words[2:])
            return command.wait(COMMAND_SECONDS), command.stdout(), command.stderr()
        {"kill": node.kill, "boot": lambda: self.node_boot(node), "cut": lambda: self.cluster.partition(node),
         "join": lambda: self.cluster.heal(node)}[verb]()  # fmt: skip
        return 0, f"{verb} {node.name}: done\n", ""

    def serve(self, listener):
        """Answers the user's commands, one at a time, until told to stop."""
        while True:
            connection, _ = listener.accept()
            with connection, connection.makefile("rw", encoding="utf-8") as stream:
                words = json.loads(stream.readline())
                try:
                    answer = self.request(words)
                except (CommandError, SetupError, OSError) as error:
                    answer = (1, "", f"{error}\n")
                try:
                    stream.write(json.dumps(answer) + "\n")
                    stream.flush()
                except OSError:
                    pass  # the user did not wait for it


def show_run(options, build_dir, work_dir, ready):
    """Runs in the sandbox. ready: called when --keep has everything up and running again."""
    show = None
    try:
        machine_check(needs_fio=False)
        show = Show(build_dir, work_dir)
        for act in (show.boot, show.create, show.write_while_copying, show.external_table, show.kill_one,
                    show.replace_disk, show.compare):
            act()
        show.conclude()
        if options.keep:
            step("Bringing everything up again, for you")
            show.mirror.activate(*show.alive)
            show.node_boot(show.cluster.nodes[2])
            listener = socket.socket(socket.AF_UNIX)
            listener.bind(os.path.join(work_dir, "control"))
            listener.listen()
            ready()
            show.serve(listener)
        return 0
    except (SetupError, CommandError, checks.CheckError, TimeoutError) as error:
        say(f"\nFAILED: {error}")
        if show:
            logs = f"/tmp/mirrorlogd-demo-logs-{os.getpid()}-{int(time.time())}"
            show.cluster.logs_copy(logs)
            say(f"The kernels' messages and the logs of all programs are in {logs}.")
        return 1


# --- keeping it -------------------------------------------------------------------------------------------------------


def state_read():
    """What is known of the cluster that is kept, or None."""
    try:
        with open(STATE_FILE, encoding="utf-8") as file:
            state = json.load(file)
        # The process must still be the one that wrote the file: its directory says so.
        os.kill(state["supervisor"], 0)
        if os.path.exists(os.path.join(state["work_dir"], "control")):
            return state
    except (FileNotFoundError, ProcessLookupError):
        pass
    return None


def kept_request(words):
    if words[0] not in ("exec", "kill", "boot", "cut", "join", "compare", "stop"):
        raise Failed(f"{words[0]}: no such command; see contrib/demo --help")
    if words[0] not in ("compare", "stop") and (len(words) < 2 or words[1] not in ("1", "2", "3")):
        raise Failed(f"{words[0]} which node? 1, 2 or 3")
    if words[0] == "exec" and len(words) < 3:
        raise Failed("exec what?")
    state = state_read()
    if state is None:
        raise Failed("no cluster is kept here; start one with: contrib/demo --keep")
    if words[0] == "stop":
        os.kill(state["supervisor"], signal.SIGTERM)
        deadline = time.monotonic() + 30
        while os.path.exists(state["work_dir"]):
            if time.monotonic() > deadline:
                raise Failed(f"process {state['supervisor']} does not end")
            time.sleep(0.05)
        return 0
    try:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(ANSWER_SECONDS)
            connection.connect(os.path.join(state["work_dir"], "control"))
            with connection.makefile("rw", encoding="utf-8") as stream:
                stream.write(json.dumps(words) + "\n")
                stream.flush()
                status, output, error = json.loads(stream.readline())
    except (OSError, ValueError) as trouble:
        raise Failed(f"no answer from the kept cluster ({trouble}); end it with: contrib/demo stop") from trouble
    sys.stdout.write(output)
    sys.stderr.write(error)
    return status if status >= 0 else 128 - status


def output_close():
    """From here on nothing is printed: the terminal belongs to the user again."""
    sys.stdout.flush()
    null = os.open(os.devnull, os.O_RDWR)
    os.dup2(null, 1)
    os.dup2(null, 2)


def keep_run(options, build_dir):
    """Runs the show in a background process; returns when that is ready for the user, or has failed."""
    reader, told = os.pipe()
    supervisor = fork_single_threaded()
    if supervisor == 0:
        os.setsid()
        os.close(reader)
        work_dir = work_dir_create()  # by the process that lives as long: its name says who may remove it

        def ready():
            with open(STATE_FILE, "w", encoding="utf-8") as file:
                json.dump({"supervisor": state["pid"], "work_dir": work_dir}, file)
            say("\nThe cluster stays up, with the mirror active on all nodes as /dev/mapper/data. Now you:")
            say(KEPT_COMMANDS)
            output_close()
            os.write(told, b"k")

        # Nobody who started us waits for the end of a pipe, or for a lock, that the cluster holds.
        os.closerange(3, told)
        os.closerange(told + 1, os.sysconf("SC_OPEN_MAX"))
        state = {"pid": os.getpid()}

        def worker_started(_reaper):
            os.close(told)
            output_close()

        code = sandbox_run(lambda: show_run(options, build_dir, work_dir, ready), work_dir, ready=worker_started)
        if os.path.exists(STATE_FILE):
            os.unlink(STATE_FILE)
        os._exit(code)
    os.close(told)
    for name in (signal.SIGINT, signal.SIGTERM):
        signal.signal(name, lambda signum, _frame: os.kill(supervisor, signum))
    kept = os.read(reader, 1)
    if kept:
        return 0
    return os.waitstatus_to_exitcode(os.waitpid(supervisor, 0)[1])


def main():
    parser = argparse.ArgumentParser(
        prog="contrib/demo", description=__doc__, epilog=EPILOG, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--keep", action="store_true", help="leave the cluster running, to play with")
    parser.add_argument("--no-install", action="store_true", help="do not install packages")
    parser.add_argument("--build", metavar="DIR", help="use this build directory as it is")
    parser.add_argument("command", nargs=argparse.REMAINDER, metavar="COMMAND", help="for a kept cluster, see below")
    options = parser.parse_args()
    try:
        if options.command:
            return kept_request(options.command)
        if options.keep and state_read():
            raise Failed("a cluster is kept already; end it with: contrib/demo stop")
        build_dir = prepare(options)
        global _start
        _start = time.monotonic()
        if options.keep:
            return keep_run(options, build_dir)
        work_dir = work_dir_create()
        return sandbox_run(lambda: show_run(options, build_dir, work_dir, None), work_dir)
    except (Failed, SetupError) as error:
        print(f"demo: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:  # before anything was booted; from then on sandbox_run() sees to it
        print("demo: interrupted", file=sys.stderr)
        return 128 + signal.SIGINT


if __name__ == "__main__":
    sys.exit(main())
