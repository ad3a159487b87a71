#!/usr/bin/python3 -S
# SPDX-License-Identifier: GPL-2.0-or-later
"""mixer.py DEVICE FIRST_BLOCK IMAGE JOB...: runs in a node, and performs each JOB in a process of its own.

A job is a list such as r5,w9: it reads block 5 and then writes block 9, counted from FIRST_BLOCK. The file IMAGE has the contents
of these blocks. A read must match it, and a write is added to it."""

import mmap
import os
import random
import sys

BLOCK_BYTES = 4096


def perform(device: str, first_block: int, image_path: str, job: str) -> None:
    fd = os.open(device, os.O_RDWR | os.O_DIRECT)
    image = os.open(image_path, os.O_RDWR)
    buffer = mmap.mmap(-1, BLOCK_BYTES)
    for step in job.split(","):
        offset = int(step[1:]) * BLOCK_BYTES
        if step[0] == "w":
            buffer[:] = random.randbytes(BLOCK_BYTES)
            os.pwritev(fd, [buffer], first_block * BLOCK_BYTES + offset)
            os.pwrite(image, buffer, offset)
        else:
            os.preadv(fd, [buffer], first_block * BLOCK_BYTES + offset)
            if buffer[:] != os.pread(image, BLOCK_BYTES, offset):
                sys.exit(f"block {step[1:]} has wrong data")


def main() -> None:
    device, first_block, image_path, *jobs = sys.argv[1:]
    for job in jobs:
        if os.fork() == 0:
            perform(device, int(first_block), image_path, job)
            return
    sys.exit(any([os.wait()[1] for _ in jobs]))


if __name__ == "__main__":
    main()
