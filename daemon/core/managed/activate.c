/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/activate.h"

#include <errno.h>
#include <string.h>
#include <syslog.h>

#include "daemon/core/managed/discovery/admission.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/discovery/screening.h"
#include "daemon/core/managed/discovery/search.h"
#include "daemon/core/managed/discovery/unreadable.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/lifecycle.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/cleared.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/liveness.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/pledge.h"
#include "daemon/core/managed/metadata/service.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "daemon/core/managed/refusals.h"
#include "daemon/core/managed/requests.h"

#define RETRY_NS   CORE_NS_PER_S	/* until a refused mirror with inherited devices is tried again */
#define MISSING_NS (5 * CORE_NS_PER_S)	/* other nodes have noticed by then that they have lost a disk, too */
#define STUCK_NS   (15 * CORE_NS_PER_S) /* corosync has noticed by then if the other members are lost, too */
#define GIVE_UP_NS (15 * CORE_NS_PER_S) /* a new activation waits this long for a disk that accepts writes */

static bool may_begin(struct mirror *mirror)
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

/* An inherited mirror is retried and never refused: it has devices, or other nodes may be waiting for its slot. */
static void refuse(struct mirror *mirror, const char *why)
{
	const struct context *context = &mirror->context;

	if (context_devices_exist(context) ||
	    (context->inherited && context_phase(context) == PHASE_FINDING)) {
		(void)lifecycle_wait_refused(mirror, why);
		devices_stop_inherited(&mirror->devices);
		mirror->lifecycle.retry_ns = context->host->now_ns + RETRY_NS;
		return;
	}
	effect_log(&context->host->effects, LOG_WARNING, "%s was not activated: %s", context->name, why);
	lifecycle_answer(mirror, -EINVAL, why);
	lifecycle_end(mirror);
}

/* --- commands --- */

static bool allow_degraded(struct mirror *mirror, uint64_t command)
{
	const struct context *context = &mirror->context;
	enum phase phase = context_phase(context);

	if ((!phase_has(context, TRAIT_ACTIVATING) && !degraded_is_needed(context)) ||
	    ((phase == PHASE_SETTLING || phase == PHASE_STOPPED) && nodes_others_can_serve(context)))
		return false;
	lifecycle_answer(mirror, -ECANCELED, "this command was superseded by `activate --degraded`");
	degraded_allow(context, true);
	mirror->lifecycle.command = command;
	search_hurry(context);
	if (phase != PHASE_LOADING)
		search_close_broken(context);
	return true;
}

bool activate_again(struct mirror *mirror, bool degraded, uint64_t command)
{
	if (phase_has(&mirror->context, TRAIT_DEACTIVATING))
		return false;
	if (degraded && allow_degraded(mirror, command))
		return true;
	lifecycle_answer(mirror, -ECANCELED, "this command was superseded by another `activate`");
	mirror->lifecycle.command = command;
	if (devices_damage(&mirror->devices) != NULL)
		devices_restore(&mirror->devices);
	return true;
}

/* --- finding --- */

/*
 * The UUIDs and names of this node's mirrors are unique. A command gives only one of the two, so a clash shows when the disks have
 * been found. Before the mirror has a UUID: returns a refusal if these disks belong to a mirror that this node has already.
 */
static const char *rival_has_disks(const struct mirror *mirror, const struct found_disk *disks, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		const struct mirror *rival;
		struct superblock superblock;

		if (superblock_decode(disks[i].label, &superblock) != SUPERBLOCK_GOOD)
			continue;
		rival = mirror_by_id(mirror->list, &superblock.mirror);
		if (rival != NULL)
			return effect_text(
			    &mirror->context.host->effects,
			    "another command has activated this mirror as %s. Next: mirrorlogctl "
			    "status %s",
			    rival->context.name, rival->context.name);
	}
	return NULL;
}

/* After the mirror has got its superblock: returns a refusal if another one has the name in it. */
static const char *rival_has_name(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	const struct mirror *rival;

	MIRROR_FOREACH (rival, mirror->list)
		if (rival != mirror && context_is_identified(&rival->context) &&
		    strcmp(rival->context.name, context->superblock.name) == 0)
			return effect_text(
			    &context->host->effects,
			    "its name %s belongs to the mirror %s on this node. Next: mirrorlogctl "
			    "rename %s NEWNAME",
			    context->superblock.name, rival->context.id_text, context->id_text);
	return NULL;
}

