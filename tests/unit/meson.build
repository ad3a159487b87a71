# SPDX-License-Identifier: GPL-2.0-or-later
lone_core_lib = static_library('lone_core', 'lone_core.c', dependencies: [core_dep, cmocka_dep], override_options: barely_optimized)
lone_core_dep = declare_dependency(link_with: lone_core_lib, dependencies: core_dep)
unit_tests = {
  'adopted_disk': protocol_dep,
  'area': protocol_dep,
  'bytes': common_dep,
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
if json_dep.found()
  unit_tests += {'control': control_dep, 'settings': control_dep}
endif
foreach name, dep : unit_tests
  test(name, executable('test_' + name, 'test_@0@.c'.format(name), dependencies: [dep, cmocka_dep], override_options: barely_optimized),
    suite: ['unit', 'leaks'], protocol: 'exitcode')
endforeach
test('io_wait', executable('test_io_wait', 'test_io_wait.c', dependencies: [core_dep, cmocka_dep],
  include_directories: root_include), suite: 'unit', protocol: 'exitcode')
test('core_host', executable('test_core_host', 'test_core_host.c', dependencies: [core_dep, cmocka_dep],
  include_directories: root_include, override_options: barely_optimized), suite: 'unit', protocol: 'exitcode')
test('replica', executable('test_replica', 'test_replica.c', dependencies: [core_dep, cmocka_dep],
  include_directories: root_include), suite: 'unit', protocol: 'exitcode')
situation_lib = static_library('situation', 'situation.c', dependencies: [core_dep, cmocka_dep], override_options: barely_optimized)
foreach name : ['degraded_rules', 'disk_rules', 'heartbeat_rules', 'leg_rules', 'pacing_rules', 'peer_rules', 'record_rules',
    'search_rules', 'slot_rules']
  test(name, executable('test_' + name, 'test_@0@.c'.format(name), link_with: situation_lib, dependencies: [core_dep, cmocka_dep],
    override_options: barely_optimized), suite: ['unit', 'leaks'], protocol: 'exitcode')
endforeach
test('frame_extension', executable('test_frame_extension', 'test_frame_extension.c', dependencies: [core_dep, cmocka_dep],
  include_directories: root_include), suite: 'unit', protocol: 'exitcode')
test('options', executable('test_options', 'test_options.c', '../../daemon/options.c', dependencies: [core_dep, cmocka_dep],
  include_directories: root_include), suite: 'unit', protocol: 'exitcode')
if build_daemon
  test('status_text', executable('test_status_text', 'test_status_text.c', watch_sources, say_sources,
    dependencies: [protocol_dep, json_dep, cmocka_dep]), suite: 'unit', protocol: 'exitcode')
  test('history', executable('test_history', 'test_history.c', dependencies: [status_dep, cmocka_dep],
    include_directories: root_include), suite: 'unit', protocol: 'exitcode')
  monitored_node_lib = static_library('monitored_node', 'monitored_node.c', watch_sources, say_sources,
    dependencies: [status_dep, cmocka_dep])
  foreach name : ['incidents', 'monitor', 'monitor_advice', 'monitor_legs', 'released_names', 'status_legs']
    test(name, executable('test_' + name, 'test_@0@.c'.format(name), link_with: monitored_node_lib,
      dependencies: [status_dep, cmocka_dep]), suite: 'unit', protocol: 'exitcode')
  endforeach
  test('metadata', executable('test_metadata', 'test_metadata.c', metadata_sources, say_sources,
    dependencies: [disk_scan_dep, blkid_dep, cmocka_dep]), suite: 'unit', protocol: 'exitcode')
  test('scsi_fencing', executable('test_scsi_fencing', 'test_scsi_fencing.c', '../fakes/sgutils.c', scsi_fencing_sources,
    dependencies: [protocol_dep, sgutils_dep, cmocka_dep]), suite: 'unit', protocol: 'exitcode')
  test('control_port', executable('test_control_port', 'test_control_port.c', dependencies: [status_dep, cmocka_dep]),
    suite: 'unit', protocol: 'exitcode')
  foreach name : ['cluster_none', 'kernel_modules', 'log', 'syslog_socket']
    test(name, executable('test_' + name, 'test_@0@.c'.format(name), dependencies: [port_dep, cmocka_dep],
      include_directories: root_include), suite: 'unit', protocol: 'exitcode')
  endforeach
  foreach name : ['trace_budget', 'trace_replies']
    test(name, executable('test_' + name, 'test_@0@.c'.format(name), trace_sources,
      dependencies: [core_dep, port_dep, cmocka_dep]), suite: 'unit', protocol: 'exitcode')
  endforeach
  test('kernel_defects', executable('test_kernel_defects', 'test_kernel_defects.c', '../../daemon/port/system/kernel_defects.c',
    include_directories: root_include, dependencies: cmocka_dep, link_args: '-Wl,--wrap=fopen64'), suite: 'unit', protocol: 'exitcode')
  test('setup_host', executable('test_setup_host', 'test_setup_host.c', '../../daemon/ctl/setup/kernel.c',
    '../../daemon/ctl/client/members.c', '../../daemon/ctl/setup/lvm.c', '../../daemon/ctl/setup/cib.c', '../../daemon/ctl/setup/xml.c',
    '../../daemon/ctl/setup/lvm_settings.c',
    '../../daemon/ctl/setup/query.c', '../../daemon/ctl/setup/queueing.c', dependencies: [disk_scan_dep, xml_dep, json_dep, cmocka_dep,
    qb_dep.partial_dependency(compile_args: true)], link_args: '-Wl,--wrap=glob64'), suite: 'unit', protocol: 'exitcode')
  # Without libsystemd there is nobody to tell.
  if systemd_dep.found()
    test('watchdog', executable('test_watchdog', 'test_watchdog.c', dependencies: [port_dep, cmocka_dep],
      include_directories: root_include), suite: 'unit', protocol: 'exitcode')
  endif
endif
