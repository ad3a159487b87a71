/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/participant.h"

#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/managed/discovery/fitting.h"
#include "daemon/core/managed/discovery/search.h"
#include "daemon/core/managed/legs/conversion.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/own_blocks.h"
#include "daemon/core/managed/metadata/voted_legs.h"
#include "daemon/core/timers.h"

enum participant_state {
	PARTICIPANT_IDLE,
	PARTICIPANT_QUIESCING,
	PARTICIPANT_FLUSHING,
	PARTICIPANT_PERSISTING,
	PARTICIPANT_ACKNOWLEDGED,
};

#define TO_RESTART (TO(PARTICIPANT_IDLE) | TO(PARTICIPANT_QUIESCING))

static const struct machine_state STATES[] = {
    [PARTICIPANT_IDLE] = {"idle", TO_RESTART},
    [PARTICIPANT_QUIESCING] = {"quiescing",
			       TO_RESTART | TO(PARTICIPANT_FLUSHING) | TO(PARTICIPANT_PERSISTING)},
    [PARTICIPANT_FLUSHING] = {"flushing", TO_RESTART | TO(PARTICIPANT_PERSISTING)},
    [PARTICIPANT_PERSISTING] = {"persisting", TO_RESTART | TO(PARTICIPANT_ACKNOWLEDGED)},
    [PARTICIPANT_ACKNOWLEDGED] = {"voted", TO_RESTART},
};

void participant_init(struct participant *participant, const struct context *context,
		      const struct devices *devices, const struct copier *copier,
		      const struct slot_recovery *recovery, const struct ballot *ballot,
		      struct rebuild_work *work)
{
	*participant = (struct participant){.context = context,
					    .devices = devices,
					    .copier = copier,
					    .recovery = recovery,
					    .ballot = ballot,
					    .work = work,
					    .state.states = STATES};
}

static void move(struct participant *participant, enum participant_state next)
{
	context_move(participant->context, &participant->state, "leg change participant", next);
}

/* --- quiescing --- */

static bool joining_disk_is_ready(const struct context *context)
{
	const struct superblock *superblock = &context->superblock;
	unsigned leg = superblock->proposal.leg;

	return !search_disk_is_missing(context, leg) && heartbeat_is_verified(context, leg) &&
	       fitting_check(context, &superblock->proposal.disk, &disks_get(context, leg)->traits).misfit ==
		   MISFIT_NONE;
}

static bool rebuild_is_complete(const struct participant *participant)
{
	return region_set_is_empty(slot_resync_bits(participant->context->slot)) &&
	       slot_recovery_is_idle(participant->recovery);
}

static leg_set_t kept_legs(const struct context *context)
{
	return superblock_kept(&context->superblock, &context->superblock.proposal);
}

/*
 * True if this node's device-mapper tables and resync are ready for it to vote: the tables are as the
 * proposal requires, and no copy is in flight. A leader also waits until its own proposal is stored on the
 * disks. Any read of the slot headers that shows the leader's vote is then known to be later than that store.
 */
static bool is_quiesced(const struct participant *participant)
{
	const struct context *context = participant->context;
	const struct leg_change *proposal = &context->superblock.proposal;

	if (generation_node(context->superblock.generation) == context->node &&
	    (own_blocks_legs(context, STORE_PENDING) & kept_legs(context)) != 0)
		return false;
	if (!context_is_converted(context) || !devices_allow_vote(participant->devices))
		return false;
	if (copier_is_writing(participant->copier))
		return false;
	if (proposal->state == LEG_BUILDING)
		return joining_disk_is_ready(context);
	return proposal->state != LEG_GOOD || rebuild_is_complete(participant);
}

/* --- flushing --- */

/*
 * Flush the disks before this node votes: the legs that stay in sync if the vote is to fail a leg, and
 * otherwise all legs that have not failed. Returns true when the flush is done or not needed. The flush has
 * three purposes:
 * - It makes this node's resync copies durable, before another node takes over its regions (hazard B7).
 * - It makes the applications' writes durable, because the dm-mirror table may have passed no flushes on
 *   while a leg was out (hazard K9).
 * - Before a leg is failed, it shows that the remaining legs have not lost their write caches.
 */
static bool flush_disks(struct participant *participant)
{
	const struct context *context = participant->context;
	leg_set_t legs = context->superblock.proposal.state == LEG_OUT
			     ? kept_legs(context)
			     : superblock_members(&context->superblock);

	if (participant->flushed)
		return true;
	/*
	 * Skip the flush for a rebuild if the source does not work, and so cannot be flushed. Everything that
	 * the source may have lost is already in the resync bitmap.
	 */
	if (context->superblock.proposal.state == LEG_BUILDING &&
	    !disks_works(context, context->superblock.source))
		return true;
	if (legs == 0 || disk_io_is_pending(context, FOR_LEG_FLUSH, ALL_LEGS) ||
	    (legs & ~disks_working(context)) != 0)
		return false;
	INVARIANT(!participant->flushed && (legs & ~disks_working(context)) == 0);
	disk_io_flush(context, FOR_LEG_FLUSH, legs);
	participant->flush_generation = context->superblock.generation;
	if (participant->state.now == PARTICIPANT_QUIESCING)
		move(participant, PARTICIPANT_FLUSHING);
	return false;
}

