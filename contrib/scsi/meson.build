# SPDX-License-Identifier: GPL-2.0-or-later
install_data('sg_persist-keep-key', install_dir: get_option('datadir') / 'mirrorlogd', install_mode: 'rwxr-xr-x', install_tag: 'runtime')
