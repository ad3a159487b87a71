# SPDX-License-Identifier: GPL-2.0-or-later
"""A table with keep_log is refused (rule I), because its kernel can lose acknowledged writes."""

from umlcluster.external.content import Write
from umlcluster.external.diagnosis import REFUSED_IO, reason_wait
from umlcluster.external.expect import expect, expect_blocked, expect_failure
from umlcluster.external.mirror import ExternalMirror
from umlcluster.external.testbed import Testbed

from .suites import LEGS_SHORT, legs_case


def expect_rejected(mirror: ExternalMirror, write: Write) -> None:
    expect("Input/output error" in expect_failure(write.command), "the write fails with EIO")
    expect(not any(map(write.reached, mirror.legs)), "the write has reached no leg")


@legs_case("suspend", "fail-kept")
@LEGS_SHORT.case("suspend")
def keep_log_is_refused(testbed: Testbed, release: str) -> None:
    """Its writes wait, and then fail. Another node's table is not affected, and a reload with `1 handle_errors` serves."""
    mirror, (*others, node) = ExternalMirror(testbed).start_synced(), testbed.nodes
    testbed.allow(REFUSED_IO)
    mirror.remove([node])
    mirror.change(keep_log=True).create([node])
    reason_wait(mirror, node, "refused", "keep_log", "handle_errors")
    write = mirror.content.start_write(3, node)
    expect_blocked(write.command)
    for other in others:
        mirror.content.write(3, other, 0)
    if release == "fail-kept":
        said = testbed.start_ctl(node, "fail-kept", mirror.name).check(90)
        expect("refused table is released" in said, f"fail-kept says what it has done: {said}")
        expect_rejected(mirror, write)
        write = mirror.content.start_write(4, node)
        expect_rejected(mirror, write)
    mirror.change(keep_log=False).load([node])
    mirror.suspend([node])
    expect_rejected(mirror, write)
    mirror.resume([node])
    mirror.content.write(3, node, 1)
    mirror.finish()
