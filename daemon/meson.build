# SPDX-License-Identifier: GPL-2.0-or-later
subdir('core')
subdir('tables')
if build_daemon
  subdir('port')
  subdir('status')
  subdir('trace')
  invariant_switch = files('invariant_switch.c')
  daemon_sources = files('main.c', 'loop.c', 'options.c', 'external_commands.c', 'external_verify.c',
    'aborts/abort_handler.c', 'aborts/abort_limit.c', 'identity/kept_identity.c', 'identity/node_id.c',
    'sampling/device_inspector.c', 'sampling/io_sampler.c', 'state/state_files.c',
    'writeback/throttling_watch.c', 'writeback/writeback_watch.c')
  mirrorlogd = executable('mirrorlogd', daemon_sources, trace_sources, table_helper_sources, invariant_switch,
    dependencies: [status_dep, core_dep, port_dep, qb_dep, threads_dep],
    install: true,
    install_dir: get_option('sbindir'))
  subdir('ctl')
endif
