# SPDX-License-Identifier: GPL-2.0-or-later
"""The data that each release has stored, as make-fixtures has archived it. See "Stored data" in the README."""

import dataclasses
import json
import shutil
import tarfile
from pathlib import Path

from .cluster import Cluster
from .node import Node

DIRECTORY = Path(__file__).resolve().parents[1] / "fixtures"
SUFFIX = ".tar.xz"
DISK_MIB = 4
RECORD_DIR = "state"  # in a node's /run/share
CTL_STATE_DIR = "/var/lib/mirrorlogd"  # mirrorlogctl does not know the daemon's --state-dir
# The log device of an external table.
LOG_UUID = "stored-log"
LOG_REGIONS = 128
LOG_DIRTY_REGIONS = (0, 5, 77, 127)


@dataclasses.dataclass
class Facts:
    """What a later release must find in a managed mirror, apart from the content."""

    name: str = "data"
    nodes: int = 1
    is_shared: bool = True
    writer: int = 0  # the node of a cluster whose slot claims the role of the only writer; the other slots are those of standbys
    legs: dict[str, str] = dataclasses.field(default_factory=dict)  # the state of each disk that is not out
    failed: list[str] = dataclasses.field(default_factory=list)  # disks that have missed writes
    leaving: list[str] = dataclasses.field(default_factory=list)  # disks that an open proposal takes out
    spares: list[str] = dataclasses.field(default_factory=list)
    torn_blocks: list[int] = dataclasses.field(default_factory=list)  # of the mirror, with a write that was never acknowledged
    flaws: list[int] = dataclasses.field(default_factory=list)  # of leg 1, as offsets on its disk
    settings: dict[str, object] = dataclasses.field(default_factory=dict)  # by their keys in the status
    is_in_sync: bool = False  # nothing is left to copy
    repeatable: list[str] = dataclasses.field(default_factory=list)  # commands that only the disk history shows to be done


def release_number(release: str) -> tuple[int, ...]:
    return tuple(map(int, release.split(".")))


class Fixture:
    """One state that a release has left: a directory in its archive."""

    def __init__(self, release: str, state: str) -> None:
        self.release, self.state = release, state
        with tarfile.open(DIRECTORY / f"{release}{SUFFIX}") as archive:
            self.files = {member.name.removeprefix(f"{state}/"): file.read() for member in archive
                          if member.name.startswith(f"{state}/") and (file := archive.extractfile(member))}
        if not self.files:
            raise FileNotFoundError(f"there is no fixture {self}")

    def __str__(self) -> str:
        return f"{self.release}/{self.state}"

    @property
    def facts(self) -> Facts:
        return Facts(**json.loads(self.files["facts.json"]))

    def records(self, node: Node) -> dict[str, bytes]:
        """The files of its state directory."""
        return {Path(name).name: data for name, data in self.files.items() if name.startswith(f"{node.name}/")}

    def restore_disk(self, cluster: Cluster, disk: str, offset: int = 0, target: str | None = None) -> None:
        with open(cluster.disk_path(target or disk), "r+b") as file:
            file.seek(offset)
            file.write(self.files[disk])

    def restore(self, cluster: Cluster) -> None:
        """Overwrites the shared disks and the node records. No daemon may be running."""
        for disk in cluster.disk_names:
            self.restore_disk(cluster, disk)
        self.restore_records(cluster)

    def restore_records(self, cluster: Cluster) -> None:
        """Overwrites the state directories. No daemon may be running."""
        for node in cluster.nodes:
            directory = Path(node.share, RECORD_DIR)
            shutil.rmtree(directory, ignore_errors=True)
            directory.mkdir()
            for name, data in self.records(node).items():
                (directory / name).write_bytes(data)


def states_by_release() -> dict[str, list[str]]:
    """The oldest release comes first."""
    found = {}
    for release in sorted((path.name.removesuffix(SUFFIX) for path in DIRECTORY.glob(f"*{SUFFIX}")), key=release_number):
        with tarfile.open(DIRECTORY / f"{release}{SUFFIX}") as archive:
            found[release] = [name for name in archive.getnames() if "/" not in name]
    return found


def releases_with(state: str) -> list[str]:
    return [release for release, states in states_by_release().items() if state in states]
