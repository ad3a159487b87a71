# SPDX-License-Identifier: GPL-2.0-or-later
"""Builds the previous release from the history of this repository. Only that one may run beside this tree."""

import fcntl
import hashlib
import os
import pathlib
import shutil
import tempfile

from .sandbox import command_run

ROOT = os.path.normpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../.."))
CACHE = os.path.join(ROOT, "build/releases")
PROGRAMS = ("daemon/mirrorlogd", "daemon/ctl/mirrorlogctl")
PREVIOUS_COMMIT = "58e08909a0601fd975ae3a95c39640b51523b201"
PREVIOUS_VERSION = "0.8.0"


def build_release(destination):
    """Copies the release's programs there. They are built once, and again when this file or the host's packages change."""
    inputs = pathlib.Path(__file__).read_bytes() + command_run("dpkg-query", "--show").encode()
    built = os.path.join(CACHE, f"{PREVIOUS_COMMIT}-{hashlib.sha256(inputs).hexdigest()[:8]}")
    os.makedirs(CACHE, exist_ok=True)
    with open(os.path.join(CACHE, f"{PREVIOUS_COMMIT}.lock"), "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # the holder's commands have a timeout
        if not os.path.isdir(built):
            incomplete = os.path.join(CACHE, f"{PREVIOUS_COMMIT}.incomplete")
            shutil.rmtree(incomplete, ignore_errors=True)
            os.mkdir(incomplete)
            _compile(incomplete)
            os.rename(incomplete, built)
    for program in os.listdir(built):
        shutil.copy2(os.path.join(built, program), destination)


def _compile(destination):
    with tempfile.TemporaryDirectory(dir=destination) as source:
        archive, build = os.path.join(source, "source.tar"), os.path.join(source, "build")
        command_run("git", "-C", ROOT, "archive", f"--output={archive}", PREVIOUS_COMMIT)
        command_run("tar", "-C", source, "-xf", archive)
        command_run("meson", "setup", build, source, "-Dtests=disabled", "-Dbuildtype=plain")
        command_run("ninja", "-C", build, *PROGRAMS)
        for program in PROGRAMS:
            shutil.copy2(os.path.join(build, program), destination)
