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
  'disk_attributes': ['dm_status_matches', 'dm_table_has_only', 'ioctl', 'sysfs_write_number'],
  'disk_ports': ['crew_stop', 'find_labels', 'find_open', 'kernel_defect_warning', 'nanosleep', 'scsi_reservation_read',
    'sysfs_sector_bytes', 'udev_state_read'],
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
  'netlink': ['log_write'],
  'node_id': ['cluster_node_id_poll'],
  'platform': [],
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
  'throttling': ['multipath_map_has_no_path', 'usleep'],
  'worker': [],
  'writeback': [],
  'writeback_watch': ['clock_gettime', 'crew_submit'],
}
fakes = {'cluster': files('../fakes/corosync.c'), 'cpg': files('../fakes/corosync.c'), 'dlm': files('../fakes/dlm.c')}
port_tests += have_corosync ? {'cpg': []} : {}
port_tests += have_dlm ? {'dlm': []} : {}
port_tests += have_corosync and have_dlm ? {'cluster': []} : {}
observed_tests = ['disk_attributes', 'disk_ports', 'disks', 'external_disks', 'find', 'state_files', 'writeback_watch']
paced_tests = ['cluster', 'cpg', 'dlm', 'external_cluster', 'fencer', 'kept_identity', 'node_id']
foreach name, wrapped : port_tests
  test(name, executable('test_port_' + name, 'test_@0@.c'.format(name), fakes.get(name, []),
    dependencies: [name in observed_tests ? observed_dep : [], name in paced_tests ? pace_dep : [],
      port_test_dep, checked_exit_dep, name == 'process' ? [] : checked_heap_dep],  # the sanitizer disables mlockall(2)
    link_args: wrapped == [] ? [] : '-Wl,--wrap=' + ',--wrap='.join(wrapped), override_options: barely_optimized),
    suite: 'unit', protocol: 'exitcode', timeout: 120)
endforeach

traced = '''
  open64 __open64_2 openat64 read __read_chk write pread64 pwrite64 close preadv64v2 pwritev64 fstat64 stat64 lstat64 fcntl64
  flock fchmod ftruncate64 truncate64 ioctl fallocate64 posix_fallocate64 fsync fdatasync mkdir mknod unlink unlinkat renameat
  mmap64 munmap fopen64 fclose opendir closedir scandir64 pipe2 memfd_create eventfd eventfd_read eventfd_write calloc
  reallocarray posix_memalign socket socketpair bind listen connect accept4 setsockopt getsockopt poll send recv sendmsg recvmsg
  recvmmsg recvfrom fork clone execv waitpid waitid wait kill raise signal syscall sigemptyset sigfillset sigaddset sigprocmask
  pthread_sigmask sigtimedwait dup2 setsid setpgid chdir prctl mlockall mallopt sched_setscheduler getrlimit64 setrlimit64
  getpid gettid getppid clock_gettime nanosleep tzset perror puts fflush pthread_mutex_lock pthread_mutex_unlock
  pthread_timedjoin_np pthread_detach port_thread_start qb_loop_timer_add qb_loop_timer_del qb_loop_poll_add qb_loop_poll_del
  qb_log_custom_open qb_log_filter_ctl qb_log_ctl qb_log_format_set qb_log_fini nl_socket_alloc nlmsg_alloc_size nl_connect
  nl_socket_add_membership nl_socket_set_buffer_size nlmsg_put nl_sendto shutdown_watch_poll helper_run helper_forget
  close_range _exit exit abort log_write'''.split()
test('calls', executable('test_port_calls', 'test_calls.c', 'call_trace.c', dependencies: [port_dep, cmocka_dep, checked_heap_dep],
  link_args: '-Wl,--wrap=' + ',--wrap='.join(traced), override_options: barely_optimized),
  args: files('calls'), suite: 'unit', protocol: 'exitcode', timeout: 120)

listed = '''
  cache_anchor_create cache_anchor_expose cache_anchor_get cache_anchor_prepare device_clear device_create device_disable_udev_sync
  device_has_node device_identify device_load device_load_target_module device_make_node device_message device_read device_read_status
  device_remove device_rename device_set_read_only device_switch device_wait_for_sync_count sysfs_write_number
  write_counters_take'''.split()
test('stack', executable('test_port_stack', 'test_stack.c', dependencies: [mapper_dep, cmocka_dep],
  link_args: '-Wl,--wrap=' + ',--wrap='.join(listed), override_options: barely_optimized), suite: 'unit', protocol: 'exitcode')

listed = '''
  clock_gettime close execv fclose fopen64 geteuid getrandom main open64 read readlink signal stat64 timerfd_create timerfd_settime
  umask unlink'''.split()
test('loop', executable('test_port_loop', 'test_loop.c', objects: mirrorlogd.extract_objects('main.c'),
  dependencies: [daemon_dep, cmocka_dep, checked_heap_dep], link_args: '-Wl,--wrap=' + ',--wrap='.join(listed),
  override_options: barely_optimized), suite: 'unit', protocol: 'exitcode')

executable('leg_operation', 'leg_operation.c', dependencies: port_dep)
one_effect = executable('one_effect', 'one_effect.c', dependencies: daemon_dep)
if have_corosync
  test('group', find_program('group'), args: executable('group_member', 'group_member.c', dependencies: port_dep),
    suite: ['unit', 'slow'], is_parallel: false, timeout: 120)
  test('external_group', find_program('external_group'),
    args: executable('external_member', 'external_member.c', dependencies: port_dep),
    suite: ['unit', 'slow'], is_parallel: false, timeout: 120)
endif
