# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh
# Writers that do not saturate the mirror, or have only just begun.

IDLE_SECONDS=130

# paced_writes SUBJECT RATE SECONDS SEED: `latency` then prints the results.
paced_writes() {
	paced "/dev/$1-1" "$2" "$SPAN_MIB" "$3" "$4" >/tmp/latencies
}

# latency mean|p99
latency() {
	awk -v kind="$1" '{ print kind == "mean" ? $1 : $2 }' /tmp/latencies
}

group_latency() {
	use_slow_disks
	make_all 1 256
	for subject in $MIRRORS; do
		paced_writes "$subject" 100 40 1
		figure paced_mean "$subject" latency mean
		figure paced_p99 "$subject" latency p99
	done
	sleep $IDLE_SECONDS
	for subject in $MIRRORS; do
		paced_writes "$subject" 500 40 2
		figure busy_crash "$subject" "marked_mib_$subject"
		figure busy_p99 "$subject" latency p99
	done
}

group_burst() {
	use_slow_disks
	make_all 1 256
	for subject in $MIRRORS; do
		paced_writes "$subject" 500 40 2
		figure new_busy_crash "$subject" "marked_mib_$subject"
	done
	sleep $IDLE_SECONDS
	for subject in $MIRRORS; do
		echo "note before the burst, $subject has $("marked_mib_$subject") MiB marked"
	done
	for subject in $MIRRORS; do
		rate=$(load "/dev/$subject-1" write 4 32 "$SPAN_MIB" 0 1000)
		figure cold_burst "$subject" echo "$rate"
		# md-cluster does not always clear its bits when idle. The target refers to that case.
		[ "$subject" != md ] || rate=$(load /dev/md-1 write 4 32 "$SPAN_MIB" 4000 300)
		figure burst "$subject" echo "$rate"
	done
}
