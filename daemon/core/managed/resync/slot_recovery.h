/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Takes over the bitmaps of a dead node, or of a node that has deactivated the mirror with regions left to
 * resync. Its slot shows where the legs may differ, but no node ever writes to the slot of another.
 *
 * So the regions of its write-intent and resync bitmaps first become durable in this node's resync bitmap.
 * All regions do if its header is unreadable, or records that its kernel was reconnecting to the daemon. Then
 * this node's slot header records the ID of the recovered activation (its incarnation), and all nodes ignore
 * that slot.
 *
 * Example: node 3 dies with region 7 marked. Node 1 stores resync bit 7, and dies before it writes its
 * header. Node 2 then recovers both slots, so the region is in some bitmap at every moment.
 */
#ifndef DAEMON_CORE_MANAGED_RESYNC_SLOT_RECOVERY_H
#define DAEMON_CORE_MANAGED_RESYNC_SLOT_RECOVERY_H

#include "daemon/core/managed/metadata/bitmaps.h"
#include "daemon/core/managed/metadata/context.h"

struct slot_recovery {
	const struct context *context;
	struct machine state;
	node_id_t node;
	uint64_t incarnation;
	struct bitmaps bitmaps;
	uint64_t ticket, version;
	/* Since when each slot's bitmaps have been waiting to be taken over; 0: they are not. */
	uint64_t abandoned_ns[SLOTS_MAX];
};

void slot_recovery_init(struct slot_recovery *recovery, const struct context *context);
void slot_recovery_fini(struct slot_recovery *recovery);

bool slot_recovery_is_idle(const struct slot_recovery *recovery);

/*
 * True while this node's slot header records that another node's bitmaps were taken over, but is not durable
 * yet.
 */
bool slot_recovery_is_recording(const struct slot_recovery *recovery);

bool slot_recovery_advance(struct slot_recovery *recovery);
void slot_recovery_bitmaps_read(struct slot_recovery *recovery, const uint8_t *bytes, size_t size);

void slot_recovery_check_waits(const struct slot_recovery *recovery);

#endif
