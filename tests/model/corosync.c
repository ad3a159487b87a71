/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/model/corosync.h"

#include <stdlib.h>
#include <string.h>

#include "common/memory.h"

constexpr uint64_t US = 1000;
constexpr uint64_t MS = 1000 * US;

struct corosync_message {
	STAILQ_ENTRY(corosync_message) link;
	enum message_kind { MESSAGE_FRAME, MESSAGE_JOIN, MESSAGE_LEAVE } kind;
	unsigned sender;
	uint64_t daemon, view; /* of the sender */
	uint64_t id;
	node_mask_t missed_by;
	size_t size_bytes;
	uint8_t bytes[];
};

/* Makes room for one more item. The room doubles, so the count implies it. */
static void *grow(void *array, size_t count, size_t item_bytes)
{
	if (count & (count - 1))
		return array;
	array = reallocarray(array, count ? 2 * count : 1, item_bytes);
	if (!array)
		abort();
	return array;
}

/* --- time and chance --- */

static uint64_t between(const struct corosync *corosync, uint64_t low, uint64_t high)
{
	return low + (corosync->user.random ? random_below(corosync->user.random, high - low + 1) : 0);
}

static bool chance(const struct corosync *corosync, unsigned percent)
{
	return corosync->user.random && random_chance(corosync->user.random, percent);
}

static uint64_t latency_ns(const struct corosync *corosync, uint64_t typical_ns)
{
	return corosync->user.latency_ns ? corosync->user.latency_ns(corosync->user.context, typical_ns) : 0;
}

/* The step does not overtake the previous one of its channel, which was planned for `*channel_ns`. */
static void plan(struct corosync *corosync, struct corosync_step step, uint64_t delay_ns,
		 uint64_t *channel_ns)
{
	uint64_t now_ns = *corosync->user.now_ns;

	if (channel_ns && *channel_ns > now_ns + delay_ns)
		delay_ns = *channel_ns - now_ns;
	if (channel_ns)
		*channel_ns = now_ns + delay_ns;
	if (corosync->user.plan)
		corosync->user.plan(corosync->user.context, step, delay_ns);
}

/* --- delivery --- */

/* Quorum is reported on another connection, so sometimes the view arrives first. */
static void tell_view(struct corosync *corosync, unsigned node, uint64_t id, node_mask_t members)
{
	const struct corosync_node *self = &corosync->nodes[node];
	const struct corosync_user *user = &corosync->user;

	if (!self->connected)
		return;
	if (self->ring->quorate && chance(corosync, 20))
		user->view(user->context, node, (struct corosync_view){id, members, false});
	user->view(user->context, node, (struct corosync_view){id, members, self->ring->quorate});
}

static void deliver(struct corosync *corosync, unsigned node, size_t index, uint64_t id)
{
	struct corosync_node *self = &corosync->nodes[node];
	const struct corosync_message *message = self->ring->messages[index];
	const struct corosync_frame frame = {message->sender, id, message->bytes, message->size_bytes};

	switch (message->kind) {
	case MESSAGE_FRAME:
		if (self->connected && message->view == self->view)
			corosync->user.frame(corosync->user.context, node, frame);
		return;
	case MESSAGE_JOIN:
		self->group |= mask_of(message->sender);
		if (message->sender == node && message->daemon == self->daemon) {
			self->connected = true;
			self->joining = false;
		}
		break;
	case MESSAGE_LEAVE: self->group &= ~mask_of(message->sender); break;
	}
	self->view = message->id;
	tell_view(corosync, node, self->view, self->group);
}

static void drop_messages(struct corosync_ring *ring)
{
	while (ring->count > 0)
		free(ring->messages[--ring->count]);
}

/* A ring that works keeps its messages only until all its nodes have delivered them. */
static void drop_delivered(struct corosync *corosync, struct corosync_ring *ring)
{
	MASK_FOREACH (node, ring->nodes)
		if (ring->broken || corosync->nodes[node].delivered < ring->count)
			return;
	drop_messages(ring);
	MASK_FOREACH (node, ring->nodes)
		corosync->nodes[node].delivered = 0;
}

static void deliver_next(struct corosync *corosync, struct corosync_step step)
{
	struct corosync_node *self = &corosync->nodes[step.node];
	size_t index = self->delivered;

	if (!self->ring || self->ring->seq != step.epoch || (self->ring->broken && index >= self->received))
		return;
	self->delivered++;
	deliver(corosync, step.node, index, self->ring->messages[index]->id);
	drop_delivered(corosync, self->ring);
}

/* --- agreed order --- */

