# SPDX-License-Identifier: GPL-2.0-or-later
trace_sources = files('budget.c', 'disk_io.c', 'frames.c', 'line.c', 'pending.c', 'requests.c', 'trace.c', 'waits.c')
