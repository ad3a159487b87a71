# SPDX-License-Identifier: GPL-2.0-or-later
"""The tests on real kernels; umlcluster is their harness. `run` imports every module of this directory."""
