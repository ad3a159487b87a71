# SPDX-License-Identifier: GPL-2.0-or-later
"""The second half of tests/run, which has checked the arguments and installed Python.

Usage: main.py JOBS REUSE SCOPE[,SCOPE] PART ...
"""

import sys
from pathlib import Path

import inputs
import plan
from schedule import Schedule
from step import Settings


def main(jobs: str, reuse: str, scope_list: str, *parts: str) -> int:
    scopes = set(scope_list.split(","))
    settings = Settings(logs=Path("build/logs"), results=Path("build/results"), reuse=reuse == "yes",
                        step_seconds=4 * 3600 if "rest" in scopes else 55 * 60, common_inputs=inputs.COMMON)
    return Schedule(plan.groups(int(jobs), scopes, parts), settings).run()


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
