# SPDX-License-Identifier: GPL-2.0-or-later
"""Extracts the commands from the advice in a message."""

import re

COMMAND = re.compile(r"mirrorlogctl ((?:[^\s,;.:`()]|\.(?=\S)| (?!\(|mirrorlogctl |(?:and|or|then) ))+)")
CONTINUES = re.compile(r";\s*$|\bthen\b", re.IGNORECASE)
ALTERNATIVE = re.compile(r"\b(or|if)\b", re.IGNORECASE)
ZEROES = re.compile(r"dd if=/dev/zero of=\S+ bs=4096 count=(\d+) seek=(\d+)")
DISK_PATH = re.compile(r"^/dev/mapper/(?=.$)")


def alternatives(output: str) -> list[list[list[str]]]:
    """Each alternative is a list of commands to run in order, and each command is a list of words."""
    found: list[list[list[str]]] = []
    for text in re.findall(r"\bNext\b.*", output):
        end = 0
        for match in COMMAND.finditer(text):
            link = text[end : match.start()]
            if not end or not CONTINUES.search(link) or ALTERNATIVE.search(link):
                found.append([])
            found[-1].append([DISK_PATH.sub("", word) for word in match[1].split()])
            end = match.end()
    return found


def blocks_to_restore(output: str) -> list[int]:
    """The blocks of the mirror's device that the message gives up."""
    return [int(first) + index for count, first in ZEROES.findall(output) for index in range(int(count))]
