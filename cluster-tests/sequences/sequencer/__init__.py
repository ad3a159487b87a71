# SPDX-License-Identifier: GPL-2.0-or-later
"""Sequences of commands and faults on a real kernel; see ../README."""
