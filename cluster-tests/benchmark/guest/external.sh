# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh disable=SC2034 # devices.sh reads the settings
# External tables. Their log is served by mirrorlogd, or by the subject `other`, which has a boot of its own.

EXTERNAL_GIB=256
REGION_MIB=2
OTHER_SECONDS=90 # after which the other daemon counts as hung
DAEMON=          # the subject that serves the tables, if any
case $SUBJECTS in *mirrorlogd | other) DAEMON=${SUBJECTS##* } ;; esac

other_start() {
	sh /other-command </dev/null >/tmp/other.log 2>&1 &
	other_pid=$!
	sleep 2
}

use_external_daemon() {
	[ "$DAEMON" = other ] || return 0
	daemon_stop
	other_start
	{
		sleep $OTHER_SECONDS
		tail -n 5 /tmp/other.log
		echo "hung: the group has not ended in $OTHER_SECONDS s"
		reboot -nf
	} &
}

# Each has the UUID of a multipath map, which gives it a WWID.
external_disks() {
	disk external-a $EXTERNAL_GIB
	disk external-b $EXTERNAL_GIB
	disk external-log 1
	serial=0
	for name in a b log; do
		serial=$((serial + 1))
		dmsetup rename "external-$name" --setuuid "$(printf mpath-36001405%025d $serial)"
	done
	ln -s mapper/external "/dev/$DAEMON-1"
}

# external_load LOG_TYPE [nosync]
external_load() {
	log="bench $1 $(dmsetup info -c --noheadings -o major,minor external-log) $((REGION_MIB * 2048)) ${2:-}"
	dmsetup create external --table "0 $((EXTERNAL_GIB * 2097152)) mirror userspace $(echo "$log" | wc -w) $log \
		2 /dev/mapper/external-a 0 /dev/mapper/external-b 0 1 handle_errors"
}

# make_external LOG_TYPE: all subjects, in sync
make_external() {
	use_external_daemon
	for subject in ${SUBJECTS%"$DAEMON"}; do
		"make_$subject" 1 clean $EXTERNAL_GIB
	done
	[ -n "$DAEMON" ] || return 0
	external_disks
	external_load "$1" nosync
	await sh -c 'dmsetup status external | grep " \([0-9]*\)/\1 "'
}

make_blank_external() {
	use_external_daemon
	external_disks
	external_load clustered-disk
}

group_external() {
	make_external clustered-disk
	row external_read_1 read 4 1 "$SPAN_MIB" 20 200
	row external_small_write_32 write 4 32 256 700 200
	row external_small_write_1 write 4 1 256 20 200
	row external_large_write_32 write 4 32 "$SPAN_MIB" 2000 300
	row external_sequential_write seqwrite 256 4 "$SPAN_MIB" 50 300
}

group_integrated_flush() {
	SUBJECTS=$MIRRORS
	make_external "integrated_flush clustered-disk"
	row integrated_write_32 write 4 32 256 700 200
	row integrated_write_1 write 4 1 256 20 200
}

# Only the external table gets a loop device.
group_read_ahead() {
	SUBJECTS=$MIRRORS
	make_external clustered-disk
	row external_buffered_read buffered 128 1 "$SPAN_MIB" 20 200
	[ -z "$DAEMON" ] || ln -sf "$(/bin/losetup --find --show --direct-io=on /dev/mapper/external)" "/dev/$DAEMON-1"
	row external_loop_read buffered 128 1 "$SPAN_MIB" 20 200
}

group_first_resync() {
	[ -n "$DAEMON" ] || return 0
	use_slow_disks
	SUBJECTS=$DAEMON
	make_blank_external
	row first_resync_write write 4 1 "$SPAN_MIB" 0 2000
	row first_resync_read read 4 1 "$SPAN_MIB" 0 1000
	row first_resync_mixed mixed 4 1 "$SPAN_MIB" 0 2000
	figure first_resync_longest "$DAEMON" load longest "/dev/$DAEMON-1" write 4 32 "$SPAN_MIB" 0 1000
}

# dirty_mib FILE: of a copy of the log device, whose bits begin after 1 KiB and are set for the clean regions
dirty_mib() {
	od -An -v -tu1 -j 1024 -N $((EXTERNAL_GIB * 1024 / REGION_MIB / 8)) "$1" |
		awk -v mib=$REGION_MIB '{ for (i = 1; i <= NF; i++) for (bit = 1; bit < 256; bit *= 2) dirty += int($i / bit) % 2 == 0 }
			END { print dirty * mib }'
}

# The kernel cannot remove a table whose daemon is dead. So the log device is saved under a writer, and put back once the table
# and the daemon are gone.
crash_under_writes() {
	load /dev/mapper/external write 4 32 "$SPAN_MIB" 0 100 >/dev/null &
	usleep 50000
	dd if=/dev/mapper/external-log of=/tmp/crashed-log bs=1M count=1 iflag=direct status=none
	wait $!
	dmsetup remove --retry external
	if [ "$DAEMON" = other ]; then
		kill -KILL "$other_pid"
		wait "$other_pid" || true
	else
		daemon_stop
		rm -r /run/mirrorlogd
	fi
	dd if=/tmp/crashed-log of=/dev/mapper/external-log bs=1M oflag=direct status=none
	if [ "$DAEMON" = other ]; then other_start; else daemon_start; fi
	external_load clustered-disk
}

group_crash() {
	[ -n "$DAEMON" ] || return 0
	use_slow_disks
	SUBJECTS=$DAEMON
	make_external clustered-disk
	load /dev/mapper/external write 4 32 "$SPAN_MIB" 0 1000 >/dev/null
	in_sync=$(load /dev/mapper/external write 4 1 "$SPAN_MIB" 0 500)
	figure before_crash_write "$DAEMON" echo "$in_sync"
	crash_under_writes
	figure crash_dirty "$DAEMON" dirty_mib /tmp/crashed-log
	rate=$(load /dev/mapper/external write 4 1 "$SPAN_MIB" 0 2000)
	figure crash_write "$DAEMON" echo "$rate"
	figure crash_share "$DAEMON" awk "BEGIN { print $rate / $in_sync }"
}

# slow_resync_rows DISK: the target of the resync
slow_resync_rows() {
	await has_passed_head "$1"
	figure slow_resync_idle "$subject" resync_mib_per_second "$1" 3
	load "/dev/$subject-1" light 4 1 "$SPAN_MIB" 0 3000 >/tmp/light &
	figure slow_resync_loaded "$subject" resync_mib_per_second "$1" 3
	wait $!
	figure slow_resync_writes "$subject" cat /tmp/light
}

group_slow_resync() {
	LATENCY_NS=5000000 HEAD_MIB=64
	for subject in $MIRRORS; do
		if [ "$subject" = md ]; then
			make_md 1 resync $EXTERNAL_GIB
			echo 10000000 | tee /sys/block/md1/md/sync_speed_max >/sys/block/md1/md/sync_speed_min
			slow_resync_rows md1b
			freeze_md
		else
			make_blank_external
			slow_resync_rows external-b
		fi
	done
}
