/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * corosync as the daemon sees it, and fencing.
 *
 * A ring orders the messages of its nodes; each node delivers them at its own pace. When the ring breaks, nodes that stay
 * together deliver the same messages first (virtual synchrony). What was ordered and reached none of them is lost for
 * them, also when its sender, in another part, has seen it delivered. A message that has no place in the order yet gets
 * one in the next ring.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "protocol/cluster/frame.h"
#include "tests/sim/machines.h"
#include "tests/sim/script.h"
#include "tests/sim/sim.h"
#include "tests/sim/writers.h"

/* --- to the daemon --- */

static bool daemon_listens(const struct sim *sim, unsigned node)
{
	const struct sim_node *self = &sim->nodes[node];

	return self->core && self->connected && (self->group & mask_of(node));
}

/* A view that has the members of the one before only tells of quorum. */
static void post_view(struct sim *sim, unsigned node, uint64_t view, node_mask_t members, bool quorate)
{
	struct input *input = host_input(EVENT_VIEW, 0, SIM_NODES * sizeof(node_id_t));
	node_id_t *list = (node_id_t *)input->more;
	node_set_t ids = 0;

	input->view = view;
	input->event.view.members = list;
	input->event.view.quorate = quorate;
	MASK_FOREACH (member, members)
		ids |= node_bit(sim->nodes[member].node_id);
	NODE_FOREACH (id, ids)
		list[input->event.view.count++] = id;
	host_post(sim, node, input, &sim->nodes[node].cpg_channel_ns, sim_latency(sim, 20 * US));
}

/* votequorum speaks on another connection: sometimes the view comes before it. */
static void post_group(struct sim *sim, unsigned node)
{
	const struct sim_node *self = &sim->nodes[node];

	if (!daemon_listens(sim, node))
		return;
	if (self->ring->quorate && sim_chance(sim, 20))
		post_view(sim, node, self->view, self->group, false);
	post_view(sim, node, self->view, self->group, self->ring->quorate);
}

/* --- order --- */

static void plan_order(struct sim *sim, unsigned node, enum item_kind kind, const uint8_t *bytes, size_t size)
{
	struct item *item = sim_alloc(sizeof(*item) + size);
	struct sim_node *self = &sim->nodes[node];
	uint64_t at_ns = sim->now_ns + sim_latency(sim, 150 * US) +
			 (sim_chance(sim, 1) ? sim_below(sim, 300 * MS) : 0);

	if (at_ns < self->order_channel_ns)
		at_ns = self->order_channel_ns;
	self->order_channel_ns = at_ns;
	*item = (struct item){.kind = kind,
			      .sender = node,
			      .life = self->life,
			      .daemon = self->daemon,
			      .size = size};
	item->view = self->core_view;
	if (size)
		memcpy(item->bytes, bytes, size);
	sim_plan(sim, SIM_ORDER, node, at_ns - sim->now_ns)->data = item;
}

void group_send(struct sim *sim, unsigned node, const uint8_t *bytes, size_t size)
{
	struct sim_node *self = &sim->nodes[node];

	if (!self->connected || !self->corosync_up)
		return; /* the view that says so is on its way */
	plan_order(sim, node, ITEM_MESSAGE, bytes, size);
}

static void plan_item(struct sim *sim, struct ring *ring, unsigned node, uint64_t index)
{
	struct sim_node *self = &sim->nodes[node];
	uint64_t lost_ns = node != ring->items[index]->sender && sim_chance(sim, 3)
			       ? sim_between(sim, MS, 30 * MS)
			       : 0;
	uint64_t at_ns = sim->now_ns + lost_ns + sim_latency(sim, 100 * US);
	struct sim_event *event;

	if (at_ns < self->item_channel_ns)
		at_ns = self->item_channel_ns;
	self->item_channel_ns = at_ns;
	event = sim_plan(sim, SIM_ITEM, node, at_ns - sim->now_ns);
	event->a = ring->seq;
	event->b = index;
}

