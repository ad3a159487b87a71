/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/mirror/own_standing.h"

#include "common/invariant.h"
#include "daemon/core/managed/metadata/service.h"
#include "daemon/core/managed/mirror/lifecycle.h"
#include "daemon/core/managed/mirror/private.h"

/* --- deciding --- */

/*
 * True if a deactivation has ended all I/O, but may take long to finish. That happens if this node lacks a
 * disk, or if its earlier vote forbids it to vote in the current ballot. The node then reports that it writes
 * no more, so that the others need not wait for its vote.
 */
static bool deactivation_is_stuck(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	return phase_has(context, TRAIT_PAST_REMOVAL) && copier_is_idle(&mirror->copier) &&
	       ballot_is_idle(&mirror->ballot) && (!disks_all_work(context) || mirror->halt.is_overdue);
}

static enum standing decide(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	bool is_frozen = service_is_frozen(context) && devices_are_quiesced(&mirror->devices);

	if (context_participates(context))
		return STANDING_VOTING;
	/*
	 * A restarted daemon reports that its leg devices are frozen (all suspended) only after its first
	 * search for the disks has ended, because I/O of the previous daemon may be in flight until then
	 * (hazard R2).
	 */
	if (is_frozen && !phase_has(context, TRAIT_LOADED) &&
	    (context_has_superblock(context) || lifecycle_is_blocked(mirror)))
		return STANDING_FROZEN;
	if (!context_is_in_use(context))
		return STANDING_NONE;
	/*
	 * All leg devices were suspended to stop this node's writes, and a helper process is now changing
	 * their tables. It is then neither certain that they still hold their I/O, nor that this I/O has
	 * ended. So the node does not report that it writes no more.
	 */
	if (service_is_frozen(context) && !is_frozen)
		return STANDING_JOINING;
	if (context_phase(context) == PHASE_STOPPED)
		return is_frozen ? STANDING_FROZEN : STANDING_DRAINED;
	return deactivation_is_stuck(mirror) ? STANDING_DRAINED : STANDING_JOINING;
}

void own_standing_update(struct mirror *mirror)
{
	struct own_standing *own = &mirror->own_standing;

	own->standing = decide(mirror);
	if ((own->standing & STANDING_HALTED) != 0)
		own->would_lead = context_phase(&mirror->context) == PHASE_STOPPED &&
				  degraded_requests(&mirror->context);
	else
		own->would_lead = own->standing != STANDING_NONE && leg_leader_is_eligible(&mirror->leader);
}

/*
 * Checks that a node which reports a halt has really ended its I/O. That matters because other nodes then
 * fail legs without its vote, and ignore its resync lock.
 */
static void check_halt(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;

	INVARIANT(!context_participates(context) && copier_is_idle(&mirror->copier) &&
		  context->devices.now != DEVICES_LIVE);
	INVARIANT((mirror->own_standing.standing == STANDING_FROZEN) ==
		  (context->service->state == SERVICE_FROZEN));
	if (mirror->own_standing.standing != STANDING_FROZEN)
		return;
	INVARIANT(context->devices.now != DEVICES_UNVERIFIED && context->devices.now != DEVICES_PARTIAL);
	INVARIANT(devices_applying(&mirror->devices) == NULL);
	INVARIANT(context->incarnation == INCARNATION_NONE || context_phase(context) == PHASE_STOPPED);
}

enum standing own_standing(const struct mirror *mirror)
{
	if ((mirror->own_standing.standing & STANDING_HALTED) != 0 && invariants_are_checked())
		check_halt(mirror);
	return mirror->own_standing.standing;
}

/* --- encoding --- */

static enum member_role role(const struct mirror *mirror)
{
	if ((own_standing(mirror) & STANDING_HALTED) != 0)
		return mirror->own_standing.would_lead ? MEMBER_STOPPED_CAN_LEAD : MEMBER_STOPPED;
	return mirror->own_standing.would_lead ? MEMBER_CAN_LEAD : MEMBER_FOLLOWS;
}

struct record_mirror own_standing_mirror_record(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct record_mirror record = {
	    .mirror = context->id,
	    .life = slot_header(context->slot)->life,
	    .regions = grow_regions(&mirror->grow),
	    .generation = context->superblock.generation,
	    .lock = slot_header(context->slot)->lock,
	    .wanted = schedule_yield_request(&mirror->copier.schedule),
	    .role = role(mirror),
	};

	/*
	 * A frozen node, whose suspended leg devices may hold unfinished writes, omits its incarnation
	 * (activation ID) here. Other nodes would otherwise assume that its writes have ended, and ignore its
	 * marks, which must stay in force (hazard K25).
	 */
	if (own_standing(mirror) == STANDING_FROZEN)
		record.life = 0;
	if (change_request(context)->wanted)
		record.request = *change_request(context);
	return record;
}

/*
 * If this node has stopped its I/O, lists the IDs of its earlier activations (incarnations) that its slot
 * header still shows on the legs in sync. Other nodes believe that this node has stopped only if it names the
 * ID that they read in the header. That need not be the latest ID, which a failed attempt to resume may have
 * stored on only one leg, or on none (LEG-CHANGES 6.1).
 */
struct record_ended own_standing_ended_record(const struct mirror *mirror)
{
	const struct context *context = &mirror->context;
	struct record_ended record = {.mirror = context->id};

	if (context_phase(context) != PHASE_STOPPED || own_standing(mirror) != STANDING_DRAINED)
		return record;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (context->superblock.legs[leg].state == LEG_GOOD &&
		    slot_stored_incarnation(context->slot, leg) != slot_header(context->slot)->life)
			record.lives[leg] = slot_stored_incarnation(context->slot, leg);
	return record;
}

struct record_frozen own_standing_frozen_record(const struct mirror *mirror, unsigned index)
{
	const struct context *context = &mirror->context;

	INVARIANT(own_standing(mirror) == STANDING_FROZEN);
	return (struct record_frozen){context->service->incarnations[index], context->id};
}
