/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/follow.h"

#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/backoff.h"
#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/discovery/search.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/voted_legs.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "daemon/core/timers.h"
#include "protocol/disk/ranking.h"

/* The highest superblock generation (epoch and round) that another node is known to use. */
static uint64_t announced_generation(const struct context *context)
{
	uint64_t ballot = nodes_highest_ballot(context, nodes_using(context));

	return context_superblock_is_old(context) && context_newest_epoch(context) > ballot
		   ? context_newest_epoch(context)
		   : ballot;
}

/*
 * True if a leg failure is pending, but this node cannot lead it yet. A node that is still activating the
 * mirror may lead a failure only once it can read the superblocks of all legs that have not failed.
 */
static bool awaits_member(const struct context *context)
{
	return !context_participates(context) && change_failure_is_pending(context) &&
	       !superblock_members_are_readable(context);
}

/*
 * Returns when to read the superblocks and slot headers next. The interval grows while the polling lasts. It
 * is also proportional to the number of legs, because each poll reads all of them.
 */
static uint64_t next_poll_ns(struct follow *follow)
{
	const struct context *context = follow->context;
	uint64_t now_ns = context->host->now_ns;
	bool is_retry = awaits_member(context) && !context->superblock.proposal.wanted;
	uint64_t next_ns = is_retry ? backoff_retry_ns(&follow->polling_since_ns, now_ns)
				    : backoff_next_ns(&follow->polling_since_ns, now_ns, POLL_DISK_NS);

	return now_ns + (next_ns - now_ns) * leg_set_count(context->superblock.listed) / LEGS_MIN;
}

/*
 * On the leader, read the slot headers a few extra times at short intervals once its own vote is stored. All
 * nodes take about the same time to vote, so the missing votes are probably about to appear.
 */
static void poll_votes(struct follow *follow)
{
	const struct context *context = follow->context;
	uint64_t generation = context->superblock.generation;

	if (generation_node(generation) != context->node || slot_header(context->slot)->vote != generation ||
	    slot_legs_with_vote(context->slot) == 0 || follow->vote_pause_ns == POLL_DISK_NS ||
	    rules_missing_voter(context) == NODE_NONE || !context_is_due(context, follow->vote_poll_ns))
		return;
	(void)peers_ask(context->peers);
	follow->vote_pause_ns = backoff_double(follow->vote_pause_ns, POLL_VOTE_NS, POLL_DISK_NS);
	follow->vote_poll_ns = context->host->now_ns + follow->vote_pause_ns;
	context_wake(context, follow->vote_poll_ns);
}

void follow_poll(struct follow *follow)
{
	const struct context *context = follow->context;
	uint64_t announced = announced_generation(context);
	bool is_behind = announced > context->superblock.generation || !superblock_is_spread(context) ||
			 awaits_member(context);

	/*
	 * Poll only while a proposed leg change is undecided, or this node or a leg lacks the newest
	 * superblock, or this node must read all legs before it can lead a failure. If the mirror needs a
	 * newer release of the daemon, polling is useless, because no superblock can end that wait.
	 */
	if ((!context->superblock.proposal.wanted && !is_behind) || context_needs_upgrade(context))
		return;
	/*
	 * Return to frequent reads of the disks only if the highest superblock generation (epoch and round)
	 * that the nodes broadcast has risen. That number can also fall, when a node leaves, but then nothing
	 * new is on the disks.
	 */
	if (announced > follow->announced) {
		follow->polling_since_ns = 0;
		if (announced > context->superblock.generation ||
		    follow->poll_ns > context->host->now_ns + POLL_DISK_NS)
			follow->poll_ns = context->host->now_ns;
	}
	follow->announced = announced;
	if (context->host->now_ns >= follow->poll_ns) {
		if (is_behind || nodes_leader(context) != context->node)
			(void)superblock_read(context);
		if (context->superblock.proposal.wanted)
			(void)peers_ask(context->peers);
		follow->poll_ns = next_poll_ns(follow);
	}
	context_wake(context, follow->poll_ns);
	if (context->superblock.proposal.wanted)
		poll_votes(follow);
}

