# SPDX-License-Identifier: GPL-2.0-or-later
# The notifier asks and judges with the code of mirrorlogctl.
notify_sources = files('delivery.c', 'incidents.c', 'message.c', 'problems.c', 'state.c', 'survey.c')
notify_lib = static_library('notify', notify_sources, dependencies: ctl_dep)
mirrorlog_notify = executable('mirrorlog-notify', 'main.c', 'program.c', invariant_switch,
  link_with: notify_lib,
  dependencies: ctl_dep,
  install: true,
  install_dir: get_option('sbindir'))
