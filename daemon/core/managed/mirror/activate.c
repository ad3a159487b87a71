/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/mirror/activate.h"

#include <errno.h>
#include <stdio.h>
#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/managed/discovery/admission.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/discovery/screening.h"
#include "daemon/core/managed/discovery/search.h"
#include "daemon/core/managed/mirror/deactivate.h"
#include "daemon/core/managed/mirror/finding.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/mirror/halt.h"
#include "daemon/core/managed/mirror/lifecycle.h"
#include "daemon/core/managed/mirror/loading.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/liveness.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/voted_legs.h"
#include "daemon/core/managed/metadata/service.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "daemon/core/managed/mirror/requests.h"
#include "daemon/core/timers.h"
#include "protocol/disk/selection.h"

/* --- commands --- */

bool activate_again(struct mirror *mirror, enum consent consent, uint64_t command)
{
	const struct context *context = &mirror->context;
	struct lifecycle *lifecycle = &mirror->lifecycle;
	const char *refusal = degraded_refusal(context, consent);
	bool degraded = consent != CONSENT_NONE;

	if (phase_has(context, TRAIT_DEACTIVATING))
		return false;
	if (refusal != NULL) {
		effect_answer(&context->host->effects, &command, -EPERM, refusal);
		return true;
	}
	if (lifecycle->command == 0)
		lifecycle->loss[0] = '\0';
	effect_answer(&context->host->effects, &lifecycle->command, -ECANCELED,
		      "this command was superseded by another `activate`");
	lifecycle->command = command;
	lifecycle->is_plain = !degraded && degraded_is_commanded(context);
	if (degraded && (mirror_is_isolated(mirror) || degraded_is_needed(context)))
		(void)halt_now(mirror);
	if (degraded && !context_is_active(context)) {
		degraded_allow(context, consent);
		search_hurry(context);
	} else {
		degraded_withdraw(&mirror->context);
	}
	if (devices_need_restoring(&mirror->devices))
		devices_restore(&mirror->devices);
	return true;
}

/* --- settling and stopped --- */

static bool wait_if_degraded(struct mirror *mirror)
{
	struct condition obstacle = degraded_obstacle(&mirror->context);

	if (obstacle.code == CONDITION_NONE)
		return false;
	(void)lifecycle_wait(mirror, obstacle);
	return true;
}

/*
 * Chooses the advice for a disk that this node lacks. It names `activate --degraded` only if that command
 * could succeed.
 */
static enum advice missing_disk_advice(const struct context *context)
{
	return degraded_is_possible(context) && !disks_lack_data(context) ? ADVICE_DEGRADED : ADVICE_DEFAULT;
}

static bool wait_for_missing_disk(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	enum condition_code code = context_superblock_is_old(context) ? WAIT_NEWER_DISK : WAIT_MISSING_DISK;

	if (nodes_others_are_running(context))
		code = WAIT_DISK_OF_OTHERS;
	return lifecycle_wait(mirror, CONDITION(code, .advice = missing_disk_advice(context)));
}

static bool begin_incarnation(struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	/* Before this node writes, the other nodes must be able to prove its death by fencing (hazard A9). */
	assert(context->host->quorate && context->host->fence_held);
	INVARIANT(devices_are_quiesced(&mirror->devices) && copier_is_idle(&mirror->copier));
	INVARIANT(IMPLIES(context_is_in_use(context), !context_superblock_is_old(context)));
	INVARIANT(IMPLIES(context_is_in_use(context) && !degraded_is_allowed(context),
			  disks_all_work(context) && range_lock_is_durable(&mirror->copier.lock)));
	INVARIANT(context_is_in_use(context) || mirror->lifecycle.freshness == DISKS_FRESH);
	INVARIANT(IMPLIES(degraded_is_next(context), standing_nodes(context, STANDING_ABSENT) == 0 &&
							 replica_is_complete(&context->host->replica)));
	degraded_enter(context);
	if (reconnect_is_interrupted(&mirror->reconnect))
		slot_resync_all(context->slot, context_regions(context));
	mirror->lifecycle.slot_version = slot_begin_incarnation(context->slot, context->host);
	voted_legs_reset(context);
	return lifecycle_move_with(mirror, PHASE_ENTERING, INCARNATION_NEW);
}

