# SPDX-License-Identifier: GPL-2.0-or-later
"""Debian's mailer dma, unpacked, which delivers to mailboxes in /var/mail."""

import calendar
import email
import email.policy
import email.utils
import re
import time

PACKAGE = "dma"
# For a node or a private mount namespace. Without a configuration file dma knows no other host.
PREPARE = """
mount -n -t tmpfs -o mode=755 none /var/spool
mount -n -t tmpfs none /var/mail
install -d -g mail -m 2775 /var/spool/dma /var/mail
"""


def parse(mailbox: str) -> list[tuple[str, str]]:
    """The subject and the text of each message."""
    parts = re.split(r"^From .*\n", mailbox, flags=re.M)[1:]
    return [(str(email.message_from_string(part, policy=email.policy.default)["Subject"]), part.partition("\n\n")[2])
            for part in parts]


def times(mailbox: str) -> list[float]:
    """When the mailer has accepted each message."""
    return [email.utils.parsedate_to_datetime(date).timestamp() for date in re.findall(r"^Date: (.*)", mailbox, re.M)]


def time_in(text: str) -> float | None:
    """When the incident in this paragraph began, if it says so."""
    found = re.search(r" at ([-0-9]+ [:0-9]+) UTC: ", text)
    return calendar.timegm(time.strptime(found[1], "%Y-%m-%d %H:%M:%S")) if found else None