static void submit(struct corosync *corosync, unsigned node, struct corosync_message head,
		   const uint8_t *bytes)
{
	struct corosync_node *self = &corosync->nodes[node];
	struct corosync_message *message = memory_new(sizeof(*message) + head.size_bytes);
	uint64_t delay_ns = latency_ns(corosync, 150 * US);

	if (chance(corosync, 1))
		delay_ns += between(corosync, 0, corosync->user.stall_ns - 1);
	*message = head;
	message->sender = node;
	message->daemon = self->daemon;
	if (bytes)
		memcpy(message->bytes, bytes, head.size_bytes);
	STAILQ_INSERT_TAIL(&self->outbox, message, link);
	plan(corosync, (struct corosync_step){COROSYNC_ORDER, node, self->run}, delay_ns, &self->order_ns);
}

static node_mask_t reached_by(const struct corosync *corosync, unsigned node)
{
	node_mask_t nodes = 0;

	MASK_FOREACH (other, corosync->user.nodes)
		if (corosync->nodes[other].up && corosync->nodes[other].side == corosync->nodes[node].side)
			nodes |= mask_of(other);
	return nodes;
}

static void spread(struct corosync *corosync, struct corosync_ring *ring, struct corosync_message *message)
{
	size_t index = ring->count++;

	ring->messages = grow(ring->messages, index, sizeof(*ring->messages));
	ring->messages[index] = message;
	message->id = ++corosync->last_id;
	if (ring->broken && chance(corosync, 60))
		message->missed_by = ~reached_by(corosync, message->sender);
	MASK_FOREACH (node, ring->nodes & ~message->missed_by) {
		struct corosync_node *self = &corosync->nodes[node];
		bool is_resent = node != message->sender && chance(corosync, 3);
		uint64_t delay_ns = is_resent ? between(corosync, MS, 30 * MS) : 0;

		if (self->ring != ring)
			continue;
		self->received += self->received == index;
		plan(corosync, (struct corosync_step){COROSYNC_DELIVER, node, ring->seq},
		     delay_ns + latency_ns(corosync, 100 * US), &self->delivery_ns);
	}
}

static bool can_order(const struct corosync *corosync, const struct corosync_ring *ring,
		      const struct corosync_message *message)
{
	return ring && (!ring->broken ||
			(message->kind == MESSAGE_FRAME && *corosync->user.now_ns < ring->orders_until_ns));
}

static void order_next(struct corosync *corosync, struct corosync_step step)
{
	struct corosync_node *self = &corosync->nodes[step.node];
	struct corosync_message *message = STAILQ_FIRST(&self->outbox);

	if (step.epoch != self->run)
		return;
	if (!can_order(corosync, self->ring, message)) {
		corosync->waiting = grow(corosync->waiting, corosync->waiting_count, sizeof(step));
		corosync->waiting[corosync->waiting_count++] = step;
		return;
	}
	STAILQ_REMOVE_HEAD(&self->outbox, link);
	spread(corosync, self->ring, message);
}

/* --- daemons --- */

void corosync_send(struct corosync *corosync, unsigned node, uint64_t view, const uint8_t *bytes,
		   size_t size_bytes)
{
	if (corosync->nodes[node].connected)
		submit(corosync, node,
		       (struct corosync_message){.kind = MESSAGE_FRAME,
						 .view = view,
						 .size_bytes = size_bytes},
		       bytes);
}

void corosync_join(struct corosync *corosync, unsigned node)
{
	struct corosync_node *self = &corosync->nodes[node];

	self->has_daemon = true;
	if (!self->ring || self->connected || self->joining)
		return;
	self->joining = true;
	submit(corosync, node, (struct corosync_message){.kind = MESSAGE_JOIN}, nullptr);
}

/* The frames of a daemon that has ended still go out. */
void corosync_leave(struct corosync *corosync, unsigned node)
{
	struct corosync_node *self = &corosync->nodes[node];
	bool has_joined = self->connected || self->joining;

	self->has_daemon = self->connected = self->joining = false;
	self->daemon++;
	if (has_joined)
		submit(corosync, node, (struct corosync_message){.kind = MESSAGE_LEAVE}, nullptr);
}

/* --- rings --- */

static bool ring_fits(const struct corosync *corosync, const struct corosync_ring *ring)
{
	MASK_FOREACH (node, ring->nodes)
		if (reached_by(corosync, node) != ring->nodes ||
		    corosync->nodes[node].expected_votes != ring->expected_votes)
			return false;
	return true;
}

/* If a ring stops at once, each node has received a random part of what is under way. */
static void ring_break(struct corosync *corosync, struct corosync_ring *ring, uint64_t moment_ns)
{
	ring->broken = true;
	ring->orders_until_ns = *corosync->user.now_ns + moment_ns;
	MASK_FOREACH (node, corosync->user.nodes) {
		struct corosync_node *self = &corosync->nodes[node];
		size_t received = between(corosync, self->ring == ring ? self->delivered : 0, ring->count);

		if (self->ring == ring)
			self->received = moment_ns ? ring->count : received;
	}
}

