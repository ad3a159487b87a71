/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Connects the daemons to the model of corosync, and models fencing. */
#include <string.h>

#include "protocol/cluster/frame.h"
#include "tests/sim/machines.h"
#include "tests/sim/script.h"
#include "tests/sim/sim.h"
#include "tests/sim/writers.h"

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

/* --- corosync --- */

static uint64_t latency_ns(void *context, uint64_t typical_ns)
{
	return sim_latency(context, typical_ns);
}

static void plan_step(void *context, struct corosync_step step, uint64_t delay_ns)
{
	static const enum sim_event_type types[] = {[COROSYNC_ORDER] = SIM_ORDER,
						    [COROSYNC_DELIVER] = SIM_ITEM,
						    [COROSYNC_REFORM] = SIM_REFORM};
	struct sim_event *event = sim_plan(context, types[step.kind], step.node, delay_ns);

	event->a = step.kind;
	event->b = step.epoch;
}

static void post_view(void *context, unsigned node, struct corosync_view view)
{
	struct sim *sim = context;
	struct input *input = host_input(EVENT_VIEW, 0, SIM_NODES * sizeof(node_id_t));
	node_id_t *list = (node_id_t *)input->more;
	node_set_t ids = 0;

	input->view = view.id;
	input->event.view.members = list;
	input->event.view.quorate = view.quorate;
	MASK_FOREACH (member, view.members)
		ids |= node_bit(sim->nodes[member].node_id);
	NODE_FOREACH (id, ids)
		list[input->event.view.count++] = id;
	host_post(sim, node, input, &sim->nodes[node].cpg_channel_ns, sim_latency(sim, 20 * US));
}

static void post_frame(void *context, unsigned node, struct corosync_frame frame)
{
	struct sim *sim = context;
	struct input *input = host_input(EVENT_DELIVER, 0, frame.size_bytes);

	sim->nodes[node].costs[COST_FRAMES_DELIVERED]++;
	sim->nodes[node].costs[COST_FRAME_BYTES] += frame.size_bytes;
	input->event.deliver.node = sim->nodes[frame.sender].node_id;
	input->event.deliver.bytes = memcpy(input->more, frame.bytes, frame.size_bytes);
	input->event.deliver.size = frame.size_bytes;
	host_post(sim, node, input, &sim->nodes[node].cpg_channel_ns, sim_latency(sim, 20 * US));
}

/* A quorate part fences those that it has lost, and those that were lost while no part had quorum (startup fencing). */
static void ring_formed(void *context, const struct corosync_ring *ring, node_mask_t lost)
{
	struct sim *sim = context;

	sim_trace(sim, 0, "ring: nodes %x, daemons %x, %s", (unsigned)(ring->nodes >> 1),
		  (unsigned)(ring->daemons >> 1), ring->quorate ? "quorate" : "no quorum");
	story_ring(sim, ring->nodes);
	for (unsigned node = 1; ring->quorate && node <= sim->node_count; node++) {
		struct sim_node *self = &sim->nodes[node];
		bool uses_dlm = sim->fencing || (sim->mixes_fencing && self->fencing == FENCING_DLM);

		if (ring->nodes & mask_of(node))
			self->quorate_boot = self->boot;
		else if (uses_dlm && ((lost & mask_of(node)) || self->fenced_boot < self->quorate_boot))
			(void)plan_fence(sim, node, mask_first(ring->nodes));
	}
}

void group_setup(struct sim *sim)
{
	corosync_init(&sim->corosync,
		      &(struct corosync_user){.context = sim,
					      .nodes = mask_of(sim->node_count + 1) - mask_of(1),
					      .now_ns = &sim->now_ns,
					      .random = sim->options.script ? NULL : &sim->random,
					      .stall_ns = 300 * MS,
					      .latency_ns = latency_ns,
					      .plan = plan_step,
					      .view = post_view,
					      .frame = post_frame,
					      .ring_formed = ring_formed});
	for (unsigned node = 0; node <= SIM_NODES; node++)
		sim->nodes[node].corosync = &sim->corosync.nodes[node];
}

static void describe_network(struct sim *sim)
{
	sim->corosync.two_node = sim->two_node;
	for (struct sim_node *node = &sim->nodes[1]; node <= &sim->nodes[sim->node_count]; node++) {
		node->corosync->side = node->component * CLUSTERS + node->cluster;
		node->corosync->expected_votes = machines_listed_count(sim, node->id);
	}
}

void group_event(struct sim *sim, const struct sim_event *event)
{
	if (event->type == SIM_REFORM)
		describe_network(sim);
	corosync_run(&sim->corosync, (struct corosync_step){event->a, event->node, event->b});
	if (event->type == SIM_REFORM)
		group_watches_check(sim);
}

/* With one seed in five, a broken ring orders frames for up to 10 ms more. The clock serves as the random number. */
void group_reform_soon(struct sim *sim, uint64_t delay_ns)
{
	bool has_moment = !sim->options.script && sim->options.seed % 5 == 4;

	describe_network(sim);
	corosync_break_rings(&sim->corosync, has_moment ? sim->now_ns % (10 * MS) : 0);
	corosync_reform(&sim->corosync, delay_ns);
}

void group_start(struct sim *sim, unsigned node)
{
	corosync_start(&sim->corosync, node);
	group_reform_soon(sim, sim_between(sim, 10 * MS, SECOND));
}

void group_stop(struct sim *sim, unsigned node)
{
	(sim->nodes[node].up ? corosync_stop : corosync_die)(&sim->corosync, node);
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
	if (target->fenced_boot < event->b && corosync_is_quorate(judge->corosync) &&
	    target->cluster == judge->cluster && !lasting_loses_fence_race(sim, judge->id)) {
		if (target->up && !corosync_ring_has(judge->corosync, node)) {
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

/* Whichever nodes these are. */
bool group_can_expel(const struct sim *sim, unsigned node, unsigned count)
{
	for (unsigned other = 1; other <= sim->node_count && sim->mixes_fencing; other++)
		if (sim->nodes[other].fencing != sim->nodes[node].fencing &&
		    sim->nodes[other].cluster == sim->nodes[node].cluster)
			return false;
	return sim->nodes[node].fencing != FENCING_NONE && corosync_can_lose(&sim->corosync, node, count);
}

/* As daemon/port/cluster/expel.c, which goes by the last ring. Corosync ends on the target, which is fenced like any lost node. */
void group_expel(struct sim *sim, unsigned node, unsigned target)
{
	if (!corosync_can_lose(&sim->corosync, node, 1) ||
	    !corosync_ring_has(sim->nodes[node].corosync, target) || !sim->nodes[target].corosync->up)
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
		return target->fenced_boot >= boot || corosync_ring_has(self->corosync, node);
	if (!target->up)
		return target->fenced_boot == boot;
	return corosync_ring_has(self->corosync, node) && target->lock_boot != boot;
}

static bool lockspace_runs(const struct sim_node *self)
{
	return self->core && corosync_is_quorate(self->corosync) && !self->corosync->ring->broken &&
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
	if (corosync_ring_has(self->corosync, target))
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
