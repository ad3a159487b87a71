# SPDX-License-Identifier: GPL-2.0-or-later
"""dlm_controld without Pacemaker, with a fence device that cuts a node's power."""

import os
import shutil
import threading

from .. import fencing
from ..cluster import on_each
from ..lab import wait_until

AGENT = os.path.join(os.path.dirname(fencing.__file__), "fence_switch")
CONF = """\
enable_fencing=1
post_join_delay=10

device switch /run/share/fence_switch
"""
# The root of a node is read-only, so /etc gets a writable layer. That hides the mounts below /etc. Without udev,
# /dev/misc must be made by hand.
PREPARE = """
modprobe -d /run/modules -a configfs dlm overlay
mount -n -t configfs none /sys/kernel/config
mkdir -p /run/etc/dlm /run/etc/corosync /run/etc.work /var/log/dlm_controld
cp /run/machine-id /run/etc/
cp /run/share/dlm.conf /run/etc/dlm/
cp /run/share/corosync.conf /run/etc/corosync/
mount -n -t overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/etc.work none /etc
ln -sfn . /dev/misc
"""


class GatedSwitch(fencing.PowerSwitch):
    """A power switch that serves requests only while `enabled` is set."""

    def __init__(self, cluster):
        self.enabled = threading.Event()
        self.enabled.set()
        super().__init__(cluster)

    def _serve(self, question):
        self.enabled.wait()
        super()._serve(question)


def dlm_start(cluster, nodes):
    """All daemons start together, because a node that has not joined within post_join_delay is fenced."""
    ports = "".join(f"connect switch node={node.number} port={node.name}\n" for node in cluster.nodes)
    for node in nodes:
        shutil.copy2(AGENT, node.share)
        node.file_put("dlm.conf", CONF + ports)
    on_each(lambda node: node.shell(PREPARE), nodes)
    for node in nodes:
        node.start("dlm_controld", "--foreground", "1", "--daemon_debug", "1")
    # dlm_tool also exits with 0 when nobody answers.
    wait_until("dlm_controld runs", lambda: all("cluster nodeid" in node.run("dlm_tool", "status") for node in nodes))
