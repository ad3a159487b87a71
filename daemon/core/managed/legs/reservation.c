/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/reservation.h"

#include <errno.h>

#include "common/invariant.h"
#include "daemon/core/backoff.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/progress.h"
#include "daemon/core/managed/node/probes.h"
#include "daemon/core/timers.h"

static bool brings_in_disk(const struct context *context, const struct leg_change *change)
{
	return change->wanted && change->state == LEG_BUILDING &&
	       context->superblock.legs[change->leg].state == LEG_OUT;
}

/* --- for the leader --- */

static uint64_t request_of(const struct context *context, node_id_t node)
{
	return context_report(context, node)->reservation.request;
}

node_id_t reservation_holder(const struct context *context)
{
	NODE_FOREACH (node, nodes_using(context))
		if (context->superblock.reservation != 0 &&
		    request_of(context, node) == context->superblock.reservation)
			return node;
	return NODE_NONE;
}

bool reservation_allows(const struct context *context, node_id_t node, const struct leg_change *change)
{
	return !brings_in_disk(context, change) || reservation_holder(context) == NODE_NONE ||
	       reservation_holder(context) == node;
}

bool reservation_prepare_superblock(const struct context *context, struct superblock *next)
{
	if (reservation_holder(context) != NODE_NONE)
		return false;
	NODE_FOREACH (node, nodes_using(context))
		if (request_of(context, node) != 0) {
			next->reservation = request_of(context, node);
			return true;
		}
	return false;
}

/* --- what a command waits for --- */

static bool is_held(const struct reservation *reservation)
{
	return reservation->record.request == reservation->context->superblock.reservation;
}

static enum drain_state drain_state_of(const struct reservation *reservation, node_id_t node)
{
	const struct context *context = reservation->context;
	const struct report *own = context_report(context, context->node);

	return own != NULL && own->reservation.drain == reservation->record.drain ? own->drained[node - 1]
										  : DRAIN_UNKNOWN;
}

static const char *waits_for_node(const struct context *context, node_id_t node, const char *what,
				  const char *remedy)
{
	return effect_text(&context->host->effects, "node %u %s. Next, on node %u: %s", node, what, node,
			   remedy);
}

static const char *waits_for_drain(const struct context *context, node_id_t node, enum drain_state state)
{
	switch (state) {
	case DRAIN_SUPERBLOCK:
		return waits_for_node(context, node, "has not completed the last leg change",
				      "mirrorlogctl status");
	case DRAIN_TABLES:
		return waits_for_node(context, node, "may still have a former disk in its tables",
				      "mirrorlogctl status");
	case DRAIN_IO:
		return waits_for_node(context, node, "still has I/O in flight to a former disk",
				      "restore that disk's paths, or make its I/O fail");
	case DRAIN_TOOL:
		return waits_for_node(context, node, "runs a mirrorlogctl that is preparing a disk",
				      "ps -fC mirrorlogctl");
	default: return waits_for_node(context, node, "has not replied", "journalctl -u mirrorlogd");
	}
}

/*
 * Returns the nodes outside the CPG group that may be activating the mirror, among those whose death DLM can
 * prove. The first writes of an activation can be in flight before any disk of the mirror shows that node.
 * But a node takes its DLM lock before it writes, so the caller can probe that lock.
 */
static node_set_t possibly_activating(const struct context *context)
{
	node_set_t nodes = context->host->config.fencing == FENCING_DLM ? nodes_unaccounted(context) : 0;

	return nodes & ~host_with_other_mode(context->host, nodes);
}

/* Returns what mirrorlogctl must still wait for, as a message; NULL if it may write to the disk now. */
static const char *obstacle(const struct reservation *reservation)
{
	const struct context *context = reservation->context;
	node_id_t holder = reservation_holder(context),
		  unreachable = node_set_first(standing_nodes(context, STANDING_ABSENT));

	if (!context->host->quorate)
		return "this node has no quorum. Next: mirrorlogctl status";
	if (holder != NODE_NONE && holder != context->node)
		return waits_for_drain(context, holder, DRAIN_TOOL);
	if (unreachable == NODE_NONE)
		unreachable = node_set_first(possibly_activating(context));
	if (unreachable != NODE_NONE)
		return waits_for_node(context, unreachable, "is unreachable, and not known to be dead",
				      "systemctl start mirrorlogd");
	if (reservation->record.drain == 0 || context_superblock_is_old(context) ||
	    !replica_is_complete(&context->host->replica) ||
	    !peers_answered(context->peers, reservation->headers_ticket))
		return "the reservation was not recorded in time. Next: mirrorlogctl status";
	NODE_FOREACH (node, nodes_members(context))
		if (drain_state_of(reservation, node) != DRAIN_DONE)
			return waits_for_drain(context, node, drain_state_of(reservation, node));
	return NULL;
}

