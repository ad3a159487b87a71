# SPDX-License-Identifier: GPL-2.0-or-later
"""One daemon lives through many faults and commands, and what it uses does not grow."""

import signal
import statistics
import time
from collections.abc import Callable

from umlcluster import checks
from umlcluster.busy import DISK_BROKEN, Busy
from umlcluster.daemon import RUN_DIR
from umlcluster.external.dlm import GatedSwitch, dlm_start
from umlcluster.lab import Lab, test, wait_until
from umlcluster.node import Node
from umlcluster.outage import CTL

from .rounds import leg_choose, leg_fails, leg_hangs, leg_taken_out, some
from .shortcut_tests import write_counts
from .spread_read_tests import spread

PERIOD_SECONDS = 30
CYCLES_MIN = 3
BURST_SECONDS = 10
SAMPLES = 20  # they must outlast the disk I/O that follows a step
# The allocator keeps some freed memory, and a queue its largest size. The record of incidents fills up to
# INCIDENTS_PER_SUBJECT of daemon/status/incidents.h. All other figures may not grow at all.
SLACK = {"memory KiB": 512, "address space KiB": 8192, "incidents": 8}
FIGURES = {
    "memory KiB": "awk '/^RssAnon/ { print $2 }' $process/status",
    "address space KiB": "awk '/^VmSize/ { print $2 }' $process/status",
    "threads": "awk '/^Threads/ { print $2 }' $process/status",
    # Threads that do disk I/O have descriptor tables of their own. Those that share one list the same entries.
    "descriptors": "find $process/task/*/fd -type l -printf '%f %l\\n' | sort -u | wc -l",
    "processes": "pgrep --count mirrorlog",
    "state files": f"find {RUN_DIR} /var/lib/mirrorlogd | wc -l",
    # disk-history is not the daemon's: mirrorlogctl appends to it whenever a disk leaves.
    "state KiB": f"du --summarize --total -k --exclude=disk-history --exclude=incidents {RUN_DIR} /var/lib/mirrorlogd"
                 " | awk 'END { print $1 }'",
    "incidents": "grep -o '\"began_s\"' /var/lib/mirrorlogd/incidents | wc -l",
    # These two exist only while writes are routed and reads are spread.
    "dm devices": "dmsetup ls | grep -cvw -e data:direct -e data:spread",
    "loop devices": "losetup --all | wc -l",
}
Usage = dict[str, int]


class Enduring(Busy):
    """The daemon of the first node is never restarted."""

    log_option = "-f"

    def __init__(self, lab: Lab) -> None:
        self.switch: GatedSwitch | None = None
        super().__init__(lab, token_ms=5000, fencing="dlm", think_ms=150, slices_per_node=2)
        self.routes = False
        self.witness = self.nodes[0]
        self._pid = self._running_pid()

    def prepare(self, nodes: list[Node]) -> None:
        self.switch = self.switch or GatedSwitch(self.cluster)
        dlm_start(self.cluster, nodes)

    def _running_pid(self) -> str:
        return self.witness.run("cat", f"{RUN_DIR}.pid").strip()

    def victim(self) -> Node:
        return self.lab.chance.choice(self.nodes[1:])

    def tell(self, *words: str) -> None:
        self.mirror.tell(some(self)[0], *words)

    def usage(self) -> Usage:
        """The least of the samples: threads and helpers come and go with the load, and what has leaked is in every sample."""
        checks.expect("the daemon's process", self._running_pid(), self._pid)
        script = "\n".join([f"process=/proc/{self._pid}", *(f"{command} 2>/dev/null" for command in FIGURES.values())])
        samples = [[int(word) for word in self.witness.shell(script).split()] for _ in range(SAMPLES)]
        series = dict(zip(FIGURES, zip(*samples), strict=True))
        # A listing can miss the descriptors of a thread that ends meanwhile, so the least of those may be too low.
        return {name: (statistics.median_low if name == "descriptors" else min)(values) for name, values in series.items()}


def node_is_fenced(busy: Enduring, fault: Callable[[Node], None]) -> None:
    victim = busy.victim()
    fault(victim)
    wait_until(f"{victim.name} is fenced", lambda: busy.switch.cuts)
    checks.expect("the fenced nodes", {name for _, name in busy.switch.cuts}, {victim.name})
    busy.load.dead(victim)
    checks.check_dirt_known(busy.mirror)
    busy.cluster.heal()
    busy.come_back(victim)
    busy.switch.cuts.clear()


def node_dies(busy: Enduring) -> None:
    node_is_fenced(busy, busy.kill)


def node_is_cut_off(busy: Enduring) -> None:
    node_is_fenced(busy, busy.cluster.partition)


def daemon_is_killed(busy: Enduring) -> None:
    victim = busy.victim()
    busy.daemons[victim].kill()
    busy.daemons_start([victim])
    busy.mirror.activate(victim)  # it returns when the new daemon has taken over


def daemon_stands_still(busy: Enduring) -> None:
    daemon = busy.daemons[some(busy)[0]]
    daemon.signal(signal.SIGSTOP)
    time.sleep(busy.lab.chance.uniform(1, 5))
    daemon.signal(signal.SIGCONT)