static bool begin_loading(struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	refusals_forget(context->host, &context->id);
	search_hurry(context);
	mirror->lifecycle.found_ns = context->host->now_ns;
	degraded_note_generation(context);
	heartbeat_remember(context, true);
	mirror->lifecycle.headers_ticket = peers_ask(context->peers);
	bitmaps_begin(&mirror->lifecycle.own_bitmaps, context->node);
	return lifecycle_move(mirror, PHASE_LOADING);
}

bool activate_found(struct mirror *mirror, const struct found_disk *disks, size_t count)
{
	const struct context *context = &mirror->context;
	bool is_first = !context_is_identified(context);
	const char *refusal, *clash = is_first ? rival_has_disks(mirror, disks, count) : NULL;

	if (clash != NULL) {
		refuse(mirror, clash);
		return false;
	}
	refusal = search_choose(context, disks, count);
	if (screening_is_pending(context))
		return true;
	if (!context->inherited && context_is_identified(context))
		clash = rival_has_name(mirror);
	if (clash != NULL || refusal != NULL) {
		refuse(mirror, clash != NULL ? clash : refusal);
		return true;
	}
	failed_disk_found(&mirror->failed_disk, context, disks, count);
	refusal = search_conclude(context, evidence_judge(context, false));
	if (refusal == NULL)
		(void)begin_loading(mirror);
	else if (context_devices_exist(context))
		refuse(mirror, refusal);
	else
		safe_start_begin(&mirror->safe_start, context);
	return true;
}

static bool judge_missing_disk(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct safe_start *start = &mirror->safe_start;
	const char *refusal;

	switch (safe_start_judge(start, context)) {
	case START_PENDING: return false;
	case START_DELAYED: (void)lifecycle_wait(mirror, safe_start_wait(start, context)); return true;
	case START_DECIDED: break;
	}
	refusal = context->inherited ? NULL : rival_has_name(mirror);
	if (refusal == NULL)
		refusal = search_conclude(context, safe_start_evidence(start));
	if (refusal == NULL)
		return begin_loading(mirror);
	if (!context->inherited)
		safe_start_note_refusal(start, context, refusal);
	refuse(mirror, refusal);
	return true;
}

/* No disk is read before the activation can begin, because it could change, or be reused, during that wait. */
static bool find(struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	if (safe_start_is_judging(&mirror->safe_start))
		return judge_missing_disk(mirror);
	if (!context->inherited) {
		if (!may_begin(mirror))
			return false;
		/* Their records may reject a disk. */
		if (!replica_is_complete(&context->host->replica))
			return lifecycle_wait(mirror, CONDITION(WAIT_DAEMONS));
		if (mirror->lifecycle.wait.code != WAIT_START_DELAY)
			(void)lifecycle_wait(mirror, CONDITION(CONDITION_NONE));
	}
	return search_start(context, context_is_identified(context) ? "" : context->name);
}

/* --- loading --- */

/* Another machine that uses the mirror under this node's ID, or under any ID if this node has no cluster. */
static node_id_t foreign_user(const struct context *context)
{
	const struct core_config *config = &context->host->config;

	NODE_FOREACH (node, peers_in_use(context->peers)) {
		const struct slot_header *header = peers_header(context->peers, node);

		/* The devices show that the slot is this machine's. */
		if (node == context->node && context_devices_exist(context) &&
		    peers_unreadable(context->peers, node))
			continue;
		if ((node == context->node || config->alone) &&
		    !unreadable_is_left_to_admission(context, node) && header->machine != config->machine &&
		    !host_knows_dead(context->host, node, header->machine, header->boot))
			return node;
	}
	return NODE_NONE;
}

static const char *foreign_user_text(const struct context *context, node_id_t node)
{
	if (peers_unreadable(context->peers, node))
		return effect_text(
		    &context->host->effects,
		    "the slot header of node %u is damaged or needs a newer release. Next, if no other "
		    "machine has %s active with that node ID: mirrorlogctl confirm-dead %u",
		    node, context->name, node);
	return effect_text(
	    &context->host->effects,
	    "another machine uses %s as node %u. If it is running, both need the same corosync.conf, with a "
	    "nodeid for each. If it is dead: mirrorlogctl confirm-dead %u",
	    context->name, node, node);
}

