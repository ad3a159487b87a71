/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/dm/plan.h"

#include <string.h>

#include "common/invariant.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/voted_legs.h"
#include "daemon/core/managed/metadata/service.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "protocol/disk/ranking.h"

bool plan_matches_leg(const struct context *context, const struct table_plan *applied, unsigned leg)
{
	return context_devices_are_known(context) && leg_set_has(applied->listed, leg) &&
	       applied->legs[leg].state == context->superblock.legs[leg].state;
}

leg_set_t plan_legs_to_suspend(const struct context *context)
{
	const struct superblock *superblock = &context->superblock;

	return (superblock->listed | leg_change_legs(&superblock->proposal)) &
	       ~superblock_kept(superblock, &superblock->proposal);
}

static bool matches_legs(const struct context *context, const struct table_plan *applied, leg_set_t legs)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(legs, leg) && !plan_matches_leg(context, applied, leg))
			return false;
	return true;
}

/*
 * A vote in any ballot of this epoch counts, because a later ballot may adopt that proposal without a new
 * vote.
 */
bool plan_has_voted(const struct context *context)
{
	uint64_t vote = slot_header(context->slot)->vote;

	return generation_has_epoch(vote) && context_shares_epoch(context, vote);
}

/*
 * True if reads of this leg's device could reach a disk that the heartbeat check has rejected, for example as
 * rolled back. Besides the leg's own disk, that can be the source's disk, because the device of a leg that is
 * not in sync reads from the source. The kernel can retry a failed read on such a leg while two legs are in
 * sync.
 */
static bool reads_rejected_disk(const struct context *context, unsigned leg)
{
	const struct superblock *superblock = &context->superblock;

	return disks_is_rejected(context, leg) ||
	       (leg_set_has(superblock->listed & ~superblock_in_sync(superblock), leg) &&
		disks_is_rejected(context, superblock->source) && context_is_redundant(context));
}

static bool keeps_tables(const struct context *context, bool last_failed)
{
	const struct leg_change *proposal = &context->superblock.proposal;

	return plan_has_voted(context) ||
	       (proposal->state == LEG_OUT && (context_devices_are_known(context) || last_failed ||
					       (leg_change_legs(proposal) & ~disks_for_slot(context)) != 0));
}

/*
 * True if the next table change must leave this leg's device suspended.
 *
 * Before this node votes on a leg change, it suspends every leg except those that are in sync and stay so.
 * Even failed and rebuilding legs are suspended, because their devices read from the source's disk, which may
 * be the one that fails.
 *
 * If the change adds a leg or declares one in sync, two steps precede the suspend. The legs that will be
 * suspended get the tables of the current superblock, and the mirror is reloaded, so that it keeps no old leg
 * errors or write cache flag (hazards K5 and K9).
 *
 * A leg that is being failed is suspended with the table that it has, because the kernel loads no table for a
 * dead disk. But devices that a previous daemon has left may have the tables of a much older superblock, so
 * this daemon first tries to replace those tables. It does not try if this node may have voted to fail the
 * leg. Nor does it try if the leg's disk is missing, or has not passed the heartbeat check.
 */
static bool suspends_leg(const struct context *context, const struct table_plan *applied, bool last_failed,
			 unsigned leg)
{
	const struct superblock *superblock = &context->superblock;
	const struct leg_change *proposal = &superblock->proposal;

	if (reads_rejected_disk(context, leg))
		return true;
	if (!proposal->wanted)
		return false;
	/* Suspend a leg in sync if this node may have voted earlier in this epoch to fail it. */
	if (leg_set_has(superblock_in_sync(superblock) & ~voted_legs_proven(context), leg) &&
	    context_is_redundant(context))
		return true;
	if (leg_set_has(superblock_kept(superblock, proposal), leg) ||
	    (proposal->moves_source && !plan_has_voted(context)))
		return false;
	/*
	 * Neither the superblock nor the proposed leg change lists this leg, but its device may have to stay
	 * suspended, for either of two reasons. This node may have voted earlier to add the leg. Or the leg
	 * has just been removed, and the next table of its device would read from a disk that is failing.
	 */
	if (!leg_set_has(plan_legs_to_suspend(context), leg))
		return keeps_tables(context, last_failed) &&
		       (!context_devices_are_known(context) || applied->legs[leg].suspended);
	/*
	 * While the kernel reconnects to the daemon, it may write to the source alone, so the source must not
	 * be failed (hazard K2). It may take a reload to end the reconnect. So leave the source running,
	 * which means that this node does not vote yet.
	 */
	if (leg_set_has(leg_change_legs(proposal) & voted_legs_proven(context), superblock->source) &&
	    slot_header(context->slot)->reconnect_open)
		return leg != superblock->source && plan_has_voted(context);
	return matches_legs(context, applied, plan_legs_to_suspend(context)) ||
	       keeps_tables(context, last_failed);
}

