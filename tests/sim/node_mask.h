/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sets of simulated nodes. Unlike in node_set_t, node N is bit N: the seeds draw their sets in that form. */
#ifndef TESTS_SIM_NODE_MASK_H
#define TESTS_SIM_NODE_MASK_H

#include <stdint.h>

typedef uint64_t node_mask_t;

#define EVERY_NODE UINT64_MAX

static inline node_mask_t mask_of(unsigned node)
{
	return UINT64_C(1) << node;
}

#endif