/* --- for mirrorlogctl on this node --- */

/*
 * Assert that this node holds the lock to prepare a disk (the reservation), and that all earlier writes to
 * the disk have ended (LEG-CHANGES 2, rule 9). mirrorlogctl writes to the disk as soon as it has the answer.
 */
static void check_grant(const struct reservation *reservation)
{
	const struct context *context = reservation->context;

	assert(reservation->record.request == context->superblock.reservation);
	INVARIANT(reservation->record.drain != 0 &&
		  reservation->record.generation == generation_decided(context->superblock.generation));
	INVARIANT(context_is_active(context) && context->host->quorate &&
		  !context_superblock_is_old(context));
	INVARIANT(replica_is_complete(&context->host->replica) &&
		  standing_nodes(context, STANDING_ABSENT) == 0);
	INVARIANT(peers_answered(context->peers, reservation->headers_ticket));
	INVARIANT(context_report(context, context->node)->reservation.drain == reservation->record.drain);
	NODE_FOREACH (node, nodes_members(context))
		INVARIANT(context_report(context, context->node)->drained[node - 1] == DRAIN_DONE);
}

static bool answer(struct reservation *reservation, int error, const char *text, struct control_result result)
{
	effect_answer_result(&reservation->context->host->effects, &reservation->command, error, text,
			     result);
	if (error == 0)
		reservation->listed = reservation->context->superblock.listed;
	reservation->record.drain = reservation->record.generation = 0;
	reservation->poll_ns = reservation->polling_since_ns = 0;
	return true;
}

const char *reservation_start(struct reservation *reservation, const struct uuid *target, uint64_t command)
{
	const struct context *context = reservation->context;

	if (!context_is_active(context))
		return "the mirror is not active on this node. Next: mirrorlogctl status";
	if (!context->host->quorate)
		return "without quorum no leg can be changed";
	if (host_old_member_text(context->host) != NULL)
		return host_old_member_text(context->host);
	/*
	 * Cancel any earlier command that waits for the lock to prepare a disk. Its sender has exited: a
	 * mirrorlogctl sends this command only while it holds a file lock on this node, and the new sender
	 * holds that file lock now.
	 */
	(void)answer(reservation, -ECANCELED, "this command was superseded by another one",
		     RESULT(RESULT_NONE));
	if (reservation->record.request == 0)
		reservation->record.request = host_random(context->host);
	if (reservation->poll == POLL_PENDING)
		reservation->poll = POLL_OBSOLETE;
	reservation->record.target = *target;
	reservation->command = command;
	reservation->begun_ns = context->host->now_ns;
	return NULL;
}

bool reservation_is_awaited(const struct reservation *reservation)
{
	return reservation->command != 0;
}

/*
 * Before mirrorlogctl may write to a joining disk, all nodes must wait for their in-flight writes to it (a
 * drain). Begin a drain when this node gets the lock to prepare the disk. Begin another in each new epoch,
 * because a drain covers only the disks that are not in use as legs in the epoch of its start. Returns true
 * if a drain has begun, or was dropped because this node has lost the lock.
 */
static bool restart_drain(struct reservation *reservation)
{
	const struct context *context = reservation->context;
	uint64_t generation = is_held(reservation) ? generation_decided(context->superblock.generation) : 0;

	if (generation == reservation->record.generation)
		return false;
	reservation->record.generation = generation;
	reservation->record.drain = generation == 0 ? 0 : host_random(context->host);
	reservation->headers_ticket = peers_ask(context->peers);
	return true;
}

static leg_set_t numbers_of_members(const struct context *context)
{
	leg_set_t numbers = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		numbers |= context->superblock.legs[leg].state != LEG_OUT
			       ? leg_bit(context_number(context, leg))
			       : 0;
	return numbers;
}

static bool serve_command(struct reservation *reservation)
{
	const struct context *context = reservation->context;
	const char *why;

	if (!context_is_active(context))
		return answer(reservation, -ECANCELED,
			      "the mirror is no longer active on this node. Next: mirrorlogctl status",
			      RESULT(RESULT_NONE));
	if (restart_drain(reservation))
		return true;
	NODE_FOREACH (node, possibly_activating(context))
		probes_start(context->host, node);
	why = obstacle(reservation);
	if (why == NULL) {
		check_grant(reservation);
		return answer(reservation, 0, "",
			      RESULT(RESULT_RESERVED, .member_legs = numbers_of_members(context)));
	}
	return progress_has_timed_out(context, reservation->begun_ns, LEG_CHANGE_NS) &&
	       answer(reservation, -EBUSY, why, RESULT(RESULT_NONE));
}

