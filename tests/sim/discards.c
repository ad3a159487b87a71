/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The kernel's count of discards, which the daemon reads (hazard B15). Users discard all the time here, so with it nearly every disk
 * error causes a full resync. That would hide the faults of partial ones, so only some seeds show the count.
 */
#include "tests/sim/sim.h"

#define SEEDS_APART 8

/* A discards_fn gets no context. */
static const struct sim *asked_sim;
static const struct sim_node *asked_node;

static uint32_t read_counter(const struct uuid *id)
{
	for (unsigned mirror = 0; mirror < asked_sim->mirror_count; mirror++)
		if (uuid_equal(&asked_sim->mirrors[mirror].label.mirror, id))
			return asked_node->devices[mirror].discards;
	return 0;
}

void discards_show(const struct sim *sim, const struct sim_node *node, const struct event *next)
{
	if (sim->options.seed % SEEDS_APART != 0)
		return;
	asked_sim = sim;
	asked_node = node;
	core_count_discards(node->core, next, read_counter);
}
