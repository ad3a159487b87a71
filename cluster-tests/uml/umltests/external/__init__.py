# SPDX-License-Identifier: GPL-2.0-or-later
"""Tests of external tables. Start with suites (one boot each, with many cases), then read the *_cases modules."""
