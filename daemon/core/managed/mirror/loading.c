/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/mirror/loading.h"

#include "common/invariant.h"
#include "daemon/core/managed/discovery/admission.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/discovery/search.h"
#include "daemon/core/managed/discovery/unreadable.h"
#include "daemon/core/managed/mirror/lifecycle.h"
#include "daemon/core/managed/metadata/cleared.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/liveness.h"
#include "daemon/core/managed/metadata/voted_legs.h"
#include "daemon/core/managed/metadata/service.h"
#include "daemon/core/timers.h"

/*
 * Returns the node ID under which another machine uses the mirror, if that conflicts with this node;
 * otherwise NODE_NONE. In a cluster only this node's own ID conflicts. Without a cluster, any ID does.
 */
static node_id_t foreign_user(const struct context *context)
{
	const struct core_config *config = &context->host->config;

	NODE_FOREACH (node, peers_in_use(context->peers)) {
		const struct slot_header *header = peers_header(context->peers, node);

		/*
		 * This node's own slot header is unreadable, and so does not name its machine. But the
		 * mirror's devices exist here, which shows that this machine owns the slot.
		 */
		if (node == context->node && context_devices_exist(context) &&
		    peers_unreadable(context->peers, node))
			continue;
		if ((node == context->node || config->alone) &&
		    !unreadable_is_left_to_admission(context, node) && header->machine != config->machine &&
		    !standing_has_proof(context, node))
			return node;
	}
	return NODE_NONE;
}

static const char *foreign_user_text(const struct context *context, node_id_t node)
{
	node_id_t successor = liveness_successor(context, node);

	if (peers_unreadable(context->peers, node))
		return effect_text(
		    &context->host->effects,
		    "the slot header of node %u is damaged or needs a newer release. Next, if no other "
		    "machine has %s active with that node ID: mirrorlogctl confirm-dead %u",
		    node, context->name, node);
	if (successor != NODE_NONE)
		return effect_text(
		    &context->host->effects,
		    "another machine did not deactivate %s before its node ID changed from %u to %u. Next, "
		    "unless node %u is a clone with the same machine ID: mirrorlogctl confirm-dead %u",
		    context->name, node, successor, successor, node);
	return effect_text(&context->host->effects,
			   "another machine uses %s as node %u, or this one did and its machine ID has "
			   "changed. If another is running, both need the same corosync.conf, with a nodeid "
			   "for each. Otherwise: mirrorlogctl confirm-dead %u",
			   context->name, node, node);
}

static void refuse_foreign_user(struct mirror *mirror, node_id_t node)
{
	const struct context *context = &mirror->context;
	const struct slot_header *header = peers_header(context->peers, node);

	(void)host_suspect(context->host, node, header->machine, header->boot);
	mirror->lifecycle.headers_ticket = peers_ask(context->peers);
	lifecycle_refuse(mirror, foreign_user_text(context, node));
}

static void search_again(struct mirror *mirror)
{
	admission_reset(&mirror->context);
	/*
	 * Withdraw the permission to start without a disk, unless `activate --degraded` has given it. An
	 * automatic start (--start-after) has proved that nothing is lost only for the disks that the last
	 * search found.
	 */
	if (!degraded_is_commanded(&mirror->context))
		degraded_allow(&mirror->context, CONSENT_NONE);
	(void)lifecycle_move(mirror, PHASE_FINDING);
}

bool loading_restart(struct mirror *mirror)
{
	if (context_phase(&mirror->context) != PHASE_LOADING || mirror->lifecycle.own_bitmaps.reading ||
	    !heartbeat_is_settled(&mirror->context))
		return false;
	search_again(mirror);
	return true;
}

/*
 * Restarts the search if the only disk from which the slots could be read was rejected by the heartbeat
 * check, because the read could then never succeed. That search reports the reason for the rejection.
 */
static bool abandon_slot_read(struct mirror *mirror)
{
	return disks_any_has_rejection(&mirror->context) && disks_read_handle(&mirror->context) == 0 &&
	       loading_restart(mirror);
}

/*
 * Returns true once this node may write to the disks, because they are neither clones nor used by another
 * host under this node's ID (discovery/admission.h). If it returns false, the activation is waiting, has been
 * refused, or has restarted its search.
 */
static bool request_admission(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct condition wait;

	switch (admission_request(context, &wait)) {
	case ADMISSION_GRANTED: (void)lifecycle_wait(mirror, CONDITION(CONDITION_NONE)); return true;
	case ADMISSION_PENDING: return lifecycle_wait(mirror, wait);
	case ADMISSION_REJECTED: search_again(mirror); return false;
	case ADMISSION_DIVERGED:
		lifecycle_refuse(mirror,
				 effect_text(&context->host->effects,
					     "split brain: node %u uses another disk of %s, which this node "
					     "cannot reach. Next, on "
					     "node %u: mirrorlogctl status",
					     admission_diverged_node(context), context->name,
					     admission_diverged_node(context)));
		return false;
	case ADMISSION_STRANGER: lifecycle_refuse(mirror, condition_text(context, wait)); return false;
	case ADMISSION_DUPLICATE:
		lifecycle_refuse(
		    mirror, effect_text(&context->host->effects,
					"another host writes heartbeats to the disks of %s. Next: deactivate "
					"it there. To share it, join the hosts in one cluster, each with "
					"its own node ID and /etc/machine-id",
					context->name));
		return false;
	}
	return false;
}