/*
 * End this node's request for a leg change, because the proposal in the superblock has been decided or
 * aborted. `late` is a node whose vote was still missing, or NODE_NONE. It is named in the answer if the
 * request was not carried out.
 */
static void proposal_ended(const struct context *context, node_id_t late)
{
	const struct leg_change *request = change_request(context);
	const char *why = "the nodes have not agreed in time; try again";

	if (late != NODE_NONE)
		why = effect_text(&context->host->effects,
				  "node %u has not agreed in time to a leg change (leg %u %s). Check that it "
				  "sees the disk. There: mirrorlogctl scan",
				  late, context_number(context, request->leg),
				  leg_change_name(request->state));
	change_end(context, why);
}

static node_id_t requesting_node(const struct context *context, unsigned leg)
{
	return node_set_first(change_nodes_failing(context, ~nodes_left_behind(context), leg_bit(leg)));
}

/* React to a leg that has another state or disk in `next`. Call this before the node switches to `next`. */
static void leg_changed(const struct context *context, const struct superblock *next, unsigned leg)
{
	enum leg_state state = next->legs[leg].state;

	disks_follow(context, leg, next);
	if (state != LEG_OUT && (state == LEG_BUILDING || context->superblock.legs[leg].state == LEG_OUT))
		slot_resume_retained(context->slot);
	log_mirror(context, LOG_DEBUG, "leg %u is %s (epoch %llu)", context_number(context, leg),
		   leg_set_has(next->listed, leg) ? leg_state_name(state) : "removed",
		   (unsigned long long)generation_epoch(next->generation));
}

/*
 * True if `next` enlarges the mirror, and this node must set the resync bits of the new regions itself,
 * although the leader normally does. There are two cases:
 * - This node is still activating. It has loaded its slot under the previous size, and so does not know which
 *   bits the slot has beyond that size.
 * - A ballot to fail a leg has completed an interrupted `grow`. Its leader may not have stored those bits on
 *   every disk.
 */
static bool must_schedule_growth(const struct context *context, const struct superblock *next)
{
	return next->size_bytes > context->superblock.size_bytes &&
	       (!phase_has(context, TRAIT_JOINED) || context->superblock.proposal.wanted);
}

void follow_slot_loaded(struct follow *follow)
{
	follow->base_bytes = follow->context->superblock.size_bytes;
}

/*
 * Before a `grow`, the leader stores resync bits for the added regions. A leg in sync that still records the
 * smaller size may have missed those bits too. This node cannot tell, because it reads the slots from only
 * one leg, so it sets the bits itself.
 */
void follow_earlier_growth(struct follow *follow)
{
	const struct context *context = follow->context;
	uint64_t bytes = superblock_smallest_bytes(context);

	if (bytes >= follow->base_bytes)
		return;
	slot_add_growth(context->slot, bytes, context->superblock.region_bytes, context_regions(context));
	follow->base_bytes = bytes;
}

/*
 * For an invariant: true if the proposal in `next` keeps none of the legs in sync that this node's earlier
 * votes in this epoch have kept. A node must not switch to such a proposal, or two conflicting ballots could
 * both be decided (LEG-CHANGES 2, rule 5).
 *
 * The rule applies only at the moment of the switch. A restarted daemon may switch before it has learned of
 * its earlier votes, and then votes regardless of them (MAY_VOTE in protocol/model/leg_sets.pml).
 */
static bool breaks_votes(const struct context *context, const struct superblock *next)
{
	leg_set_t kept = superblock_kept(next, &next->proposal), voted = voted_legs_known(context);

	return context_participates(context) && next->generation != context->superblock.generation &&
	       kept != superblock_in_sync(next) && voted != 0 && (kept & voted) == 0;
}

/*
 * True if `next` is this node's own proposal for `activate --degraded`, which cancels the node's earlier
 * votes. Unlike other proposals, it may keep in sync even legs that the node has voted to fail. The votes are
 * cancelled only once the proposal is stored, because its ballot may be abandoned before that.
 */
static bool voids_votes(const struct context *context, const struct superblock *next)
{
	return degraded_forces(context) && next->generation != context->superblock.generation &&
	       generation_round_is_forced(generation_round(next->generation)) &&
	       generation_node(next->generation) == context->node;
}

