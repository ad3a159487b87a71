/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The facts about a mirror that the trace of `mirrorlogd -D` needs to explain the daemon's inputs and
 * actions. Unlike the status, these facts are cheap enough to compute for every event.
 */
#ifndef DAEMON_CORE_MANAGED_OUTLINE_H
#define DAEMON_CORE_MANAGED_OUTLINE_H

#include "daemon/core/managed/core.h"
#include "protocol/node_set.h"

/*
 * A mirror's name, superblock and leg numbers, for the trace of `mirrorlogd -D`. The pointers are valid until
 * the next call of core_step().
 */
struct outline {
	const char *name; /* NULL: this node has no such mirror */
	const struct superblock *superblock;
	node_id_t node;
	unsigned leg_numbers[LEGS];
};

struct outline outline_by_id(const struct core *core, const struct uuid *id);
struct outline outline_by_token(const struct core *core, uint64_t token);

/* The purpose of one of the daemon's own disk requests, for the trace of `mirrorlogd -D`. */
enum io_role {
	IO_OTHER, /* heartbeats, superblocks, and most reads */
	IO_FOR_WRITES,
	IO_FOR_RESYNC,
	IO_FOR_CHANGE, /* I/O for a change of the legs or of the device-mapper tables */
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
 * For each mirror with an undecided leg change, stores in `ret_tallies` which nodes have voted and which have
 * not. Stores at most `room` entries, but returns the number of all such mirrors.
 */
size_t outline_tallies(const struct core *core, struct tally *ret_tallies, size_t room);

#endif
