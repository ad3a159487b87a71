# SPDX-License-Identifier: GPL-2.0-or-later
say_sources = files('say.c')
watch_sources = files(
  'client/external.c',
  'client/leg_status.c',
  'client/members.c',
  'client/progress.c',
  'client/setting_text.c',
  'fold.c',
  'monitor/check.c',
  'monitor/events.c',
  'monitor/metrics.c',
  'monitor/site.c',
  'monitor/status_text.c',
  'table.c',
)
metadata_sources = files(
  'disks/disk.c',
  'disks/disk_faults.c',
  'disks/metadata.c',
  'disks/probe.c',
)
scsi_fencing_sources = files('disks/scsi_fencing.c')
adoption_sources = files(
  'adoption/adopt.c',
  'adoption/contents.c',
  'adoption/lockspace.c',
  'adoption/md_member.c',
  'adoption/release.c',
  'adoption/relocation.c',
)
command_sources = files(
  'client/connection.c',
  'client/name.c',
  'client/reserve.c',
  'disks/inactive.c',
  'mirrorlogctl.c',
  'monitor/observe.c',
  'offline/create.c',
  'offline/destroy.c',
  'offline/examination.c',
  'offline/examine.c',
  'offline/identify.c',
  'offline/keep.c',
  'offline/rename.c',
  'offline/scan.c',
  'online/legs.c',
  'online/new_disk.c',
  'online/re_add.c',
  'online/remove.c',
  'online/repair.c',
  'online/replace.c',
  'online/request.c',
  'online/set.c',
  'online/spare.c',
  'online/verify.c',
  'online/wait.c',
)
mirrorlogctl = executable('mirrorlogctl', command_sources, adoption_sources, metadata_sources, scsi_fencing_sources,
  watch_sources, say_sources,
  dependencies: [disk_scan_dep, control_dep, recorder_dep, blkid_dep, sgutils_dep, have_corosync ? cpg_dep : []],
  install: true,
  install_dir: get_option('sbindir'))
