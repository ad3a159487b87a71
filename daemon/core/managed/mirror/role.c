/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/mirror/role.h"

#include <errno.h>
#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/backoff.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/progress.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "daemon/core/timers.h"

/*
 * The number of disk requests for which the timeout of `promote` allows. Claiming the writer's role takes
 * four requests in sequence, and each may have to wait for one or two earlier ones.
 */
#define CLAIM_REQUESTS 12

/*
 * True if the mirror is limited to one writer. The limit is ignored on a host without a cluster, because such
 * a host activates no mirror that another host uses.
 */
static bool has_one_writer(const struct context *context)
{
	return superblock_has_one_writer(&context->superblock) && !context->host->config.alone;
}

/*
 * True if a ballot has chosen to limit the mirror to one writer, and has stored that choice on the disks (as
 * an accept record). The next leader will complete that change, even if no node requests it any more.
 */
static bool one_writer_is_accepted(const struct context *context)
{
	const struct ballots ballots = superblock_ballots(context, superblock_members(&context->superblock));

	return ballots.accepted.ballot != 0 && superblock_has_one_writer(&ballots.accepted.next);
}

/*
 * True if this node must check for other writers before it becomes a writer, because the mirror is limited to
 * one. The check is needed as soon as that limit is requested for a shared mirror. The leader may already
 * have counted the writers, and would miss a new one (rule 7 of WRITER).
 */
static bool needs_check(const struct context *context)
{
	return !context->host->config.alone &&
	       (has_one_writer(context) || rules_one_writer_is_requested(context) ||
		one_writer_is_accepted(context));
}

static bool header_is_standby(const struct context *context)
{
	return slot_header(context->slot)->is_standby;
}

static bool move(struct role_change *change, enum role next)
{
	change->context->role = next;
	change->headers_ticket = 0;
	change->verified_leg = LEGS;
	top_hurry(&change->devices->top);
	return true;
}

void role_load(struct role_change *change, struct slot_header *header)
{
	struct context *context = change->context;

	if (!context_devices_exist(context))
		header->is_standby = has_one_writer(context);
	/*
	 * A restarted daemon stays the only writer only if the device NAME exists. Without that device, the
	 * slot header may show a claim to the writer's role that the previous daemon had not yet checked
	 * against the other nodes.
	 */
	context->role = header->is_standby || (has_one_writer(context) && !change->inherits_device)
			    ? ROLE_STANDBY
			    : ROLE_WRITER;
}

/*
 * True if another node has declared this node dead and taken over its slot, in the current or a recent
 * incarnation (activation of the mirror). Earlier incarnations count because a node that has halted begins
 * its next one before it reads the slot headers.
 */
static bool was_declared_dead(const struct context *context)
{
	for (unsigned i = 0; i < SERVICE_INCARNATIONS; i++)
		if (peers_recovered_incarnation(context->peers, context->node,
						context->service->incarnations[i]))
			return true;
	return standing_self_is_declared_dead(context);
}

void role_watch(struct role_change *change)
{
	struct context *context = change->context;

	if (has_one_writer(context) && context->role == ROLE_WRITER && context_devices_exist(context) &&
	    phase_has(context, TRAIT_LOADED) && was_declared_dead(context))
		context->role_is_lost = true;
}

/*
 * True if this node began to activate a shared mirror as a writer and has no devices yet, and the mirror may
 * since have been limited to one writer. The node then broadcasts only that it wants to be the writer
 * (ROLE_CLAIMING). Other nodes still count it as a writer, but the real writer raises no false alarm about a
 * second one.
 */
static bool is_overtaken(const struct context *context)
{
	return context->devices.now == DEVICES_NONE && context_is_in_use(context) &&
	       !header_is_standby(context) && (needs_check(context) || context_superblock_is_old(context));
}

struct record_role role_record(const struct context *context)
{
	struct record_role record = {.mirror = context->id, .role = context->role};

	/*
	 * Broadcast that this node is no longer the writer as soon as its devices are gone. The release of
	 * the slot would show that too, but a deactivation that has lost all disks cannot release its slot.
	 */
	if (has_one_writer(context) && phase_has(context, TRAIT_PAST_REMOVAL))
		record.role = ROLE_ENDED;
	else if (is_overtaken(context))
		record.role = ROLE_CLAIMING;
	else if (context->role == ROLE_STANDBY && !header_is_standby(context))
		record.role = ROLE_WRITER;
	return record;
}

