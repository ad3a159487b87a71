# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh
# Reads from disks that have a limit, or that differ in speed.

PATIENCE_S=60

second_leg_reads() {
	awk '{ print $1 }' "/sys/block/data$1b-tail/stat"
}

# read_until_second_leg NUMBER DEPTH READ_MS: reads so long in each second, until the second leg takes part. Prints the seconds.
read_until_second_leg() (
	before=$(second_leg_reads "$1") begin=$(date +%s)
	while [ "$(second_leg_reads "$1")" = "$before" ] && [ $(($(date +%s) - begin)) -lt $PATIENCE_S ]; do
		load "/dev/mirrorlogd-$1" read 4 "$2" "$SPAN_MIB" 0 "$3" >/dev/null
		usleep $(((1000 - $3) * 1000))
	done
	echo $(($(date +%s) - begin))
)

# The mirror's number is how many times slower its first disk is.
group_slow_source() {
	use_slow_disks
	for times in 10 100; do
		FIRST_LATENCY_NS=$((times * LATENCY_NS)) make_all $times 256
		[ ! -e /dev/mirrorlogd-$times ] || read_until_second_leg $times 1 $((2 * times)) >/dev/null
		row "slow_source_$times" read 4 32 "$SPAN_MIB" $((2 * times)) $((200 + 10 * times)) $times
	done
}

# make_limited NUMBER SETTING=VALUE. As with SCSI, the requests beyond a disk's limit wait in a queue.
make_limited() {
	ALL_DISKS=$2 make_all "$1" 256
	for queue in /sys/block/*"$1"?-tail/queue; do
		echo mq-deadline >"$queue/scheduler"
		echo 256 >"$queue/nr_requests"
	done
}

spread_reads() {
	[ -e "/dev/mirrorlogd-$1" ] || return 0
	mirrorlogctl set "data$1" --spread-reads on >/dev/null
	read_until_second_leg "$1" 2 10 >/dev/null
}

group_limited() {
	use_slow_disks
	make_limited 1 hw_queue_depth=8
	row narrow_read read 4 32 "$SPAN_MIB" 50 300 1
	spread_reads 1
	row narrow_spread_read read 4 32 "$SPAN_MIB" 50 300 1
	make_limited 2 mbps=100
	spread_reads 2
	row capped_spread_read read 256 16 "$SPAN_MIB" 200 1000 2
	row capped_spread_stream buffered 128 1 "$SPAN_MIB" 200 1000 2
	for subject in $SUBJECTS; do blockdev --setra 8192 "/dev/$subject-2"; done
	row capped_spread_far_stream buffered 128 1 "$SPAN_MIB" 200 1000 2
}
