/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/leader.h"

#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/discovery/fitting.h"
#include "daemon/core/managed/discovery/recording.h"
#include "daemon/core/managed/discovery/search.h"
#include "daemon/core/managed/legs/conversion.h"
#include "daemon/core/managed/legs/participant.h"
#include "daemon/core/managed/legs/reservation.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/legs/source_change.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/evidence.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/voted_legs.h"
#include "daemon/core/managed/metadata/progress.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "protocol/disk/lineage.h"
#include "protocol/disk/ranking.h"
#include "protocol/disk/superblock_v1.h"
#include "daemon/core/timers.h"

/*
 * How often in one epoch this node may override (outbid) another node's ballot by beginning one with a higher
 * round. It does so if the other ballot would keep a leg that has lost its write cache
 * (participant_objection()). The other node may object to this node's choice in the same way, so one of the
 * two must give up.
 */
#define OUTBIDS_MAX 5

/* --- who leads --- */

static bool is_entering(const struct context *context)
{
	return context->incarnation == INCARNATION_NEW || context->incarnation == INCARNATION_CONTINUED;
}

static unsigned outbids(const struct leader *leader)
{
	return context_shares_epoch(leader->context, leader->outbid) ? leader->outbids : 0;
}

/*
 * True if this node's superblock is outdated, or a node that can lead has seen a later ballot than this node
 * has. This node's own ballot does not count: on a slow disk, the others can find its proposal before this
 * node has finished storing it.
 */
static bool rival_is_ahead(const struct leader *leader)
{
	const struct context *context = leader->context;

	return nodes_are_ahead(context) &&
	       (context_superblock_is_old(context) ||
		!ballot_is_own(leader->ballot, nodes_highest_ballot(context, nodes_able_to_lead(context))));
}

/*
 * True if this node must not lead because another node knows a later epoch or ballot. If two nodes have each
 * voted to fail the leg that the other would keep, the one with the earlier ballot gives way. But if the
 * later ballot keeps a leg that has lost its write cache, this node overrides that ballot up to OUTBIDS_MAX
 * times.
 */
static bool is_behind(const struct leader *leader)
{
	const struct context *context = leader->context;

	return rival_is_ahead(leader) && (context_superblock_is_old(context) ||
					  !participant_objection(context, leader->ballot).wanted ||
					  (outbids(leader) >= OUTBIDS_MAX && ballot_is_idle(leader->ballot)));
}

/*
 * True if this node's own state allows it to run a ballot. In particular, a node must not lead once it has
 * announced that it has halted its I/O, has released its slot, or was declared dead and had its slot taken
 * over.
 */
static bool may_lead(const struct leader *leader)
{
	const struct context *context = leader->context;

	return (context_participates(context) || is_entering(context)) &&
	       context->host->now_ns >= ballot_blocked_until_ns(leader->ballot) && !is_behind(leader) &&
	       degraded_may_lead(context, ballot_has_accepted(leader->ballot)) &&
	       !standing_self_is_declared_dead(context);
}

/*
 * True if another node has proposed a leg change that is still undecided, and that node can still lead. An
 * activating node does not take over then, because a new ballot would discard the votes so far and restart
 * the timeout for a node that blocks the change.
 */
static bool another_leads_proposal(const struct context *context)
{
	return context->superblock.proposal.wanted &&
	       node_set_has(nodes_able_to_lead(context) & nodes_others(context),
			    generation_node(context->superblock.generation));
}

/*
 * True if this node should stop leading ballots because a disk that they need has hung for HAND_OVER_NS.
 * Another node may do better, since a disk can be slow on this node alone. The handover is safe, because a
 * superblock write of this node that lands late does no harm.
 *
 * Ballots need the legs that no node requests to fail. While a leg failure is pending, the result is true if
 * one of those legs hangs, and otherwise only if all of them hang. If there is a request to fail every leg,
 * any of them may be the one that is kept, so any hang counts.
 */
static bool needed_legs_hang(const struct context *context)
{
	leg_set_t serving = disks_serving(context), staying = serving & ~rules_failing_legs(context);
	uint64_t pace_ns = disk_io_pace_ns(context, staying != 0 ? staying : serving);
	leg_set_t hanging = disk_io_stuck_legs(context, serving, HAND_OVER_NS + pace_ns);

	return hanging != 0 && ((staying & ~hanging) == 0 ||
				(change_failure_is_pending(context) && (staying & hanging) != 0));
}

