/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/ballot.h"

#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/backoff.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/legs/conversion.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/own_blocks.h"
#include "daemon/core/managed/metadata/voted_legs.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "protocol/disk/superblock_v1.h"
#include "daemon/core/timers.h"

enum ballot_state {
	BALLOT_IDLE,
	BALLOT_READING,
	BALLOT_PROPOSING,
	BALLOT_CHECKING,
	BALLOT_COLLECTING,
	BALLOT_SURVEYING,
	BALLOT_ACCEPTING,
	BALLOT_CONFIRMING,
	BALLOT_PUBLISHING,
};

static const struct machine_state STATES[] = {
    [BALLOT_IDLE] = {"idle", TO(BALLOT_READING)},
    [BALLOT_READING] = {"reading", TO(BALLOT_IDLE) | TO(BALLOT_PROPOSING)},
    [BALLOT_PROPOSING] = {"proposing", TO(BALLOT_IDLE) | TO(BALLOT_CHECKING)},
    [BALLOT_CHECKING] = {"checking", TO(BALLOT_IDLE) | TO(BALLOT_COLLECTING)},
    [BALLOT_COLLECTING] = {"collecting", TO(BALLOT_IDLE) | TO(BALLOT_SURVEYING) | TO(BALLOT_ACCEPTING)},
    [BALLOT_SURVEYING] = {"surveying", TO(BALLOT_IDLE) | TO(BALLOT_ACCEPTING)},
    [BALLOT_ACCEPTING] = {"accepting", TO(BALLOT_IDLE) | TO(BALLOT_CONFIRMING)},
    [BALLOT_CONFIRMING] = {"confirming", TO(BALLOT_IDLE) | TO(BALLOT_PUBLISHING)},
    [BALLOT_PUBLISHING] = {"publishing", TO(BALLOT_IDLE)},
};

void ballot_init(struct ballot *ballot, const struct context *context)
{
	*ballot = (struct ballot){.context = context, .state.states = STATES};
}

static bool move(struct ballot *ballot, enum ballot_state next)
{
	context_move(ballot->context, &ballot->state, "ballot", next);
	return true;
}

static bool read_and_move(struct ballot *ballot, enum ballot_state next)
{
	ballot->read_ticket = superblock_read(ballot->context);
	return move(ballot, next);
}

/* --- ending early --- */

/*
 * End the ballot. If its proposal is still being stored, cancel the remaining writes, which would only
 * disturb the next ballot.
 */
static bool end(struct ballot *ballot)
{
	if (ballot->state.now == BALLOT_PROPOSING)
		own_blocks_cancel(ballot->context, ballot->kept);
	return move(ballot, BALLOT_IDLE);
}

/*
 * End the ballot without a decision, and pause before the next one that keeps the same legs in sync. The
 * pause doubles each time, so that a disk that keeps failing gets few requests.
 *
 * The doubling also ends a duel between two leaders. A leader that hears of a later ballot resigns until it
 * has read that ballot from the disks, and meanwhile the next node begins a still later one. That repeats
 * until both nodes pause for longer than a message takes.
 */
static bool lose(struct ballot *ballot)
{
	const struct context *context = ballot->context;
	struct ballot_retry *retry = &ballot->retries[ballot->kept];

	if (generation_base(retry->basis) != generation_base(ballot->basis))
		*retry = (struct ballot_retry){.basis = ballot->basis};
	/* The pause depends on the node ID, so that two leaders do not keep retrying at the same moment. */
	retry->due_ns = context->host->now_ns + retry->pause_ns + context->node * POLL_DISK_NS;
	retry->pause_ns = backoff_double(retry->pause_ns, POLL_DISK_NS, HEARTBEAT_NS);
	return end(ballot);
}

static bool is_backing_off(const struct ballot *ballot, leg_set_t kept)
{
	const struct ballot_retry *retry = &ballot->retries[kept];

	return generation_base(retry->basis) == generation_base(ballot->context->superblock.generation) &&
	       !context_is_due(ballot->context, retry->due_ns);
}

/*
 * End a ballot that cannot succeed on the legs that were to stay in sync. If the ballot is for a leg change,
 * this node also stops leading for a while, so that another node can try. But if some of those legs work and
 * others do not, the node keeps the lead, because it can then request and lead the failure of the broken ones
 * (hazard M12).
 */
