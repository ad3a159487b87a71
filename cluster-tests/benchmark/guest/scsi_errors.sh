# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh
# Tests, not measurements: requests that a healthy SCSI disk rejects (hazards K27 and W7), or queues (K24).

SCSI_MIRROR=/dev/mapper/scsi

scsi_fail() {
	dmesg | tail -n 8
	mirrorlogctl status || true
	echo "not ok: $*"
	exit 1
}

# scsi_mirror_create DISK DISK
scsi_mirror_create() {
	create_mirror scsi --leg "$1" --leg "$2" --assume-clean --wipe
	mirrorlogctl activate scsi
}

scsi_mirror_destroy() {
	mirrorlogctl deactivate scsi
	mirrorlogctl destroy scsi --force
}

# scsi_mount TYPE DEVICE
scsi_mount() {
	case $1 in
	ext4) mkfs.ext4 -qF -b 4096 -E nodiscard "$2" ;;
	xfs) TEST_DIR=1 TEST_DEV=1 QA_CHECK_FS=1 mkfs.xfs -qfK "$2" ;; # these permit a size below 300 MB
	gfs2) mkfs.gfs2 -qOK -p lock_nolock -J 8 "$2" ;;
	esac
	mount -t "$1" "$2" /mnt
}

# rewrite_during_writeback FILE: sets `rejected` to the number of wrong checksums that the disks have seen.
# The kernel computes a checksum when it queues a write, and the disk checks it when the write leaves the queue.
rewrite_during_writeback() {
	dmesg -c >/dev/null
	for pause in 0.05 0.1 0.2; do
		dd if=/tmp/old of="$1" bs=64k conv=notrunc,fsync status=none &
		sleep $pause
		dd if=/tmp/new of="$1" bs=64k conv=notrunc,fsync status=none
		wait $!
	done
	rejected=$(dmesg | grep -c 'GUARD check failed' || true)
}

# expect_stable_pages CASE FILE
expect_stable_pages() {
	rewrite_during_writeback "$2"
	[ "$rejected" = 0 ] || scsi_fail "$1: the disks have rejected $rejected writes"
	mirrorlogctl check || scsi_fail "$1: the mirror is not healthy"
	dd if="$2" bs=2M count=1 iflag=direct status=none | cmp - /tmp/new || scsi_fail "$1: wrong data"
	echo "note ok: $1"
}

unstable_pages_fail_a_leg() {
	scsi_mirror_create /dev/plain0 /dev/sda
	echo 0 >"/sys/dev/block/$(dmsetup info -c --noheadings -o major,minor scsi)/queue/stable_writes"
	scsi_mount "$1" $SCSI_MIRROR
	rewrite_during_writeback /mnt/file
	[ "$rejected" -gt 0 ] || scsi_fail "control, $1: no page has changed in the queue"
	await sh -c 'mirrorlogctl status | grep -i degraded'
	echo "note ok: control, $1: without the flag the leg fails (wrong checksums: $rejected)"
	umount /mnt
	scsi_mirror_destroy
}

# protected_from_the_start CASE
protected_from_the_start() {
	scsi_mirror_create /dev/sda /dev/sdb
	expect_stable_pages "the page cache of the device" $SCSI_MIRROR
	scsi_mount ext4 $SCSI_MIRROR
	expect_stable_pages "two protected disks" /mnt/file
	umount /mnt
	scsi_mirror_destroy
}

# protected_disk_joins TYPE
protected_disk_joins() {
	scsi_mirror_create /dev/plain0 /dev/plain1
	dmsetup create volume --table "0 $(blockdev --getsz $SCSI_MIRROR) linear $SCSI_MIRROR 0"
	scsi_mount "$1" /dev/mapper/volume
	cp /tmp/new /mnt/file
	mirrorlogctl add scsi /dev/sda --wipe
	mirrorlogctl wait scsi 2>/dev/null
	expect_stable_pages "a protected disk joins below a volume with $1" /mnt/file
	umount /mnt
	dmsetup remove volume
	scsi_mirror_destroy
}

writes_use_the_stripe() {
	dd if=/tmp/new of=$SCSI_MIRROR bs=4k count=64 oflag=direct status=none
	dmsetup status scsi:direct | grep striped && dmsetup deps -o devname scsi:route | grep direct
}

# A discard that failed on the only leg would look like a failed write (hazard W7), but that mirror refuses it (hazard B15).
only_leg_gets_no_discard() {
	scsi_mirror_create /dev/sda /dev/sdb
	mirrorlogctl fail scsi 1
	mount -t debugfs none /sys/kernel/debug
	await writes_use_the_stripe
	dmesg -c >/dev/null
	# The disk would answer one UNMAP with ILLEGAL REQUEST.
	echo '2 -1 0x42 0 0 0x2 0x5 0x26 0x0' >"/sys/kernel/debug/scsi_debug/$(ls /sys/block/sda/device/scsi_device)/error"
	! blkdiscard -o 0 -l 65536 $SCSI_MIRROR || scsi_fail "the discard has succeeded"
	! dmesg | grep 'dev sda.*(DISCARD)' || scsi_fail "the discard has reached the disk"
	expect_state_for 5 degraded
	await writes_use_the_stripe
	! mirrorlogctl status | grep accept-loss || scsi_fail "a refused discard has raised the alarm"
	echo "note ok: a mirror with one leg refuses a discard, and raises no alarm"
	scsi_mirror_destroy
}

# expect_state_for SECONDS STATE
expect_state_for() {
	for _ in $(seq "$1"); do
		sleep 1
		mirrorlogctl status --terse | grep -q "^scsi $2 " || scsi_fail "the state is not $2 during the zeroing"
	done
}

# The disks have a write cache, and the daemon's requests share their queues with the zeroes.
leg_dies_during_zeroing() {
	insmod /modules/*scsi_debug* dev_size_mb=320 add_host=2 per_host_store=1 ndelay=20000000
	for name in sda sdb; do
		await test -b /dev/$name
		echo 64 >/sys/block/$name/queue/max_sectors_kb
		echo 2 >/sys/block/$name/device/queue_depth
	done
	grep -q 'write back' /sys/block/sda/queue/write_cache || scsi_fail "the disk has no write cache"
	scsi_mirror_create /dev/sda /dev/sdb
	load zero $SCSI_MIRROR 0 300 &
	expect_state_for 20 good
	echo offline >/sys/block/sdb/device/state
	await sh -c 'mirrorlogctl status --terse | grep "^scsi degraded "'
	expect_state_for 10 degraded
	kill -0 $! || scsi_fail "the zeroing has ended too soon"
	wait $!
	echo "note ok: a leg dies during a large zeroing"
	echo running >/sys/block/sdb/device/state
	scsi_mirror_destroy
	await rmmod scsi_debug
}

group_scsi_errors() {
	leg_dies_during_zeroing
	insmod /modules/*scsi_debug* dif=1 dix=1 guard=1 lbpu=1 dev_size_mb=24 add_host=2 per_host_store=1 ndelay=10000000
	for name in sda sdb; do
		await test -b /dev/$name
		echo 64 >/sys/block/$name/queue/max_sectors_kb
		echo 1 >/sys/block/$name/device/queue_depth
	done
	for name in plain0 plain1; do null_disk $name 24 memory_backed=1; done
	for name in old new; do head -c 2097152 /dev/urandom >/tmp/$name; done
	for type in ext4 xfs gfs2; do
		unstable_pages_fail_a_leg $type
		protected_disk_joins $type
	done
	protected_from_the_start
	only_leg_gets_no_discard
}
