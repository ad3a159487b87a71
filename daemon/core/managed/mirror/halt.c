/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/mirror/halt.h"

#include <syslog.h>

#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/mirror/lifecycle.h"
#include "daemon/core/managed/mirror/loading.h"
#include "daemon/core/managed/mirror/private.h"
#include "daemon/core/timers.h"

/* --- when to halt --- */

/*
 * Returns the legs in sync that have hung for this node, if the proposal fails only rebuilding legs. No error
 * ends a hang of the last leg (faults/hang.c), and the node can neither vote there nor read the other votes.
 * It need not wait for its flush either: if that reveals a lost cache, there is no other leg to keep.
 */
static leg_set_t hanging_last_legs(const struct context *context)
{
	const struct superblock *superblock = &context->superblock;
	leg_set_t kept = superblock_kept(superblock, &superblock->proposal);

	if (!leg_change_is_failure(&superblock->proposal) || kept != superblock_in_sync(superblock))
		return 0;
	return disk_io_stuck_legs(context, kept, HAND_OVER_NS + disk_io_pace_ns(context, kept));
}

/*
 * True if this node can use a leg that stays in sync under the proposed leg change. One such leg suffices,
 * because any other leg that this node lacks will be failed too.
 *
 * But while any node's kernel is reconnecting to its daemon, the source may have the only copy of a write,
 * and so cannot be failed (hazard K2). If the change keeps the source, this node then needs the source
 * itself.
 */
static bool reaches_kept_leg(const struct context *context)
{
	leg_set_t kept = superblock_kept(&context->superblock, &context->superblock.proposal);

	return (disks_serving(context) & ~hanging_last_legs(context)) != 0 &&
	       !(leg_set_has(kept, context->superblock.source) && disks_lack_reconnecting_source(context));
}

/*
 * True if other nodes follow a newer superblock than this node, or if this node blocks another node's
 * `activate --degraded`. That command waits until no other node runs the mirror. This node blocks it by still
 * running the mirror although it lacks a disk, and cannot lead a ballot to fail that leg.
 */
static bool is_left_out(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	return nodes_are_ahead(context) ||
	       ((nodes_waiting_to_lead(context) & nodes_others(context)) != 0 && !disks_all_work(context) &&
		!leg_leader_is_eligible(&mirror->leader));
}

/*
 * True if this node has yet to store its vote, or the removal of its resync lock, in its slot header. A vote
 * does not count as owed if the node withholds it on purpose, because a leg that the ballot would keep has
 * lost its write cache (rule 10 of LEG-CHANGES 2).
 */
static bool owes_slot_write(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	if (!context->superblock.proposal.wanted)
		return nodes_others_are_present(context) && copier_is_idle(&mirror->copier) &&
		       !range_lock_is_durable(&mirror->copier.lock);
	if (rules_has_voted(context, context->node) && (reaches_kept_leg(context) || disks_all_work(context)))
		return false;
	return (nodes_others_are_present(context) || context_is_active(context)) &&
	       !participant_objection(context, &mirror->ballot).wanted;
}

/*
 * True if this node is late with its vote to fail a leg, so that the timeout runs after which it halts its
 * I/O. There are two conditions. Another node that can lead the ballot must have voted already, because a
 * cause that delays all nodes must not halt them all. And this node's flush of the legs must have ended,
 * because the node has to withhold its vote if that flush reveals a lost write cache.
 */
static bool vote_delay_counts(const struct context *context)
{
	return leg_change_is_failure(&context->superblock.proposal) &&
	       (nodes_able_to_lead(context) & nodes_others(context) & ~rules_missing_voters(context)) != 0 &&
	       !disk_io_is_pending(context, FOR_LEG_FLUSH, ALL_LEGS);
}

/*
 * Returns true once this node has, for HALT_NS and without making progress, owed the other nodes a write of
 * its slot header, such as its vote. While `is_excused` is set, the timer is paused, but not reset. With a
 * reset, a disk that fails every retry would keep the node from ever halting its I/O.
 */
