# SPDX-License-Identifier: GPL-2.0-or-later
"""The daemon's ports for the legs of external tables, on real devices."""

import os
import shutil

from umlcluster.checks import CheckError
from umlcluster.daemon import daemons_start
from umlcluster.guest import BUILD, SHARE
from umlcluster.lab import Lab, test
from umlcluster.recipe import ROOT


@test
def real_legs(lab: Lab) -> None:
    """Identities, positions, failed sectors and letters are right for SCSI disks and device-mapper (tests/port/real_legs)."""
    cluster = lab.cluster(1, corosync=False, leg_mib=16)
    node = cluster.nodes[0]
    daemons_start(cluster, cluster_kind="none", fencing="none")
    shutil.copy(os.path.join(lab.options.build, "tests/port/leg_operation"), node.share)
    shutil.copy(os.path.join(ROOT, "tests/port/real_legs"), node.share)
    command = node.start("bash", f"{SHARE}/real_legs", f"{SHARE}/leg_operation", f"{BUILD}/mirrorlogd")
    if command.wait(600) != 0:
        raise CheckError(command.stdout() + command.stderr())
    lab.note(f"{len(command.stdout().splitlines())} checks")
