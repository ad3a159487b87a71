/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The legs of a managed mirror: their states, and a change of state. The values are stored on disk and sent to other nodes. */
#ifndef PROTOCOL_LEG_H
#define PROTOCOL_LEG_H

#include <stdbool.h>

#include "common/uuid.h"

#define LEGS	 2
#define LEGS_MAX 4 /* that the disk format has room for */

/* One bit for each leg. */
typedef unsigned leg_set_t;

#define ALL_LEGS ((leg_set_t)((1u << LEGS) - 1))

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
	struct uuid disk; /* the disk that the leg has after the change */
};

static inline bool leg_change_is_failure(const struct leg_change *change)
{
	return change->wanted && change->state == LEG_OUT;
}

const char *leg_state_name(enum leg_state state); /* "good", "building", "out" */
const char *leg_change_name(enum leg_state next); /* "becomes good", "joins", "goes out" */

#endif
