/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads all slots from the disks, and checks that none has a region left to resync. The check runs before a
 * rebuilding leg becomes in sync, and before a node begins to read from other legs than the source. All slots
 * count, because even that of a node that has left can record regions that a leg lacks.
 *
 * Example: node 1 has finished its part of a rebuild, but node 2 has deactivated the mirror with regions left
 * to resync. The leg keeps rebuilding until another node has taken over those regions from the slot of
 * node 2, and has copied them.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_REBUILD_CHECK_H
#define DAEMON_CORE_MANAGED_LEGS_REBUILD_CHECK_H

#include "daemon/core/managed/metadata/bitmaps.h"
#include "daemon/core/managed/metadata/context.h"

struct rebuild_check {
	const struct context *context;
	struct machine state;
	/*
	 * The generation (epoch and ballot round) of the superblock when this node began to read all slots
	 * for regions left to resync. A new superblock restarts that reading.
	 */
	uint64_t generation;
	uint64_t ticket, next_ns, pause_ns;
	/* The bitmaps of the node whose slot is being checked for regions to resync. */
	struct bitmaps bitmaps;
};

void rebuild_check_init(struct rebuild_check *check, const struct context *context);
void rebuild_check_fini(struct rebuild_check *check);

enum rebuild_result {
	REBUILD_WAITING,
	REBUILD_STEPPED, /* the check for regions to resync has made a step; call it again */
	REBUILD_COMPLETE,
};

enum rebuild_result rebuild_check_advance(struct rebuild_check *check);

/*
 * Discard what the check for regions left to resync has read from the slots, so that the next
 * rebuild_check_advance() starts from the beginning.
 */
void rebuild_check_restart(struct rebuild_check *check);

/*
 * Delay the next check whether a rebuild is complete, because a node has not voted in time for the end of the
 * rebuild. Writes wait during each ballot to end a rebuild, so the delay doubles until rebuild_check_reset()
 * is called.
 */
void rebuild_check_back_off(struct rebuild_check *check);
void rebuild_check_reset(struct rebuild_check *check);

void rebuild_check_bitmaps_read(struct rebuild_check *check, const uint8_t *bytes, size_t size);

/* Returns the time at which a failed read of the bitmaps is repeated. */
uint64_t rebuild_check_retry_ns(const struct rebuild_check *check);

#endif
