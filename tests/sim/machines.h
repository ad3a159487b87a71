/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which machine is which node of which cluster. The simulator knows a machine by its number, which never changes. The daemons and
 * the disks know it by its node ID and machine ID. Number 0 stands for no machine, and is never up.
 */
#ifndef TESTS_SIM_MACHINES_H
#define TESTS_SIM_MACHINES_H

#include "tests/sim/sim.h"

#define BOOTS_MAX 100000 /* a boot ID is the machine's number times this, plus a count */

void machines_setup(struct sim *sim, unsigned spares); /* adds these to sim->node_count */

/* The machine that has this ID in the cluster of `asker`. */
unsigned machines_owner(const struct sim *sim, unsigned asker, node_id_t id);
unsigned machines_running(const struct sim *sim, uint64_t boot);
node_mask_t machines_of(const struct sim *sim, enum sim_cluster cluster);
bool machines_is_listed(const struct sim *sim, unsigned asker, node_id_t id);
unsigned machines_listed_count(const struct sim *sim, unsigned asker);
/* That boot was another machine's, or had another identity. False for the hash of an unreadable header. */
bool machines_is_foreign_boot(const struct sim *sim, unsigned owner, uint64_t boot);
/* No ring has it any more, so it can get another identity. */
bool machines_is_forgotten(const struct sim *sim, unsigned number);
struct input *machines_node_list(const struct sim *sim, unsigned asker);

/* These need a machine that is off. */
void machines_install(struct sim *sim, unsigned number); /* a new machine ID, and no records */
void machines_clone(struct sim *sim, unsigned number, unsigned original);
void machines_enlist(struct sim *sim, unsigned number, enum sim_cluster cluster, node_id_t id);
void machines_retire(struct sim *sim, unsigned number);

/* It keeps running, and its ID stays listed. Fencing reports success without reaching it. */
void machines_cut_off(struct sim *sim, unsigned number);
void machines_reconnect(struct sim *sim, unsigned number);

#endif