static bool fail(struct ballot *ballot)
{
	leg_set_t working = ballot->kept & disks_working(ballot->context);

	if (ballot->wanted.proposal.wanted && (working == 0 || working == ballot->kept))
		ballot->blocked_until_ns = ballot->context->host->now_ns + DISK_ERROR_NS;
	return lose(ballot);
}

void ballot_abandon(struct ballot *ballot)
{
	if (ballot->state.now != BALLOT_PUBLISHING)
		(void)end(ballot);
}

/*
 * A node that has lost all legs in sync leaves the lead to the others for a while. Each search clears the
 * errors of such disks, so it would otherwise return at once, and discard the votes with a new ballot.
 */
void ballot_resign(struct ballot *ballot)
{
	const struct context *context = ballot->context;

	if (ballot_is_idle(ballot) || ballot->state.now == BALLOT_PUBLISHING)
		return;
	(void)(disks_lack_data(context) && nodes_others_can_serve(context) ? fail(ballot) : lose(ballot));
}

/*
 * True if this ballot has been overtaken. Before it has written its proposal, any new superblock overtakes
 * it; afterwards, a later epoch or a later ballot does. A later ballot counts even if it is known only from
 * another node's broadcast, because the nodes vote for the latest one.
 */
static bool is_outranked(const struct ballot *ballot)
{
	const struct context *context = ballot->context;

	if (ballot->state.now == BALLOT_READING)
		return context->superblock.generation != ballot->basis;
	return context->superblock.generation > ballot->generation ||
	       superblock_ballots(context, ballot->kept).highest > ballot->generation ||
	       nodes_highest_ballot(context, nodes_using(context)) > ballot->generation;
}

/* --- beginning --- */

/*
 * True if a ballot that keeps only the legs `kept` in sync must be checked against this node's earlier votes.
 * All proposals for which a node votes in one epoch must keep a common leg (metadata/voted_legs.h). A ballot
 * that keeps all legs in sync needs no such check, because it shares a leg with every other ballot.
 */
static bool needs_voted_legs(const struct context *context, leg_set_t kept)
{
	return kept != superblock_in_sync(&context->superblock);
}

static bool may_keep(const struct context *context, leg_set_t kept)
{
	if (!needs_voted_legs(context, kept) || degraded_forces(context))
		return kept != 0;
	if (context_participates(context))
		return (kept & voted_legs_proven(context)) != 0;
	return (kept & voted_legs_known(context)) != 0 && superblock_members_are_readable(context);
}

bool ballot_is_possible(const struct ballot *ballot, leg_set_t kept)
{
	return (kept & ~disks_working(ballot->context)) == 0 && may_keep(ballot->context, kept);
}

bool ballot_begin(struct ballot *ballot, const struct superblock *wanted)
{
	const struct context *context = ballot->context;
	leg_set_t kept = superblock_kept(&context->superblock, &wanted->proposal);

	if (ballot->state.now == BALLOT_PUBLISHING || is_backing_off(ballot, kept))
		return false;
	ballot_abandon(ballot);
	INVARIANT(ballot->state.now == BALLOT_IDLE);
	INVARIANT(context->host->quorate && replica_is_complete(&context->host->replica));
	INVARIANT(!context_superblock_is_old(context) && !standing_self_is_declared_dead(context));
	INVARIANT(context->host->now_ns >= ballot->blocked_until_ns);
	INVARIANT(conversion_obstacle(context) == NODE_NONE);
	INVARIANT(uuid_equal(&wanted->mirror, &context->id));
	ballot->wanted = *wanted;
	ballot->basis = context->superblock.generation;
	ballot->kept = kept;
	if (!may_keep(context, kept))
		return fail(ballot);
	ballot->is_forced = needs_voted_legs(context, kept) && degraded_forces(context);
	ballot->headers_ticket = 0;
	return read_and_move(ballot, BALLOT_READING);
}

/* --- reading --- */

/*
 * True if the ballot must read the superblocks of all legs that have not failed, which is called a survey. A
 * leader that is still activating the mirror needs one, because the others may have decided without its vote,
 * and only the legs that this ballot gives up would show that decision.
 */
static bool needs_survey(const struct ballot *ballot)
{
	return !context_participates(ballot->context) && !ballot->is_forced &&
	       needs_voted_legs(ballot->context, ballot->kept);
}

