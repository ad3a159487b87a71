/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/mirror/upkeep/scrub.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <syslog.h>

#include "common/memory.h"
#include "daemon/core/mirror/legs/rules.h"
#include "daemon/core/mirror/upkeep/claim.h"
#include "protocol/control.h"

/* For the leader to record a result, and for other nodes to cancel. */
#define PATIENCE_NS (5 * CORE_NS_PER_S)

#define RANGE_TEXT_BYTES 44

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
	uint64_t command, deadline_ns;
	bool repair;
	uint64_t age_s; /* of a scheduled run; otherwise 0 */

	uint64_t cancel_command, cancel_deadline_ns;

	struct verify_result last; /* of this daemon */
	bool is_unrecorded;
	struct verify_result seen; /* in the superblock */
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

static bool end(struct scrub *scrub, int error, const char *text)
{
	effect_answer(&scrub->context->host->effects, &scrub->command, error, text);
	return move(scrub, SCRUB_IDLE);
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

struct verify_result scrub_result(const struct scrub *scrub)
{
	struct verify_result result = scrub->last;

	if (!scrub->is_unrecorded)
		return scrub->context->label.upkeep.verify;
	result.mismatched_regions = verify_mismatched_regions(scrub->verify);
	return result;
}

/* The count of mismatches follows the superblock, unless this node knows more. */
static void follow_superblock(struct scrub *scrub)
{
	const struct verify_result *recorded = &scrub->context->label.upkeep.verify;
	const struct verify_result result = scrub_result(scrub);
	bool has_changed = !verify_results_are_equal(recorded, &scrub->seen);

	scrub->seen = *recorded;
	if (verify_results_are_equal(recorded, &result) ||
	    (has_changed && recorded->ended_s > result.ended_s))
		scrub->is_unrecorded = false;
	if (has_changed && !scrub->is_unrecorded)
		verify_set_mismatches(scrub->verify, recorded->mismatched_regions);
}

static bool finish(struct scrub *scrub, enum verify_outcome outcome)
{
	const struct context *context = scrub->context;
	bool is_complete = outcome == VERIFY_COMPLETE || outcome == VERIFY_REPAIRED;

	verify_stop(scrub->verify);
	if (!is_complete)
		log_mirror(context, LOG_NOTICE, "the verify was %s", verify_outcome_name(outcome));
	scrub->last = (struct verify_result){
	    .outcome = outcome,
	    .ended_s = context->host->wall_s,
	    .different_regions = verify_progress(scrub->verify)->different_regions,
	    .complete_s = is_complete ? context->host->wall_s : scrub_result(scrub).complete_s};
	scrub->is_unrecorded = true;
	scrub->deadline_ns = context->host->now_ns + PATIENCE_NS;
	return move(scrub, SCRUB_RECORDING);
}

/* The request stays after the answer, until a leader has recorded it. */
static bool await_record(struct scrub *scrub)
{
	const struct context *context = scrub->context;

	if (scrub->is_unrecorded && claim_refusal(context) == NULL &&
	    !context_is_due(context, scrub->deadline_ns))
		return false;
	if (scrub->last.outcome == VERIFY_CANCELLED)
		return end(scrub, -ECANCELED, CONTROL_CANCELLED);
	if (scrub->last.outcome == VERIFY_INTERRUPTED)
		return end(scrub, -ECANCELED, "a leg is not good any more");
	return end(scrub, 0,
		   effect_text(&context->host->effects, "%" PRIu64 " of %" PRIu64 " regions are different",
			       verify_progress(scrub->verify)->different_regions,
			       verify_progress(scrub->verify)->verified_regions));
}

/* --- starting --- */

/* A clock that was far ahead must not put off all further runs. */
static bool is_recent(const struct scrub *scrub, uint64_t at_s)
{
	uint64_t now_s = scrub->context->host->wall_s;

	return at_s != 0 && (at_s > now_s ? at_s - now_s : now_s - at_s) < scrub->age_s;
}

/* Why no scheduled run is due; NULL if one is. */
static const char *reason_to_skip(const struct scrub *scrub)
{
	const struct verify_result last = scrub_result(scrub);

	if (!context_legs_are_in_sync(scrub->context))
		return CONTROL_SKIPPED "only two good legs can be compared";
	if (claim_other_node(scrub->context, TASK_VERIFY) != NODE_NONE)
		return CONTROL_SKIPPED "another node is comparing the legs";
	if (is_recent(scrub, last.complete_s))
		return CONTROL_SKIPPED "the legs were compared recently";
	if (last.outcome == VERIFY_CANCELLED && is_recent(scrub, last.ended_s))
		return CONTROL_SKIPPED "the last verify was cancelled recently";
	return NULL;
}

static bool run(struct scrub *scrub)
{
	verify_start(scrub->verify, scrub->repair);
	return move(scrub, SCRUB_RUNNING);
}

const char *scrub_start(struct scrub *scrub, const struct command *command, uint64_t token)
{
	const struct context *context = scrub->context;
	const char *refusal = command->age_s == 0 ? NULL : claim_refusal(context);

	if (refusal != NULL)
		return refusal;
	if (scrub->state.now != SCRUB_IDLE && command->age_s == 0)
		return "the legs are being compared already";
	if (scrub->state.now != SCRUB_IDLE) {
		effect_answer(&context->host->effects, &token, 0,
			      CONTROL_SKIPPED "the legs are being compared already");
		return NULL;
	}
	if (command->age_s == 0 && (!context_is_active(context) || !context_legs_are_in_sync(context)))
		return "only two good legs can be compared";
	scrub->command = token;
	scrub->repair = command->repair;
	scrub->age_s = (uint64_t)command->age_s;
	(void)(scrub->age_s == 0 ? run(scrub) : move(scrub, SCRUB_WAITING));
	return NULL;
}

/* A node keeps its claim until its result is recorded, so the winner finds that result in the newest superblock. */
static bool claim(struct scrub *scrub)
{
	const struct context *context = scrub->context;
	const char *refusal = claim_refusal(context), *reason = reason_to_skip(scrub);

	if (refusal != NULL)
		return end(scrub, -EBUSY, refusal);
	if (reason != NULL)
		return end(scrub, 0, reason);
	if (scrub->state.now == SCRUB_WAITING)
		return !claim_is_delivered(context, TASK_VERIFY) && move(scrub, SCRUB_CLAIMING);
	return claim_judge(context, TASK_VERIFY) == CLAIM_WON && !context_label_is_old(context) && run(scrub);
}

/* --- running and cancelling --- */

static bool is_cancelled(const struct scrub *scrub)
{
	for (node_id_t node = 1; node <= AREAS_MAX; node++) {
		const struct said_mirror *said = context_said(scrub->context, node);

		if (node != scrub->context->node && said != NULL && said->upkeep.cancels_verify)
			return true;
	}
	return scrub_cancels(scrub);
}

static bool watch(struct scrub *scrub)
{
	const struct context *context = scrub->context;

	if (!verify_progress(scrub->verify)->running)
		return finish(scrub, scrub->repair ? VERIFY_REPAIRED : VERIFY_COMPLETE);
	if (!context_legs_are_in_sync(context))
		return finish(scrub, VERIFY_INTERRUPTED);
	if (is_cancelled(scrub))
		return finish(scrub, VERIFY_CANCELLED);
	/* Regions that await a resync would raise a false alarm, and nobody watches a scheduled run. */
	return verify_hold(scrub->verify, scrub->age_s != 0 && (context->host->copying.paused ||
								rules_resync_is_pending(context)));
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
		effect_answer(&context->host->effects, &token, 0, "no verify is running");
		return NULL;
	}
	scrub->cancel_command = token;
	scrub->cancel_deadline_ns = context->host->now_ns + 2 * PATIENCE_NS;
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
	else if (!context_is_active(context) || context_is_due(context, scrub->cancel_deadline_ns))
		effect_answer(&context->host->effects, &scrub->cancel_command, -EAGAIN,
			      "the verify has not ended in time. Next: mirrorlogctl status");
	return !scrub_cancels(scrub);
}

