/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/mirror/lifecycle.h"

#include <errno.h>
#include <stdio.h>
#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/node/refusals.h"
#include "daemon/core/timers.h"

static bool permits(enum phase phase, enum incarnation incarnation)
{
	return (PHASES[phase].incarnations & TO(incarnation)) != 0;
}

void lifecycle_end_incarnation(struct mirror *mirror)
{
	assert(permits(mirror->context.phase, INCARNATION_ENDED));
	mirror->context.incarnation = INCARNATION_ENDED;
}

bool lifecycle_move(struct mirror *mirror, enum phase next)
{
	enum incarnation incarnation = mirror->context.incarnation;

	return lifecycle_move_with(mirror, next,
				   permits(next, incarnation) ? incarnation : INCARNATION_ENDED);
}

bool lifecycle_move_with(struct mirror *mirror, enum phase next, enum incarnation incarnation)
{
	assert((PHASES[mirror->context.phase].next & TO(next)) != 0 && permits(next, incarnation));
	mirror->context.phase = next;
	mirror->context.incarnation = incarnation;
	mirror->lifecycle.wait = CONDITION(CONDITION_NONE);
	if (next == PHASE_ACTIVE || phase_has(&mirror->context, TRAIT_DEACTIVATING))
		degraded_allow(&mirror->context, CONSENT_NONE);
	if (next == PHASE_ACTIVE)
		refusals_forget(mirror->context.host, &mirror->context.id, mirror->context.name);
	log_mirror(&mirror->context, LOG_DEBUG, "%s", PHASES[next].name);
	return true;
}

bool lifecycle_wait(struct mirror *mirror, struct condition wait)
{
	node_id_t too_old = node_set_first(replica_too_old(&mirror->context.host->replica));

	if (wait.code == WAIT_DAEMONS && too_old != NODE_NONE)
		wait = CONDITION(WAIT_OLD_DAEMON, .node = too_old);
	if (mirror->lifecycle.wait.code != wait.code)
		mirror->lifecycle.wait_ns = mirror->context.host->now_ns;
	mirror->lifecycle.wait = wait;
	return false;
}

bool lifecycle_wait_refused(struct mirror *mirror, const char *refusal)
{
	(void)snprintf(mirror->lifecycle.refusal, sizeof(mirror->lifecycle.refusal), "%s", refusal);
	return lifecycle_wait(mirror, CONDITION(WAIT_REFUSED, .detail = mirror->lifecycle.refusal));
}

bool lifecycle_is_blocked(const struct mirror *mirror)
{
	return condition_state(mirror->lifecycle.wait.code) == MIRROR_FAILED;
}

void lifecycle_answer(struct mirror *mirror, int error, const char *text)
{
	effect_answer(&mirror->context.host->effects, &mirror->lifecycle.command, error, text);
	degraded_withdraw(&mirror->context);
}

void lifecycle_fail(struct mirror *mirror, int error, const char *why)
{
	const struct context *context = &mirror->context;

	if (mirror->lifecycle.command != 0 && !context_devices_exist(context))
		refusals_note_failure(context->host, &context->id,
				      context_has_superblock(context) ? context->superblock.name
								      : context->name,
				      why);
	lifecycle_answer(mirror, error, why);
}

void lifecycle_begin_removal(struct mirror *mirror)
{
	devices_prepare_removal(&mirror->devices);
	(void)lifecycle_move(mirror, PHASE_REMOVING);
}

void lifecycle_end(struct mirror *mirror)
{
	INVARIANT(mirror->lifecycle.command == 0 && mirror->lifecycle.deferred_token == 0);
	INVARIANT(!change_has_command(&mirror->context) && !reservation_is_awaited(&mirror->reservation));
	INVARIANT(!context_devices_exist(&mirror->context) && devices_applying(&mirror->devices) == NULL);
	INVARIANT(!disk_io_is_pending(&mirror->context, FOR_SLOT_WRITE, ALL_LEGS) &&
		  copier_is_idle(&mirror->copier));
	INVARIANT(!disk_io_is_pending(&mirror->context, FOR_HEARTBEAT, ALL_LEGS));
	visibility_end(&mirror->visibility);
	recording_end(&mirror->context);
	heartbeat_remember(&mirror->context, false);
	(void)lifecycle_move(mirror, PHASE_ENDED);
}

