# SPDX-License-Identifier: GPL-2.0-or-later
# Suites: unit (seconds), sim and sim-rest (the simulator's first and further seeds), fuzz (bounded runs of the fuzzers over their corpus).
# A test that takes long, or needs Pacemaker or an earlier release, is also in the suite slow. One that runs nothing compiled is also
# in the suite source, which is not repeated with sanitizers. `tests/run` leaves both suites to --more.
# Those in the suite leaks are repeated under LeakSanitizer. They start no other program.
cmocka_dep = dependency('cmocka', required: get_option('tests'))
build_tests = get_option('tests').allowed() and cmocka_dep.found()
build_fuzzers = get_option('fuzzers').allowed()
if build_fuzzers and cc.get_id() != 'clang'
  if get_option('fuzzers').enabled()
    error('fuzzers need clang: CC=clang-22 meson setup ...')
  endif
  build_fuzzers = false
endif

# For tests whose own code takes longer to optimize than to run.
barely_optimized = get_option('optimization') == '2' ? ['optimization=g'] : []

if build_tests
  runner_lib = static_library('runner', 'unit/runner.c', dependencies: cmocka_dep, include_directories: root_include)
  cmocka_dep = declare_dependency(link_with: runner_lib, dependencies: cmocka_dep)
  # AddressSanitizer's runtime finds leaks, double frees and wrong buffers in calls of the C library, also without instrumented code.
  # The tests of the ports and of the programs link it.
  checked_heap_dep = []
  if get_option('b_sanitize') == 'none'
    checked_heap_dep = declare_dependency(
      link_whole: static_library('checked_heap', 'unit/checked_heap.c', include_directories: root_include),
      link_args: ['-fsanitize=address', cc.get_supported_link_arguments('-static-libasan')])
  endif
  # Finds leaked descriptors and child processes in the tests of the ports and of the programs.
  checked_exit_dep = declare_dependency(link_whole: static_library('checked_exit', 'unit/checked_exit.c', include_directories: root_include))
  if build_daemon
    observed = ['block_device_buffer', 'block_device_open', 'crew_start', 'eventfd', 'flock', 'getrandom', 'log_write', 'mmap64',
      'munmap', 'pthread_cond_destroy', 'pthread_cond_init', 'pthread_condattr_destroy', 'pthread_condattr_init', 'pthread_create',
      'pthread_detach', 'pthread_join', 'pthread_mutex_destroy', 'pthread_mutex_init', 'pthread_mutex_lock', 'pthread_mutex_unlock',
      'qb_loop_poll_add', 'qb_loop_poll_del', 'sem_destroy', 'sem_init']
    observed_dep = declare_dependency(link_args: '-Wl,--wrap=' + ',--wrap='.join(observed), dependencies: port_dep, link_whole:
      static_library('observed', 'port/observed.c', dependencies: [port_dep, cmocka_dep], override_options: barely_optimized))
    paced = ['clock_gettime', 'nanosleep', 'poll', 'pthread_cond_timedwait', 'qb_loop_timer_add']
    pace_dep = declare_dependency(link_args: '-Wl,--wrap=' + ',--wrap='.join(paced), dependencies: observed_dep,
      link_whole: static_library('pace', 'port/pace.c', dependencies: [port_dep, cmocka_dep]))
  endif
  test('layers', find_program('lint/layers'), args: [meson.project_source_root()], suite: ['unit', 'source'])
  test('hazards', find_program('lint/hazards'), args: [meson.project_source_root()], suite: ['unit', 'source'])
  test('manual', find_program('lint/manual'), args: [meson.project_source_root()], suite: ['unit', 'source'])
  test('format', find_program('lint/format'), args: [meson.project_source_root()], suite: ['unit', 'source'])
  pure_libs = [common_lib, protocol_lib, core_lib]
  if json_dep.found()
    pure_libs += control_lib
  endif
  # Needs an optimized build: others keep the unused variables of CRoaring's header.
  test('symbols', find_program('lint/symbols'), args: pure_libs, suite: ['unit', 'source'])
  test('demo', find_program('cli/demo'), suite: ['unit', 'source'])
  test('suite', find_program('suite/selftest'), suite: ['unit', 'source'])
  test('mutation', find_program('mutation/selftest'), suite: ['unit', 'slow', 'source'], timeout: 120)
  test('mutants fit the tree', find_program('mutation/run'), args: ['fit', '--build=' + meson.project_build_root()],
    suite: ['unit', 'slow', 'source'], timeout: 120)
  test('forks', find_program('forks'), suite: ['unit', 'source'])
  test('architectures', find_program('cli/architectures'), suite: ['unit', 'source'], timeout: 120)
  foreach name : ['degraded-result', 'fence-agent', 'fence-pacemaker']
    test(name, find_program('cli' / name), suite: ['unit', 'slow', 'source'], timeout: 300)
  endforeach
  test('keep-key', find_program('cli/keep-key'), suite: ['unit', 'source'])
  test('alerts', find_program('cli/alerts'), suite: ['unit', 'slow', 'source'], timeout: 120)
  test('recipes', find_program('cli/recipes'), suite: ['unit', 'slow', 'source'], timeout: 300)
  subdir('model')
  subdir('unit')
  subdir('scenarios')
  subdir('released')
  if build_daemon
    daemon = executable('mirrorlogd', objects: mirrorlogd.extract_all_objects(recursive: false),
      dependencies: [daemon_dep, checked_heap_dep])
    ctl = executable('mirrorlogctl', objects: mirrorlogctl.extract_all_objects(recursive: false),
      dependencies: [ctl_dep, checked_heap_dep])
    notify = executable('mirrorlog-notify', objects: mirrorlog_notify.extract_all_objects(recursive: false), link_with: notify_lib,
      dependencies: [ctl_dep, checked_heap_dep])
    test('check-setup', find_program('cli/check-setup'), args: [ctl, 'short'], suite: ['unit', 'slow'], timeout: 600)
    test('check-setup-rest', find_program('cli/check-setup'), args: [ctl, 'rest'], suite: 'slow', timeout: 600)
    check_invariants = {'MIRRORLOGD_CHECK_INVARIANTS': '1'}
    test('mirrorlogctl', find_program('cli/mirrorlogctl'), args: ctl, env: check_invariants, suite: ['unit', 'slow'], timeout: 600)
    faulty_disk = shared_module('faulty_disk', 'cli/faulty_disk.c', include_directories: root_include, override_options: ['b_sanitize=none'])
    test('adoption', find_program('cli/adoption'), args: [ctl, faulty_disk], suite: ['unit', 'slow'], timeout: 600)
    test('failed-calls', find_program('cli/failed-calls'), args: [mirrorlogctl, faulty_disk], suite: ['unit', 'slow'], timeout: 600)
    test('absence', find_program('cli/absence'), args: ctl, suite: 'unit')
    test('installed', find_program('cli/installed'), args: [meson.project_build_root()], suite: 'unit')
    test('agents', find_program('cli/agents'), args: [daemon, ctl], suite: ['unit', 'slow'], timeout: 300)
    test('mirrorlogd', find_program('cli/mirrorlogd'), args: [daemon, ctl], suite: 'unit', timeout: 120)
    failed_assertion = shared_module('failed_assertion', 'cli/failed_assertion.c', override_options: ['b_sanitize=none'])
    test('aborts', find_program('cli/aborts'), args: [mirrorlogd, mirrorlogctl, mirrorlog_notify, failed_assertion],
      suite: ['unit', 'slow'], timeout: 300)
    test('completion', find_program('cli/completion'), args: [ctl], suite: 'unit', timeout: 120)
    test('input', find_program('cli/input'), args: [ctl], suite: 'unit', timeout: 120)
    test('journal', find_program('cli/journal'), args: ctl, suite: 'unit', timeout: 120)
    test('unit-helpers', find_program('cli/unit-helpers'), args: ctl, suite: 'unit', timeout: 120)
    test('legs', find_program('cli/legs'), args: [daemon, ctl], suite: ['unit', 'slow'], timeout: 300)
    heap_report = shared_module('heap_report', 'cli/heap_report.c', override_options: ['b_sanitize=none'])
    test('daemon-memory', find_program('cli/memory'), args: [mirrorlogd, mirrorlogctl, heap_report], suite: 'unit', timeout: 300)
    test('notify', find_program('cli/notify'), args: [notify, daemon, ctl, 'Notify'], suite: ['unit', 'slow'],
      timeout: 600)
    test('sos', find_program('cli/notify'), args: [notify, daemon, ctl, 'Sos'], suite: 'slow', timeout: 600)
    test('repeat', find_program('cli/repeat'), args: [daemon, ctl], suite: ['unit', 'slow'], timeout: 300)
    test('way-out', find_program('cli/way-out'), args: [daemon, ctl], suite: ['unit', 'slow'], timeout: 300)
    test('interface', find_program('cli/interface'), args: [daemon, ctl], env: check_invariants,
      suite: 'unit', timeout: 120)
    subdir('dialogs')
    subdir('port')
    if have_corosync and host_machine.endian() == 'little'
      subdir('offline')
    endif
    test('durability', find_program('cli/durability'), args: [one_effect, faulty_disk, daemon, ctl], suite: ['unit', 'slow'],
      timeout: 600)
  endif
  if build_daemon
    subdir('contracts')
  endif
  subdir('sim')
  subdir('counts')
endif
if build_tests or build_fuzzers
  subdir('fuzz')
endif
