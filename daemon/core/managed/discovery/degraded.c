/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/discovery/degraded.h"

#include <stdio.h>
#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/departure.h"
#include "daemon/core/managed/node/probes.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/liveness.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/voted_legs.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "daemon/core/timers.h"

#define UNSEEN_USE                                                                                           \
	"while the activation waited, quorum was lost or a node outside the group used the mirror. Other "   \
	"nodes may have written to the missing disk"

/* --- the consent to give up a missing disk --- */

bool degraded_is_possible(const struct context *context)
{
	uint64_t since_ns = context->degraded->leaderless_ns;
	bool is_leaderless = since_ns != 0 && context->host->now_ns >= since_ns + ISOLATION_NS;

	return context->host->quorate && !degraded_is_allowed(context) &&
	       (!nodes_others_are_running(context) || is_leaderless);
}

bool degraded_is_needed(const struct context *context)
{
	leg_set_t serving = disks_serving(context);

	return context_is_active(context) && serving != 0 &&
	       serving != superblock_in_sync(&context->superblock) && !disks_all_work(context) &&
	       ((serving & voted_legs_proven(context)) == 0 || disks_lack_reconnecting_source(context)) &&
	       !nodes_are_ahead(context) && !nodes_others_can_serve(context);
}

/*
 * Asserts the conditions for an automatic start without a disk (--start-after). No administrator has agreed
 * to a loss, so none may occur.
 */
static void check_proof(const struct context *context)
{
	assert(context->superblock.upkeep.settings.values[SETTING_START_AFTER] != 0 &&
	       evidence_legs(context) != 0);
	INVARIANT(evidence_judge(context, evidence_legs(context), true).kind == EVIDENCE_CURRENT);
	INVARIANT((context->host->configured & nodes_with_slot(context) & ~nodes_members(context)) == 0);
	INVARIANT(!degraded_is_allowed(context) && !context_devices_exist(context));
	INVARIANT(context->host->quorate && !nodes_others_are_running(context) &&
		  !context_superblock_is_old(context));
	INVARIANT(!disks_all_work(context) && !disks_any_has_rejection(context));
}

enum consent degraded_consent_of(const struct control_request *command)
{
	if (!command->degraded)
		return CONSENT_NONE;
	return command->force ? CONSENT_FORCE : CONSENT_COMMAND;
}

static bool is_command(enum consent consent)
{
	return consent == CONSENT_COMMAND || consent == CONSENT_FORCE;
}

/* Beside a node that serves the mirror, this one can only join, which loses nothing. */
const char *degraded_refusal(const struct context *context, enum consent consent)
{
	struct evidence evidence;

	if (consent != CONSENT_COMMAND || !context_has_superblock(context) ||
	    nodes_others_can_serve(context) || !evidence_shows_loss(context))
		return NULL;
	evidence = evidence_against(context);
	return effect_text(&context->host->effects,
			   "%s would return to older data. %s. Next, on each node: mirrorlogctl scan. If the "
			   "newer disks are lost%s",
			   context->name,
			   evidence_is_outdated(evidence.kind) ? evidence_text(evidence).text
							       : "Only former disks were found",
			   evidence_last_step(context, evidence).text);
}

void degraded_allow(const struct context *context, enum consent consent)
{
	if (consent == CONSENT_PROOF)
		check_proof(context);
	/*
	 * Only one node at a time gets the right to start without a disk. If this one has it already, a
	 * repeated `activate --degraded` continues the earlier attempt instead of starting again, because the
	 * ballot of that attempt may be running or over.
	 */
	if (is_command(consent) && context->degraded->is_granted && degraded_lapse(context) == NULL) {
		context->degraded->consent = consent;
		return;
	}
	*context->degraded = (struct degraded){.consent = consent,
					       .since_ns = context->host->now_ns,
					       .headers_ticket = consent != CONSENT_NONE
								     ? peers_ask(context->peers)
								     : 0};
	/*
	 * While a start without a disk is allowed, read the slot headers always from the same leg.
	 * watch_absent_nodes() takes a change in a header as a sign that its node is alive, and the headers
	 * may differ between the disks.
	 */
	disks_keep_read_leg(context, consent != CONSENT_NONE ? ALL_LEGS : 0);
	degraded_note_disks(context);
}

enum consent degraded_consent(const struct context *context)
{
	return context->degraded->consent;
}

bool degraded_is_allowed(const struct context *context)
{
	return context->degraded->consent != CONSENT_NONE;
}

bool degraded_is_commanded(const struct context *context)
{
	return is_command(context->degraded->consent);
}

