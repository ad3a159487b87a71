# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh
# The disks and mirrors that the groups measure. All mirrors have default settings.

LATENCY_NS=200000
SUBJECTS="disk md mirrorlogd"
LEGS="a b"

# null_disk NAME MIB [SETTING=VALUE ...]
null_disk() {
	directory=/sys/kernel/config/nullb/$1
	mkdir "$directory"
	echo "$2" >"$directory/size"
	shift 2
	for setting in irqmode=2 "completion_nsec=$LATENCY_NS" hw_queue_depth=256 "$@" power=1; do
		echo "${setting#*=}" >"$directory/${setting%=*}"
	done
	echo none >"/sys/block/${directory##*/}/queue/scheduler"
}

# disk NAME GIB [SETTING=VALUE ...]: /dev/mapper/NAME. Its first GiB keeps data and has these settings; the rest reads as zeroes.
disk() (
	name=$1 gib=$2
	shift 2
	null_disk "$name-head" 1024 memory_backed=1 "$@"
	table="0 2097152 linear /dev/$name-head 0"
	if [ "$gib" -gt 1 ]; then
		null_disk "$name-tail" $(((gib - 1) * 1024))
		table="$table
2097152 $(((gib - 1) * 2097152)) linear /dev/$name-tail 0"
	fi
	echo "$table" | dmsetup create "$name"
)

# make_SUBJECT NUMBER clean|resync GIB [SETTING=VALUE ...]: /dev/SUBJECT-NUMBER
make_disk() (
	number=$1
	shift 2
	disk "bare$number" "$@"
	ln -s "mapper/bare$number" "/dev/disk-$number"
)

make_md() (
	number=$1 clean=
	[ "$2" = resync ] || clean=--assume-clean
	shift 2
	for leg in $LEGS; do disk "md$number$leg" "$@"; done
	set --
	for leg in $LEGS; do set -- "$@" "/dev/mapper/md$number$leg"; done
	mdadm --create "/dev/md$number" --run --quiet --level=1 --raid-devices=$# --metadata=1.2 --bitmap=clustered $clean "$@"
	ln -s "md$number" "/dev/md-$number"
)

make_mirrorlogd() (
	number=$1 clean=
	[ "$2" = resync ] || clean=--assume-clean
	shift 2
	for leg in $LEGS; do disk "data$number$leg" "$@"; done
	set --
	for leg in $LEGS; do set -- "$@" --leg "/dev/mapper/data$number$leg"; done
	mirrorlogctl create "data$number" "$@" $clean >/dev/null
	mirrorlogctl activate "data$number"
	ln -s "mapper/data$number" "/dev/mirrorlogd-$number"
)

# make_all NUMBER GIB [SETTING=VALUE ...]
make_all() (
	number=$1
	shift
	for subject in $SUBJECTS; do
		"make_$subject" "$number" clean "$@"
	done
)

# sectors_written NAME: to the part of that disk that keeps no data
sectors_written() {
	awk '{ print $7 }' "/sys/block/$1-tail/stat"
}