bool leg_leader_is_eligible(const struct leader *leader)
{
	const struct context *context = leader->context;
	leg_set_t in_sync = superblock_in_sync(&context->superblock);

	if (degraded_forces(context))
		return may_lead(leader);
	if (!context_participates(context) &&
	    (!change_failure_is_pending(context) || another_leads_proposal(context)))
		return false;
	/*
	 * A node that uses the mirror alone may lead a ballot even after a disk error, so that it tries its
	 * disks again. That exception ends when another node begins to join. The joining node would see this
	 * one report that it can lead, and conclude that a disk works here.
	 */
	if ((nodes_announced(context) & nodes_others(context)) == 0)
		return may_lead(leader);
	return may_lead(leader) && !needed_legs_hang(context) && !disks_lack_reconnecting_source(context) &&
	       (ballot_is_possible(leader->ballot, in_sync) ||
		ballot_is_possible(leader->ballot, disks_serving(context)));
}

/*
 * True if a proposed leg change has been undecided for TURN_NS and no node can lead, because none reaches the
 * legs that the proposal keeps in sync. This node then acts as the leader: if it has not voted for the
 * proposal, it can still propose to keep the other legs instead.
 */
static bool proposal_is_orphaned(const struct leader *leader)
{
	const struct context *context = leader->context;

	return context->superblock.proposal.wanted && nodes_leader(context) == NODE_NONE &&
	       may_lead(leader) && context_is_due(context, change_proposal_ns(context) + TURN_NS);
}

/*
 * True if this node takes the lead because another ballot would keep in sync a leg that has lost its write
 * cache. This node wants to fail that leg instead (LEG-CHANGES 2, rule 10). It waits for DISK_SLOW_NS first,
 * so that the present leader can abort its proposal. An abort is better: nodes that have voted for that
 * proposal may not vote for the opposite one in the same epoch, and would have to halt their I/O.
 */
static bool objects(const struct leader *leader)
{
	const struct context *context = leader->context;
	struct leg_change objection = participant_objection(context, leader->ballot);

	return objection.wanted && may_lead(leader) &&
	       context_is_due(context, disks_suspect_since_ns(context, objection.leg) + DISK_SLOW_NS);
}

static bool is_leader(const struct leader *leader)
{
	const struct context *context = leader->context;

	return context->host->quorate &&
	       (objects(leader) || (nodes_leader(context) == context->node ? leg_leader_is_eligible(leader)
									   : proposal_is_orphaned(leader))) &&
	       replica_is_complete(&context->host->replica) && conversion_obstacle(context) == NODE_NONE;
}

/* --- beginning a ballot --- */

static bool propose(struct leader *leader, const struct leg_change *change)
{
	const struct context *context = leader->context;
	leg_set_t inherited = context->superblock.upkeep.failed_by_error &
			      leg_change_failing(&context->superblock.proposal);
	struct superblock wanted = superblock_converted(&context->superblock);

	INVARIANT(change->wanted && superblock_kept(&context->superblock, change) != 0);
	INVARIANT(context_participates(context) || change->state == LEG_OUT);
	INVARIANT(IMPLIES(change->state == LEG_BUILDING && !context->superblock.proposal.wanted,
			  standing_nodes(context, STANDING_ABSENT | STANDING_FROZEN) == 0));
	INVARIANT(IMPLIES(change->state == LEG_GOOD && !context->superblock.proposal.wanted,
			  !rules_resync_is_pending(context) && peers_released(context->peers) == 0 &&
			      !peers_reconnect_open(context->peers) &&
			      leg_set_has(disks_present(context), change->leg)));
	wanted.proposal = *change;
	for (unsigned leg = 0; leg < LEGS; leg++) {
		enum failure_cause cause = rules_failure_cause(context, leg);

		/*
		 * Record which legs are being failed because of an error, as opposed to a command. If no node
		 * reports a cause for a leg, keep what the undecided proposal records, because the node that
		 * saw the error may have died with the previous leader.
		 */
		if (cause == CAUSE_ERROR || (cause == CAUSE_NONE && leg_set_has(inherited, leg)))
			wanted.upkeep.failed_by_error |= leg_change_failing(change) & leg_bit(leg);
	}
	if (!ballot_begin(leader->ballot, &wanted))
		return false;
	if (rival_is_ahead(leader)) {
		INVARIANT(disks_without_cache(context) != 0 && context_participates(context));
		leader->outbids = outbids(leader) + 1;
		leader->outbid = context->superblock.generation;
		leader->outbid_ns = context->host->now_ns + REACTION_NS;
	}
	log_mirror(context, LOG_DEBUG, "proposing a leg change: leg %u %s",
		   context_number(context, change->leg), leg_change_text(change));
	return true;
}