static void refuse_foreign_user(struct mirror *mirror, node_id_t node)
{
	const struct context *context = &mirror->context;
	const struct slot_header *header = peers_header(context->peers, node);

	(void)host_suspect(context->host, node, header->machine, header->boot);
	mirror->lifecycle.headers_ticket = peers_ask(context->peers);
	refuse(mirror, foreign_user_text(context, node));
}

static void search_again(struct mirror *mirror)
{
	admission_reset(&mirror->context);
	/* The proof for a safe start holds only for the disks that were found. */
	if (!degraded_is_commanded(&mirror->context))
		degraded_allow(&mirror->context, false);
	(void)lifecycle_move(mirror, PHASE_FINDING);
}

/* A node that is still loading follows no newer superblock, and holds up `activate --degraded` on the others. */
static bool has_lost_its_slot(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	return context->inherited && !disks_can_serve(context) && !mirror->lifecycle.own_bitmaps.reading &&
	       context_is_due(context, mirror->lifecycle.found_ns + MISSING_NS);
}

/* No read of the slots can end then, nor if the only disk that has them was rejected. The next search gives the reason. */
static bool abandon_slot_read(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	bool is_rejected = disks_any_has_rejection(context) && disks_read_handle(context) == 0;

	if ((!is_rejected && !has_lost_its_slot(mirror)) || !heartbeat_is_settled(context))
		return false;
	search_again(mirror);
	return true;
}

/* Returns false while this node must not write to the disks. The activation may then have ended, or begun again. */
static bool is_admitted(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct condition wait;

	switch (admission_request(context, &wait)) {
	case ADMISSION_GRANTED: (void)lifecycle_wait(mirror, CONDITION(CONDITION_NONE)); return true;
	case ADMISSION_PENDING: return lifecycle_wait(mirror, wait);
	case ADMISSION_REJECTED: search_again(mirror); return false;
	case ADMISSION_DIVERGED:
		refuse(mirror, effect_text(&context->host->effects,
					   "split brain: node %u uses another disk of %s, which this node "
					   "cannot reach. Next, on "
					   "node %u: mirrorlogctl status",
					   admission_diverged_node(context), context->name,
					   admission_diverged_node(context)));
		return false;
	case ADMISSION_TWIN:
		refuse(mirror,
		       effect_text(&context->host->effects,
				   "another host with this machine ID has %s active. Next: deactivate "
				   "it there. To share it, give each host its own /etc/machine-id, "
				   "and join them in one cluster",
				   context->name));
		return false;
	}
	return false;
}

/*
 * The inherited devices belong to an incarnation of this boot that no other node has recovered. If they are suspended, the previous daemon
 * may have reported a stop, and other nodes then ignore the marks of that incarnation.
 */
static bool incarnation_continues(const struct context *context, const struct slot_header *header)
{
	const struct core_config *config = &context->host->config;
	const struct leg_change *proposal = &context->superblock.proposal;

	if (!context_devices_exist(context) || context->was_suspended || service_is_frozen(context) ||
	    peers_is_recovered(context->peers, context->node))
		return false;
	/* The devices prove what the header said, except for a vote. The pledge covers only votes for a failure. */
	if (peers_unreadable(context->peers, context->node))
		return !proposal->wanted || leg_change_is_failure(proposal);
	return header->state == SLOT_IN_USE && header->machine == config->machine &&
	       header->boot == config->boot;
}

static bool take_over_slot(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct bitmaps *own = &mirror->lifecycle.own_bitmaps;
	struct slot_header header = *peers_header(context->peers, context->node);

	header.lock = (struct window){0};
	header.reconnect_open |= peers_unreadable(context->peers, context->node) &&
				 context_devices_exist(context);
	/* The node that has recovered this slot has resynced these regions, or has them in its own slot. */
	if (header.state == SLOT_LEFT && peers_is_recovered(context->peers, context->node))
		region_set_clear(&own->resync_bits);
	if (context_devices_exist(context))
		region_set_copy(&table_holder(tables_inherited(&mirror->tables))->regions, &own->marks);
	slot_load(context->slot, context_regions(context), &header, &own->marks, &own->beyond);
	bitmaps_take_over_resync(own, context->slot);
	region_set_clear(&own->resync_bits);
	reconnect_load(&mirror->reconnect);
	/* Only the previous daemon knew whether the last writes have failed, and which bits it had cleared recently. */
	if (!mirror->lifecycle.handed_over || !incarnation_continues(context, &header))
		slot_add_resync(context->slot, slot_marks(context->slot));
	unreadable_reclaim(context);
	if (context->inherited)
		cleared_inherit(context, incarnation_continues(context, &header) ? header.life : 0);
	mirror->lifecycle.slot_generation = context->superblock.generation;
	if (incarnation_continues(context, &header)) {
		pledge_inherit(context, context->legs_ran);
		return lifecycle_move_with(mirror, PHASE_SURVEYING, INCARNATION_CONTINUED);
	}
	/* The devices of an incarnation that is over must not write before the new one begins. */
	if (context_devices_exist(context))
		return lifecycle_move(mirror, PHASE_HOLDING);
	return lifecycle_move(mirror, context->inherited ? PHASE_STOPPED : PHASE_SETTLING);
}

