/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/survivor.h"

#include "common/invariant.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/legs/sites.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "protocol/disk/ranking.h"
#include "daemon/core/timers.h"

enum check_state { CHECK_NONE, CHECK_FLUSHING, CHECK_READING, CHECK_PASSED };

static const struct machine_state STATES[] = {
    [CHECK_NONE] = {"none", TO(CHECK_FLUSHING)},
    [CHECK_FLUSHING] = {"flushing", TO(CHECK_NONE) | TO(CHECK_READING)},
    [CHECK_READING] = {"reading", TO(CHECK_NONE) | TO(CHECK_PASSED)},
    [CHECK_PASSED] = {"passed", TO(CHECK_NONE)},
};

void survivor_init(struct survivor *survivor, const struct context *context)
{
	survivor->context = context;
	for (unsigned leg = 0; leg < LEGS; leg++)
		survivor->checks[leg].states = STATES;
}

/* --- checking --- */

static bool move(struct survivor *survivor, unsigned leg, enum check_state next)
{
	bool changes = survivor->checks[leg].now != next;

	context_move(survivor->context, &survivor->checks[leg], "check of the surviving leg", next);
	return changes;
}

/*
 * Returns the legs that this node should flush and read, to show that they work before another leg is failed.
 * They are the legs that would stay in sync after a requested failure. Nothing is checked once a failure is
 * proposed, or for a request that fails no leg in sync.
 */
static leg_set_t legs_to_check(const struct context *context)
{
	leg_set_t in_sync = superblock_in_sync(&context->superblock), legs = 0;

	if (!change_failure_is_pending(context) || leg_change_is_failure(&context->superblock.proposal))
		return 0;
	/*
	 * Test no legs with a flush after this node has released its slot to leave the mirror. A disk reports
	 * the loss of its write cache only once. If it reported it to a node that is about to leave, the
	 * remaining nodes might never learn of the loss.
	 */
	if (context->incarnation == INCARNATION_RELEASED)
		return 0;
	NODE_FOREACH (node, nodes_requesting(context))
		if ((rules_legs_failed_by(context, node) & in_sync) != 0)
			legs |= in_sync & ~rules_legs_failed_by(context, node);
	return legs;
}

static bool check_advance(struct survivor *survivor, unsigned leg, bool needed)
{
	const struct context *context = survivor->context;

	if (!needed || !disks_works(context, leg))
		return move(survivor, leg, CHECK_NONE);
	if (survivor->checks[leg].now == CHECK_NONE &&
	    !disk_io_is_pending(context, FOR_SURVIVOR_FLUSH, leg_bit(leg))) {
		disk_io_flush(context, FOR_SURVIVOR_FLUSH, leg_bit(leg));
		/*
		 * Read the disk too, because the kernel does not pass a flush on to a disk without a write
		 * cache.
		 */
		heartbeat_verify(context, leg);
		return move(survivor, leg, CHECK_FLUSHING);
	}
	return survivor->checks[leg].now == CHECK_READING && heartbeat_is_verified(context, leg) &&
	       move(survivor, leg, CHECK_PASSED);
}

bool survivor_advance(struct survivor *survivor, node_set_t nodes_without_data)
{
	const struct context *context = survivor->context;
	bool stepped = survivor->generation != context->superblock.generation;
	leg_set_t needed = stepped ? 0 : legs_to_check(context);

	survivor->generation = context->superblock.generation;
	survivor->without_data = nodes_without_data;
	if (needed == 0)
		survivor->requested_ns = 0;
	else if (survivor->requested_ns == 0)
		survivor->requested_ns = context->host->now_ns;
	for (unsigned leg = 0; leg < LEGS; leg++)
		stepped |= check_advance(survivor, leg, leg_set_has(needed, leg));
	return stepped;
}

void survivor_flushed(struct survivor *survivor, unsigned leg, bool success)
{
	if (survivor->checks[leg].now == CHECK_FLUSHING)
		(void)move(survivor, leg, success ? CHECK_READING : CHECK_NONE);
}

struct record_survivor survivor_record(const struct survivor *survivor)
{
	struct record_survivor record = {.mirror = survivor->context->id, .generation = survivor->generation};

	for (unsigned leg = 0; leg < LEGS; leg++)
		record.works[leg] = survivor->checks[leg].now == CHECK_PASSED;
	return record;
}

static bool works_on(const struct context *context, const struct report *report, unsigned leg)
{
	return report != NULL && report->survivor.generation == context->superblock.generation &&
	       report->survivor.works[leg];
}

/* --- choosing --- */

/*
 * Before a leg is failed, each node tests the remaining legs with a flush and a read. True if the leader
 * should still wait for the result of `node` for `leg`: the node has neither reported that the leg works nor
 * requested its failure.
 *
 * No result is expected from a node that has this superblock and reports that it cannot lead a ballot,
 * because such a node reaches no leg in sync or has just failed to write to one.
 */
static bool check_is_expected(const struct context *context, node_id_t node, unsigned leg)
{
	const struct report *report = context_report(context, node);

	if (!node_set_has(nodes_able_to_lead(context), node) &&
	    report->record.generation == context->superblock.generation)
		return false;
	return !works_on(context, report, leg) && !leg_set_has(rules_legs_failed_by(context, node), leg);
}

/*
 * Whether the nodes at a leg's site can do without that leg, after some node has requested its failure.
 * SITE_GIVES_UP: a node at the site cannot use the leg either, or all nodes there can use another leg.
 * SITE_NEEDS_LEG: a node at the site can use the leg, and has lost another. SITE_UNDECIDED: the nodes'
 * reports show neither yet.
 */
