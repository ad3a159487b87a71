# SPDX-License-Identifier: GPL-2.0-or-later
"""Assertions that say what was expected."""

import time

from ..checks import CheckError

# How long an operation that must wait is watched. A slow machine can hide a fault here, but cannot fail the test.
BLOCKED_SECONDS = 2


def expect(condition, what):
    if not condition:
        raise CheckError(f"expected that {what}")


def expect_equal(what, found, wanted):
    if found != wanted:
        raise CheckError(f"{what}: {found!r}, expected {wanted!r}")


def expect_blocked(*commands):
    time.sleep(BLOCKED_SECONDS)
    for command in commands:
        if (status := command.status()) is not None:
            raise CheckError(f"{command}: should wait, but ended with {status}: {command.stderr()}")


def expect_failure(command):
    """Returns its standard error."""
    if command.wait(90) == 0:
        raise CheckError(f"{command}: should fail, but succeeded")
    return command.stderr()
