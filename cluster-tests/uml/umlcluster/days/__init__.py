# SPDX-License-Identifier: GPL-2.0-or-later
"""Ordinary days of a cluster that was set up by mirrorlog(7). ../../README describes the steps and the checks."""
