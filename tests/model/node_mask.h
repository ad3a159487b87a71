/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sets of simulated nodes. Unlike in node_set_t, node N is bit N: the seeds draw their sets in that form. */
#ifndef TESTS_MODEL_NODE_MASK_H
#define TESTS_MODEL_NODE_MASK_H

#include <stdint.h>

typedef uint64_t node_mask_t;

#define EVERY_NODE UINT64_MAX

static inline node_mask_t mask_of(unsigned node)
{
	return UINT64_C(1) << node;
}

static inline unsigned mask_count(node_mask_t mask)
{
	return (unsigned)__builtin_popcountll(mask);
}

static inline unsigned mask_first(node_mask_t mask)
{
	return (unsigned)__builtin_ctzll(mask);
}

#define MASK_FOREACH(node, mask)                                                                             \
	for (node_mask_t node##_rest = (mask); node##_rest != 0; node##_rest = 0)                            \
		for (unsigned(node);                                                                         \
		     node##_rest != 0 && ((node) = (unsigned)__builtin_ctzll(node##_rest), 1);               \
		     node##_rest &= node##_rest - 1)

#endif
