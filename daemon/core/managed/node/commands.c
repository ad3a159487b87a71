/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/node/commands.h"

#include <errno.h>
#include <stdio.h>

#include "daemon/core/managed/discovery/degraded.h"
#include "daemon/core/managed/node/internal.h"
#include "daemon/core/managed/legs/reservation.h"
#include "daemon/core/managed/node/records.h"
#include "daemon/core/managed/node/confirmation.h"
#include "daemon/core/managed/node/refusals.h"
#include "protocol/local/control.h"

static void answer(struct core *core, uint64_t token, int error, const char *text)
{
	effect_answer(&core->host.effects, &token, error, text);
}

static void pass_to_mirror(struct core *core, struct mirror *mirror, const struct control_request *command,
			   uint64_t token)
{
	const char *refusal = mirror_handle_command(mirror, command, token);

	if (refusal != NULL)
		answer(core, token, -EBUSY, refusal);
}

static void activate(struct core *core, const struct control_request *command, uint64_t token)
{
	struct mirror *mirror = mirror_by_name(&core->mirrors, command->name);

	if (mirror != NULL && context_is_active(mirror_context(mirror)) &&
	    context_devices_exist(mirror_context(mirror)) &&
	    !devices_need_restoring(mirror_devices(mirror)) &&
	    !(command->degraded &&
	      (mirror_is_isolated(mirror) || degraded_is_needed(mirror_context(mirror))))) {
		effect_answer_result(&core->host.effects, &token, 0, "", RESULT(RESULT_UNCHANGED));
		return;
	}
	if (core->host.config.node > SLOTS_MAX) {
		const char *why =
		    effect_text(&core->host.effects,
				"this node has the ID %u, which corosync may have derived from its IP "
				"address, but managed mirrors allow %d at most. Next: give each node a "
				"nodeid from 1 to 16 in corosync.conf, then restart corosync and mirrorlogd",
				core->host.config.node, SLOTS_MAX);

		refusals_note_failure(&core->host, &(struct uuid){0}, command->name, why);
		answer(core, token, -EINVAL, why);
		return;
	}
	/*
	 * Refuse `activate --degraded` instead of letting it wait for quorum. By the time quorum returns, the
	 * lost disk may be back and the other one gone, so the command would give up the wrong disk.
	 */
	if (command->degraded && !core->host.quorate) {
		answer(core, token, -EAGAIN,
		       "a degraded activation requires quorum. Next: mirrorlogctl status, and try again when "
		       "there is quorum");
		return;
	}
	if (mirror != NULL)
		pass_to_mirror(core, mirror, command, token);
	else
		mirror_activate(&core->mirrors, &core->host, ++core->mirror_number, command, token);
}

static void set_resync_limits(struct core *core, const struct event *event)
{
	struct record_copying *copying = &core->host.copying;
	const struct record_copying before = *copying;
	uint64_t token = event->token;

	copying->stamp = copying->stamp >= event->wall_s ? copying->stamp + 1 : event->wall_s;
	if (event->command.type == CONTROL_COPY_RATE)
		copying->rate_bytes = event->command.rate_bytes;
	else
		copying->paused = event->command.type == CONTROL_COPY_PAUSE;
	if (core->host.quorate)
		effect_answer_result(&core->host.effects, &token, 0, "",
				     result_of_success(copying->paused != before.paused ||
						       copying->rate_bytes != before.rate_bytes));
	else
		answer(core, token, 0,
		       "warning: this node has no quorum, so the others may not get the "
		       "setting. Next: repeat the command on a node with quorum");
}

/*
 * Requests the cluster-wide lock that mirrorlogctl needs before it writes a mirror's metadata to a disk. If
 * this node cannot request the lock, for example because it does not have the mirror, the command succeeds
 * without it, unless another node is known to want it.
 *
 * That is safe even if this node has not yet heard of another node's request. The mirrorlogctl that sent this
 * command holds a local file lock until it exits, and the other node may use the cluster-wide lock only once
 * that file lock is free (LEG-CHANGES 4).
 */
