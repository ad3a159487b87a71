# SPDX-License-Identifier: GPL-2.0-or-later
# The tool's main(), and the functions that world.c defines.
dialog_fakes = [
  'access', 'clock_gettime', 'connect', 'copy_rival', 'disk_claim', 'disk_faults_are_split', 'disk_faults_judge',
  'disk_faults_judge_returning', 'disk_faults_read_heartbeats', 'disk_look', 'disk_read', 'disk_read_metadata',
  'disk_warn_of_queueing', 'disk_wipe', 'find_path', 'geteuid', 'glob64', 'history_note', 'history_note_found',
  'history_of_cleared_disk', 'history_of_disk', 'history_of_event', 'ioctl', 'isatty', 'kernel_module_state', 'main',
  'memfd_create',
  'metadata_clear_label', 'metadata_clear_slots', 'metadata_is_unchanged', 'metadata_reset_label', 'open64', 'other_nodes_agree',
  'poll', 'probe_contents', 'probe_labels', 'readlink', 'realpath', 'recv', 'reuse_is_free', 'reuse_is_no_leg',
  'reuse_is_no_spare', 'scsi_fencing_covers', 'send', 'sendto', 'shared_device_warn', 'sleep', 'stat64', 'superblock_decode',
  'sysfs_any_reads', 'sysfs_find_mount', 'sysfs_holder', 'sysfs_read', 'sysfs_read_number', 'sysfs_read_path', 'sysfs_user',
  'sysfs_visit_all', 'sysfs_whole_disk', 'sysfs_wwid', 'tool_lock_drop', 'tool_lock_take', 'udev_state_read', 'usleep',
]
play = executable('play', 'play.c', 'world.c', objects: mirrorlogctl.extract_all_objects(recursive: false),
  dependencies: [ctl_dep, checked_heap_dep, checked_exit_dep], link_args: '-Wl,--wrap=' + ',--wrap='.join(dialog_fakes),
  override_options: barely_optimized)
foreach name : ['changes', 'new-disks', 'requests', 'settings', 'spares', 'verify', 'wait']
  test('dialogs ' + name, play, args: files(name), suite: 'unit')
endforeach