static bool survey_admits(const struct ballot *ballot)
{
	const struct context *context = ballot->context;
	struct ballots ballots = superblock_ballots(context, superblock_members(&context->superblock));

	return (ballots.kept & voted_legs_known(context) & ballot->kept) != 0;
}

static bool kept_legs_have_record(const struct ballot *ballot)
{
	return (ballot->kept & ~own_blocks_legs(ballot->context, STORE_DONE)) == 0;
}

/*
 * Assert that no later ballot has overtaken this one. After the ballot has stored its proposal or its choice
 * (the accept record), a read of the legs that stay in sync must show no higher superblock generation than
 * the ballot's own (LEG-CHANGES 2, rule 3).
 */
static void check_read_back(const struct ballot *ballot)
{
	const struct context *context = ballot->context;

	assert(kept_legs_have_record(ballot));
	INVARIANT(superblock_ballots(context, ballot->kept).highest <= ballot->generation);
	INVARIANT(context->superblock.generation <= ballot->generation && superblock_newer(context) == NULL);
	INVARIANT(nodes_highest_ballot(context, nodes_using(context)) <= ballot->generation);
	INVARIANT((ballot->kept & ~disks_present(context)) == 0);
	INVARIANT(IMPLIES(ballot->is_forced, degraded_is_allowed(context)));
}

/*
 * Returns the result of the ballot's last read of the superblocks. The result is pending, without a timeout,
 * until the legs that stay in sync have answered. If `surveys` is set, the other legs that have not failed
 * must answer too. The read then counts as failed if one of them hangs, or shows a conflicting ballot.
 */
static enum superblock_result read_result(const struct ballot *ballot, bool surveys)
{
	const struct context *context = ballot->context;
	enum superblock_result result = superblock_read_result(context, ballot->read_ticket, ballot->kept);

	if (result == SUPERBLOCK_KNOWN && surveys) {
		result = superblock_read_result(context, ballot->read_ticket,
						superblock_members(&context->superblock));
		if (result == SUPERBLOCK_LATE || (result == SUPERBLOCK_KNOWN && !survey_admits(ballot)))
			return SUPERBLOCK_FAILED;
	}
	return result == SUPERBLOCK_LATE || superblock_newer(context) != NULL ? SUPERBLOCK_PENDING : result;
}

/* --- proposing --- */

static uint64_t next_round(const struct ballot *ballot)
{
	const struct context *context = ballot->context;
	const uint64_t known[] = {ballot->generation, context->superblock.generation,
				  superblock_ballots(context, disks_present(context)).highest,
				  nodes_highest_ballot(context, nodes_using(context))};
	uint64_t round = 1;

	for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++)
		if (generation_decided(known[i]) == generation_base(ballot->basis) &&
		    generation_round(known[i]) >= round)
			round = generation_round(known[i]) + 1;
	return round + (generation_round_is_forced(round) != ballot->is_forced);
}

static struct superblock proposal_of(const struct ballot *ballot)
{
	struct superblock proposal = superblock_converted(&ballot->context->superblock);

	proposal.generation = ballot->generation;
	proposal.proposal = ballot->wanted.proposal;
	if (proposal.proposal.wanted && proposal.proposal.state == LEG_OUT)
		proposal.upkeep.failed_by_error = ballot->wanted.upkeep.failed_by_error;
	return proposal;
}

/*
 * Begin to store the superblock on those of `legs` whose open disk is the one that the superblock names.
 * Returns those legs.
 */
static leg_set_t store(const struct context *context, leg_set_t legs, const struct superblock *superblock)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (heartbeat_disk(context, leg) == NULL ||
		    !uuid_equal(&disks_get(context, leg)->id, &superblock->legs[leg].disk))
			legs &= ~leg_bit(leg);
		else if (leg_set_has(legs, leg))
			own_blocks_store(context, leg, superblock);
	return legs;
}

