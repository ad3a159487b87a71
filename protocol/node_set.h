/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sets of the nodes that can have a slot. Node N is bit N - 1, also on the disks. */
#ifndef PROTOCOL_NODE_SET_H
#define PROTOCOL_NODE_SET_H

#include "common/bit_count.h"
#include "common/types.h"

typedef uint32_t node_set_t;

#define NODE_SET_BITS 32
#define ALL_NODES     UINT32_MAX

/*
 * Returns the set with only this node. It is empty for NODE_NONE, and for IDs above 32, which corosync
 * allows.
 */
static inline node_set_t node_bit(node_id_t node)
{
	return (node_set_t)(node - 1 < NODE_SET_BITS) << (node - 1) % NODE_SET_BITS;
}

static inline node_set_t node_set_up_to(node_id_t last)
{
	return last < NODE_SET_BITS ? (UINT32_C(1) << last) - 1 : ALL_NODES;
}

static inline bool node_set_has(node_set_t nodes, node_id_t node)
{
	return (nodes & node_bit(node)) != 0;
}

static inline void node_set_put(node_set_t *nodes, node_id_t node, bool is_in)
{
	*nodes = is_in ? *nodes | node_bit(node) : *nodes & ~node_bit(node);
}

/* The lowest and the highest node; NODE_NONE for an empty set. */
static inline node_id_t node_set_first(node_set_t nodes)
{
	return nodes == 0 ? NODE_NONE : (node_id_t)__builtin_ctz(nodes) + 1;
}

static inline node_id_t node_set_last(node_set_t nodes)
{
	return nodes == 0 ? NODE_NONE : NODE_SET_BITS - (node_id_t)__builtin_clz(nodes);
}

static inline unsigned node_set_count(node_set_t nodes)
{
	return bit_count(nodes);
}

/*
 * Loops over the set `nodes` in ascending order, and declares the variable `node`. `nodes` is evaluated once.
 */
#define NODE_FOREACH(node, nodes)                                                                            \
	for (node_id_t node##_rest = (nodes), (node) = node_set_first(node##_rest); node##_rest != 0;        \
	     node##_rest &= node##_rest - 1, (node) = node_set_first(node##_rest))

#endif
