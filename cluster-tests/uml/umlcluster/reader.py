#!/usr/bin/python3 -S
# SPDX-License-Identifier: GPL-2.0-or-later
"""reader.py DEVICE static|changing BLOCK...: runs in a node, and reads these blocks until SIGTERM comes.

It writes them first, and `changing` ones again after some of the reads. It fails unless each read returns the last write."""

import mmap
import os
import random
import signal
import sys

BLOCK_BYTES = 4096
PAUSE_SECONDS = 0.02


def main() -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    device, kind, *words = sys.argv[1:]
    blocks = [int(word) for word in words]
    fd = os.open(device, os.O_RDWR | os.O_DIRECT)
    buffer = mmap.mmap(-1, BLOCK_BYTES)
    written = {}

    def write(block: int) -> None:
        buffer[:] = written[block] = random.randbytes(BLOCK_BYTES)
        os.pwritev(fd, [buffer], block * BLOCK_BYTES)

    for block in blocks:
        write(block)
    print("reading", flush=True)
    while signal.sigtimedwait([signal.SIGTERM], PAUSE_SECONDS) is None:
        block = random.choice(blocks)
        os.preadv(fd, [buffer], block * BLOCK_BYTES)
        if buffer[:] != written[block]:
            sys.exit(f"block {block} has wrong data")
        if kind == "changing" and random.randrange(4) == 0:
            write(block)


if __name__ == "__main__":
    main()
