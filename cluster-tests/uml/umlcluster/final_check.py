# SPDX-License-Identifier: GPL-2.0-or-later
"""The last steps of SETUP in mirrorlog(7), for every test that follows a recipe."""

import pathlib

from . import recipe
from .checks import CheckError, expect
from .cluster import on_each
from .node import Node
from .pacemaker import CHANGE_SECONDS, Managed

HOOK = "#!/bin/sh\ncat >/run/share/notification\n"
NOTIFICATIONS = """
install /run/share/notify-hook /run/notify-hook
touch /etc/default/mirrorlogd || mount -t tmpfs none /etc/default
grep -qs ^MIRRORLOGD_NOTIFY_HOOK= /etc/default/mirrorlogd || echo MIRRORLOGD_NOTIFY_HOOK=/run/notify-hook >>/etc/default/mirrorlogd
[ ! -d /run/systemd/system ] || systemctl start mirrorlog-notify.timer
"""


def _check_node(node: Node) -> None:
    notification = pathlib.Path(node.share, "notification")
    notification.unlink(missing_ok=True)
    node.file_put("notify-hook", HOOK)
    node.shell(NOTIFICATIONS, seconds=CHANGE_SECONDS)
    for line in recipe.commands("The final check")[0]:
        command = node.start("sh", "-c", line)
        if command.wait(CHANGE_SECONDS) != 0:
            raise CheckError(f"{command} has failed:\n{command.stdout()}{command.stderr()}")
        print(f"{node.name}# {line}\n{command.stdout()}", end="", flush=True)
    expect(f"the hook of {node.name} got the test message", notification.exists(), True)


def expect_sound_setup(hosts: Managed) -> None:
    """Sets --start-after and a notification hook. check-setup must then find nothing on any node."""
    hosts.alive[0].shell(recipe.line("Starting with a disk missing", "mirrorlogctl set"), seconds=CHANGE_SECONDS)
    on_each(_check_node, hosts.alive)