bool role_is_standby(const struct role_change *change)
{
	if (!phase_has(change->context, TRAIT_LOADED))
		return !change->inherits_device;
	return role_record(change->context).role != ROLE_WRITER;
}

/* --- commands --- */

/*
 * True if this node already has `role`, so that a command for it changes nothing. In a shared mirror, a node
 * counts as a standby (a node without the device NAME) only if a command has demoted it, because the node
 * would otherwise become a writer by itself.
 */
static bool has_role(const struct role_change *change, enum role role)
{
	const struct context *context = change->context;

	if (context->role != role)
		return false;
	return role == ROLE_WRITER
		   ? top_is_ready(&change->devices->top)
		   : header_is_standby(context) && (change->is_demoted || has_one_writer(context));
}

const char *role_start(struct role_change *change, enum role wanted, uint64_t command)
{
	const struct context *context = change->context;

	if (!context_is_active(context))
		return "the mirror is not active on this node. Next: mirrorlogctl status";
	if (change->command != 0)
		return "another `promote` or `demote` is in progress. Repeat the command";
	if (wanted == ROLE_WRITER && context->role != ROLE_WRITER && !context->host->quorate)
		return "without quorum no node can become the writer. Next: corosync-quorumtool -s";
	change->command = command;
	change->wanted = wanted;
	change->had_role = has_role(change, wanted);
	change->is_undoing = false;
	change->previous = context->role == ROLE_WRITER ? ROLE_WRITER : ROLE_STANDBY;
	change->begun_ns = context->host->now_ns;
	change->retry_ns = change->waiting_ns = 0;
	change->is_demoted = wanted == ROLE_STANDBY;
	if (wanted == ROLE_STANDBY)
		(void)move(change, ROLE_STANDBY);
	return NULL;
}

static bool answer(struct role_change *change, int error, const char *text)
{
	effect_answer_result(&change->context->host->effects, &change->command, error, text,
			     RESULT(error == 0 && change->had_role ? RESULT_UNCHANGED : RESULT_NONE));
	return true;
}

/*
 * Fails the waiting `promote` or `demote`, and restores the role that this node had before. That is safe for
 * a failed `demote`, because the slot header has never shown this node as a standby.
 */
static bool fail(struct role_change *change, int error, const char *text)
{
	assert(change->previous == ROLE_STANDBY || !header_is_standby(change->context));
	change->is_demoted = change->previous == ROLE_STANDBY;
	(void)move(change, change->previous);
	return answer(change, error, text);
}

void role_command_ended(struct role_change *change, uint64_t command)
{
	if (command == change->command && change->wanted == ROLE_WRITER &&
	    change->context->role != ROLE_WRITER)
		(void)fail(change, -ECANCELED, "the command was interrupted");
}

static bool is_overdue(const struct role_change *change, uint64_t timeout_ns)
{
	return !context_is_active(change->context) ||
	       progress_has_timed_out(change->context, change->begun_ns, timeout_ns);
}

static const char *device_is_open_text(const struct context *context)
{
	return effect_text(
	    &context->host->effects,
	    "/dev/mapper/%s is open, so this node stays a writer. Next: unmount it, or stop what uses it; "
	    "see lsblk /dev/mapper/%s; fuser -v /dev/mapper/%s",
	    context->name, context->name, context->name);
}

static bool await_demotion(struct role_change *change)
{
	const struct context *context = change->context;

	if (header_is_standby(context) && slot_is_durable(context->slot, change->slot_version))
		return answer(change, 0, "");
	if (!is_overdue(change, COMMAND_NS))
		return false;
	if (header_is_standby(context))
		return answer(change, 0,
			      "warning: the device is gone, but no other node can become the writer until "
			      "this one can write to its disks. Next: mirrorlogctl status");
	return fail(change, -EAGAIN,
		    "the device could not be removed in time, so this node stays a writer. Next: "
		    "mirrorlogctl status");
}

/*
 * Returns the other nodes that are or claim to be the writer. Their broadcasts count as well as their slot
 * headers, because a disk that was just rolled back could show an earlier header.
 */
