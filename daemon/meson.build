# SPDX-License-Identifier: GPL-2.0-or-later
subdir('core')
if build_daemon
  subdir('port')
  subdir('tables')
  history_sources = files('status/history.c')
  daemon_sources = files('main.c', 'loop.c', 'device_inspector.c', 'external_commands.c', 'external_loop.c', 'io_sampler.c', 'node_id.c', 'options.c',
    'status/collector.c')
  admin_lib = static_library('admin', 'status/diagnosis.c', 'status/disk_warnings.c', 'status/log_history.c',
    'status/listener_watch.c', 'status/monitor.c', 'status/status_json.c', dependencies: port_dep)
  admin_dep = declare_dependency(link_with: admin_lib, dependencies: port_dep)
  mirrorlogd = executable('mirrorlogd', daemon_sources, history_sources, table_helper_sources,
    dependencies: [admin_dep, core_dep, port_dep, qb_dep, threads_dep],
    install: true,
    install_dir: get_option('sbindir'))
  subdir('ctl')
endif