/*
 * Checks the heartbeats on the mirror's disks again after a first activation has waited for the cluster, and
 * returns true once the disks have passed. An activation that waits has not marked its slot as in use yet, so
 * the command `release` or `destroy` may have given the disks to another use meanwhile.
 */
static bool refresh_disks(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct lifecycle *lifecycle = &mirror->lifecycle;
	leg_set_t legs = superblock_members(&context->superblock) & disks_working(context);
	bool is_fresh = true;

	if (lifecycle->freshness == DISKS_FRESH || context_is_in_use(context))
		return true;
	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (leg_set_has(legs, leg) && lifecycle->freshness == DISKS_UNWATCHED)
			heartbeat_verify(context, leg);
		is_fresh = is_fresh && (!leg_set_has(legs, leg) || heartbeat_is_verified(context, leg));
	}
	lifecycle->freshness = is_fresh ? DISKS_FRESH : DISKS_RECHECKING;
	return is_fresh;
}

static bool others_are_failing_a_leg(const struct context *context)
{
	return leg_change_is_failure(&context->superblock.proposal) && nodes_others_can_serve(context);
}

/*
 * True if a node that has halted its I/O may resume under a new incarnation (activation ID). The removal of
 * its old resync lock from its slot header must be durable first, because other nodes ignore that lock only
 * while they know that the incarnation in the header has halted.
 */
static bool may_resume(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	return disks_all_work(context) && range_lock_is_durable(&mirror->copier.lock) &&
	       !nodes_are_ahead(context) && !others_are_failing_a_leg(context);
}

static bool settle(struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	if (context->role_is_lost)
		return lifecycle_wait(mirror, CONDITION(WAIT_ROLE_LOST));
	if (!lifecycle_require_cluster(mirror) || wait_if_degraded(mirror)) {
		mirror->lifecycle.freshness = DISKS_UNWATCHED;
		return false;
	}
	if (!refresh_disks(mirror))
		return lifecycle_wait(mirror, CONDITION(WAIT_DISK_RECHECK));
	if (!context_is_in_use(context))
		return degraded_gives_up_disk(context) ? lifecycle_move(mirror, PHASE_STOPPED)
						       : begin_incarnation(mirror);
	if (degraded_is_next(context)) {
		search_close_broken(context);
		ballot_unblock(&mirror->ballot);
		return begin_incarnation(mirror);
	}
	if (may_resume(mirror))
		return begin_incarnation(mirror);
	if (degraded_requests(context) && !nodes_others_are_running(context))
		return lifecycle_wait(mirror, CONDITION(WAIT_DISK_USERS));
	if (disks_all_work(context) && !nodes_are_ahead(context) && others_are_failing_a_leg(context))
		return lifecycle_wait(mirror,
				      CONDITION(WAIT_FAILURE, .leg = context->superblock.proposal.leg));
	return wait_for_missing_disk(mirror);
}

/* --- entering --- */

/*
 * Records that the activation waits for a disk that the heartbeat check has rejected, for example as a clone.
 * Unless the activation may start without that disk, its command fails after COMMAND_NS. A longer wait would
 * not help: a rejected disk does not become usable again, and only a node that is already active can fail a
 * leg that cannot be read.
 */
static bool wait_for_rejected_disk(struct mirror *mirror, unsigned leg)
{
	const struct context *context = &mirror->context;
	struct lifecycle *lifecycle = &mirror->lifecycle;

	(void)lifecycle_wait(mirror,
			     CONDITION(WAIT_REJECTED_DISK, .leg = leg, .advice = missing_disk_advice(context),
				       .detail = disk_fault_text(disks_rejection(context, leg))));
	if (lifecycle->give_up_ns == 0)
		lifecycle->give_up_ns = context->host->now_ns + COMMAND_NS;
	if (!degraded_is_allowed(context) && context_is_due(context, lifecycle->give_up_ns))
		lifecycle_fail(mirror, -EIO, condition_text(context, lifecycle->wait));
	return false;
}