void degraded_note_disks(const struct context *context)
{
	struct degraded *degraded = context->degraded;
	uint64_t own = context->superblock.generation;

	if (!degraded_is_allowed(context) || !context_has_superblock(context))
		return;
	degraded->uses_former_disks = context_phase(context) == PHASE_FINDING &&
				      (heartbeat_knows_later_epoch(context) ||
				       evidence_is_discarded(context));
	if (degraded->generation != 0)
		return;
	degraded->generation = context->reports->generation > own ? context->reports->generation : own;
	degraded->judged = evidence_legs(context);
	degraded->loss = evidence_against(context);
	degraded->against = degraded->loss.kind;
}

bool degraded_gives_up_disk(const struct context *context)
{
	return degraded_is_allowed(context) && context_has_superblock(context) && !disks_all_work(context);
}

static leg_set_t lost_legs(const struct context *context)
{
	return context->degraded->missed & superblock_failed(&context->superblock);
}

static void lapse(const struct context *context, const char *why)
{
	if (degraded_lapse(context) == NULL)
		(void)snprintf(context->degraded->lapse, sizeof(context->degraded->lapse),
			       "%s. Next: mirrorlogctl scan", why);
}

void degraded_withdraw(struct context *context)
{
	if (!degraded_is_commanded(context))
		return;
	lapse(context, "the command has ended");
	if (lost_legs(context) == 0)
		context->discarded = 0;
}

const char *degraded_lapse(const struct context *context)
{
	return context->degraded->lapse[0] != '\0' ? context->degraded->lapse : NULL;
}

/*
 * Ends the consent to give up the missing disk once quorum has been lost for REACTION_NS, because other nodes
 * may then have used that disk. A shorter loss is normal at every change of the corosync ring (hazard A5).
 */
static void watch_quorum(const struct context *context)
{
	struct degraded *degraded = context->degraded;
	const struct host *host = context->host;

	if (degraded->lapses_ns != 0 && host->now_ns >= degraded->lapses_ns)
		lapse(context, UNSEEN_USE);
	if (host->quorate)
		degraded->lapses_ns = 0;
	else if (degraded->lapses_ns == 0)
		degraded->lapses_ns = host->now_ns + REACTION_NS;
}

/*
 * Ends the permission to start without a disk if a node that has been outside the CPG group changes its slot
 * header, because that node is alive and may use the missing disk. With two nodes, both sides of a partition
 * keep quorum until one is fenced. The other side can activate only with both disks, so its header changes on
 * the visible disk before it can fail that disk and write to the missing one alone.
 */
static void watch_absent_nodes(const struct context *context)
{
	struct degraded *degraded = context->degraded;

	for (node_id_t node = 1; node <= context->superblock.slots; node++) {
		uint64_t changed_ns = peers_changed_ns(context->peers, node),
			 life = peers_header(context->peers, node)->life;
		struct watched_node *watched = &degraded->nodes[node - 1];
		bool is_same_disk = degraded->leg == peers_leg(context->peers);

		watched->was_absent |= node != context->node &&
				       !replica_is_member(&context->host->replica, node);
		/*
		 * A header on another disk may differ only because one disk has missed a write, or cannot
		 * read it. So another activation ID (`life`) there counts only together with new heartbeats,
		 * which each activation writes first. The ballot reads those before it commits.
		 */
		if (degraded->headers_ticket == 0 && watched->was_absent) {
			watched->has_other_life |= watched->life != life;
			if ((is_same_disk && watched->header_ns != changed_ns) ||
			    (watched->has_other_life &&
			     liveness_sighting(context, node)->seen_ns >= degraded->since_ns))
				lapse(context, UNSEEN_USE);
		}
		watched->life = life;
		watched->header_ns = changed_ns;
	}
	degraded->leg = peers_leg(context->peers);
	if (peers_answered(context->peers, degraded->headers_ticket))
		degraded->headers_ticket = 0;
}

static bool is_given_up_by_others(const struct context *context)
{
	const struct superblock *newer = superblock_newer(context);

	return change_nodes_failing(context, ~nodes_left_behind(context), ~disks_working(context)) != 0 ||
	       (newer != NULL && (superblock_members(newer) & ~disks_working(context)) == 0);
}

/*
 * Ends the consent to give up the missing disk if another node of the group uses that disk, or has used it
 * since the consent. The disk is not lost then.
 */
