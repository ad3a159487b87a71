/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the contents of a plain disk tell about their size and their users. */
#ifndef DAEMON_CTL_CONTENTS_H
#define DAEMON_CTL_CONTENTS_H

#include "daemon/ctl/disks/disk.h"

#define LOCKSPACE_NAME_BYTES 160

struct contents {
	uint64_t end_bytes; /* they reach at least this far */
	char lockspace
	    [LOCKSPACE_NAME_BYTES]; /* that DLM has while a cluster uses them; empty if none is known */
};

/* Knows partition tables, physical volumes, GFS2, OCFS2, XFS and ext2 to ext4. False, with a complaint, if the open disk cannot be
 * read or is ambiguous. */
bool contents_read(const struct disk *disk, struct contents *ret_contents);

#endif
