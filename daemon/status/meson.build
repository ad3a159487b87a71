# SPDX-License-Identifier: GPL-2.0-or-later
status_lib = static_library('status',
  'collector.c',
  'external_diagnosis.c',
  'external_entries.c',
  'external_failures.c',
  'external_json.c',
  'external_legs.c',
  'external_monitor.c',
  'history.c',
  'incident_rules.c',
  'incidents.c',
  'leg_paths.c',
  'listener_watch.c',
  'managed_disk_warnings.c',
  'managed_json.c',
  'node_options.c',
  dependencies: port_dep)
status_dep = declare_dependency(link_with: status_lib, dependencies: port_dep)
