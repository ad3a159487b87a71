# SPDX-License-Identifier: GPL-2.0-or-later
"""Other kernels and architectures; see ../README."""