static void watch_members(const struct context *context)
{
	struct degraded *degraded = context->degraded;
	bool is_contested = phase_has(context, TRAIT_LOADED) && nodes_others_are_running(context) &&
			    !is_given_up_by_others(context);

	if (context_has_lasted(context, &degraded->contested_ns, is_contested, ISOLATION_NS) &&
	    nodes_others_can_serve(context))
		lapse(context, "other nodes use the disk that this one cannot reach");
	if (nodes_others_can_serve(context))
		degraded->generation = context->superblock.generation;
	/*
	 * The permission to start without a disk normally expires if another node reports a newer epoch. Make
	 * an exception for the first epoch, which has no writes, but only the ballot that converts a
	 * superblock of the old format (version 1).
	 */
	if (context->reports->generation == GENERATION_FIRST_EPOCH && degraded->generation != 0)
		degraded->generation = GENERATION_FIRST_EPOCH;
	if (!nodes_others_are_running(context) && context_superblock_is_old(context) &&
	    degraded->generation != 0 && context->reports->generation > degraded->generation)
		lapse(context, "another node has just used the disk that this one cannot reach, and has left "
			       "newer data on it");
}

/*
 * True if all `nodes` have already read a proposal that this node is still storing for its `activate
 * --degraded`. If that proposal fails further legs, those nodes note in their local records that the legs are
 * about to fall out of sync. Such a note normally ends the activation. Here it need not, because the
 * activation will not keep those legs.
 */
static bool follow_own_proposal(const struct context *context, node_set_t nodes)
{
	if ((nodes & ~context->reports->users) != 0)
		return false;
	NODE_FOREACH (node, nodes) {
		uint64_t generation = context_report(context, node)->record.generation;

		if (generation <= context->superblock.generation ||
		    !context_shares_epoch(context, generation) ||
		    generation_node(generation) != context->node)
			return false;
	}
	return degraded_is_commanded(context) && degraded_forces(context);
}

static void watch_records(const struct context *context)
{
	const struct degraded *degraded = context->degraded;
	struct evidence now = evidence_against(context);

	if (degraded_refusal(context, degraded->consent) != NULL)
		lapse(context, effect_text(&context->host->effects, "it now needs --force. %s",
					   evidence_text(now).text));
	if (now.kind == EVIDENCE_LEAVING && follow_own_proposal(context, now.nodes))
		return;
	if (now.kind != EVIDENCE_CURRENT && now.kind != degraded->against &&
	    !evidence_is_outdated(degraded->against))
		lapse(context, effect_text(&context->host->effects,
					   "the node records have changed while the activation waited. %s",
					   evidence_text(now).text));
}

/*
 * True if this node is about to start the mirror alone, under `activate --degraded` or --start-after, on
 * disks that the mirror has stopped using, according to the record on some node's local disk. Such disks can
 * be a complete set, so that none seems to be missing. False for a node that joins others or has written its
 * slot, because that node merely has an old superblock.
 */
static bool starts_on_former_disks(const struct context *context)
{
	return degraded_is_allowed(context) && context_phase(context) != PHASE_FINDING &&
	       !context_is_in_use(context) && !context->inherited && !nodes_others_are_present(context) &&
	       evidence_is_discarded(context);
}

/*
 * Ends the permission to start without a disk if the remaining legs have changed, or if the records on the
 * nodes' local disks newly suggest that those legs are outdated. The permission from `activate --degraded`
 * holds while at least one of the original legs remains. That from --start-after holds only for exactly the
 * same legs.
 *
 * Also updates the loss of data that will be reported, but only until this node gets the sole right to start,
 * because the activation itself changes the records.
 */
static void watch_evidence(const struct context *context)
{
	struct degraded *degraded = context->degraded;
	leg_set_t legs = evidence_legs(context);

	degraded->missed |= superblock_members(&context->superblock) & ~disks_working(context);
	if (degraded->judged == 0)
		degraded->judged = legs;
	if (degraded_is_commanded(context) ? legs != 0 && (legs & degraded->judged) == 0
					   : legs != degraded->judged)
		lapse(context, "the disks have changed while the activation waited");
	watch_records(context);
	if (degraded_is_commanded(context) && degraded->given_up == 0 && legs != 0 &&
	    !evidence_is_outdated(degraded->loss.kind))
		degraded->loss = evidence_judge(context, legs, phase_has(context, TRAIT_LOADED));
}

/* --- the grant, which lets one node at a time give up a disk --- */

/*
 * True if `node` is in the group and has not broadcast that it uses the mirror, but may have its devices. A
 * restarted daemon joins the group before it has taken over the devices that its kernel is writing to.
 */
