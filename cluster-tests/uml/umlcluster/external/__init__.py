# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests of external tables: mirror tables that dmsetup or LVM loads, and whose log the daemon serves.

Reading order: suites (one boot each, with many cases), testbed, volume, table, mirror, then the *_cases modules.
"""
