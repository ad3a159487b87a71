/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/discovery/admission.h"

#include "common/invariant.h"
#include "daemon/core/managed/discovery/search.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/liveness.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/standing.h"
#include "daemon/core/timers.h"

enum admission_state { NOT_BEGUN, CHALLENGING, VERIFYING, WATCHING, ADMITTED };

static const struct machine_state STATES[] = {
    [NOT_BEGUN] = {"not begun", TO(CHALLENGING) | TO(VERIFYING)},
    [CHALLENGING] = {"waiting for the active nodes", TO(VERIFYING)},
    [VERIFYING] = {"verifying the disks", TO(WATCHING) | TO(ADMITTED)},
    [WATCHING] = {"watching for a twin", TO(VERIFYING)},
    [ADMITTED] = {"admitted", 0},
};

void admission_init(struct admission *admission)
{
	admission->state.states = STATES;
}

void admission_reset(const struct context *context)
{
	/*
	 * If this node has never passed the checks for writing and has no device-mapper devices, nothing has
	 * used its disks. Record that. If one of them turns out to be a clone, only that device is then
	 * rejected, and not also the original, which has the same UUID.
	 */
	if (context->admission->state.now != ADMITTED && !context->inherited &&
	    !context_devices_exist(context))
		for (unsigned leg = 0; leg < LEGS; leg++)
			disks_require_check(context, leg);
	/*
	 * Repeat the checks that this node must pass before it writes, if they had not passed. Also repeat
	 * them if this daemon has taken the mirror over from a previous one, but the mirror has no
	 * device-mapper devices. The node then stops broadcasting that it has passed them. While it
	 * broadcasts that, the other nodes assume that the previous daemon's activation continues, and wait
	 * for it (departure.h).
	 */
	if (context->admission->state.now != ADMITTED ||
	    (context->inherited && !context_devices_exist(context)))
		*context->admission = (struct admission){.state.states = STATES};
}

struct record_heartbeat admission_record(const struct context *context)
{
	const struct admission *admission = context->admission;
	struct record_heartbeat record = {.mirror = context->id, .role = HEARTBEAT_INACTIVE};

	if (admission->state.now == ADMITTED) {
		record.role = HEARTBEAT_ADMITTED;
		record.challenge = admission->answered;
		/*
		 * Broadcast the count of this node's last heartbeat only for legs that have not failed. A
		 * joining node takes these counts as proof that it sees the disks in use. A failed disk may
		 * have been activated on its own since, and must not pass that test.
		 */
		for (unsigned leg = 0; leg < LEGS; leg++)
			if (context->superblock.legs[leg].state != LEG_OUT)
				record.receipts[leg] = admission->receipts[leg];
	} else if (admission->challenge != 0) {
		record.role = HEARTBEAT_JOINING;
		record.challenge = admission->challenge;
	}
	return record;
}

/* --- the challenge, by which a joining node asks the active nodes for new heartbeats --- */

/*
 * Each joining node broadcasts a random number, its challenge, to ask the active nodes for new heartbeats.
 * They answer all joining nodes at once, with one number that stands for all open challenges. Returns that
 * number, or 0 if no node is joining. It is fixed when the last joiner arrives. So it stays the same when
 * earlier joiners finish, and the active nodes need not answer again.
 */
static uint64_t open_challenges(const struct context *context)
{
	const struct mirror_reports *all = context->reports;
	const struct heartbeat_report *last = NULL;

	NODE_FOREACH (node, all->joining)
		if (last == NULL || all->heartbeats[node - 1].arrival > last->arrival)
			last = &all->heartbeats[node - 1];
	return last == NULL ? 0 : last->challenges;
}

/*
 * True while this node must delay its answer to a joining node until it has written the heartbeats that the
 * joiner will look for, but for at most DISK_SILENT_NS. An answer proves nothing without a new heartbeat, and
 * this node writes no heartbeat while its superblock is outdated, or soon after a disk error.
 */
static bool is_catching_up(const struct context *context)
{
	uint64_t end_ns = context->admission->round_ns + DISK_SILENT_NS;

	if (heartbeat_round_is_written(context, context->admission->round))
		return false;
	context_wake(context, end_ns);
	return context->host->now_ns < end_ns;
}

