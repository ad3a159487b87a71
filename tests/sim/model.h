/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The fault model of protocol/GUARANTEES. Every injector asks here first, and skips a fault that would leave the scope of the run.
 * An admitted fault is recorded. An unrestricted run admits all, and draws no random number here.
 */
#ifndef TESTS_SIM_MODEL_H
#define TESTS_SIM_MODEL_H

#include "tests/sim/sim.h"

/* `disk` may be NULL. */
bool model_admits_stop(struct sim *sim, const char *kind, node_mask_t nodes, const struct sim_disk *disk);
/* FAULT_MISTAKE stands for a false death or a duplicate machine. `node` may be 0. */
bool model_admits_lie(struct sim *sim, enum fault_kind kind, unsigned node, const struct sim_disk *disk);
/* The same, but a refusal holds other faults back for a while, so that a later attempt can succeed. */
bool model_awaits_lie(struct sim *sim, enum fault_kind kind, unsigned node, const struct sim_disk *disk);
/* An admitted `cache` strikes only at the next flush, and must still be lone then. */
bool model_admits_cache_loss(struct sim *sim, const struct sim_disk *disk);
bool model_admits_leg_command(const struct sim *sim);
/* One request in a thousand takes seconds, and so does an armed one. Beside an open lie that would be a further fault. */
bool model_admits_stray_delay(const struct sim *sim);

/* These queries ignore the scope. */
bool model_is_lone(struct sim *sim, const struct sim_disk *disk); /* a lie that would strike now */
bool model_is_at_rest(struct sim *sim, unsigned mirror); /* no resync or leg change runs, or is due */
bool model_has_open_lie(const struct sim *sim);

bool model_is_restricted(const struct sim *sim);
enum fault_kind model_awaited_lie(const struct sim *sim); /* FAULT_KINDS: none */
bool model_is_marking_time(const struct sim *sim);	  /* the awaited lie cannot strike within a second */
void model_look(struct sim *sim);

#endif
