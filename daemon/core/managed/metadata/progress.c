/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/progress.h"

#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/timers.h"

/*
 * While this node waits for its queued writes, completed writes count as progress only up to this multiple of
 * the longest write queue. A leg change suspends several devices in turn, and the queue can fill again before
 * each. If even more writes complete, they bypass whatever this node waits for, and must not keep the other
 * nodes waiting for ever.
 */
#define REFILLS_MAX 8

bool progress_is_credible(const struct context *context)
{
	const struct own_drain *drain = &context->progress->drain;

	return drain->is_running && drain->passed <= REFILLS_MAX * drain->most_in_flight;
}

void progress_sample(const struct context *context, uint64_t now_ns, const struct io_queue_counters *writes,
		     bool is_flowing)
{
	struct progress *progress = context->progress;
	struct own_drain *drain = &progress->drain;

	if (writes->in_flight > 0 && progress->last.in_flight > 0)
		drain->passed += (uint32_t)(writes->requests - progress->last.requests);
	if (writes->in_flight > drain->most_in_flight)
		drain->most_in_flight = writes->in_flight;
	progress->last = *writes;
	if (is_flowing && progress_is_credible(context) && now_ns >= drain->begun_ns + REACTION_NS)
		progress->count++;
}

uint64_t progress_pace_ns(const struct context *context)
{
	const struct leg_change *proposal = &context->superblock.proposal;
	leg_set_t legs = superblock_members(&context->superblock) | leg_change_legs(proposal);

	return disk_io_pace_ns(context, legs & ~leg_change_failing(proposal) & disks_working(context));
}

void progress_note_ballot(const struct context *context, bool is_in_ballot, uint64_t own_ballot)
{
	struct own_part *part = &context->progress->part;
	uint64_t generation = own_ballot > context->superblock.generation ? own_ballot
									  : context->superblock.generation;
	uint64_t now_ns = context->host->now_ns;
	/* A node that halts and resumes gets no new time for the same proposal, which must time out. */
	bool has_had_time = context->superblock.proposal.wanted && part->counted_ns > part->begun_ns;

	if (generation != part->generation || (is_in_ballot != part->is_open && !has_had_time))
		*part = (struct own_part){.generation = generation, .begun_ns = now_ns, .counted_ns = now_ns};
	part->is_open = is_in_ballot;
	if (!is_in_ballot ||
	    part->counted_ns + REACTION_NS > part->begun_ns + BALLOT_HEARTBEATS * progress_pace_ns(context) ||
	    !context_is_due(context, part->counted_ns + REACTION_NS))
		return;
	part->counted_ns = now_ns;
	context->progress->count++;
	context_wake(context, now_ns + REACTION_NS);
}

void progress_note_search(const struct context *context)
{
	const struct own_part *part = &context->progress->part;
	uint64_t taken_ns = context->host->now_ns - part->begun_ns;

	context->progress->count += part->is_open && taken_ns >= PACE_MIN_NS && taken_ns < LEG_CHANGE_NS;
}

void progress_advance(const struct context *context, bool helper_runs)
{
	struct progress *progress = context->progress;
	uint64_t now_ns = context->host->now_ns;
	bool drains = helper_runs || context->superblock.proposal.wanted;

	if (drains != progress->drain.is_running ||
	    !context_shares_epoch(context, progress->drain.generation))
		progress->drain = (struct own_drain){.is_running = drains,
						     .generation = context->superblock.generation,
						     .begun_ns = now_ns};
	/*
	 * Arm the timer, so that the counter that shows the other nodes this node's progress with its queued
	 * writes gets broadcast. progress_sample() advances the counter, but causes no broadcast.
	 */
	if (drains && progress->last.in_flight > 0)
		context_wake(context, now_ns + REACTION_NS);
	NODE_FOREACH (node, nodes_using(context)) {
		uint32_t count = context_report(context, node)->draining.count;

		/*
		 * A count of 0 is no progress: a change of the group's membership resets the count until the
		 * node reports it again.
		 */
		if (count == 0 || count == progress->seen_counts[node - 1])
			continue;
		progress->seen_counts[node - 1] = count;
		progress->seen_ns[node - 1] = now_ns;
	}
}

node_set_t progress_hung_nodes(const struct context *context, leg_set_t legs)
{
	node_set_t nodes = nodes_using(context);

	NODE_FOREACH (node, nodes)
		node_set_put(&nodes, node, (context_report(context, node)->draining.hanging & legs) != 0);
	return nodes;
}

node_set_t progress_stuck_voters(const struct context *context, leg_set_t failing)
{
	leg_set_t members = superblock_members(&context->superblock);
	node_set_t nodes = progress_hung_nodes(context, members);

	NODE_FOREACH (node, nodes)
		node_set_put(&nodes, node, context_report(context, node)->draining.is_stuck);
	return (nodes | progress_hung_nodes(context, members & ~failing)) & nodes_running(context);
}

void progress_note_health(const struct context *context, struct own_health health)
{
	context->progress->health = health;
}

bool progress_other_is_well(const struct context *context)
{
	NODE_FOREACH (node, nodes_using(context) & nodes_others(context))
		if (context_report(context, node)->draining.is_well)
			return true;
	return false;
}

struct record_progress progress_record(const struct context *context)
{
	const struct progress *progress = context->progress;
	bool is_asked = (progress_hung_nodes(context, ALL_LEGS) & nodes_others(context)) != 0;

	return (struct record_progress){.mirror = context->id,
					.count = progress->count,
					.hanging = progress->health.hanging,
					.is_stuck = progress->health.is_stuck,
					.is_well = progress->health.is_well && is_asked};
}

uint64_t progress_since_ns(const struct context *context, node_set_t nodes, uint64_t since_ns)
{
	NODE_FOREACH (node, nodes & nodes_members(context))
		if (context->progress->seen_ns[node - 1] > since_ns)
			since_ns = context->progress->seen_ns[node - 1];
	return since_ns;
}

bool progress_has_timed_out(const struct context *context, uint64_t since_ns, uint64_t timeout_ns)
{
	return context_is_due(context,
			      progress_since_ns(context, nodes_members(context), since_ns) + timeout_ns);
}
