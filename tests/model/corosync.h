/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Corosync as the daemon's CPG port presents it: rings, quorum, views, and frames in agreed order.
 *
 * A ring orders the messages of its nodes, and each node delivers them at its own pace. A ring that breaks may order frames for
 * another moment. These reach the sender's side of the network, and each other side only up to the first that it misses.
 *
 * When the next ring forms, nodes that stay together first deliver the same messages of the old one (virtual synchrony). A message
 * that has reached none of them is lost for them, even if its sender has delivered it elsewhere. Beyond that gap they deliver only
 * their own. A message that has no place in the order yet gets one in the new ring, but a frame is delivered only in the view in
 * which it was sent.
 *
 * The user of the model supplies time and random numbers, and takes the views and frames to its daemons.
 */
#ifndef TESTS_MODEL_COROSYNC_H
#define TESTS_MODEL_COROSYNC_H

#include <stddef.h>
#include <sys/queue.h>

#include "tests/model/node_mask.h"
#include "tests/model/random.h"

constexpr unsigned COROSYNC_NODES = 33; /* the user numbers them, from 0 or from 1 */

/* What the model does later, in corosync_run(). */
struct corosync_step {
	enum corosync_step_kind { COROSYNC_ORDER, COROSYNC_DELIVER, COROSYNC_REFORM } kind;
	unsigned node;
	uint64_t epoch; /* the node's run of corosync, or its ring; the step is void in another one */
};

struct corosync_view {
	uint64_t id;	     /* changes with the members, at the same place of the order on all of them */
	node_mask_t members; /* none: corosync has stopped */
	bool quorate;
};

struct corosync_frame {
	unsigned sender;
	uint64_t id; /* equal on the nodes that have delivered the same frames up to this one */
	const uint8_t *bytes;
	size_t size_bytes;
};

struct corosync_ring {
	TAILQ_ENTRY(corosync_ring) link;
	uint64_t seq;
	node_mask_t nodes, daemons; /* the latter as it has formed */
	unsigned expected_votes;
	bool quorate, broken;
	uint64_t orders_until_ns; /* although it is broken */
	struct corosync_message **messages;
	size_t count;
};

struct corosync_node {
	/* Set by the user, and effective with the next corosync_break_rings() or new ring. */
	unsigned side; /* of the network: nodes reach those with the same value */
	unsigned expected_votes;

	bool up, seen_all;
	bool has_daemon, joining, connected; /* the last: the daemon has joined the group */
	struct corosync_ring *ring;	     /* NULL: none has formed since the start */
	node_mask_t group;		     /* the nodes with a daemon, at this node's place in the order */
	uint64_t view;

	uint64_t run, daemon; /* change when corosync stops, and when the daemon ends */
	STAILQ_HEAD(, corosync_message) outbox;
	size_t delivered, received;	/* messages of the ring; the latter counts once it is broken */
	uint64_t order_ns, delivery_ns; /* of its last steps, which must not overtake each other */
};

struct corosync_user {
	void *context;
	node_mask_t nodes;
	const uint64_t *now_ns;
	struct random *random; /* NULL: nothing is delayed or lost by chance */
	uint64_t stall_ns;     /* the longest extra wait of a message for its place in the order */
	/* Without these two, steps take no time, and wait for corosync_settle(). */
	uint64_t (*latency_ns)(void *context, uint64_t typical_ns);
	void (*plan)(void *context, struct corosync_step step, uint64_t delay_ns);
	/* Of the model, these two may call only corosync_send(). */
	void (*view)(void *context, unsigned node, struct corosync_view view);
	void (*frame)(void *context, unsigned node, struct corosync_frame frame);
	/* Optional. `lost` has the nodes of the previous rings that the new one lacks. */
	void (*ring_formed)(void *context, const struct corosync_ring *ring, node_mask_t lost);
};

struct corosync {
	struct corosync_user user;
	bool two_node;	/* set by the user; it implies wait_for_all */
	bool reforming; /* a COROSYNC_REFORM is planned */
	struct corosync_node nodes[COROSYNC_NODES];
	TAILQ_HEAD(, corosync_ring) rings;
	uint64_t last_seq, last_id;
	struct corosync_step *waiting; /* for a ring that can order a message */
	size_t waiting_count;
};

void corosync_init(struct corosync *corosync, const struct corosync_user *user);
void corosync_fini(struct corosync *corosync);
void corosync_run(struct corosync *corosync, struct corosync_step step);
/* Forms the rings that are due, and then orders and delivers what has been sent so far. */
void corosync_settle(struct corosync *corosync);

/* These change the network, like an assignment to `side` or `expected_votes`. The rings follow with the two calls below. */
void corosync_start(struct corosync *corosync, unsigned node);
void corosync_stop(struct corosync *corosync, unsigned node);
void corosync_die(struct corosync *corosync, unsigned node); /* with its daemon */

/* Breaks the rings that no longer fit the network. They order frames for another `moment_ns`. */
void corosync_break_rings(struct corosync *corosync, uint64_t moment_ns);
/* Breaks all rings. If they form again as they were, the daemons get the same views again. */
void corosync_lose_token(struct corosync *corosync);
/* New rings form after that time, unless they are due already. */
void corosync_reform(struct corosync *corosync, uint64_t delay_ns);

/* A daemon starts or ends. In between it joins the group again after each restart of corosync. */
void corosync_join(struct corosync *corosync, unsigned node);
void corosync_leave(struct corosync *corosync, unsigned node);
/* `view` is the last one that the sending core has seen. */
void corosync_send(struct corosync *corosync, unsigned node, uint64_t view, const uint8_t *bytes,
		   size_t size_bytes);

/* Whether the node's ring would keep its quorum without so many of its members. */
bool corosync_can_lose(const struct corosync *corosync, unsigned node, unsigned count);
/* Whether the node's daemon has been told of all that has happened in the cluster. */
bool corosync_is_current(const struct corosync *corosync, unsigned node);

static inline bool corosync_is_quorate(const struct corosync_node *node)
{
	return node->ring && node->ring->quorate;
}

static inline bool corosync_ring_has(const struct corosync_node *node, unsigned other)
{
	return node->ring && (node->ring->nodes & mask_of(other));
}

#endif