static bool load(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct lifecycle *lifecycle = &mirror->lifecycle;
	node_id_t foreign;

	if (!context_is_due(context, lifecycle->retry_ns) ||
	    !peers_answered(context->peers, lifecycle->headers_ticket))
		return abandon_slot_read(mirror);
	foreign = foreign_user(context);
	if (foreign != NODE_NONE) {
		refuse_foreign_user(mirror, foreign);
		return context_phase(context) == PHASE_ENDED;
	}
	if (!is_admitted(mirror))
		return context_phase(context) != PHASE_LOADING;
	if (unreadable_awaits_heartbeats(context))
		return false;
	if (liveness_awaits_own_mode(context))
		return false;
	if (!bitmaps_advance(&lifecycle->own_bitmaps, context, FOR_OWN_BITMAPS) ||
	    !bitmaps_are_trusted(&lifecycle->own_bitmaps, context)) {
		context_wake(context, lifecycle->own_bitmaps.retry_ns);
		return abandon_slot_read(mirror);
	}
	return take_over_slot(mirror);
}

/* --- settling and stopped --- */

static bool waits_for_degraded(struct mirror *mirror)
{
	struct condition obstacle = degraded_obstacle(&mirror->context);

	if (obstacle.code == CONDITION_NONE)
		return false;
	(void)lifecycle_wait(mirror, obstacle);
	return true;
}

static bool others_fail_the_disk_too(const struct context *context)
{
	return change_nodes_failing(context, ~nodes_left_behind(context), ~disks_working(context)) != 0;
}

/* A node that has used the mirror keeps waiting for the disk. A new activation ends. */
static bool refuse_degraded(struct mirror *mirror, const char *why)
{
	lifecycle_answer(mirror, -EBUSY, why);
	degraded_allow(&mirror->context, false);
	if (!context_is_in_use(&mirror->context))
		(void)lifecycle_move(mirror, PHASE_LEAVING);
	return false;
}

/* A disk that other nodes use, or have used since the command, is not lost, whatever the administrator says. */
static bool disk_is_lost(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	node_id_t unreachable = node_set_first(nodes_unreachable(context));

	if (!nodes_others_are_running(context) && waits_for_degraded(mirror))
		return false;
	if (unreachable != NODE_NONE)
		return lifecycle_wait(mirror, liveness_explain(context, CONDITION(WAIT_UNREACHABLE_NODE,
										  .node = unreachable)));
	if (!replica_is_complete(&context->host->replica))
		return lifecycle_wait(mirror, CONDITION(WAIT_DAEMONS));
	if (!nodes_others_are_running(context) && degraded_is_overtaken(context))
		return refuse_degraded(mirror,
				       "another node has just used the disk that this one cannot "
				       "reach, and has left newer data on it. Next: mirrorlogctl scan");
	if (!nodes_others_are_running(context) || context_is_in_use(context) ||
	    others_fail_the_disk_too(context))
		return true;
	if (mirror->lifecycle.poll_ns == 0)
		mirror->lifecycle.poll_ns = context->host->now_ns + MISSING_NS;
	if (!context_is_due(context, mirror->lifecycle.poll_ns))
		return lifecycle_wait(mirror, CONDITION(WAIT_DISK_REACH));
	return refuse_degraded(
	    mirror, "other nodes use the disk that this one cannot reach. Next: mirrorlogctl scan");
}

/* What an administrator can do about a disk that this node lacks. */
static enum advice missing_disk_advice(const struct context *context)
{
	if (!degraded_is_possible(context) || disks_lack_data(context))
		return ADVICE_DEFAULT;
	return context_superblock_is_old(context) ? ADVICE_DEGRADED_DISCARDS : ADVICE_DEGRADED;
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