void corosync_break_rings(struct corosync *corosync, uint64_t moment_ns)
{
	struct corosync_ring *ring;

	TAILQ_FOREACH (ring, &corosync->rings, link)
		if (!ring->broken && !ring_fits(corosync, ring))
			ring_break(corosync, ring, moment_ns);
}

void corosync_lose_token(struct corosync *corosync)
{
	struct corosync_ring *ring;

	TAILQ_FOREACH (ring, &corosync->rings, link)
		ring_break(corosync, ring, 0);
}

/* The members of `nodes` that are in the same ring as this one. */
static node_mask_t together_with(const struct corosync *corosync, unsigned node, node_mask_t nodes)
{
	node_mask_t together = mask_of(node);

	MASK_FOREACH (other, nodes)
		if (corosync->nodes[node].ring && corosync->nodes[other].ring == corosync->nodes[node].ring)
			together |= mask_of(other);
	return together;
}

/* Virtual synchrony: the nodes that stay together deliver the rest of their old ring. */
static void ring_flush(struct corosync *corosync, const struct corosync_ring *ring, node_mask_t together)
{
	uint64_t *ids = memory_new((ring->count + 1) * sizeof(*ids)); /* 0: the message is lost */
	size_t known = 0;
	bool has_gap = false;

	MASK_FOREACH (node, together)
		if (corosync->nodes[node].delivered > known)
			known = corosync->nodes[node].delivered;
	for (size_t i = 0; i < ring->count; i++) {
		const struct corosync_message *message = ring->messages[i];

		has_gap = has_gap ||
			  (i >= known && (!(together & ~message->missed_by) || chance(corosync, 40)));
		if (!has_gap)
			ids[i] = message->id;
		else if (together & mask_of(message->sender))
			ids[i] = ++corosync->last_id;
	}
	MASK_FOREACH (node, together)
		for (size_t i = corosync->nodes[node].delivered; i < ring->count; i++)
			if (ids[i])
				deliver(corosync, node, i, ids[i]);
	free(ids);
}

static bool has_quorum(const struct corosync *corosync, const struct corosync_ring *ring, unsigned votes)
{
	bool seen_all = false;

	MASK_FOREACH (node, ring->nodes)
		seen_all |= corosync->nodes[node].seen_all;
	return 2 * votes > ring->expected_votes ||
	       (corosync->two_node && ring->expected_votes == 2 && seen_all);
}

static struct corosync_ring *ring_new(struct corosync *corosync, node_mask_t nodes)
{
	struct corosync_ring *ring = memory_new(sizeof(*ring));

	ring->seq = ++corosync->last_seq;
	ring->nodes = nodes;
	ring->expected_votes = corosync->nodes[mask_first(nodes)].expected_votes;
	MASK_FOREACH (node, nodes) {
		corosync->nodes[node].seen_all |= mask_count(nodes) == ring->expected_votes;
		ring->daemons |= corosync->nodes[node].group & mask_of(node);
	}
	ring->quorate = has_quorum(corosync, ring, mask_count(nodes));
	TAILQ_INSERT_TAIL(&corosync->rings, ring, link);
	return ring;
}

/* A daemon first sees a view without the nodes that were away, even if they are back: they have missed frames. */
static void ring_enter(struct corosync *corosync, struct corosync_ring *ring, unsigned node,
		       node_mask_t together)
{
	struct corosync_node *self = &corosync->nodes[node];
	node_mask_t stayed = self->group & together;

	self->ring = ring;
	self->delivered = self->delivery_ns = 0;
	if (stayed != self->group && stayed != ring->daemons)
		tell_view(corosync, node, ring->seq << 32 | UINT32_C(1) << 31 | node, stayed);
	if (stayed != self->group || self->group != ring->daemons)
		self->view = ring->seq << 32;
	self->group = ring->daemons;
	tell_view(corosync, node, self->view, self->group);
	if (self->has_daemon)
		corosync_join(corosync, node);
}

static void ring_form(struct corosync *corosync, node_mask_t nodes)
{
	node_mask_t together[COROSYNC_NODES], before = 0;
	struct corosync_ring *ring;

	MASK_FOREACH (node, nodes) {
		const struct corosync_ring *old = corosync->nodes[node].ring;

		together[node] = together_with(corosync, node, nodes);
		if (old && node == mask_first(together[node])) {
			before |= old->nodes;
			ring_flush(corosync, old, together[node]);
		}
	}
	ring = ring_new(corosync, nodes);
	MASK_FOREACH (node, nodes)
		ring_enter(corosync, ring, node, together[node]);
	if (corosync->user.ring_formed)
		corosync->user.ring_formed(corosync->user.context, ring, before & ~nodes);
}

