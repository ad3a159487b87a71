# SPDX-License-Identifier: GPL-2.0-or-later
"""Imports every module with cases. Within a suite they run in this order; cases that leave a node dead come last."""

import importlib

TOPICS = ("sync", "access", "log", "reload", "refusal", "client", "lvm", "manual", "device_fault", "copy_fault", "leg_record",
          "conflict", "lenient", "leg_error", "restart", "name", "usable", "verify", "blocked", "keep_log", "membership", "stored",
          "upgrade")

for topic in TOPICS:
    importlib.import_module(f"{__package__}.{topic}_cases")