/*
 * For each disk that this node has rejected as rolled back, broadcast the count of the last heartbeat that it
 * wrote there. Another node then sees that the disk has a lower count. That may be its only evidence of the
 * rollback, if none of its own heartbeats were lost and it cannot read the other legs.
 */
static void renew_stale_receipts(const struct context *context)
{
	struct heartbeat_receipt receipts[LEGS];

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (disks_rejection(context, leg) == DISK_STALE) {
			heartbeat_receipts(context, receipts);
			context->admission->receipts[leg] = receipts[leg];
		}
}

void admission_record_arrives(const struct context *context, node_id_t node,
			      const struct record_heartbeat *record)
{
	const struct record_heartbeat *last = &context->reports->heartbeats[node - 1].record;

	if (last->role != HEARTBEAT_ADMITTED || last->challenge != record->challenge ||
	    context_needs_upgrade(context))
		return;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (record->receipts[leg].number != last->receipts[leg].number &&
		    record->receipts[leg].number != 0 && heartbeat_disk(context, leg) != NULL)
			heartbeat_poll(context, leg);
}

bool admission_advance(const struct context *context)
{
	struct admission *admission = context->admission;
	uint64_t challenges;

	if (admission->state.now != ADMITTED)
		return false;
	/*
	 * After each change of membership, all daemons broadcast their state anew. Include the count of this
	 * node's last heartbeat on each disk. The other nodes can then check that they see the same disks,
	 * which after a partition they may not.
	 */
	if (context->reports->heartbeats[context->node - 1].record.role == HEARTBEAT_INACTIVE)
		heartbeat_receipts(context, admission->receipts);
	renew_stale_receipts(context);
	challenges = open_challenges(context);
	if (challenges != 0 && challenges != admission->answering) {
		admission->answering = challenges;
		admission->round = heartbeat_hurry(context);
		admission->round_ns = context->host->now_ns;
		if (disks_lack_usable_data(context))
			search_hurry(context);
		return true;
	}
	if (admission->answered != admission->answering &&
	    heartbeat_round_is_over(context, admission->round) && !is_catching_up(context)) {
		admission->answered = admission->answering;
		heartbeat_receipts(context, admission->receipts);
	}
	return false;
}

/*
 * Returns the node for which this joining node must wait, or NODE_NONE. That is a node that began to join
 * earlier, or else one that has joined already and has not answered this node's request for new heartbeats
 * (the challenge). After DISK_SLOW_NS, one answer suffices.
 */
static node_id_t awaited_node(const struct context *context)
{
	const struct heartbeat_report *nodes = context->reports->heartbeats;
	uint64_t own_arrival = nodes[context->node - 1].arrival;
	uint64_t challenges = open_challenges(context),
		 patience_ns = context->admission->begun_ns + DISK_SLOW_NS;
	node_id_t late = NODE_NONE;
	bool answered = false;

	NODE_FOREACH (node, nodes_announced(context)) {
		const struct heartbeat_report *other = &nodes[node - 1];

		if (other->record.role == HEARTBEAT_JOINING && other->arrival < own_arrival)
			return node;
		if (other->record.role == HEARTBEAT_ADMITTED && other->record.challenge == challenges)
			answered = true;
		else if (other->record.role == HEARTBEAT_ADMITTED)
			late = node;
	}
	context->admission->vouched = answered;
	context_wake(context, patience_ns);
	return answered && context->host->now_ns >= patience_ns ? NODE_NONE : late;
}

static bool challenge_is_answered(const struct context *context, struct condition *ret_wait)
{
	const struct record_heartbeat *own = &context->reports->heartbeats[context->node - 1].record;
	node_id_t node;

	if (own->role != HEARTBEAT_JOINING || own->challenge != context->admission->challenge ||
	    !replica_is_complete(&context->host->replica)) {
		*ret_wait = CONDITION(WAIT_DAEMONS);
		return false;
	}
	node = awaited_node(context);
	if (node != NODE_NONE)
		*ret_wait = CONDITION(WAIT_CHALLENGE, .node = node);
	return node == NODE_NONE;
}

/*
 * True if `node` has an older superblock than this node, and reports heartbeats on some disks, but on none of
 * those that this node would use. That is a split brain: after `activate --degraded`, a disk can have a later
 * epoch than the disks that the running nodes use.
 */
