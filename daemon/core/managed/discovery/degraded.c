/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/discovery/degraded.h"

#include "common/invariant.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/departure.h"
#include "daemon/core/managed/node/probes.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/pledge.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "daemon/core/timers.h"

void degraded_allow(const struct context *context, bool allowed)
{
	*context->degraded = (struct degraded){.state = allowed ? DEGRADED_READING : DEGRADED_OFF,
					       .headers_ticket = allowed ? peers_ask(context->peers) : 0};
	/* The command watches the headers of absent nodes for changes, and they may differ between the disks. */
	disks_keep_read_leg(context, allowed);
	degraded_note_generation(context);
}

void degraded_allow_proven(const struct context *context)
{
	/* No administrator has agreed to a loss. */
	assert(context->superblock.upkeep.settings.values[SETTING_START_AFTER] != 0 &&
	       evidence_legs(context) != 0);
	INVARIANT(evidence_judge(context, evidence_legs(context), true).kind == EVIDENCE_CURRENT);
	INVARIANT((context->host->configured & nodes_with_slot(context) & ~nodes_members(context)) == 0);
	INVARIANT(context->degraded->state == DEGRADED_OFF && !context_devices_exist(context));
	INVARIANT(context->host->quorate && !nodes_others_are_running(context) &&
		  !context_superblock_is_old(context));
	INVARIANT(!disks_all_work(context) && !disks_any_has_rejection(context));
	degraded_allow(context, true);
	context->degraded->proven = evidence_legs(context);
}

bool degraded_is_commanded(const struct context *context)
{
	return degraded_is_allowed(context) && context->degraded->proven == 0;
}

void degraded_withdraw(const struct context *context)
{
	if (degraded_is_commanded(context))
		context->degraded->state = DEGRADED_LAPSED;
}

void degraded_note_generation(const struct context *context)
{
	uint64_t own = context->superblock.generation;

	if (context->degraded->generation == 0 && own != 0)
		context->degraded->generation = context->reports->generation > own
						    ? context->reports->generation
						    : own;
}

bool degraded_is_overtaken(const struct context *context)
{
	return context_superblock_is_old(context) &&
	       context->reports->generation > context->degraded->generation;
}

bool degraded_has_lapsed(const struct context *context)
{
	return context->degraded->state == DEGRADED_LAPSED;
}

bool degraded_is_allowed(const struct context *context)
{
	return context->degraded->state != DEGRADED_OFF;
}

bool degraded_forces(const struct context *context)
{
	return degraded_is_allowed(context) && !disks_all_work(context);
}

static node_id_t find_node(const struct context *context, bool (*matches)(const struct context *, node_id_t))
{
	for (node_id_t node = 1; node <= context->superblock.slots; node++)
		if (matches(context, node))
			return node;
	return NODE_NONE;
}

/* The other nodes that want to take out one of these legs, and may yet do so. */
static node_set_t giving_up(const struct context *context, leg_set_t legs)
{
	return change_nodes_failing(context, nodes_others(context) & ~nodes_resigned(context), legs);
}

/* They want to fail a leg that this node would keep. A leg that the open proposal fails is kept only if no other one is left. */
static node_set_t rivals(const struct context *context)
{
	leg_set_t kept = disks_can_serve(context) ? superblock_members(&context->superblock) &
							~leg_change_failing(&context->superblock.proposal)
						  : ALL_LEGS;

	return giving_up(context, kept & disks_working(context));
}

/* Among nodes that activate the mirror together, the lowest one wins a conflict. */
static bool may_be_opposed(const struct context *context)
{
	return rivals(context) != 0 || (nodes_running(context) & nodes_lower(context)) != 0;
}

/*
 * This node reaches a leg to keep, and no other node can lead. They lack the legs that the open proposal keeps, or all legs in sync,
 * or they have lost the same disk while they were activating.
 */
static bool others_are_stuck(const struct context *context)
{
	const struct leg_change *proposal = &context->superblock.proposal;
	bool is_unopposed = context_is_in_use(context) && !may_be_opposed(context);
	node_set_t others = nodes_running(context) & nodes_others(context);

	if (!disks_can_serve(context) || nodes_are_ahead(context) || nodes_others_can_serve(context))
		return false;
	/* A running rival cannot lead, so it stops for the command, and its request then no longer counts. */
	if (!proposal->wanted && context_phase(context) == PHASE_STOPPED && context_devices_exist(context))
		return (rivals(context) & ~others) == 0;
	if (!proposal->wanted)
		return is_unopposed && (others & ~giving_up(context, ~disks_working(context))) == 0;
	return (context_devices_exist(context) || is_unopposed) && leg_change_is_failure(proposal) &&
	       nodes_highest_ballot(context, nodes_running(context)) == context->superblock.generation;
}

bool degraded_is_possible(const struct context *context)
{
	return context->host->quorate && !degraded_is_allowed(context) &&
	       (!nodes_others_are_running(context) || others_are_stuck(context));
}

