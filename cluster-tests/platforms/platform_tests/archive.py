# SPDX-License-Identifier: GPL-2.0-or-later
"""Packages of any architecture and release of Debian. They are only unpacked, and apt gets a state of its own."""

import pathlib
import re
import shutil
import tempfile
from collections.abc import Callable

from benchmark.packages import modules_index
from umlcluster.sandbox import SetupError, command_run

KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"
# Most of depmod's time would go to modules that no test loads.
MODULE_GROUPS = {"drivers": ("md", "block", "dax", "virtio", "s390", "connector"), "fs": ("dlm", "configfs"),
                 "net": ("sctp", "ipv4", "ipv6"), "sound": ()}


def url() -> str:
    """Of the archive that the host uses."""
    urls = command_run("apt-get", "indextargets", "--format", "$(REPO_URI)", "Origin: Debian", "Label: Debian").split()
    if not urls:
        raise SetupError("apt has no package list from Debian. Next: apt-get update")
    return str(min(urls))


class _Apt:
    """The first suite is preferred."""

    def __init__(self, state: pathlib.Path, arch: str, suites: list[str]):
        self.downloads = state / "archives"
        for name in "lists/partial", "archives/partial", "none":
            (state / name).mkdir(parents=True)
        (state / "status").touch()
        archive = url()
        (state / "sources.list").write_text("".join(f"deb [signed-by={KEYRING}] {archive} {suite} main\n" for suite in suites))
        self._settings = state / "apt.conf"
        self._settings.write_text(f"""
            Dir::State "{state}"; Dir::State::status "{state}/status"; Dir::Cache "{state}";
            Dir::Etc::SourceList "{state}/sources.list"; Dir::Etc::SourceParts "{state}/none";
            Dir::Etc::PreferencesParts "{state}/none"; APT::Default-Release "{suites[0]}";
            APT::Architecture "{arch}"; #clear APT::Architectures; APT::Architectures {{ "{arch}"; }};
            APT::Install-Recommends "false"; APT::Sandbox::User "root"; Acquire::Languages "none";
            #clear APT::Update::Post-Invoke; #clear APT::Update::Post-Invoke-Success;
        """)
        self.run("apt-get", "--error-on=any", "update")

    def run(self, program: str, *words: str) -> str:
        return str(command_run("env", "-C", str(self.downloads), program, "-c", str(self._settings), "-qq", *words))

    def kernel_parts(self, package: str) -> list[str]:
        depends = self.run("apt-cache", "depends", package)
        parts = re.findall(r"^ *Depends: (linux-(?:image-|binary-|modules-|base-\d)\S*)", depends, re.M)
        return [package, *(each for part in parts for each in self.kernel_parts(part))]


def _unpack(root: pathlib.Path, arch: str, suites: list[str], download: Callable[[_Apt], object]) -> None:
    with tempfile.TemporaryDirectory() as state:
        apt = _Apt(pathlib.Path(state), arch, suites)
        download(apt)
        for package in apt.downloads.glob("*.deb"):
            command_run("dpkg-deb", "--extract", str(package), str(root))


def unpack_programs(root: pathlib.Path, arch: str, suite: str, packages: list[str]) -> None:
    """With all that they depend on."""
    _unpack(root, arch, [suite], lambda apt: apt.run("apt-get", "--download-only", "install", *packages))


def unpack_kernel(root: pathlib.Path, arch: str, suites: list[str], package: str) -> None:
    """Leaves it in `root`/image, and its modules where modprobe finds them."""
    _unpack(root, arch, suites, lambda apt: apt.run("apt-get", "download", *set(apt.kernel_parts(package))))
    shutil.copy(next(path for path in root.rglob("vmlinu[xz]*") if path.is_file()), root / "image")
    for group, kept in MODULE_GROUPS.items():
        for path in list(root.glob(f"**/lib/modules/*/kernel/{group}/*/")):
            if path.is_dir() and path.name not in kept:
                shutil.rmtree(path)
    modules_index(root)