static void wait_for_ring(struct sim *sim, struct sim_event *event)
{
	struct sim_event *kept = sim_alloc(sizeof(*kept)), **end = &sim->waiting;

	*kept = *event;
	kept->next = NULL;
	event->data = NULL;
	while (*end)
		end = &(*end)->next;
	*end = kept;
}

void group_order(struct sim *sim, struct sim_event *event)
{
	struct sim_node *self = &sim->nodes[event->node];
	struct ring *ring = self->ring;
	const struct item *item = event->data;

	/* What corosync had not sent when it stopped is gone; a message of a killed daemon still goes out. */
	if (!self->corosync_up || item->life != self->life)
		return;
	if (!ring || ring->frozen) {
		wait_for_ring(sim, event);
		return;
	}
	if (ring->count == ring->room) {
		ring->room = ring->room ? 2 * ring->room : 64;
		ring->items = realloc(ring->items, ring->room * sizeof(*ring->items));
		if (!ring->items)
			abort();
	}
	ring->items[ring->count++] = event->data;
	event->data = NULL;
	for (unsigned node = 1; node <= sim->node_count; node++)
		if (ring->nodes & mask_of(node))
			plan_item(sim, ring, node, ring->count - 1);
}

static void deliver_message(struct sim *sim, unsigned node, const struct item *item)
{
	struct input *input;

	if (!daemon_listens(sim, node) || item->view != sim->nodes[node].view)
		return;
	sim->nodes[node].costs[COST_FRAMES_DELIVERED]++;
	sim->nodes[node].costs[COST_FRAME_BYTES] += item->size;
	input = host_input(EVENT_DELIVER, 0, item->size);
	input->event.deliver.node = sim->nodes[item->sender].node_id;
	input->event.deliver.bytes = memcpy(input->more, item->bytes, item->size);
	input->event.deliver.size = item->size;
	host_post(sim, node, input, &sim->nodes[node].cpg_channel_ns, sim_latency(sim, 20 * US));
}

/* One item at one node, in order. */
static void deliver(struct sim *sim, struct ring *ring, unsigned node, uint64_t index)
{
	struct sim_node *self = &sim->nodes[node];
	const struct item *item = ring->items[index];

	if (item->kind != ITEM_MESSAGE)
		self->view = ring->seq << 32 | (index + 1);
	switch (item->kind) {
	case ITEM_MESSAGE: deliver_message(sim, node, item); break;
	case ITEM_JOIN:
		self->group |= mask_of(item->sender);
		if (item->sender == node && item->daemon == self->daemon && self->core)
			self->connected = true, self->joining = false;
		post_group(sim, node);
		break;
	case ITEM_LEAVE:
		self->group &= ~mask_of(item->sender);
		post_group(sim, node);
		break;
	}
}

void group_item(struct sim *sim, const struct sim_event *event)
{
	struct sim_node *self = &sim->nodes[event->node];
	struct ring *ring = self->ring;

	if (!self->corosync_up || !ring || ring->seq != event->a ||
	    ring->delivered[event->node] != event->b || event->b >= ring->limit[event->node])
		return;
	ring->delivered[event->node]++;
	deliver(sim, ring, event->node, event->b);
}

/* --- rings --- */

static node_mask_t component_nodes(const struct sim *sim, const struct sim_node *self)
{
	node_mask_t nodes = 0;

	for (unsigned node = 1; node <= sim->node_count; node++)
		if (sim->nodes[node].corosync_up && sim->nodes[node].component == self->component &&
		    sim->nodes[node].cluster == self->cluster)
			nodes |= mask_of(node);
	return nodes;
}

static bool ring_fits(const struct sim *sim, const struct ring *ring)
{
	for (unsigned node = 1; node <= sim->node_count; node++)
		if ((ring->nodes & mask_of(node)) &&
		    (component_nodes(sim, &sim->nodes[node]) != ring->nodes ||
		     machines_listed_count(sim, node) != ring->expected_votes))
			return false;
	return true;
}

