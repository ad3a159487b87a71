# SPDX-License-Identifier: GPL-2.0-or-later
lone_core_lib = static_library('lone_core', 'lone_core.c', link_with: transcript_lib, dependencies: [core_dep, cmocka_dep],
  override_options: barely_optimized)
lone_core_dep = declare_dependency(link_with: lone_core_lib, dependencies: [core_dep, corosync_model_dep])
situation_lib = static_library('situation', 'situation.c', dependencies: [core_dep, cmocka_dep], override_options: barely_optimized)
unit_tests = {
  'adopted_disk': protocol_dep,
  'area': protocol_dep,
  'bytes': [common_dep, declare_dependency(link_args: '-Wl,--wrap=realloc')],
  'comparisons': core_dep,
  'constructor': protocol_dep,
  'disk_fit': protocol_dep,
  'disk_health': core_dep,
  'disk_key': common_dep,
  'extension': protocol_dep,
  'external_debtors': core_dep,
  'external_devices': lone_core_dep,
  'external_frame': protocol_dep,
  'findings': core_dep,
  'external_leg_errors': lone_core_dep,
  'external_memory': lone_core_dep,
  'external_nodes': lone_core_dep,
  'external_regions': lone_core_dep,
  'external_replica': core_dep,
  'external_resize': lone_core_dep,
  'external_samples': lone_core_dep,
  'external_tables': lone_core_dep,
  'external_verify': lone_core_dep,
  'flaws': protocol_dep,
  'frame': protocol_dep,
  'heartbeat': protocol_dep,
  'intent': core_dep,
  'log_device': protocol_dep,
  'log_legs': protocol_dep,
  'merge': protocol_dep,
  'mirror_target': protocol_dep,
  'node_record': protocol_dep,
  'node_set': protocol_dep,
  'printable': common_dep,
  'rate': common_dep,
  'region_set': common_dep,
  'salvage': protocol_dep,
  'schedule': core_dep,
  'selection': protocol_dep,
  'shell_word': common_dep,
  'split_brain': protocol_dep,
  'superblock_format': protocol_dep,
  'superblock_legs': protocol_dep,
  'superblock_v2': protocol_dep,
  'table_plan': protocol_dep,
  'typed_values': common_dep,
  'ulog': protocol_dep,
  'upkeep': protocol_dep,
  'write_load': core_dep,
  'writeback_cap': core_dep,
}
foreach name : ['core_host', 'frame_extension', 'io_wait', 'replica']
  unit_tests += {name: core_dep}
endforeach
foreach name : ['degraded', 'disk', 'heartbeat', 'leg', 'pacing', 'peer', 'record', 'search', 'slot']
  unit_tests += {name + '_rules': declare_dependency(link_with: situation_lib, dependencies: core_dep)}
endforeach
if json_dep.found()
  unit_tests += {'control': control_dep, 'settings': control_dep}
endif
foreach name, dep : unit_tests
  program = executable('test_' + name, 'test_@0@.c'.format(name), dependencies: [dep, cmocka_dep], override_options: barely_optimized)
  test(name, program, suite: ['unit', 'leaks'], protocol: 'exitcode')
  if name in ['external_devices', 'external_leg_errors', 'external_nodes', 'external_regions', 'external_resize', 'external_samples',
      'external_tables']
    transcribed += program
  endif
endforeach

if build_daemon
  monitored_node_dep = declare_dependency(dependencies: [ctl_dep, status_dep], link_with: static_library('monitored_node',
    'monitored_node.c', dependencies: [status_dep, cmocka_dep], override_options: barely_optimized))
  setup_host_fakes = [
    'access', 'clock_gettime', 'daemon_status', 'disk_queue_has_bfq', 'disk_queues_visit', 'dm_interface_version',
    'dm_table_contains', 'fopen64', 'geteuid', 'glob64', 'inventory_free', 'inventory_take_quietly', 'kernel_module_state',
    'multipath_map_has_no_path', 'multipath_map_queues', 'program_is_installed', 'query_run', 'stat64', 'sysfs_any_reads',
    'sysfs_is_nvme_multipath', 'sysfs_read', 'sysfs_read_number', 'sysfs_read_path', 'sysfs_stack_matches', 'sysfs_visit',
    'sysfs_visit_all', 'sysfs_visit_stack', 'udev_device_get_property_value', 'udev_device_new_from_devnum', 'udev_device_unref',
    'uname']
  status_stories_fakes = [
    'clock_gettime', 'cluster_departures', 'cluster_fencing_trouble', 'cluster_listed_nodes', 'cluster_new_node_id',
    'core_forget_stale_paths', 'core_inspect_devices', 'core_refresh_spares', 'core_status_new', 'daemon_status', 'has_write_cache',
    'holders_find_multipath', 'log_write', 'netlink_count', 'port_thread_start', 'pthread_timedjoin_np', 'pthread_tryjoin_np',
    'readlink', 'records_look_up', 'send_failures_free', 'send_failures_new', 'send_failures_read', 'send_failures_save_position',
    'service_manager_set_status', 'sleep', 'subscribers_update', 'sysfs_device_name', 'sysfs_read', 'sysfs_wwid', 'time',
    'write_cache_find_gap_above', 'write_cache_find_gap_below']
  program_tests = {
    'control_port': [status_dep, pace_dep],
    'external_commands': [daemon_dep, declare_dependency(link_args: '-Wl,--wrap=clock_gettime')],
    'history': status_dep,
    'kernel_defects': [disk_scan_dep, declare_dependency(link_args: '-Wl,--wrap=fopen64')],
    'kernel_modules': port_dep,
    'log': port_dep,
    'metadata': ctl_dep,
    'options': daemon_dep,
    'scsi_fencing': [ctl_dep, declare_dependency(sources: '../fakes/sgutils.c')],
    'setup_host': [ctl_dep, declare_dependency(link_args: '-Wl,--wrap=' + ',--wrap='.join(setup_host_fakes))],
    'status_stories': [ctl_dep, status_dep, declare_dependency(link_args: '-Wl,--wrap=' + ',--wrap='.join(status_stories_fakes))],
    'status_text': ctl_dep,
    'syslog_socket': port_dep,
    'trace': daemon_dep,
    'trace_budget': daemon_dep,
  }
  foreach name : ['incidents', 'monitor', 'monitor_advice', 'monitor_legs', 'released_names', 'status_legs']
    program_tests += {name: monitored_node_dep}
  endforeach
  # Without libsystemd there is nobody to tell.
  if systemd_dep.found()
    program_tests += {'watchdog': port_dep}
  endif
  foreach name, dep : program_tests
    test(name, executable('test_' + name, 'test_@0@.c'.format(name),
      dependencies: [dep, cmocka_dep, checked_heap_dep, checked_exit_dep], override_options: barely_optimized),
      suite: 'unit', protocol: 'exitcode', timeout: 120)
  endforeach
endif
