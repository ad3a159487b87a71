/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/source_move.h"

#include <syslog.h>

#include "daemon/core/backoff.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/legs/sites.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "daemon/core/timers.h"
#include "protocol/disk/ranking.h"
#include "protocol/disk/selection.h"

#define TRIAL_ROUNDS 3

/* --- which legs may become the source --- */

/* Where the legs are known to differ, a move would change what applications read. */
static bool may_move(const struct superblock *superblock)
{
	return superblock->upkeep.settings.values[SETTING_KEEP_SOURCE] == 0 &&
	       generation_has_epoch(superblock->generation) && superblock_rebuilding(superblock) == 0 &&
	       superblock->upkeep.verify.mismatched_regions == 0 &&
	       flaws_bytes(&superblock->flaws, superblock->source, FLAW_ODD) == 0;
}

/* `re-add` refuses a disk that has failed before the source was in sync. */
static leg_set_t legs_that_prevent_re_add(const struct superblock *superblock)
{
	struct superblock moved = *superblock;
	leg_set_t legs = 0;

	for (moved.self = 0; moved.self < LEGS; moved.self++)
		for (leg_set_t failed = superblock_failed(superblock); failed != 0; failed &= failed - 1)
			if (!superblock_source_saw_failure(&moved, leg_set_first(failed)))
				legs |= leg_bit(moved.self);
	return legs;
}

static leg_set_t eligible_legs(const struct context *context)
{
	const struct superblock *superblock = &context->superblock;
	leg_set_t flawed = flaws_legs(&superblock->flaws, ALL_BYTES) | superblock->flaws.read_errors;

	if (!may_move(superblock))
		return 0;
	return superblock_in_sync(superblock) & leg_set_except(superblock->source) &
	       sites_possible_sources(context) &
	       ~(flawed | ranking_due_for_removal(superblock) | legs_that_prevent_re_add(superblock));
}

/* --- the trial --- */

static void keep_shortest(struct heartbeat_time *shortest, struct heartbeat_time time)
{
	if (time.read_ns < shortest->read_ns)
		shortest->read_ns = time.read_ns;
	if (time.total_ns < shortest->total_ns)
		shortest->total_ns = time.total_ns;
}

static bool was_timed_since(const struct context *context, unsigned leg, uint64_t since_ns)
{
	return latency_of(context, leg).begun_ns >= since_ns;
}

static void trial_advance(struct move_attempt *attempt, const struct context *context)
{
	if (attempt->rounds == TRIAL_ROUNDS || !context_is_active(context) ||
	    !context->superblock.proposal.moves_source || rules_missing_nodes(context) != 0)
		return;
	if (attempt->round_ns != 0) {
		if (!was_timed_since(context, attempt->from, attempt->round_ns) ||
		    !was_timed_since(context, attempt->to, attempt->round_ns))
			return;
		keep_shortest(&attempt->source, latency_of(context, attempt->from));
		keep_shortest(&attempt->target, latency_of(context, attempt->to));
		attempt->rounds++;
		attempt->round_ns = 0;
	}
	/* A heartbeat that is under way would take the place of the new one. */
	if (attempt->rounds == TRIAL_ROUNDS || disk_io_silence_ns(context, attempt->from) != 0 ||
	    disk_io_silence_ns(context, attempt->to) != 0)
		return;
	attempt->round_ns = context->host->now_ns;
	(void)heartbeat_hurry(context);
}

/* A source whose writes alone are slow may still be the better one to read. */
static bool trial_has_passed(const struct move_attempt *attempt)
{
	return attempt->rounds == TRIAL_ROUNDS && attempt->source.read_ns > attempt->target.read_ns &&
	       latency_is_much_longer(attempt->source.total_ns, attempt->target.total_ns);
}

static bool trial_has_failed(const struct move_attempt *attempt)
{
	return attempt->rounds == TRIAL_ROUNDS && !trial_has_passed(attempt);
}

/* --- attempts, and the pause between them --- */

/* Mirrors may share an array. If they moved together, they would take their queue along. */
void source_move_take_turn(const struct context *context)
{
	context->host->move_ns = context->host->now_ns + LEG_CHANGE_NS;
}

static void attempt_begins(struct source_move *move, const struct context *context)
{
	const struct superblock *superblock = &context->superblock;
	const struct heartbeat_time unknown = {.read_ns = NEVER_NS, .total_ns = NEVER_NS};
	bool is_loaded = !leg_set_has(latency_slow_legs(context), superblock->source);

	move->attempt = (struct move_attempt){.generation = superblock->generation,
					      .from = superblock->source,
					      .to = superblock->proposal.leg,
					      .state = ATTEMPT_OPEN,
					      .was_loaded = is_loaded,
					      .source = unknown,
					      .target = unknown};
	source_move_take_turn(context);
	if (context->host->now_ns >= move->ended_ns + 2 * MOVE_PAUSE_MAX_NS)
		move->pause_ns = move->tried_ns = 0;
	if (is_loaded && latency_lasting_ns(context, superblock->source) > move->tried_ns)
		move->tried_ns = latency_lasting_ns(context, superblock->source);
}

