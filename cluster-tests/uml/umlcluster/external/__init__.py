# SPDX-License-Identifier: GPL-2.0-or-later
"""The harness for external tables: mirror tables that dmsetup or LVM loads, and whose log the daemon serves.

Reading order: testbed, volume, table, mirror. The tests are in umltests/external.
"""