bool lifecycle_group_is_complete(const struct context *context)
{
	NODE_FOREACH (node, nodes_using(context) & nodes_others(context))
		if (context_report(context, node)->record.stamp == 0)
			return false;
	return replica_is_complete(&context->host->replica);
}

bool lifecycle_require_cluster(struct mirror *mirror)
{
	const struct host *host = mirror->context.host;

	if (!host->quorate)
		return lifecycle_wait(mirror, CONDITION(WAIT_QUORUM));
	if (!host->fence_held)
		return lifecycle_wait(mirror,
				      CONDITION(host->config.fencing == FENCING_PROGRAM ? WAIT_FENCE_PROGRAM
											: WAIT_DLM));
	return true;
}

/*
 * A mirror inherited from the previous daemon is retried instead of refused, because it has devices, or other
 * nodes may be waiting for its slot.
 */
void lifecycle_refuse(struct mirror *mirror, const char *why)
{
	const struct context *context = &mirror->context;

	if (context_devices_exist(context) ||
	    (context->inherited && context_phase(context) == PHASE_FINDING)) {
		(void)lifecycle_wait_refused(mirror, why);
		devices_stop_inherited(&mirror->devices);
		mirror->lifecycle.retry_ns = context->host->now_ns + RETRY_LATER_NS;
		return;
	}
	effect_log(&context->host->effects, LOG_WARNING, "%s was not activated: %s", context->name, why);
	lifecycle_fail(mirror, -EINVAL, why);
	/*
	 * Let a heartbeat in flight end first. The next activation would write the same block, and the two
	 * writes could land in either order (hazard R8).
	 */
	if (disk_io_is_pending(context, FOR_HEARTBEAT, ALL_LEGS))
		(void)lifecycle_move(mirror, PHASE_LEAVING);
	else
		lifecycle_end(mirror);
}

void lifecycle_check_invariants(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	const struct slot_header *header = slot_header(context->slot);

	switch (context->incarnation) {
	case INCARNATION_NONE:
		INVARIANT(ballot_is_idle(&mirror->ballot) && copier_is_idle(&mirror->copier));
		break;
	case INCARNATION_NEW:
	case INCARNATION_CONTINUED:
	case INCARNATION_VOTING:
		INVARIANT(header->state == SLOT_IN_USE && header->life != 0 &&
			  header->boot == context->host->config.boot);
		break;
	case INCARNATION_RELEASED: INVARIANT(header->state != SLOT_IN_USE && header->lock.count == 0); break;
	case INCARNATION_ENDED: break;
	}
	/*
	 * Other nodes ignore the marks and the resync lock of a node that reports that it has stopped, so
	 * such a node must do no data I/O.
	 */
	INVARIANT(IMPLIES(context->phase == PHASE_STOPPED || context->incarnation == INCARNATION_NEW,
			  copier_is_idle(&mirror->copier) && slot_recovery_is_idle(&mirror->recovery) &&
			      context->devices.now != DEVICES_LIVE));
	INVARIANT(IMPLIES(phase_has(context, TRAIT_PAST_REMOVAL), !context_devices_exist(context)));
	INVARIANT(IMPLIES(context->phase == PHASE_FINISHING,
			  !disk_io_is_pending(context, FOR_SLOT_WRITE, ALL_LEGS)));
}

void lifecycle_check_waits(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	const struct lifecycle *lifecycle = &mirror->lifecycle;

	INVARIANT(IMPLIES(lifecycle->deferred_token != 0, context->phase == PHASE_HOLDING));
	INVARIANT(IMPLIES(context->phase == PHASE_ACTIVE,
			  lifecycle->wait.code == CONDITION_NONE && !context_needs_upgrade(context) &&
			      (lifecycle->stranded_ns == 0 ||
			       lifecycle->stranded_ns == hang_alone_since_ns(&mirror->hang))));
	INVARIANT(IMPLIES(context->phase == PHASE_SETTLING || context->phase == PHASE_STOPPED ||
			      context->phase == PHASE_ENTERING,
			  lifecycle->wait.code != CONDITION_NONE));
	if (context->phase == PHASE_ABANDONING) {
		INVARIANT(devices_applying(&mirror->devices) != NULL);
		return;
	}
	INVARIANT(IMPLIES(lifecycle->stranded_ns != 0,
			  context_devices_exist(context) && nodes_others_can_serve(context)));
}
