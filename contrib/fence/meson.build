# SPDX-License-Identifier: GPL-2.0-or-later
install_data('fence-agent', 'fence-pacemaker', install_dir: fence_dir, install_mode: 'rwxr-xr-x', install_tag: 'runtime')