/*
 * Returns the leg that holds up the activation. Among the legs that have not failed, that is one whose disk
 * does not work, or else one whose superblocks could not be read in time, or else the source.
 */
static unsigned failing_leg(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	leg_set_t members = superblock_members(&context->superblock);

	if ((members & ~disks_working(context)) != 0)
		return leg_set_first(members & ~disks_working(context));
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (superblock_read_result(context, mirror->lifecycle.superblock_ticket,
					   members & leg_bit(leg)) != SUPERBLOCK_KNOWN)
			return leg;
	return context->superblock.source;
}

static bool wait_for_failing_disk(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	unsigned leg = failing_leg(mirror);
	const struct leg_change *proposal = &context->superblock.proposal;
	enum misfit misfit = disks_get(context, leg)->fit.misfit;
	node_id_t late = rules_late_node(context);

	if (misfit != MISFIT_NONE)
		return lifecycle_wait(mirror,
				      CONDITION(WAIT_MISFIT, .leg = leg, .detail = misfit_cause(misfit),
						.remedy = misfit_remedy(misfit)));
	if (late != NODE_NONE && late != context->node && disks_can_serve(context))
		return lifecycle_wait(mirror,
				      CONDITION(WAIT_ACKNOWLEDGEMENT, .node = late, .leg = proposal->leg,
						.detail = leg_change_text(proposal)));
	if (recording_is_awaited(context))
		return lifecycle_wait(mirror, CONDITION(WAIT_RECORD));
	if (disks_is_rejected(context, leg))
		return wait_for_rejected_disk(mirror, leg);
	if (search_is_first(context, leg))
		return lifecycle_wait(mirror, CONDITION(WAIT_DISK_RECHECK));
	return lifecycle_wait(mirror, CONDITION(WAIT_FAILING_DISK, .leg = leg,
						.advice = missing_disk_advice(context)));
}

static bool enter(struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	if (wait_if_degraded(mirror))
		return false;
	/*
	 * Wait until the new slot header is durable. The other nodes know of this node by now, so a leg that
	 * refuses the header can be failed during this wait.
	 */
	if (!slot_is_durable(context->slot, mirror->lifecycle.slot_version)) {
		if (!disks_all_work(context))
			return wait_for_failing_disk(mirror);
		return lifecycle_wait(mirror, CONDITION(WAIT_SLOT_HEADER));
	}
	/*
	 * Wait until all daemons have broadcast their state, and this node's own broadcast has been
	 * delivered. Another daemon may know of a newer superblock that this node's disks do not show.
	 */
	if (!lifecycle_group_is_complete(context) || !standing_self_is_announced(context))
		return lifecycle_wait(mirror, CONDITION(WAIT_DAEMONS));
	INVARIANT(slot_is_durable(context->slot, mirror->lifecycle.slot_version));
	INVARIANT(replica_is_complete(&context->host->replica) &&
		  node_set_has(nodes_running(context), context->node));
	INVARIANT(context_report(context, context->node)->record.life == slot_header(context->slot)->life);
	mirror->lifecycle.headers_ticket = peers_ask(context->peers);
	mirror->lifecycle.superblock_ticket = superblock_read(context);
	/*
	 * Forget which regions the kernel was allowed to write before this activation; those regions are
	 * already scheduled for resync. Writes that dm-mirror has queued will mark their regions again. The
	 * exception is a node that has stopped its I/O by suspending its leg devices. Writes that wait in
	 * those devices will not mark their regions again, so the regions are then kept.
	 */
	if (!service_is_frozen(context))
		region_set_clear(&table_holder(tables_inherited(&mirror->tables))->regions);
	linger_restart(&mirror->linger);
	requests_restart(mirror);
	return lifecycle_move(mirror, PHASE_SURVEYING);
}

/* --- surveying --- */

/*
 * True once every working disk of a leg that has not failed has passed the heartbeat check. Unless this
 * daemon continues its predecessor's activation, it must also have written its first two heartbeats.
 */
