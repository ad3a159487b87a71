/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The constructor string of a log: what the kernel sends with CTR (build_constructor_string() of
 * drivers/md/dm-log-userspace-base.c). It is the length of the mirror and the words of its table from the log
 * type on:
 *
 *   SECTORS clustered-core REGION_SECTORS [sync|nosync] [ignore_identities] [block_on_error]
 *   SECTORS clustered-disk DEVICE REGION_SECTORS [sync|nosync] [ignore_identities] [block_on_error]
 *
 * DEVICE is MAJOR:MINOR or an absolute path.
 */
#ifndef PROTOCOL_CONSTRUCTOR_H
#define PROTOCOL_CONSTRUCTOR_H

#include <stddef.h>
#include <stdint.h>

#include "protocol/kernel/mirror_target.h"

enum sync_mode { SYNC_DEFAULT, SYNC_FORCE, SYNC_NOSYNC };

/* Sizes are in sectors of 512 bytes. */
struct constructor {
	uint64_t length_sectors;
	uint64_t region_size_sectors; /* a power of two */
	uint64_t regions;	      /* 1 .. LOG_REGIONS_MAX */
	bool disk;
	struct device_id device;		    /* of a disk log, unless it is given as a path */
	char device_path[TARGET_CONSTRUCTOR_BYTES]; /* empty otherwise */
	enum sync_mode sync_mode;
	bool ignores_identities;	     /* the table's devices count as having no WWID or LVM UUID */
	bool block_on_error;		     /* has no effect, as in the kernel's own logs */
	char text[TARGET_CONSTRUCTOR_BYTES]; /* the whole string */
};

/*
 * Parse the data of a CTR. A new table sends the string without its NUL, a reconnect with it:
 * `*ret_reconnects` tells which. The reconnect has no room for data in the reply.
 *
 * Returns 0, or -EINVAL with the reason in `*ret_why`, a static text; the other results are unchanged then.
 */
int constructor_parse(const void *data, size_t data_bytes, struct constructor *ret_constructor,
		      bool *ret_reconnects, const char **ret_why);

#endif