bool scrub_advance(struct scrub *scrub)
{
	follow_superblock(scrub);
	if (await_cancellation(scrub))
		return true;
	if (scrub->state.now == SCRUB_RUNNING && context_phase(scrub->context) >= PHASE_DROPPING) {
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

const char *scrub_list_differences(const struct scrub *scrub, uint64_t token)
{
	const struct context *context = scrub->context;
	const struct region_set *regions = verify_differences(scrub->verify);
	char *text = effect_memory(&context->host->effects, (size_t)CONTROL_RANGES_MAX * RANGE_TEXT_BYTES);
	uint64_t first = 0, limit = 0;
	size_t used = 0;

	for (unsigned i = 0; i < CONTROL_RANGES_MAX && region_set_next_run(regions, limit, &first, &limit);
	     i++) {
		uint64_t offset_bytes = first * context->label.region_bytes;
		uint64_t end_bytes = limit * context->label.region_bytes;

		if (end_bytes > context->label.size_bytes)
			end_bytes = context->label.size_bytes;
		used += (size_t)snprintf(text + used, RANGE_TEXT_BYTES, "%" PRIu64 " %" PRIu64 "\n",
					 offset_bytes, end_bytes - offset_bytes);
	}
	effect_answer(&context->host->effects, &token, 0, text);
	return NULL;
}