static node_set_t rivals(const struct context *context)
{
	if (!needs_check(context))
		return 0;
	return (nodes_writing_by_header(context) | nodes_writing(context)) & nodes_others(context);
}

static const char *rival_text(const struct context *context, node_id_t node)
{
	struct effect_list *effects = &context->host->effects;

	if (node == NODE_NONE)
		return "this node could not become the writer in time. Next: mirrorlogctl status";
	if (standing_is(context, node, STANDING_ABSENT))
		return effect_text(
		    effects,
		    "node %u is the writer of %s. It is unreachable, and not known to be dead. Next, on node "
		    "%u: systemctl start mirrorlogd. Only if it is off, here: mirrorlogctl confirm-dead %u",
		    node, context->name, node, node);
	if (!node_set_has(nodes_using(context), node))
		return effect_text(effects,
				   "node %u was the writer of %s, and its slot is not recovered yet. Next: "
				   "mirrorlogctl status",
				   node, context->name);
	return effect_text(effects,
			   "node %u is the writer of %s. Under Pacemaker, see \"Moving the writer\" in "
			   "mirrorlog(7). Only without Pacemaker, on node %u: unmount it, and run "
			   "mirrorlogctl demote %s",
			   node, context->name, node, context->name);
}

static uint64_t promotion_timeout_ns(const struct context *context)
{
	return FENCED_NS +
	       CLAIM_REQUESTS * disk_io_pace_ns(context, superblock_members(&context->superblock));
}

static bool await_promotion(struct role_change *change)
{
	const struct context *context = change->context;
	const struct device_damage *damage = devices_damage(change->devices);
	const struct top *top = &change->devices->top;

	if (context->role == ROLE_WRITER && top_is_ready(top)) {
		if (damage == NULL)
			return answer(change, 0, "");
		return fail(change, -EEXIST,
			    effect_text(&context->host->effects, "%s %s. Next: mirrorlogctl status",
					damage->device, devices_damage_text(change->devices)));
	}
	if (!change->is_undoing && !is_overdue(change, promotion_timeout_ns(context)))
		return false;
	if (change->previous == ROLE_WRITER || top_is_absent(top) || phase_has(context, TRAIT_DEACTIVATING))
		return fail(change, -EBUSY, rival_text(context, node_set_first(rivals(context))));
	/*
	 * The helper process that was to create the device NAME may have done so, even if it has failed or
	 * still runs. So remove NAME first, and fail the command only after that.
	 */
	if (change->is_undoing)
		return false;
	change->is_undoing = true;
	return move(change, ROLE_STANDBY);
}

/* --- taking the role --- */

static bool wants_role(const struct role_change *change)
{
	const struct context *context = change->context;

	if (!context_is_active(context) || !context->host->quorate || !top_is_absent(&change->devices->top))
		return false;
	if (change->command != 0)
		return change->wanted == ROLE_WRITER && !change->is_undoing;
	return !change->is_demoted && !needs_check(context);
}

/*
 * True once this node's claim to the writer's role is durable on all legs that have not failed, and the
 * broadcast of the claim has been delivered.
 */
static bool claim_is_known(const struct role_change *change)
{
	const struct context *context = change->context;

	return slot_is_durable(context->slot, change->slot_version) &&
	       node_set_has(nodes_reporting_role(context, ROLE_CLAIMING), context->node);
}

/*
 * True if no leg has changed since this node began to claim the writer's role, and no change is pending.
 * After a leg change, the slot headers may have been read from a leg that has missed another node's claim.
 */
static bool legs_are_unchanged(const struct role_change *change, enum superblock_result result)
{
	const struct context *context = change->context;

	return result == SUPERBLOCK_KNOWN && !context->superblock.proposal.wanted &&
	       superblock_newer(context) == NULL && !context_superblock_is_old(context) &&
	       !superblock_legs_changed_since(&context->superblock, change->generation);
}

/*
 * True once the disk from which the slot headers were read has passed a heartbeat check after that read. A
 * disk that was rolled back could hide a writer, and a writer whose daemon is not running sends no broadcast
 * that would reveal it.
 */
static bool headers_are_current(struct role_change *change)
{
	const struct context *context = change->context;

	if (change->verified_leg == LEGS) {
		change->verified_leg = peers_leg(context->peers);
		heartbeat_verify(context, change->verified_leg);
	}
	return heartbeat_is_verified(context, change->verified_leg);
}