/*
 * True if a leg that the open proposal fails is hanging. An abort is a ballot that keeps all legs in sync, so
 * it would wait for that very disk.
 */
static bool abort_would_hang(const struct context *context)
{
	leg_set_t failing = leg_change_failing(&context->superblock.proposal);

	return disk_io_stuck_legs(context, failing, DISK_SLOW_NS + disk_io_pace_ns(context, failing)) != 0;
}

/*
 * Abort the proposed leg change, by beginning a ballot for a next epoch with the same legs. If an earlier
 * ballot may have decided a change already, the new ballot completes that change instead. `missing` is a node
 * that has not voted, for the log, or NODE_NONE. Returns false if the ballot cannot begin now.
 */
static bool abort_proposal(struct leader *leader, node_id_t missing)
{
	const struct context *context = leader->context;
	const struct leg_change *open = &context->superblock.proposal;
	struct superblock wanted = superblock_converted(&context->superblock);

	INVARIANT(open->wanted);
	if (!ballot_is_possible(leader->ballot, superblock_in_sync(&wanted)) || abort_would_hang(context) ||
	    !ballot_begin(leader->ballot, &wanted))
		return false;
	if (missing != NODE_NONE)
		log_mirror(context, LOG_DEBUG, "node %u has not yet voted for the leg change: leg %u %s",
			   missing, context_number(context, open->leg), leg_change_text(open));
	return true;
}

/*
 * Deal with an undecided proposal for which this node runs no ballot, such as that of a previous leader. The
 * first of these that applies is done:
 * - If the proposal relies on a leg that has lost its write cache, propose to fail that leg instead.
 * - If the proposal can succeed and is not just a change of the source, repeat it in a new ballot.
 * - If a ballot that keeps all legs in sync is possible, abort the proposal.
 * - Otherwise propose to fail a leg that does not work on this node.
 */
static bool take_over(struct leader *leader)
{
	const struct context *context = leader->context;
	const struct leg_change *open = &context->superblock.proposal;
	leg_set_t in_sync = superblock_in_sync(&context->superblock);
	struct leg_change objection = participant_objection(context, leader->ballot);

	if (objection.wanted)
		return context_is_due(context, leader->outbid_ns) && propose(leader, &objection);
	if (open->moves_source && !context_participates(context))
		return false;
	if (!open->moves_source && !(open->state == LEG_GOOD && rules_resync_is_pending(context)) &&
	    ballot_is_possible(leader->ballot, superblock_kept(&context->superblock, open)))
		return (context_participates(context) || leg_change_is_failure(open)) &&
		       propose(leader, open);
	if (ballot_is_possible(leader->ballot, in_sync))
		return abort_proposal(leader, NODE_NONE);
	if ((rules_legs_failed_by(context, context->node) & ~disks_working(context)) != 0)
		return propose(leader, rules_request_of(context, context->node));
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (!disks_works(context, leg) && rules_failure_request(context, leg) != NULL)
			return propose(leader, rules_failure_request(context, leg));
	return false;
}

static bool check_rebuild(struct leader *leader, unsigned leg)
{
	const struct leg_change in_sync = {.wanted = true,
					   .leg = leg,
					   .state = LEG_GOOD,
					   .disk = leader->context->superblock.legs[leg].disk};
	enum rebuild_result result;

	if (search_disk_is_missing(leader->context, leg) || !rules_allow(leader->context, &in_sync))
		return false;
	result = rebuild_check_advance(leader->check);
	return result == REBUILD_COMPLETE ? propose(leader, &in_sync) : result == REBUILD_STEPPED;
}

static struct leg_change due_removal(const struct context *context)
{
	const struct superblock *superblock = &context->superblock;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		leg_set_t replaced = superblock->legs[leg].replaces;
		struct leg_change removal;

		if (replaced == 0 || (replaced & ranking_due_for_removal(superblock)) == 0)
			continue;
		removal = rules_failure_of(context, replaced);
		removal.removes = true;
		if (rules_allow(context, &removal) &&
		    (removal.leg != superblock->source ||
		     (!rules_source_is_needed(context) && !rules_resync_is_pending(context))))
			return removal;
	}
	return (struct leg_change){.wanted = false};
}

static bool prepare_upkeep(const struct context *context, struct superblock *next)
{
	const struct record_upkeep *request = rules_upkeep_request(context);

	if (request == NULL || rules_settings_obstacle(context, &request->settings) != NULL)
		return false;
	next->upkeep.settings = request->settings;
	next->upkeep.verify = request->verify;
	if (request->has_flaws)
		next->flaws = request->flaws;
	return true;
}

