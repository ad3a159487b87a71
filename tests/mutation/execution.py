# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs one test with some mutants switched on, within limits."""

import contextlib
import os
import re
import select
import signal
import subprocess
import tempfile
import threading
import time
import zlib
from dataclasses import dataclass

from catalog import WAITING, Test

SKIPPED = 77
ENDLESS, TIMED_OUT = "exceeds its CPU limit", "times out"
MEMORY_BYTES = 4 << 30
OUTPUT_BYTES = 1 << 16
TIMEOUT_FACTOR = 10  # as in tests/run
CLEANUP_SECONDS = 10
SWITCH_BYTES = 3  # struct mutation_switch
# A mutant of a port may signal any process, or leave a daemon behind. The shell is process 1, which would ignore signals.
OWN_PROCESSES = ["unshare", "--pid", "--kill-child", "--mount-proc", "sh", "-c", '"$@"; exit', "sh"]
CAUSES = (r"Assertion .*", r"SUMMARY: .*", r"\[  FAILED  \] \w+$", r"^(seed \d+|not ok|FAIL|ERROR).*", r"^.+\Z")

stop = threading.Event()


class Stopped(Exception):
    """`stop` was set, so the test has no result."""


@dataclass(frozen=True)
class Run:
    test: str
    mutants: list[int]
    failure: str  # empty if it has passed
    was_skipped: bool
    cpu_seconds: float
    output_hash: int
    executed: int  # one bit for each place
    decisive: int


def supervise(pid: int, seconds: float) -> bool:
    """Returns whether the process has ended by itself. Its process group is gone in any case."""
    deadline, descriptor, has_ended = time.monotonic() + seconds, os.pidfd_open(pid), False
    while not has_ended and not stop.is_set() and time.monotonic() < deadline:
        has_ended = bool(select.select([descriptor], [], [], 0.5)[0])
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGKILL:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(pid, number)
        select.select([descriptor], [], [], CLEANUP_SECONDS)
    os.close(descriptor)
    return has_ended


def failure_of(status: int, output: str) -> str:
    if status in (0, SKIPPED):
        return ""
    if status in (-signal.SIGXCPU, 128 + signal.SIGXCPU):
        return ENDLESS
    causes = (match[0][:200] for cause in CAUSES if (match := re.search(cause, output.strip(), re.M)))
    return next(causes, f"signal {-status}" if status < 0 else f"exit status {status}")


def bits(flags: bytes) -> int:
    return sum(flag << number for number, flag in enumerate(flags))


def execute(test: Test, mutants: list[int], places: int, cpu_seconds: int) -> Run:
    if stop.is_set():
        raise Stopped
    limits = ["prlimit", "--core=0:", f"--cpu={cpu_seconds}:", *([f"--data={MEMORY_BYTES}"] if test.limits_memory else [])]
    seconds = test.timeout if test.stage in WAITING else min(test.timeout, cpu_seconds)  # only a deadlock makes the others wait
    state = bytearray(SWITCH_BYTES * places)
    for number in mutants:
        state[SWITCH_BYTES * number] = 1
    with tempfile.NamedTemporaryFile(buffering=0, prefix="mutation-") as switches, tempfile.TemporaryFile() as log:
        switches.write(state)
        variables = (f"{name}={value}" for name, value in {**test.environment, "MUTATION_SWITCHES": switches.name}.items())
        process = subprocess.Popen([*(OWN_PROCESSES if test.stage in WAITING else []), *limits, "env", *variables, *test.command],
                                   cwd=test.directory, process_group=0, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        has_ended = supervise(process.pid, TIMEOUT_FACTOR * seconds)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        if stop.is_set():
            raise Stopped
        log.seek(max(0, log.seek(0, os.SEEK_END) - OUTPUT_BYTES))
        output, seen = log.read(), os.pread(switches.fileno(), len(state), 0)
    failure = failure_of(process.returncode, output.decode(errors="replace")) if has_ended else TIMED_OUT
    return Run(test.name, mutants, failure, process.returncode == SKIPPED, usage.ru_utime + usage.ru_stime, zlib.crc32(output),
               bits(seen[1::SWITCH_BYTES]), bits(seen[2::SWITCH_BYTES]))