static bool uses_other_disks(const struct context *context, node_id_t node)
{
	const struct record_heartbeat *answer = &context->reports->heartbeats[node - 1].record;
	const struct report *report = context_report(context, node);
	bool has_receipt = false;

	if (report->record.generation >= context->superblock.generation)
		return false;
	for (unsigned leg = 0; leg < LEGS; leg++) {
		if (context->superblock.legs[leg].state != LEG_OUT &&
		    uuid_equal(&answer->receipts[leg].disk, &context->superblock.legs[leg].disk))
			return false;
		has_receipt |= !uuid_is_zero(&answer->receipts[leg].disk);
	}
	return has_receipt;
}

node_id_t admission_diverged_node(const struct context *context)
{
	NODE_FOREACH (node, nodes_running(context) & nodes_others(context))
		if (uses_other_disks(context, node))
			return node;
	return NODE_NONE;
}

/* --- writers outside the group --- */

/*
 * A joining node watches the disks for a while, in case another host writes heartbeats under its node ID.
 * True if it may skip the rest of that time, because an active node would have noticed such a host.
 *
 * An active node must have answered the request for new heartbeats. And this node's slot must be unused, be
 * in use by the present boot, or have been taken over by another node. An active node takes over a slot only
 * after its heartbeats have stopped, and keeps watching them.
 */
static bool is_vouched_for(const struct context *context)
{
	/*
	 * The active nodes watch only the heartbeats that carry the boot ID in this node's slot header. If
	 * the last heartbeat under this node's ID is from another boot, they would not notice that host, so
	 * this node must watch for it itself.
	 */
	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct heartbeats *disk = heartbeat_disk(context, leg);
		const struct heartbeat *last = disk != NULL ? &disk->nodes[context->node - 1].newest : NULL;

		if (last != NULL && last->active &&
		    last->boot != peers_header(context->peers, context->node)->boot)
			return false;
	}
	return context->admission->vouched &&
	       (!peers_bar(context->peers, context->node) ||
		peers_header(context->peers, context->node)->boot == context->host->config.boot);
}

/*
 * True if the previous daemon on this node had already passed the checks for writing to the disks. Any of
 * these proves that: a heartbeat that it is known to have written, the mirror's device-mapper devices, or a
 * slot that is in use by this boot. A daemon that ended before it had passed the checks has left none of
 * them.
 */
static bool inherits_admission(const struct context *context)
{
	struct heartbeat_receipt receipts[LEGS];

	if (!context->inherited)
		return false;
	heartbeat_receipts(context, receipts);
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (!uuid_is_zero(&receipts[leg].disk))
			return true;
	return context_devices_exist(context) ||
	       (peers_bar(context->peers, context->node) &&
		peers_header(context->peers, context->node)->boot == context->host->config.boot);
}

/*
 * Watches for another host that writes heartbeats under this node's ID. If the daemon runs without a cluster,
 * it watches all node IDs, and returns the result that comes closest to showing a writer.
 */
static enum liveness_result watch_for_duplicate(const struct context *context)
{
	enum liveness_result worst = LIVENESS_SILENT;

	if (inherits_admission(context))
		return worst;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (disks_rejection(context, leg) == DISK_CONTENDED)
			return LIVENESS_WRITING;
	NODE_FOREACH (node,
		      context->host->config.alone ? nodes_with_slot(context) : node_bit(context->node)) {
		struct liveness_question question = {.node = node,
						     .until_ns = context->admission->begun_ns +
								 HEARTBEAT_WATCH_NS};
		enum liveness_result result = heartbeat_shows_active(context, node)
						  ? liveness_watch(context, question)
						  : LIVENESS_SILENT;

		if (result > worst)
			worst = result;
	}
	return worst;
}

/*
 * True if a host that writes heartbeats under the ID `node` cannot join the CPG group: there is no cluster,
 * the ID is not in corosync's node list, or a member has it already. Any other such host may be a node of
 * this cluster that is about to return, or to be fenced.
 */
static bool is_stranger(const struct context *context, node_id_t node)
{
	return context->host->config.alone ||
	       !node_set_has(context->host->configured & ~nodes_members(context), node);
}

