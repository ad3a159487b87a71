# SPDX-License-Identifier: GPL-2.0-or-later
if build_daemon
  subdir('completion')
  subdir('fence')
  subdir('man')
  subdir('notify')
  subdir('ocf')
  subdir('prometheus')
  subdir('scsi')
  subdir('systemd')
  subdir('udev')
endif
