/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/source_change.h"

#include <errno.h>
#include <syslog.h>

#include "daemon/core/backoff.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/legs/sites.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/progress.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "daemon/core/timers.h"
#include "protocol/disk/ranking.h"
#include "protocol/disk/selection.h"

/* --- what stands in the way of any change --- */

/* Returns why the source cannot be changed now, for whatever cause; NULL if it can. */
static const char *obstacle(const struct context *context)
{
	if (!context_is_active(context) || context->host->is_stopping)
		return "the mirror is not active on this node. Next: mirrorlogctl status";
	if (!context->host->quorate)
		return "without quorum the source cannot be changed";
	if (standing_nodes(context, STANDING_ABSENT) != 0)
		return "a node is unreachable, and all I/O would wait for it. Next: mirrorlogctl status";
	if (!replica_is_complete(&context->host->replica))
		return "not all daemons have joined. Next: mirrorlogctl status";
	if (!context_is_converted(context))
		return UNCONVERTED_TEXT;
	if (!disks_all_work(context))
		return "a disk does not work for this node. Next: mirrorlogctl status";
	if (superblock_rebuilding(&context->superblock) != 0 || rules_resync_is_pending(context))
		return "the source stays while regions remain to be resynced. Next: mirrorlogctl status";
	return NULL;
}

static leg_set_t outvoted_legs(const struct source_change *move)
{
	return flaws_legs_with(known_flaws_get(verify_flaws(move->verify)), FLAW_ODD, ALL_BYTES);
}

static leg_set_t other_legs(const struct superblock *superblock)
{
	return superblock_in_sync(superblock) & leg_set_except(superblock->source) &
	       ~ranking_due_for_removal(superblock);
}

/* --- an administrator's choice --- */

static leg_set_t chosen_legs(const struct context *context)
{
	leg_set_t legs = 0;

	NODE_FOREACH (node, nodes_using(context))
		legs |= context_report(context, node)->latency.chosen;
	return legs;
}

/*
 * Returns why `set-source` cannot make that leg the source now; NULL if it can. Where the legs differ,
 * applications must go on reading the data that a repair will keep.
 */
static const char *obstacle_to_choice(const struct source_change *move, unsigned leg)
{
	const struct superblock *superblock = &move->context->superblock;
	const char *why = obstacle(move->context);

	if (why != NULL)
		return why;
	if (!leg_set_has(other_legs(superblock) | leg_bit(superblock->source), leg))
		return "only a leg that is in sync, and stays, can be the source. Next: mirrorlogctl status";
	if (verify_runs_anywhere(move->verify))
		return "the source stays while the legs are being compared. Wait, or end that with `verify "
		       "--cancel`";
	if (leg_set_has(outvoted_legs(move), leg))
		return "that leg has outvoted data. Next: mirrorlogctl status";
	if (leg_set_count(superblock->listed) > LEGS_MIN && verify_source_decides(move->verify))
		return "the legs differ, and with more than two a repair may not keep that one. Next: see "
		       "\"Two legs differ\" in mirrorlog(7)";
	return NULL;
}

const char *source_change_start(struct source_change *move, const struct leg_change *numbered,
				uint64_t command)
{
	const struct context *context = move->context;
	unsigned leg = superblock_leg_of(&context->superblock, numbered->leg);

	if (!context_is_active(context))
		return obstacle(context);
	if (leg == LEGS || !uuid_equal(&context->superblock.legs[leg].disk, &numbered->disk))
		return "the legs have changed meanwhile. Next: mirrorlogctl status";
	if (move->command != 0)
		return "the source is being changed already";
	move->command = command;
	move->command_ns = context->host->now_ns;
	move->chosen = leg;
	move->must_move = false;
	return NULL;
}

/*
 * Returns why the waiting `set-source` has failed; NULL while it can still succeed. While a change of the
 * source is proposed, the command does not fail as long as the mirror is active and quorate, because the
 * leader may have decided that change already without this node's knowledge.
 */