static bool require_proven_disks(struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	if (disks_data_is_rejected(context))
		return lifecycle_wait_refused(mirror,
					      screening_refusal(context, context->superblock.source, false));
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (context->superblock.legs[leg].state != LEG_OUT && disks_works(context, leg) &&
		    !heartbeat_is_verified(context, leg))
			return false;
	return context->incarnation == INCARNATION_CONTINUED || heartbeat_is_settled(context);
}

/*
 * Returns true while this activation must wait for a rival: another node whose `activate --degraded` may
 * still write a new epoch to the disks. When the rival has finished, the superblocks are read again, because
 * that epoch may have reached the disks after the last read.
 */
static bool wait_if_rival(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct lifecycle *lifecycle = &mirror->lifecycle;
	node_id_t rival = degraded_rival(context);

	if (context->incarnation == INCARNATION_CONTINUED ||
	    (rival == NODE_NONE && lifecycle->rereads == superblock_forcers(context)))
		return false;
	if (rival == NODE_NONE) {
		lifecycle->rereads = superblock_forcers(context);
		lifecycle->superblock_ticket = superblock_read(context);
		return true;
	}
	lifecycle->rereads = 0;
	(void)lifecycle_wait(mirror, CONDITION(WAIT_RIVAL, .node = rival));
	return true;
}

/*
 * Returns true while a host outside the CPG group may be using the disks. If that host keeps writing, the
 * activation fails after a timeout. If two clusters start on the same disks at once, each sees the other as
 * such a host. The node with the higher ID then times out first, so that the other node can serve the mirror.
 */
static bool wait_if_outsider(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct condition wait;

	if (admission_check_outsiders(context, &wait) == ADMISSION_GRANTED)
		return false;
	(void)lifecycle_wait(mirror, wait);
	if (wait.code == WAIT_OUTSIDE_WRITER &&
	    context_is_due(context,
			   mirror->lifecycle.wait_ns + (wait.node < context->node ? 1 : 2) * FENCED_NS)) {
		log_mirror(context, LOG_WARNING, "not activated: %s", condition_text(context, wait));
		lifecycle_fail(mirror, -EBUSY, condition_text(context, wait));
		lifecycle_begin_removal(mirror);
	}
	return true;
}

/*
 * Asserts that the activation has written its slot to every leg that has not failed, and has read all of
 * those legs afterwards. That order ensures that a concurrent leg change either waits for this node's vote,
 * or is seen by this node (rule 7 of LEG-CHANGES 2).
 */
static void check_survey(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	const struct lifecycle *lifecycle = &mirror->lifecycle;
	leg_set_t members = superblock_members(&context->superblock);

	assert(peers_answered(context->peers, lifecycle->headers_ticket) &&
	       superblock_newer(context) == NULL);
	INVARIANT(!disks_data_is_rejected(context));
	for (unsigned leg = 0; leg < LEGS; leg++)
		INVARIANT(IMPLIES(leg_set_has(members & disks_working(context), leg),
				  heartbeat_is_verified(context, leg)));
	if (context->incarnation == INCARNATION_CONTINUED)
		return;
	INVARIANT(slot_is_durable(context->slot, lifecycle->slot_version) && heartbeat_is_settled(context));
	INVARIANT((members & ~disks_present(context)) == 0 &&
		  lifecycle->rereads == superblock_forcers(context));
	for (unsigned leg = 0; leg < LEGS; leg++)
		INVARIANT(IMPLIES(leg_set_has(members, leg), slot_stored_incarnation(context->slot, leg) ==
								 slot_header(context->slot)->life));
}

/*
 * Makes the mirror active once the last checks have passed. If the legs have changed since the slot was
 * written, it writes the whole slot again and returns to PHASE_ENTERING, because a disk that has joined may
 * have an old copy of the slot (hazard M11).
 */