/*
 * True if the tables must not change yet, for either of two reasons.
 *
 * First, this node lacks the newest superblock, or a leg change is proposed. No devices are created then, and
 * suspended ones are not resumed, because they would write before a failing leg could be suspended. The
 * devices of a previous daemon that had voted for the change are left alone too.
 *
 * Second, a disk in sync does not have the new epoch yet. No leg is resumed then, because a restarted daemon
 * that finds only that disk could decide the epoch a second time (LEG-CHANGES 2, rule 6).
 */
static bool waits_for_superblock(const struct context *context, const struct table_plan *applied)
{
	bool acknowledged = slot_header(context->slot)->vote == context->superblock.generation;
	bool is_down = !context_devices_exist(context) || context_devices_are_halted(context);
	bool is_paused = is_down || !context_devices_are_known(context);

	if ((is_down || (is_paused && acknowledged)) &&
	    (context->superblock.proposal.wanted || context_superblock_is_old(context)))
		return true;
	for (unsigned leg = 0; leg < LEGS; leg++)
		is_paused |= applied->legs[leg].suspended;
	return is_paused && !context->superblock.proposal.wanted && !superblock_is_spread(context);
}

/*
 * Returns the size for the tables, which is normally the mirror's size. After a `grow`, this node may still
 * see a disk with its previous size. The result is then limited to what fits on that disk.
 */
static uint64_t usable_bytes(const struct context *context)
{
	uint64_t size_bytes = context->superblock.size_bytes;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (disks_is_too_small(context, leg)) {
			uint64_t room_bytes = fit_room_bytes(&context->superblock,
							     &disks_get(context, leg)->traits);

			size_bytes = room_bytes < size_bytes ? room_bytes : size_bytes;
		}
	return size_bytes;
}

/*
 * True if the leg whose failure is proposed cannot be missing writes, because no node can be writing without
 * it. That holds if no other node can serve the mirror. It also holds if a later ballot keeps the leg,
 * because that ballot's leader knows that the failure was not decided.
 *
 * This node can then resume the leg with its present table, to let the queued writes complete. That matters
 * because the kernel may be unable to open the other disk for a new table.
 */
static bool leg_stays_current(const struct context *context)
{
	uint64_t ballot = nodes_highest_ballot(context, nodes_able_to_lead(context));

	if (ballot > context->superblock.generation && context_shares_epoch(context, ballot) &&
	    !generation_round_is_forced(generation_round(ballot)) &&
	    (leg_change_legs(&context->superblock.proposal) & ~generation_kept(ballot)) == 0)
		return true;
	return !nodes_others_can_serve(context) &&
	       (degraded_is_allowed(context) || nodes_waiting_to_lead(context) != 0);
}

/*
 * True if this node cannot have voted on a leg change in this epoch. No leg can be failed without this node's
 * vote, so every leg that its superblock lists as in sync then still has all writes.
 */
static bool has_given_up_nothing(const struct context *context)
{
	return !plan_has_voted(context) &&
	       (superblock_in_sync(&context->superblock) & ~voted_legs_proven(context)) == 0;
}