def mirror_is_reactivated(busy: Enduring) -> None:
    nodes = some(busy)
    busy.deactivate(*nodes)
    busy.activate(*nodes)


def disk_is_slow(busy: Enduring) -> None:
    node, (_, disk) = some(busy)[0], leg_choose(busy)
    busy.mirror.disk_lag(node, disk, 300)
    time.sleep(BURST_SECONDS)
    busy.mirror.disk_mend(node, disk)


def third_leg_comes_and_goes(busy: Enduring) -> None:
    disk = busy.mirror.disk_device(busy.mirror.spare_disk())
    busy.tell("add", "data", disk, "--wipe")
    busy.good_wait()
    busy.tell("remove", "data", disk)


def spare_takes_over(busy: Enduring) -> None:
    busy.allowed = DISK_BROKEN
    busy.tell("spare", "add", "data", busy.mirror.disk_device(busy.mirror.spare_disk()), "--wipe")
    busy.tell("fail", "data", str(leg_choose(busy)[0]))
    busy.tell("spare", "use", "data")


def source_changes(busy: Enduring) -> None:
    busy.tell("set-source", "data", busy.mirror.disk_device(busy.mirror.source_and_other()[1]))


def legs_are_verified(busy: Enduring) -> None:
    busy.tell("verify", "data", "--fail-on-mismatch")


def burst_with_spread_reads(busy: Enduring) -> None:
    """fio is fast enough to be routed, and reads what it has written."""
    spread(busy)
    routed = write_counts(busy.witness)[0]
    device = busy.mirror.slice_create(busy.witness, 1)
    load = checks.fio_start(busy.witness, device, BURST_SECONDS, busy.lab.chance.randrange(1 << 30))
    checks.fio_check(load, 10 * BURST_SECONDS)
    # The count begins again if the device is created anew.
    checks.expect("writes were routed", write_counts(busy.witness)[0] not in (0, routed), True)
    busy.mirror.slice_remove(busy.witness, 1)
    busy.tell("set", "data", "--spread-reads", "off")


def external_table_comes_and_goes(busy: Enduring) -> None:
    disk = busy.mirror.disk_device(busy.mirror.spare_disk())
    table = f"0 2048 mirror userspace 3 brief-{time.time_ns()} clustered-core 256 2 {disk} 32768 {disk} 36864 1 handle_errors"
    for node in busy.nodes:
        node.run("dmsetup", "create", "brief", "--table", table)
    wait_until("the table is in sync", lambda: " 8/8 " in busy.witness.run("dmsetup", "status", "brief"))
    for node in busy.nodes:
        node.run("dmsetup", "remove", "--retry", "brief")


def queries(busy: Enduring) -> None:
    for words in "trace on", "status", "status --json", "metrics", "check", "scan", "spare list", "dump", "trace off":
        busy.witness.run(CTL, *words.split())
    listener = busy.witness.start(CTL, "events")
    wait_until("an event is printed", listener.stdout)
    listener.signal(signal.SIGKILL)


STEPS: list[Callable[[Enduring], object]] = [
    node_dies, node_is_cut_off, daemon_is_killed, daemon_stands_still, mirror_is_reactivated, leg_fails, leg_hangs, leg_taken_out,
    disk_is_slow, third_leg_comes_and_goes, spare_takes_over, source_changes, legs_are_verified, burst_with_spread_reads,
    external_table_comes_and_goes, queries,
]  # fmt: skip


def check_no_growth(samples: list[Usage]) -> None:
    """Each figure falls back in the last third of the run to where it was in the first."""
    third = len(samples) // 3
    for name in FIGURES:
        before, after = max(sample[name] for sample in samples[:third]), min(sample[name] for sample in samples[-third:])
        if after > before + SLACK.get(name, 0):
            raise checks.CheckError(f"{name} has grown from {before} to {after}")


@test
def endurance(lab: Lab) -> None:
    """Faults and commands under load, for --seconds or three times each. Nothing that the first node's daemon uses grows."""
    busy = Enduring(lab)
    period = min(PERIOD_SECONDS, lab.options.seconds / CYCLES_MIN / len(STEPS))
    begin, done = time.monotonic(), 0
    samples: list[Usage] = []
    while len(samples) < CYCLES_MIN or time.monotonic() < begin + lab.options.seconds:
        for step in lab.chance.sample(STEPS, len(STEPS)):
            lab.notes[:] = [f"step {done + 1}, {step.__name__}"]
            step(busy)
            busy.load.progress_wait(busy.nodes)
            busy.check()
            done += 1
            time.sleep(max(0.0, begin + done * period - time.monotonic()))
        samples.append(busy.usage())
        figures = ", ".join(f"{value} {name}" for name, value in samples[-1].items())
        print(f"# {time.monotonic() - begin:.0f} s: {figures}", flush=True)
    lab.notes[:] = [f"{done} steps, {busy.load.total()} writes"]
    check_no_growth(samples)
    busy.end()