static bool propose(struct ballot *ballot)
{
	const struct context *context = ballot->context;
	uint64_t round = next_round(ballot);
	struct superblock proposal;

	if (round >= GENERATION_ROUNDS ||
	    ballot->basis + 2 * DEGRADED_EPOCHS * GENERATION_EPOCH >= GENERATION_END) {
		log_mirror(context, LOG_ERR,
			   "its superblock has the last possible generation, so nothing can be changed");
		ballot->blocked_until_ns = context->host->now_ns + DISK_ERROR_NS;
		return lose(ballot);
	}
	/*
	 * Propose nothing while a leg that is to stay in sync lacks both this epoch's superblock and the
	 * resync bits for the regions that the last `grow` has added. The proposal contains the mirror's
	 * size, and a disk with the new size but without those bits would count as in sync in the new
	 * regions.
	 */
	if ((ballot->kept & superblock_lacking(context) & ~slot_legs_with_growth(context->slot)) != 0)
		return lose(ballot);
	INVARIANT(context->superblock.generation == ballot->basis && superblock_newer(context) == NULL);
	INVARIANT(generation_of_ballot(ballot->basis, round, ballot->kept, context->node) >
		  ballot->generation);
	ballot->generation = generation_of_ballot(ballot->basis, round, ballot->kept, context->node);
	proposal = proposal_of(ballot);
	return store(context, ballot->kept, &proposal) == ballot->kept ? move(ballot, BALLOT_PROPOSING)
								       : fail(ballot);
}

/*
 * Returns the legs whose disk already has a heartbeat of this node. A proposal is also written to the legs
 * that it would take out of sync, but only to these, because each write of a proposal includes a heartbeat.
 * On a disk that was just zeroed, a node's first heartbeat could restore a superblock of the old format
 * (version 1), and `re-add` would then not notice that the data is gone.
 */
static leg_set_t legs_with_history(const struct context *context)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (heartbeat_disk(context, leg) != NULL &&
		    heartbeat_disk(context, leg)->nodes[context->node - 1].newest.count > 0)
			legs |= leg_bit(leg);
	return legs;
}

/*
 * Continue once the legs that stay in sync have stored the proposal. A leg change is also written to the
 * other legs that have not failed, so that a disk that is being failed shows that it may be out of date.
 * Those writes are not awaited, because such a disk may hang.
 */
static bool proposed(struct ballot *ballot)
{
	const struct context *context = ballot->context;
	struct superblock proposal = proposal_of(ballot);

	assert(kept_legs_have_record(ballot));
	if (proposal.proposal.wanted) {
		(void)store(context,
			    superblock_members(&proposal) & ~ballot->kept & legs_with_history(context) &
				slot_legs_with_growth(context->slot),
			    &proposal);
		superblock_learn(context, &proposal);
		ballot->headers_ticket = peers_ask(context->peers);
	}
	return read_and_move(ballot, BALLOT_CHECKING);
}

/*
 * True if an earlier ballot has stored a result on the disks with the same next epoch and the same legs in
 * sync as this ballot would choose. That is so when `activate --degraded` is repeated. This ballot must then
 * decide exactly that superblock, because the earlier one may have published it in a block that is unreadable
 * now.
 */
static bool repeats_accepted(const struct ballot *ballot)
{
	const struct superblock *next = &ballot->accepted.next;

	return next->generation == ballot_next_generation(ballot) && superblock_in_sync(next) == ballot->kept;
}

/*
 * Begin to collect votes. If earlier ballots of this epoch have stored a choice (an accept record) on the
 * legs that stay in sync, adopt the latest one, because it may have been decided.
 *
 * The ballot of `activate --degraded` does not adopt a different choice of legs, because the disks that it
 * gives up may have decided otherwise. It takes only the size and the settings from such a record.
 */
static bool collect(struct ballot *ballot)
{
	check_read_back(ballot);
	ballot->accepted = superblock_ballots(ballot->context, ballot->kept).accepted;
	ballot->next_generation = superblock_next_generation(ballot->context, ballot->generation);
	if (ballot->is_forced && ballot->accepted.ballot != 0 && !repeats_accepted(ballot)) {
		ballot->wanted.size_bytes = ballot->accepted.next.size_bytes;
		/*
		 * This ballot takes over the settings that an earlier, interrupted ballot has stored, unless
		 * that ballot removes a leg. Settings name legs by number, and a removal renumbers the legs.
		 */
		if (!ballot->accepted.next.proposal.removes)
			ballot->wanted.upkeep.settings = ballot->accepted.next.upkeep.settings;
		ballot->accepted.ballot = 0;
	}
	return move(ballot, BALLOT_COLLECTING);
}

