/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A member of a Linux software RAID (md) with metadata 1.2. */
#ifndef DAEMON_CTL_MD_MEMBER_H
#define DAEMON_CTL_MD_MEMBER_H

#include "daemon/ctl/disks/metadata.h"

/* The superblock is the second of these two blocks. */
#define MD_START_BYTES ((size_t)2 * BLOCK_BYTES)

struct md_member {
	struct uuid array;
	uint64_t data_offset_bytes, size_bytes;
	uint64_t events;	/* counts the changes of the array that this member has seen */
	unsigned in_sync_count; /* members, as far as this one knows */
	bool is_clustered;
	const char *objection; /* why its data cannot be adopted, after "DISK "; NULL if it can */
};

/* False if the bytes have no such superblock. */
bool md_member_decode(const uint8_t start[MD_START_BYTES], struct md_member *ret_member);

/*
 * False, with a complaint, if this node runs the array or sees a member that is newer. A member that has failed does not know
 * that, so this warns if others are missing.
 */
bool md_member_is_current(const struct arguments *arguments, const char *path,
			  const struct md_member *member);

#endif
