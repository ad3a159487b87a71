/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/upkeep/scrub.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <syslog.h>

#include "common/invariant.h"
#include "common/memory.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/progress.h"
#include "daemon/core/managed/upkeep/claim.h"
#include "protocol/local/control.h"
#include "daemon/core/timers.h"

enum scrub_state { SCRUB_IDLE, SCRUB_WAITING, SCRUB_CLAIMING, SCRUB_RUNNING, SCRUB_RECORDING };

static const struct machine_state STATES[] = {
    [SCRUB_IDLE] = {"idle", TO(SCRUB_WAITING) | TO(SCRUB_RUNNING)},
    [SCRUB_WAITING] = {"waiting to claim", TO(SCRUB_CLAIMING) | TO(SCRUB_IDLE)},
    [SCRUB_CLAIMING] = {"claiming", TO(SCRUB_RUNNING) | TO(SCRUB_IDLE)},
    [SCRUB_RUNNING] = {"running", TO(SCRUB_RECORDING) | TO(SCRUB_IDLE)},
    [SCRUB_RECORDING] = {"recording", TO(SCRUB_IDLE)},
};

struct scrub {
	const struct context *context;
	struct verify *verify;
	struct machine state;
	uint64_t command, recording_ns;
	bool repair;
	/*
	 * A scheduled comparison of the legs is skipped if the last one is more recent than this; 0: this one
	 * is not scheduled.
	 */
	uint64_t age_s;
	/*
	 * The number of regions that the comparison of the legs has covered so far, and the number that await
	 * a resync on any node. The two times below say when the comparison and the resync have last made
	 * progress.
	 */
	uint64_t verified_regions, dirty_regions;
	uint64_t verified_ns, resynced_ns;
	bool has_stalled;
	/*
	 * The first offset at which every leg in sync may have had an unreadable or wrong block when the
	 * comparison began; UINT64_MAX: none.
	 */
	uint64_t damaged_bytes;
	leg_set_t compared; /* the legs that have been in sync since the comparison began */
	/*
	 * True if a repair keeps the data that most legs have, and not simply the source's. That is so if,
	 * when the comparison began, more than two legs were in sync or the source was known to differ from
	 * the majority.
	 */
	bool takes_vote;

	uint64_t cancel_command, cancel_begun_ns;

	struct verify_result last; /* the result of this daemon's last comparison of the legs */
	bool is_unrecorded;
	/* The comparison result in the superblock when follow_superblock() last read it. */
	struct verify_result seen;
};

struct scrub *scrub_new(const struct context *context, struct verify *verify)
{
	struct scrub *scrub = memory_new(sizeof(*scrub));

	*scrub = (struct scrub){.context = context, .verify = verify, .state.states = STATES};
	return scrub;
}

void scrub_free(struct scrub *scrub)
{
	free(scrub);
}

static bool move(struct scrub *scrub, enum scrub_state next)
{
	context_move(scrub->context, &scrub->state, "verify", next);
	return true;
}

static bool end_with(struct scrub *scrub, int error, const char *text, enum result_code code)
{
	effect_answer_result(&scrub->context->host->effects, &scrub->command, error, text, RESULT(code));
	return move(scrub, SCRUB_IDLE);
}

static bool end(struct scrub *scrub, int error, const char *text)
{
	return end_with(scrub, error, text, RESULT_NONE);
}

bool scrub_claims(const struct scrub *scrub)
{
	return scrub->state.now >= SCRUB_CLAIMING;
}

bool scrub_cancels(const struct scrub *scrub)
{
	return scrub->cancel_command != 0;
}

/* --- the result --- */