/*
 * Returns true if a ballot that changes no leg is due, and puts its new values into `next`. Such a ballot is
 * also due if an interrupted ballot has stored its choice (the accept record) without publishing it. That
 * choice would otherwise take effect with some much later ballot.
 */
static bool prepare_update(struct leader *leader, struct superblock *next)
{
	const struct context *context = leader->context;

	INVARIANT((superblock_members(next) & ~disks_working(context)) == 0 &&
		  !leg_change_is_failure(change_request(context)));
	return grow_prepare_superblock(context, next) || prepare_upkeep(context, next) ||
	       reservation_prepare_superblock(context, next) || !context_is_converted(context) ||
	       superblock_is_unfinished(context) || fitting_fix_sector_size(context, next);
}

static bool start_work(struct leader *leader)
{
	const struct context *context = leader->context;
	struct superblock next = superblock_converted(&context->superblock);
	struct leg_change removal = due_removal(context), move = source_change_due(context);
	node_id_t requester = node_set_last(rules_requesting(context));

	INVARIANT(context_participates(context) && ballot_is_idle(leader->ballot) &&
		  !context->superblock.proposal.wanted);
	/*
	 * A ballot that only updates the superblock, for example its settings, needs the disks of all legs
	 * that have not failed. So if a disk does not work, the update waits until its leg has been failed.
	 */
	if (disks_all_work(context) && !change_failure_is_pending(context) && prepare_update(leader, &next)) {
		leader->report_ticket = 0;
		return ballot_begin(leader->ballot, &next);
	}
	/*
	 * Propose a requested change only while no node is unreachable or frozen (halted with writes in
	 * flight). Writes wait during a proposal, and such a node may not vote for a long time. Only a leg
	 * failure is worth that wait, and urgent_failure() handles those.
	 */
	if (requester != NODE_NONE && standing_nodes(context, STANDING_ABSENT | STANDING_FROZEN) == 0)
		return propose(leader, rules_request_of(context, requester));
	if (removal.wanted && disks_all_work(context) && standing_nodes(context, STANDING_ABSENT) == 0)
		return propose(leader, &removal);
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (context->superblock.legs[leg].state == LEG_BUILDING)
			return check_rebuild(leader, leg);
	if (!move.wanted || !propose(leader, &move))
		return false;
	source_change_take_turn(context);
	return true;
}

/* --- deciding --- */

static void update_upkeep(const struct context *context, const struct leg_change *change,
			  struct upkeep *upkeep)
{
	leg_set_t failing = leg_change_failing(change) & superblock_members(&context->superblock);

	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (!leg_set_has(failing, leg))
			continue;
		if (rules_failure_cause(context, leg) == CAUSE_ADMINISTRATOR)
			upkeep->failed_by_error &= ~leg_bit(leg);
		if (context->host->wall_s >= context->superblock.legs[leg].since_s + FLAPPING_NS / NS_PER_S)
			upkeep->recent_failures = 0;
	}
	if ((upkeep->failed_by_error & failing) != 0 && upkeep->recent_failures < UINT8_MAX)
		upkeep->recent_failures++;
	if (rules_is_new_disk(context, change))
		upkeep->recent_failures = 0;
	/*
	 * When a mirror of two legs gets a new disk, that disk is rebuilt in full, so reset the count of
	 * regions in which the legs differ. With more legs the count stays, because a failed leg whose disk
	 * is re-added may bring the difference back.
	 */
	if (rules_is_new_disk(context, change) &&
	    leg_set_count(context->superblock.listed | leg_bit(change->leg)) == LEGS_MIN)
		upkeep->verify.mismatched_regions = 0;
}

static struct superblock own_value(const struct leader *leader)
{
	const struct context *context = leader->context;
	struct superblock next = *ballot_wanted(leader->ballot);
	const struct leg_change change = next.proposal;
	bool is_forced = generation_round_is_forced(generation_round(context->superblock.generation));

	next.generation = ballot_next_generation(leader->ballot);
	if (!change.wanted)
		return next;
	update_upkeep(context, &change, &next.upkeep);
	superblock_apply(&next, &change, context->host->wall_s, is_forced);
	if (is_forced)
		lineage_record_forced(&next, generation_epoch(context->superblock.generation));
	return next;
}

/*
 * Assert that all necessary votes are in (LEG-CHANGES 2, rule 4). A leg becomes in sync only with the votes
 * of all nodes whose slot is in use. A frozen node (one that has halted with writes in flight) is excused
 * only from the vote to fail a leg.
 */
