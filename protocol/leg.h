/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The legs of a managed mirror: their states, and a change of state. The values are stored on disk and sent to other nodes. */
#ifndef PROTOCOL_LEG_H
#define PROTOCOL_LEG_H

#include <stdbool.h>

#include "common/uuid.h"

#define LEGS 2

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

const char *leg_state_name(enum leg_state state); /* "good", "building", "out" */
const char *leg_change_name(enum leg_state next); /* "becomes good", "joins", "goes out" */

#endif
