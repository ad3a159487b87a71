# SPDX-License-Identifier: GPL-2.0-or-later
table_helper_sources = files(
  'apply.c',
  'cache_anchor.c',
  'device.c',
  'failure.c',
  'multipath.c',
  'query.c',
  'shortcut.c',
  'spec.c',
  'spread.c',
  'stack.c',
  'suspend_thread.c',
  'suspend_timeout.c',
  'table_helper.c',
  'table_lines.c',
  'table_listing.c',
  'write_counters.c',
)