static uint64_t lower(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

/*
 * A repair or resync can lower the counts of different and unreadable regions after a comparison of the legs
 * has recorded them in the superblock. The returned result then has the lower counts, so that the superblock
 * is updated. The counts are not lowered while a comparison runs, or each repaired region would cost a
 * ballot.
 */
struct verify_result scrub_result(const struct scrub *scrub)
{
	const struct verify_findings *findings = verify_findings(scrub->verify);
	struct verify_result result = scrub->is_unrecorded ? scrub->last
							   : scrub->context->superblock.upkeep.verify;

	if (verify_progress(scrub->verify)->running)
		return result;
	result.mismatched_regions = lower(result.mismatched_regions, findings_count(&findings->different));
	result.unreadable_regions = lower(result.unreadable_regions, findings_count(&findings->unreadable));
	return result;
}

const struct flaws *scrub_flaws_to_record(const struct scrub *scrub)
{
	const struct known_flaws *known = verify_flaws(scrub->verify);
	const struct context *context = scrub->context;

	if (!known_flaws_await_record(known) ||
	    (scrub->state.now == SCRUB_RUNNING &&
	     context->host->now_ns < change_proposal_ns(context) + DISRUPTION_NS))
		return NULL;
	return known_flaws_get(known);
}

static void follow_count(const struct scrub *scrub, struct findings *findings, uint64_t count,
			 bool is_new_run)
{
	if (is_new_run || count < findings_count(findings))
		findings_adopt(findings, count, verify_progress(scrub->verify)->running);
}

static bool has_repaired(const struct verify_result *result)
{
	return result->outcome == VERIFY_REPAIRED && result->different_regions > 0;
}

/*
 * True if `result` should be recorded instead of `other`, when two comparisons of the legs (runs) have
 * overlapped. The later result wins if the counts of different regions are equal or either run has repaired
 * something. Otherwise the higher count wins, because only a repair can have ended a difference that the
 * other run has found.
 */
static bool supersedes(const struct verify_result *result, const struct verify_result *other)
{
	if (result->mismatched_regions == other->mismatched_regions || has_repaired(result) ||
	    has_repaired(other))
		return result->ended_s > other->ended_s;
	return result->mismatched_regions > other->mismatched_regions;
}

/*
 * Take the counts of different and unreadable regions from the superblock when they change there, unless this
 * node has compared the legs itself and its result is still to be recorded.
 */
static void follow_superblock(struct scrub *scrub)
{
	const struct verify_result *recorded = &scrub->context->superblock.upkeep.verify;
	struct verify_findings *findings = verify_findings(scrub->verify);
	bool has_changed = !verify_results_are_equal(recorded, &scrub->seen);
	bool is_own = verify_runs_are_equal(recorded, &scrub->last);
	bool is_new_run = !is_own && !verify_runs_are_equal(recorded, &scrub->seen);

	scrub->seen = *recorded;
	if (is_own || (is_new_run && supersedes(recorded, &scrub->last)))
		scrub->is_unrecorded = false;
	if (has_changed && !scrub->is_unrecorded) {
		follow_count(scrub, &findings->different, recorded->mismatched_regions, is_new_run);
		follow_count(scrub, &findings->unreadable, recorded->unreadable_regions, is_new_run);
	}
	findings_drop_resynced(&findings->different, scrub->context);
}

static void request_record(struct scrub *scrub, enum verify_outcome outcome)
{
	const struct context *context = scrub->context;
	bool is_complete = outcome == VERIFY_COMPLETE || outcome == VERIFY_REPAIRED;

	scrub->last = (struct verify_result){
	    .outcome = outcome,
	    .ended_s = context->host->wall_s,
	    .different_regions = verify_progress(scrub->verify)->different_regions,
	    .complete_s = is_complete ? context->host->wall_s : scrub_result(scrub).complete_s,
	    .mismatched_regions = findings_count(&verify_findings(scrub->verify)->different),
	    .unreadable_regions = findings_count(&verify_findings(scrub->verify)->unreadable)};
	scrub->is_unrecorded = true;
}

static bool finish(struct scrub *scrub, enum verify_outcome outcome)
{
	verify_stop(scrub->verify);
	if (outcome != VERIFY_COMPLETE && outcome != VERIFY_REPAIRED)
		log_mirror(scrub->context, LOG_NOTICE, "the verify was %s", verify_outcome_name(outcome));
	request_record(scrub, outcome);
	scrub->recording_ns = scrub->context->host->now_ns;
	return move(scrub, SCRUB_RECORDING);
}

static const char *odd_legs_text(const struct scrub *scrub)
{
	const struct context *context = scrub->context;
	const uint64_t *odd_regions = verify_progress(scrub->verify)->odd_regions;
	struct effect_list *effects = &context->host->effects;
	unsigned source = context_number(context, context->superblock.source);
	const char *text = "";

	for (unsigned number = 0; number < leg_set_count(context->superblock.listed); number++) {
		uint64_t regions = odd_regions[superblock_leg_of(&context->superblock, number)];

		if (regions > 0)
			text = effect_text(effects, "%s; leg %u is outvoted in %" PRIu64 " regions", text,
					   number, regions);
	}
	if (verify_progress(scrub->verify)->postponed_regions > 0)
		return effect_text(
		    effects,
		    "%s. Leg %u is the source, and was not repaired where a resync may be pending. Next: "
		    "mirrorlogctl wait %s, and repeat the command",
		    text, source, context->name);
	if (scrub->repair || flaws_bytes(known_flaws_get(verify_flaws(scrub->verify)),
					 context->superblock.source, FLAW_ODD) == 0)
		return text;
	return effect_text(
	    effects,
	    "%s. Applications read outvoted data while leg %u is the source. Next: mirrorlogctl "
	    "verify %s --repair",
	    text, source, context->name);
}

static const char *kept_copy_text(const struct scrub *scrub)
{
	const struct context *context = scrub->context;
	const char *keeps = scrub->repair ? "the repair has kept" : "a repair keeps";
	unsigned source = context->superblock.source;

	if (verify_progress(scrub->verify)->different_regions == 0)
		return "";
	if (scrub->takes_vote)
		return effect_text(&context->host->effects, "; %s the majority, or else the source", keeps);
	return effect_text(&context->host->effects, "; %s leg %u (%s), the source", keeps,
			   context_number(context, source), disks_get(context, source)->path);
}

static const char *summary(const struct scrub *scrub)
{
	const struct verify_progress *progress = verify_progress(scrub->verify);
	struct effect_list *effects = &scrub->context->host->effects;
	const char *text = effect_text(effects, "%" PRIu64 " of %" PRIu64 " regions are different",
				       progress->different_regions, progress->verified_regions);

	if (progress->unreadable_regions > 0)
		text = effect_text(effects,
				   "%s, and %" PRIu64 " unreadable on %s legs, first at offset %" PRIu64,
				   text, progress->unreadable_regions,
				   leg_set_count(superblock_in_sync(&scrub->context->superblock)) > 2
				       ? "all"
				       : "both",
				   segments_outer(superblock_segments(&scrub->context->superblock),
						  progress->unreadable_bytes));
	if (scrub->damaged_bytes != UINT64_MAX)
		text = effect_text(effects,
				   "%s; no leg was known to be sound at offset %" PRIu64
				   ", so check the data there",
				   text, scrub->damaged_bytes);
	return effect_text(effects, "%s%s%s", text, kept_copy_text(scrub), odd_legs_text(scrub));
}

/*
 * Answer the `verify` command once the superblock records its result and the bad blocks that it has found.
 * Also answer if recording them has timed out or is impossible; this node then keeps asking the leader to
 * record them.
 */
static bool await_record(struct scrub *scrub)
{
	const struct context *context = scrub->context;

	if ((scrub->is_unrecorded || scrub_flaws_to_record(scrub) != NULL) &&
	    claim_refusal(context) == NULL && !progress_has_timed_out(context, scrub->recording_ns, TURN_NS))
		return false;
	if (scrub->last.outcome == VERIFY_CANCELLED)
		return end_with(scrub, -ECANCELED, "the verify was cancelled", RESULT_CANCELLED);
	if (scrub->has_stalled)
		return end(scrub, -ETIMEDOUT,
			   "the verify has made no progress for 5 minutes. Next: mirrorlogctl status");
	if (scrub->last.outcome == VERIFY_INTERRUPTED)
		return end(scrub, -ECANCELED,
			   context_is_redundant(context) ? "the legs have changed. Next: repeat the command"
							 : "a leg is not good any more");
	return end_with(scrub, 0, summary(scrub),
			verify_progress(scrub->verify)->unreadable_regions > 0 ? RESULT_UNREADABLE
									       : RESULT_NONE);
}

/* --- starting --- */

/*
 * True if `at_s` is less than `age_s` away from now. A time far in the future is not recent, so that a clock
 * that was once far ahead does not put off all further scheduled comparisons of the legs.
 */
static bool is_recent(const struct scrub *scrub, uint64_t at_s)
{
	uint64_t now_s = scrub->context->host->wall_s;

	return at_s != 0 && (at_s > now_s ? at_s - now_s : now_s - at_s) < scrub->age_s;
}

/* Returns why a scheduled comparison of the legs is skipped; NULL if it is due. */
static const char *reason_to_skip(const struct scrub *scrub)
{
	const struct verify_result last = scrub_result(scrub);

	if (!context_is_redundant(scrub->context))
		return "skipped: only two good legs can be compared";
	if (claim_other_node(scrub->context, TASK_VERIFY) != NODE_NONE)
		return "skipped: another node is comparing the legs";
	if (is_recent(scrub, last.complete_s))
		return "skipped: the legs were compared recently";
	if (last.outcome == VERIFY_CANCELLED && is_recent(scrub, last.ended_s))
		return "skipped: the last verify was cancelled recently";
	return NULL;
}

static bool run(struct scrub *scrub)
{
	INVARIANT(context_is_active(scrub->context) && context_is_redundant(scrub->context));
	INVARIANT(IMPLIES(scrub->age_s != 0, claim_is_delivered(scrub->context, TASK_VERIFY) &&
						 claim_other_node(scrub->context, TASK_VERIFY) == NODE_NONE &&
						 !context_superblock_is_old(scrub->context)));
	verify_start(scrub->verify, scrub->repair);
	scrub->verified_ns = scrub->resynced_ns = scrub->context->host->now_ns;
	scrub->has_stalled = false;
	if (!known_flaws_find_damage(verify_flaws(scrub->verify), &scrub->damaged_bytes))
		scrub->damaged_bytes = UINT64_MAX;
	scrub->compared = superblock_in_sync(&scrub->context->superblock);
	scrub->takes_vote = leg_set_count(scrub->compared) > LEGS_MIN ||
			    flaws_bytes(known_flaws_get(verify_flaws(scrub->verify)),
					scrub->context->superblock.source, FLAW_ODD) > 0;
	return move(scrub, SCRUB_RUNNING);
}

const char *scrub_start(struct scrub *scrub, const struct control_request *command, uint64_t token)
{
	const struct context *context = scrub->context;
	const char *refusal = command->age_s == 0 ? NULL : claim_refusal(context);

	if (refusal != NULL)
		return refusal;
	if (scrub->state.now != SCRUB_IDLE && command->age_s == 0)
		return "the legs are being compared already";
	if (scrub->state.now != SCRUB_IDLE) {
		effect_answer_result(&context->host->effects, &token, 0,
				     "skipped: the legs are being compared already", RESULT(RESULT_SKIPPED));
		return NULL;
	}
	if (command->age_s == 0 && (!context_is_active(context) || !context_is_redundant(context)))
		return "only two good legs can be compared";
	INVARIANT(scrub->command == 0);
	scrub->command = token;
	scrub->repair = command->repair;
	scrub->age_s = (uint64_t)command->age_s;
	(void)(scrub->age_s == 0 ? run(scrub) : move(scrub, SCRUB_WAITING));
	return NULL;
}

/*
 * Broadcast this node's claim to run a scheduled comparison of the legs. Start the comparison once CPG has
 * delivered that claim, no other node has one, and this node has the newest superblock. A node keeps its
 * claim until its result is in the superblock, so the next node finds that result there, and does not repeat
 * the comparison.
 */
static bool claim(struct scrub *scrub)
{
	const struct context *context = scrub->context;
	const char *refusal = claim_refusal(context), *reason = reason_to_skip(scrub);

	if (refusal != NULL)
		return end(scrub, -EBUSY, refusal);
	if (reason != NULL)
		return end_with(scrub, 0, reason, RESULT_SKIPPED);
	if (scrub->state.now == SCRUB_WAITING)
		return !claim_is_delivered(context, TASK_VERIFY) && move(scrub, SCRUB_CLAIMING);
	return claim_judge(context, TASK_VERIFY) == CLAIM_WON && !context_superblock_is_old(context) &&
	       run(scrub);
}

/* --- running and cancelling --- */

static bool is_cancelled(const struct scrub *scrub)
{
	NODE_FOREACH (node, nodes_using(scrub->context) & nodes_others(scrub->context))
		if (context_report(scrub->context, node)->upkeep.cancels_verify)
			return true;
	return scrub_cancels(scrub);
}

/*
 * Record when the comparison of the legs and the resync have last made progress. A pause of the copying
 * counts as progress, because the administrator has chosen it.
 */
static void note_progress(struct scrub *scrub)
{
	const struct context *context = scrub->context;
	uint64_t verified = verify_progress(scrub->verify)->verified_regions;
	uint64_t dirty = region_set_count(slot_resync_bits(context->slot));

	NODE_FOREACH (node, nodes_using(context))
		dirty += region_set_count(&context_report(context, node)->resync_bits);
	if (dirty != scrub->dirty_regions || context->host->copying.paused)
		scrub->verified_ns = scrub->resynced_ns = context->host->now_ns;
	if (verified != scrub->verified_regions)
		scrub->verified_ns = context->host->now_ns;
	scrub->verified_regions = verified;
	scrub->dirty_regions = dirty;
}

/*
 * True if `timeout_ns` has passed since `since_ns`. If the rate of copying is limited, the timeout is
 * extended by the time that one batch of regions (a window) takes at that rate.
 */
static bool is_overdue(const struct context *context, uint64_t since_ns, uint64_t timeout_ns)
{
	uint64_t rate = context->host->copying.rate_bytes;
	uint64_t window_bytes = (uint64_t)context_window_regions(context) * context->superblock.region_bytes;

	return progress_has_timed_out(context, since_ns,
				      timeout_ns + (rate == 0 ? 0 : window_bytes / rate * CORE_NS_PER_S));
}

static bool watch(struct scrub *scrub)
{
	const struct context *context = scrub->context;
	bool awaits_resync;

	if (!verify_progress(scrub->verify)->running)
		return finish(scrub,
			      scrub->repair && findings_count(&verify_findings(scrub->verify)->different) == 0
				  ? VERIFY_REPAIRED
				  : VERIFY_COMPLETE);
	if (!context_is_redundant(context))
		return finish(scrub, VERIFY_INTERRUPTED);
	scrub->compared &= superblock_in_sync(&context->superblock);
	if (scrub->compared != superblock_in_sync(&context->superblock))
		return finish(scrub, VERIFY_INTERRUPTED);
	if (is_cancelled(scrub))
		return finish(scrub, VERIFY_CANCELLED);
	/*
	 * Have the first difference between the legs recorded in the superblock at once, as the result of an
	 * interrupted comparison. All nodes must know of it now, so that they read only the source, and it
	 * must be kept if this daemon ends before the comparison does (DATA-PATH 3.3).
	 */
	if (scrub_result(scrub).mismatched_regions == 0 &&
	    findings_count(&verify_findings(scrub->verify)->different) > 0)
		request_record(scrub, VERIFY_INTERRUPTED);
	note_progress(scrub);
	scrub->has_stalled = is_overdue(context, scrub->verified_ns, STALL_NS);
	if (scrub->has_stalled)
		return finish(scrub, VERIFY_INTERRUPTED);
	/*
	 * Suspend a scheduled comparison of the legs while copying is paused, or a resync is making progress.
	 * Regions that await a resync would be reported as different, and no administrator watches a
	 * scheduled run to recognise the false alarm.
	 */
	awaits_resync = scrub->dirty_regions > 0 &&
			!is_overdue(context, scrub->resynced_ns, 2 * POLL_IDLE_NS);
	return verify_hold(scrub->verify,
			   scrub->age_s != 0 && (context->host->copying.paused || awaits_resync));
}

const char *scrub_cancel(struct scrub *scrub, uint64_t token)
{
	const struct context *context = scrub->context;
	const char *refusal = scrub->state.now == SCRUB_RUNNING ? NULL : claim_refusal(context);

	if (refusal != NULL)
		return refusal;
	if (scrub_cancels(scrub))
		return "the verify is being cancelled already";
	if (!scrub_claims(scrub) && claim_other_node(context, TASK_VERIFY) == NODE_NONE) {
		effect_answer_result(&context->host->effects, &token, 0, "no verify is running",
				     RESULT(RESULT_UNCHANGED));
		return NULL;
	}
	INVARIANT(scrub->cancel_command == 0);
	scrub->cancel_command = token;
	scrub->cancel_begun_ns = context->host->now_ns;
	return NULL;
}

static bool await_cancellation(struct scrub *scrub)
{
	const struct context *context = scrub->context;

	if (!scrub_cancels(scrub))
		return false;
	if (!scrub_claims(scrub) && claim_other_node(context, TASK_VERIFY) == NODE_NONE &&
	    (!context->host->quorate || replica_is_complete(&context->host->replica)))
		effect_answer(&context->host->effects, &scrub->cancel_command, 0, "");
	else if (!context_is_active(context) ||
		 progress_has_timed_out(context, scrub->cancel_begun_ns, 2 * TURN_NS))
		effect_answer(&context->host->effects, &scrub->cancel_command, -EAGAIN,
			      "the verify has not ended in time. Next: mirrorlogctl status");
	return !scrub_cancels(scrub);
}

bool scrub_advance(struct scrub *scrub)
{
	follow_superblock(scrub);
	if (await_cancellation(scrub))
		return true;
	if (scrub->state.now == SCRUB_RUNNING && phase_has(scrub->context, TRAIT_PAST_REMOVAL)) {
		verify_stop(scrub->verify);
		return end(scrub, -ECANCELED, "the mirror was deactivated");
	}
	switch (scrub->state.now) {
	case SCRUB_WAITING:
	case SCRUB_CLAIMING: return claim(scrub);
	case SCRUB_RUNNING: return watch(scrub);
	case SCRUB_RECORDING: return await_record(scrub);
	default: return false;
	}
}

/* --- the differences --- */

struct listing {
	struct result_range *ranges;
	size_t count;
};

static void list_segment(const struct superblock *superblock, const struct segment *segment,
			 const struct region_set *regions, bool unreadable, struct listing *listing)
{
	uint64_t first = 0, limit = segment->inner_bytes / superblock->region_bytes;
	uint64_t segment_end_bytes = segment->inner_bytes + segment->size_bytes;

	for (; listing->count < CONTROL_RANGES_MAX && region_set_next_run(regions, limit, &first, &limit) &&
	       first * superblock->region_bytes < segment_end_bytes;
	     listing->count++) {
		uint64_t offset_bytes = first * superblock->region_bytes;
		uint64_t end_bytes = limit * superblock->region_bytes;

		if (offset_bytes < segment->inner_bytes)
			offset_bytes = segment->inner_bytes;
		if (end_bytes > segment_end_bytes)
			end_bytes = segment_end_bytes;
		listing->ranges[listing->count] = (struct result_range){segment->outer_bytes + offset_bytes -
									    segment->inner_bytes,
									end_bytes - offset_bytes, unreadable};
	}
}

static void list_ranges(const struct superblock *superblock, const struct region_set *regions,
			bool unreadable, struct listing *listing)
{
	struct segments segments = superblock_segments(superblock);

	for (unsigned i = 0; i < segments.count; i++)
		list_segment(superblock, &segments.items[i], regions, unreadable, listing);
}

const char *scrub_list_differences(const struct scrub *scrub, uint64_t token)
{
	const struct context *context = scrub->context;
	struct listing listing = {
	    .ranges = effect_memory(&context->host->effects, CONTROL_RANGES_MAX * sizeof(*listing.ranges))};

	list_ranges(&context->superblock, verify_unreadable(scrub->verify), true, &listing);
	list_ranges(&context->superblock, verify_differences(scrub->verify), false, &listing);
	effect_answer_result(&context->host->effects, &token, 0, "",
			     RESULT(RESULT_DIFFERENCES, .ranges = listing.ranges,
				    .range_count = listing.count));
	return NULL;
}

/* --- invariants --- */

void scrub_check_waits(const struct scrub *scrub)
{
	const struct context *context = scrub->context;
	unsigned state = scrub->state.now;

	INVARIANT((state == SCRUB_IDLE) == (scrub->command == 0));
	INVARIANT((state == SCRUB_RUNNING) == verify_progress(scrub->verify)->running);
	INVARIANT(IMPLIES(scrub->cancel_command != 0, context_is_active(context) && state != SCRUB_RUNNING));
	if (state == SCRUB_RUNNING)
		INVARIANT(context_is_redundant(context) &&
			  scrub->compared == superblock_in_sync(&context->superblock) &&
			  !phase_has(context, TRAIT_PAST_REMOVAL));
	else if (state != SCRUB_IDLE)
		INVARIANT(context_is_active(context) && context->host->quorate);
}