static const char *command_failure(const struct source_change *move)
{
	const struct context *context = move->context;
	const struct move_attempt *attempt = &move->attempt;
	const char *why = obstacle_to_choice(move, move->chosen);

	if (attempt->state == ATTEMPT_OPEN && context_is_active(context) && context->host->quorate)
		return NULL;
	if (why != NULL)
		return why;
	if ((attempt->state == ATTEMPT_GIVEN_UP && attempt->to == move->chosen &&
	     move->ended_ns > move->command_ns) ||
	    progress_has_timed_out(context,
				   move->ended_ns > move->command_ns ? move->ended_ns : move->command_ns,
				   COMMAND_NS))
		return "not all nodes have agreed in time. Next, on each node: mirrorlogctl status";
	return NULL;
}

static void serve_command(struct source_change *move)
{
	const struct context *context = move->context;
	const char *failure;

	move->must_move |= context->superblock.source != move->chosen;
	if (context_is_active(context) && context->superblock.source == move->chosen &&
	    move->attempt.state != ATTEMPT_OPEN) {
		effect_answer_result(&context->host->effects, &move->command, 0, "",
				     result_of_success(move->must_move));
		return;
	}
	failure = command_failure(move);
	if (failure != NULL)
		effect_answer_result(&context->host->effects, &move->command, -EBUSY, failure,
				     RESULT(move->attempt.state == ATTEMPT_OPEN &&
						    move->attempt.to == move->chosen
						? RESULT_UNDECIDED
						: RESULT_NONE));
}

/* --- automatic changes --- */

/*
 * Returns the leg, as a set, that should replace a source with outvoted blocks (blocks that differ from the
 * majority of the legs); 0 if none may do so now. It is the best leg without such blocks. A repair keeps the
 * majority's data, so applications must read a leg that has it.
 */
static leg_set_t successor_of_outvoted(const struct source_change *move)
{
	const struct superblock *superblock = &move->context->superblock;
	leg_set_t sound = other_legs(superblock) & ~outvoted_legs(move);

	if (sound == 0 || verify_is_repairing(move->verify) || verify_source_decides(move->verify))
		return 0;
	return leg_bit(ranking_best(superblock, sound, superblock_site(superblock, superblock->source)));
}

/*
 * Returns the legs that, as the source, would make `re-add` refuse a failed disk. `re-add` needs a source
 * that has been in sync since before that disk failed.
 */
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

/*
 * Returns the legs that may replace a slow source. There are none while the legs are being compared or are
 * known to differ, because another source would then alter what applications read and what a repair keeps.
 */
static leg_set_t successors_of_slow(const struct source_change *move)
{
	const struct context *context = move->context;
	const struct superblock *superblock = &context->superblock;

	if (superblock->upkeep.settings.values[SETTING_KEEP_SOURCE] != 0 ||
	    verify_runs_anywhere(move->verify) || verify_knows_difference(move->verify))
		return 0;
	return other_legs(superblock) & latency_faster_legs(context, superblock->source) &
	       sites_possible_sources(context) &
	       ~(flaws_legs(&superblock->flaws, ALL_BYTES) | superblock->flaws.read_errors |
		 legs_that_prevent_re_add(superblock));
}

/*
 * True if a disk is so slow that the ballot for an automatic change of the source would hold up I/O for too
 * long. Always false once the change has been proposed, because aborting it would take as long as completing
 * it.
 */
static bool may_hold_io_for_long(const struct source_change *move)
{
	const struct context *context = move->context;

	return move->attempt.state != ATTEMPT_OPEN &&
	       (latency_longest_ns(context) >= MOVE_HEARTBEAT_MAX_NS ||
		disk_io_stuck_legs(context, superblock_in_sync(&context->superblock),
				   MOVE_HEARTBEAT_MAX_NS) != 0);
}

