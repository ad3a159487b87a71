/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/liveness.h"

#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/node/probes.h"
#include "daemon/core/timers.h"

/* NULL unless the disk is open and a member. */
static const struct heartbeats *member_disk(const struct context *context, unsigned leg)
{
	return context->superblock.legs[leg].state != LEG_OUT ? heartbeat_disk(context, leg) : NULL;
}

static struct fence_watch *watch_of(const struct context *context, node_id_t node)
{
	const struct slot_header *header = peers_header(context->peers, node);

	return host_suspect(context->host, node, header->machine, header->boot);
}

/* An unreadable header names no boot. */
static bool matches_header(const struct context *context, node_id_t node, const struct heartbeat *heartbeat)
{
	return heartbeat->boot == peers_header(context->peers, node)->boot ||
	       peers_unreadable(context->peers, node);
}

/* --- evidence --- */

/* The node has written after that time. The last write of a fenced node may land a little late. */
static void refute_verdict(const struct context *context, node_id_t node, uint64_t written_ns)
{
	struct fence_watch *watch = watch_of(context, node);

	if (watch->state != WATCH_ANSWERED || written_ns < watch->verdict_ns + HEARTBEAT_NS)
		return;
	INVARIANT(watch->verdict_ns != 0 && watch->verdict_ns < written_ns);
	watch->state = WATCH_REFUTED;
	log_mirror(context, LOG_ERR, "fencing has not worked: node %u was reported dead, but still writes",
		   node);
}

static void note_heartbeat(const struct context *context, const struct observed_disk *seen, node_id_t node,
			   const struct heartbeat *heartbeat)
{
	bool is_new = seen->reading.number != 0;

	if (context->host->replica.nodes[node - 1].boot == 0)
		probes_add_modes(context->host, node,
				 (struct known_modes){.recent = is_new ? heartbeat->fencing : 0,
						      .former = heartbeat->fencing});
	if (!is_new)
		return;
	context->liveness->advanced_ns[node - 1] = context->host->now_ns;
	if (standing_is(context, node, STANDING_ABSENT) && matches_header(context, node, heartbeat))
		refute_verdict(context, node, seen->reading.begun_ns);
}

static void observe(const struct context *context, unsigned leg)
{
	struct observed_disk *seen = &context->liveness->legs[leg];
	const struct heartbeats *disk;

	if (seen->reading.number == heartbeat_last_reading(context, leg).number)
		return;
	disk = member_disk(context, leg);
	if (disk == NULL)
		return;
	if (!uuid_equal(&seen->disk, &disk->disk))
		*seen = (struct observed_disk){.disk = disk->disk, .since_ns = context->host->now_ns};
	NODE_FOREACH (node, nodes_with_slot(context) & nodes_others(context)) {
		const struct heartbeat *newest = &disk->nodes[node - 1].newest;
		uint32_t *count = &seen->counts[node - 1];

		/* An unreadable block uncovers the previous heartbeat. */
		if (newest->count == 0 || *count - (uint32_t)newest->count < BLOCKS_PER_NODE)
			continue;
		*count = (uint32_t)newest->count;
		note_heartbeat(context, seen, node, newest);
	}
	seen->reading = heartbeat_last_reading(context, leg);
}

/* Empty unless the heartbeats show the mirror as active on that node. */
static fencing_set_t modes_of_writer(const struct context *context, node_id_t node)
{
	fencing_set_t modes = 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct heartbeats *disk = member_disk(context, leg);

		if (disk != NULL && disk->nodes[node - 1].newest.active &&
		    matches_header(context, node, &disk->nodes[node - 1].newest))
			modes |= disk->nodes[node - 1].newest.fencing;
	}
	return modes;
}

/* --- asking --- */

static void track_unreachable(const struct context *context)
{
	struct liveness *liveness = context->liveness;
	node_set_t nodes = standing_nodes(context, STANDING_ABSENT);

	if ((nodes & ~liveness->unreachable) != 0 && context->host->config.fencing == FENCING_PROGRAM) {
		liveness->headers_ticket = peers_ask(context->peers);
		liveness->lost_ns = context->host->now_ns;
	}
	liveness->unreachable = nodes;
	liveness->confirmed = peers_answered(context->peers, liveness->headers_ticket)
				  ? nodes
				  : liveness->confirmed & nodes;
}

/* The program runs only for a node that has not shut down cleanly. A disk that the others have failed cannot show that. */
static bool may_ask(const struct context *context, node_id_t node)
{
	const struct liveness *liveness = context->liveness;

	if (context->host->config.fencing != FENCING_PROGRAM)
		return true;
	if (!node_set_has(liveness->confirmed, node) || context_superblock_is_old(context))
		return false;
	return !peers_unreadable(context->peers, node) ||
	       (modes_of_writer(context, node) != 0 &&
		liveness->legs[peers_leg(context->peers)].reading.begun_ns >= liveness->lost_ns);
}

/* By the slot headers, because the reports of the new view may not have arrived. */
static unsigned rank(const struct context *context)
{
	unsigned count = 0;

	NODE_FOREACH (node, peers_in_use(context->peers) & nodes_members(context) & nodes_lower(context))
		count += host_proof_for(context->host, node) == FENCING_PROGRAM;
	return count;
}

/* --- judging --- */

static uint64_t later(uint64_t a_ns, uint64_t b_ns)
{
	return a_ns > b_ns ? a_ns : b_ns;
}