/* --- deciding --- */

/*
 * Assert that no conflicting ballot, one that keeps none of this ballot's legs in sync, can have been decided
 * in this epoch. Two conditions ensure that (LEG-CHANGES 2, rules 2 and 5). The proposals for which this node
 * has voted must have kept one of this ballot's legs. And a leader that is still activating the mirror must
 * have read all legs that have not failed.
 */
static void check_right_to_decide(const struct ballot *ballot)
{
	const struct context *context = ballot->context;
	leg_set_t members = superblock_members(&context->superblock);

	INVARIANT(context->host->quorate && !standing_self_is_declared_dead(context));
	if (ballot->is_forced || ballot->kept == superblock_in_sync(&context->superblock))
		return;
	INVARIANT((ballot->kept & voted_legs_known(context)) != 0);
	INVARIANT(IMPLIES(context_participates(context), (ballot->kept & voted_legs_proven(context)) != 0));
	INVARIANT(IMPLIES(!context_participates(context),
			  ballot->state.now == BALLOT_SURVEYING && (members & ~disks_present(context)) == 0 &&
			      (superblock_ballots(context, members).kept & ballot->kept) != 0));
}

static bool accept(struct ballot *ballot)
{
	const struct context *context = ballot->context;

	check_right_to_decide(ballot);
	if ((ballot->kept & ~disks_present(context)) != 0)
		return fail(ballot);
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(ballot->kept, leg))
			own_blocks_store_accept(context, leg, &ballot->accepted);
	return move(ballot, BALLOT_ACCEPTING);
}

void ballot_accept(struct ballot *ballot, const struct superblock *next)
{
	/*
	 * As in Paxos, if an earlier ballot may have decided the next superblock, this ballot must choose the
	 * same one (LEG-CHANGES 2, rule 3).
	 */
	assert(IMPLIES(ballot->accepted.ballot != 0,
		       next->generation == ballot->accepted.next.generation &&
			   superblock_in_sync(next) == superblock_in_sync(&ballot->accepted.next)));
	INVARIANT(IMPLIES(ballot->wanted.proposal.wanted,
			  ballot->context->superblock.generation == ballot->generation &&
			      peers_answered(ballot->context->peers, ballot->headers_ticket) &&
			      leg_set_has(ballot->kept, peers_leg(ballot->context->peers))));
	ballot->accepted.next = *next;
	ballot->accepted.ballot = ballot->generation;
	(void)(needs_survey(ballot) ? read_and_move(ballot, BALLOT_SURVEYING) : accept(ballot));
}

/*
 * If the ballot changes a leg from in sync to rebuilding, write the ballot's chosen configuration (its accept
 * record) to that leg together with the new superblock. superblock_was_in_sync() can tell from that record
 * that the disk has been in sync, and the new superblock may overwrite the last other evidence of it.
 */
static void record_demotion(const struct ballot *ballot, const struct accept_record *decided)
{
	leg_set_t demoted = ballot->publishing & superblock_in_sync(&ballot->context->superblock) &
			    ~superblock_in_sync(&decided->next);

	if (demoted != 0)
		own_blocks_attach_accept(ballot->context, leg_set_first(demoted), decided);
}

/*
 * A leg that neither was nor will be in sync gets the superblock only afterwards, from ballot_spread(). If it
 * alone had the epoch, the nodes that reach only the legs in sync could neither read that nor lead without it.
 */
static bool publish(struct ballot *ballot)
{
	const struct context *context = ballot->context;
	const struct accept_record decided = ballot->accepted;
	struct superblock *next = &ballot->accepted.next;
	leg_set_t legs = superblock_members(next) &
			 (superblock_in_sync(next) | superblock_in_sync(&context->superblock));

	assert(decided.ballot == ballot->generation);
	check_read_back(ballot);
	next->proposal = (struct leg_change){.wanted = false};
	ballot->publishing = store(context, legs & (ballot->kept | slot_legs_with_growth(context->slot)),
				   next);
	record_demotion(ballot, &decided);
	return move(ballot, BALLOT_PUBLISHING);
}

/*
 * End the ballot as soon as one leg has stored the new superblock, which is enough for this node to enter the
 * epoch. The devices resume only when each leg in sync has that superblock; ballot_spread() copies it to the
 * legs that lack it.
 */
