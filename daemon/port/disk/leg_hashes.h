/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads a range of all legs of an external table side by side, and hashes each block, for `verify`. */
#ifndef DAEMON_PORT_DISK_LEG_HASHES_H
#define DAEMON_PORT_DISK_LEG_HASHES_H

#include "daemon/core/external/external.h"
#include "daemon/port/disk/copy.h"
#include "daemon/port/disk/leg_probe.h"

struct leg_hashes {
	struct open_leg legs[TARGET_LEGS_MAX];
	unsigned leg_count;
	uint64_t offset_bytes, size_bytes;
	uint32_t block_bytes;	   /* a divisor of COPY_PIECE_BYTES */
	struct copy_buffer buffer; /* each of its pieces gets a thread */
	uint64_t *hashes;	   /* room for the result, as in external_io_result */
	atomic_uint next_read;	   /* 0 at first */
};

/* Returns when all reads have ended. Threads of the crew only. */
void leg_hashes_read(struct crew *crew, struct leg_hashes *hashes);

#endif