/* The network has changed: rings that do not fit order nothing any more, and new ones form after the token timeout. */
void group_reform_soon(struct sim *sim, uint64_t delay_ns)
{
	struct ring *ring;

	TAILQ_FOREACH (ring, &sim->rings, link) {
		if (ring->frozen || ring_fits(sim, ring))
			continue;
		ring->frozen = true;
		/* From here on each node has what it has received: a random part of what is under way. */
		for (unsigned node = 1; node <= sim->node_count; node++)
			ring->limit[node] = sim_between(sim, ring->delivered[node], ring->count);
	}
	if (!sim->reform_planned)
		sim_plan(sim, SIM_REFORM, 0, delay_ns);
	sim->reform_planned = true;
}

/* The messages of the old ring that those who stay together still deliver. */
static void ring_flush(struct sim *sim, struct ring *ring, node_mask_t together)
{
	uint64_t most = 0;
	bool *lost = sim_alloc(ring->count + 1), reached = true;

	for (unsigned node = 1; node <= sim->node_count; node++)
		if ((together & mask_of(node)) && ring->delivered[node] > most)
			most = ring->delivered[node];
	for (uint64_t i = most; i < ring->count; i++) {
		reached = reached && !sim_chance(sim, 40);
		lost[i] = !reached && !(together & mask_of(ring->items[i]->sender));
	}
	for (unsigned node = 1; node <= sim->node_count; node++) {
		if (!(together & mask_of(node)))
			continue;
		for (uint64_t i = ring->delivered[node]; i < ring->count; i++)
			if (!lost[i])
				deliver(sim, ring, node, i);
		ring->delivered[node] = ring->count;
	}
	free(lost);
}

static bool is_two_node(const struct sim *sim, const struct ring *ring)
{
	return sim->two_node && ring->expected_votes == 2;
}

static struct ring *ring_new(struct sim *sim, node_mask_t nodes)
{
	struct ring *ring = sim_alloc(sizeof(*ring));
	unsigned votes = (unsigned)__builtin_popcountll(nodes);
	bool seen_all = false;

	ring->seq = ++sim->ring_seq;
	ring->nodes = nodes;
	ring->expected_votes = machines_listed_count(sim, (unsigned)__builtin_ctzll(nodes));
	for (unsigned node = 1; node <= sim->node_count; node++) {
		if (!(nodes & mask_of(node)))
			continue;
		sim->nodes[node].seen_all |= votes == ring->expected_votes;
		seen_all |= sim->nodes[node].seen_all;
		ring->limit[node] = UINT64_MAX;
	}
	ring->quorate = 2 * votes > ring->expected_votes || (is_two_node(sim, ring) && seen_all);
	TAILQ_INSERT_TAIL(&sim->rings, ring, link);
	return ring;
}

/* Returns the time of the fencing. */
static uint64_t plan_fence(struct sim *sim, unsigned node, unsigned judge)
{
	uint64_t delay_ns = sim->fence_delay_ns + sim_below(sim, SECOND);
	struct sim_event *event = sim_plan(sim, SIM_FENCE, 0, delay_ns);

	event->a = node;
	event->b = sim->nodes[node].boot;
	event->c = judge;
	return sim->now_ns + delay_ns;
}

/* A quorate part fences those that it has lost, and those that were lost while no part had quorum (startup fencing). */
static void fence_lost(struct sim *sim, const struct ring *ring, node_mask_t lost)
{
	for (unsigned node = 1; node <= sim->node_count; node++) {
		bool is_unclean = sim->nodes[node].fenced_boot < sim->nodes[node].quorate_boot;
		bool uses_dlm = sim->fencing ||
				(sim->mixes_fencing && sim->nodes[node].fencing == FENCING_DLM);

		if (uses_dlm && ((lost & mask_of(node)) || (is_unclean && !(ring->nodes & mask_of(node)))))
			(void)plan_fence(sim, node, (unsigned)__builtin_ctzll(ring->nodes));
	}
}