static void poll_at(const struct context *context, uint64_t at_ns)
{
	if (context->liveness->polled_ns >= at_ns || !context_is_due(context, at_ns))
		return;
	context->liveness->polled_ns = context->host->now_ns;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (member_disk(context, leg) != NULL)
			heartbeat_poll(context, leg);
	/* The node may yet release its slot. */
	if (context->host->config.fencing == FENCING_PROGRAM)
		(void)peers_ask(context->peers);
}

/* A rebuilding leg may lack the node's heartbeats, and with them its mode. */
static bool is_silent(const struct context *context, const struct fence_watch *watch)
{
	/* The node may be writing to disks that only the others read. */
	if (context_superblock_is_old(context) && nodes_others_can_serve(context))
		return false;
	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct observed_disk *seen = &context->liveness->legs[leg];
		uint64_t due_ns = later(later(seen->since_ns, watch->alive_ns) + HEARTBEAT_MISSED_NS,
					watch->verdict_ns + 1);

		if (context->superblock.legs[leg].state != LEG_GOOD || member_disk(context, leg) == NULL)
			continue;
		if (seen->reading.begun_ns >= due_ns)
			return true;
		poll_at(context, due_ns);
	}
	poll_at(context, watch->verdict_ns + 1);
	return false;
}

/* Rules 1 and 6 of FENCING. */
static void check_death(const struct context *context, const struct fence_watch *watch)
{
	const struct liveness *liveness = context->liveness;
	leg_set_t witnesses = 0;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		uint64_t read_ns = liveness->legs[leg].reading.begun_ns;

		if (read_ns > watch->verdict_ns &&
		    read_ns >= liveness->legs[leg].since_ns + HEARTBEAT_MISSED_NS &&
		    read_ns >= liveness->advanced_ns[watch->node - 1] + HEARTBEAT_MISSED_NS)
			witnesses |= leg_bit(leg);
	}
	assert(watch->state == WATCH_ANSWERED && (witnesses & superblock_in_sync(&context->superblock)) != 0);
	INVARIANT((witnesses & disks_present(context)) != 0);
	INVARIANT((host_modes_of(context->host, watch->node) & ~fencing_bit(context->host->config.fencing)) ==
		  0);
	INVARIANT(watch->node != context->node &&
		  peers_header(context->peers, watch->node)->boot == watch->boot);
}

static void judge(const struct context *context, node_id_t node)
{
	struct fence_watch *watch = watch_of(context, node);

	probes_add_modes(context->host, node, (struct known_modes){.recent = modes_of_writer(context, node)});
	watch->alive_ns = later(watch->alive_ns, context->liveness->advanced_ns[node - 1]);
	if (host_proof_for(context->host, node) == FENCING_NONE) {
		host_unwatch(context->host, watch);
		return;
	}
	if (watch->state == WATCH_REFUTED)
		return;
	if (may_ask(context, node))
		host_watch(context->host, watch, rank(context));
	if (watch->state == WATCH_ANSWERED && is_silent(context, watch)) {
		check_death(context, watch);
		host_set_dead(context->host, node, watch->boot);
		context_wake(context, context->host->now_ns + 1);
		return;
	}
	poll_at(context, context->liveness->polled_ns + HEARTBEAT_NS);
	context_wake(context, context->liveness->polled_ns + HEARTBEAT_NS);
}

void liveness_advance(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		observe(context, leg);
	track_unreachable(context);
	NODE_FOREACH (node, context->liveness->unreachable)
		judge(context, node);
}

/* --- queries --- */

bool liveness_awaits(const struct context *context, const struct fence_watch *watch)
{
	return standing_is(context, watch->node, STANDING_ABSENT) &&
	       peers_header(context->peers, watch->node)->boot == watch->boot;
}

bool liveness_awaits_own_mode(const struct context *context)
{
	const struct core_config *config = &context->host->config;

	return config->fencing != FENCING_DLM && !config->alone && !context->inherited &&
	       !heartbeat_is_settled(context);
}

struct condition liveness_explain(const struct context *context, struct condition wait)
{
	const struct host *host = context->host;
	enum watch_state state = host_watch_state(host, wait.node,
						  peers_header(context->peers, wait.node)->boot);

	if (state == WATCH_REFUTED)
		wait.code = wait.code == WAIT_UNREACHABLE_NODE ? WAIT_UNFENCED_NODE : CONDITION_UNFENCED_NODE;
	else if (state == WATCH_ANSWERED && wait.code == WAIT_UNREACHABLE_NODE)
		wait.code = WAIT_SILENCE;
	else if (host_proof_for(host, wait.node) != host->config.fencing)
		wait.advice = ADVICE_OTHER_FENCING;
	return wait;
}

/* --- invariants --- */

void liveness_check_waits(const struct context *context)
{
	const struct liveness *liveness = context->liveness;
	const struct host *host = context->host;

	INVARIANT((liveness->confirmed & ~liveness->unreachable) == 0 &&
		  !node_set_has(liveness->unreachable, context->node));
	if (context_needs_upgrade(context) || context_phase(context) == PHASE_ABANDONING)
		return;
	NODE_FOREACH (node, liveness->unreachable) {
		enum watch_state state = host_watch_state(host, node,
							  peers_header(context->peers, node)->boot);
		enum fencing proof = host_proof_for(host, node);

		INVARIANT(IMPLIES(state == WATCH_SUSPECTED,
				  proof == FENCING_NONE || proof == FENCING_PROGRAM));
		INVARIANT(IMPLIES(state == WATCH_ASKED || state == WATCH_ANSWERED,
				  proof != FENCING_NONE &&
				      context_awaits(context, liveness->polled_ns + HEARTBEAT_NS)));
		INVARIANT(IMPLIES(state == WATCH_DEAD, context_awaits(context, host->now_ns + 1)));
	}
}
