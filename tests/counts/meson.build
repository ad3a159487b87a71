# SPDX-License-Identifier: GPL-2.0-or-later
# For tests/counts/check. It needs the headers of valgrind, which only `tests/run --more` installs.
executable('core_work', 'core_work.c', '../../daemon/invariant_switch.c', link_with: scenario_lib, dependencies: [core_dep, corosync_model_dep, cmocka_dep],
  link_args: '-Wl,--wrap=core_step', build_by_default: false)