	if (reconnect_is_interrupted(&mirror->reconnect))
		slot_resync_all(context->slot, context_regions(context));
	mirror->lifecycle.slot_version = slot_begin_incarnation(context->slot, context->host);
	pledge_reset(context);
	return lifecycle_move_with(mirror, PHASE_ENTERING, INCARNATION_NEW);
}

/* The disks do not show an activation that waits, so `release` or `destroy` may have given them to another use meanwhile. */
static bool disks_are_fresh(struct mirror *mirror)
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

static bool settle(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	bool degraded = degraded_is_allowed(context);
	/* Other nodes go by the incarnation that they have read, so its range lock must be gone before the next one begins. */
	bool disks_are_ready = disks_all_work(context) && range_lock_is_durable(&mirror->copier.lock);
	/* It would step back at once. */
	bool is_isolated = context_is_in_use(context) && isolation_is_lasting(&mirror->isolation) &&
			   (!degraded || nodes_others_can_serve(context));

	if (!may_begin(mirror) || (degraded && !disks_all_work(context) && !disk_is_lost(mirror))) {
		mirror->lifecycle.freshness = DISKS_UNWATCHED;
		return context_phase(context) == PHASE_LEAVING;
	}
	if (context_is_in_use(context) &&
	    (context_superblock_is_old(context) || is_isolated ||
	     (!disks_are_ready && (!degraded || nodes_others_are_running(context)))))
		return wait_for_missing_disk(mirror);
	if (disks_are_fresh(mirror))
		return begin_incarnation(mirror);
	return lifecycle_wait(mirror, CONDITION(WAIT_DISK_RECHECK));
}

/* --- entering --- */

/* Only a participant can fail a leg that cannot be read, and a rejected disk does not return. So the command need not wait. */
static bool wait_for_rejected_disk(struct mirror *mirror, unsigned leg)
{
	const struct context *context = &mirror->context;
	struct lifecycle *lifecycle = &mirror->lifecycle;

	(void)lifecycle_wait(mirror,
			     CONDITION(WAIT_REJECTED_DISK, .leg = leg, .advice = missing_disk_advice(context),
				       .detail = disk_fault_text(disks_rejection(context, leg))));
	if (lifecycle->give_up_ns == 0)
		lifecycle->give_up_ns = context->host->now_ns + GIVE_UP_NS;
	if (!degraded_is_allowed(context) && context_is_due(context, lifecycle->give_up_ns))
		lifecycle_answer(mirror, -EIO, condition_text(context, lifecycle->wait));
	return false;
}

/* A member that has had an error, or else one whose superblocks could not be read in time. */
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
						.detail = leg_change_name(proposal->state)));
	if (recording_is_awaited(context))
		return lifecycle_wait(mirror, CONDITION(WAIT_RECORD));
	if (disks_is_rejected(context, leg))
		return wait_for_rejected_disk(mirror, leg);
	return lifecycle_wait(mirror, CONDITION(WAIT_FAILING_DISK, .leg = leg,
						.advice = missing_disk_advice(context)));
}

/* `activate --degraded` on another node waits while this one runs, and without all disks this one cannot become active. */
static bool holds_up_degraded(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	return nodes_waiting_to_lead(context) != 0 && !disks_all_work(context) &&
	       !leg_leader_is_eligible(&mirror->leader);
}

/* Other nodes may be waiting for this one. A new incarnation has not written yet, so it can broadcast that it has stopped. */
static bool step_back(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	node_id_t winner = degraded_winner(context);
	bool is_isolated;

	if (context->incarnation == INCARNATION_CONTINUED)
		return false;
	is_isolated = isolation_is_lasting(&mirror->isolation);
	if (!degraded_is_allowed(context))
		return (is_isolated || holds_up_degraded(mirror)) && lifecycle_move(mirror, PHASE_STOPPED);
	if (!degraded_is_outranked(context, is_isolated) || !ballot_is_idle(&mirror->ballot))
		return false;
	if (winner != NODE_NONE)
		(void)refuse_degraded(
		    mirror,
		    effect_text(&context->host->effects,
				"node %u uses the disk that this node cannot reach. Next: mirrorlogctl scan",
				winner));
	return lifecycle_move(mirror, PHASE_STOPPED);
}

