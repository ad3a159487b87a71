# SPDX-License-Identifier: GPL-2.0-or-later
install_data('alerts.yml', install_dir: get_option('datadir') / 'mirrorlogd')
