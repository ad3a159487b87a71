/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Slot headers that do not decode. Such a header locks every region (protocol/area.h). That ends when another read shows that
 * the first one was torn, when the owner rewrites the header, or when the slot is recovered (slot_recovery.c).
 */
#ifndef DAEMON_CORE_MIRROR_METADATA_UNREADABLE_H
#define DAEMON_CORE_MIRROR_METADATA_UNREADABLE_H

#include "daemon/core/managed/metadata/context.h"

struct unreadable {
	uint64_t reread_ns;
};

/* Another node whose unreadable header locks the mirror; NODE_NONE if there is none. */
node_id_t unreadable_node(const struct context *context);

/* This node has just loaded its slot. If the header was unreadable, make the slot its own again and resync everything. */
void unreadable_reclaim(const struct context *context);

/* Read such headers again every second, and rewrite this node's own. */
void unreadable_advance(const struct context *context);

#endif