static void check_votes(const struct context *context)
{
	enum leg_state proposed = context->superblock.proposal.state;

	NODE_FOREACH (node, peers_in_use(context->peers) | node_bit(context->node)) {
		if (peers_header(context->peers, node)->vote == context->superblock.generation)
			continue;
		INVARIANT(node != context->node && proposed != LEG_GOOD);
		INVARIANT(standing_is(context, node, STANDING_FINISHED) ||
			  (proposed == LEG_OUT && (standing_is(context, node, STANDING_FROZEN) ||
						   (peers_unreadable(context->peers, node) &&
						    !node_set_has(nodes_running(context), node)))));
	}
	NODE_FOREACH (node, peers_released(context->peers))
		INVARIANT(IMPLIES(proposed == LEG_GOOD, nodes_is_recovered(context, node)));
}

/*
 * Assert that the superblock `next` may follow `current`: the mirror does not shrink, a leg stays in sync,
 * and only the proposed legs change their state, in ways that LEG-CHANGES 1 allows.
 */
static void check_successor(const struct superblock *current, const struct superblock *next)
{
	leg_set_t changed = leg_change_legs(&next->proposal),
		  same_disks = superblock_common_disks(current, next);

	INVARIANT(next->size_bytes >= current->size_bytes);
	INVARIANT((superblock_in_sync(next) & superblock_in_sync(current)) != 0);
	INVARIANT((superblock_in_sync(next) & ~(superblock_members(current) & same_disks)) == 0);
	INVARIANT((superblock_members(next) & superblock_members(current) & ~same_disks) == 0);
	for (unsigned leg = 0; leg < LEGS; leg++)
		INVARIANT(next->legs[leg].state ==
			  (leg_set_has(changed, leg) ? next->proposal.state : current->legs[leg].state));
}

static void check_decision(const struct leader *leader, const struct superblock *next)
{
	const struct context *context = leader->context;
	const struct leg_change *change = &ballot_wanted(leader->ballot)->proposal;

	check_successor(&context->superblock, next);
	if (change->wanted)
		check_votes(context);
	INVARIANT(context_participates(context) || phase_has(context, TRAIT_ACTIVATING));
	INVARIANT(context_phase(context) != PHASE_STOPPED);
	/*
	 * While a node's kernel is reconnecting its log to the daemon, the source may have the only copy of a
	 * write, so only `activate --degraded` may fail it (hazard K2).
	 */
	INVARIANT(IMPLIES(leg_set_has(leg_change_failing(change), context->superblock.source) &&
			      peers_reconnect_open(context->peers),
			  degraded_is_allowed(context)));
	if (!degraded_forces(context))
		return;
	/* For `activate --degraded`, no other node may be using the missing disk (LEG-CHANGES 2, rule 8). */
	INVARIANT(degraded_lapse(context) == NULL && nodes_running(context) == node_bit(context->node));
	INVARIANT(context->host->config.alone || (nodes_unaccounted(context) == 0 &&
						  node_set_has(nodes_requesting(context), context->node)));
	INVARIANT(degraded_is_commanded(context) || evidence_against(context).kind == EVIDENCE_CURRENT);
}

static bool decide(struct leader *leader)
{
	const struct superblock *adopted = ballot_adopted(leader->ballot);
	struct superblock next = adopted != NULL ? *adopted : own_value(leader);

	if (adopted != NULL)
		superblock_inherit_flaws(&next, &leader->context->superblock);
	if (next.proposal.wanted && recording_is_awaited(leader->context))
		return false;
	if (!grow_schedule(leader->grow, superblock_regions(&next)))
		return false;
	if (next.proposal.wanted)
		rebuild_check_reset(leader->check);
	if (invariants_are_checked())
		check_decision(leader, &next);
	ballot_accept(leader->ballot, &next);
	return true;
}

static bool proposal_has_timed_out(const struct context *context)
{
	return progress_has_timed_out(context, change_proposal_ns(context), VOTE_NS);
}

/*
 * Give up failing the source, which the undecided proposal would do. If that proposal also fails other legs,
 * and their failure is still requested, propose to fail only those. An abort might not succeed then, because
 * it is a ballot on all legs in sync. Otherwise abort the proposal. Returns true if a ballot has begun.
 */