/* A node with another fencing mode that may still use the mirror, or NODE_NONE (rule 2 of protocol/FENCING). */
static node_id_t user_with_other_mode(const struct context *context)
{
	NODE_FOREACH (node, host_with_other_mode(context->host,
						 peers_in_use(context->peers) & nodes_others(context)))
		if (!context->host->config.alone && !standing_has_proof(context, node))
			return node;
	return NODE_NONE;
}

enum admission_result admission_check_outsiders(const struct context *context, struct condition *ret_wait)
{
	node_id_t node;

	if (context_devices_exist(context))
		return ADMISSION_GRANTED;
	switch (liveness_watch_outsiders(context, &node)) {
	case LIVENESS_WRITING:
		*ret_wait = CONDITION(WAIT_OUTSIDE_WRITER, .node = node);
		return is_stranger(context, node) ? ADMISSION_STRANGER : ADMISSION_PENDING;
	case LIVENESS_UNDECIDED: *ret_wait = CONDITION(WAIT_SILENCE, .node = node); break;
	case LIVENESS_UNREADABLE: *ret_wait = CONDITION(WAIT_UNREAD_HEARTBEATS, .node = node); break;
	case LIVENESS_SILENT:
		node = user_with_other_mode(context);
		if (node != NODE_NONE) {
			*ret_wait = CONDITION(WAIT_OTHER_MODE, .node = node);
			break;
		}
		/*
		 * No heartbeats from outside the CPG group were seen. But a slot under a member's node ID may
		 * still belong to a host outside the group. So wait for the checkpoint of each member whose
		 * slot is in use, which shows whether the boot ID in the slot is that member's own.
		 */
		if ((replica_incomplete(&context->host->replica) & peers_in_use(context->peers) &
		     nodes_others(context)) == 0)
			return ADMISSION_GRANTED;
		*ret_wait = CONDITION(WAIT_DAEMONS);
		break;
	}
	return ADMISSION_PENDING;
}

/*
 * Checks for hosts outside the CPG group that write heartbeats, before this node writes its slot header. If
 * one was seen and has stopped, the result is ADMISSION_REJECTED, because it may have changed the disks.
 *
 * The activation repeats the check after it has written the slot header, and two cases are left to that
 * repetition. One is a mirror taken over from a previous daemon, because other nodes may be waiting for this
 * node's slot. The other is a disk whose heartbeats are unreadable, because this node must get far enough to
 * fail that leg.
 */
static enum admission_result await_outsiders(const struct context *context, struct condition *ret_wait)
{
	struct condition wait = CONDITION(CONDITION_NONE);
	enum admission_result result = context->inherited ? ADMISSION_GRANTED
							  : admission_check_outsiders(context, &wait);

	context->admission->had_writer |= wait.code == WAIT_OUTSIDE_WRITER;
	if (result == ADMISSION_GRANTED || wait.code == WAIT_UNREAD_HEARTBEATS)
		return context->admission->had_writer ? ADMISSION_REJECTED : ADMISSION_GRANTED;
	*ret_wait = wait;
	return result;
}

/* --- verifying --- */

static void verify_begin(const struct context *context)
{
	INVARIANT(IMPLIES(context->admission->state.now == CHALLENGING,
			  replica_is_complete(&context->host->replica) &&
			      node_set_has(context->reports->joining, context->node) &&
			      context->reports->heartbeats[context->node - 1].record.challenge ==
				  context->admission->challenge));
	context->admission->verify_ns = context->host->now_ns;
	for (unsigned leg = 0; leg < LEGS; leg++) {
		/*
		 * Check the disk again. A fresh clone passes all checks until the active nodes have written
		 * new heartbeats at this node's request.
		 */
		if (!context_devices_exist(context))
			disks_require_check(context, leg);
		heartbeat_verify(context, leg);
	}
	machine_move(&context->admission->state, VERIFYING);
}

/*
 * True once all working disks have passed the heartbeat check, or after DISK_SLOW_NS if at least one has. A
 * disk that fails or hangs stays unverified and is not used. This joining node does not wait for such a disk,
 * so that it can take part in failing its leg.
 */
static bool verify_is_over(const struct context *context)
{
	uint64_t patience_ns = context->admission->verify_ns + DISK_SLOW_NS;
	unsigned verified = 0, pending = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (heartbeat_is_verified(context, leg))
			verified++;
		else
			pending += disks_works(context, leg);
	context_wake(context, patience_ns);
	return pending == 0 || (verified > 0 && context->host->now_ns >= patience_ns);
}

