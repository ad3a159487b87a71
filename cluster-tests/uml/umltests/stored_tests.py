# SPDX-License-Identifier: GPL-2.0-or-later
"""The disks and node records that each release has stored open with this one."""

import json
import time
from collections.abc import Callable

from umlcluster import checks
from umlcluster.checks import expect
from umlcluster.cluster import on_each
from umlcluster.external.expect import expect_failure
from umlcluster.fixtures import CTL_STATE_DIR, Facts, Fixture, releases_with, states_by_release
from umlcluster.lab import Lab, test, wait_until
from umlcluster.machines import CTL, STATE_DIR
from umlcluster.stored import Stored, check_incidents

from .wrong_disk_tests import STALE


def check_record_of_failure(stored: Stored, fixture: Fixture) -> None:
    """Only the failed disk is visible. Nothing but a node record can show that it is outdated."""
    node, mirror = stored.node, stored.mirror
    for disk in fixture.facts.legs:
        on_each(lambda each: mirror.disk_break(each, disk), stored.nodes)
    said = " ".join(expect_failure(node.start(CTL, "activate", mirror.name)).split())
    expect(f"a record is cited in {said!r}", "as recorded by node" in said, True)
    for disk in fixture.facts.legs:
        on_each(lambda each: mirror.disk_mend(each, disk), stored.nodes)


def check_disk_history(stored: Stored, facts: Facts) -> None:
    """The commands that the release has carried out can be repeated, but only with its disk history."""
    node = stored.node
    node.run("rm", "-rf", CTL_STATE_DIR)
    for line in facts.repeatable:
        expect_failure(node.start(CTL, *line.split()))
    node.run("install", "-D", f"--target-directory={CTL_STATE_DIR}", f"{STATE_DIR}/disk-history")
    for line in facts.repeatable:
        node.run(CTL, *line.split())


def check_claim(stored: Stored, facts: Facts) -> None:
    """While the other nodes have no daemon, only their slots can show which of them is the writer."""
    first, *others = stored.daemons.values()
    on_each(lambda daemon: daemon.stop(), others)
    stored.mirror.activate(first.node)
    status = first.mirror_status(facts.name)
    expect("the role of the first node, and the writers", (status["role"], status["writers"]), ("standby", [facts.writer]))
    for daemon in others:
        daemon.start()
    for daemon in others:
        daemon.ready_wait()


def check_state(stored: Stored, facts: Facts) -> None:
    """Directly after the activation."""
    statuses = [daemon.mirror_status(facts.name) for daemon in stored.daemons.values()]
    for status in statuses:
        expect("the mirror is shared", status["shared"], facts.is_shared)
        expect("the settings", {key: status[key] for key in facts.settings}, facts.settings)
        states = {disk: leg["state"] for disk, leg in zip(stored.mirror.leg_disks(), status["legs"], strict=True)}
        expect("the legs that are out", [disk for disk in states if states[disk] == "out" and disk not in facts.leaving],
               facts.failed)
    if facts.spares:
        spares = json.loads(stored.tell("spare list", "--json"))["spares"]
        expect("the spares", [each["device"] for each in spares], list(map(stored.mirror.disk_device, facts.spares)))
    if facts.is_in_sync:
        stored.good_wait()
        expect("bytes resynced", sum(daemon.mirror_status(facts.name)["copied_bytes"] for daemon in stored.daemons.values()), 0)


def restore_redundancy(stored: Stored, facts: Facts) -> None:
    for disk in facts.failed + facts.leaving:
        if disk not in stored.mirror.legs():
            stored.tell("re-add", disk)
    if facts.flaws:
        stored.tell("verify", "--repair")
    if facts.spares:
        stored.tell("fail", "leg1")
        stored.tell("spare use")
    stored.good_wait()
    replaced = {"leg1"} if facts.spares or "building" in facts.legs.values() else set()
    expect("the disks in sync", set(stored.mirror.good_disks()), {*facts.legs, *facts.failed, *facts.spares} - replaced)