/*
 * True if a restarted daemon may continue its predecessor's activation of the mirror, under the same
 * activation ID (incarnation), instead of beginning a new one. The devices must exist, the slot must be in
 * use by this boot, and no other node may have taken the slot over.
 *
 * Also, neither the mirror nor its leg devices may have been suspended to stop this node's I/O. The previous
 * daemon may then have reported that its I/O has ended, after which other nodes may ignore its marks.
 */
static bool incarnation_continues(const struct context *context, const struct slot_header *header)
{
	const struct core_config *config = &context->host->config;
	const struct leg_change *proposal = &context->superblock.proposal;

	if (!context_devices_exist(context) || context->was_suspended || service_is_frozen(context) ||
	    peers_is_recovered(context->peers, context->node))
		return false;
	/*
	 * If this node's slot header is unreadable, the existing devices still prove that the slot was in use
	 * by this boot. But the header may have held a vote for a leg change that is still undecided, and
	 * votes are binding. The daemon can keep to an unknown vote only if that change is a leg failure
	 * (metadata/voted_legs.h).
	 */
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

	INVARIANT(!own->reading && own->node == context->node &&
		  peers_answered(context->peers, mirror->lifecycle.headers_ticket));
	header.lock = (struct window){0};
	role_load(&mirror->role, &header);
	header.reconnect_open |= peers_unreadable(context->peers, context->node) &&
				 context_devices_exist(context);
	/*
	 * Forget the regions that awaited a resync when this node last left the mirror, if another node has
	 * since taken over the slot's bitmaps. That node has resynced those regions, or lists them in its own
	 * slot.
	 */
	if (header.state == SLOT_LEFT && peers_is_recovered(context->peers, context->node))
		region_set_clear(&own->resync_bits);
	if (context_devices_exist(context))
		region_set_copy(&table_holder(tables_inherited(&mirror->tables))->regions, &own->marks);
	slot_load(context->slot, context_regions(context), &header, &own->marks, &own->beyond);
	bitmaps_take_over_resync(own, context->slot);
	region_set_clear(&own->resync_bits);
	follow_slot_loaded(&mirror->follow);
	reconnect_load(&mirror->reconnect);
	/*
	 * Resync all marked regions, unless the previous daemon has exited in order and left a note that
	 * makes this needless (core_hand_over()). Only that daemon knew whether the last writes had failed,
	 * and which marks it had cleared recently (hazard C2).
	 */
	if (!mirror->lifecycle.handed_over || !incarnation_continues(context, &header))
		slot_add_resync(context->slot, slot_marks(context->slot));
	unreadable_reclaim(context);
	if (context->inherited)
		cleared_inherit(context, incarnation_continues(context, &header) ? header.life : 0);
	mirror->lifecycle.slot_generation = context->superblock.generation;
	if (incarnation_continues(context, &header)) {
		INVARIANT(context->inherited && context_devices_exist(context) && !context->was_suspended &&
			  !service_is_frozen(context));
		INVARIANT(slot_header(context->slot)->boot == context->host->config.boot &&
			  !peers_is_recovered(context->peers, context->node));
		voted_legs_inherit(context, context->legs_ran);
		return lifecycle_move_with(mirror, PHASE_SURVEYING, INCARNATION_CONTINUED);
	}
	if (header.state == SLOT_IN_USE && peers_is_recovered(context->peers, context->node) &&
	    !context->was_suspended)
		liveness_note_own_revival(context);
	/*
	 * The previous daemon's activation cannot continue, so suspend its devices. They must not write
	 * before a new activation has begun.
	 */
	if (context_devices_exist(context))
		return lifecycle_move(mirror, PHASE_HOLDING);
	return lifecycle_move(mirror, context->inherited ? PHASE_STOPPED : PHASE_SETTLING);
}

bool loading_advance(struct mirror *mirror)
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
		return phase_has(context, TRAIT_DEACTIVATING);
	}
	/*
	 * Each node keeps a local record of the mirror, and broadcasts it. If a record that has arrived since
	 * the search for the disks forbids a start on these disks, search again, so that the search reports
	 * the refusal.
	 */
	if (search_is_refuted(context))
		return loading_restart(mirror);
	if (!request_admission(mirror))
		return context_phase(context) != PHASE_LOADING;
	if (unreadable_awaits_heartbeats(context))
		return false;
	if (!bitmaps_advance(&lifecycle->own_bitmaps, context, FOR_OWN_BITMAPS) ||
	    !bitmaps_are_trusted(&lifecycle->own_bitmaps, context)) {
		context_wake(context, lifecycle->own_bitmaps.retry_ns);
		return abandon_slot_read(mirror);
	}
	if (!admission_is_confirmed(context))
		return false;
	return degraded_lapse(context) == NULL && take_over_slot(mirror);
}
