# SPDX-License-Identifier: GPL-2.0-or-later
# udev reads the rules under /usr and /usr/local.
configure_file(
  input: '65-mirrorlog.rules.in',
  output: '65-mirrorlog.rules',
  configuration: {'sbindir': get_option('prefix') / get_option('sbindir')},
  install_dir: get_option('prefix') / 'lib/udev/rules.d')
