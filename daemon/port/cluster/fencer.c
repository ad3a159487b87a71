/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/cluster/fencer.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "daemon/port/system/deferred.h"
#include "daemon/port/system/log.h"

/* A boot whose death the core awaits. Only a call that began later proves that. */
struct target {
	LIST_ENTRY(target) entry;
	struct fencer *fencer;
	node_id_t node;
	uint64_t boot;
	unsigned rank;
	struct fence_call *call;
};

struct fencer {
	struct port_config port;
	struct fencer_config config;
	node_id_t node;
	char names[NODE_SET_BITS][NODE_NAME_BYTES]; /* by node ID - 1 */
	node_set_t named, lost;
	size_t listed_count;
	LIST_HEAD(, target) targets;
	bool wants_check;
	bool has_arbiter; /* by the last check */
	uint64_t hold_token;
	struct fence_call *check;
	struct deferred hold_call;
	char trouble[128];
};

static struct fence_call *start_call(struct fencer *fencer, struct fence_request request)
{
	request.name = fencer->names[request.node - 1];
	return fence_call_start(fencer->port.loop, &fencer->config.program, &request);
}

/* --- this node --- */

static void end_check(struct fencer *fencer)
{
	fence_call_free(fencer->check);
	fencer->check = NULL;
	fencer->wants_check = false;
}

static void report_held(void *context)
{
	struct fencer *fencer = context;

	event_sink_post(&fencer->port.sink,
			&(struct event){.type = EVENT_FENCE_HELD, .token = fencer->hold_token});
}

static void on_checked(void *context, const char *output)
{
	struct fencer *fencer = context;

	fencer->has_arbiter = fence_output_names_arbiter(output);
	end_check(fencer);
	if (!fencer->config.is_checked)
		report_held(fencer);
}

static void advance_check(struct fencer *fencer)
{
	if (fencer->wants_check && fencer->check == NULL && node_set_has(fencer->named, fencer->node))
		fencer->check = start_call(fencer, (struct fence_request){.action = "check",
									  .node = fencer->node,
									  .succeeded_fn = on_checked,
									  .context = fencer});
}

/* Inherited mirrors do not wait for the check, which then only tells of an arbiter. */
static void hold(struct fencer *fencer, uint64_t token)
{
	fencer->hold_token = token;
	if (fencer->config.is_checked)
		deferred_schedule(&fencer->hold_call, fencer->port.loop, QB_LOOP_MED, report_held, fencer);
	fencer->wants_check = true;
}

/* --- other nodes --- */

static void target_free(struct target *target)
{
	LIST_REMOVE(target, entry);
	fence_call_free(target->call);
	free(target);
}

static void on_fenced(void *context, const char *output)
{
	struct target *target = context;
	const struct event_sink *sink = &target->fencer->port.sink;
	const struct event event = {.type = EVENT_NODE_DEAD,
				    .node_dead = {.node = target->node, .boot = target->boot}};

	(void)output;
	log_write(LOG_NOTICE, "the fence program has fenced node %u", target->node);
	target_free(target);
	event_sink_post(sink, &event);
}

/* Two nodes both keep quorum, and must not fence each other at the same moment. */
static uint64_t delay_ns(const struct fencer *fencer, const struct target *target)
{
	unsigned rank = target->rank + (fencer->listed_count == 2 && target->node < fencer->node);

	return fencer->config.delay_ns + (fencer->has_arbiter ? 0 : rank * fencer->config.rank_ns);
}

static bool is_lost(const struct target *target)
{
	return node_set_has(target->fencer->lost & target->fencer->named, target->node);
}

/* An arbiter carries out a request even if the program is killed. Without its result, the node would be fenced once more. */
static void withdraw_unless_lost(void *context)
{
	struct target *target = context;

	if (is_lost(target) || (target->fencer->has_arbiter && fence_call_is_running(target->call)))
		return;
	fence_call_free(target->call);
	target->call = NULL;
}

