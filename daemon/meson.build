# SPDX-License-Identifier: GPL-2.0-or-later
subdir('core')
subdir('tables')
if build_daemon
  subdir('port')
  subdir('status')
  subdir('trace')
  invariant_switch = files('invariant_switch.c')
  # Each program is its main() and an archive, from which a test takes what it needs without compiling it again.
  daemon_lib = static_library('daemon', 'loop.c', 'external_commands.c', 'external_verify.c',
    'aborts/abort_handler.c', 'aborts/abort_limit.c', 'identity/kept_identity.c', 'identity/node_id.c',
    'sampling/device_inspector.c', 'sampling/device_node.c', 'sampling/io_sampler.c', 'state/state_files.c',
    'writeback/throttling_watch.c', 'writeback/writeback_watch.c', 'options.c', trace_sources, table_helper_sources,
    dependencies: status_dep)
  daemon_dep = declare_dependency(link_with: daemon_lib, dependencies: [table_steps_dep, status_dep])
  mirrorlogd = executable('mirrorlogd', 'main.c', invariant_switch,
    dependencies: daemon_dep,
    install: true,
    install_dir: get_option('sbindir'))
  subdir('ctl')
endif