/*
 * True if the last attempt to change the source was meant to replace a source with wrong data (blocks that
 * differ from the majority of the legs), and was given up. Each attempt is normally followed by a pause. But
 * applications read the wrong data meanwhile, so the replacement of such a source waits for the pause only if
 * this function returns true.
 */
static bool has_failed_for_data(const struct source_change *move)
{
	return move->attempt.state == ATTEMPT_GIVEN_UP && move->attempt.is_for_data;
}

static leg_set_t successors(const struct source_change *move)
{
	const struct context *context = move->context;
	unsigned source = context->superblock.source;
	leg_set_t chosen = chosen_legs(context), legs = 0;
	bool is_pausing = move->attempt.state != ATTEMPT_OPEN &&
			  context->host->now_ns < move->ended_ns + move->pause_ns;

	for (leg_set_t left = chosen & leg_set_except(source); left != 0; left &= left - 1)
		if (obstacle_to_choice(move, leg_set_first(left)) == NULL)
			legs |= leg_bit(leg_set_first(left));
	if (chosen != 0)
		return legs;
	if (leg_set_has(outvoted_legs(move), source))
		legs = is_pausing && has_failed_for_data(move) ? 0 : successor_of_outvoted(move);
	else if (leg_set_has(latency_slow_legs(context), source) && !is_pausing)
		legs = successors_of_slow(move);
	return legs == 0 || obstacle(context) != NULL || may_hold_io_for_long(move) ? 0 : legs;
}

/* --- attempts, and the pause between them --- */

/*
 * Mirrors with a slow source change it one after another, because their sources may be on the same overloaded
 * array. If all of them changed at once, they would only overload the other array instead.
 */
void source_change_take_turn(const struct context *context)
{
	context->host->move_ns = context->host->now_ns + LEG_CHANGE_NS;
}

static void attempt_begins(struct source_change *move)
{
	const struct context *context = move->context;
	const struct superblock *superblock = &context->superblock;
	bool is_for_data = leg_set_has(outvoted_legs(move), superblock->source);

	if (context->host->now_ns >= move->ended_ns + 2 * MOVE_PAUSE_MAX_NS ||
	    (is_for_data && !has_failed_for_data(move)))
		move->pause_ns = 0;
	move->attempt = (struct move_attempt){.generation = superblock->generation,
					      .from = superblock->source,
					      .to = superblock->proposal.leg,
					      .state = ATTEMPT_OPEN,
					      .cause = "which is slow",
					      .is_for_data = is_for_data};
	if (chosen_legs(context) != 0)
		move->attempt.cause = "by an administrator's choice";
	else if (is_for_data)
		move->attempt.cause = "which has outvoted data";
	source_change_take_turn(context);
}

static void attempt_ends(struct source_change *move)
{
	const struct context *context = move->context;
	struct move_attempt *attempt = &move->attempt;
	bool has_moved = context->superblock.source == attempt->to &&
			 context->superblock.legs[attempt->from].state == LEG_GOOD;

	attempt->state = has_moved ? ATTEMPT_MOVED : ATTEMPT_GIVEN_UP;
	move->ended_ns = context->host->now_ns;
	context->host->move_ns = move->ended_ns + REACTION_NS;
	move->pause_ns = backoff_double(move->pause_ns, LEG_CHANGE_NS, MOVE_PAUSE_MAX_NS);
	if (!has_moved) {
		log_mirror(context, LOG_INFO, "the attempt to make leg %u the source was given up",
			   context_number(context, attempt->to));
		return;
	}
	if (move->pause_ns < MOVE_PAUSE_NS)
		move->pause_ns = MOVE_PAUSE_NS;
	log_mirror(context, LOG_NOTICE, "leg %u is now the source instead of leg %u, %s",
		   context_number(context, attempt->to), context_number(context, attempt->from),
		   attempt->cause);
}

/*
 * An automatic change of the source needs no timer, because each heartbeat of the mirror calls this function.
 */