static bool may_have_unreported_devices(const struct context *context, node_id_t node)
{
	const struct host *host = context->host;
	const struct node_report *report = &host->replica.nodes[node - 1];

	if (!node_set_has(nodes_members(context) & nodes_others(context) & ~nodes_using(context), node))
		return false;
	if (!replica_has_reported(&host->replica, node))
		return true;
	/*
	 * Wait for a daemon that is still taking over the devices that its predecessor has left, or that
	 * cannot take them over. But in the second case it may lack the same disk as this node. Do not wait
	 * for it here if its slot is in use on the visible disk, because the ballot to fail the missing leg
	 * then waits for its vote.
	 */
	return report->standing.loading || (departure_is_blocked(&report->standing, &context->id) &&
					    !(peers_bar(context->peers, node) &&
					      peers_header(context->peers, node)->boot == report->boot));
}

/*
 * If this node is activating, returns the other nodes that have begun a ballot in this epoch to start without
 * a disk. Only the leader votes in such a ballot, so its decision would ignore this node.
 */
static node_set_t forcers(const struct context *context)
{
	if (context_participates(context) || !context_is_in_use(context) ||
	    context_phase(context) == PHASE_STOPPED || degraded_forces(context) ||
	    context->host->config.alone)
		return 0;
	return superblock_forcers(context) & nodes_others(context);
}

/*
 * Returns the nodes that may be using or giving up a disk without this node's knowledge. Each of them must be
 * in the group, or be proven dead or without any managed mirror, before this node continues.
 */
static node_set_t possible_users(const struct context *context)
{
	return degraded_gives_up_disk(context) && !context->host->config.alone ? nodes_with_slot(context)
									       : forcers(context);
}

void degraded_advance(struct context *context)
{
	struct host *host = context->host;

	(void)context_has_lasted(context, &context->degraded->leaderless_ns,
				 !disks_all_work(context) && !nodes_others_can_serve(context) &&
				     nodes_others_are_running(context),
				 ISOLATION_NS);
	NODE_FOREACH (node, possible_users(context)) {
		if (node_set_has(nodes_unaccounted(context), node)) {
			probes_start(host, node);
			context_wake(context, host->probes[node - 1].started_ns + KERNEL_CALL_NS);
		}
	}
	if (starts_on_former_disks(context))
		watch_records(context);
	if (!degraded_gives_up_disk(context))
		return;
	if (change_pending_failures(context) != ALL_LEGS)
		disks_keep_read_leg(context, ALL_LEGS & ~change_pending_failures(context));
	watch_quorum(context);
	watch_absent_nodes(context);
	watch_members(context);
	if (context_phase(context) != PHASE_FINDING)
		watch_evidence(context);
	context->discarded = degraded_lapse(context) == NULL && !nodes_others_are_running(context)
				 ? context->degraded->generation
				 : 0;
}

bool degraded_awaits(const struct context *context, node_id_t node)
{
	const struct host *host = context->host;

	return node_set_has(possible_users(context), node) && probes_is_pending(host, node) &&
	       host->now_ns >= host->probes[node - 1].started_ns + KERNEL_CALL_NS;
}

struct condition degraded_obstacle(const struct context *context)
{
	uint64_t contested_ns = context->degraded->contested_ns;
	node_id_t unreachable;

	if (!degraded_gives_up_disk(context))
		return CONDITION(CONDITION_NONE);
	if (!context->host->quorate)
		return CONDITION(WAIT_QUORUM);
	if (contested_ns != 0 && context->host->now_ns < contested_ns + ISOLATION_NS)
		return CONDITION(WAIT_DISK_REACH);
	if (nodes_others_can_serve(context))
		return CONDITION(CONDITION_NONE);
	NODE_FOREACH (node, possible_users(context))
		if (degraded_awaits(context, node) || may_have_unreported_devices(context, node))
			return CONDITION(degraded_awaits(context, node) ? WAIT_POSSIBLE_USER : WAIT_TAKEOVER,
					 .node = node);
	if (!replica_is_complete(&context->host->replica) ||
	    (nodes_unaccounted(context) & possible_users(context)) != 0)
		return CONDITION(WAIT_DISK_USERS);
	unreachable = node_set_first(standing_nodes(context, STANDING_ABSENT));
	if (unreachable != NODE_NONE)
		return liveness_explain(context, CONDITION(WAIT_UNREACHABLE_NODE, .node = unreachable));
	return CONDITION(CONDITION_NONE);
}

bool degraded_must_halt(const struct context *context)
{
	if (degraded_forces(context))
		return nodes_others_are_running(context);
	return degraded_gives_up_disk(context) && replica_is_complete(&context->host->replica) &&
	       !nodes_others_can_serve(context);
}