static void advance(struct fencer *fencer)
{
	struct target *target;

	advance_check(fencer);
	LIST_FOREACH (target, &fencer->targets, entry) {
		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): LIST_REMOVE() sets the head through le_prev */
		withdraw_unless_lost(target);
		if (is_lost(target) && target->call == NULL) {
			target->call = start_call(fencer,
						  (struct fence_request){.action = "fence",
									 .node = target->node,
									 .delay_ns = delay_ns(fencer, target),
									 .succeeded_fn = on_fenced,
									 .failed_fn = withdraw_unless_lost,
									 .context = target});
		}
	}
}

static void watch(struct fencer *fencer, const struct effect *effect)
{
	struct target *target = port_alloc(sizeof(*target));

	*target = (struct target){.fencer = fencer,
				  .node = effect->fence.node,
				  .boot = effect->fence.boot,
				  .rank = effect->fence.rank};
	LIST_INSERT_HEAD(&fencer->targets, target, entry);
}

static void unwatch(struct fencer *fencer, const struct effect *effect)
{
	struct target *target;

	LIST_FOREACH (target, &fencer->targets, entry)
		if (target->node == effect->fence.node && target->boot == effect->fence.boot)
			break;
	if (target != NULL)
		target_free(target);
}

/* --- the port --- */

void fencer_perform(struct fencer *fencer, const struct effect *effect)
{
	if (effect->fence.probe)
		return;
	switch (effect->type) {
	case EFFECT_FENCE_HOLD: hold(fencer, effect->token); break;
	case EFFECT_FENCE_RELEASE:
		fencer->config.is_checked = false;
		end_check(fencer);
		deferred_cancel(&fencer->hold_call);
		break;
	case EFFECT_FENCE_WATCH: watch(fencer, effect); break;
	default: unwatch(fencer, effect); break;
	}
	advance(fencer);
}

void fencer_set_nodes(struct fencer *fencer, const struct listed_nodes *nodes)
{
	fencer->listed_count = nodes->count;
	fencer->named = 0;
	for (size_t i = 0; i < nodes->count; i++) {
		node_id_t node = nodes->ids[i];

		if (node_bit(node) != 0 && nodes->names[i] != NULL &&
		    snprintf(fencer->names[node - 1], NODE_NAME_BYTES, "%s", nodes->names[i]) <
			NODE_NAME_BYTES)
			fencer->named |= node_bit(node);
	}
	advance(fencer);
}

void fencer_set_lost(struct fencer *fencer, node_set_t lost)
{
	fencer->lost = lost;
	advance(fencer);
}

static const char *trouble_with(struct fencer *fencer, node_id_t node, struct fence_call *call)
{
	if (node_set_has(fencer->named, node))
		return fence_call_trouble(call);
	(void)snprintf(fencer->trouble, sizeof(fencer->trouble),
		       "the fence program needs the name of node %u, which corosync's node list lacks", node);
	return fencer->trouble;
}

const char *fencer_trouble(struct fencer *fencer)
{
	bool awaits_check = fencer->wants_check && !fencer->config.is_checked;
	const char *trouble = awaits_check ? trouble_with(fencer, fencer->node, fencer->check) : NULL;
	const struct target *target;

	LIST_FOREACH (target, &fencer->targets, entry)
		if (trouble == NULL)
			trouble = trouble_with(fencer, target->node, target->call);
	return trouble;
}

struct fencer *fencer_new(const struct port_config *port, const struct fencer_config *config, node_id_t node)
{
	struct fencer *fencer = port_alloc(sizeof(*fencer));

	fencer->port = *port;
	fencer->config = *config;
	fencer->node = node;
	LIST_INIT(&fencer->targets);
	return fencer;
}

void fencer_free(struct fencer *fencer)
{
	if (fencer == NULL)
		return;
	end_check(fencer);
	deferred_cancel(&fencer->hold_call);
	for (struct target *target = LIST_FIRST(&fencer->targets), *next; target != NULL; target = next) {
		next = LIST_NEXT(target, entry);
		target_free(target);
	}
	free(fencer);
}
