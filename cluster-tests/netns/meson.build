# SPDX-License-Identifier: GPL-2.0-or-later
executable('kernel_stand_in',
  ['kernel_stand_in.c', 'disk_io.c', 'malformed.c', 'questions.c', 'users.c', 'wire.c'],
  include_directories: root_include,
  dependencies: [mapper_dep, daemon_dep])

# corosync has no sanitizer, so a library in it cannot have one.
shared_module('sync_death', 'sync_death.c', name_prefix: '', override_options: ['b_sanitize=none'])
