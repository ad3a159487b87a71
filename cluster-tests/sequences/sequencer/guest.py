# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs in a node: carries out the sequences of a JSON file, and prints a line of JSON for each.

It ends early if a sequence leaves the node unusable. The host then reboots the node.
"""

import contextlib
import json
import os
import pathlib
import sys
import time
import traceback

from . import product
from .disks import DUST, NAMES, Disks
from .generator import Generator
from .oracle import Finding
from .session import Session
from .steps import run_step


def _run_sequence(session: Session, plan: int | list[str], rounds: int) -> None:
    try:
        for line in Generator(session, plan).steps(rounds) if isinstance(plan, int) else plan:
            run_step(session, line)
            if isinstance(plan, int) and not session.has_mirror:
                break
    except Finding as finding:
        session.report(str(finding))
        with contextlib.suppress(Finding):
            session.note(product.ctl(["status"])[1])
    except Exception as error:
        session.note(traceback.format_exc())
        session.report(f"test: {error!r}")


def _has_mirror_devices() -> bool:
    return bool(set(os.listdir("/dev/mapper")) - {*NAMES, DUST, "control"})


def main() -> None:
    # The node has one processor, and a RAM disk never sleeps. So at this priority a snapshot of all disks is atomic.
    os.sched_setscheduler(0, os.SCHED_FIFO | os.SCHED_RESET_ON_FORK, os.sched_param(99))
    pathlib.Path("/proc/sys/kernel/sched_rt_runtime_us").write_text("-1", encoding="ascii")
    disks = Disks()
    request = json.loads(pathlib.Path(sys.argv[1]).read_bytes())
    for plan in request["plans"]:
        begin = time.monotonic()
        session = Session(disks, product.Daemon())
        _run_sequence(session, plan, request["rounds"])
        print(json.dumps({"findings": session.findings, "transcript": session.transcript, "counts": session.counts,
                          "seconds": time.monotonic() - begin, "log": product.LOG.read_text("utf-8", "replace")}), flush=True)
        if _has_mirror_devices():
            with contextlib.suppress(Finding):
                product.ctl(["deactivate", "--all"])
        if _has_mirror_devices():
            return
        session.daemon.kill()
        for name in NAMES:
            disks.renew(name)


if __name__ == "__main__":
    main()