static bool await_publication(struct ballot *ballot)
{
	const struct context *context = ballot->context;
	const struct superblock *next = &ballot->accepted.next;

	if ((own_blocks_legs(context, STORE_DONE) & ballot->publishing) != 0) {
		superblock_learn(context, next);
		return move(ballot, BALLOT_IDLE);
	}
	if (context->superblock.generation >= next->generation)
		return move(ballot, BALLOT_IDLE);
	return (own_blocks_legs(context, STORE_PENDING) & ballot->publishing) == 0 && fail(ballot);
}

void ballot_spread(const struct ballot *ballot)
{
	const struct context *context = ballot->context;
	leg_set_t legs = superblock_lacking(context) & superblock_members(&context->superblock) &
			 slot_legs_with_growth(context->slot);
	struct superblock decided;

	INVARIANT(ballot->state.now == BALLOT_IDLE);
	INVARIANT(IMPLIES(!context_participates(context), phase_has(context, TRAIT_ACTIVATING) &&
							      !degraded_is_allowed(context) &&
							      !context_superblock_is_old(context)));
	if (legs == 0)
		return;
	decided = superblock_decided(&context->superblock);
	(void)store(context, legs & disks_working(context) & ~own_blocks_legs(context, STORE_PENDING),
		    &decided);
}

/* --- steps --- */

static bool after_read(struct ballot *ballot, bool surveys, bool (*step)(struct ballot *ballot))
{
	enum superblock_result result = read_result(ballot, surveys);

	return result != SUPERBLOCK_PENDING && (result == SUPERBLOCK_KNOWN ? step(ballot) : fail(ballot));
}

static bool after_store(struct ballot *ballot, bool (*step)(struct ballot *ballot))
{
	if ((own_blocks_legs(ballot->context, STORE_FAILED) & ballot->kept) != 0)
		return fail(ballot);
	return (ballot->kept & ~own_blocks_legs(ballot->context, STORE_DONE)) == 0 && step(ballot);
}

static bool confirm(struct ballot *ballot)
{
	return read_and_move(ballot, BALLOT_CONFIRMING);
}

bool ballot_advance(struct ballot *ballot)
{
	if (ballot->state.now == BALLOT_IDLE)
		return false;
	if (ballot->state.now == BALLOT_PUBLISHING)
		return await_publication(ballot);
	if (is_outranked(ballot) || (ballot->is_forced && !degraded_forces(ballot->context)))
		return ballot->state.now == BALLOT_READING ? move(ballot, BALLOT_IDLE) : lose(ballot);
	/*
	 * Check again that this node's votes allow the ballot: it must normally keep in sync a leg that was
	 * kept by all proposals for which the node has voted in this epoch. Since the ballot began, the node
	 * may have voted again, or learnt of a vote from before a restart of its daemon.
	 */
	if (ballot->state.now <= BALLOT_SURVEYING && !may_keep(ballot->context, ballot->kept))
		return lose(ballot);
	switch (ballot->state.now) {
	case BALLOT_READING: return after_read(ballot, needs_survey(ballot), propose);
	case BALLOT_PROPOSING: return after_store(ballot, proposed);
	case BALLOT_CHECKING: return after_read(ballot, false, collect);
	case BALLOT_COLLECTING:
		return leg_change_is_failure(&ballot->wanted.proposal) &&
		       !ballot_is_possible(ballot, ballot->kept) && lose(ballot);
	case BALLOT_SURVEYING: return after_read(ballot, true, accept);
	case BALLOT_ACCEPTING: return after_store(ballot, confirm);
	case BALLOT_CONFIRMING: return after_read(ballot, false, publish);
	default: return false;
	}
}

/* --- for the leader --- */

bool ballot_is_idle(const struct ballot *ballot)
{
	return ballot->state.now == BALLOT_IDLE;
}

bool ballot_is_own(const struct ballot *ballot, uint64_t generation)
{
	return generation == ballot->generation;
}

uint64_t ballot_last_generation(const struct ballot *ballot)
{
	return ballot->generation;
}

bool ballot_has_accepted(const struct ballot *ballot)
{
	return ballot->state.now >= BALLOT_ACCEPTING;
}

const struct superblock *ballot_wanted(const struct ballot *ballot)
{
	return ballot_is_idle(ballot) ? NULL : &ballot->wanted;
}