/*
 * Withdraws this node's claim to the writer's role. If another node is a running writer, `promote` fails.
 * Otherwise this node tries again after a pause, which depends on its ID so that two nodes do not keep
 * claiming at the same time.
 */
static bool withdraw(struct role_change *change)
{
	const struct context *context = change->context;
	node_set_t writers = rivals(context) & nodes_other_writers(context);

	if (writers != 0 && change->command != 0)
		return fail(change, -EBUSY, rival_text(context, node_set_first(writers)));
	change->retry_ns = backoff_next_ns(&change->waiting_ns, context->host->now_ns, 0) +
			   context->node * MOMENT_NS;
	return move(change, ROLE_STANDBY);
}

/*
 * Takes the next step towards the writer's role: read the slot headers, store the claim, and read them again.
 * The first read keeps a node that waits for the role from disturbing another node's claim.
 */
static bool take_role(struct role_change *change)
{
	const struct context *context = change->context;
	enum superblock_result result;

	if (change->headers_ticket == 0) {
		if (context->role == ROLE_CLAIMING ? !claim_is_known(change)
						   : !context_is_due(context, change->retry_ns))
			return false;
		if (context->role == ROLE_STANDBY)
			change->generation = context->superblock.generation;
		change->headers_ticket = peers_ask(context->peers);
		change->superblock_ticket = context->role == ROLE_CLAIMING ? superblock_read(context) : 0;
		return true;
	}
	result = superblock_read_result(context, change->superblock_ticket,
					superblock_members(&context->superblock));
	if (!peers_answered(context->peers, change->headers_ticket) || result == SUPERBLOCK_PENDING)
		return false;
	if (rivals(context) != 0 || !legs_are_unchanged(change, result) ||
	    standing_self_is_declared_dead(context))
		return withdraw(change);
	if (context->role == ROLE_STANDBY) {
		change->slot_version = slot_record_standby(context->slot, false);
		return move(change, ROLE_CLAIMING);
	}
	if (needs_check(context) && !headers_are_current(change))
		return false;
	assert(!header_is_standby(context));
	change->waiting_ns = 0;
	log_mirror(context, LOG_NOTICE, "this node is %s writer now", has_one_writer(context) ? "the" : "a");
	return move(change, ROLE_WRITER);
}

/* --- giving up the role --- */

static bool stand_by(struct role_change *change)
{
	const struct context *context = change->context;
	const struct top *top = &change->devices->top;

	if (header_is_standby(context) || !context_participates(context))
		return false;
	if (top_is_absent(top)) {
		change->slot_version = slot_record_standby(context->slot, true);
		return true;
	}
	if (!top_is_open(top))
		return false;
	/*
	 * A promotion that timed out cannot be undone, because NAME is open, so let it succeed. That is safe:
	 * before NAME was created, this node claimed the writer's role and found no rival, and its slot
	 * header has shown the claim ever since.
	 */
	if (change->command != 0 && change->wanted == ROLE_WRITER) {
		change->is_undoing = false;
		change->begun_ns = context->host->now_ns;
		return move(change, ROLE_WRITER);
	}
	change->previous = ROLE_WRITER;
	return fail(change, -EBUSY, device_is_open_text(context));
}

bool role_advance(struct role_change *change)
{
	const struct context *context = change->context;

	change->is_demoted &= !has_one_writer(context);
	if (context->role == ROLE_WRITER) {
		/*
		 * Become a standby, which does not get the device NAME, if the shared mode has ended, or is
		 * about to end, before this activation has created its devices.
		 */
		if (context_is_active(context) && context->devices.now == DEVICES_NONE &&
		    devices_applying(change->devices) == NULL && needs_check(context)) {
			change->previous = ROLE_STANDBY;
			return move(change, ROLE_STANDBY);
		}
	} else if (context->role == ROLE_STANDBY && stand_by(change)) {
		return true;
	} else if (wants_role(change)) {
		if (take_role(change))
			return true;
	} else if (context->role == ROLE_CLAIMING) {
		return move(change, ROLE_STANDBY);
	} else {
		change->headers_ticket = 0;
	}
	if (change->command == 0)
		return false;
	return change->wanted == ROLE_WRITER ? await_promotion(change) : await_demotion(change);
}
