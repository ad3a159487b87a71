# SPDX-License-Identifier: GPL-2.0-or-later
# Disks with labels: for the daemon and mirrorlogctl.
disk_scan_deps = [protocol_dep, threads_dep, udev_dep, kmod_dep]
disk_scan_lib = static_library('disk_scan',
  files('disk/called.c', 'disk/find.c', 'disk/holders.c', 'disk/provisioning.c', 'disk/survey.c',
  'disk/traits.c', 'disk/udev_state.c', 'disk/write_cache.c',
    'system/block_device.c', 'system/dm_status.c', 'system/file.c', 'system/kernel_defects.c', 'system/kernel_modules.c',
    'system/multipath_map.c', 'system/sysfs.c', 'system/disk_queue.c', 'system/defaults_file.c', 'system/state_file.c', 'system/tool_lock.c'),
  dependencies: disk_scan_deps)
disk_scan_dep = declare_dependency(link_with: disk_scan_lib, dependencies: disk_scan_deps)

# The flight recorder and the list of aborts: the daemon writes them, mirrorlogctl prints them.
recorder_lib = static_library('recorder', files('system/abort_file.c', 'system/recorder.c'), include_directories: root_include)
recorder_dep = declare_dependency(link_with: recorder_lib)

# One file a library; each is built only where its library is.
port_sources = files(
  'cluster/cluster.c',
  'cluster/cluster_none.c',
  'cluster/connector.c',
  'cluster/fence_call.c',
  'cluster/fencer.c',
  'cluster/fencing_files.c',
  'control/control.c',
  'control/healer.c',
  'disk/bdi_limit.c',
  'disk/small_cgroups.c',
  'disk/throttling.c',
  'disk/copy.c',
  'disk/copy_buffer.c',
  'disk/copy_depth.c',
  'disk/crew.c',
  'disk/device_facts.c',
  'disk/disk.c',
  'disk/disks.c',
  'disk/external_disks.c',
  'disk/inspect.c',
  'disk/io_lock.c',
  'disk/io_stats.c',
  'disk/leg_hashes.c',
  'disk/leg_probe.c',
  'disk/scsi_reservation.c',
  'disk/search.c',
  'disk/worker.c',
  'disk/writeback_limits.c',
  'dm/examiner.c',
  'dm/health.c',
  'dm/helper.c',
  'dm/launcher.c',
  'dm/queueing.c',
  'dm/tables.c',
  'dm/target_list.c',
  'dm/wake.c',
  'kernel/keeper.c',
  'kernel/netlink.c',
  'kernel/outstanding.c',
  'kernel/send_failures.c',
  'kernel/subscribers.c',
  'port.c',
  'system/child.c',
  'system/deferred.c',
  'system/device.c',
  'system/leg_letters.c',
  'system/lock_file.c',
  'system/log.c',
  'system/open_mirrors.c',
  'system/process.c',
  'system/process_state.c',
  'system/service_manager.c',
  'system/shutdown_watch.c',
  'system/supervisor.c',
  'system/syslog_socket.c',
  'system/table_files.c',
)
port_deps = [core_dep, recorder_dep, disk_scan_dep, control_dep, qb_dep, nl_dep, json_dep, devmapper_dep, blkid_dep, threads_dep]
if have_corosync
  port_sources += files('cluster/corosync_handles.c', 'cluster/cpg.c', 'cluster/expel.c', 'cluster/node_list.c',
    'cluster/quorum.c', 'cluster/totem.c', 'cluster/two_node.c')
  port_deps += [cpg_dep, cmap_dep, quorum_dep, corosync_common_dep, cfg_dep, votequorum_dep]
endif
if have_dlm
  port_sources += files('cluster/dlm.c', 'cluster/dlm_controld.c', 'cluster/dlm_join.c', 'cluster/dlm_lockspace.c')
  port_deps += [dlm_dep, dlmcontrol_dep]
endif
if systemd_dep.found()
  port_deps += systemd_dep
endif

port_lib = static_library('port', port_sources, dependencies: port_deps)
port_dep = declare_dependency(link_with: port_lib, dependencies: port_deps)