void source_change_advance(struct source_change *move)
{
	const struct context *context = move->context;
	struct move_attempt *attempt = &move->attempt;

	if (context_is_in_use(context)) {
		if (attempt->state == ATTEMPT_OPEN && !context_shares_epoch(context, attempt->generation))
			attempt_ends(move);
		if (attempt->state != ATTEMPT_OPEN && context->superblock.proposal.moves_source)
			attempt_begins(move);
		move->successors = successors(move);
	}
	if (move->command != 0)
		serve_command(move);
}

struct record_latency source_change_record(const struct source_change *move)
{
	const struct context *context = move->context;
	struct record_latency record = latency_record(context);

	record.chosen = move->command != 0 ? leg_bit(move->chosen) : 0;
	record.successors = move->successors;
	if (move->successors != 0)
		record.generation = move->attempt.state == ATTEMPT_OPEN
					? move->attempt.generation
					: generation_decided(context->superblock.generation);
	return record;
}

/* --- for the leader --- */

static bool all_can_vote(const struct context *context)
{
	return context_is_converted(context) && rules_slots_are_accounted_for(context) &&
	       !rules_resync_is_pending(context) && nodes_requesting(context) == 0;
}

static leg_set_t common_successors(const struct context *context)
{
	leg_set_t legs = nodes_using(context) != 0 ? other_legs(&context->superblock) : 0;

	NODE_FOREACH (node, nodes_using(context)) {
		const struct record_latency *report = &context_report(context, node)->latency;

		legs &= context_shares_epoch(context, report->generation) ? report->successors : 0;
		if (legs == 0)
			return 0;
	}
	return all_can_vote(context) ? legs : 0;
}

struct leg_change source_change_due(const struct context *context)
{
	const struct superblock *superblock = &context->superblock;
	leg_set_t legs = common_successors(context);
	bool is_for_speed = legs != 0 && chosen_legs(context) == 0 &&
			    flaws_bytes(&superblock->flaws, superblock->source, FLAW_ODD) == 0;
	unsigned best;

	if (legs == 0 || !disks_all_work(context) || !superblock_is_spread(context))
		return (struct leg_change){.wanted = false};
	best = leg_set_first(legs);
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(legs, leg) &&
		    latency_lasting_ns(context, leg) < latency_lasting_ns(context, best))
			best = leg;
	/*
	 * Replace a slow source only if the new leg reads faster, because a source whose writes alone are
	 * slow may still be the better leg to read. Also wait until `move_ns`, so that the mirrors on an
	 * overloaded array change their source one at a time.
	 */
	if (is_for_speed && (context->host->now_ns < context->host->move_ns ||
			     !latency_reads_faster(context, best, superblock->source)))
		return (struct leg_change){.wanted = false};
	return (struct leg_change){.wanted = true,
				   .leg = best,
				   .state = LEG_GOOD,
				   .disk = superblock->legs[best].disk,
				   .moves_source = true};
}

bool source_change_is_wanted(const struct context *context, const struct leg_change *move)
{
	return leg_set_has(common_successors(context), move->leg);
}

bool source_change_is_confirmed(const struct context *context)
{
	NODE_FOREACH (node, nodes_using(context))
		if (context_report(context, node)->latency.generation != context->superblock.generation)
			return false;
	return true;
}

/*
 * A change of the source by `set-source` gets the full vote timeout, so that the nodes have time to vote on a
 * slow disk. Giving up earlier would gain nothing, because an abort takes as long as the decision. An
 * automatic change gets only MOVE_VOTE_NS.
 */
uint64_t source_change_deadline_ns(const struct context *context)
{
	return leg_set_has(chosen_legs(context), context->superblock.proposal.leg)
		   ? progress_since_ns(context, nodes_members(context), change_proposal_ns(context)) + VOTE_NS
		   : change_proposal_ns(context) + MOVE_VOTE_NS;
}