static void attempt_ends(struct source_move *move, const struct context *context)
{
	struct move_attempt *attempt = &move->attempt;
	bool has_moved = context->superblock.source == attempt->to &&
			 context->superblock.legs[attempt->from].state == LEG_GOOD;

	attempt->state = has_moved ? ATTEMPT_MOVED : ATTEMPT_GIVEN_UP;
	move->ended_ns = context->host->now_ns;
	context->host->move_ns = move->ended_ns + REACTION_NS;
	move->pause_ns = backoff_double(move->pause_ns, LEG_CHANGE_NS, MOVE_PAUSE_MAX_NS);
	if ((has_moved || attempt->was_loaded || trial_has_failed(attempt)) && move->pause_ns < MOVE_PAUSE_NS)
		move->pause_ns = MOVE_PAUSE_NS;
	if (!has_moved) {
		log_mirror(context, LOG_INFO, "the attempt to make leg %u the source was given up",
			   context_number(context, attempt->to));
		return;
	}
	move->tried_ns = 0;
	if (trial_has_passed(attempt))
		latency_note_slow(context, attempt->from, attempt->target.total_ns);
	log_mirror(context, LOG_NOTICE, "leg %u is now the source, because leg %u is slow",
		   context_number(context, attempt->to), context_number(context, attempt->from));
}

/* A source that was only busy may have become slow since. */
static bool is_pausing(const struct source_move *move, const struct context *context)
{
	unsigned source = context->superblock.source;

	if (move->attempt.was_loaded && move->attempt.state != ATTEMPT_MOVED &&
	    (leg_set_has(latency_slow_legs(context), source) ||
	     latency_is_much_longer(latency_lasting_ns(context, source), move->tried_ns)))
		return context->host->now_ns < move->ended_ns + LEG_CHANGE_NS;
	return context->host->now_ns < move->ended_ns + move->pause_ns;
}

/* Without load, the source is about to be found slow, or its lag is ending. */
static bool is_worth_trying(const struct source_move *move, const struct context *context)
{
	unsigned source = context->superblock.source;
	/* A queue delays only the drain, and not the rest of the ballot. */
	uint64_t max_ns = leg_set_has(latency_loaded_legs(context), source) ? VOTE_NS : MOVE_HEARTBEAT_MAX_NS;

	return leg_set_has(latency_slow_legs(context) | latency_loaded_legs(context), source) &&
	       latency_lasting_ns(context, source) < max_ns && !is_pausing(move, context);
}

static leg_set_t successors(const struct source_move *move, const struct context *context)
{
	const struct move_attempt *attempt = &move->attempt;
	leg_set_t faster = latency_faster_legs(context, context->superblock.source);

	if (faster == 0 || !disks_all_work(context) || context->host->is_stopping)
		return 0;
	if (attempt->state == ATTEMPT_OPEN)
		return trial_has_failed(attempt) ? 0 : move->successors;
	return is_worth_trying(move, context) ? faster & eligible_legs(context) : 0;
}

/* It needs no timer, because each heartbeat steps the mirror. */
void source_move_advance(struct source_move *move, const struct context *context)
{
	struct move_attempt *attempt = &move->attempt;

	if (attempt->state == ATTEMPT_OPEN && !context_shares_epoch(context, attempt->generation))
		attempt_ends(move, context);
	if (attempt->state != ATTEMPT_OPEN && context->superblock.proposal.moves_source)
		attempt_begins(move, context);
	if (attempt->state == ATTEMPT_OPEN)
		trial_advance(attempt, context);
	move->successors = successors(move, context);
}

struct record_latency source_move_record(const struct source_move *move, const struct context *context)
{
	struct record_latency record = latency_record(context);

	record.successors = move->successors;
	if (move->successors != 0)
		record.generation = move->attempt.state == ATTEMPT_OPEN && trial_has_passed(&move->attempt)
					? move->attempt.generation
					: generation_decided(context->superblock.generation);
	return record;
}

/* --- for the leader --- */

/* An older daemon would vote without holding its reads. */
static bool all_can_vote(const struct context *context)
{
	return replica_supporting(&context->host->replica, FEATURE_LATENCY) == nodes_members(context) &&
	       rules_slots_are_accounted_for(context) && !rules_resync_is_pending(context) &&
	       nodes_requesting(context) == 0;
}

static leg_set_t common_successors(const struct context *context)
{
	leg_set_t legs = nodes_using(context) != 0 ? ALL_LEGS : 0;

	NODE_FOREACH (node, nodes_using(context)) {
		const struct record_latency *report = &context_report(context, node)->latency;

		legs &= context_shares_epoch(context, report->generation) ? report->successors : 0;
		if (legs == 0)
			return 0;
	}
	return all_can_vote(context) ? legs & eligible_legs(context) : 0;
}

struct leg_change source_move_due(const struct context *context)
{
	leg_set_t legs = common_successors(context);
	unsigned best;

	if (legs == 0 || context->host->now_ns < context->host->move_ns || !disks_all_work(context) ||
	    !superblock_is_spread(context))
		return (struct leg_change){.wanted = false};
	best = leg_set_first(legs);
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(legs, leg) &&
		    latency_lasting_ns(context, leg) < latency_lasting_ns(context, best))
			best = leg;
	return (struct leg_change){.wanted = true,
				   .leg = best,
				   .state = LEG_GOOD,
				   .disk = context->superblock.legs[best].disk,
				   .moves_source = true};
}

bool source_move_is_wanted(const struct context *context)
{
	return leg_set_has(common_successors(context), context->superblock.proposal.leg);
}

bool source_move_is_confirmed(const struct context *context)
{
	NODE_FOREACH (node, nodes_using(context))
		if (context_report(context, node)->latency.generation != context->superblock.generation)
			return false;
	return true;
}