/*
 * True if the vote to fail a leg must wait because a write to a leg that is to stay in sync has failed, which
 * can happen even during a flush that succeeds. Only the next read of that disk tells whether it has lost its
 * write cache. If so, this node must propose to fail that leg instead (participant_objection()).
 */
static bool kept_cache_is_in_doubt(const struct context *context)
{
	leg_set_t unread = disks_suspects(context) & ~disks_without_cache(context);

	return leg_change_is_failure(&context->superblock.proposal) &&
	       (kept_legs(context) & unread & ~disks_working(context)) != 0;
}

/*
 * True if a ballot relies on the data of `legs`. There are two cases:
 * - The proposal in this node's superblock fails a leg, and keeps one of `legs` in sync.
 * - Another node broadcasts a later ballot that keeps no other legs than `legs` in sync. This node does not
 *   have that ballot in its superblock if it has voted to fail those legs, or has lost their disks.
 */
static bool ballot_relies_on(const struct context *context, leg_set_t legs)
{
	uint64_t rival = nodes_highest_ballot(context, nodes_able_to_lead(context));

	return (leg_change_is_failure(&context->superblock.proposal) && (kept_legs(context) & legs) != 0) ||
	       (rival > context->superblock.generation && generation_kept(rival) != 0 &&
		(generation_kept(rival) & ~legs) == 0);
}

struct leg_change participant_objection(const struct context *context, const struct ballot *ballot)
{
	const struct superblock *superblock = &context->superblock;
	leg_set_t suspects = disks_without_cache(context), kept;
	struct leg_change failure;

	if (suspects == 0 || !ballot_relies_on(context, suspects) || !context_participates(context) ||
	    conversion_obstacle(context) != NODE_NONE)
		return (struct leg_change){.wanted = false};
	failure = rules_widen(context, rules_failure_of(context, suspects), ~disks_working(context));
	if (leg_change_is_failure(&superblock->proposal) &&
	    (kept_legs(context) & ~leg_change_legs(&failure)) != 0)
		failure = rules_widen(context, failure, leg_change_legs(&superblock->proposal));
	kept = superblock_kept(superblock, &failure);
	failure.wanted = rules_allow(context, &failure) && ballot_is_possible(ballot, kept);
	failure.wanted &= disk_io_stuck_legs(context, kept, DISK_HUNG_NS) == 0;
	return failure;
}

bool participant_is_awaited(const struct context *context)
{
	bool is_joining = context_phase(context) == PHASE_ENTERING ||
			  context_phase(context) == PHASE_SURVEYING;

	return (context_participates(context) || is_joining) &&
	       (nodes_are_ahead(context) ||
		(context->superblock.proposal.wanted && !rules_has_voted(context, context->node)));
}

void participant_flushed(struct participant *participant, bool success)
{
	if (participant->flush_generation != participant->generation)
		return;
	participant->flushed = success;
	if (participant->state.now == PARTICIPANT_FLUSHING)
		move(participant, PARTICIPANT_QUIESCING);
}

/* --- persisting --- */

/*
 * When a node takes over the bitmaps of a dead or departed node (a slot recovery), it records that in its own
 * slot header. Before a rebuilt leg becomes in sync, copy all such records into this node's header, because
 * the rebuilt disk lacks the headers of inactive nodes. An inactive node that later loads its slot from that
 * disk loses its records. Without the copies, the recovered slots would then count as in use again on the
 * other disks.
 *
 * The record for a slot with an unreadable header is not copied. A record names the recovered activation by
 * its ID, which for such a header is a hash of the damaged sector. So the slot would wrongly count as
 * recovered if the same damage recurred.
 */
static void repeat_recoveries(const struct context *context)
{
	const struct peers *peers = context->peers;

	NODE_FOREACH (node, nodes_others(context) & ~peers_all_unreadable(peers))
		if (peers_is_recovered(peers, node))
			(void)slot_record_recovery(context->slot, node, peers_header(peers, node)->life);
}

static bool prepare_slot(struct participant *participant)
{
	const struct context *context = participant->context;
	enum leg_state proposed = context->superblock.proposal.state;

	if (proposed == LEG_BUILDING && !rebuild_work_schedule(participant->work, context))
		return false;
	/*
	 * Rewrite the whole slot, because the rebuilt leg's copy of it may date from before that leg failed
	 * (hazard M11).
	 */
	if (proposed == LEG_GOOD && !context->superblock.proposal.moves_source) {
		repeat_recoveries(context);
		(void)slot_rewrite(context->slot, context_regions(context));
	}
	participant->slot_version = proposed == LEG_OUT ? 0 : slot_hurry(context->slot);
	move(participant, PARTICIPANT_PERSISTING);
	return true;
}

