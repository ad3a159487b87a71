# SPDX-License-Identifier: GPL-2.0-or-later
common_sources = files(
  'aging_set.c',
  'bitmap.c',
  'bytes.c', 'duration.c',
  'disk_name.c',
  'invariant.c',
  'memory.c',
  'node_name.c',
  'number.c',
  'option_words.c',
  'printable.c',
  'rate.c',
  'region_set.c',
  'size_text.c',
  'shell_word.c',
  'uuid.c',
)
common_lib = static_library('common', common_sources,
  include_directories: root_include,
  dependencies: [roaring_dep, uuid_dep, xxhash_dep])
common_dep = declare_dependency(
  link_with: common_lib,
  include_directories: root_include,
  dependencies: [roaring_dep, uuid_dep, xxhash_dep])
