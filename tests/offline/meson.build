# SPDX-License-Identifier: GPL-2.0-or-later
offline_fakes = [
  '__open64_2', 'blkid_do_probe', 'blkid_do_safeprobe', 'blkid_do_wipe', 'blkid_new_probe', 'blkid_new_probe_from_filename',
  'blkid_probe_enable_partitions', 'blkid_probe_enable_superblocks', 'blkid_probe_filter_superblocks_type', 'blkid_probe_set_device',
  'blkid_probe_set_partitions_flags', 'blkid_probe_set_superblocks_flags', 'connect', 'cpg_finalize', 'cpg_initialize',
  'cpg_iteration_initialize', 'cpg_iteration_next', 'fdatasync', 'geteuid', 'getrandom', 'ioctl', 'kernel_defect_warning', 'open64',
  'poll', 'preadv64v2', 'probe_contents', 'probe_labels', 'probe_read', 'progress_clock_ms', 'pwritev64v2', 'records_find_conflict',
  'send', 'sleep', 'sysfs_any_reads', 'sysfs_is_nvme_multipath', 'time', 'traits_read', 'usleep']
play = executable('play', 'edit.c', 'host.c', 'play.c', dependencies: ctl_dep, override_options: barely_optimized,
  link_args: '-Wl,--wrap=' + ',--wrap='.join(offline_fakes))
foreach line : import('fs').read('transcript').split('\n')
  if line.startswith('= ')
    test('offline ' + line.split()[1], play, args: files('transcript'), suite: 'unit', timeout: 120,
      env: {'TEST_FILTER': line.split()[1]})
  endif
endforeach
