# SPDX-License-Identifier: GPL-2.0-or-later
"""Ordinary days under systemd and Pacemaker, with the guide's recipes and a mailer."""

from umlcluster import mail, recipe
from umlcluster.days.day import Day
from umlcluster.days.generator import steps_of
from umlcluster.days.installation import Installation
from umlcluster.lab import Lab, needs, test


def day_run(lab: Lab, file_system: str, steps: str | None, node_count: int = 2) -> None:
    """--steps has a number of random steps, or the steps themselves."""
    day, steps = Day(Installation(lab, file_system, node_count)), lab.options.steps or steps or "6"
    day.run(steps_of(day, lab.chance, int(steps)) if steps.isdigit() else steps.split(";"))


@test
@needs(mail.PACKAGE)
def days_gfs2(lab: Lab) -> None:
    """Random faults and maintenance under GFS2. The service returns, no data is lost, and exactly the incidents are mailed."""
    day_run(lab, recipe.GFS2, None)


@test
@needs(mail.PACKAGE)
def days_xfs(lab: Lab) -> None:
    """The same with XFS that fails over."""
    day_run(lab, recipe.XFS, None)


@test
@needs(mail.PACKAGE)
def days_out_of_step(lab: Lab) -> None:
    """With batch-limit=1 and a dead disk, the mirror starts by itself, although the last node boots after a failed start."""
    day_run(lab, recipe.GFS2, "property batch-limit 1; cut 200 3 1 2 leg0", node_count=3)


@test
@needs(mail.PACKAGE)
def days_mail(lab: Lab) -> None:
    """Each kind of incident is mailed once and in time, and planned work is not mailed."""
    day_run(lab, recipe.XFS, "hang leg1; await; die leg1; await; return leg1; overwrite leg0; move leg1; standby 1; online 1; "
            "reboot 2; reinstall 1; cut 0 1 2 leg0; await; return leg0; alone 1; hang leg1 fail")
