/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/change.h"

#include <errno.h>

#include "common/invariant.h"
#include "daemon/core/managed/metadata/nodes.h"

const struct leg_change *change_request(const struct context *context)
{
	return &context->change->request;
}

void change_set(const struct context *context, const struct leg_change *request)
{
	INVARIANT(request->wanted && superblock_kept(&context->superblock, request) != 0);
	INVARIANT(!context->change->request.wanted);
	context->change->request = *request;
}

void change_set_command(const struct context *context, uint64_t command)
{
	INVARIANT(context->change->command == 0);
	INVARIANT(context_is_active(context) && context->host->quorate &&
		  leg_change_legs(&context->superblock.proposal) == 0);
	context->change->command = command;
}

bool change_has_command(const struct context *context)
{
	return context->change->command != 0;
}

static bool has_happened(const struct superblock *superblock, const struct leg_change *request)
{
	enum leg_state state = superblock->legs[request->leg].state;

	if (request->removes)
		return !superblock_has_disk(superblock, &request->disk);
	/*
	 * A leg in sync also satisfies a request to rebuild it, because the rebuild of a small mirror can end
	 * before this node reads the superblock.
	 */
	return uuid_equal(&superblock->legs[request->leg].disk, &request->disk) &&
	       (state == request->state || (state == LEG_GOOD && request->state == LEG_BUILDING));
}

static void withdraw(const struct context *context, const char *why, enum result_code code)
{
	struct change *change = context->change;
	bool done = has_happened(&context->superblock, &change->request);

	change->request.wanted = false;
	effect_answer_result(&context->host->effects, &change->command, done ? 0 : -EAGAIN, done ? "" : why,
			     RESULT(done ? RESULT_NONE : code));
}

void change_end(const struct context *context, const char *why)
{
	withdraw(context, why, RESULT_NONE);
}

void change_abandon(const struct context *context, const char *why)
{
	withdraw(context, why, RESULT_UNDECIDED);
}

bool change_request_rebuild(const struct context *context)
{
	const struct superblock *superblock = &context->superblock;
	leg_set_t legs = superblock_in_sync(superblock) & leg_set_except(superblock->source);

	if (legs == 0)
		return true;
	if (!context->change->request.wanted)
		context->change
		    ->request = (struct leg_change){.wanted = true,
						    .leg = leg_set_first(legs),
						    .state = LEG_BUILDING,
						    .disk = superblock->legs[leg_set_first(legs)].disk};
	return false;
}

typedef leg_set_t legs_fn(const struct leg_change *change);

static leg_set_t requested_legs(const struct context *context, node_set_t nodes, legs_fn *legs_of)
{
	leg_set_t legs = 0;

	NODE_FOREACH (node, nodes & nodes_requesting(context))
		legs |= legs_of(&context_report(context, node)->record.request);
	return legs;
}

leg_set_t change_legs_failed_by(const struct context *context, node_set_t nodes)
{
	return requested_legs(context, nodes, leg_change_failing);
}

node_set_t change_nodes_failing(const struct context *context, node_set_t nodes, leg_set_t legs)
{
	nodes &= nodes_requesting(context);
	NODE_FOREACH (node, nodes)
		node_set_put(&nodes, node, (change_legs_failed_by(context, node_bit(node)) & legs) != 0);
	return nodes;
}

static leg_set_t pending_legs(const struct context *context, legs_fn *legs_of)
{
	return legs_of(&context->change->request) | legs_of(&context->superblock.proposal) |
	       requested_legs(context, nodes_in_epoch(context, nodes_requesting(context)), legs_of);
}

bool change_failure_is_pending(const struct context *context)
{
	return pending_legs(context, leg_change_failing) != 0;
}

static leg_set_t failing_but_not_removed(const struct leg_change *change)
{
	return change->wanted && change->removes ? change->others : leg_change_failing(change);
}

leg_set_t change_pending_failures(const struct context *context)
{
	return pending_legs(context, failing_but_not_removed);
}

void change_note_proposal(const struct context *context, bool is_further_round)
{
	context->change->proposal_ns = context->host->now_ns;
	if (!is_further_round)
		context->change->first_round_ns = context->host->now_ns;
}

uint64_t change_first_round_ns(const struct context *context)
{
	return context->change->first_round_ns;
}

uint64_t change_proposal_ns(const struct context *context)
{
	return context->change->proposal_ns;
}

void change_check_invariants(const struct context *context)
{
	const struct change *change = context->change;

	INVARIANT(IMPLIES(change->command != 0, change->request.wanted));
	INVARIANT(change->first_round_ns <= change->proposal_ns &&
		  change->proposal_ns <= context->host->now_ns);
	INVARIANT(IMPLIES(change->request.wanted && change->request.others != 0,
			  change->request.state == LEG_OUT &&
			      !leg_set_has(change->request.others, change->request.leg)));
}
