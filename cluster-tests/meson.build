# SPDX-License-Identifier: GPL-2.0-or-later
# What the cluster tests need built; nothing is installed. They are run by tests/run, not by `meson test`: they need root.
if build_daemon and is_variable('kernel_model_dep')
  subdir('netns')
endif