/* Those who come from the same ring. One whose corosync has restarted has none. */
static node_mask_t together_with(const struct sim *sim, unsigned node, node_mask_t nodes)
{
	node_mask_t together = mask_of(node);

	for (unsigned other = 1; other <= sim->node_count; other++)
		if ((nodes & mask_of(other)) && sim->nodes[other].ring &&
		    sim->nodes[other].ring == sim->nodes[node].ring)
			together |= mask_of(other);
	return together;
}

/* The core first sees a view without those that were away, though they are back: they have missed messages. */
static void group_becomes(struct sim *sim, unsigned node, node_mask_t daemons, node_mask_t together)
{
	struct sim_node *self = &sim->nodes[node];
	node_mask_t stayed = self->group & together;

	if (stayed != self->group && daemon_listens(sim, node) && stayed != daemons)
		post_view(sim, node, self->ring->seq << 32 | UINT32_C(1) << 31 | node, stayed,
			  self->ring->quorate);
	if (self->group != daemons || stayed != self->group)
		self->view = self->ring->seq << 32;
	self->group = daemons;
	post_group(sim, node);
}

static void ring_form(struct sim *sim, node_mask_t nodes)
{
	node_mask_t together[SIM_NODES + 1] = {0}, before = 0, flushed = 0, daemons = 0;
	struct ring *ring;

	for (unsigned node = 1; node <= sim->node_count; node++) {
		if (!(nodes & mask_of(node)))
			continue;
		together[node] = together_with(sim, node, nodes);
		if (sim->nodes[node].ring && !(flushed & mask_of(node))) {
			before |= sim->nodes[node].ring->nodes;
			flushed |= together[node];
			ring_flush(sim, sim->nodes[node].ring, together[node]);
		}
	}
	for (unsigned node = 1; node <= sim->node_count; node++)
		if (nodes & mask_of(node))
			daemons |= sim->nodes[node].group & mask_of(node);
	ring = ring_new(sim, nodes);
	sim_trace(sim, 0, "ring: nodes %x, daemons %x, %s", (unsigned)(nodes >> 1), (unsigned)(daemons >> 1),
		  ring->quorate ? "quorate" : "no quorum");
	story_ring(sim, nodes);
	for (unsigned node = 1; node <= sim->node_count; node++) {
		struct sim_node *self = &sim->nodes[node];

		if (!(nodes & mask_of(node)))
			continue;
		self->ring = ring;
		self->item_channel_ns = 0;
		if (ring->quorate)
			self->quorate_boot = self->boot;
		group_becomes(sim, node, daemons, together[node]);
		if (self->core && !self->connected && !self->joining)
			group_join(sim, node);
	}
	if (ring->quorate)
		fence_lost(sim, ring, before & ~nodes);
}

static void ring_free(struct sim *sim, struct ring *ring)
{
	TAILQ_REMOVE(&sim->rings, ring, link);
	for (uint64_t i = 0; i < ring->count; i++)
		free(ring->items[i]);
	free(ring->items);
	free(ring);
}

static void free_unused_rings(struct sim *sim)
{
	struct ring *ring, *next;

	for (ring = TAILQ_FIRST(&sim->rings); ring; ring = next) {
		bool used = false;

		next = TAILQ_NEXT(ring, link);
		for (unsigned node = 1; node <= sim->node_count; node++)
			used = used || sim->nodes[node].ring == ring;
		if (!used)
			ring_free(sim, ring);
	}
}

void group_reform(struct sim *sim)
{
	struct sim_event *event;
	node_mask_t done = 0;

	sim->reform_planned = false;
	for (unsigned node = 1; node <= sim->node_count; node++) {
		const struct sim_node *self = &sim->nodes[node];
		node_mask_t nodes = component_nodes(sim, self);

		if (!self->corosync_up || (done & mask_of(node)))
			continue;
		done |= nodes;
		if (!self->ring || self->ring->nodes != nodes || self->ring->frozen)
			ring_form(sim, nodes);
	}
	free_unused_rings(sim);
	while ((event = sim->waiting)) {
		sim->waiting = event->next;
		sim_plan_again(sim, event, sim->now_ns);
	}
	group_watches_check(sim);
}

