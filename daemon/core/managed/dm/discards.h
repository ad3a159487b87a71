/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps a discard that has missed a leg from leaving a difference (hazard B15). The kernel neither marks a
 * discard nor reports its failure. Its statistics show that there was one, but not where, so a leg that
 * may have missed it is resynced in full.
 *
 * Example: a disk dies, and a discard reaches only the other one. A heartbeat fails 2 s later. The daemon
 * then sets all resync bits, so `re-add` copies every region.
 */
#ifndef DAEMON_CORE_MANAGED_DM_DISCARDS_H
#define DAEMON_CORE_MANAGED_DM_DISCARDS_H

#include "daemon/core/managed/metadata/context.h"

struct discards {
	uint32_t counter;
	bool has_counter, are_new;
	uint64_t recent_until_ns; /* an error until then may have met the last discard */
	bool were_judged;	  /* by this daemon, at least once */
};

/* `counter` is the result of a discards_fn. */
void discards_take_counter(struct discards *discards, uint32_t counter);
void discards_advance(struct discards *discards, const struct context *context);

#endif
