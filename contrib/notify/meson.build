# SPDX-License-Identifier: GPL-2.0-or-later
# The notifier asks and judges with the code of mirrorlogctl. From an archive the linker takes only what is used.
ctl_lib = static_library('ctl', objects: mirrorlogctl.extract_all_objects(recursive: false))
mirrorlog_notify = executable('mirrorlog-notify', 'delivery.c', 'incidents.c', 'main.c', 'message.c', 'problems.c',
  'program.c', 'state.c', 'survey.c', invariant_switch,
  link_with: ctl_lib,
  dependencies: [disk_scan_dep, control_dep, recorder_dep],
  install: true,
  install_dir: get_option('sbindir'))