bool degraded_is_needed(const struct context *context)
{
	leg_set_t serving = disks_serving(context);

	return context_is_active(context) && serving != 0 &&
	       serving != superblock_in_sync(&context->superblock) && !disks_all_work(context) &&
	       ((serving & pledge_legs(context)) == 0 || disks_lack_reconnecting_source(context)) &&
	       !nodes_are_ahead(context) && !nodes_others_can_serve(context);
}

bool degraded_keeps_source(const struct context *context)
{
	return peers_reconnect_open(context->peers) && !degraded_forces(context);
}

leg_set_t degraded_failable_legs(const struct context *context)
{
	return degraded_keeps_source(context) ? leg_set_except(context->superblock.source) : ALL_LEGS;
}

static bool gives_up_disk(const struct context *context)
{
	return degraded_is_allowed(context) && !context->host->config.alone &&
	       context_has_superblock(context) && !disks_all_work(context);
}

/* A restarted daemon joins the group before it has taken over the devices that its kernel is writing to. */
static bool may_have_unreported_devices(const struct context *context, node_id_t node)
{
	const struct host *host = context->host;
	const struct node_report *report = &host->replica.nodes[node - 1];

	if (!node_set_has(nodes_members(context) & nodes_others(context) & ~nodes_using(context), node))
		return false;
	if (report->features.compatible == 0)
		return host->now_ns < host->probes[node - 1].joined_ns + LEGACY_LOAD_NS;
	/* A blocked node may lack the same disk. If its header is on this one, the leg change waits for its reply. */
	return report->standing.loading || (departure_is_blocked(&report->standing, &context->id) &&
					    !(peers_bar(context->peers, node) &&
					      peers_header(context->peers, node)->boot == report->boot));
}

static void watch_quorum(const struct context *context)
{
	struct degraded *degraded = context->degraded;
	const struct host *host = context->host;

	if (degraded->lapses_ns != 0 && host->now_ns >= degraded->lapses_ns)
		degraded->state = DEGRADED_LAPSED;
	if (host->quorate)
		degraded->lapses_ns = 0;
	else if (degraded->lapses_ns == 0)
		degraded->lapses_ns = host->now_ns + REACTION_NS;
}

/*
 * With two nodes, both sides of a partition keep quorum until one is fenced. The other side can activate only with both disks, so
 * its slot header shows that, before it fails this disk and writes to the missing one alone.
 */
static void watch_absent_nodes(const struct context *context)
{
	struct degraded *degraded = context->degraded;

	for (node_id_t node = 1; node <= context->superblock.slots; node++) {
		uint64_t changed_ns = peers_changed_ns(context->peers, node),
			 life = peers_header(context->peers, node)->life;
		struct watched_node *watched = &degraded->nodes[node - 1];
		/* Another disk may lack that node's last header. Each activation has a new incarnation. */
		bool has_changed = degraded->leg == peers_leg(context->peers)
				       ? watched->header_ns != changed_ns
				       : watched->life != life;

		watched->was_absent |= node != context->node &&
				       !replica_is_member(&context->host->replica, node);
		if (degraded->state == DEGRADED_WATCHING && watched->was_absent && has_changed)
			degraded->state = DEGRADED_LAPSED;
		watched->life = life;
		watched->header_ns = changed_ns;
	}
	degraded->leg = peers_leg(context->peers);
	if (degraded->state == DEGRADED_READING && peers_answered(context->peers, degraded->headers_ticket))
		degraded->state = DEGRADED_WATCHING;
}

static void watch_proof(const struct context *context)
{
	struct degraded *degraded = context->degraded;

	if (degraded->proven != 0 && degraded_forces(context) &&
	    (evidence_legs(context) != degraded->proven ||
	     evidence_against(context).kind != EVIDENCE_CURRENT))
		degraded->state = DEGRADED_LAPSED;
}

void degraded_advance(const struct context *context)
{
	struct host *host = context->host;

	if (context_is_active(context) && degraded_is_allowed(context) && disks_all_work(context))
		degraded_allow(context, false);
	watch_proof(context);
	if (!gives_up_disk(context))
		return;
	watch_quorum(context);
	watch_absent_nodes(context);
	/* A node that serves after the command shows that its disk is not lost, whenever it has written its superblock. */
	if (nodes_others_can_serve(context))
		context->degraded->generation = context->superblock.generation;
	/* The command discards the epochs that only the missing disk has. */
	if (!nodes_others_are_running(context) && !degraded_is_overtaken(context) &&
	    context_superblock_is_old(context))
		context->reports->generation = generation_decided(context->superblock.generation);
	for (node_id_t node = 1; node <= context->superblock.slots; node++) {
		if (node_set_has(nodes_unaccounted(context), node)) {
			probes_start(host, node);
			context_wake(context, host->probes[node - 1].started_ns + KERNEL_CALL_NS);
		} else if (may_have_unreported_devices(context, node)) {
			context_wake(context, host->probes[node - 1].joined_ns + LEGACY_LOAD_NS);
		}
	}
}