/*
 * Assert the conditions for a vote: this node has flushed the disks, its slot is durable, and its resync is
 * not writing. The table in LEG-CHANGES 1 and rule 10 of LEG-CHANGES 2 have the details.
 */
static void check_vote(const struct participant *participant)
{
	const struct context *context = participant->context;
	const struct superblock *superblock = &context->superblock;
	const struct leg_change *proposal = &superblock->proposal;

	assert(proposal->wanted && participant->generation == superblock->generation);
	assert(participant->flushed || proposal->state == LEG_BUILDING);
	assert(slot_is_durable(context->slot, participant->slot_version));
	INVARIANT(participant->flushed || !disks_works(context, superblock->source));
	INVARIANT(slot_header(context->slot)->vote != superblock->generation);
	INVARIANT(!copier_is_writing(participant->copier) && devices_allow_vote(participant->devices));
	INVARIANT(context_is_converted(context));
	INVARIANT(IMPLIES(generation_node(superblock->generation) == context->node,
			  (own_blocks_legs(context, STORE_PENDING) & kept_legs(context)) == 0));
	INVARIANT(IMPLIES(proposal->state == LEG_BUILDING,
			  uuid_equal(&disks_get(context, proposal->leg)->id, &proposal->disk) &&
			      heartbeat_is_verified(context, proposal->leg)));
	INVARIANT(IMPLIES(proposal->state == LEG_GOOD, region_set_is_empty(slot_resync_bits(context->slot)) &&
							   slot_recovery_is_idle(participant->recovery)));
}

static void acknowledge(struct participant *participant)
{
	const struct context *context = participant->context;
	const struct leg_change *proposal = &context->superblock.proposal;

	check_vote(participant);
	log_mirror(context, LOG_DEBUG, "voting for the leg change: leg %u %s",
		   context_number(context, proposal->leg), leg_change_text(proposal));
	voted_legs_vote(context, kept_legs(context));
	(void)slot_vote(context->slot, context->superblock.generation);
	move(participant, PARTICIPANT_ACKNOWLEDGED);
}

bool participant_advance(struct participant *participant)
{
	const struct context *context = participant->context;

	if (participant->generation != context->superblock.generation ||
	    participant->incarnation != slot_header(context->slot)->life) {
		participant->incarnation = slot_header(context->slot)->life;
		participant->generation = context->superblock.generation;
		participant->flushed = false;
		move(participant,
		     context->superblock.proposal.wanted ? PARTICIPANT_QUIESCING : PARTICIPANT_IDLE);
	}
	/*
	 * The slot header, not the state machine, shows whether this node has voted: a previous daemon may
	 * have done so, and a node that has activated the mirror anew must vote again.
	 */
	if (participant->state.now == PARTICIPANT_IDLE ||
	    slot_header(context->slot)->vote == context->superblock.generation)
		return false;
	if (!is_quiesced(participant) || participant_objection(context, participant->ballot).wanted ||
	    !flush_disks(participant))
		return false;
	if (kept_cache_is_in_doubt(context))
		return false;
	if (participant->state.now < PARTICIPANT_PERSISTING && !prepare_slot(participant))
		return false;
	if (!slot_is_durable(context->slot, participant->slot_version))
		return false;
	acknowledge(participant);
	return true;
}

/* --- invariants --- */

void participant_check_invariants(const struct participant *participant)
{
	const struct context *context = participant->context;
	unsigned state = participant->state.now;

	INVARIANT(IMPLIES(participant->flushed, participant->flush_generation == participant->generation));
	INVARIANT(IMPLIES(state == PARTICIPANT_FLUSHING,
			  !participant->flushed && disk_io_is_pending(context, FOR_LEG_FLUSH, ALL_LEGS)));
	if (participant->generation != context->superblock.generation ||
	    participant->incarnation != slot_header(context->slot)->life)
		return;
	INVARIANT((state != PARTICIPANT_IDLE) == context->superblock.proposal.wanted);
	if (state != PARTICIPANT_ACKNOWLEDGED || !context_participates(context))
		return;
	INVARIANT(slot_header(context->slot)->vote == participant->generation);
	INVARIANT((voted_legs_known(context) & ~kept_legs(context)) == 0);
	INVARIANT(!copier_is_writing(participant->copier));
}

void participant_check_waits(const struct participant *participant)
{
	const struct context *context = participant->context;

	INVARIANT(IMPLIES(context_is_in_use(context),
			  participant->generation == context->superblock.generation &&
			      participant->incarnation == slot_header(context->slot)->life));
}
