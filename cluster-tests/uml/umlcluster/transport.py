# SPDX-License-Identifier: GPL-2.0-or-later
"""The transport of corosync in the test clusters.

They prefer udpu without encryption, which needs less processor time. From corosync 3.2 on, a default build has neither
udpu nor unencrypted traffic, so the clusters then use knet with encryption."""

import functools

from .sandbox import command_run

PLAIN = {"transport": "udpu", "crypto_cipher": "none", "crypto_hash": "none"}
# The key protects nothing, because the nodes have a network of their own.
ENCRYPTED = {"transport": "knet", "crypto_model": "openssl", "crypto_cipher": "aes256", "crypto_hash": "sha256", "key": "k" * 128}


@functools.cache
def is_encrypted() -> bool:
    return "without_udpu" in command_run("corosync", "-v").split()


def totem_lines() -> str:
    """For the section `totem` of corosync.conf."""
    return "".join(f"\t{name}: {value}\n" for name, value in (ENCRYPTED if is_encrypted() else PLAIN).items())
