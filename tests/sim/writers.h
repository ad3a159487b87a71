/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks 17 to 19, by the simulator's own record of which machine writes heartbeats. They apply to runs with spare machines. */
#ifndef TESTS_SIM_WRITERS_H
#define TESTS_SIM_WRITERS_H

#include "tests/sim/sim.h"

void writers_note_activation(struct sim *sim, unsigned number, unsigned mirror);
void writers_write_begins(struct sim *sim, const struct disk_io *io, struct sim_disk *disk);
void writers_block_landed(struct sim *sim, unsigned number, const struct sim_disk *disk, const uint8_t *block,
			  uint64_t offset_bytes);
/* The fence program of `judge` is about to power off `target` because of that boot. */
void writers_check_fencing(struct sim *sim, unsigned judge, unsigned target, uint64_t boot);
void writers_step(struct sim *sim);

/* A running machine outside the cluster of `asker` uses a mirror with this ID; NODE_NONE stands for any ID. */
bool writers_has_stranger(const struct sim *sim, unsigned asker, node_id_t id);
/* Another machine has written a heartbeat with its node ID since it has booted. */
bool writers_has_twin(const struct sim *sim, unsigned asker);
/* A slot is in use and not recovered, and its ID now belongs to another machine or to none. */
bool writers_has_orphan(struct sim *sim, unsigned asker, unsigned mirror);

#endif
