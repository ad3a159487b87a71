/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Faults of a node's setup, which last until an owner mends them. Only stories have them. */
#ifndef TESTS_SIM_SETUP_FAULTS_H
#define TESTS_SIM_SETUP_FAULTS_H

#include "tests/sim/sim.h"

/* VERB NODE ARGUMENT. Returns false for another verb. */
bool setup_faults_run(struct sim *sim, const char *verb, unsigned node, unsigned argument);

/* Changes what a search of the node reports about the disk. */
void setup_faults_describe(const struct sim *sim, unsigned node, struct found_disk *found);

/* Call before the node's core gets the event. */
void setup_faults_inspect(struct sim *sim, unsigned node, const struct event *event);

#endif
