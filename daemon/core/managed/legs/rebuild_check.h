/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Any slot can record regions that a leg lacks, even that of a node that has left.
 *
 * So all slots are read from the disks, and none may have a region left to resync: before a leg becomes in sync, and before
 * local reads.
 *
 * Example: node 1 has finished its part of a rebuild, but node 2 has deactivated with resync bits. The leg keeps rebuilding
 * until that slot is recovered and its regions are copied.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_REBUILD_CHECK_H
#define DAEMON_CORE_MANAGED_LEGS_REBUILD_CHECK_H

#include "daemon/core/managed/metadata/bitmaps.h"
#include "daemon/core/managed/metadata/context.h"

struct rebuild_check {
	const struct context *context;
	struct machine state;
	uint64_t generation; /* under which the check began */
	uint64_t ticket, next_ns, pause_ns;
	struct bitmaps bitmaps; /* of one node after the other */
};

void rebuild_check_init(struct rebuild_check *check, const struct context *context);
void rebuild_check_fini(struct rebuild_check *check);

enum rebuild_result {
	REBUILD_WAITING,
	REBUILD_STEPPED, /* call again */
	REBUILD_COMPLETE,
};

enum rebuild_result rebuild_check_advance(struct rebuild_check *check);

/* Forget what has been read so far. */
void rebuild_check_restart(struct rebuild_check *check);

/* A node has not voted on the result. Writes wait during each proposal, so the checks become rarer until a reset. */
void rebuild_check_back_off(struct rebuild_check *check);
void rebuild_check_reset(struct rebuild_check *check);

void rebuild_check_bitmaps_read(struct rebuild_check *check, const uint8_t *bytes, size_t size);

/* When to read again after an error. */
uint64_t rebuild_check_retry_ns(const struct rebuild_check *check);

#endif
