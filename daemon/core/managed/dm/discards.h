/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps a discard that has missed a leg from leaving a difference (hazard B15). The kernel neither marks a
 * discard nor reports its failure. Its statistics show that there was one, but not where, so a discard counts
 * as a write to all regions.
 *
 * Example: a disk dies, and a discard reaches only the other one. A heartbeat fails 2 s later. All regions
 * were recently written then, so `re-add` copies them all.
 */
#ifndef DAEMON_CORE_MANAGED_DM_DISCARDS_H
#define DAEMON_CORE_MANAGED_DM_DISCARDS_H

#include "daemon/core/managed/metadata/context.h"

struct discards {
	uint32_t counter;
	bool has_counter, are_new;
	bool were_judged; /* by this daemon, at least once */
};

/* `counter` is the result of a discards_fn. */
void discards_take_counter(struct discards *discards, uint32_t counter);
void discards_advance(struct discards *discards, const struct context *context);

#endif
