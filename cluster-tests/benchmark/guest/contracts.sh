# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=sh
# Compares fakes with this kernel, which is newer than user-mode Linux and has NVMe (tests/FAKES).

# nvme_connect DISK UUID: exports the disk to this host, as /dev/nvme0n1.
nvme_connect() {
	subsystem=/sys/kernel/config/nvmet/subsystems/contract port=/sys/kernel/config/nvmet/ports/1
	mkdir $subsystem $subsystem/namespaces/1 $port
	echo 1 >$subsystem/attr_allow_any_host
	printf %s "$1" >$subsystem/namespaces/1/device_path
	echo "$2" >$subsystem/namespaces/1/device_uuid
	[ -b "$1" ] || echo 1 >$subsystem/namespaces/1/buffered_io
	echo 1 >$subsystem/namespaces/1/enable
	echo loop >$port/addr_trtype
	ln -s $subsystem $port/subsystems
	echo transport=loop,nqn=contract >/dev/nvme-fabrics
	await test -b /dev/nvme0n1
}

# expect_facts DISK "FACT ..."
expect_facts() {
	facts=$(disk_facts "$1" | xargs)
	[ "$facts" = "$2" ] || { echo "facts of $1: $facts, not $2"; return 1; }
}

group_contracts() {
	daemon_stop
	for name in first second third; do
		null_disk $name 12 memory_backed=1 cache_size=8 discard=1
	done
	uuid=01234567-89ab-cdef-0123-456789abcdef
	nvme_connect /dev/third $uuid
	expect_facts /dev/nvme0n1 "uuid.$uuid nvme-multipath"
	dmsetup create above --table "0 8 linear /dev/nvme0n1 0"
	expect_facts /dev/mapper/above nvme-multipath
	kernel /dev/first /dev/second
}
