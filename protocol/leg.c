/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/leg.h"

const char *leg_state_name(enum leg_state state)
{
	static const char *const names[LEG_STATES_END] = {
	    [LEG_GOOD] = "good",
	    [LEG_BUILDING] = "building",
	    [LEG_OUT] = "out",
	};

	return state < LEG_STATES_END ? names[state] : "unknown";
}

const char *leg_change_name(enum leg_state next)
{
	static const char *const names[LEG_STATES_END] = {
	    [LEG_GOOD] = "becomes good",
	    [LEG_BUILDING] = "joins",
	    [LEG_OUT] = "goes out",
	};

	return next < LEG_STATES_END ? names[next] : "changes";
}

const char *leg_change_text(const struct leg_change *change)
{
	if (change->moves_source)
		return "becomes the source";
	return change->removes ? "is removed" : leg_change_name(change->state);
}
