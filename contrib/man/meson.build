# SPDX-License-Identifier: GPL-2.0-or-later
install_man('mirrorlog.7', 'mirrorlog-external.7', 'mirrorlog-rescue.7', 'mirrorlog-sites.7', 'mirrorlog-status.7',
  'mirrorlog-notify.8', 'mirrorlogctl.8', 'mirrorlogd.8')
