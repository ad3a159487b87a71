/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Metadata blocks that a disk cannot read (protocol/disk/salvage.h), and slot headers that do not decode.
 *
 * Such a header locks every region (protocol/disk/slot.h). That ends when another read shows that the first one was torn, when the
 * owner rewrites the header, or when the slot is recovered (slot_recovery.c). Only its owner ever rewrites a block.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_UNREADABLE_H
#define DAEMON_CORE_MANAGED_METADATA_UNREADABLE_H

#include "daemon/core/managed/metadata/bitmaps.h"
#include "daemon/core/managed/metadata/context.h"

struct unreadable {
	uint64_t reread_ns;
	uint64_t headers_read,
	    headers_ns;	   /* the number of the last read of the slot headers, and when it began */
	uint64_t check_ns; /* when this node next reads its own bitmaps; 0: no leg is rebuilding */
	struct bitmaps own;
	leg_set_t failed; /* see unreadable_note_failed() */
};

void unreadable_fini(struct unreadable *unreadable);

/* The metadata that a read has returned; NULL if it has failed, or is to be repeated on another leg. */
const uint8_t *unreadable_filter(const struct context *context, const struct event *event);

/* Another node whose unreadable header locks the mirror; NODE_NONE if there is none. */
node_id_t unreadable_node(const struct context *context);

/* The disk cannot read that node's header, and the heartbeats can tell instead whether another host uses the slot. */
bool unreadable_is_left_to_admission(const struct context *context, node_id_t node);

/* This node's slot header is unreadable, so its first heartbeats must be written before its slot is. */
bool unreadable_awaits_heartbeats(const struct context *context);

/* The legs whose disks could not be read any more once they had this node's slot. Its heartbeats end that. */
leg_set_t unreadable_withholds_slot(const struct context *context);

/* This node has just loaded its slot. If the header was unreadable, make the slot its own again and resync everything. */
void unreadable_reclaim(const struct context *context);

/* Read such headers again every second, and rewrite this node's own header and bitmaps. */
void unreadable_advance(const struct context *context);
void unreadable_bitmaps_read(const struct context *context, const struct event *event);

/* These legs cannot take over from one with an unreadable block, even if only the table still shows their errors. */
void unreadable_note_failed(const struct context *context, leg_set_t legs);

#endif