void group_free(struct sim *sim)
{
	struct sim_event *event;
	struct ring *ring;

	while ((event = sim->waiting)) {
		sim->waiting = event->next;
		sim_event_free(event);
	}
	while ((ring = TAILQ_FIRST(&sim->rings)))
		ring_free(sim, ring);
}

/* --- daemons and corosync come and go --- */

void group_start(struct sim *sim, unsigned node)
{
	struct sim_node *self = &sim->nodes[node];

	self->corosync_up = true;
	self->seen_all = false;
	self->ring = NULL;
	self->group = 0;
	self->order_channel_ns = 0;
	group_reform_soon(sim, sim_between(sim, 10 * MS, SECOND));
}

void group_join(struct sim *sim, unsigned node)
{
	struct sim_node *self = &sim->nodes[node];

	self->connected = self->joining = false;
	if (!self->corosync_up || !self->ring)
		return; /* ring_form() tries again */
	self->joining = true;
	plan_order(sim, node, ITEM_JOIN, NULL, 0);
}

void group_leave(struct sim *sim, unsigned node)
{
	sim->nodes[node].connected = sim->nodes[node].joining = false;
	if (sim->nodes[node].corosync_up)
		plan_order(sim, node, ITEM_LEAVE, NULL, 0);
}

static void forget_waiting(struct sim *sim, unsigned node)
{
	for (struct sim_event **at = &sim->waiting; *at;) {
		struct sim_event *event = *at;

		if (event->node != node) {
			at = &event->next;
			continue;
		}
		*at = event->next;
		sim_event_free(event);
	}
}

void group_stop(struct sim *sim, unsigned node)
{
	struct sim_node *self = &sim->nodes[node];

	self->corosync_up = false;
	self->group = 0;
	self->ring = NULL;
	/* What this corosync has not sent is lost. */
	for (size_t i = 0; i < sim->heap_count; i++)
		if (sim->heap[i]->type == SIM_ORDER && sim->heap[i]->node == node)
			((struct item *)sim->heap[i]->data)->life = 0;
	forget_waiting(sim, node);
	if (self->core)
		post_view(sim, node, 0, 0, false);
	self->connected = self->joining = false;
	group_reform_soon(sim, sim->token_ns + sim_between(sim, 50 * MS, 2 * SECOND));
}

/* --- fencing --- */

void group_use_program(struct sim *sim)
{
	sim->fencing = sim->mixes_fencing = false;
	sim->mode = FENCING_PROGRAM;
}

/* `a` node, `b` its boot, `c` who asks for it. */
void group_fence(struct sim *sim, const struct sim_event *event)
{
	unsigned node = (unsigned)event->a;
	struct sim_node *target = &sim->nodes[node];
	const struct sim_node *judge = &sim->nodes[event->c];

	/* The switch does not know of a reboot. The request ends if the node has rejoined, was fenced, or quorum is lost. */
	if (target->fenced_boot < event->b && judge->corosync_up && judge->ring && judge->ring->quorate &&
	    target->cluster == judge->cluster && !lasting_loses_fence_race(sim, judge->id)) {
		if (target->up && !(judge->ring->nodes & mask_of(node))) {
			sim_trace(sim, node, "is fenced");
			story(sim, node, "is fenced");
			host_die(sim, node);
			if (!sim->options.script)
				sim_plan(sim, SIM_NODE_BOOT, node, sim_between(sim, 2 * SECOND, 30 * SECOND));
		}
		if (!target->up)
			target->fenced_boot = target->boot;
	}
	group_watches_check(sim);
}

#define EXPULSION_NS (60 * SECOND) /* a node that no fault has touched for so long blocks nobody */

static bool keeps_quorum_without(const struct sim *sim, unsigned node, unsigned count)
{
	const struct ring *ring = sim->nodes[node].ring;

	return ring && ring->quorate &&
	       (2 * ((unsigned)__builtin_popcountll(ring->nodes) - count) > ring->expected_votes ||
		is_two_node(sim, ring));
}