/*
 * A node requests the sole right to start without a disk only while it holds what lets the others detect its
 * death, such as its DLM lock. Without that it could not activate the mirror, and its request would hold up
 * all later ones.
 */
bool degraded_requests(const struct context *context)
{
	return context->host->fence_held && degraded_gives_up_disk(context) && !disks_lack_data(context) &&
	       !nodes_others_can_serve(context) && degraded_obstacle(context).code == CONDITION_NONE;
}

bool degraded_is_next(const struct context *context)
{
	return degraded_requests(context) && degraded_lapse(context) == NULL && nodes_running(context) == 0 &&
	       replica_first_to_lead(context->reports) == context->node;
}

static const char *loss_text(const struct context *context, const char *prefix, leg_set_t legs)
{
	const struct degraded *degraded = context->degraded;
	struct effect_list *effects = &context->host->effects;
	const char *joint = "without";

	if (legs == 0)
		return effect_text(effects,
				   "%s on former disks, which are OUTDATED: all later writes are discarded",
				   prefix);
	for (; legs != 0; legs &= legs - 1) {
		prefix = effect_text(effects, "%s %s leg %u", prefix, joint,
				     context_number(context, leg_set_first(legs)));
		joint = "and";
	}
	return effect_text(effects, "%s. %s", prefix, evidence_text(degraded->loss).text);
}

void degraded_enter(const struct context *context)
{
	struct degraded *degraded = context->degraded;
	leg_set_t missing = superblock_members(&context->superblock) & ~disks_working(context);

	degraded->is_granted = degraded_is_next(context);
	if (degraded->is_granted ? missing == degraded->given_up : !degraded->uses_former_disks)
		return;
	degraded->given_up = missing;
	log_mirror(context, LOG_WARNING, "%s", loss_text(context, "activating", missing));
}

/*
 * The text names only the legs that were really failed, because another node may have been first to activate
 * without a disk, and have given up other legs.
 */
const char *degraded_loss_text(const struct context *context)
{
	leg_set_t legs = lost_legs(context);

	if (legs == 0 && !context->degraded->uses_former_disks)
		return "";
	return loss_text(context, effect_text(&context->host->effects, "%s is active", context->name), legs);
}

/* --- the ballot --- */

bool degraded_forces(const struct context *context)
{
	return context->degraded->is_granted && context->incarnation == INCARNATION_NEW &&
	       !disks_all_work(context);
}

/*
 * This node leads the ballot that gives up a disk only after CPG has delivered its own request to do so. If
 * two nodes try that at once, the one whose request comes later in CPG order has therefore seen the other's
 * request.
 */
bool degraded_may_lead(const struct context *context, bool has_accepted)
{
	if (degraded_must_halt(context) || (degraded_lapse(context) != NULL && !has_accepted))
		return false;
	if (!degraded_forces(context))
		return degraded_rival(context) == NODE_NONE;
	return degraded_requests(context) && standing_self_is_announced(context) &&
	       node_set_has(nodes_requesting(context), context->node);
}

node_id_t degraded_rival(const struct context *context)
{
	const struct replica *replica = &context->host->replica;

	NODE_FOREACH (node, forcers(context))
		if (!replica_is_complete(replica) || replica->nodes[node - 1].standing.loading ||
		    node_set_has(nodes_unaccounted(context) |
				     change_nodes_failing(context, nodes_running(context), ALL_LEGS),
				 node))
			return node;
	return NODE_NONE;
}

void degraded_check_waits(const struct context *context)
{
	const struct degraded *degraded = context->degraded;

	INVARIANT(IMPLIES(context_participates(context) || phase_has(context, TRAIT_DEACTIVATING),
			  degraded->consent == CONSENT_NONE));
	if (!degraded_gives_up_disk(context) || degraded_lapse(context) != NULL ||
	    context_needs_upgrade(context))
		return;
	INVARIANT(IMPLIES(context->incarnation != INCARNATION_NONE, degraded->generation != 0));
	INVARIANT(IMPLIES(degraded->consent == CONSENT_PROOF,
			  evidence_legs(context) == degraded->judged &&
			      evidence_against(context).kind == EVIDENCE_CURRENT));
	INVARIANT(context->host->quorate ? degraded->lapses_ns == 0
					 : context->host->now_ns < degraded->lapses_ns);
	NODE_FOREACH (node, context->host->config.alone ? 0 : nodes_unaccounted(context))
		INVARIANT(degraded->nodes[node - 1].was_absent &&
			  probes_is_pending(context->host, node) == context->host->quorate);
}