/*
 * True if a node that must stop its writes may first complete the queued ones (a drain). Otherwise it
 * suspends the legs with their present tables (LEG-CHANGES 6.2).
 *
 * A drain resumes all legs. That is unsafe for a leg that this node has voted to fail, because other nodes
 * may already be writing without it. Pointing that leg's device at a disk that stays in sync is no remedy: if
 * that disk is lost, reads and flushes would fail.
 */
static bool may_drain(const struct context *context)
{
	return !service_is_frozen(context) && (!leg_change_is_failure(&context->superblock.proposal) ||
					       has_given_up_nothing(context) || leg_stays_current(context));
}

/*
 * After a failed attempt to complete the queued I/O and suspend the mirror, changes `plan` so that it loads
 * no table for a dead disk, which the kernel would refuse. A leg in sync on such a disk keeps its table. A
 * rebuilding leg discards its last writes. Their regions stay marked, so the leg cannot become in sync before
 * they have been resynced.
 */
static void avoid_dead_disks(const struct context *context, struct table_plan *plan)
{
	leg_set_t working = disks_working(context),
		  readable = superblock_in_sync(&context->superblock) & working;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (leg_set_has(working, leg))
			continue;
		if (plan->legs[leg].state == LEG_GOOD) {
			plan->legs[leg].suspended = true;
		} else {
			plan->legs[leg].state = LEG_OUT;
			plan->legs[leg].major = plan->legs[leg].minor = 0;
		}
	}
	if (readable != 0 && !leg_set_has(readable, plan->source))
		plan->source = ranking_best(&context->superblock, readable, RANKING_ANY_SITE);
}

/*
 * True if another leg can serve the I/O that waits in legs whose disks the heartbeat check has rejected.
 * While any node's kernel is reconnecting to its daemon, only the source can serve that I/O, because the
 * kernel may have written to the source alone (hazard K2).
 */
static bool has_intact_data(const struct context *context)
{
	return disks_can_serve(context) && !(disks_is_rejected(context, context->superblock.source) &&
					     peers_reconnect_open(context->peers));
}

/*
 * Gives a table that returns errors to each leg whose disk the heartbeat check has rejected, for example as
 * rolled back. The I/O that waits in such a leg then never reaches the disk while the mirror is being
 * suspended. The kernel retries the failed reads, and requeues the writes.
 */
static void cut_off_rejected_disks(const struct context *context, struct table_plan *plan)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (!disks_is_rejected(context, leg))
			continue;
		plan->legs[leg].state = context->superblock.legs[leg].state;
		plan->legs[leg].suspended = false;
		plan->legs[leg].major = plan->legs[leg].minor = 0;
	}
	if (disks_is_rejected(context, plan->source))
		plan->source = ranking_best(&context->superblock, disks_serving(context), RANKING_ANY_SITE);
}

/*
 * True if each leg that `plan` maps to a disk has that disk open, and the kernel may use it: the disk has
 * passed the heartbeat check, or a leg device maps it already. A leg whose disk is missing can be suspended
 * and then failed, but can get no other table.
 */
static bool disks_are_available(const struct context *context, const struct table_plan *plan)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (plan->legs[leg].state != LEG_OUT && !plan->legs[leg].suspended &&
		    !(plan->suspended && disks_is_rejected(context, leg)) &&
		    (disks_get(context, leg)->handle == 0 || !disks_get(context, leg)->mapped))
			return false;
	return true;
}

/*
 * Plans a table change that only suspends the legs that could read a disk which the heartbeat check has
 * rejected, for example as rolled back or overwritten. Such reads could return wrong data, so the legs must
 * be suspended even while no other table change is allowed. Returns false if there is nothing to suspend.
 */
static bool stop_rejected_legs(const struct context *context, const struct table_plan *applied,
			       struct table_plan *ret_plan)
{
	if (!context_devices_are_known(context) || !context_devices_exist(context) || applied->suspended ||
	    applied->remove)
		return false;
	*ret_plan = *applied;
	ret_plan->replace = ret_plan->fail_held = false;
	for (unsigned leg = 0; leg < LEGS; leg++)
		ret_plan->legs[leg].suspended |= reads_rejected_disk(context, leg) &&
						 (applied->legs[leg].state != LEG_OUT ||
						  !disks_is_rejected(context, leg));
	return !plans_are_equal(ret_plan, applied);
}

