#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Inside a node: appends what programs say to syslog(3) to a file."""

import os
import socket
import sys
import time

SOCKET = "/dev/log"
PRIORITIES = "emerg alert crit err warning notice info debug".split()


def main():
    if os.path.exists(SOCKET):
        os.unlink(SOCKET)
    receiver = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    receiver.bind(SOCKET)
    os.chmod(SOCKET, 0o666)
    file = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
    while True:
        code, _, said = receiver.recv(1 << 16).rstrip(b"\0\n").partition(b">")
        priority = PRIORITIES[int(code[1:]) % len(PRIORITIES)] if code[1:].isdigit() else "-"
        os.write(file, time.strftime(f"%T {priority} ").encode() + said + b"\n")


if __name__ == "__main__":
    main()
