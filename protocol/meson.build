# SPDX-License-Identifier: GPL-2.0-or-later
protocol_sources = files(
  'area.c',
  'constructor.c',
  'extension.c',
  'external_frame.c',
  'fields.c',
  'fit.c',
  'flaws.c',
  'frame.c',
  'frame_extension.c',
  'heartbeat.c',
  'leg.c',
  'log_device.c',
  'merge.c',
  'mirror_target.c',
  'ranking.c',
  'route_plan.c',
  'salvage.c',
  'segments.c',
  'selection.c',
  'settings.c',
  'signature.c',
  'superblock.c',
  'superblock_codec.c',
  'superblock_legs.c',
  'superblock_v1.c',
  'table_plan.c',
  'transit.c',
  'ulog.c',
  'upkeep.c',
)
protocol_lib = static_library('protocol', protocol_sources, dependencies: [common_dep])
protocol_dep = declare_dependency(link_with: protocol_lib, dependencies: [common_dep])

# The requests of the control socket, for the daemon and its tool; JSON is of no use to the rest.
control_sources = files('control.c')
if json_dep.found()
  control_lib = static_library('control', control_sources, dependencies: [protocol_dep, json_dep])
  control_dep = declare_dependency(link_with: control_lib, dependencies: [protocol_dep, json_dep])
endif