static bool become_active(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct lifecycle *lifecycle = &mirror->lifecycle;

	if (context->role_is_lost && context->incarnation == INCARNATION_NEW)
		return halt_now(mirror);
	if (superblock_newer(context) != NULL)
		return false; /* legs/follow.c must switch to the newer superblock first */
	if (!require_proven_disks(mirror))
		return false;
	if (wait_if_degraded(mirror) || wait_if_rival(mirror))
		return false;
	if (wait_if_outsider(mirror))
		return context_phase(context) != PHASE_SURVEYING;
	if (context->incarnation == INCARNATION_CONTINUED ||
	    !superblock_legs_changed_since(&context->superblock, lifecycle->slot_generation)) {
		check_survey(mirror);
		(void)snprintf(lifecycle->loss, sizeof(lifecycle->loss), "%s", degraded_loss_text(context));
		slot_drop_beyond(context->slot, context_regions(context));
		return lifecycle_move_with(mirror, PHASE_ACTIVE, INCARNATION_VOTING);
	}
	lifecycle->slot_generation = context->superblock.generation;
	lifecycle->slot_version = slot_rewrite(context->slot, context_regions(context));
	return lifecycle_move(mirror, PHASE_ENTERING);
}

/*
 * Waits for the slot headers and superblocks that enter() has requested, and repeats a failed read of the
 * superblocks. These reads miss no leg change: a new change must wait for this node's vote, and every earlier
 * one is in a superblock on at least one disk.
 */
static bool survey(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct lifecycle *lifecycle = &mirror->lifecycle;

	if (!peers_answered(context->peers, lifecycle->headers_ticket))
		return false;
	switch (superblock_read_result(context, lifecycle->superblock_ticket,
				       superblock_members(&context->superblock))) {
	case SUPERBLOCK_PENDING: return false;
	case SUPERBLOCK_KNOWN: return become_active(mirror);
	case SUPERBLOCK_LATE:
	case SUPERBLOCK_FAILED: break;
	}
	(void)wait_for_failing_disk(mirror);
	if (context->host->now_ns >= lifecycle->poll_ns) {
		lifecycle->poll_ns = context->host->now_ns + RETRY_LATER_NS;
		lifecycle->superblock_ticket = superblock_read(context);
	}
	context_wake(context, lifecycle->poll_ns);
	return false;
}

/*
 * Returns the leg that an error message should name: the source, or another open leg in sync if the source's
 * disk is not open.
 */
static unsigned leg_relied_on(const struct context *context)
{
	leg_set_t open = superblock_in_sync(&context->superblock) & disks_present(context);

	return open == 0 || leg_set_has(open, context->superblock.source) ? context->superblock.source
									  : leg_set_first(open);
}

/*
 * Fails and undoes a new activation whose slot cannot be written to any leg in sync for COMMAND_NS. The
 * kernel may not know that an array has write-protected a disk, so only the failed writes show that.
 */
static bool give_up_if_unwritable(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct lifecycle *lifecycle = &mirror->lifecycle;

	if (lifecycle->command == 0 || context->inherited || context_devices_exist(context) ||
	    !context_is_in_use(context) || slot_is_durable(context->slot, lifecycle->slot_version) ||
	    !disks_lack_data(context))
		return false;
	if (lifecycle->give_up_ns == 0)
		lifecycle->give_up_ns = context->host->now_ns + COMMAND_NS;
	if (!context_is_due(context, lifecycle->give_up_ns))
		return false;
	lifecycle_fail(
	    mirror, -EIO,
	    effect_text(&context->host->effects,
			"writes to leg %u of %s (%s) fail, and no other leg can take over. Check its "
			"write protection, reservations and paths. Next: dmesg",
			context_number(context, leg_relied_on(context)), context->name,
			disks_get(context, leg_relied_on(context))->path));
	lifecycle_begin_removal(mirror);
	return true;
}

/*
 * Fails a new activation that has been unable to read the slot headers or its own bitmaps for some time. To
 * keep waiting could block other nodes: they cannot recover the slot of a node that is joining, and may have
 * to wait until its header is rewritten.
 */