static bool disk_was_rejected(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (context->admission->had_disk[leg] && disks_rejection(context, leg) != DISK_INTACT)
			return true;
	return false;
}

static void begin(const struct context *context)
{
	struct admission *admission = context->admission;

	admission->begun_ns = context->host->now_ns;
	for (unsigned leg = 0; leg < LEGS; leg++)
		admission->had_disk[leg] = heartbeat_disk(context, leg) != NULL;
	/*
	 * A joining node normally asks the active nodes for new heartbeats, to prove that it sees the same
	 * disks. Skip that if the mirror's device-mapper devices exist. A previous daemon has passed that
	 * test then, and the I/O of the devices must not wait for the cluster.
	 */
	if (context_devices_exist(context)) {
		verify_begin(context);
		return;
	}
	admission->challenge = host_random(context->host);
	machine_move(&admission->state, CHALLENGING);
}

enum admission_result admission_request(const struct context *context, struct condition *ret_wait)
{
	struct admission *admission = context->admission;
	enum admission_result result;
	enum liveness_result duplicate;

	*ret_wait = CONDITION(CONDITION_NONE);
	if (admission->state.now == ADMITTED)
		return ADMISSION_GRANTED;
	if (admission->state.now == NOT_BEGUN)
		begin(context);
	duplicate = watch_for_duplicate(context);
	if (duplicate == LIVENESS_WRITING)
		return ADMISSION_DUPLICATE;
	if (disk_was_rejected(context))
		return ADMISSION_REJECTED;
	result = await_outsiders(context, ret_wait);
	if (result != ADMISSION_GRANTED)
		return result;
	if (admission->state.now == CHALLENGING && challenge_is_answered(context, ret_wait))
		verify_begin(context);
	if (admission->state.now == CHALLENGING || !verify_is_over(context))
		return ADMISSION_PENDING;
	if (!context_devices_exist(context) && admission_diverged_node(context) != NODE_NONE)
		return ADMISSION_DIVERGED;
	if (duplicate == LIVENESS_UNDECIDED && !is_vouched_for(context)) {
		*ret_wait = CONDITION(WAIT_DUPLICATE_WATCH);
		if (admission->state.now == VERIFYING)
			machine_move(&admission->state, WATCHING);
		return ADMISSION_PENDING;
	}
	/*
	 * No other host was seen writing heartbeats under this node's ID. Read the heartbeats of all disks
	 * once more, because this node may have watched only one disk, and such a host may write only to
	 * another.
	 */
	if (admission->state.now == WATCHING) {
		verify_begin(context);
		context_wake(context, context->host->now_ns + 1);
		return ADMISSION_PENDING;
	}
	INVARIANT(admission->challenge != 0 || context_devices_exist(context));
	INVARIANT(context->inherited || admission->vouched ||
		  !heartbeat_shows_active(context, context->node) ||
		  context->host->now_ns >= admission->begun_ns + HEARTBEAT_WATCH_NS);
	machine_move(&admission->state, ADMITTED);
	heartbeat_start(context);
	for (unsigned leg = 0; leg < LEGS && !context_devices_exist(context); leg++)
		heartbeat_verify(context, leg);
	return ADMISSION_GRANTED;
}

bool admission_is_confirmed(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (heartbeat_is_verified(context, leg))
			return true;
	return context_devices_exist(context) || disks_working(context) == 0;
}

/* --- invariants --- */

void admission_check_waits(const struct context *context)
{
	const struct admission *admission = context->admission;

	INVARIANT(IMPLIES(context->incarnation != INCARNATION_NONE, admission->state.now == ADMITTED));
	INVARIANT(IMPLIES(context_phase(context) == PHASE_FINDING,
			  admission->state.now == NOT_BEGUN || admission->state.now == ADMITTED));
	INVARIANT(IMPLIES(admission->state.now != ADMITTED, admission->answering == 0));
	INVARIANT(IMPLIES(admission->answered != admission->answering,
			  !heartbeat_round_is_over(context, admission->round) ||
			      context_awaits(context, admission->round_ns + DISK_SILENT_NS)));
}