/* Whichever nodes these are. */
bool group_can_expel(const struct sim *sim, unsigned node, unsigned count)
{
	for (unsigned other = 1; other <= sim->node_count && sim->mixes_fencing; other++)
		if (sim->nodes[other].fencing != sim->nodes[node].fencing &&
		    sim->nodes[other].cluster == sim->nodes[node].cluster)
			return false;
	return sim->nodes[node].fencing != FENCING_NONE && keeps_quorum_without(sim, node, count);
}

/* As daemon/port/cluster/expel.c, which goes by the last ring. Corosync ends on the target, which is fenced like any lost node. */
void group_expel(struct sim *sim, unsigned node, unsigned target)
{
	if (!keeps_quorum_without(sim, node, 1) || !(sim->nodes[node].ring->nodes & mask_of(target)) ||
	    !sim->nodes[target].corosync_up)
		return;
	if (!disturbance_of_node(sim, target, sim_before(sim->now_ns, EXPULSION_NS)) && !excuse_mistake(sim))
		sim_fail(sim, 9, "node %u expels node %u, which is healthy", node, target);
	sim_trace(sim, target, "is expelled by node %u", node);
	story(sim, target, "is removed from the cluster");
	group_stop(sim, target);
	sim_plan(sim, SIM_COROSYNC_START, target, 60 * SECOND)->a = sim->nodes[target].life;
}

void group_watch(struct sim *sim, unsigned node, unsigned target, uint64_t boot)
{
	struct sim_node *self = &sim->nodes[node];

	if (target < 1 || target > sim->node_count)
		return; /* a node id that no machine has: nobody ever tells */
	if (self->watch_count == SIM_NODES * 2)
		sim_fail(sim, 0, "node %u watches too many nodes", node);
	self->watches[self->watch_count].node = target;
	self->watches[self->watch_count++].boot = boot;
	group_watches_check(sim);
}

void group_unwatch(struct sim *sim, unsigned node, unsigned target, uint64_t boot)
{
	struct sim_node *self = &sim->nodes[node];

	for (unsigned i = 0; i < self->watch_count; i++)
		if (self->watches[i].node == target && self->watches[i].boot == boot)
			self->watches[i--] = self->watches[--self->watch_count];
}

/*
 * The lock of a node (hazard A9). DLM grants it to another at once when nobody holds it, and
 * else when its holder was fenced or has booted again. A lockspace without quorum grants nothing, and neither does one
 * that has lost the holder before it is fenced.
 */
static bool lock_is_granted(const struct sim *sim, const struct sim_node *self, unsigned node, uint64_t boot)
{
	const struct sim_node *target = &sim->nodes[node];

	if (node == 0 || target->fencing != FENCING_DLM)
		return true;
	/* The lock's name has no boot ID, so the hash in an unreadable slot header, or a former owner's boot, means the present boot. */
	if (boot > target->boot || machines_is_foreign_boot(sim, node, boot))
		boot = target->boot;
	if (target->boot != boot)
		return target->fenced_boot >= boot || (self->ring->nodes & mask_of(node));
	if (!target->up)
		return target->fenced_boot == boot;
	return (self->ring->nodes & mask_of(node)) && target->lock_boot != boot;
}

static bool lockspace_runs(const struct sim_node *self)
{
	return self->core && self->ring && self->ring->quorate && !self->ring->frozen &&
	       self->cluster != CLUSTER_CUT_OFF;
}

/* Without DLM there is no lock to wait for. */
static void check_hold(struct sim *sim, struct sim_node *self)
{
	struct input *input;

	if (!self->lock_wanted || (self->fencing == FENCING_DLM && !sim->alone && !lockspace_runs(self)))
		return;
	self->lock_wanted = false;
	self->lock_boot = self->boot;
	input = host_input(EVENT_FENCE_HELD, 0, 0);
	host_post(sim, self->id, input, NULL, sim_latency(sim, 5 * MS));
}

