/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The facts about a mirror that the trace of `mirrorlogd -D` needs to explain events and effects. Unlike the
 * status, they are cheap enough to compute for every step.
 */
#ifndef DAEMON_CORE_MANAGED_OUTLINE_H
#define DAEMON_CORE_MANAGED_OUTLINE_H

#include "daemon/core/managed/core.h"
#include "protocol/node_set.h"

/* A mirror's name, superblock and leg numbers. The pointers are valid until the core's next step. */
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
	IO_FOR_CHANGE, /* a change of the legs or of the tables */
};

enum io_role outline_io_role(const struct core *core, const struct effect *effect);

/*
 * The nodes that have voted for a mirror's proposed leg change, and the nodes whose vote is missing,
 * according to the slot headers that this node has last read.
 */
struct tally {
	struct uuid mirror;
	uint64_t generation;
	node_set_t acknowledged, awaited;
};

/*
 * Stores up to `room` tallies, the counts of votes, one for each mirror with an undecided leg change. Returns
 * the number of such mirrors, which may exceed `room`.
 */
size_t outline_tallies(const struct core *core, struct tally *ret_tallies, size_t room);

#endif
