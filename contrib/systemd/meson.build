# SPDX-License-Identifier: GPL-2.0-or-later
# Distributions choose where units are. Under another prefix systemd finds them beside the program.
unit_dir = get_option('prefix') / 'lib/systemd/system'
if get_option('prefix') == '/usr'
  unit_dir = dependency('systemd', required: false, method: 'pkg-config').get_variable('systemdsystemunitdir', default_value: unit_dir)
endif
foreach unit : ['mirrorlogd.service', 'mirrorlogd-shutdown.service', 'mirrorlog@.service', 'mirrorlog-verify.service',
    'mirrorlog-verify.timer', 'mirrorlog-notify.service', 'mirrorlog-notify.timer', 'mirrorlog-disks@.service']
  configure_file(
    input: unit + '.in',
    output: unit,
    configuration: {'sbindir': get_option('prefix') / get_option('sbindir'), 'helperdir': fence_dir},
    install: systemd_dep.found(),
    install_dir: unit_dir)
endforeach
if systemd_dep.found()
  install_data('await-disks', 'stop-users', install_dir: fence_dir, install_mode: 'rwxr-xr-x', install_tag: 'runtime')
endif
