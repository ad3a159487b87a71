# SPDX-License-Identifier: GPL-2.0-or-later
# What to do in which order. The simulator runs these too.
table_steps_lib = static_library('table_steps',
  'apply.c',
  'failure.c',
  'shortcut.c',
  'spec.c',
  'spread.c',
  'stack.c',
  'standby.c',
  'table_lines.c',
  dependencies: core_dep)
table_steps_dep = declare_dependency(link_with: table_steps_lib, dependencies: core_dep)
table_helper_sources = files(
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
