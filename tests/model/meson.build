# SPDX-License-Identifier: GPL-2.0-or-later
corosync_model_lib = static_library('corosync_model', 'corosync.c', dependencies: common_dep)
corosync_model_dep = declare_dependency(link_with: corosync_model_lib, dependencies: common_dep)
transcript_lib = static_library('transcript', 'transcript.c', dependencies: core_dep)
# The programs whose transcripts tests/sim/transcripts compares, apart from the simulators.
transcribed = []
# Model of the kernel's side, for the simulator and for a stand-in process.
kernel_model_lib = static_library('kernel_model',
  'kernel.c', 'kernel_core_log.c', 'kernel_device.c', 'kernel_leg.c', 'kernel_linear.c', 'kernel_log.c', 'kernel_mirror.c', 'kernel_region_hash.c',
  'kernel_request.c', 'kernel_route.c',
  include_directories: root_include)
kernel_model_dep = declare_dependency(link_with: kernel_model_lib, include_directories: root_include)
# The real steps of the table helper, and device-mapper for them.
mapper_dep = declare_dependency(dependencies: [kernel_model_dep, table_steps_dep],
  link_whole: static_library('mapper', 'mapper.c', dependencies: core_dep))
test('kernel_model', executable('test_kernel_model', '../unit/test_kernel_model.c',
  dependencies: [kernel_model_dep, protocol_dep, cmocka_dep]), suite: 'unit', protocol: 'exitcode')
