# SPDX-License-Identifier: GPL-2.0-or-later
"""The log devices and the pending resyncs that each release has stored."""

from pathlib import Path

from umlcluster import fixtures
from umlcluster.external.expect import expect_equal
from umlcluster.external.mirror import SLOW_REGIONS, ExternalMirror
from umlcluster.lab import wait_until
from umlcluster.stored import check_incidents

from .leg_record_cases import OUTDATED, expect_refused_order
from .suites import STORED, STORED_RECORDS


@STORED.case(*fixtures.releases_with("external"))
def log_left_dirty(testbed, release):
    """The node has lost power while it wrote under the release. Exactly the dirty regions are copied."""
    mirror = ExternalMirror(testbed, regions=fixtures.LOG_REGIONS, uuid=fixtures.LOG_UUID)
    mirror.log.write(fixtures.Fixture(release, "external").files["log"])
    mirror.expect_resync_of(fixtures.LOG_DIRTY_REGIONS)
    expect_equal("dirty regions after the resync", mirror.dirty_regions(), set())


@STORED_RECORDS.case(*fixtures.releases_with("external_legs"))
def record_of_legs(testbed, release):
    """Neither the removed nor the uncopied leg may come first. The order of the volumes gives them their recorded WWIDs."""
    mirror = ExternalMirror(testbed, legs=3, regions=SLOW_REGIONS, uuid=fixtures.LOG_UUID)
    removed, *complete = mirror.legs
    [uncopied] = testbed.add_volumes("new")
    mirror.log.write(fixtures.Fixture(release, "external_legs").files["log"])
    for first in removed, uncopied:
        expect_refused_order(mirror, (first, *complete), OUTDATED)


@STORED_RECORDS.case(*fixtures.releases_with("external_pending"))
def pending_resync(testbed, release):
    """All regions are copied, although the log device calls them clean. The node then erases the pending resync."""
    fixture, daemon = fixtures.Fixture(release, "external_pending"), testbed.daemons[testbed.node]
    mirror = ExternalMirror(testbed, regions=SLOW_REGIONS, uuid=fixtures.LOG_UUID)
    mirror.log.write(fixture.files["log"])
    expect_equal("dirty regions before the start", mirror.dirty_regions(), set())
    daemon.stop()
    fixture.restore_records(testbed.cluster)
    testbed.start_daemons(testbed.node)
    check_incidents(daemon, fixture)
    mirror.expect_resync_of(range(SLOW_REGIONS))
    wait_until("the pending resync is erased", lambda: not any(Path(testbed.node.share, fixtures.RECORD_DIR).glob("resync.*")))
