/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The record of the errors and commands that have reached the nodes, and check 15: a leg fails only for such a cause. */
#ifndef TESTS_SIM_CAUSES_H
#define TESTS_SIM_CAUSES_H

#include "tests/sim/sim.h"

struct record;

void causes_note_error(struct sim *sim, struct sim_disk *disk, unsigned node);
void causes_note_input(struct sim *sim, unsigned node, const struct input *input);
void causes_note_record(struct sim *sim, unsigned node, const struct record *record); /* that it sends */

/* Settles the causes that can have no further effect. */
void causes_look(struct sim *sim, unsigned mirror);
void causes_judge(struct sim *sim, unsigned mirror);

/* A write or flush of the node has failed on the disk, and its daemon still counts that. */
bool causes_has_fresh_flush_error(const struct sim *sim, const struct sim_disk *disk, unsigned node);

/* At that time or later, the node has had a reason not to use the disk. */
bool causes_has_failed_for(const struct sim_disk *disk, unsigned node, uint64_t since_ns);
bool causes_any_blame(struct sim *sim); /* of a member */
bool causes_may_fail_leg(const struct sim_disk *disk);

#endif
