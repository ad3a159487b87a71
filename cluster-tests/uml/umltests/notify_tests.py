# SPDX-License-Identifier: GPL-2.0-or-later
"""mirrorlog-notify under Pacemaker, with a real mailer. These nodes have no systemd, so the test takes the place of the timer."""

import pathlib
import re

from umlcluster import mail
from umlcluster.busy import DISK_BROKEN
from umlcluster.cluster import on_each
from umlcluster.external.expect import expect
from umlcluster.lab import Lab, needs, test, wait_until
from umlcluster.node import Node
from umlcluster.pacemaker import CHANGE_SECONDS, Managed

ALIASES = """
modprobe -d /run/modules overlay
mkdir /run/etc
touch /run/etc/aliases
cp -a /etc/machine-id /etc/corosync /run/etc
mount -n -t overlay -o lowerdir=/run/etc:/etc none /etc
"""


def mailbox(node: Node) -> str:
    return str(node.shell("cat /var/mail/root 2>/dev/null || true"))


def expect_mail(nodes: list[Node], *patterns: str) -> None:
    """After two runs of the timer, these are the subjects of all mail about the health."""
    def check(node: Node) -> None:
        node.shell("mirrorlog-notify --periodic; mirrorlog-notify --periodic", CHANGE_SECONDS)
        wait_until("the mail queue is empty", lambda: not node.shell("find /var/spool/dma -name 'Q*'"), CHANGE_SECONDS, 1)
        subjects = [subject for subject, text in mail.parse(mailbox(node)) if "node: mirrorlogctl status" in text]
        expect(len(subjects) == len(patterns) and all(map(re.search, patterns, subjects)),
               f"{node.name} has the mail {patterns}: {subjects}")

    on_each(check, nodes)


def history_keep(managed: Managed, directory: pathlib.Path) -> None:
    directory.mkdir(parents=True, exist_ok=True)
    for node in managed.nodes:
        lines = re.findall(r"^.* mirrorlog(?:d|ctl|-notify)(?:\[\d+\])?: .*\n", managed.daemons[node].log(), re.M)
        (directory / f"{node.name}.log").write_text("".join(lines), encoding="utf-8")
        (directory / f"{node.name}.mbox").write_text(mailbox(node), encoding="utf-8")


@test
@needs(mail.PACKAGE)
def pacemaker_mail(lab: Lab) -> None:
    """Each node mails a disk's failure and the end of its replacement, but no standby. --logs keeps the mail and the logs."""
    managed = Managed(lab)
    nodes, mirror = managed.nodes, managed.mirror
    on_each(lambda node: node.shell(ALIASES + mail.PREPARE), nodes)
    managed.good_wait()
    managed.load.progress_wait(nodes)
    expect_mail(nodes)

    managed.allowed = DISK_BROKEN
    on_each(lambda node: mirror.disk_break(node, "leg1"), nodes)
    wait_until("all nodes are degraded", lambda: managed.crm_mon().count("leg-out") == len(nodes), CHANGE_SECONDS)
    failure, end = "WARNING: data became degraded .*leg 1", "OK: data is redundant again"
    expect_mail(nodes, failure)
    mirror.tell(nodes[0], "replace", "data", "1", mirror.disk_device("spare"), "--wipe")
    managed.good_wait()
    expect_mail(nodes, failure, end)

    managed.attribute(nodes[-1], "standby", "on")
    managed.running_wait(nodes[-1:], ())
    expect_mail(nodes, failure, end)
    if lab.options.logs:
        history_keep(managed, pathlib.Path(lab.options.logs, "pacemaker_mail"))
    managed.attribute(nodes[-1], "standby", "off")
    managed.running_wait(nodes)
    managed.load.progress_wait(nodes)
    managed.end()