/*
 * True if the leg change that an administrator has requested stays pending after the present proposal is
 * decided or aborted. Normally the request ends with the proposal. But it stays if the proposal only chooses
 * another source or ends another leg's rebuild, because such a proposal neither changes the state of the
 * requested leg nor fails another one.
 */
static bool outlasts_proposal(const struct context *context)
{
	const struct leg_change *proposal = &context->superblock.proposal;

	return change_has_command(context) && proposal->state == LEG_GOOD &&
	       !leg_set_has(leg_change_legs(proposal), change_request(context)->leg);
}

static void switch_to(struct follow *follow, const struct superblock *next)
{
	struct context *context = follow->context;
	bool ends = context->superblock.proposal.wanted && !next->proposal.wanted &&
		    !outlasts_proposal(context);
	node_id_t late = ends ? rules_missing_voter(context) : NODE_NONE;

	assert(next->generation >= context->superblock.generation);
	INVARIANT(uuid_equal(&next->mirror, &context->id));
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (next->legs[leg].state != context->superblock.legs[leg].state ||
		    !uuid_equal(&next->legs[leg].disk, &context->superblock.legs[leg].disk))
			leg_changed(context, next, leg);
	if (ranking_source_is_irreplaceable(&context->superblock) &&
	    next->legs[context->superblock.source].state != LEG_GOOD &&
	    context->superblock.legs[next->source].replaces == 0)
		log_mirror(context, LOG_ERR,
			   "the source has left while the legs were known to differ, so applications may "
			   "read other data "
			   "than before. Next: see \"Two legs differ\" in mirrorlog(7)");
	if (superblock_failed(next) == 0)
		slot_drop_retained(context->slot);
	if (must_schedule_growth(context, next))
		slot_add_growth(context->slot, context->superblock.size_bytes, next->region_bytes,
				superblock_regions(next));
	change_note_proposal(context, context->superblock.proposal.wanted &&
					  context_shares_epoch(context, next->generation));
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(leg_change_failing(&next->proposal), leg))
			disks_note_requester(context, leg, requesting_node(context, leg));
	if (voids_votes(context, next))
		voted_legs_reset(context);
	voted_legs_follow(context, next);
	INVARIANT(!breaks_votes(context, next));
	context->superblock = *next;
	superblock_followed(context);
	if (ends)
		proposal_ended(context, late);
	search_close_unneeded(context);
	if (next->proposal.wanted)
		(void)peers_ask(context->peers);
	follow->poll_ns = context->host->now_ns + POLL_DISK_NS;
	follow->polling_since_ns = follow->vote_poll_ns = follow->vote_pause_ns = 0;
	slot_retry_now(context->slot);
	peers_retry_now(context->peers);
	search_hurry(context);
	INVARIANT(superblock_newer(context) == NULL && change_proposal_ns(context) == context->host->now_ns);
	INVARIANT(IMPLIES(ends, !change_request(context)->wanted && !change_has_command(context)));
	INVARIANT(IMPLIES(context->superblock.proposal.wanted, peers_are_awaited(context->peers)));
}

bool follow_advance(struct follow *follow)
{
	const struct context *context = follow->context;
	const struct superblock *newer = superblock_newer(context);
	leg_set_t members = superblock_members(&context->superblock);

	if (newer == NULL && context_participates(context) && !voted_legs_are_complete(context) &&
	    (members & ~disks_present(context)) == 0) {
		voted_legs_learn(context, superblock_ballots(context, members).kept);
		return true;
	}
	if (newer != NULL)
		switch_to(follow, newer);
	else if (superblock_is_spread(context))
		heartbeat_note_spread(context);
	return newer != NULL;
}

void follow_check_waits(const struct follow *follow)
{
	const struct context *context = follow->context;

	if (!context_is_in_use(context) || context_needs_upgrade(context))
		return;
	INVARIANT(superblock_newer(context) == NULL);
	INVARIANT(IMPLIES(context->superblock.proposal.wanted || context_superblock_is_old(context) ||
			      !superblock_is_spread(context),
			  context_awaits(context, follow->poll_ns)));
	INVARIANT(IMPLIES(context_participates(context) && !voted_legs_are_complete(context),
			  (superblock_members(&context->superblock) & ~disks_present(context)) != 0));
}
