/* SPDX-License-Identifier: GPL-2.0-or-later */
/* --changes: administrators change the nodes of the cluster, and show its disks to another one. README describes the kinds. */
#ifndef TESTS_SIM_CHANGES_H
#define TESTS_SIM_CHANGES_H

#include "tests/sim/sim.h"

#define CHANGE_KINDS  11
#define ALL_CHANGES   ((1U << CHANGE_KINDS) - 1)
#define CHANGE_SPARES 2 /* machines, and node IDs */

extern const char *const CHANGE_NAMES[CHANGE_KINDS];

void changes_start(struct sim *sim);
void changes_event(struct sim *sim);

/* machine_verbs.c: the same for stories. Returns false for another verb. */
bool machine_verbs_run(struct sim *sim, const char *verb, unsigned number, unsigned argument);

#endif