static bool spare_source(struct leader *leader)
{
	const struct context *context = leader->context;
	leg_set_t others = leg_change_legs(&context->superblock.proposal) & rules_failing_legs(context) &
			   leg_set_except(context->superblock.source);
	struct leg_change failure;

	if (others == 0)
		return abort_proposal(leader, NODE_NONE);
	failure = rules_failure_of(context, others);
	return rules_allow(context, &failure) &&
	       ballot_is_possible(leader->ballot, superblock_kept(&context->superblock, &failure)) &&
	       propose(leader, &failure);
}

/*
 * The proposal would fail the source while a node's kernel is reconnecting its log to the daemon. The source
 * may then get writes that the other legs lack (hazard K2). Wait for the reconnect to end. At the vote
 * timeout, keep the source instead, and schedule a full resync of the other legs.
 */
static bool wait_for_reconnect(struct leader *leader)
{
	const struct context *context = leader->context;

	if (!proposal_has_timed_out(context) || !spare_source(leader))
		return false;
	slot_resync_all(context->slot, context_regions(context));
	return true;
}

/*
 * Count the votes for a proposal to fail or remove a leg, and decide it when all are in. There is no timeout,
 * except for the removal of a leg that has failed earlier. A proposal from the command `fail` or `remove` is
 * also aborted if a node requests to fail a leg that was to stay in sync, because the leg that the
 * administrator has named is then needed after all.
 */
static bool collect_failure(struct leader *leader)
{
	const struct context *context = leader->context;
	const struct leg_change *proposal = &context->superblock.proposal;

	if ((leg_change_legs(proposal) & ~rules_failable_legs(context)) != 0)
		return wait_for_reconnect(leader);
	if (rules_missing_voter(context) == NODE_NONE)
		return decide(leader);
	/*
	 * If the command only removes a leg that has failed earlier, abort it when the votes time out,
	 * because no I/O depends on that removal.
	 */
	if ((leg_change_legs(proposal) & superblock_members(&context->superblock)) == 0 &&
	    rules_failure_cause(context, proposal->leg) == CAUSE_ADMINISTRATOR &&
	    proposal_has_timed_out(context))
		return abort_proposal(leader, rules_missing_voter(context));
	return (proposal->removes || rules_failure_cause(context, proposal->leg) == CAUSE_ADMINISTRATOR) &&
	       (rules_failing_legs(context) & superblock_kept(&context->superblock, proposal)) != 0 &&
	       abort_proposal(leader, NODE_NONE);
}

/*
 * Count the votes for making another leg the source. All I/O waits during that ballot, and the mirror can do
 * without the change. So it is aborted as soon as a node no longer wants it, or at its deadline.
 */
static bool collect_move(struct leader *leader)
{
	const struct context *context = leader->context;

	if (!source_change_is_wanted(context, &context->superblock.proposal))
		return abort_proposal(leader, NODE_NONE);
	if (rules_missing_voter(context) == NODE_NONE && source_change_is_confirmed(context))
		return decide(leader);
	return context_is_due(context, source_change_deadline_ns(context)) &&
	       abort_proposal(leader, rules_missing_voter(context));
}

/*
 * True if this node has begun a ballot to make another leg the source, that change is no longer wanted, and
 * the proposal is not written yet. Until then the ballot can be abandoned at no cost. This happens, for
 * example, if the ballot's first read shows a disk to be much slower.
 */
static bool move_is_needless(const struct leader *leader)
{
	const struct context *context = leader->context;
	const struct superblock *wanted = ballot_wanted(leader->ballot);

	return wanted != NULL && wanted->proposal.moves_source && !context->superblock.proposal.wanted &&
	       ballot_last_generation(leader->ballot) < context->superblock.generation &&
	       !source_change_is_wanted(context, &wanted->proposal);
}

/*
 * Decide a ballot that limits a shared mirror to one writer, or abandon it if that has become impossible, for
 * example because two nodes are writers. While the ballot runs, this node broadcasts a request for the limit,
 * and no further node becomes a writer once CPG has delivered that request. So wait for the delivery, and
 * only then count the writers again (protocol/WRITER, rule 7).
 */
static bool collect_end_of_sharing(struct leader *leader)
{
	const struct context *context = leader->context;

	if (leader->report_ticket == 0) {
		leader->report_ticket = nodes_check_view(context);
		return true;
	}
	if (!nodes_view_is_checked(context, leader->report_ticket))
		return false;
	if (rules_settings_obstacle(context, &ballot_wanted(leader->ballot)->upkeep.settings) == NULL)
		return decide(leader);
	ballot_abandon(leader->ballot);
	return true;
}