bool ballot_ends_sharing(const struct ballot *ballot)
{
	return !ballot_is_idle(ballot) && superblock_has_one_writer(&ballot->wanted) &&
	       !superblock_has_one_writer(&ballot->context->superblock);
}

bool ballot_is_collecting(const struct ballot *ballot)
{
	const struct context *context = ballot->context;

	if (ballot->state.now != BALLOT_COLLECTING)
		return false;
	return !ballot->wanted.proposal.wanted || (context->superblock.generation == ballot->generation &&
						   peers_answered(context->peers, ballot->headers_ticket) &&
						   leg_set_has(ballot->kept, peers_leg(context->peers)));
}

const struct superblock *ballot_adopted(const struct ballot *ballot)
{
	return ballot->accepted.ballot != 0 ? &ballot->accepted.next : NULL;
}

uint64_t ballot_next_generation(const struct ballot *ballot)
{
	return ballot->next_generation;
}

uint64_t ballot_blocked_until_ns(const struct ballot *ballot)
{
	return ballot->blocked_until_ns;
}

void ballot_unblock(struct ballot *ballot)
{
	ballot->blocked_until_ns = 0;
}

/* --- invariants --- */

void ballot_check_invariants(const struct ballot *ballot)
{
	const struct context *context = ballot->context;
	const struct superblock *next = &ballot->accepted.next;

	if (ballot->state.now == BALLOT_IDLE)
		return;
	INVARIANT(ballot->kept != 0 && ballot->basis <= context->superblock.generation);
	INVARIANT(IMPLIES(context_shares_epoch(context, ballot->basis),
			  ballot->kept == superblock_kept(&context->superblock, &ballot->wanted.proposal)));
	INVARIANT(IMPLIES(ballot->is_forced, ballot->wanted.proposal.wanted));
	if (ballot->state.now < BALLOT_PROPOSING)
		return;
	/*
	 * Storing a proposal raises the ballot round in the superblock's generation number, but keeps the
	 * epoch. Only a decision begins a new epoch (LEG-CHANGES 2, rule 1).
	 */
	INVARIANT(ballot->generation > ballot->basis &&
		  generation_decided(ballot->generation) == generation_base(ballot->basis));
	INVARIANT(generation_node(ballot->generation) == context->node &&
		  generation_kept(ballot->generation) == ballot->kept);
	INVARIANT(generation_round_is_forced(generation_round(ballot->generation)) == ballot->is_forced);
	if (ballot->state.now < BALLOT_SURVEYING)
		return;
	INVARIANT(ballot->accepted.ballot == ballot->generation);
	INVARIANT(next->generation > ballot->generation &&
		  next->generation == generation_decided(next->generation));
	INVARIANT(leg_set_has(superblock_in_sync(next), next->source));
	INVARIANT(IMPLIES(ballot->state.now == BALLOT_PUBLISHING,
			  !next->proposal.wanted && (ballot->publishing & ~superblock_members(next)) == 0));
}

void ballot_check_waits(const struct ballot *ballot)
{
	const struct context *context = ballot->context;

	if (!context_is_in_use(context))
		return;
	INVARIANT(IMPLIES(context->host->now_ns < ballot->blocked_until_ns,
			  context_awaits(context, ballot->blocked_until_ns)));
	switch (ballot->state.now) {
	case BALLOT_IDLE: return;
	case BALLOT_PUBLISHING:
		INVARIANT((own_blocks_legs(context, STORE_PENDING) & ballot->publishing) != 0);
		INVARIANT(context->superblock.generation < ballot->accepted.next.generation);
		return;
	case BALLOT_PROPOSING:
	case BALLOT_ACCEPTING:
		INVARIANT((own_blocks_legs(context, STORE_PENDING) & ballot->kept) != 0);
		INVARIANT((own_blocks_legs(context, STORE_FAILED) & ballot->kept) == 0);
		break;
	case BALLOT_COLLECTING: break;
	default: INVARIANT(disk_io_is_pending(context, FOR_SUPERBLOCKS, ALL_LEGS));
	}
	INVARIANT(context->host->quorate && replica_is_complete(&context->host->replica));
	INVARIANT(context->superblock.generation <=
		  (ballot->state.now == BALLOT_READING ? ballot->basis : ballot->generation));
}