static void reserve_if_possible(struct core *core, const struct event *event)
{
	struct mirror *mirror = mirror_by_name(&core->mirrors, event->command.name);
	node_id_t node = NODE_NONE;
	struct uuid id;

	if (mirror != NULL && mirror_handle_command(mirror, &event->command, event->token) == NULL)
		return;
	if (uuid_from_text(event->command.name, &id))
		node = replica_reserving_node(&core->host.replica, &id);
	if (node == NODE_NONE)
		answer(core, event->token, 0, "");
	else
		answer(core, event->token, -EBUSY,
		       effect_text(&core->host.effects, RESERVATION_HELD_TEXT, node));
}

/*
 * Answers whether any node in the CPG group uses the mirror. Each node broadcasts that it uses a mirror, from
 * before its last check of the disks during activation until its last write has ended. After a membership
 * change, it has to repeat that in its checkpoint. So a node whose checkpoint is incomplete counts as a user.
 */
static void check_unused(struct core *core, const struct event *event)
{
	const struct replica *replica = &core->host.replica;
	uint64_t token = event->token;
	node_id_t node = NODE_NONE;
	struct uuid id;

	if (uuid_from_text(event->command.name, &id))
		node = replica_using_node(replica, &id);
	if (node == NODE_NONE)
		node = node_set_first(replica_incomplete(replica));
	if (node == NODE_NONE)
		answer(core, token, 0, "");
	else
		effect_answer_result(&core->host.effects, &token, -EBUSY,
				     effect_text(&core->host.effects, "in use on node %u", node),
				     RESULT(RESULT_IN_USE, .node = node));
}

/*
 * Records on this node's local disk that the mirror ceases to exist, through `destroy`, or through `release`,
 * which turns a leg into a plain disk. Nothing is recorded if a node in the CPG group uses the mirror,
 * because an interrupted `release` has then left the mirror in service.
 */
static void note_end(struct core *core, const struct event *event)
{
	struct uuid id;

	if (!uuid_from_text(event->command.name, &id)) {
		answer(core, event->token, -EINVAL, "the mirror must be given by its UUID");
		return;
	}
	refusals_forget(&core->host, &id, event->command.name);
	if (replica_using_node(&core->host.replica, &id) != NODE_NONE || records_end(&core->host, &id))
		answer(core, event->token, 0, "");
	else
		answer(core, event->token, -EAGAIN, "the daemon has not stored its record");
}

static void note_name(struct core *core, const struct event *event)
{
	struct uuid id;

	if (!uuid_from_text(event->command.uuid, &id)) {
		answer(core, event->token, -EINVAL, "the mirror must be given by its UUID");
		return;
	}
	records_change(&core->host, records_open(&core->host, &id))
	    ->name = node_record_given_name(event->command.name);
	answer(core, event->token, 0, "");
}

void commands_handle(struct core *core, const struct event *event)
{
	const struct control_request *command = &event->command;
	struct mirror *mirror;
	char text[128];

	switch (command->type) {
	case CONTROL_ACTIVATE: activate(core, command, event->token); return;
	case CONTROL_COPY_PAUSE:
	case CONTROL_COPY_RESUME:
	case CONTROL_COPY_RATE: set_resync_limits(core, event); return;
	case CONTROL_CONFIRM_DEAD:
	case CONTROL_CONFIRM_DEAD_FORCED: confirmation_begin(core, event); return;
	case CONTROL_RESERVE_IF_POSSIBLE: reserve_if_possible(core, event); return;
	case CONTROL_ENDED: note_end(core, event); return;
	case CONTROL_NAMED: note_name(core, event); return;
	case CONTROL_CHECK_FREE: inquiry_begin(&core->inquiry, event); return;
	case CONTROL_CHECK_UNUSED: check_unused(core, event); return;
	default: break;
	}
	mirror = mirror_by_name(&core->mirrors, command->name);
	if (mirror == NULL) {
		(void)snprintf(text, sizeof(text), "no mirror %s is active on this node", command->name);
		answer(core, event->token, -ENOENT, text);
		return;
	}
	pass_to_mirror(core, mirror, command, event->token);
}

void commands_handle_end(struct core *core, uint64_t token)
{
	struct mirror *mirror;

	confirmation_cancel(core, token);
	MIRROR_FOREACH (mirror, &core->mirrors)
		mirror_handle_command_end(mirror, token);
}