static bool collect(struct leader *leader)
{
	const struct context *context = leader->context;
	const struct leg_change *change = &ballot_wanted(leader->ballot)->proposal;
	node_id_t missing;

	if (!change->wanted)
		return ballot_ends_sharing(leader->ballot) ? collect_end_of_sharing(leader) : decide(leader);
	if (leg_change_is_failure(change))
		return collect_failure(leader);
	if (change->moves_source)
		return collect_move(leader);
	/*
	 * Abort the end of a rebuild if a node has deactivated the mirror with regions left to resync. That
	 * node has not voted, and its slot may have the last regions that the leg lacks.
	 */
	if (change->state == LEG_GOOD && rules_slot_awaits_recovery(context))
		return abort_proposal(leader, NODE_NONE);
	missing = rules_missing_voter(context);
	if (missing == NODE_NONE)
		return decide(leader);
	/*
	 * Abort at once if a missing voter cannot vote soon, because all writes wait meanwhile. That applies
	 * to a node that is dead or has stopped its I/O and, at the end of a rebuild, to a node that still
	 * has regions to resync.
	 */
	if (standing_is(context, missing, STANDING_FINISHED) ||
	    (change->state == LEG_GOOD && rules_have_resync_bits(context, rules_missing_voters(context))))
		return abort_proposal(leader, missing);
	if (!proposal_has_timed_out(context) &&
	    !progress_has_timed_out(context, change_first_round_ns(context), LEG_CHANGE_NS))
		return false;
	if (!abort_proposal(leader, missing))
		return false;
	if (context->superblock.proposal.state == LEG_GOOD)
		rebuild_check_back_off(leader->check);
	return true;
}

static void widen_for(const struct context *context, node_id_t node, struct leg_change *failure)
{
	leg_set_t legs = rules_legs_failed_by(context, node) & rules_failable_legs(context);
	struct leg_change wider = rules_widen(context, *failure, legs);

	if (legs != 0 && !rules_is_command(context, node) && rules_allow(context, &wider) &&
	    (superblock_kept(&context->superblock, &wider) & disks_serving(context)) != 0)
		*failure = wider;
}

/*
 * `open` is an undecided proposal to fail legs. Returns it extended by the further legs whose failure is
 * requested. The result's `wanted` is false if no leg is added, or the ballot is impossible.
 *
 * Without the extension, the ballot could wait for ever for a node that needs a further leg failed before it
 * can vote. That is a node that has lost a leg that `open` keeps in sync, or a restarted daemon that cannot
 * find a rebuilding disk. Nodes that have voted for `open` may also vote for the extended failure, as long as
 * one of the legs that `open` keeps stays in sync.
 */
static struct leg_change widened(const struct leader *leader, const struct leg_change *open)
{
	const struct context *context = leader->context;
	struct leg_change failure = *open;
	leg_set_t kept;

	widen_for(context, context->node, &failure);
	NODE_FOREACH (node, nodes_requesting(context))
		widen_for(context, node, &failure);
	kept = superblock_kept(&context->superblock, &failure);
	failure.wanted = leg_change_legs(&failure) != leg_change_legs(open) &&
			 ballot_is_possible(leader->ballot, kept);
	return failure;
}

/*
 * Returns `failure`, which fails all legs that any node has requested. But if this node can run a ballot only
 * for the legs that running nodes request, returns the failure of just those.
 *
 * That happens if a node that has stopped its I/O requests the failure of further legs, and only legs would
 * remain that this node may have voted to fail before its daemon was restarted. The stopped node's request
 * can wait, because that node neither leads nor has to vote.
 */
static struct leg_change narrowed_if_impossible(const struct leader *leader, struct leg_change failure)
{
	const struct context *context = leader->context;
	leg_set_t in_sync = superblock_in_sync(&context->superblock), all = leg_change_legs(&failure);
	leg_set_t urgent = all &
			   change_legs_failed_by(context, rules_requesting(context) & nodes_running(context));

	if (urgent == 0 || ballot_is_possible(leader->ballot, in_sync & ~all) ||
	    !ballot_is_possible(leader->ballot, in_sync & ~urgent))
		return failure;
	return rules_failure_of(context, urgent);
}

/*
 * True if the requested leg changes should wait for the ballot in progress instead of replacing it. They wait
 * if all come from commands such as `fail`, the ballot is already storing its result on the disks, and those
 * disks respond. A new ballot must repeat any result that an earlier one has stored, so it would end without
 * failing the leg.
 */
