/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The legs of a managed mirror: their states, and a change of state. The values are stored on disk and sent
 * to other nodes.
 */
#ifndef PROTOCOL_LEG_H
#define PROTOCOL_LEG_H

#include "common/uuid.h"

/*
 * A mirror has two to four legs. Each keeps its index for life, and arrays and sets of legs go by that. Users
 * see its number instead (superblock.h), which differs only after a leg has been removed.
 */
#define LEGS	 4
#define LEGS_MIN 2 /* older releases know only the indexes below this */

/* One bit for each leg. */
typedef unsigned leg_set_t;

#define ALL_LEGS   ((leg_set_t)((1u << LEGS) - 1))
#define FIRST_LEGS ((leg_set_t)((1u << LEGS_MIN) - 1))

static inline leg_set_t leg_bit(unsigned leg)
{
	return 1u << leg;
}

static inline bool leg_set_has(leg_set_t legs, unsigned leg)
{
	return (legs & leg_bit(leg)) != 0;
}

static inline leg_set_t leg_set_except(unsigned leg)
{
	return ALL_LEGS & ~leg_bit(leg);
}

/* The lowest leg of a set that is not empty. */
static inline unsigned leg_set_first(leg_set_t legs)
{
	return (unsigned)__builtin_ctz(legs);
}

static_assert(LEGS == 4, "leg_set_count() adds up four bits");

static inline unsigned leg_set_count(leg_set_t legs)
{
	return (legs & 1) + (legs >> 1 & 1) + (legs >> 2 & 1) + (legs >> 3 & 1);
}

enum leg_state {
	LEG_GOOD,     /* in sync: has every acknowledged write */
	LEG_BUILDING, /* rebuilding: receives every write; the regions that it lacks are in a resync bitmap */
	LEG_OUT,      /* failed: receives no writes */
	LEG_STATES_END
};

/* A new state for one leg, perhaps with another disk. */
struct leg_change {
	bool wanted; /* false: no change; the other fields are unused */
	unsigned leg;
	enum leg_state state;
	struct uuid disk; /* the disk that the leg has after the change, or that it gives up for good */
	leg_set_t others; /* LEG_OUT: further legs that fail with it */
	bool removes;	  /* LEG_OUT: the leg, which may be out already, leaves the mirror */
	/* LEG_GOOD: the leg is in sync already, and becomes the source. Only in a proposal. */
	bool moves_source;
	leg_set_t
	    replaces; /* LEG_BUILDING, for a new leg: the one that is removed when this one is in sync */
};

/* The legs whose state it sets. */
static inline leg_set_t leg_change_legs(const struct leg_change *change)
{
	return change->wanted && !change->moves_source ? leg_bit(change->leg) | change->others : 0;
}

/* Older releases can express it. */
static inline bool leg_change_is_plain(const struct leg_change *change)
{
	return !change->wanted ||
	       (change->leg < LEGS_MIN && change->others == 0 && !change->removes && change->replaces == 0);
}

static inline bool leg_change_is_failure(const struct leg_change *change)
{
	return change->wanted && change->state == LEG_OUT;
}

static inline leg_set_t leg_change_failing(const struct leg_change *change)
{
	return leg_change_is_failure(change) ? leg_change_legs(change) : 0;
}

const char *leg_state_name(enum leg_state state);	      /* "good", "building", "out" */
const char *leg_change_name(enum leg_state next);	      /* "becomes good", "joins", "goes out" */
const char *leg_change_text(const struct leg_change *change); /* also "is removed", "becomes the source" */

#endif