bool degraded_awaits(const struct context *context, node_id_t node)
{
	const struct host *host = context->host;

	return (gives_up_disk(context) ||
		(context->degraded->rival == node && !context_participates(context))) &&
	       node <= context->superblock.slots && probes_is_pending(host, node) &&
	       host->now_ns >= host->probes[node - 1].started_ns + KERNEL_CALL_NS;
}

static bool all_are_accounted_for(const struct context *context)
{
	return replica_is_complete(&context->host->replica) && nodes_unaccounted(context) == 0 &&
	       find_node(context, may_have_unreported_devices) == NODE_NONE;
}

struct condition degraded_obstacle(const struct context *context)
{
	node_id_t node;

	if (!gives_up_disk(context) || all_are_accounted_for(context))
		return CONDITION(CONDITION_NONE);
	if (!context->host->quorate)
		return CONDITION(WAIT_QUORUM);
	node = find_node(context, degraded_awaits);
	if (node != NODE_NONE)
		return CONDITION(WAIT_POSSIBLE_USER, .node = node);
	node = find_node(context, may_have_unreported_devices);
	if (node != NODE_NONE)
		return CONDITION(WAIT_TAKEOVER, .node = node);
	return CONDITION(WAIT_DISK_USERS);
}

node_id_t degraded_rival(const struct context *context, node_set_t forcers)
{
	struct host *host = context->host;

	NODE_FOREACH (node, host->config.alone ? 0 : forcers & nodes_others(context)) {
		if (node_set_has(nodes_unaccounted(context), node))
			probes_start(host, node);
		if (node_set_has(nodes_unaccounted(context), node) || !replica_is_complete(&host->replica) ||
		    host->replica.nodes[node - 1].standing.loading ||
		    node_set_has(giving_up(context, ALL_LEGS), node))
			return context->degraded->rival = node;
	}
	return context->degraded->rival = NODE_NONE;
}

node_id_t degraded_awaited_rival(const struct context *context)
{
	return context_participates(context) || degraded_forces(context)
		   ? NODE_NONE
		   : degraded_rival(context, superblock_forcers(context));
}

/* Of two opposite requests the later one in the total order always sees the earlier one. */
bool degraded_may_lead(const struct context *context)
{
	const struct report *own;

	if (!gives_up_disk(context))
		return !degraded_forces(context) || !degraded_has_lapsed(context);
	own = context_report(context, context->node);
	return !degraded_has_lapsed(context) && own != NULL && own->record.request.wanted &&
	       all_are_accounted_for(context) && rivals(context) == 0;
}

/* Only the node whose request came first can have written a superblock, so the higher generation wins. */
static bool is_winner(const struct context *context, node_id_t node)
{
	uint64_t generation;

	if (!node_set_has(rivals(context), node))
		return false;
	generation = context_report(context, node)->record.generation;
	return generation > context->superblock.generation ||
	       (generation == context->superblock.generation && node < context->node);
}

node_id_t degraded_winner(const struct context *context)
{
	return gives_up_disk(context) ? find_node(context, is_winner) : NODE_NONE;
}

bool degraded_is_outranked(const struct context *context, bool is_isolated)
{
	if (degraded_winner(context) != NODE_NONE)
		return true;
	if (nodes_others_can_serve(context))
		return is_isolated;
	return degraded_forces(context) && context_superblock_is_old(context) &&
	       nodes_others_are_running(context);
}

void degraded_check_waits(const struct context *context)
{
	const struct degraded *degraded = context->degraded;

	INVARIANT(IMPLIES(degraded->state == DEGRADED_OFF,
			  degraded->proven == 0 && degraded->lapses_ns == 0));
	if (degraded->state == DEGRADED_OFF || context_needs_upgrade(context) ||
	    context_phase(context) == PHASE_ABANDONING)
		return;
	INVARIANT(IMPLIES(context_is_active(context), !disks_all_work(context)));
	INVARIANT(IMPLIES(context->incarnation != INCARNATION_NONE, degraded->generation != 0));
	if (degraded->state == DEGRADED_LAPSED || !context_has_superblock(context) || disks_all_work(context))
		return;
	INVARIANT(IMPLIES(degraded->proven != 0, evidence_legs(context) == degraded->proven &&
						     evidence_against(context).kind == EVIDENCE_CURRENT));
	if (context->host->config.alone)
		return;
	INVARIANT(context->host->quorate ? degraded->lapses_ns == 0
					 : context->host->now_ns < degraded->lapses_ns);
	INVARIANT((degraded->state == DEGRADED_WATCHING) ==
		  peers_answered(context->peers, degraded->headers_ticket));
	NODE_FOREACH (node, nodes_unaccounted(context))
		INVARIANT(degraded->nodes[node - 1].was_absent &&
			  probes_is_pending(context->host, node) == context->host->quorate);
}
