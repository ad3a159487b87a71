/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Stale and overwritten disks, as mirrorlogctl detects them from their heartbeats (protocol/HEARTBEAT). */
#ifndef DAEMON_CTL_DISK_FAULTS_H
#define DAEMON_CTL_DISK_FAULTS_H

#include "daemon/ctl/disks/metadata.h"
#include "protocol/disk/heartbeat.h"

struct disk_verdict {
	struct disk_fault fault;
	bool ahead_of_source; /* the only fault: a returning disk has writes that the source lost */
};

/* These functions complain and return false if a disk cannot be read. */

/* Read the first `size` bytes of a disk into a buffer from disk_buffer(). */
bool disk_faults_read(const struct labelled_disk *disk, uint8_t *ret_bytes, size_t size);

bool disk_faults_read_heartbeats(const struct labelled_disk *disk, struct heartbeats *ret_heartbeats);

/* Judge a disk by itself, and by the receipts on the other members of its mirror. */
bool disk_faults_judge(const struct found_mirror *mirror, const struct labelled_disk *disk,
		       struct disk_verdict *ret_verdict);

/* Judge a failed disk that is to be added again. */
bool disk_faults_judge_returning(const struct labelled_disk *returning, const struct labelled_disk *source,
				 struct disk_verdict *ret_verdict);

/* The disks were modified independently. One that cannot be read is judged by its superblock alone. */
bool disk_faults_are_split(const struct labelled_disk *a, const struct labelled_disk *b);

#endif
