# SPDX-License-Identifier: GPL-2.0-or-later
"""What scripts rely on: a second run changes nothing, `wait` covers the device, and a device in use is protected."""

import json
import pathlib
import re
import time

from umlcluster import recipe
from umlcluster.busy import Busy
from umlcluster.checks import expect
from umlcluster.cluster import Cluster, FourDiskCluster, on_each
from umlcluster.daemon import daemons_start
from umlcluster.guest import BUILD
from umlcluster.lab import Lab, test, wait_until
from umlcluster.mirror import BLOCK_SECTORS, COPY_SECONDS, SECTOR_BYTES, Mirror
from umlcluster.node import Node

from .difference_tests import damage
from .local_read_tests import block_get
from .one_writer_tests import CTL, DEVICE, MOUNT, UNMOUNT, expect_in, expect_refusal

SCRIPT = pathlib.Path(__file__).parents[1] / "umlcluster" / "setup-and-maintenance"
QUERIES = ("wait", "check")
BLOCK_BYTES = BLOCK_SECTORS * SECTOR_BYTES
SUPERBLOCK_BLOCKS = 64
QUIET_SECONDS = 6  # longer than the time between heartbeats, each of which copies the newest superblock to its node's block

# The script finds this in its PATH. It shows each command, and lets the test act as the outside world before one.
WRAPPER = f"""#!/bin/sh
echo "# mirrorlogctl $*"
[ ! -e "/run/hold-$1" ] || touch "/run/held-$1"
while [ -e "/run/hold-$1" ]; do sleep 0.2; done
exec {BUILD}/mirrorlogctl "$@" $OPTION 2>&1
"""


def superblocks(cluster: Cluster) -> dict[str, list[bytes]]:
    """The superblock area of each disk, without the last sector of each block, which is a heartbeat."""
    found = {}
    for disk in cluster.disk_names:
        with open(cluster.disk_path(disk), "rb") as file:
            found[disk] = [file.read(BLOCK_BYTES)[:-SECTOR_BYTES] for _ in range(SUPERBLOCK_BLOCKS)]
    return found


def settled_superblocks(cluster: Cluster) -> dict[str, list[bytes]]:
    samples = [superblocks(cluster)]

    def have_settled() -> bool:
        time.sleep(QUIET_SECONDS)
        samples.append(superblocks(cluster))
        return samples[-1] == samples[-2]

    wait_until("the superblocks have settled", have_settled, 60)
    return samples[-1]


def script_line(option: str = "") -> str:
    return f"OPTION={option} PATH=/run/wrapper:$PATH sh /run/share/script"


def changes_of(output: str) -> dict[str, str]:
    """What each command that is no query has printed."""
    parts = re.findall(r"^# mirrorlogctl (.*)\n((?:[^#].*\n)*)", output, re.MULTILINE)
    expect("the commands that have run", len(parts), SCRIPT.read_text(encoding="ascii").count("\nmirrorlogctl "))
    return {line: said for line, said in parts if line.split()[0] not in QUERIES}


def changed_flags(output: str) -> set[bool]:
    return {json.loads(said.splitlines()[-1])["changed"] for said in changes_of(output).values()}


def write_file(node: Node, name: str) -> str:
    return str(node.shell(f"head -c 2M /dev/urandom | tee /run/files/{name} | cksum; sync"))