static bool give_up_if_unreadable(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	uint64_t since_ns = peers_failing_since_ns(context->peers) != 0
				? peers_failing_since_ns(context->peers)
				: mirror->lifecycle.own_bitmaps.failing_since_ns;
	/*
	 * Allow extra time for a read from another leg. That leg may be very slow, and its latency may not
	 * have been measured yet.
	 */
	uint64_t slow_ns = 3 * disk_io_pace_ns(context, ALL_LEGS) +
			   (mirror->lifecycle.own_bitmaps.reading ? DISK_HUNG_NS : 0);

	if (context_phase(context) != PHASE_LOADING || context->inherited || since_ns == 0 ||
	    !context_is_due(context, since_ns + ISOLATION_NS + slow_ns))
		return false;
	lifecycle_fail(mirror, -EIO,
		       effect_text(&context->host->effects,
				   "leg %u of %s (%s) cannot be read, and no other leg can take over. "
				   "Next: check its cables and paths, then: mirrorlogctl scan",
				   context_number(context, leg_relied_on(context)), context->name,
				   disks_get(context, leg_relied_on(context))->path));
	return lifecycle_move(mirror, PHASE_LEAVING);
}

/*
 * A ballot that is running is allowed to end first. Once that ballot has stored its choice on the disks, the
 * start without the missing disk is committed, and can no longer be refused.
 */
bool activate_refuse_if_lapsed(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	bool is_safe_start = !degraded_is_commanded(context);
	const char *why = degraded_lapse(context);

	if (why == NULL || !ballot_is_idle(&mirror->ballot) ||
	    (context_is_in_use(context) && superblock_newer(context) != NULL))
		return false;
	why = effect_text(&context->host->effects, "the start without a disk was given up: %s", why);
	if (context_phase(context) == PHASE_LOADING && !loading_restart(mirror))
		return false;
	degraded_allow(context, CONSENT_NONE);
	if (context_is_in_use(context) && disks_all_work(context))
		return true;
	log_mirror(context, LOG_NOTICE, "%s", why);
	if (!mirror->lifecycle.is_plain || context_phase(context) == PHASE_SETTLING)
		lifecycle_fail(mirror, -EBUSY, why);
	if (context_phase(context) == PHASE_SETTLING)
		return lifecycle_move(mirror, PHASE_LEAVING);
	/*
	 * An automatic start without a disk (--start-after) is deactivated, and not merely halted. Such a
	 * start needs proof that it loses no data, and only a new activation gathers that proof again.
	 */
	if (is_safe_start && context_is_in_use(context))
		lifecycle_begin_removal(mirror);
	else
		(void)halt_now(mirror);
	return true;
}

bool activate_advance(struct mirror *mirror)
{
	if (deactivate_if_contended(mirror) || give_up_if_unwritable(mirror) || give_up_if_unreadable(mirror))
		return true;
	switch (context_phase(&mirror->context)) {
	case PHASE_FINDING: return finding_advance(mirror);
	case PHASE_LOADING: return loading_advance(mirror);
	case PHASE_SETTLING:
	case PHASE_STOPPED: return settle(mirror);
	case PHASE_ENTERING: return enter(mirror);
	default: return survey(mirror);
	}
}

/*
 * Handles a disk whose superblock needs a newer release. Once I/O is suspended for that reason, the mirror
 * stays in PHASE_STOPPED, so that this node keeps telling the others that it writes no more.
 */
bool activate_halt(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	const char *why = effect_text(&context->host->effects, SUPERBLOCK_NEWER_TEXT, context->newer_disk);

	if (!phase_has(context, TRAIT_LOADED)) {
		lifecycle_refuse(mirror, why);
		return phase_has(context, TRAIT_DEACTIVATING);
	}
	lifecycle_fail(mirror, -EINVAL, why);
	if (context_is_active(context)) {
		change_abandon(context, why);
		return lifecycle_move(mirror, PHASE_HOLDING);
	}
	devices_stop_inherited(&mirror->devices);
	/*
	 * PHASE_STOPPED tells the other nodes that this node writes no more. So enter it only if this daemon
	 * has begun an activation of its own (INCARNATION_NEW). Only then are the devices that a previous
	 * daemon has left known to be suspended.
	 */
	if (context->incarnation != INCARNATION_NEW)
		return lifecycle_wait_refused(mirror, why);
	return lifecycle_move(mirror, PHASE_STOPPED);
}