static bool track_lateness(struct mirror *mirror, bool owes, bool is_excused)
{
	const struct context *context = &mirror->context;
	struct halt *halt = &mirror->halt;
	uint64_t now_ns = context->host->now_ns;

	halt->awaited_ns += halt->excused_ns != 0 ? now_ns - halt->excused_ns : 0;
	halt->excused_ns = owes && is_excused ? now_ns : 0;
	if (halt->awaited_ns != 0)
		halt->awaited_ns = progress_since_ns(context, node_bit(context->node), halt->awaited_ns);
	return context_has_lasted(context, &halt->awaited_ns, owes, HALT_NS) && !is_excused;
}

static bool track_wait(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct halt *halt = &mirror->halt;
	bool runs = context_is_in_use(context) && context_phase(context) != PHASE_STOPPED;
	bool owes = runs && owes_slot_write(mirror), lacks_leg = owes && !reaches_kept_leg(context);
	bool is_isolated = context_has_lasted(context, &halt->isolated_ns,
					      lacks_leg || (runs && is_left_out(mirror)),
					      ISOLATION_NS + (lacks_leg ? 0 : progress_pace_ns(context)));

	return track_lateness(mirror, owes, !lacks_leg && !vote_delay_counts(context)) || is_isolated;
}

/* --- how to halt --- */

static bool has_running_devices(const struct context *context)
{
	return context_is_active(context) || context->incarnation == INCARNATION_CONTINUED;
}

bool halt_now(struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	if (has_running_devices(context)) {
		log_mirror(context, LOG_ERR,
			   "this node cannot take part in a leg change. I/O is suspended until it can. "
			   "Next: mirrorlogctl status");
		change_abandon(context,
			       "this node cannot take part in a leg change. Next: mirrorlogctl status");
		return lifecycle_move(mirror, PHASE_HOLDING);
	}
	if (context_phase(context) == PHASE_DROPPING) {
		lifecycle_end_incarnation(mirror);
		lifecycle_answer(mirror, 0, "");
	}
	return context->incarnation == INCARNATION_NEW && ballot_is_idle(&mirror->ballot) &&
	       lifecycle_move(mirror, PHASE_STOPPED);
}

/*
 * Halts the I/O under a restarted daemon that has not read its slot yet. It suspends all leg devices once
 * other nodes appear to have waited for this node for HALT_NS. Such a daemon has to go by appearances: it can
 * neither see who waits for it, nor check that it knows the current CPG membership. This function also
 * repeats the search for the disks if no leg is usable.
 */
static bool halt_takeover(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	bool lacks_leg = context_has_superblock(context) && !disks_can_serve(context);
	bool is_awaited = nodes_others_gain_by_stop(context) &&
			  (lacks_leg || lifecycle_is_blocked(mirror) ||
			   change_legs_failed_by(context, nodes_running(context)) != 0);

	if (context_has_lasted(context, &mirror->halt.awaited_ns, is_awaited, HALT_NS) &&
	    context_devices_exist(context))
		devices_freeze(&mirror->devices);
	return context_has_lasted(context, &mirror->halt.isolated_ns,
				  lacks_leg && context_phase(context) == PHASE_LOADING, ISOLATION_NS) &&
	       loading_restart(mirror);
}

bool halt_advance(struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct halt *halt = &mirror->halt;
	bool is_worth_it;

	if (!phase_has(context, TRAIT_LOADED))
		return context->inherited && halt_takeover(mirror);
	halt->is_overdue = track_wait(mirror);
	is_worth_it = halt->is_overdue && nodes_others_gain_by_stop(context);
	if (!is_worth_it)
		halt->view_ticket = 0;
	if (degraded_must_halt(context))
		return halt_now(mirror);
	if (!halt->is_overdue)
		return false;
	if (!has_running_devices(context))
		return halt_now(mirror);
	if (is_worth_it && halt->view_ticket == 0)
		halt->view_ticket = nodes_check_view(context);
	return is_worth_it && nodes_view_is_checked(context, halt->view_ticket) && halt_now(mirror);
}
