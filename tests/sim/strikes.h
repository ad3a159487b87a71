/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The faults of the search: each kind on each node and disk. Unlike those of a seed, they draw nothing. */
#ifndef TESTS_SIM_STRIKES_H
#define TESTS_SIM_STRIKES_H

#include "tests/sim/search.h"
#include "tests/sim/sim.h"

#define STRIKE_NODES 3

void strikes_list(struct search_space *space); /* fills in its strikes */
/* The next rollback restores the legs to their present state. */
void strikes_take_snapshots(struct sim *sim);
bool strikes_can_inject(struct sim *sim, unsigned strike);
/* Also widens the scope of the run, as far as this fault needs. Returns for how long the fault is to be held, at least. */
uint64_t strikes_inject(struct sim *sim, unsigned strike);
void strikes_step(struct sim *sim); /* ends those that pass by themselves */
void strikes_end(struct sim *sim);

#endif
