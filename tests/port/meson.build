# SPDX-License-Identifier: GPL-2.0-or-later
# Ports against the real kernel: files, loop devices, netlink in a network namespace. What needs root is skipped (77)
# without it.
port_test_lib = static_library('port_test', 'port_test.c', dependencies: [port_dep, cmocka_dep], override_options: barely_optimized)
port_test_dep = declare_dependency(link_with: port_test_lib, dependencies: [daemon_dep, cmocka_dep])
# Each test, and the functions that it wraps. A test that defines all functions of a module replaces that module.
port_tests = {
  'block_device': [],
  'cache_anchor': ['access', 'close', 'ftruncate64', 'ioctl', 'memfd_create', 'open64'],
  'copy': [],
  'copy_depth': [],
  'crew': [],
  'deep_copies': [],
  'defaults_file': [],
  'device': ['ioctl', 'kernel_module_state', 'nanosleep', 'open64', 'sysfs_read_number'],
  'device_facts': ['dm_read_sole_target'],
  'device_node': [],
  'disks': [],
  'extent_writes': [],
  'external_cluster': [],
  'external_disks': [],
  'fencer': [],
  'find': [],
  'healer': [],
  'health': [],
  'health_events': ['open64', 'ioctl', 'qb_loop_poll_add', 'qb_loop_timer_add'],
  'io_lock': [],
  'kept_identity': [],
  'launcher': [],
  'listeners': [],
  'netlink': [],
  'node_id': ['cluster_node_id_poll'],
  'platform': [],
  'preloaded_legs': ['open64', 'ioctl', 'sysfs_visit'],
  'process': [],
  'salvaged_reads': [],
  'sampling': ['open64', 'ioctl'],
  'shutdown_watch': [],
  'state_files': ['opendir', 'crew_stop'],
  'supervisor': [],
  'survey': ['find_labels', 'find_open'],
  'suspend': ['ioctl', 'open64', 'port_thread_start', 'pread64', 'setitimer'],
  'table_files': [],
  'table_helper': ['close_range', 'file_print', 'flock', 'fopen64', 'mlockall', 'multipath_map_has_no_path', 'prctl', 'setsid',
    'sigprocmask', 'sleep', 'sysfs_read_number', 'sysfs_write_number'],
  'tables': [],
  'targets': [],
  'throttling': ['multipath_map_has_no_path'],
  'worker': [],
  'writeback': [],
}
fakes = {'cpg': files('../fakes/corosync.c'), 'dlm': files('../fakes/dlm.c')}
port_tests += have_corosync ? {'cpg': []} : {}
port_tests += have_dlm ? {'dlm': []} : {}
foreach name, wrapped : port_tests
  test(name, executable('test_port_' + name, 'test_@0@.c'.format(name), fakes.get(name, []),
    dependencies: [port_test_dep, checked_exit_dep, name == 'process' ? [] : checked_heap_dep],  # the sanitizer disables mlockall(2)
    link_args: wrapped == [] ? [] : '-Wl,--wrap=' + ',--wrap='.join(wrapped), override_options: barely_optimized),
    suite: 'unit', protocol: 'exitcode', timeout: 120)
endforeach

test('stack', executable('test_port_stack', 'test_stack.c', dependencies: [mapper_dep, cmocka_dep], override_options: barely_optimized),
  suite: 'unit', protocol: 'exitcode')

executable('leg_operation', 'leg_operation.c', dependencies: port_dep)
one_effect = executable('one_effect', 'one_effect.c', dependencies: daemon_dep)
if have_corosync
  test('group', find_program('group'), args: executable('group_member', 'group_member.c', dependencies: port_dep),
    suite: ['unit', 'slow'], is_parallel: false, timeout: 120)
  test('external_group', find_program('external_group'),
    args: executable('external_member', 'external_member.c', dependencies: port_dep),
    suite: ['unit', 'slow'], is_parallel: false, timeout: 120)
endif
