/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the trace needs to know of a mirror to explain events and effects. Unlike the status, it is cheap enough for every step. */
#ifndef DAEMON_CORE_MANAGED_OUTLINE_H
#define DAEMON_CORE_MANAGED_OUTLINE_H

#include "daemon/core/managed/core.h"
#include "protocol/node_set.h"

/* The pointers are valid until the next step. */
struct outline {
	const char *name; /* NULL: this node has no such mirror */
	const struct superblock *superblock;
	node_id_t node;
	unsigned leg_numbers[LEGS];
};

struct outline outline_by_id(const struct core *core, const struct uuid *id);
struct outline outline_by_token(const struct core *core, uint64_t token);

/* What an I/O effect is for. */
enum io_role {
	IO_OTHER, /* heartbeats, superblocks, and most reads */
	IO_FOR_WRITES,
	IO_FOR_RESYNC,
	IO_FOR_CHANGE, /* of the legs or the tables */
};

enum io_role outline_io_role(const struct core *core, const struct effect *effect);

/* Of an open leg change, according to the slot headers that this node has read last. */
struct tally {
	struct uuid mirror;
	uint64_t generation;
	node_set_t acknowledged, awaited;
};

/* Returns their number, which may exceed `room`. */
size_t outline_tallies(const struct core *core, struct tally *ret_tallies, size_t room);

#endif