void group_note_mode(struct sim_node *self, const struct event *delivery)
{
	struct frame_reader reader;
	struct record record;

	if (frame_open(&reader, delivery->deliver.bytes, delivery->deliver.size) != 0)
		return;
	while (frame_next(&reader, &record) == 1) {
		if (record.type == RECORD_FEATURES)
			self->heard[delivery->deliver.node] = (fencing_set_t)(record.features.compatible >>
									      FEATURE_FENCING_SHIFT);
		if (record.type == RECORD_NODE)
			self->met[delivery->deliver.node] = record.node.machine;
		record_fini(&record);
	}
}

/* A limit in protocol/FENCING: it uses a mirror without DLM, and nothing may show that to this daemon. */
static bool hides_its_mode(const struct sim_node *self, const struct sim_node *target)
{
	return target->up && target->lock_boot == target->boot && target->fencing != FENCING_DLM &&
	       self->heard[target->node_id] != fencing_bit(target->fencing);
}

/* Corosync's node list rules out unused IDs. Other nodes take DLM, or an administrator. */
static bool is_idle(const struct sim *sim, const struct sim_node *self, node_id_t id)
{
	unsigned node = machines_owner(sim, self->id, id);

	return !machines_is_listed(sim, self->id, id) ||
	       (self->fencing == FENCING_DLM && lockspace_runs(self) &&
		!hides_its_mode(self, &sim->nodes[node]) &&
		lock_is_granted(sim, self, node, sim->nodes[node].boot));
}

static void check_probes(struct sim *sim, struct sim_node *self)
{
	for (unsigned target = 1; self->core && target <= SLOTS_MAX; target++) {
		struct input *input;

		if (!self->probes[target] || !is_idle(sim, self, target))
			continue;
		input = host_input(EVENT_NODE_DEAD, 0, 0);
		input->event.node_dead.node = target;
		input->event.node_dead.boot = self->probes[target];
		input->event.node_dead.probe = true;
		host_post(sim, self->id, input, NULL,
			  sim_latency(sim, machines_is_listed(sim, self->id, target) ? 500 * MS : 20 * US));
		self->probes[target] = 0;
	}
}

void group_probe(struct sim *sim, unsigned node, unsigned target, uint64_t serial)
{
	sim->nodes[node].probes[target] = serial;
	check_probes(sim, &sim->nodes[node]);
}

static bool program_has_fenced(struct sim *sim, struct sim_node *self, node_id_t id, uint64_t boot)
{
	unsigned target = machines_owner(sim, self->id, id);
	bool is_foreign = machines_is_foreign_boot(sim, target, boot);

	/* The program fails for an unknown node, and wrongly succeeds for one that is cut off. */
	if (target == 0)
		return machines_is_listed(sim, self->id, id);
	if (self->ring->nodes & mask_of(target))
		return false;
	if ((!is_foreign && sim->nodes[target].fenced_boot >= boot) ||
	    sim->nodes[target].fenced_boot == sim->nodes[target].boot)
		return true;
	if (is_foreign)
		writers_check_fencing(sim, self->id, target, boot);
	if (self->program_ns[target] <= sim->now_ns)
		self->program_ns[target] = plan_fence(sim, target, self->id);
	return false;
}

void group_watches_check(struct sim *sim)
{
	for (unsigned node = 1; node <= sim->node_count; node++) {
		struct sim_node *self = &sim->nodes[node];

		check_hold(sim, self);
		check_probes(sim, self);
		for (unsigned i = 0;
		     self->fencing != FENCING_NONE && lockspace_runs(self) && i < self->watch_count; i++) {
			unsigned target = self->watches[i].node;
			uint64_t boot = self->watches[i].boot;

			if (self->fencing == FENCING_DLM
				? !lock_is_granted(sim, self, machines_owner(sim, node, target), boot)
				: !program_has_fenced(sim, self, target, boot))
				continue;
			struct input *input = host_input(EVENT_NODE_DEAD, 0, 0);
			input->event.node_dead.node = target;
			input->event.node_dead.boot = boot;
			host_post(sim, node, input, NULL, sim_latency(sim, 10 * MS));
			self->watches[i--] = self->watches[--self->watch_count];
		}
	}
}
