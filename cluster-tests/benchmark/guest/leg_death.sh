# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh
# How long a writer waits when a disk begins to fail every request.

# has_lost_leg_SUBJECT NUMBER
has_lost_leg_md() {
	grep -qx 1 "/sys/block/md$1/md/degraded"
}

has_lost_leg_mirrorlogd() {
	mirrorlogctl status "data$1" --json | grep -q '"state": *"out"'
}

# writes_are_routed NUMBER
writes_are_routed() {
	dmsetup deps -o devname "data$1:route" | grep -q ":direct"
}

# longest_write_ms NUMBER LEG. The writer continues until all devices have been reloaded, and its route has formed again.
longest_write_ms() {
	if [ "$subject" = md ]; then dying=md$1$2; else dying=data$1$2; fi
	dmsetup load "$dying" --table "0 $(blockdev --getsz "/dev/mapper/$dying") error"
	load "/dev/$subject-$1" write 4 4 256 0 500 >/dev/null
	[ "$subject" = md ] || writes_are_routed "$1"
	load longest "/dev/$subject-$1" write 4 4 256 0 1000 &
	sleep 0.1
	dmsetup resume --nolockfs "$dying"
	wait $!
	"has_lost_leg_$subject" "$1"
}

# leg_death_row ROW NUMBER LEG
leg_death_row() {
	make_all "$2" 256
	for subject in $MIRRORS; do
		figure "$1" "$subject" longest_write_ms "$2" "$3"
	done
}

group_leg_death() {
	use_slow_disks
	leg_death_row source_death 1 a
	leg_death_row leg_death 2 b
}