bool plan_has_shortcut(const struct context *context)
{
	return !context->host->config.no_shortcut;
}

/*
 * Orders the legs for the table, best first, if any has blocks that are known to be unreadable or wrong.
 * After an error, the kernel tries the legs in that order (hazard K1). Legs that are not in sync come last.
 * Otherwise one of them could become the kernel's default leg after a failed write to the source, and if it
 * then failed a read, the kernel would search the table backwards (hazard S9).
 */
static void rank_legs(const struct superblock *superblock, struct table_plan *plan)
{
	leg_set_t left = superblock_in_sync(superblock);

	if (flaws_are_empty(&superblock->flaws))
		return;
	for (unsigned leg = 0; leg < LEGS; leg++)
		plan->legs[leg].rank = LEGS - 1;
	for (uint8_t rank = 0; left != 0; rank++) {
		unsigned best = ranking_best(superblock, left, RANKING_ANY_SITE);

		plan->legs[best].rank = rank;
		left &= ~leg_bit(best);
	}
}

/*
 * True if the whole mirror is to be suspended for a vote to make another leg the source. That completes the
 * queued writes, and so needs all legs to run. The mirror then stays suspended until the epoch ends; see
 * waits_for_superblock().
 */
static bool drains_for_move(const struct context *context)
{
	return context->superblock.proposal.moves_source && context->devices.now == DEVICES_LIVE &&
	       has_given_up_nothing(context) && disks_all_work(context);
}

bool plan_make(const struct context *context, const struct table_plan *applied, bool last_failed,
	       struct table_plan *ret_plan)
{
	const struct superblock *superblock = &context->superblock;
	enum phase phase = context_phase(context);
	bool rejected = false;

	for (unsigned leg = 0; leg < LEGS; leg++)
		rejected |= disks_is_rejected(context, leg);
	memset(ret_plan, 0, sizeof(*ret_plan));
	memcpy(ret_plan->name, context->name, sizeof(ret_plan->name));
	ret_plan->mirror = context->id;
	ret_plan->remove = phase == PHASE_REMOVING;
	if (ret_plan->remove)
		return true;
	if (phase != PHASE_ACTIVE && phase != PHASE_HOLDING)
		return false;
	if (phase == PHASE_HOLDING && (!context_devices_exist(context) || !may_drain(context)))
		return false;
	if (phase == PHASE_ACTIVE && waits_for_superblock(context, applied))
		return rejected && stop_rejected_legs(context, applied, ret_plan);
	if (rejected && (!context_devices_exist(context) || context_devices_are_halted(context)))
		return false;
	ret_plan->listed = superblock->listed | leg_change_legs(&superblock->proposal);
	ret_plan->source = superblock->source;
	ret_plan->suspended = phase == PHASE_HOLDING ? !rejected || has_intact_data(context)
						     : drains_for_move(context);
	ret_plan->shortcut = plan_has_shortcut(context);
	ret_plan->standby = context->role != ROLE_WRITER;
	ret_plan->size_bytes = usable_bytes(context);
	ret_plan->region_bytes = superblock->region_bytes;
	ret_plan->sector_bytes = fit_fixed_sector_bytes(superblock);
	ret_plan->data_offset_bytes = superblock->data_offset_bytes;
	ret_plan->adopted_bytes = superblock->adopted_bytes;
	rank_legs(superblock, ret_plan);
	for (unsigned leg = 0; leg < LEGS; leg++) {
		ret_plan->legs[leg].state = superblock->legs[leg].state;
		ret_plan->legs[leg].suspended = !ret_plan->suspended &&
						suspends_leg(context, applied, last_failed, leg);
		if (superblock->legs[leg].state != LEG_OUT) {
			ret_plan->legs[leg].major = disks_get(context, leg)->major;
			ret_plan->legs[leg].minor = disks_get(context, leg)->minor;
		}
	}
	if (ret_plan->suspended && last_failed && has_given_up_nothing(context))
		avoid_dead_disks(context, ret_plan);
	if (ret_plan->suspended && rejected)
		cut_off_rejected_disks(context, ret_plan);
	return disks_are_available(context, ret_plan);
}