static bool enter(struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	if (step_back(mirror))
		return true;
	if (waits_for_degraded(mirror))
		return false;
	/* The other nodes know of this one by now, so a leg that does not take the header is failed meanwhile. */
	if (!slot_is_durable(context->slot, mirror->lifecycle.slot_version)) {
		if (!disks_all_work(context))
			return wait_for_failing_disk(mirror);
		return lifecycle_wait(mirror, CONDITION(WAIT_SLOT_HEADER));
	}
	/* They may know of a newer superblock that this node's disks do not show. */
	if (!lifecycle_group_is_complete(context) || !nodes_self_is_announced(context))
		return lifecycle_wait(mirror, CONDITION(WAIT_DAEMONS));
	mirror->lifecycle.headers_ticket = peers_ask(context->peers);
	mirror->lifecycle.superblock_ticket = superblock_read(context);
	/* The old write-intent bits are in the resync bitmap by now. Queued writes set theirs again, unlike those in frozen legs. */
	if (!service_is_frozen(context))
		region_set_clear(&table_holder(tables_inherited(&mirror->tables))->regions);
	linger_restart(&mirror->linger);
	requests_restart(mirror);
	return lifecycle_move(mirror, PHASE_SURVEYING);
}

/* --- surveying --- */

/* Every open disk has passed the heartbeat check, and a new incarnation has begun with its two heartbeats. */
static bool disks_are_proven(struct mirror *mirror)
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

/* The disks are read again after the other command is over, because its decision may have landed last. */
static bool waits_for_rival(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct lifecycle *lifecycle = &mirror->lifecycle;
	node_id_t rival = degraded_rival(context, superblock_forcers(context));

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

/* A disk that a newer superblock has brought in may have an old copy of this node's slot (hazard M11), so it is written again. */
static bool become_active(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct lifecycle *lifecycle = &mirror->lifecycle;

	if (superblock_newer(context) != NULL)
		return false; /* legs/follow.c switches to it first */
	if (!disks_are_proven(mirror))
		return false;
	if (waits_for_degraded(mirror) || waits_for_rival(mirror))
		return false;
	if (context->incarnation == INCARNATION_CONTINUED ||
	    context_shares_epoch(context, lifecycle->slot_generation)) {
		slot_drop_beyond(context->slot, context_regions(context));
		return lifecycle_move_with(mirror, PHASE_ACTIVE, INCARNATION_VOTING);
	}
	lifecycle->slot_generation = context->superblock.generation;
	lifecycle->slot_version = slot_rewrite(context->slot, context_regions(context));
	return lifecycle_move(mirror, PHASE_ENTERING);
}

/* From now on each leg change waits for this node, and every earlier one is in a superblock on at least one disk. */
static bool survey(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct lifecycle *lifecycle = &mirror->lifecycle;

	if (step_back(mirror))
		return true;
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
		lifecycle->poll_ns = context->host->now_ns + LIFECYCLE_POLL_NS;
		lifecycle->superblock_ticket = superblock_read(context);
	}
	context_wake(context, lifecycle->poll_ns);
	return false;
}

/* For messages: the source, unless the activation has done without it. */
static unsigned leg_relied_on(const struct context *context)
{
	leg_set_t open = superblock_in_sync(&context->superblock) & disks_present(context);

	return open == 0 || leg_set_has(open, context->superblock.source) ? context->superblock.source
									  : leg_set_first(open);
}

/* The kernel may not know that an array has write-protected a disk, so only the failed writes show it. */
static bool give_up_if_unwritable(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct lifecycle *lifecycle = &mirror->lifecycle;

	if (lifecycle->command == 0 || context->inherited || context_devices_exist(context) ||
	    !context_is_in_use(context) || slot_is_durable(context->slot, lifecycle->slot_version) ||
	    !disks_lack_data(context))
		return false;
	if (lifecycle->give_up_ns == 0)
		lifecycle->give_up_ns = context->host->now_ns + GIVE_UP_NS;
	if (!context_is_due(context, lifecycle->give_up_ns))
		return false;
	lifecycle_answer(
	    mirror, -EIO,
	    effect_text(&context->host->effects,
			"writes to leg %u of %s (%s) fail, and no other leg can take over. Check its "
			"write protection, reservations and paths. Next: dmesg",
			context_number(context, leg_relied_on(context)), context->name,
			disks_get(context, leg_relied_on(context))->path));
	lifecycle_begin_removal(mirror);
	return true;
}

