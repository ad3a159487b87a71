/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The parts of a mirror that stay out of the write shortcut, because a resync is there or comes there next. */
#ifndef DAEMON_CORE_MANAGED_DM_AVOIDANCE_H
#define DAEMON_CORE_MANAGED_DM_AVOIDANCE_H

#include "daemon/core/managed/intent/yield.h"

#define AVOIDANCE_ZONES 16 /* equal parts of the mirror */

struct avoidance {
	const struct context *context;
	const struct yield *yield;

	uint64_t until_ns[AVOIDANCE_ZONES];
};

/* Take note of the current yield requests. */
void avoidance_update(struct avoidance *avoidance);

bool avoidance_contains(const struct avoidance *avoidance, region_t region);

/* The route must change. */
bool avoidance_meets(const struct avoidance *avoidance, const struct region_set *route);

void avoidance_remove_from(const struct avoidance *avoidance, struct region_set *route);

#endif
