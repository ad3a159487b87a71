# SPDX-License-Identifier: GPL-2.0-or-later
# The sources are compiled again with coverage and sanitizers, so that a build for fuzzing needs no other options.
fuzz_compile_args = ['-fsanitize=fuzzer-no-link,address,undefined', '-fno-sanitize-recover=all',
  '-fno-omit-frame-pointer']
fuzz_link_args = ['-fsanitize=fuzzer,address,undefined']
fuzz_deps = [roaring_dep, uuid_dep, xxhash_dep]
fuzz_sources = [common_sources, protocol_sources]

fuzzers = ['area', 'constructor', 'extension', 'external_frame', 'frame', 'heartbeat', 'mirror_target',
  'node_record', 'region_set', 'superblock', 'table_plan', 'typed_values', 'ulog']
if json_dep.found()
  fuzzers += 'control'
  fuzz_deps += json_dep
  fuzz_sources += control_sources
endif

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

seeds = executable('seeds', 'seeds.c',
  include_directories: root_include,
  dependencies: [protocol_dep])

fuzz_programs = [seeds]
foreach name : fuzzers
  fuzzer = executable('fuzz_' + name, 'fuzz_@0@.c'.format(name),
    include_directories: root_include,
    c_args: fuzz_compile_args,
    link_args: fuzz_link_args,
    link_with: [fuzz_core_lib, fuzz_lib],
    dependencies: fuzz_deps)
  test('fuzz_' + name, find_program('run'),
    args: ['5', meson.project_build_root(), name],
    depends: [fuzzer, seeds],
    suite: 'fuzz',
    timeout: 120)
  fuzz_programs += fuzzer
endforeach
alias_target('fuzzers', fuzz_programs)
