# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs the daemon, the commands and the mirror's I/O, each with a timeout."""

import contextlib
import os
import pathlib
import queue
import signal
import socket
import subprocess
import threading
import time
from collections.abc import Callable, Sequence
from typing import TypeVar

from . import disks
from .oracle import Finding
from .snapshot import MIRROR_BLOCKS

PROGRAMS = pathlib.Path(__file__).parents[1]
LOG = pathlib.Path("/tmp/daemon.log")
SOCKET = "/run/mirrorlogd/control.sock"
TIMEOUT_SECONDS = 60
NO_DAEMON = 3
Result = TypeVar("Result")


def poll(holds: Callable[[], object], seconds: float) -> bool:
    deadline, pause = time.monotonic() + seconds, 0.1
    while not holds():
        if time.monotonic() > deadline:
            return False
        time.sleep(pause)
        pause = min(2 * pause, 1)
    return True


def ctl(words: Sequence[str]) -> tuple[int, str]:
    """The exit status and the output of mirrorlogctl."""
    argv = [str(PROGRAMS / "mirrorlogctl"), *(disks.path(word) if word in disks.NAMES else word for word in words)]
    process = subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace")
    try:
        output = process.communicate(timeout=TIMEOUT_SECONDS)[0]
    except subprocess.TimeoutExpired:
        process.kill()
        raise Finding(f"hang: `{' '.join(words)}` has not ended after {TIMEOUT_SECONDS} s") from None
    if process.returncode < 0:
        raise Finding(f"crash: `{' '.join(words)}` got signal {-process.returncode}: {output}")
    return process.returncode, output


def use_mirror(name: str, action: Callable[[disks.Device], Result]) -> Result:
    results: queue.SimpleQueue[Result | OSError] = queue.SimpleQueue()

    def work() -> None:
        try:
            with contextlib.closing(disks.Device(disks.path(name), MIRROR_BLOCKS)) as device:
                result = action(device)
            results.put(result)
        except OSError as error:
            results.put(error)

    threading.Thread(target=work, daemon=True).start()
    try:
        result = results.get(timeout=TIMEOUT_SECONDS)
    except queue.Empty:
        raise Finding(f"hang: I/O has waited for {TIMEOUT_SECONDS} s") from None
    if isinstance(result, OSError):
        raise Finding(f"io: {result}")
    return result


def is_active(name: str) -> bool:
    return os.path.exists(disks.path(name))


def _is_listening() -> bool:
    """Much cheaper than a command that finds no daemon."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM | socket.SOCK_NONBLOCK) as connection:
        return connection.connect_ex(SOCKET) == 0


class Daemon:
    def __init__(self) -> None:
        LOG.write_bytes(b"")
        self.start()

    def start(self) -> None:
        with LOG.open("ab") as log:
            self._process = subprocess.Popen([PROGRAMS / "mirrorlogd", "--foreground", "--cluster=none"], stdout=log, stderr=log,
                                             env={**os.environ, "MIRRORLOGD_CHECK_INVARIANTS": "1"})
        self._await_answer()

    def _await_answer(self) -> None:
        def answers() -> bool:
            self.check()
            if not _is_listening():
                return False
            status, output = ctl(["status", "--json"])
            return status != NO_DAEMON and '"joining"' not in output

        if not poll(answers, TIMEOUT_SECONDS):
            raise Finding("hang: the daemon has not started")

    def reload(self) -> None:
        self.check()
        # The open file refers to the current address space, and is empty once an exec or an exit has ended that.
        with open(f"/proc/{self._process.pid}/maps", "rb") as maps:
            self._process.send_signal(signal.SIGHUP)
            if not poll(lambda: not os.pread(maps.fileno(), 1, 0), TIMEOUT_SECONDS):
                raise Finding("hang: the daemon has not reloaded")
        self._await_answer()

    def kill(self) -> None:
        self._process.kill()
        self._process.wait(TIMEOUT_SECONDS)

    def check(self) -> None:
        if (status := self._process.poll()) is not None:
            raise Finding(f"crash: the daemon has ended with status {status}")
