# SPDX-License-Identifier: GPL-2.0-or-later
# Without -Dfuzzers, each fuzzer is linked with replay.c in place of libFuzzer, and runs its corpus once as a unit test.
fuzz_deps = [roaring_dep, uuid_dep, xxhash_dep]
fuzz_sources = [common_sources, protocol_sources]
plain_libs = [core_lib, protocol_lib, common_lib]

fuzzers = ['area', 'constructor', 'extension', 'external_frame', 'frame', 'heartbeat', 'log_legs', 'mirror_target',
  'node_record', 'region_set', 'route_result', 'superblock', 'transit', 'typed_values', 'ulog']
if json_dep.found()
  fuzzers += 'control'
  fuzz_deps += json_dep
  fuzz_sources += control_sources
  plain_libs += control_lib
endif

if build_fuzzers
  # The sources are compiled again with coverage and sanitizers, so that a build for fuzzing needs no other options.
  fuzz_compile_args = ['-fsanitize=fuzzer-no-link,address,undefined', '-fno-sanitize-recover=all',
    '-fno-omit-frame-pointer']
  fuzz_link_args = ['-fsanitize=fuzzer,address,undefined']
  fuzz_options = []
  fuzz_lib = static_library('fuzzed', fuzz_sources,
    include_directories: root_include,
    c_args: fuzz_compile_args,
    override_options: ['optimization=2'],
    dependencies: fuzz_deps)
  # The fuzzers reach little of the core, so it is optimized only if the rest of the build is.
  fuzz_core_lib = static_library('fuzzed_core', core_sources,
    include_directories: root_include,
    c_args: fuzz_compile_args,
    dependencies: fuzz_deps)
  fuzz_libs = [fuzz_core_lib, fuzz_lib]
else
  fuzz_compile_args = []
  fuzz_link_args = []
  fuzz_options = barely_optimized
  fuzz_libs = [static_library('replay', 'replay.c', include_directories: root_include), plain_libs]
endif

# The fuzzers of the programs use files.h and output.h. Each lists the other functions that it replaces.
program_fuzzers = {}
if build_daemon
  program_fuzzers = {
    'check_setup': ['multipath_map_queues', 'program_is_installed', 'query_run', 'sysfs_read', 'sysfs_visit_all'],
    'command_line': [],
    'daemon_files': ['readdir64'],
    'defaults_file': [],
    'fence_output': [],
    'kernel_text': ['ioctl'],
    'notify': ['json_object_from_file', 'stat64', 'syslog', '__syslog_chk'],
  }
  # With libFuzzer, the parsers of the programs are compiled again. The linker takes from the ordinary libraries what these lack.
  program_sources = []
  if build_fuzzers
    program_sources += [ctl_sources, notify_sources]
    foreach directory, names : {
      'daemon': ['identity/kept_identity', 'state/state_files', 'tables/in_flight'],
      'daemon/port': ['cluster/fence_call', 'cluster/fencing_files', 'disk/crew', 'disk/worker', 'kernel/send_failures', 'port'],
      'daemon/port/system': ['abort_file', 'defaults_file', 'device', 'dm_status', 'file', 'leg_letters', 'multipath_map', 'open_mirrors'],
    }
      foreach name : names
        program_sources += files('../..' / directory / name + '.c')
      endforeach
    endforeach
  endif
  fuzz_deps += [blkid_dep, kmod_dep, xml_dep, qb_dep, sgutils_dep, have_corosync ? cpg_dep : []]
  fuzz_program_lib = static_library('fuzzed_programs', 'files.c', 'output.c', program_sources,
    include_directories: root_include,
    c_args: fuzz_compile_args,
    override_options: fuzz_options,
    dependencies: fuzz_deps)
endif

seeds = executable('seeds', 'seeds.c',
  include_directories: root_include,
  dependencies: [protocol_dep])

fuzz_programs = [seeds]
foreach name : fuzzers + program_fuzzers.keys()
  libraries = fuzz_libs
  wraps = []
  if name in program_fuzzers
    libraries = [fuzz_program_lib, libraries, notify_lib, ctl_lib, daemon_lib]
    wraps = '-Wl,--wrap=' + ',--wrap='.join(['access', 'fopen64', 'open64'] + program_fuzzers[name])
  endif
  fuzzer = executable((build_fuzzers ? 'fuzz_' : 'replay_') + name, 'fuzz_@0@.c'.format(name),
    include_directories: root_include,
    c_args: fuzz_compile_args,
    link_args: [fuzz_link_args, wraps],
    link_with: libraries,
    override_options: fuzz_options,
    dependencies: fuzz_deps)
  if build_fuzzers
    test('fuzz_' + name, find_program('run'),
      args: ['5', meson.project_build_root(), name],
      depends: [fuzzer, seeds],
      suite: 'fuzz',
      timeout: 120)
  else
    test('corpus ' + name, find_program('replay'), args: [name, fuzzer, seeds], suite: 'unit')
  endif
  fuzz_programs += fuzzer
endforeach
alias_target('fuzzers', fuzz_programs)