/* Other nodes cannot recover the slot of a node that is joining, and may have to wait until its header is rewritten. */
static bool give_up_if_unreadable(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	uint64_t since_ns = peers_failing_since_ns(context->peers) != 0
				? peers_failing_since_ns(context->peers)
				: mirror->lifecycle.own_bitmaps.failing_since_ns;

	if (context_phase(context) != PHASE_LOADING || context->inherited || since_ns == 0 ||
	    !context_is_due(context, since_ns + MISSING_NS))
		return false;
	lifecycle_answer(mirror, -EIO,
			 effect_text(&context->host->effects,
				     "leg %u of %s (%s) cannot be read, and no other leg can take over. "
				     "Next: check its cables and paths, then: mirrorlogctl scan",
				     context_number(context, leg_relied_on(context)), context->name,
				     disks_get(context, leg_relied_on(context))->path));
	return lifecycle_move(mirror, PHASE_LEAVING);
}

/* Only a new activation gathers the evidence again. */
static bool end_safe_start(struct mirror *mirror)
{
	bool is_in_use = context_is_in_use(&mirror->context);

	(void)refuse_degraded(mirror, "the start without a disk was given up, because quorum, the disks or "
				      "the node records have changed. Next: mirrorlogctl scan");
	if (is_in_use && !context_devices_exist(&mirror->context))
		lifecycle_begin_removal(mirror);
	return true;
}

bool activate_refuse_if_lapsed(struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	if (!degraded_forces(context) || !degraded_has_lapsed(context) || !context->host->quorate ||
	    !phase_has(context, TRAIT_LOADED) || !ballot_is_idle(&mirror->ballot))
		return false;
	if (!degraded_is_commanded(context))
		return end_safe_start(mirror);
	(void)refuse_degraded(
	    mirror, "while the command waited, quorum was lost or a node outside the group used the mirror. "
		    "Other nodes may have written to the missing disk. Next: mirrorlogctl scan");
	if (context->incarnation == INCARNATION_NEW)
		(void)lifecycle_move(mirror, PHASE_STOPPED);
	return true;
}

/*
 * A restarted daemon that cannot load its slot can neither vote nor remove its range lock. It cannot see whether other nodes wait
 * for that, so it gives up its incarnation if any of them can continue.
 */
void activate_freeze_if_stuck(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct lifecycle *lifecycle = &mirror->lifecycle;

	if (phase_has(context, TRAIT_LOADED) || !context_devices_exist(context) ||
	    !nodes_others_gain_by_stop(context) ||
	    !(lifecycle_is_blocked(mirror) ||
	      (context_has_superblock(context) && !disks_can_serve(context)))) {
		lifecycle->freeze_ns = 0;
		return;
	}
	if (lifecycle->freeze_ns == 0)
		lifecycle->freeze_ns = context->host->now_ns + STUCK_NS;
	if (context_is_due(context, lifecycle->freeze_ns))
		devices_freeze(&mirror->devices);
}

bool activate_advance(struct mirror *mirror)
{
	if (give_up_if_unwritable(mirror) || give_up_if_unreadable(mirror) ||
	    activate_refuse_if_lapsed(mirror))
		return true;
	switch (context_phase(&mirror->context)) {
	case PHASE_FINDING: return find(mirror);
	case PHASE_LOADING: return load(mirror);
	case PHASE_SETTLING:
	case PHASE_STOPPED: return settle(mirror);
	case PHASE_ENTERING: return enter(mirror);
	default: return survey(mirror);
	}
}

/* A suspended mirror stays in PHASE_STOPPED, where other nodes know that it has stopped. */
bool activate_halt(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	const char *why = effect_text(&context->host->effects, SUPERBLOCK_NEWER_TEXT, context->newer_disk);

	if (!phase_has(context, TRAIT_LOADED)) {
		refuse(mirror, why);
		return context_phase(context) == PHASE_ENDED;
	}
	lifecycle_answer(mirror, -EINVAL, why);
	if (context_is_active(context)) {
		change_end(context, why);
		return lifecycle_move(mirror, PHASE_HOLDING);
	}
	devices_stop_inherited(&mirror->devices);
	/* Without a new incarnation the inherited devices are not suspended, and this node must not claim to have stopped. */
	if (context->incarnation != INCARNATION_NEW)
		return lifecycle_wait_refused(mirror, why);
	return lifecycle_move(mirror, PHASE_STOPPED);
}