@test
def script_runs_twice(lab: Lab) -> None:
    """The guide's setup and a day's maintenance run again under a mounted file system, and then change nothing."""
    cluster = lab.cluster(2, kind=FourDiskCluster, token_ms=10000)
    one, two = nodes = cluster.members
    daemons = daemons_start(cluster, nodes, fencing="none")
    mirror = Mirror(cluster, disk_share=0.75)
    on_each(mirror.disks_create, nodes)
    text = SCRIPT.read_text(encoding="ascii")
    expect_in(text, re.sub(r"/dev/disk/by-id/wwn-", "$", recipe.commands("The mirror")[0][0]))
    one.file_put("script", text)
    one.file_put("wrapper", WRAPPER)
    one.shell("install -D /run/share/wrapper /run/wrapper/mirrorlogctl; touch /run/hold-promote /run/hold-grow /run/hold-re-add")
    first = one.start("sh", "-c", script_line("--json"))

    def reach(command: str) -> None:
        wait_until(f"the script has reached {command}",
                   lambda: first.status() is not None or one.shell(f"ls /run/held-{command} 2>/dev/null || true"), COPY_SECONDS, 1)
        expect(f"the status of the script, which has printed {first.stdout()}", first.status(), None)

    reach("promote")
    waiting = two.start(CTL, "wait", "data", "--active", "--timeout", "2m")
    expect("the wait of an inactive node", two.start(CTL, "wait", "data", "--active", "--timeout", "2").wait(60), 5)
    mirror.activate(two)
    waiting.check(60)
    one.shell("rm /run/hold-promote")

    reach("grow")
    one.shell(f"mkfs.ext4 -q -F -E nodiscard {DEVICE}; {MOUNT}")
    sums = {"before": write_file(one, "before")}
    mirror.disks_grow(nodes)
    one.shell("rm /run/hold-grow")

    reach("re-add")
    on_each(lambda node: mirror.disk_break(node, "spare"), nodes)
    sums["degraded"] = write_file(one, "degraded")
    for node in nodes:
        mirror.status_wait(daemons[node], "leg 1 is out", lambda status: status["legs"][1]["state"] == "out")
    on_each(lambda node: mirror.disk_mend(node, "spare"), nodes)
    one.shell("rm /run/hold-re-add")
    expect(f"the exit status of the first run, which has printed {first.stdout()}", first.wait(COPY_SECONDS), 0)
    expect(f"`changed` in the first run, {first.stdout()}", changed_flags(first.stdout()), {True})

    before = settled_superblocks(cluster)
    second = one.shell(script_line(), COPY_SECONDS)
    print(f"--- the second run ---\n{second}--- its end ---", flush=True)
    for line, said in changes_of(second).items():
        expect(f"`{line}` has reported no change, and no warning: {said}", (said.startswith("unchanged: "), "warning" in said),
               (True, False))
    expect("`changed` in a further run", changed_flags(one.shell(script_line("--json"), COPY_SECONDS)), {False})
    expect_in(mirror.tell(two, "activate", "data") + mirror.tell(two, "demote", "data"), "unchanged: data is active",
              "unchanged: data has this node as a standby")
    expect("the superblocks are as before", settled_superblocks(cluster) == before, True)

    one.shell(UNMOUNT)
    mirror.tell(one, "demote", "data")
    mirror.tell(two, "promote", "data")
    two.shell(f"e2fsck -fn {DEVICE}; {MOUNT}")
    expect("the files", {name: two.shell(f"cksum </run/files/{name}") for name in sums}, sums)
    two.shell(UNMOUNT)
    mirror.tell(two, "verify", "data", "--fail-on-mismatch", seconds=COPY_SECONDS)


def wait_for_late_device(busy: Busy, one: Node, late: Node) -> None:
    mirror = busy.mirror
    busy.allowed = "too small"
    mirror.disks_grow([one])
    mirror.grow(one, "--force")
    for options in (), ("--device",):
        command = late.start(CTL, "wait", "data", "--timeout", "3", *options)
        expect(f"the exit status of {command}", command.wait(60), 5)
        expect_in(command.stderr(), "still has the old size")
    mirror.disks_grow([late])
    mirror.tell(late, "wait", "data", "--device", "--timeout", "2m", seconds=COPY_SECONDS)
    expect("the size", int(late.run("blockdev", "--getsize64", DEVICE)), mirror.label.size_bytes)
    busy.good_wait()


@test
def device_in_use(lab: Lab) -> None:
    """`wait` notices a device that lags behind a grow. A mount that only a container has is named, and keeps its data."""
    busy = Busy(lab, node_count=2, token_ms=10000, think_ms=200, disk_share=0.75)
    mirror, (one, two) = busy.mirror, busy.nodes
    busy.load.stop(busy.nodes)
    busy.load.slices_remove()
    wait_for_late_device(busy, one, two)

    one.shell(f"mkfs.ext4 -q -F -E nodiscard {DEVICE} 8M; {MOUNT}")
    container = one.start("unshare", "--mount", "sh", "-c", "touch /run/is-contained; exec sleep 1000")
    wait_until("the container runs", lambda: one.shell("ls /run/is-contained 2>/dev/null || true"))
    one.shell(UNMOUNT)
    for command in "deactivate", "demote":
        expect_refusal(one, f"{command} data", "is mounted on /run/files in the mount namespace of process", "(sleep)")

    block = (9 << 20) // BLOCK_BYTES
    damage(busy, "leg0", block)
    mirror.tell(one, "verify", "data", seconds=COPY_SECONDS)
    expect_refusal(one, "set-source data 1", "would change the data", "mount namespace")
    expect_refusal(two, "set-source data 1", "would change the data", "Another node may have")
    expect("the block after the refusals", block_get(busy, one, block), "damaged")
    container.signal(15)
    container.wait(60)
    mirror.tell(two, "demote", "data")
    reader = one.start("sh", "-c", f"exec <{DEVICE}; touch /run/is-open; exec sleep 1000")
    wait_until("the device is open", lambda: one.shell("ls /run/is-open 2>/dev/null || true"))
    expect_refusal(one, "set-source data 1", "would change the data", "is open in process")
    reader.signal(15)
    reader.wait(60)
    mirror.tell(one, "set-source", "data", "1")
    expect("the block of the new source", block_get(busy, one, block), "intact")
