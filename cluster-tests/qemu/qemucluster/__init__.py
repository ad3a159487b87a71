# SPDX-License-Identifier: GPL-2.0-or-later
"""Clusters of QEMU guests with Debian's kernel. The classes extend those of umlcluster; see ../README."""
