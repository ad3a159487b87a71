# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh disable=SC2034 # devices.sh reads the settings
# What the writeback limit costs a buffered writer, on hosts of three sizes. machine.py sets the memory of each group.

FILE_MIB=80
VOLUME_MIB=304

# format_volume FILE_SYSTEM
format_volume() {
	case $1 in
	ext4) mkfs.ext4 -qF -b 4096 -N 1024 -J size=16 -O extent -E nodiscard /dev/mapper/volume ;;
	xfs) mkfs.xfs -qfK /dev/mapper/volume ;;
	gfs2) mkfs.gfs2 -qOK -p lock_nolock -j 1 -J 8 /dev/mapper/volume ;;
	esac >/dev/null
}

create_volume() {
	dmsetup create volume --table "0 $((VOLUME_MIB * 2048)) linear /dev/mapper/data1 0"
}

# renew_devices on|off: the kernel forgets their speed and their share of the writeback
renew_devices() {
	dmsetup remove volume
	mirrorlogctl deactivate data1
	daemon_stop
	daemon_start "--writeback-limit=$1"
	mirrorlogctl activate data1
}

# Prints the microseconds of each. They go beyond the file system.
small_writes() {
	while sleep 0.7 && [ -e /mnt/file ]; do
		load time dd if=/dev/zero of=/dev/mapper/data1 bs=4k seek=$((VOLUME_MIB * 256)) count=1 oflag=direct conv=notrunc status=none
	done
}

# is_limited DEVICE: also true on a kernel that has no such limit
is_limited() {
	! grep -qx 0 "/sys/class/bdi/$(dmsetup info -c --noheadings -o major,minor "$1")/strict_limit"
}

# time_writer FILE_SYSTEM DEVICE on|off: leaves microseconds in /tmp/writer.$3 and /tmp/small.$3
time_writer() {
	[ "$3" = off ] || await is_limited "$2"
	mount -t "$1" "/dev/mapper/$2" /mnt
	touch /mnt/file
	small_writes >"/tmp/small.$3" &
	load time dd if=/dev/zero of=/mnt/file bs=1M count=$FILE_MIB conv=fsync status=none >"/tmp/writer.$3"
	rm /mnt/file
	wait $!
	umount /mnt
}

# longest_seconds FILE
longest_seconds() {
	sort -n "$1" | awk 'END { printf "%.2f\n", $1 / 1000000 }'
}

# compare_limits ROW FILE_SYSTEM mirror|volume
compare_limits() {
	for limit in off on; do
		renew_devices $limit
		[ "$3" = volume ] || time_writer "$2" data1 $limit
		create_volume
		[ "$3" = mirror ] || time_writer "$2" volume $limit
		echo "note $1, limit $limit: $FILE_MIB MiB in $(longest_seconds /tmp/writer.$limit) s," \
			"longest other write $(longest_seconds /tmp/small.$limit) s"
	done
	figure "$1" mirrorlogd awk "BEGIN { print $(cat /tmp/writer.off) / $(cat /tmp/writer.on) }"
	cat /tmp/small.on >>/tmp/small.all
}

# measure_host NAME
measure_host() {
	case $SUBJECTS in *mirrorlogd*) ;; *) return 0 ;; esac
	ALL_DISKS=$TEN_MIB_A_SECOND
	make_mirrorlogd 1 clean 1
	unthrottle_disks
	create_volume
	for file_system in ext4 xfs gfs2; do
		format_volume $file_system
		for device in mirror volume; do compare_limits "$1_${file_system}_$device" $file_system $device; done
	done
	figure "$1_small_write" mirrorlogd longest_seconds /tmp/small.all
}

group_small_host() {
	measure_host small_host
}

group_large_host() {
	measure_host large_host
}

group_huge_host() {
	echo $((1 << 40)) >/proc/sys/vm/dirty_bytes
	echo $((1 << 39)) >/proc/sys/vm/dirty_background_bytes
	measure_host huge_host
}
