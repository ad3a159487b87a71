# SPDX-License-Identifier: GPL-2.0-or-later
subdir('core')
if build_daemon
  subdir('port')
  subdir('tables')
  subdir('status')
  subdir('trace')
  invariant_switch = files('invariant_switch.c')
  daemon_sources = files('main.c', 'loop.c', 'device_inspector.c', 'external_commands.c', 'io_sampler.c', 'kept_identity.c',
                         'node_id.c', 'state_files.c', 'options.c',
    'writeback_watch.c', 'throttling_watch.c', 'abort_handler.c', 'abort_limit.c')
  mirrorlogd = executable('mirrorlogd', daemon_sources, trace_sources, table_helper_sources, invariant_switch,
    dependencies: [status_dep, core_dep, port_dep, qb_dep, threads_dep],
    install: true,
    install_dir: get_option('sbindir'))
  subdir('ctl')
endif
