# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh
# The life of a managed mirror, and its move to another machine.

# The size is a multiple neither of a region nor of a page of 64 KiB.
ordinary_life() {
	step create
	disks_make 512 a b c
	yes old | dd of=/dev/b bs=1M count=20 iflag=fullblock conv=fsync
	mirrorlogctl copy pause
	mirror_make 4097 --leg /dev/mapper/a --leg /dev/mapper/b --wipe
	on_mirror fill
	on_disks spoil-4096 b
	fails on_disks compare b
	queue_has b write_cache "write through"
	queue_has data-leg1 write_cache "write back"
	queue_has data discard_max_bytes 0

	step first-resync
	writers_start
	mirrorlogctl copy resume
	mirrorlogctl wait data --timeout 120
	writers_stop a b
	await fails queue_has data discard_max_bytes 0

	step leg-fails-under-routed-writes
	writers_start
	await is_routed
	disk_becomes b error
	await is_degraded
	writes_flow
	mirrorlogctl replace data 1 /dev/mapper/c
	writers_stop a c

	step repair
	mirrorlogctl verify data --fail-on-mismatch
	on_disks spoil-1000 c
	fails mirrorlogctl verify data --fail-on-mismatch
	mirrorlogctl verify data --repair
	on_disks compare a c

	step daemon-is-killed
	writers_start
	# The kernel repeats its requests after 15 s.
	for seconds in 0.2 17; do
		kill -KILL "$(cat /run/mirrorlogd.pid)"
		sleep $seconds
		daemon_start
		writes_flow
	done
	writers_stop a c

	step spread-reads
	mirrorlogctl set data --spread-reads on
	await reads_use c

	step source-fails
	writers_start
	disk_becomes a error
	await is_degraded
	writes_flow
	disk_becomes a "linear /dev/a 0"
	mirrorlogctl re-add data /dev/mapper/a
	writers_stop a c

	step grow
	mirrorlogctl grow data --size 18M
	head -c 4608 /dev/zero >"$VERSIONS"
	on_mirror buffered
	in_sync_on a c
	mirrorlogctl deactivate data
}

# Regions can be smaller than a page. The sectors are those of a DASD.
small_regions() {
	step small-regions
	disks_make 4096 a b c
	mirror_make 2049 --leg /dev/mapper/a --leg /dev/mapper/b --region-size 4K
	on_mirror buffered
	in_sync_on a b

	step routed-writes-to-one-leg
	writers_start
	disk_becomes a error
	await is_degraded
	await is_routed
	writers_stop
	# The kernel miscounts about one in 2,000 pieces of these split writes, which must not end in a warning (hazard W5).
	for _ in $(seq 12); do
		on_mirror fill
	done

	step rebuild-under-writes
	writers_start
	mirrorlogctl replace data 0 /dev/mapper/c
	writers_stop b c
	mirrorlogctl deactivate data
}

adoption() {
	step adopt
	disks_make 512 a b
	head -c 2049 /dev/zero >"$VERSIONS"
	checked fill /dev/a "$VERSIONS"
	mirrorlogctl create data --shared --adopt /dev/mapper/a --size 8196K
	mirrorlogctl activate data
	on_mirror compare

	step release
	writers_start
	mirrorlogctl add data /dev/mapper/b
	writers_stop
	mirrorlogctl wait data --timeout 120
	mirrorlogctl deactivate data
	mirrorlogctl release data /dev/mapper/b
	checked compare /dev/b "$VERSIONS"
}

# Stores the disks of a node that has crashed in /dev/vda. Block 1700 is in its only marked region.
departure() {
	step leave
	disks_make 512 a b c
	mirror_make 4097 --leg /dev/mapper/a --leg /dev/mapper/b --region-size 1M
	on_mirror fill
	in_sync_on a b
	mirrorlogctl spare add data /dev/mapper/c
	mirrorlogctl set data --start-after 77s
	mirrorlogctl deactivate data
	mirrorlogctl activate data
	dd if="$DATA" of="$DATA" bs=64k skip=106 seek=106 count=1 iflag=direct oflag=direct conv=fsync
	kill -STOP "$(cat /run/mirrorlogd.pid)"
	for name in a b c; do
		dd if=/dev/$name of=/tmp/$name bs=1M iflag=direct
	done
	kill -CONT "$(cat /run/mirrorlogd.pid)"
	mirrorlogctl deactivate data
	tar -cf /dev/vda -C /tmp a b c versions offset
	sync
}

# The marked region is resynced, and no other.
arrival() {
	step arrive
	tar -xf /dev/vda -C /tmp
	disks_make 512 a b c
	for name in a b c; do
		dd if=/tmp/$name of=/dev/$name bs=1M oflag=direct
	done
	on_disks spoil-1700 b
	on_disks spoil-3000 b
	mirrorlogctl activate data
	mirrorlogctl wait data --timeout 120
	on_mirror compare
	mirrorlogctl spare list | grep ready
	mirrorlogctl set data --json | grep -w 77
	on_disks compare b 2>&1 | grep "block 3000 is wrong"
	mirrorlogctl verify data --repair
	on_disks compare a b
	mirrorlogctl deactivate data
}

# QEMU probes each disk with such a read.
misaligned_reads() {
	step misaligned-read
	disks_make 512 a b
	mirror_make 4097 --leg /dev/mapper/a --leg /dev/mapper/b
	on_mirror fill
	in_sync_on a b
	on_mirror misaligned

	step misaligned-spread-read
	mirrorlogctl set data --spread-reads on
	await reads_use b
	on_mirror misaligned
	mirrorlogctl check data

	step source-fails-without-writes
	disk_becomes a error
	await is_degraded
	on_mirror compare
	on_mirror misaligned
	mirrorlogctl deactivate data
}

# refused_as_zoned ARGUMENT ...
refused_as_zoned() {
	fails mirrorlogctl "$@" 2>/tmp/refusal
	grep "/dev/mapper/z is zoned" /tmp/refusal
}

zoned_disks() {
	step zoned-disk-is-refused
	disks_make 512 a b
	DISK_SETTINGS="zoned=1 zone_size=4 zone_nr_conv=4" disks_make 512 z
	dd if=/dev/z of=/tmp/z bs=1M iflag=direct
	refused_as_zoned create data --leg /dev/mapper/a --leg /dev/mapper/z
	refused_as_zoned create data --adopt /dev/mapper/z --size 4M --wipe
	mirror_make 1025 --leg /dev/mapper/a --leg /dev/mapper/b --assume-clean
	refused_as_zoned add data /dev/mapper/z
	refused_as_zoned spare add data /dev/mapper/z
	refused_as_zoned replace data 1 /dev/mapper/z
	mirrorlogctl check data
	mirrorlogctl deactivate data
	fails dmsetup create table --table \
		"0 2048 mirror userspace 4 uuid clustered-disk /dev/mapper/z 128 2 /dev/mapper/a 0 /dev/mapper/b 0 1 handle_errors"
	await grep "log device .* is zoned" /tmp/syslog
	dd if=/dev/z bs=1M iflag=direct | cmp - /tmp/z
}

unit_tests() {
	for program in /bin/test_*; do
		step "${program#/bin/}"
		"$program" >/tmp/writers 2>&1
	done
}

group_life() {
	check_run ordinary_life small_regions adoption
}

group_misaligned() {
	check_run misaligned_reads zoned_disks
}

group_leave() {
	check_run departure
}

group_arrive() {
	check_run arrival
}

group_visit() {
	unit_tests
	check_run arrival ordinary_life small_regions adoption departure
}
