# SPDX-License-Identifier: GPL-2.0-or-later
"""Takes a mirror through its life with mirrorlogctl, and records what a script could rely on in the output."""

import json
import re

from .checks import CheckError, few
from .load import PROGRESS_SECONDS

KEYWORD_KEYS = ("state", "reason", "name", "schema")
QUERIES = ("status", "status --json", "metrics", "check", "check data")
# Commands, then the state and reason in which they leave the mirror; there, the queries are made.
LIFE = (
    (("scan", "activate data", "create data --leg {leg0} --leg {leg1} --wipe --assume-clean --region-size 1M --nodes 3",
      "examine {leg0}", "examine {spare}", "activate data"), "good", "none"),
    (("verify data", "verify data --repair", "destroy data", "grow data --size 1M", "confirm-dead 1", "fail data 1", "fail data 0"),
     "degraded", "leg-out"),
    (("copy pause", "copy rate 20M", "replace data 1 {spare} --wipe"), None, "paused"),
    (("copy resume", "copy rate 0"), "good", "none"),
    (("fail data {spare}", "re-add data 1"), "good", "none"),
)  # fmt: skip
END = ("dump", "check other", "frob", "deactivate data", "deactivate --all", "scan", "destroy data", "status --json", "metrics")


def json_facts(value, path=""):
    """The type of each value, and the value itself where it is a keyword."""
    yield f"{path}: {type(value).__name__}"
    if isinstance(value, dict):
        for key, member in value.items():
            yield from json_facts(member, f"{path}/{key}")
    elif isinstance(value, list):
        for index, member in enumerate(value):
            yield from json_facts(member, f"{path}/{index}")
    elif path.rpartition("/")[2] in KEYWORD_KEYS:
        yield f"{path} = {value}"


def metric_facts(text):
    """The type of each metric, and each series with its labels, except for the version."""
    for line in text.splitlines():
        if line.startswith("# TYPE"):
            yield line
        elif line and not line.startswith("#"):
            yield re.sub(r'version="[^"]*"', "version", line.rpartition(" ")[0])


def facts_of(line, command):
    facts = {f"exit status {command.wait(PROGRESS_SECONDS)}"}
    if line == "status --json":
        facts.update(json_facts(json.loads(command.stdout())))
    elif line == "metrics":
        facts.update(metric_facts(command.stdout()))
    elif line.startswith("check"):
        facts.update(re.findall(r"\b(?:OK|WARNING|CRITICAL|UNKNOWN)\b", command.stdout()))
    return facts


def record(busy, version):
    """Returns [(command line, facts)]. No mirror exists before or after."""
    node, mirror = busy.nodes[0], busy.mirror
    devices = {disk: mirror.disk_device(disk) for disk in ("leg0", "leg1", "spare")}
    found = []

    def run(lines):
        for line in lines:
            found.append((line, facts_of(line, node.start(f"{version}/mirrorlogctl", *line.format(**devices).split()))))

    for lines, state, reason in LIFE:
        run(lines)
        mirror.status_wait(busy.daemons[node], f"{state}, {reason}",
                           lambda now, state=state, reason=reason: state in (None, now["state"]) and now["reason"] == reason)
        run(QUERIES)
    run(END)
    return found


def compare(pairing, released, current):
    """The current output may have more than the release's, but not less."""
    lost = [f"`{line}` lacks {few(old - new)}" for (line, old), (_, new) in zip(released, current, strict=True) if old - new]
    if lost:
        raise CheckError(f"{pairing}: " + "; ".join(lost))
