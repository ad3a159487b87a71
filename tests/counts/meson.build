# SPDX-License-Identifier: GPL-2.0-or-later
# For tests/counts/check, which tests/run calls.
if cc.has_header('valgrind/callgrind.h')
  executable('core_work', 'core_work.c', '../scenarios/small_cluster.c', '../../daemon/invariant_switch.c',
    dependencies: [core_dep, cmocka_dep],
    include_directories: root_include, link_args: '-Wl,--wrap=core_step')
endif