static void free_unused_rings(struct corosync *corosync)
{
	for (struct corosync_ring *ring = TAILQ_FIRST(&corosync->rings), *next; ring; ring = next) {
		bool is_used = false;

		next = TAILQ_NEXT(ring, link);
		MASK_FOREACH (node, ring->nodes)
			is_used |= corosync->nodes[node].ring == ring;
		if (is_used)
			continue;
		TAILQ_REMOVE(&corosync->rings, ring, link);
		drop_messages(ring);
		free(ring->messages);
		free(ring);
	}
}

static void reform_now(struct corosync *corosync)
{
	corosync->reforming = false;
	MASK_FOREACH (node, corosync->user.nodes) {
		const struct corosync_node *self = &corosync->nodes[node];
		node_mask_t nodes = reached_by(corosync, node);

		if (self->up && node == mask_first(nodes) &&
		    (!self->ring || self->ring->broken || self->ring->nodes != nodes))
			ring_form(corosync, nodes);
	}
	free_unused_rings(corosync);
	for (size_t i = 0; i < corosync->waiting_count; i++)
		if (corosync->waiting[i].epoch == corosync->nodes[corosync->waiting[i].node].run)
			plan(corosync, corosync->waiting[i], 0, nullptr);
	corosync->waiting_count = 0;
}

void corosync_reform(struct corosync *corosync, uint64_t delay_ns)
{
	if (!corosync->reforming)
		plan(corosync, (struct corosync_step){.kind = COROSYNC_REFORM}, delay_ns, nullptr);
	corosync->reforming = true;
}

/* --- corosync itself --- */

void corosync_start(struct corosync *corosync, unsigned node)
{
	corosync->nodes[node].up = true;
}

/* What it has not sent yet is lost. */
void corosync_stop(struct corosync *corosync, unsigned node)
{
	struct corosync_node *self = &corosync->nodes[node];

	for (struct corosync_message *message; (message = STAILQ_FIRST(&self->outbox));) {
		STAILQ_REMOVE_HEAD(&self->outbox, link);
		free(message);
	}
	self->up = self->seen_all = self->connected = self->joining = false;
	self->ring = nullptr;
	self->group = self->order_ns = 0;
	self->run++;
	if (self->has_daemon)
		corosync->user.view(corosync->user.context, node, (struct corosync_view){});
}

void corosync_die(struct corosync *corosync, unsigned node)
{
	corosync->nodes[node].has_daemon = false;
	corosync_stop(corosync, node);
}

void corosync_init(struct corosync *corosync, const struct corosync_user *user)
{
	*corosync = (struct corosync){.user = *user};
	TAILQ_INIT(&corosync->rings);
	for (unsigned node = 0; node < COROSYNC_NODES; node++)
		STAILQ_INIT(&corosync->nodes[node].outbox);
}

void corosync_fini(struct corosync *corosync)
{
	MASK_FOREACH (node, corosync->user.nodes)
		corosync_die(corosync, node);
	free_unused_rings(corosync);
	free(corosync->waiting);
}

void corosync_run(struct corosync *corosync, struct corosync_step step)
{
	switch (step.kind) {
	case COROSYNC_ORDER: order_next(corosync, step); break;
	case COROSYNC_DELIVER: deliver_next(corosync, step); break;
	case COROSYNC_REFORM: reform_now(corosync); break;
	}
}

void corosync_settle(struct corosync *corosync)
{
	if (corosync->reforming)
		reform_now(corosync);
	MASK_FOREACH (node, corosync->user.nodes) {
		const struct corosync_node *self = &corosync->nodes[node];

		while (!STAILQ_EMPTY(&self->outbox) &&
		       can_order(corosync, self->ring, STAILQ_FIRST(&self->outbox)))
			order_next(corosync, (struct corosync_step){COROSYNC_ORDER, node, self->run});
	}
	MASK_FOREACH (node, corosync->user.nodes) {
		const struct corosync_node *self = &corosync->nodes[node];

		while (self->ring && !self->ring->broken && self->delivered < self->ring->count)
			deliver_next(corosync,
				     (struct corosync_step){COROSYNC_DELIVER, node, self->ring->seq});
	}
}

/* --- queries --- */

bool corosync_can_lose(const struct corosync *corosync, unsigned node, unsigned count)
{
	const struct corosync_ring *ring = corosync->nodes[node].ring;

	return ring && ring->quorate && has_quorum(corosync, ring, mask_count(ring->nodes) - count);
}

bool corosync_is_current(const struct corosync *corosync, unsigned node)
{
	const struct corosync_node *self = &corosync->nodes[node];

	MASK_FOREACH (number, corosync->user.nodes) {
		const struct corosync_node *other = &corosync->nodes[number];

		if (!STAILQ_EMPTY(&other->outbox) || (other->up && other->has_daemon && !other->ring))
			return false;
	}
	return self->connected && !self->ring->broken && self->delivered == self->ring->count;
}
