# SPDX-License-Identifier: GPL-2.0-or-later
"""Builds a release from the history of this repository."""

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
# The releases call dlmc_dump_config() with one argument. dlm 4.3 added an output parameter, which an older library ignores.
DLM_CONTROL_HEADER = """
#define dlmc_dump_config dlmc_dump_config_as_declared
#include_next <libdlmcontrol.h>
#undef dlmc_dump_config
int controld_dump_config(char *options, int *ret_status) __asm__("dlmc_dump_config");
#define dlmc_dump_config(options) controld_dump_config(options, &(int){0})
"""


def build_release(commit, destination):
    """Copies the release's programs there. They are built once, and again when this file or the host's packages change."""
    inputs = pathlib.Path(__file__).read_bytes() + command_run("dpkg-query", "--show").encode()
    built = os.path.join(CACHE, f"{commit}-{hashlib.sha256(inputs).hexdigest()[:8]}")
    os.makedirs(CACHE, exist_ok=True)
    with open(os.path.join(CACHE, f"{commit}.lock"), "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # the holder's commands have a timeout
        if not os.path.isdir(built):
            incomplete = os.path.join(CACHE, f"{commit}.incomplete")
            shutil.rmtree(incomplete, ignore_errors=True)
            os.mkdir(incomplete)
            _compile(commit, incomplete)
            os.rename(incomplete, built)
    for program in os.listdir(built):
        shutil.copy2(os.path.join(built, program), destination)


def _compile(commit, destination):
    with tempfile.TemporaryDirectory(dir=destination) as source:
        archive, build = os.path.join(source, "source.tar"), os.path.join(source, "build")
        command_run("git", "-C", ROOT, "archive", f"--output={archive}", commit)
        command_run("tar", "-C", source, "-xf", archive)
        headers = os.path.join(source, "system-headers")  # a fixed name, for ccache
        os.mkdir(headers)
        with open(os.path.join(headers, "libdlmcontrol.h"), "w", encoding="ascii") as file:
            file.write(DLM_CONTROL_HEADER)
        command_run("meson", "setup", build, source, "-Dtests=disabled", "-Dbuildtype=plain", f"-Dc_args=-I{headers}")
        command_run("ninja", "-C", build, *PROGRAMS)
        for program in PROGRAMS:
            shutil.copy2(os.path.join(build, program), destination)
