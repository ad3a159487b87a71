/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The legs of a managed mirror: their states, and a change of state. The values are stored on disk and sent
 * to other nodes.
 */
#ifndef PROTOCOL_LEG_H
#define PROTOCOL_LEG_H

#include "common/uuid.h"

/*
 * A mirror has two to four legs. Each leg keeps its index for life, and arrays and sets of legs use that
 * index. Users see the leg's number instead (superblock.h), which differs from the index only after a leg has
 * been removed.
 */
#define LEGS	 4
#define LEGS_MIN 2 /* the fewest legs of a mirror; older releases know only the legs 0 and 1 */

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
	/* The disk that the leg has after the change or, with `removes`, the disk that leaves the mirror. */
	struct uuid disk;
	leg_set_t others; /* with LEG_OUT: further legs that fail in the same change */
	bool removes;	  /* with LEG_OUT: the leg, which may have failed already, leaves the mirror */
	/*
	 * With LEG_GOOD: the leg is in sync already, and becomes the source. This is set only in a change
	 * that is proposed in a ballot.
	 */
	bool moves_source;
	/* With LEG_BUILDING, for a new leg: the leg that is removed once the new one is in sync. */
	leg_set_t replaces;
};

/* Returns the legs whose state the change sets. */
static inline leg_set_t leg_change_legs(const struct leg_change *change)
{
	return change->wanted && !change->moves_source ? leg_bit(change->leg) | change->others : 0;
}

/*
 * True if older releases can express the change: it sets the state of just leg 0 or leg 1, and neither
 * removes nor replaces a leg.
 */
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

const char *leg_state_name(enum leg_state state); /* "good", "building", "out" */
const char *leg_change_name(enum leg_state next); /* "becomes good", "joins", "goes out" */
/* Works like leg_change_name(), but can also return "is removed" or "becomes the source". */
const char *leg_change_text(const struct leg_change *change);

#endif
