# SPDX-License-Identifier: GPL-2.0-or-later
"""The set-up of tests that need only one node."""

from .daemon import daemons_start
from .mirror import Mirror


def single_node_mirror(lab, leg_mib=16):
    """A node without corosync, its daemon, and a clean mirror that is not active yet."""
    cluster = lab.cluster(1, corosync=False, leg_mib=leg_mib)
    node = cluster.nodes[0]
    daemon = daemons_start(cluster, cluster_kind="none", fencing="none")[node]
    mirror = Mirror(cluster)
    mirror.create(node, "--assume-clean")
    return node, daemon, mirror
