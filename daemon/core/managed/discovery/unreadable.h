/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handles metadata blocks that a disk cannot read (protocol/disk/salvage.h), and slot headers that do not
 * decode.
 *
 * An unreadable or damaged slot header counts as a resync lock on every region (protocol/disk/slot.h). That
 * lock ends when another read shows that the first one was torn, when the owner rewrites the header, or when
 * another node takes over the slot's bitmaps (slot_recovery.c). Only the node that owns a block ever rewrites
 * it.
 */
#ifndef DAEMON_CORE_MANAGED_DISCOVERY_UNREADABLE_H
#define DAEMON_CORE_MANAGED_DISCOVERY_UNREADABLE_H

#include "daemon/core/managed/metadata/bitmaps.h"
#include "daemon/core/managed/metadata/context.h"

struct unreadable {
	uint64_t reread_ns;
	/*
	 * The version of the slot that rewrites this node's header, and the ticket of the first read after that
	 * write. The ticket is 0 until the version is durable.
	 */
	uint64_t rewrite_version, rewrite_ticket;
	/* How many reads of the slot headers this node has begun, and when it began the last one. */
	uint64_t headers_read, headers_ns;
	/*
	 * When this node next reads its own bitmaps to look for unreadable blocks. It does so only during a
	 * rebuild, and otherwise this is 0.
	 */
	uint64_t check_ns;
	struct bitmaps own;
	/*
	 * The legs that have had an I/O error on this node. They cannot take over from a leg with an
	 * unreadable metadata block.
	 */
	leg_set_t failed;
};

void unreadable_fini(struct unreadable *unreadable);

/*
 * Returns the bytes of a completed metadata read, or NULL if the read has failed or is to be repeated on
 * another leg. An error or an unreadable block can also make this function fail the leg.
 */
const uint8_t *unreadable_filter(const struct context *context, const struct event *event);

/*
 * Returns another node whose slot header is unreadable, or NODE_NONE. Such a header counts as a resync lock
 * on all regions, and so holds up the writes of this node.
 */
node_id_t unreadable_node(const struct context *context);

/*
 * True if the slot header of `node` is unreadable, but the activation need not wait for that slot. It then
 * relies on its check of the heartbeats (admission.c) to tell whether another host uses the slot.
 */
bool unreadable_is_left_to_admission(const struct context *context, node_id_t node);

/*
 * True while this node must not write its slot yet, because its slot header is unreadable and its first
 * heartbeats have not been written.
 */
bool unreadable_awaits_heartbeats(const struct context *context);

/*
 * Returns the legs to which this node must not write its slot yet. These disks have the old format (version
 * 1), and cannot read this node's block in the superblock area. That is tolerated only while the slot is
 * blank. The wait ends when the node's heartbeats have rewritten the block.
 */
leg_set_t unreadable_withholds_slot(const struct context *context);

/*
 * Call when this node has loaded its slot. If the header was unreadable, makes the slot this node's own
 * again, and schedules a resync of all regions unless another node has taken over the slot's bitmaps.
 */
void unreadable_reclaim(const struct context *context);

/*
 * Reads unreadable slot headers again every second, and rewrites this node's own header and bitmaps if they
 * are damaged.
 */
void unreadable_advance(const struct context *context);
void unreadable_bitmaps_read(const struct context *context, const struct event *event);

/*
 * Records the legs that have failed on this node, even if only the kernel's table still shows their errors.
 * They cannot take over from a leg with an unreadable block.
 */
void unreadable_note_failed(const struct context *context, leg_set_t legs);

#endif