static bool commands_wait_for_ballot(const struct leader *leader)
{
	const struct context *context = leader->context;

	if (!ballot_has_accepted(leader->ballot) || !disks_all_work(context))
		return false;
	NODE_FOREACH (node, rules_requesting(context))
		if (!rules_is_command(context, node))
			return false;
	return disk_io_stuck_legs(context, superblock_members(&context->superblock), DISK_SLOW_NS) == 0;
}

/*
 * Returns the leg failure that the leader should propose now; its `wanted` is false if there is none. A
 * failure replaces any other ballot in progress, because that ballot may be waiting for the failing disk.
 */
static struct leg_change urgent_failure(const struct leader *leader)
{
	const struct context *context = leader->context;
	const struct superblock *wanted = ballot_wanted(leader->ballot);
	leg_set_t suspects = disks_without_cache(context), kept;
	struct leg_change failure;

	if (!change_failure_is_pending(context) || objects(leader))
		return (struct leg_change){.wanted = false};
	if (wanted != NULL && leg_change_is_failure(&wanted->proposal))
		return widened(leader, &wanted->proposal);
	if (leg_change_is_failure(&context->superblock.proposal))
		return widened(leader, &context->superblock.proposal);
	if (commands_wait_for_ballot(leader))
		return (struct leg_change){.wanted = false};
	failure = narrowed_if_impossible(leader, survivor_choose_failure(leader->survivor));
	kept = superblock_kept(&context->superblock, &failure);
	/*
	 * A node refuses to vote for a ballot that relies on a leg that has lost its write cache
	 * (participant_objection()), even for its own. So if all legs that would stay in sync have lost their
	 * caches, propose the requested failure of one of those legs instead.
	 */
	if (failure.wanted && (kept & ~suspects) == 0 &&
	    rules_failure_request(context, leg_set_first(kept)) != NULL)
		return *rules_failure_request(context, leg_set_first(kept));
	return failure;
}

/*
 * Propose the leg failure, unless this node's earlier votes forbid it. All proposals for which a node votes
 * in one epoch must keep a common leg in sync. For example, a vote to rebuild leg 1 from leg 0, while both
 * are in sync, forbids the failure of leg 0. In that case abort the undecided proposal first, because an
 * abort begins a new epoch, in which the old votes no longer count. Returns true if a ballot has begun.
 */
static bool pursue_failure(struct leader *leader, const struct leg_change *failure)
{
	const struct context *context = leader->context;
	const struct superblock *superblock = &context->superblock, *wanted = ballot_wanted(leader->ballot);
	bool is_ruled_out = superblock->proposal.wanted &&
			    (superblock_kept(superblock, failure) & voted_legs_proven(context)) == 0;

	if (!is_ruled_out || !ballot_is_possible(leader->ballot, superblock_in_sync(superblock)))
		return propose(leader, failure);
	return (wanted == NULL || wanted->proposal.wanted) && abort_proposal(leader, NODE_NONE);
}

/*
 * True if this node may copy the superblock of the current epoch to the legs that lack it. A node that runs
 * the mirror may do so. So may a node that is still activating, because it may be the only one that has read
 * the epoch, from a disk that has died since.
 */
static bool may_spread(const struct context *context)
{
	return context_participates(context) ||
	       (is_entering(context) && !degraded_is_allowed(context) && !context_superblock_is_old(context));
}

bool leg_leader_advance(struct leader *leader)
{
	const struct context *context = leader->context;
	struct leg_change failure;

	if (!superblock_is_spread(context) && ballot_is_idle(leader->ballot) && may_spread(context) &&
	    context_is_due(context, change_proposal_ns(context) + REACTION_NS))
		ballot_spread(leader->ballot);
	if (!is_leader(leader)) {
		ballot_resign(leader->ballot);
		return ballot_advance(leader->ballot);
	}
	if (ballot_advance(leader->ballot))
		return true;
	failure = urgent_failure(leader);
	if (failure.wanted && pursue_failure(leader, &failure))
		return true;
	if ((ballot_is_collecting(leader->ballot) && objects(leader)) || move_is_needless(leader))
		ballot_abandon(leader->ballot);
	if (!ballot_is_idle(leader->ballot) && !ballot_wanted(leader->ballot)->proposal.wanted &&
	    abort_would_hang(context))
		ballot_abandon(leader->ballot);
	if (!ballot_is_idle(leader->ballot))
		return ballot_is_collecting(leader->ballot) && collect(leader);
	if (context->superblock.proposal.wanted || objects(leader))
		return take_over(leader);
	if (!context_participates(context) || rules_failing_legs(context) != 0)
		return false;
	ballot_spread(leader->ballot);
	return start_work(leader);
}