bool plan_rebuilds_a_leg(const struct table_plan *plan)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (plan->legs[leg].state == LEG_BUILDING)
			return true;
	return false;
}

bool plans_have_same_legs(const struct table_plan *a, const struct table_plan *b)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (a->legs[leg].state != b->legs[leg].state || a->legs[leg].major != b->legs[leg].major ||
		    a->legs[leg].minor != b->legs[leg].minor)
			return false;
	return a->listed == b->listed && a->source == b->source && a->size_bytes == b->size_bytes;
}

bool plans_have_same_fallbacks(const struct table_plan *a, const struct table_plan *b)
{
	struct leg_order of_a = table_plan_fallbacks(a, a->source), of_b = table_plan_fallbacks(b, b->source);

	return memcmp(&of_a, &of_b, sizeof(of_a)) == 0;
}

bool plans_are_equal(const struct table_plan *a, const struct table_plan *b)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (a->legs[leg].suspended != b->legs[leg].suspended)
			return false;
	return plans_have_same_legs(a, b) && a->remove == b->remove && a->suspended == b->suspended;
}

static void check_leg(const struct context *context, const struct table_plan *plan, unsigned leg)
{
	enum leg_state state = plan->legs[leg].state, recorded = context->superblock.legs[leg].state;
	const struct leg_disk *disk = disks_get(context, leg);

	/*
	 * A leg's table matches its state in the superblock, so only legs in sync are read, and all legs that
	 * have not failed are written. Only a suspend of the whole mirror may discard the writes to a
	 * rebuilding leg.
	 */
	INVARIANT(state == recorded || (plan->suspended && state == LEG_OUT && recorded == LEG_BUILDING));
	if (state == LEG_OUT || table_plan_fails_io(plan, leg))
		return;
	INVARIANT(leg_set_has(plan->listed, leg) && !disks_is_rejected(context, leg));
	INVARIANT(disk->handle != 0 && disk->mapped);
	INVARIANT(plan->legs[leg].major == disk->major && plan->legs[leg].minor == disk->minor);
}

/* Asserts the invariants of a table change that is about to be applied to the devices below NAME. */
void plan_check(const struct context *context, const struct table_plan *applied,
		const struct table_plan *plan)
{
	bool is_idle = !context_devices_exist(context) || context_devices_are_halted(context);

	INVARIANT(context_is_active(context) || context_phase(context) == PHASE_HOLDING);
	INVARIANT(IMPLIES(plan->suspended, (context_phase(context) == PHASE_HOLDING ||
					    context->superblock.proposal.moves_source) &&
					       !plan->replace));
	INVARIANT(plan->size_bytes <= context->superblock.size_bytes &&
		  leg_set_has(plan->listed, plan->source));
	/*
	 * If this node has stopped its writes by suspending all legs, those resume only once the mirror is
	 * active again. Devices that are suspended or new begin to run only under the newest superblock, and
	 * with no leg change proposed.
	 */
	INVARIANT(IMPLIES(service_is_frozen(context), context_is_active(context)));
	INVARIANT(IMPLIES(is_idle && !plan->suspended, context_is_active(context) &&
							   !context->superblock.proposal.wanted &&
							   !context_superblock_is_old(context)));
	for (unsigned leg = 0; leg < LEGS; leg++) {
		/* A reload would wait for ever for the writes in a leg that stays suspended. */
		INVARIANT(!(plan->replace && plan->legs[leg].suspended && applied->legs[leg].suspended));
		/*
		 * Do not compare the leg's table with the superblock if this change only suspends a leg whose
		 * disk the heartbeat check has rejected. Such a change leaves the other legs as they were,
		 * whatever the superblock says.
		 */
		if (!plan->legs[leg].suspended &&
		    !(disks_any_has_rejection(context) && plans_have_same_legs(plan, applied)))
			check_leg(context, plan, leg);
	}
}
