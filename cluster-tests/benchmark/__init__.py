# SPDX-License-Identifier: GPL-2.0-or-later
"""The parts of cluster-tests/bench. README in this folder has the method and the current figures."""
