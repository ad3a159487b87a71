# SPDX-License-Identifier: GPL-2.0-or-later
protocol_sources = files(
  'cluster/external_frame.c',
  'cluster/frame.c',
  'cluster/frame_extension.c',
  'disk/device_identity.c',
  'disk/fit.c',
  'disk/flaws.c',
  'disk/heartbeat.c',
  'disk/lineage.c',
  'disk/log_device.c',
  'disk/log_legs.c',
  'disk/merge.c',
  'disk/ranking.c',
  'disk/salvage.c',
  'disk/segments.c',
  'disk/selection.c',
  'disk/signature.c',
  'disk/slot.c',
  'disk/superblock.c',
  'disk/superblock_codec.c',
  'disk/superblock_legs.c',
  'disk/superblock_v1.c',
  'disk/transit.c',
  'disk/upkeep.c',
  'extension.c',
  'fencing.c',
  'fields.c',
  'kernel/constructor.c',
  'kernel/mirror_target.c',
  'kernel/ulog.c',
  'leg.c',
  'local/route_plan.c',
  'local/table_file.c',
  'local/table_plan.c',
  'local/table_refusal.c',
  'horizon.c',
  'namesake.c',
  'node_record.c',
  'settings.c',
)
protocol_lib = static_library('protocol', protocol_sources, dependencies: [common_dep])
protocol_dep = declare_dependency(link_with: protocol_lib, dependencies: [common_dep])

# The requests of the control socket, for the daemon and its tool; JSON is of no use to the rest.
control_sources = files('local/control.c', 'local/result.c')
if json_dep.found()
  control_lib = static_library('control', control_sources, dependencies: [protocol_dep, json_dep])
  control_dep = declare_dependency(link_with: control_lib, dependencies: [protocol_dep, json_dep])
endif
