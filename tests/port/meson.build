# SPDX-License-Identifier: GPL-2.0-or-later
# Ports against the real kernel: files, loop devices, netlink in a network namespace. What needs root is skipped (77)
# without it.
port_test_lib = static_library('port_test', 'port_test.c', dependencies: [port_dep, cmocka_dep])
port_test_dep = declare_dependency(link_with: port_test_lib, dependencies: [port_dep, cmocka_dep])
foreach name : [
    'block_device',
    'copy_depth',
    'crew',
    'deep_copies',
    'disks',
    'extent_writes',
    'external_cluster',
    'external_disks',
    'fencer',
    'find',
    'io_lock',
    'netlink',
    'process',
    'salvaged_reads',
    'shutdown_watch',
    'table_files',
    'targets',
    'worker',
  ]
  test(name, executable('test_port_' + name, 'test_@0@.c'.format(name), dependencies: port_test_dep),
    suite: 'unit', protocol: 'exitcode', timeout: 120)
endforeach
test('copy', executable('test_port_copy', 'test_copy.c', '../../daemon/port/disk/copy.c', dependencies: [core_dep, cmocka_dep],
  include_directories: root_include), suite: 'unit', protocol: 'exitcode')
test('apply', executable('test_port_apply', 'test_apply.c', '../../daemon/tables/apply.c', '../../daemon/tables/failure.c',
  '../../daemon/tables/table_lines.c', dependencies: [core_dep, cmocka_dep]), suite: 'unit', protocol: 'exitcode')
test('stack', executable('test_port_stack', 'test_stack.c', '../../daemon/tables/stack.c', '../../daemon/tables/spec.c',
  '../../daemon/tables/shortcut.c', '../../daemon/tables/spread.c', '../../daemon/tables/standby.c', '../../daemon/tables/failure.c',
  '../../daemon/tables/table_lines.c', dependencies: [core_dep, cmocka_dep]), suite: 'unit', protocol: 'exitcode')
foreach name : ['cache_anchor', 'query']
  test(name, executable('test_port_' + name, 'test_@0@.c'.format(name), '../../daemon/tables/@0@.c'.format(name),
    '../../daemon/tables/failure.c', '../../daemon/tables/table_lines.c', dependencies: [core_dep, cmocka_dep]),
    suite: 'unit', protocol: 'exitcode')
endforeach
foreach name : ['health', 'launcher', 'tables', 'writeback']
  test(name, executable('test_port_' + name, 'test_@0@.c'.format(name), table_helper_sources, dependencies: port_test_dep),
    suite: 'unit', protocol: 'exitcode', timeout: 120)
endforeach
test('device_facts', executable('test_port_device_facts', 'test_device_facts.c', dependencies: port_test_dep,
  link_args: '-Wl,--wrap=dm_read_sole_target'), suite: 'unit', protocol: 'exitcode')
test('survey', executable('test_port_survey', 'test_survey.c', dependencies: [disk_scan_dep, cmocka_dep],
  link_args: '-Wl,--wrap=find_labels,--wrap=find_open'), suite: 'unit', protocol: 'exitcode')
test('external_trace', executable('test_port_external_trace', 'test_external_trace.c', trace_sources,
  dependencies: [core_dep, port_dep, cmocka_dep]), suite: 'unit', protocol: 'exitcode')
executable('leg_operation', 'leg_operation.c', dependencies: port_dep)
test('throttling', executable('test_port_throttling', 'test_throttling.c', dependencies: port_test_dep,
  link_args: '-Wl,--wrap=multipath_map_has_no_path'), suite: 'unit', protocol: 'exitcode')
test('health_events', executable('test_port_health_events', 'test_health_events.c', dependencies: port_test_dep,
  link_args: '-Wl,--wrap=open64,--wrap=ioctl,--wrap=qb_loop_poll_add,--wrap=qb_loop_timer_add'),
  suite: 'unit', protocol: 'exitcode')
test('state_files', executable('test_port_state_files', 'test_state_files.c', '../../daemon/state/state_files.c',
  dependencies: port_test_dep, link_args: '-Wl,--wrap=opendir,--wrap=crew_stop'), suite: ['unit', 'leaks'], protocol: 'exitcode')
test('kept_identity', executable('test_port_kept_identity', 'test_kept_identity.c', '../../daemon/identity/kept_identity.c',
  dependencies: port_test_dep), suite: 'unit', protocol: 'exitcode')
test('node_id', executable('test_port_node_id', 'test_node_id.c', '../../daemon/identity/node_id.c',
  dependencies: port_test_dep, link_args: '-Wl,--wrap=cluster_node_id_poll'), suite: 'unit', protocol: 'exitcode')
one_effect = executable('one_effect', 'one_effect.c', '../../daemon/state/state_files.c', dependencies: port_dep)
test('listeners', executable('test_port_listeners', 'test_listeners.c', dependencies: [status_dep, port_test_dep]),
  suite: 'unit', protocol: 'exitcode', timeout: 120)
test('platform', executable('test_port_platform', 'test_platform.c', dependencies: [status_dep, port_test_dep]),
  suite: 'unit', protocol: 'exitcode', timeout: 120)
if have_dlm
  test('dlm', executable('test_port_dlm', 'test_dlm.c', '../fakes/dlm.c', dependencies: [port_test_dep, dlm_dep, dlmcontrol_dep]),
    suite: 'unit', protocol: 'exitcode', timeout: 120)
endif
if have_corosync
  test('cpg', executable('test_port_cpg', 'test_cpg.c', '../fakes/corosync.c', dependencies: port_test_dep), suite: 'unit',
    protocol: 'exitcode', timeout: 120)
  test('group', find_program('group'), args: executable('group_member', 'group_member.c', dependencies: port_dep),
    suite: ['unit', 'slow'], is_parallel: false, timeout: 120)
  test('external_group', find_program('external_group'),
    args: executable('external_member', 'external_member.c', dependencies: port_dep),
    suite: ['unit', 'slow'], is_parallel: false, timeout: 120)
endif

test('defaults_file', executable('test_defaults_file', 'test_defaults_file.c', dependencies: [disk_scan_dep, cmocka_dep]),
  suite: 'unit', timeout: 120)
test('preloaded legs', executable('test_preloaded_legs', 'test_preloaded_legs.c', dependencies: port_test_dep,
  link_args: '-Wl,--wrap=open64,--wrap=ioctl,--wrap=sysfs_visit'), suite: ['unit', 'leaks'], protocol: 'exitcode')
