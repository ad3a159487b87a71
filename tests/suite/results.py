# SPDX-License-Identifier: GPL-2.0-or-later
"""The record of passed tests: an empty file for each, named by a hash of the test's command and inputs."""

import glob
import hashlib
import io
import os
import re
import subprocess
import tarfile
import tempfile
from collections.abc import Iterator, Sequence
from functools import cache
from pathlib import Path

Stamp = tuple[int, int, int]  # every write changes it, even one that restores the earlier content
PACKAGE_TEXTS = ("./usr/share/doc/", "./usr/share/man/", "./md5sums")


def files_of(path: str) -> Iterator[str]:
    """The file itself, or those in a directory, except for READMEs and hidden files."""
    if not os.path.isdir(path):
        yield path
        return
    for name in os.listdir(path):
        if name not in ("README", "__pycache__") and not name.startswith("."):
            yield from files_of(f"{path}/{name}")


def read_stamps(patterns: Sequence[str]) -> dict[str, Stamp]:
    """A pattern that matches nothing is an error, so that a renamed input is not overlooked."""
    stamps = {}
    for pattern in patterns:
        for match in glob.glob(pattern, recursive=True) or [pattern]:
            for path in files_of(match):
                status = os.stat(path)
                stamps[path] = status.st_ino, status.st_size, status.st_ctime_ns
    return stamps


def program_content(path: str) -> bytes:
    """Omits the debug information, which changes with every comment."""
    with tempfile.TemporaryDirectory() as scratch:
        stripped = Path(scratch, "program")
        subprocess.run(["strip", "--remove-section=.note.gnu.build-id", "-o", stripped, path], check=True, capture_output=True)
        return stripped.read_bytes()


def package_content(path: str) -> bytes:
    """Omits the documentation, and the version and dates, which change with every commit."""
    members = []
    for option in "--ctrl-tarfile", "--fsys-tarfile":
        content = subprocess.run(["dpkg-deb", option, path], check=True, capture_output=True).stdout
        with tarfile.open(fileobj=io.BytesIO(content)) as archive:
            for member in archive:
                file = archive.extractfile(member) if member.isfile() and not member.name.startswith(PACKAGE_TEXTS) else None
                data = file.read() if file else b""
                if member.name == "./control":
                    data = re.sub(rb"(?m)^(Version|Installed-Size):.*", b"", data)
                members.append((member.name, member.mode, member.uid, member.gid, member.linkname, data))
    return repr(members).encode()


@cache
def digest(path: str, _stamp: Stamp) -> str:
    content = Path(path).read_bytes()
    if content.startswith(b"\x7fELF") and os.access(path, os.X_OK):
        content = program_content(path)
    elif path.endswith(".deb"):
        content = package_content(path)
    return f"{hashlib.sha256(content).hexdigest()} {os.access(path, os.X_OK)}"


class Result:
    """The result of one test with its inputs as they are now. Create it before the test starts."""

    def __init__(self, directory: Path, identity: str, patterns: Sequence[str]) -> None:
        self._patterns = patterns
        self._stamps = read_stamps(patterns)
        digests = [(path, digest(path, stamp)) for path, stamp in sorted(self._stamps.items())]
        self._file = directory / hashlib.sha256(repr((identity, digests)).encode()).hexdigest()

    def has_passed(self) -> bool:
        return self._file.exists()

    def forget(self) -> None:
        self._file.unlink(missing_ok=True)

    def record_pass(self) -> bool:
        """Returns False, and records nothing, if an input was touched meanwhile: the test may have seen either version."""
        try:
            if read_stamps(self._patterns) != self._stamps:
                return False
        except OSError:
            return False
        self._file.parent.mkdir(parents=True, exist_ok=True)
        self._file.touch()
        return True
