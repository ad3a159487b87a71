# SPDX-License-Identifier: GPL-2.0-or-later
"""Programs that only the nodes see, as layers over the sandbox's /usr.

Debian's packages are unpacked into build/tools for that. Installing them would enable iSCSI and a database on the host."""

import fcntl
import os
import pathlib
import platform
import re
import shutil
import sys

from .recipe import ROOT
from .sandbox import command_run

CACHE = pathlib.Path(ROOT, "build", "tools", "packages")
IS_BOOKWORM = platform.freedesktop_os_release().get("VERSION_CODENAME") == "bookworm"

_layers: list[str] = []


def has_layer(directory: str) -> bool:
    return directory in _layers


def layer_add(directory: str) -> None:
    """Shows the directory's usr/ in /usr, to nodes that boot from now on."""
    if _layers:
        command_run("umount", "--lazy", "/usr")  # the kernel limits how many overlays can be stacked
    _layers.append(directory)
    command_run("mount", "-t", "overlay", "-o", f"lowerdir={''.join(f'{layer}/usr:' for layer in _layers)}/usr", "none", "/usr")


def _unpack(names: list[str], root: pathlib.Path) -> None:
    """Unpacks these packages and their dependencies, as far as the host lacks them."""
    scratch = root.with_name("incomplete")
    shutil.rmtree(scratch, ignore_errors=True)
    for directory in ("bin", "sbin", "lib"):
        (scratch / "usr" / directory).mkdir(parents=True)
        (scratch / directory).symlink_to(f"usr/{directory}")
    simulated = command_run("apt-get", "--simulate", "--no-install-recommends", "install", *names)
    if missing := re.findall(r"^Inst (\S+)", simulated, re.M):
        command_run("env", "-C", str(scratch), "apt-get", "-o", "APT::Sandbox::User=root", "download", *missing)
    for package in scratch.glob("*.deb"):
        command_run("bash", "-o", "pipefail", "-c", 'dpkg-deb --fsys-tarfile "$0" | tar -x --keep-directory-symlink -C "$1"',
                    str(package), str(scratch))
        package.unlink()
    command_run(sys.executable, "-m", "compileall", "-qq", "-s", str(scratch), "-p", "/", str(scratch / "usr"))
    scratch.rename(root)


def unpacked(*names: str) -> pathlib.Path:
    """Needs the host's network the first time, so it must be called outside the sandbox."""
    root = CACHE / "+".join(names)
    CACHE.mkdir(parents=True, exist_ok=True)
    with open(CACHE / "lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not root.exists():
            print(f"Unpacking {', '.join(names)} into {os.path.relpath(CACHE)}", flush=True)
            _unpack(list(names), root)
    return root


def provide(*names: str) -> None:
    if not has_layer(root := str(unpacked(*names))):
        layer_add(root)
