# SPDX-License-Identifier: GPL-2.0-or-later
"""Carries out steps, and after each one requires the service and all flushed data."""

import os
import pathlib
import re
import time
from collections.abc import Iterable
from typing import Any

from sequences.sequencer.advice import alternatives

from .. import metadata
from ..checks import CheckError, expect
from ..cluster import on_each
from ..lab import wait_until
from ..node import Node
from ..pacemaker import CHANGE_SECONDS
from ..recipe import GFS2
from .installation import DISKS, Installation, flushed_lines
from .mailbox import NODE, SOON_SECONDS, WINDOWS, Kind, Mailbox, Trouble

RETURN_SECONDS = 480  # two failed starts, and Pacemaker's pauses after them
ADVICE_MAX = 3
HANG_SECONDS = 20  # an outage, but too short for --hang-timeout and for Pacemaker to act
MOVE_RATE = "3M"  # a move then lasts longer than any delay of the notifier but that for quorum
TRACED = re.compile(r"debug .* mirrorlogd\[\d+\]: data: (request|write slot|delivered)")


def mirror_of(disk: str) -> str:
    return next(name for name, disks in DISKS.items() if disk in disks)


class Day:
    def __init__(self, hosts: Installation) -> None:
        self.hosts = hosts
        self.off: set[Node] = set()
        self.standby: set[Node] = set()
        self.mailbox = Mailbox()
        self.steps: list[str] = []

    @property
    def online(self) -> list[Node]:
        return [node for node in self.hosts.nodes if node not in self.off | self.standby]

    def _node(self, number: str) -> Node:
        node: Node = self.hosts.nodes[int(number) - 1]
        return node

    # --- checks ---

    def _wait(self, what: str, holds: Any, seconds: float = RETURN_SECONDS) -> Any:
        def poll() -> Any:
            if dead := [node for node in self.hosts.nodes if node not in self.off and not node.alive()]:
                raise CheckError(f"{dead[0].name} was healthy, and is dead: {dead[0].cause_of_death()}")
            return holds()

        return wait_until(what, poll, seconds, poll_seconds=1)

    def _status(self, node: Node) -> dict[str, Any]:
        return self.hosts.daemons[node].socket_status() or {}

    def _mirror(self, node: Node, name: str) -> dict[str, Any]:
        return next((mirror for mirror in self._status(node).get("mirrors", []) if mirror["name"] == name), {})

    def _follow_refusal(self, name: str) -> None:
        """The only advice that a start may need in these steps."""
        for refusal in self._status(self.online[0]).get("refused", []):
            awaited = re.search(r"Next: wait for nodes? (\d+).*?, or start mirrorlogd there", refusal["text"])
            if refusal["name"] == name and awaited and (node := self._node(awaited[1])) in self.standby and not self._status(node):
                print(f"    {refusal['text']}\n    {node.name}# systemctl start mirrorlogd", flush=True)
                node.run("systemctl", "start", "mirrorlogd")

    def _service_wait(self, name: str) -> Node:
        """Returns a node that has the files."""
        def writers() -> list[Node]:
            self._follow_refusal(name)
            writing = [node for node in self.online if len(flushed_lines(node, name)) > before[node] + 1]
            return writing if writing == self.online or self.hosts.file_system != GFS2 else []

        self._wait(f"{name} is active", lambda: self._follow_refusal(name) or
                   all(self._mirror(node, name).get("active") for node in self.online))
        before = {node: len(flushed_lines(node, name)) for node in self.online}
        server: Node = self._wait(f"{name} is written", writers)[0]
        return server

    def _check(self) -> None:
        for name in self.hosts.mirrors:
            reader = self._service_wait(name)
            self.mailbox.end(name, Kind.START)
            flushed = {line for node in self.hosts.nodes for line in flushed_lines(node, name)}
            expect(f"flushed lines that {name} has lost", flushed - set(reader.shell(f"cat /srv/{name}/node*").split()), set())
        self.mailbox.check(self.mailbox.collect(self.hosts.alive))

    def _mail_wait(self, seconds: float = SOON_SECONDS) -> None:
        def is_mailed() -> bool:
            time.sleep(3)
            return not self.mailbox.unreported(self.mailbox.collect(self.hosts.alive))

        self._wait("each loss of redundancy and each outage is mailed", is_mailed, seconds)

    def _redundancy_wait(self, name: str) -> None:
        self._wait(f"{name} is in sync", lambda: all(self._mirror(node, name).get("state") == "good" for node in self.online))

    # --- steps ---

    def do_standby(self, number: str) -> None:
        self.standby.add(node := self._node(number))
        self.mailbox.departures.append(time.time())
        self.hosts.attribute(node, "standby", "on")
        self._wait(f"{node.name} has stopped its daemon", lambda: not self._status(node))
        self.online[0].run("crm_resource", "--wait", seconds=CHANGE_SECONDS)
        self._expect_departure(node, "stopped_nodes")

    def do_online(self, number: str) -> None:
        self.standby.remove(node := self._node(number))
        self.hosts.attribute(node, "standby", "off")

    def _expect_departure(self, node: Node, key: str) -> None:
        self._wait(f"{node.name} is among the {key}", lambda: node.number in self._status(self.online[0]).get(key, []), 60)

    def do_shutdown(self, number: str) -> None:
        self.mailbox.departures.append(time.time())
        (node := self._node(number)).run("systemctl", "start", "shutdown.target", seconds=RETURN_SECONDS)
        node.shell("while systemctl list-jobs | grep -q stop; do sleep 1; done", seconds=RETURN_SECONDS)
        self.mailbox.collect([node])
        self.off.add(node)
        node.kill()
        self._expect_departure(node, "stopped_nodes")

    def do_boot(self, number: str) -> None:
        (node := self._node(number)).boot()
        self.off.remove(node)
        self.hosts.booted(node)
        self.mailbox.restarts.append(time.time())

    def do_reboot(self, number: str) -> None:
        self.do_shutdown(number)
        self.do_boot(number)

    def do_crash(self, number: str, *disks: str) -> None:
        self.off.add(node := self._node(number))
        self.mailbox.departures.append(begin := time.time())
        node.kill()
        self._lose(disks)
        # The failure of a leg waits for the node's fencing, and the writes of the other nodes wait with it.
        self.mailbox.troubles += [Trouble(mirror_of(disk), Kind.OUTAGE, is_certain=False) for disk in disks]
        self.hosts.fenced_wait(node, begin)
        self._expect_departure(node, "lost_nodes")
        self.mailbox.restarts.append(time.time())

    def do_cut(self, seconds: str, *words: str) -> None:
        """The nodes boot in the given order, and the last one that late. Disks that are named stay dead."""
        *early, last = (word for word in words if word.isdigit())
        disks = [word for word in words if not word.isdigit()]
        self._cut_power()
        self._lose(disks)
        # Until all daemons run, an activation fails for good reason.
        self.mailbox.troubles += [Trouble(mirror_of(disk), Kind.START, is_certain=False) for disk in disks]
        on_each(self.do_boot, [*early, last] if seconds == "0" else early)
        if seconds != "0":
            time.sleep(int(seconds))
            self.do_boot(last)
        for name in map(mirror_of, disks):
            self._service_wait(name)
            self.mailbox.restarts.append(time.time())

    def _cut_power(self) -> None:
        self.off.update(self.hosts.nodes)
        self.mailbox.departures.append(time.time())
        self.hosts.cluster.power_cut()

    def do_alone(self, number: str) -> None:
        """After a power cut only this node boots. The others follow when it has mailed that it has no quorum."""
        self._cut_power()
        self.mailbox.troubles.append(Trouble(NODE, Kind.QUORUM, self._node(number).name))
        self.do_boot(number)
        self._mail_wait(WINDOWS[Kind.QUORUM][1])
        on_each(self.do_boot, [str(node.number) for node in self.off])

    def do_hang(self, disk: str, end: str = "resume") -> None:
        """The disk hangs on a node that writes. Then it resumes, the node crashes, or the leg is failed by command."""
        name = mirror_of(disk)
        self._redundancy_wait(name)
        node = self._service_wait(name)
        self.hosts.mirror.disk_hang(node, disk)
        self.mailbox.troubles.append(Trouble(name, Kind.OUTAGE, node.name))
        time.sleep(HANG_SECONDS / 4)  # for a flush that had passed the disk
        flushed = flushed_lines(node, name)
        time.sleep(HANG_SECONDS * 3 / 4)
        expect("the lines that were flushed during the hang", flushed_lines(node, name), flushed)
        if end == "resume":
            self.hosts.mirror.disk_mend(node, disk)
        elif end == "crash":
            self.do_crash(str(node.number))
        else:
            self.mailbox.troubles += [Trouble(name, Kind.LOSS), Trouble(name, Kind.STALL, is_certain=False)]
            self.mailbox.departures.append(begin := time.time())
            self.off.add(node)
            node.start("mirrorlogctl", "fail", name, self.hosts.mirror.disk_device(disk), "--force")
            self.hosts.fenced_wait(node, begin)
            self.hosts.disk_set(disk, is_dead=True)
            self.mailbox.restarts.append(time.time())

    def do_move(self, disk: str) -> None:
        """A leg of `data` moves to another disk and back. That is planned, so any mail about it has no cause."""
        for old, new, rate in (disk, "spare", MOVE_RATE), ("spare", disk, "0"):
            self.online[0].run("mirrorlogctl", "copy", "rate", rate)
            self.hosts.mirror.tell(self.online[0], "replace", "data", *map(self.hosts.mirror.disk_device, (old, new)), "--wipe")
            for node in self.online:
                node.run("mirrorlogctl", "check", "data")
            self.online[0].run("mirrorlogctl", "wait", "data", seconds=RETURN_SECONDS)

    def _lose(self, disks: Iterable[str]) -> None:
        for disk in disks:
            self.mailbox.troubles.append(Trouble(mirror_of(disk), Kind.LOSS))
            self.hosts.disk_set(disk, is_dead=True)

    def do_die(self, disk: str) -> None:
        self._redundancy_wait(mirror_of(disk))
        self._lose([disk])

    def do_return(self, disk: str) -> None:
        """The first command of the advice must lead to redundancy, perhaps through the advice in its refusal."""
        name, node = mirror_of(disk), self.online[-1]
        self._wait(f"{name} is degraded", lambda: self._mirror(node, name).get("reason") == "leg-out")
        said = self._mirror(node, name)["help"]
        self.hosts.disk_set(disk, is_dead=False)
        self.mailbox.end(name, Kind.LOSS)
        for _ in range(ADVICE_MAX):
            words = [self.hosts.mirror.disk_device(disk) if word in ("DISK", "NEWDISK") else word
                     for word in alternatives(f"Next: {said}")[0][0]]
            command = node.start("mirrorlogctl", *words)
            status = command.wait(CHANGE_SECONDS)
            print(f"    {node.name}# mirrorlogctl {' '.join(words)}\n    {command.stdout()}{command.stderr()}", end="", flush=True)
            if status == 0:
                break
            said = command.stderr()
        expect("the exit status of the advice", status, 0)
        self._redundancy_wait(name)

    def do_exchange(self, disk: str) -> None:
        self._wait(f"{disk} is out", lambda: self._mirror(self.online[0], mirror_of(disk)).get("state") == "degraded")
        size = self.hosts.cluster.disk_bytes(disk)
        os.truncate(self.hosts.cluster.disk_path(disk), 0)
        os.truncate(self.hosts.cluster.disk_path(disk), size)
        self.do_return(disk)

    def do_overwrite(self, disk: str) -> None:
        """Another host overwrites the disk's metadata. It is rebuilt as soon as one node has mailed that."""
        self._redundancy_wait(mirror_of(disk))
        self.mailbox.troubles.append(Trouble(mirror_of(disk), Kind.LOSS))
        path = self.hosts.cluster.disk_path(disk)
        with open(path, "r+b") as file:
            file.write(bytes(metadata.label_read(path).data_offset_bytes))
        self._mail_wait()
        self.do_return(disk)

    def do_await(self) -> None:
        self._mail_wait()

    def do_kill(self, number: str) -> None:
        self._node(number).run("systemctl", "kill", "--signal=KILL", "mirrorlogd")

    def do_reinstall(self, number: str) -> None:
        self.hosts.property("maintenance-mode", "true")
        self.hosts.package_reinstall(self._node(number))
        self._check()
        self.hosts.property("maintenance-mode", "false")
        self.online[0].run("crm_resource", "--wait", seconds=CHANGE_SECONDS)

    def do_second(self) -> None:
        self.hosts.second_mirror_add(self.online[0])
        self._redundancy_wait("logs")

    def do_trace(self, number: str) -> None:
        def count() -> int:
            return len(TRACED.findall(self.hosts.daemons[node].log()))

        node = self._node(number)
        expect("lines of the trace before it is on", count(), 0)
        node.shell("mirrorlogctl trace on; dd if=/dev/zero of=/srv/data/traced bs=1M count=4 conv=fsync; mirrorlogctl trace off")
        traced = self._wait("the trace is in the log", count, 30)
        node.shell("dd if=/dev/zero of=/srv/data/untraced bs=1M count=4 conv=fsync")
        expect("lines of the trace after its end", count(), traced)

    def do_property(self, name: str, value: str) -> None:
        self.hosts.property(name, value)

    # --- a whole day ---

    def _step(self, step: str) -> None:
        step = step.strip()
        verb, *words = step.split()
        begin = time.monotonic()
        self.steps.append(step)
        getattr(self, f"do_{verb}")(*words)
        self._check()
        print(f"  {time.monotonic() - begin:4.0f} s: {step}", flush=True)

    def _end(self) -> None:
        for node in list(self.off):
            self._step(f"boot {node.number}")
        for disk in sorted(self.hosts.dead_disks):
            self._step(f"return {disk}")
        self._mail_wait()
        self.hosts.property("stop-all-resources", "true")
        self._wait("all has stopped", lambda: not any(self._status(node).get("mirrors") for node in self.hosts.alive))
        self.mailbox.check(self.mailbox.collect(self.hosts.alive))
        for name in self.hosts.mirrors:
            first, second = (pathlib.Path(self.hosts.cluster.disk_path(disk)) for disk in DISKS[name])
            label = metadata.label_read(str(first))
            data = slice(label.data_offset_bytes, label.data_offset_bytes + label.size_bytes)
            expect(f"the legs of {name} are equal", first.read_bytes()[data] == second.read_bytes()[data], True)
        for node in self.hosts.nodes:
            expect(f"assertions on {node.name}", self.hosts.daemons[node].faults(), [])

    def run(self, steps: Iterable[str]) -> None:
        try:
            self._redundancy_wait("data")
            self._check()
            for step in steps:
                self._step(step)
            self._end()
        except CheckError as error:
            raise CheckError(f"{error}; steps: {'; '.join(self.steps)}") from error
        finally:
            for letter in self.mailbox.collect([]):
                text = f"\n{letter.text}" if self.hosts.lab.options.verbose else ""
                print(f"  mail at {time.strftime('%T', time.localtime(letter.when))}: {letter.subject}{text}", flush=True)
            print("".join(f"  {line}\n" for line in self.mailbox.summary(self.mailbox.collect([]))), end="", flush=True)
        self.hosts.lab.note(f"{len(self.steps)} steps")