void reservation_inherit(struct reservation *reservation)
{
	reservation->inherits_tool = true;
}

bool reservation_has_tool(const struct reservation *reservation)
{
	return reservation->record.request != 0 || reservation->inherits_tool;
}

/*
 * Returns why this node's request to bring in a disk may name the wrong leg; NULL if it is valid.
 * mirrorlogctl names legs by the numbers that they had when it got the lock to prepare the disk. A removal
 * renumbers the legs, and a restarted daemon cannot tell whether there was one.
 */
static const char *outdated_text(const struct reservation *reservation)
{
	const struct context *context = reservation->context;

	if (!reservation_has_tool(reservation) || !brings_in_disk(context, change_request(context)))
		return NULL;
	if (reservation->listed == 0)
		return "the daemon was restarted during the command. Next: mirrorlogctl status";
	return (reservation->listed & ~context->superblock.listed) != 0
		   ? "a leg was removed during the command. Next: mirrorlogctl status"
		   : NULL;
}

bool reservation_advance(struct reservation *reservation)
{
	const struct context *context = reservation->context;

	if (outdated_text(reservation) != NULL) {
		change_end(context, outdated_text(reservation));
		return true;
	}
	if (reservation->command != 0)
		return serve_command(reservation);
	/*
	 * Another node can get the lock to prepare a disk while this one is outside the CPG group. Withdraw
	 * this node's request for the lock then, but keep watching the local mirrorlogctl, which may still
	 * write.
	 */
	if (!is_held(reservation) && reservation->record.request != 0) {
		reservation->record.request = 0;
		reservation_inherit(reservation);
	}
	if (!reservation_has_tool(reservation) || reservation->poll != POLL_NONE ||
	    !context_is_due(context, reservation->poll_ns))
		return false;
	reservation->poll = POLL_PENDING;
	effect_add(&context->host->effects, EFFECT_CHECK_IDLE, disks_token(context, FOR_RESERVATION))
	    ->idle.mirror = context->id;
	return true;
}

void reservation_polled(struct reservation *reservation, bool tool_runs)
{
	INVARIANT(reservation->poll != POLL_NONE);
	if (reservation->poll == POLL_PENDING && !tool_runs)
		reservation->record.request = 0;
	reservation->inherits_tool &= tool_runs;
	reservation->poll = POLL_NONE;
	reservation->poll_ns = backoff_next_ns(&reservation->polling_since_ns,
					       reservation->context->host->now_ns, POLL_DISK_NS);
}

struct record_reservation reservation_record(const struct reservation *reservation)
{
	struct record_reservation record = reservation->record;

	record.mirror = reservation->context->id;
	return record;
}

/* --- for another command's wait for in-flight writes --- */

enum drain_state reservation_drain_state(const struct reservation *reservation, uint64_t generation)
{
	const struct context *context = reservation->context;

	/*
	 * Another node's mirrorlogctl must not write to a disk that is about to become a leg. So also make it
	 * wait while a leg change that adds a disk is requested or proposed. Such a change continues after
	 * the mirrorlogctl that asked for it has exited.
	 */
	if (context->superblock.generation < generation || brings_in_disk(context, change_request(context)) ||
	    brings_in_disk(context, &context->superblock.proposal))
		return DRAIN_SUPERBLOCK;
	return devices_map_only_members(reservation->devices) ? DRAIN_DONE : DRAIN_TABLES;
}

/* --- invariants --- */

void reservation_check_waits(const struct reservation *reservation)
{
	const struct record_reservation *record = &reservation->record;

	INVARIANT((record->drain != 0) == (record->generation != 0));
	if (reservation->command != 0) {
		INVARIANT(record->request != 0 && reservation->poll != POLL_PENDING &&
			  context_is_active(reservation->context));
		return;
	}
	INVARIANT(record->drain == 0);
	INVARIANT(record->request == 0 || record->request == reservation->context->superblock.reservation);
	INVARIANT(IMPLIES(record->request != 0 || reservation->inherits_tool,
			  reservation->poll != POLL_NONE ||
			      context_awaits(reservation->context, reservation->poll_ns)));
}
