# SPDX-License-Identifier: GPL-2.0-or-later
# What to do in which order. The simulator runs these too.
table_step_sources = files(
  'apply.c',
  'failure.c',
  'shortcut.c',
  'spec.c',
  'spread.c',
  'stack.c',
  'standby.c',
  'table_lines.c',
)
table_helper_sources = table_step_sources + files(
  'cache_anchor.c',
  'device.c',
  'in_flight.c',
  'multipath.c',
  'query.c',
  'read_hold.c',
  'suspend_thread.c',
  'suspend_timeout.c',
  'table_helper.c',
  'table_listing.c',
  'write_counters.c',
)
