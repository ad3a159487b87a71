/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds a disk that another node has described, and tells whether this node uses it. Any thread.
 *
 * The disk need have neither a superblock nor a WWID. So its fingerprint consists of a hash of its WWID and
 * a hash of its first SUPERBLOCK_AREA_BYTES. The latter counts if no disk has that WWID.
 */
#ifndef DAEMON_PORT_SURVEY_H
#define DAEMON_PORT_SURVEY_H

#include "daemon/port/disk/find.h"

/* `start_hash` comes from find_hash_start(). The result is zero for a blank disk without a WWID. */
struct uuid survey_fingerprint(const char *wwid, uint64_t start_hash);

struct survey {
	enum misfit misfit;	   /* MISFIT_MISSING, MISFIT_DUPLICATE or MISFIT_NONE */
	struct disk_traits traits; /* zero: it was not found, which is no misfit for a blank disk */
	bool is_in_use;		   /* it cannot be opened exclusively */
};

/* `disks_dir` and `scratch_dir` are as in struct find_request. */
struct survey survey_run(const struct uuid *fingerprint, const char *disks_dir, const char *scratch_dir);

#endif
