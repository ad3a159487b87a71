/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/node/confirmation.h"

#include <errno.h>

#include "daemon/core/managed/metadata/liveness.h"
#include "daemon/core/managed/node/internal.h"
#include "daemon/core/managed/node/probes.h"

static void conclude(struct host *host, node_id_t node, uint64_t token, enum liveness_result result)
{
	struct effect_list *effects = &host->effects;
	bool is_awaited = host_suspects_node(host, node) || probes_is_pending(host, node);

	if (result == LIVENESS_WRITING) {
		effect_answer(effects, &token, -ETXTBSY,
			      effect_text(effects,
					  "a host still writes to the disks as node %u: power it off first. "
					  "--force overrides this check, and can lose data",
					  node));
	} else if (!host->quorate) {
		effect_answer(effects, &token, -EAGAIN, "without quorum no node can be declared dead");
	} else if (host_confirm_dead(host, node, result == LIVENESS_UNREADABLE) ||
		   probes_is_pending(host, node)) {
		probes_confirm(host, node);
		effect_answer_result(
		    effects, &token, 0,
		    result == LIVENESS_UNREADABLE
			? "warning: no disk could be read to check that the node has stopped writing"
			: "",
		    result_of_success(is_awaited));
	} else if (replica_is_member(&host->replica, node)) {
		effect_answer(effects, &token, -EBUSY,
			      effect_text(effects,
					  "node %u is alive, and a member of the group: power it off first",
					  node));
	} else {
		effect_answer(effects, &token, -ENOENT,
			      effect_text(effects,
					  "node %u uses no mirror that this node knows: nothing to confirm",
					  node));
	}
}

void confirmation_begin(struct core *core, const struct event *event)
{
	struct host *host = &core->host;
	node_id_t node = event->command.node;
	struct confirmation *pending;

	if (event->command.type == CONTROL_CONFIRM_DEAD_FORCED || !host->quorate || node == NODE_NONE ||
	    node > SLOTS_MAX) {
		conclude(host, node, event->token, LIVENESS_UNDECIDED);
		return;
	}
	pending = &host->confirmations[node - 1];
	if (node_set_has(host->confirming, node))
		effect_answer(&host->effects, &pending->token, -ECANCELED,
			      "this command was superseded by another `confirm-dead`");
	else
		pending->since_ns = host->now_ns;
	pending->token = event->token;
	host->confirming |= node_bit(node);
}

void confirmation_cancel(struct core *core, uint64_t token)
{
	struct host *host = &core->host;

	NODE_FOREACH (node, host->confirming)
		node_set_put(&host->confirming, node, host->confirmations[node - 1].token != token);
}

/*
 * For `confirm-dead`, each mirror checks whether the heartbeats of `node` have stopped. This function
 * combines the results. If any mirror sees the node writing, that is the result. Otherwise the result is
 * undecided while any check is unfinished. The result is LIVENESS_UNREADABLE only if none of the checking
 * mirrors could read a disk.
 */
static enum liveness_result worst_result(const struct core *core, node_id_t node)
{
	const struct mirror *mirror;
	unsigned found[LIVENESS_WRITING + 1] = {0};

	MIRROR_FOREACH (mirror, &core->mirrors)
		if (node_set_has(liveness_being_confirmed(mirror_context(mirror)), node))
			found[liveness_of_confirmed(mirror_context(mirror), node)]++;
	if (found[LIVENESS_WRITING] > 0)
		return LIVENESS_WRITING;
	if (found[LIVENESS_UNDECIDED] > 0)
		return LIVENESS_UNDECIDED;
	return found[LIVENESS_UNREADABLE] > 0 && found[LIVENESS_SILENT] == 0 ? LIVENESS_UNREADABLE
									     : LIVENESS_SILENT;
}

/*
 * Returns a mirror that cannot read the heartbeats of `node`, if that node has written to the disks after it
 * was reported dead; otherwise NULL. Such a node may still be writing until every mirror has seen its
 * heartbeats stop.
 */
static const struct context *find_unread_mirror(const struct core *core, node_id_t node)
{
	const struct mirror *mirror;

	MIRROR_FOREACH (mirror, &core->mirrors) {
		const struct context *context = mirror_context(mirror);

		if (node_set_has(liveness_being_confirmed(context), node) &&
		    liveness_of_confirmed(context, node) == LIVENESS_UNREADABLE &&
		    host_watch_state(&core->host, node, peers_header(context->peers, node)->boot) ==
			WATCH_REFUTED)
			return context;
	}
	return NULL;
}

static void refuse_unread(struct host *host, node_id_t node, uint64_t token, const char *name)
{
	effect_answer(
	    &host->effects, &token, -ETXTBSY,
	    effect_text(&host->effects,
			"node %u has written since it was reported dead, and no disk of %s can be read "
			"to check that it has stopped: restore the paths first. "
			"--force overrides this check, and can lose data",
			node, name));
}

bool confirmation_advance(struct core *core)
{
	struct host *host = &core->host;
	node_set_t before = host->confirming;

	NODE_FOREACH (node, before) {
		enum liveness_result result = worst_result(core, node);
		const struct context *unread = result == LIVENESS_WRITING ? NULL
									  : find_unread_mirror(core, node);

		if (result == LIVENESS_UNDECIDED && unread == NULL)
			continue;
		host->confirming &= ~node_bit(node);
		if (unread != NULL)
			refuse_unread(host, node, host->confirmations[node - 1].token, unread->name);
		else
			conclude(host, node, host->confirmations[node - 1].token, result);
	}
	return host->confirming != before;
}
