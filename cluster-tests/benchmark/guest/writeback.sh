# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh disable=SC2034 # devices.sh reads the settings
# Buffered writers on ext4, with the kernel's default dirty limits.

TEN_MIB_A_SECOND="completion_nsec=50000000 hw_queue_depth=4 max_sectors=256"

# The block layer would halve the speed of such disks for writeback, because it takes their latency for congestion.
unthrottle_disks() {
	for file in /sys/kernel/config/nullb/*/; do
		echo 0 >"/sys/block/$(basename "$file")/queue/wbt_lat_usec"
	done
}

# mount_ext4 DEVICE: in its first 15 GiB, with all metadata in the part of the disks that keeps data
mount_ext4() {
	mkfs.ext4 -qF -b 4096 -N 1024 -J size=16 -O extent,flex_bg,sparse_super2,uninit_bg \
		-E nodiscard,packed_meta_blocks=1,num_backup_sb=0 "$1" 15G
	mount -t ext4 "$1" /mnt
}

# disk_mib_written SUBJECT NUMBER: to the first leg
disk_mib_written() {
	if [ "$1" = md ]; then set -- "md$2a"; else set -- "data$2a"; fi
	awk '{ sectors += $7 } END { print sectors / 2048 }' "/sys/block/$1-head/stat" "/sys/block/$1-tail/stat"
}

# longest_small_write DEVICE: in seconds
longest_small_write() {
	for block in $(seq 4000000 1000 4019000); do
		sleep 1.3
		load time dd if=/dev/zero of="$1" bs=4k seek="$block" count=1 oflag=direct conv=notrunc status=none
	done >/tmp/durations
	sort -n /tmp/durations | awk 'END { print $1 / 1000000 }'
}

# beside_writer ROW SUBJECT DEVICE
beside_writer() {
	mount_ext4 "$3"
	dd if=/dev/zero of=/mnt/file bs=1M 2>/dev/null &
	writer=$!
	before="$(disk_mib_written "$2" 1) $(cut -d' ' -f1 /proc/uptime)"
	figure "$1_small_write" "$2" longest_small_write "/dev/$2-1"
	echo "$before $(disk_mib_written "$2" 1) $(cat /proc/uptime)" | figure "$1_writer" "$2" awk "{ print (\$3 - \$1) / (\$4 - \$2) }"
	kill $writer
	wait $writer || true
	rm /mnt/file
	umount /mnt
}

group_writeback() {
	HEAD_MIB=256 ALL_DISKS=$TEN_MIB_A_SECOND
	for subject in $MIRRORS; do
		"make_$subject" 1 clean 16
		unthrottle_disks
		beside_writer buffered "$subject" "/dev/$subject-1"
		dmsetup create "volume-$subject" --table "0 $((15 * 2097152)) linear /dev/$subject-1 0"
		beside_writer volume "$subject" "/dev/mapper/volume-$subject"
	done
}

# file_mib_per_second MIB
file_mib_per_second() {
	took_us=$(load time dd if=/dev/zero of=/mnt/file bs=1M count="$1" conv=fsync status=none)
	rm /mnt/file
	echo $(($1 * 1000000 / took_us))
}

# The control group has 1/90 of the machine's memory.
confined_mib_per_second() (
	echo 0 >/sys/fs/cgroup/small/cgroup.procs
	file_mib_per_second 512
)

group_fast_writeback() {
	mount -t cgroup2 none /sys/fs/cgroup
	echo +memory +io >/sys/fs/cgroup/cgroup.subtree_control
	mkdir /sys/fs/cgroup/small
	echo 32M >/sys/fs/cgroup/small/memory.max
	HEAD_MIB=256
	for subject in $MIRRORS; do
		"make_$subject" 1 clean 16
		mount_ext4 "/dev/$subject-1"
		figure fast_writer "$subject" file_mib_per_second 1024
		umount /mnt
		"make_$subject" 2 clean 16
		mount_ext4 "/dev/$subject-2"
		figure confined_writer "$subject" confined_mib_per_second
		umount /mnt
	done
}

# A test, not a measurement.
group_buffered_writers() {
	daemon_stop
	ALL_DISKS=$TEN_MIB_A_SECOND
	for name in first second third; do null_disk $name 320 memory_backed=1; done
	unthrottle_disks
	sh /buffered-writers /dev/first /dev/second /dev/third limits thresholds ext4 xfs gfs2 backlog
}
