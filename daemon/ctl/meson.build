# SPDX-License-Identifier: GPL-2.0-or-later
say_sources = files('say.c')
watch_sources = files('check.c', 'events.c', 'external.c', 'members.c', 'metrics.c', 'progress.c', 'setting_text.c', 'site.c',
  'fold.c', 'status_text.c', 'table.c')
metadata_sources = files('disk.c', 'disk_faults.c', 'metadata.c', 'probe.c')
scsi_fencing_sources = files('scsi_fencing.c')
adoption_sources = files('adopt.c', 'contents.c', 'lockspace.c', 'md_member.c', 'release.c', 'relocation.c')
command_sources = files('connection.c', 'create.c', 'destroy.c', 'examination.c', 'examine.c', 'identify.c', 'inactive.c', 'keep.c', 'legs.c', 'mirrorlogctl.c',
  'name.c', 'remove.c', 'rename.c',
  'new_disk.c', 'observe.c', 're_add.c', 'repair.c', 'replace.c', 'request.c', 'reserve.c', 'scan.c', 'set.c', 'spare.c', 'verify.c', 'wait.c')
mirrorlogctl = executable('mirrorlogctl', command_sources, adoption_sources, metadata_sources, scsi_fencing_sources,
  watch_sources, say_sources,
  dependencies: [disk_scan_dep, control_dep, recorder_dep, blkid_dep, sgutils_dep, have_corosync ? cpg_dep : []],
  install: true,
  install_dir: get_option('sbindir'))