enum site_verdict { SITE_GIVES_UP, SITE_UNDECIDED, SITE_NEEDS_LEG };

static enum site_verdict site_verdict(const struct context *context, unsigned leg)
{
	enum site_verdict verdict = SITE_GIVES_UP;

	NODE_FOREACH (node, nodes_running(context) & superblock_site(&context->superblock, leg)) {
		const struct report *report = context_report(context, node);
		leg_set_t lost = rules_legs_failed_by(context, node);
		bool has_another = false;

		if (leg_set_has(lost, leg))
			return SITE_GIVES_UP;
		for (unsigned other = 0; other < LEGS; other++)
			has_another |= other != leg && works_on(context, report, other);
		if (lost != 0 && works_on(context, report, leg) &&
		    node_set_has(nodes_able_to_lead(context), node))
			verdict = SITE_NEEDS_LEG;
		else if (!has_another && verdict == SITE_GIVES_UP)
			verdict = SITE_UNDECIDED;
	}
	return verdict;
}

static bool awaits_checks(const struct survivor *survivor, leg_set_t legs)
{
	const struct context *context = survivor->context;

	if (survivor->requested_ns == 0)
		return false;
	NODE_FOREACH (node, nodes_running(context))
		for (unsigned leg = 0; leg < LEGS; leg++)
			if (leg_set_has(legs, leg) && check_is_expected(context, node, leg))
				return !context_is_due(context, survivor->requested_ns + TURN_NS);
	return false;
}

/*
 * True if `challenger` should be kept instead of `best`, when both work on equally many nodes. The leader can
 * keep only a leg that it reaches. If it reaches both, it prefers the leg with fewer wrong or unreadable
 * blocks, or a source that may have the only good copy of a block.
 */
static bool wins_tie(const struct context *context, unsigned challenger, unsigned best)
{
	const struct superblock *superblock = &context->superblock;

	return !disks_works(context, best) ||
	       (disks_works(context, challenger) &&
		(ranking_has_worse_data(superblock, best, challenger) ||
		 (challenger == superblock->source && ranking_source_is_irreplaceable(superblock))));
}

/*
 * Returns the leg to keep: a leg in sync that no node requests to fail, or else the one that works on most of
 * the nodes that can lead.
 */
static unsigned best_leg(const struct context *context)
{
	leg_set_t in_sync = superblock_in_sync(&context->superblock);
	unsigned votes[LEGS] = {0}, best = LEGS;

	if ((in_sync & ~rules_failing_legs(context)) != 0)
		return leg_set_first(in_sync & ~rules_failing_legs(context));
	for (unsigned leg = 0; leg < LEGS; leg++) {
		NODE_FOREACH (node, nodes_able_to_lead(context))
			votes[leg] += works_on(context, context_report(context, node), leg);
		if (leg_set_has(in_sync, leg) &&
		    (best == LEGS || votes[leg] > votes[best] ||
		     (votes[leg] == votes[best] && wins_tie(context, leg, best))))
			best = leg;
	}
	return best;
}

/*
 * Returns one leg change that combines all requests to fail legs after an error, except those that would fail
 * the leg `kept`. If there is no such request, returns an administrator's request to fail a leg other than
 * `kept`. An administrator's request is never combined with another.
 */
static struct leg_change failure_besides(const struct context *context, unsigned kept)
{
	struct leg_change failure = {.wanted = false}, command = {.wanted = false};

	NODE_FOREACH (node, rules_requesting(context)) {
		const struct leg_change *request = rules_request_of(context, node);

		if (!leg_change_is_failure(request) || leg_set_has(leg_change_legs(request), kept))
			continue;
		if (rules_is_command(context, node))
			command = command.wanted ? command : *request;
		else
			failure = failure.wanted ? rules_widen(context, failure, leg_change_legs(request))
						 : *request;
	}
	return failure.wanted ? failure : command;
}

struct leg_change survivor_choose_failure(const struct survivor *survivor)
{
	const struct context *context = survivor->context;
	unsigned favoured = sites_favoured_leg(context, survivor->without_data);
	enum site_verdict verdict = survivor->requested_ns != 0 &&
					    leg_set_has(rules_failing_legs(context), favoured)
					? site_verdict(context, favoured)
					: SITE_GIVES_UP;

	if ((verdict == SITE_UNDECIDED && !context_is_due(context, survivor->requested_ns + SITE_SKEW_NS)) ||
	    awaits_checks(survivor, verdict == SITE_NEEDS_LEG ? leg_bit(favoured) : legs_to_check(context)))
		return (struct leg_change){.wanted = false};
	return failure_besides(context, verdict == SITE_NEEDS_LEG ? favoured : best_leg(context));
}

/* --- invariants --- */

void survivor_check_waits(const struct survivor *survivor)
{
	const struct context *context = survivor->context;

	if (!context_is_in_use(context))
		return;
	INVARIANT(survivor->generation == context->superblock.generation);
	INVARIANT(IMPLIES(survivor->requested_ns != 0,
			  nodes_requesting(context) != 0 &&
			      !leg_change_is_failure(&context->superblock.proposal)));
	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (survivor->checks[leg].now == CHECK_NONE)
			continue;
		INVARIANT(survivor->requested_ns != 0 && context->superblock.legs[leg].state == LEG_GOOD &&
			  disks_works(context, leg));
		INVARIANT((survivor->checks[leg].now == CHECK_FLUSHING) ==
			  disk_io_is_pending(context, FOR_SURVIVOR_FLUSH, leg_bit(leg)));
		INVARIANT(IMPLIES(survivor->checks[leg].now == CHECK_READING,
				  !heartbeat_is_verified(context, leg)));
	}
}
