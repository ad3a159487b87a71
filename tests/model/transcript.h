/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The transcript of a test program: the effects and deadlines of its cores, and samples of their status. With
 * TRANSCRIPT=digests in the environment, the program prints a count and a hash for each topic when it exits.
 * With TRANSCRIPT=lines, it prints each entry. Otherwise these functions do nothing. See tests/sim/README.
 */
#ifndef TESTS_MODEL_TRANSCRIPT_H
#define TESTS_MODEL_TRANSCRIPT_H

#include "daemon/core/external/external.h"
#include "daemon/core/managed/core.h"

void transcribe_managed_step(const struct core *core, node_id_t node, uint64_t now_ns,
			     const struct effects *effects);

/* The external core hands over its effects during the step. */
void transcribe_effect(const struct effect *effect);
void transcribe_external_step(const struct external *external, node_id_t node, uint64_t now_ns);

#endif
