/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the contents of a plain disk tell about their size and their users. */
#ifndef DAEMON_CTL_CONTENTS_H
#define DAEMON_CTL_CONTENTS_H

#include "daemon/ctl/disks/disk.h"

#define LOCKSPACE_NAME_BYTES 160
#define CONTENTS_TYPE_BYTES  64

struct contents {
	uint64_t end_bytes; /* they reach at least this far */
	bool is_end_known;  /* and no further */
	char lockspace
	    [LOCKSPACE_NAME_BYTES]; /* that DLM has while a cluster uses them; empty if none is known */
};

/* Knows partition tables, physical volumes, GFS2, OCFS2, XFS, Btrfs and ext2 to ext4. False, with a complaint, if the open disk cannot be
 * read or is ambiguous. */
bool contents_read(const struct disk *disk, struct contents *ret_contents);

/*
 * The type of a signature other than md's whose magic lies before `end_bytes`; empty if there is none. This and the next function
 * return false, with a complaint, if the disk cannot be probed.
 */
bool contents_find_before(const struct disk *disk, uint64_t end_bytes, char ret_type[CONTENTS_TYPE_BYTES]);

/* The type of a signature of firmware RAID or DRBD that the disk would show if it had this size; empty if there is none. */
bool contents_find_replica(const struct disk *disk, uint64_t size_bytes, char ret_type[CONTENTS_TYPE_BYTES]);

#endif
