# SPDX-License-Identifier: GPL-2.0-or-later
"""Debian's kernel, mdadm and busybox. They are unpacked into a cache, because installing them would change how the host boots."""

import pathlib
import platform
import re
import shutil

from umlcluster.sandbox import command_run


def _kernel_package() -> str:
    is_bookworm = platform.freedesktop_os_release().get("VERSION_CODENAME") == "bookworm"
    depends = command_run("apt-cache", "depends", "linux-image-6.12-amd64" if is_bookworm else "linux-image-amd64")
    return re.findall(r"Depends: (linux-image-\S+)", depends)[0]


def modules_index(root: pathlib.Path) -> None:
    """Lets modprobe find the modules of the kernel that was unpacked there."""
    if not (root / "lib/modules").exists():
        (root / "lib").mkdir(exist_ok=True)
        (root / "lib/modules").symlink_to("../usr/lib/modules")
    [modules] = root.glob("lib/modules/*")
    command_run("depmod", "--basedir", str(root), modules.name)


def module_files(root: pathlib.Path, names: list[str]) -> list[pathlib.Path]:
    """Of these modules of the kernel there, and of their dependencies, in the order in which they must be loaded."""
    [version] = root.glob("lib/modules/*")
    lines = command_run("modprobe", "--dirname", str(root), "--set-version", version.name, "--show-depends", "--all", *names)
    return [pathlib.Path(path) for path in dict.fromkeys(re.findall(r"^insmod (\S+)", lines, re.M))]


class Packages:
    def __init__(self, cache: pathlib.Path):
        self.root = cache / "root"
        if not self.root.exists():
            self._unpack(cache / "incomplete")
        [self.kernel] = self.root.glob("boot/vmlinuz-*")

    def _unpack(self, scratch: pathlib.Path) -> None:
        print(f"Unpacking a kernel and mdadm into {self.root}", flush=True)
        shutil.rmtree(scratch, ignore_errors=True)
        root = scratch / "root"
        (root / "usr/lib").mkdir(parents=True)
        command_run("env", "-C", str(scratch), "apt-get", "-o", "APT::Sandbox::User=root", "download",
                    _kernel_package(), "mdadm", "busybox-static")  # fmt: skip
        for package in scratch.glob("*.deb"):
            command_run("dpkg-deb", "--extract", str(package), str(root))
        modules_index(root)
        root.rename(self.root)
        shutil.rmtree(scratch)

    def program(self, name: str) -> pathlib.Path:
        return next(path for folder in ("usr/sbin", "sbin", "usr/bin", "bin") if (path := self.root / folder / name).exists())