def open_mirror(stored: Stored, fixture: Fixture) -> None:
    mirror, facts = stored.mirror, fixture.facts
    label = mirror.label
    for daemon in stored.daemons.values():
        check_incidents(daemon, fixture)
    if facts.repeatable:
        check_disk_history(stored, facts)
    if facts.failed and fixture.records(stored.node):
        check_record_of_failure(stored, fixture)
    if facts.flaws:
        examined = json.loads(mirror.tell(stored.node, "examine", mirror.disk_device("leg1"), "--json"))
        expect("the flaws", [flaw["disk_offset_bytes"] for flaw in examined["mirror"]["legs"][1]["flaws"]], facts.flaws)
    if facts.writer:
        check_claim(stored, facts)
    mirror.activate(*stored.nodes)
    if facts.writer:
        mirror.tell(stored.nodes[-1], "promote", facts.name)
    stored.check_content()
    mirror.converted_wait()
    current = mirror.newest_areas()[0]
    expect("the place of the data", (current.data_offset_bytes, current.size_bytes), (label.data_offset_bytes, label.size_bytes))
    check_state(stored, facts)
    stored.write()
    restore_redundancy(stored, facts)
    for daemon in stored.daemons.values():
        wait_until("all incidents end", lambda: all(incident["ended_s"] for incident in daemon.status()["incidents"]))
    stored.end()


def for_each(lab: Lab, fixtures: list[Fixture], function: Callable[[Stored, Fixture], None]) -> None:
    """--case selects fixtures by release, by state, or as in 0.5/crashed. All must have the same number of nodes."""
    wanted = set(lab.options.case)
    fixtures = [each for each in fixtures if not wanted or wanted & {each.release, each.state, str(each)}]
    if not fixtures:
        raise checks.CheckError("it has no such fixture")
    stored = Stored(lab, fixtures[0].facts.nodes)
    for fixture in fixtures:
        start = time.monotonic()
        try:
            stored.load(fixture)
            function(stored, fixture)
        except Exception as error:
            raise checks.CheckError(f"{fixture}: {error}") from error
        print(f"    ok {fixture} ({time.monotonic() - start:.1f} s)", flush=True)
    lab.note(f"{len(fixtures)} fixtures")


def mirrors(are_of_cluster: bool) -> list[Fixture]:
    return [Fixture(release, state) for release, states in states_by_release().items() for state in states
            if not state.startswith("external") and state.startswith("cluster_") == are_of_cluster]


def of_each_release(*states: str) -> list[Fixture]:
    return [Fixture(release, state) for state in states for release in releases_with(state)]


@test
def stored_mirrors(lab: Lab) -> None:
    """Each mirror that one node of a release has left opens with its data, legs, settings and records, and gets into sync."""
    for_each(lab, mirrors(are_of_cluster=False), open_mirror)


@test
def stored_mirrors_short(lab: Lab) -> None:
    """The same for the crashed and the degraded mirror of each release."""
    for_each(lab, of_each_release("crashed", "degraded"), open_mirror)


@test
def stored_mirrors_cluster(lab: Lab) -> None:
    """The same for the mirrors that three nodes have left."""
    for_each(lab, mirrors(are_of_cluster=True), open_mirror)


@test
def stored_safe_start(lab: Lab) -> None:
    """After a power cut and an upgrade, the node records of each release let three nodes start without the source."""

    def start_without_source(stored: Stored, _fixture: Fixture) -> None:
        mirror = stored.mirror
        on_each(lambda node: mirror.disk_break(node, "leg0"), stored.nodes)
        said = stored.node.shell(f"{CTL} activate data 2>&1")
        expect(f"{said!r} reports a safe start", "Nothing is lost" in " ".join(said.split()), True)
        mirror.activate(*stored.nodes[1:])
        stored.check_content()
        stored.write()
        on_each(lambda node: mirror.disk_mend(node, "leg0"), stored.nodes)
        stored.tell("re-add", "leg0")
        stored.end()

    for_each(lab, [each for each in of_each_release("cluster_crashed") if "start_after_s" in each.facts.settings],
             start_without_source)


@test
def stored_snapshot(lab: Lab) -> None:
    """After an upgrade, a leg that is rolled back to what the release had left is refused."""

    def roll_back(stored: Stored, fixture: Fixture) -> None:
        stored.tell("activate")
        stored.write()
        stored.end()
        fixture.restore_disk(stored.cluster, "leg0")
        said = " ".join(expect_failure(stored.node.start(CTL, "activate", "data")).split())
        expect(f"{said!r} calls the disk stale", STALE in said, True)
        stored.tell("activate", "--degraded")
        stored.tell("replace", "0", "leg0", "--wipe")
        stored.end()

    for_each(lab, of_each_release("clean"), roll_back)
