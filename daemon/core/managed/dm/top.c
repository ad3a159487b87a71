/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/dm/top.h"

#include <errno.h>
#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/backoff.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/timers.h"

/*
 * After a failed reload of /dev/mapper/NAME, the pause is this many times the timeout of that reload. All I/O
 * waits while NAME is being suspended, so attempts must not follow each other closely (hazard S4).
 */
#define RESTACK_PAUSE_FACTOR 4

void top_init(struct top *top, const struct context *context, const struct table_plan *applied,
	      bool may_exist)
{
	*top = (struct top){.context = context,
			    .applied = applied,
			    .restack_s = 1,
			    .presence = may_exist ? TOP_UNKNOWN : TOP_ABSENT};
}

/*
 * Returns whether NAME will exist after the table change `plan`, or TOP_UNKNOWN if that leaves NAME as it is.
 */
static enum top_presence goal_of(const struct table_plan *plan)
{
	if (plan->stop || plan->suspended)
		return TOP_UNKNOWN;
	if (plan->remove || (plan->standby && plan->restack_s > 0))
		return TOP_ABSENT;
	return plan->standby ? TOP_UNKNOWN : TOP_PRESENT;
}

void top_plan_begins(struct top *top, const struct table_plan *plan)
{
	INVARIANT(IMPLIES(goal_of(plan) == TOP_PRESENT, !slot_header(top->context->slot)->is_standby));
	if (goal_of(plan) != TOP_UNKNOWN && goal_of(plan) != top->presence)
		top->presence = TOP_UNKNOWN;
}

void top_plan_succeeded(struct top *top, const struct table_plan *plan)
{
	if (goal_of(plan) != TOP_UNKNOWN)
		top->presence = goal_of(plan);
}

void top_removal_refused(struct top *top)
{
	top->presence = TOP_PRESENT;
}

bool top_is_absent(const struct top *top)
{
	return top->presence == TOP_ABSENT;
}

bool top_is_ready(const struct top *top)
{
	return top->presence == TOP_PRESENT && !top->stacked.standby;
}

bool top_is_expected(const struct top *top)
{
	return top->context->role == ROLE_WRITER && !top->stacked.standby;
}

bool top_is_open(const struct top *top)
{
	return top->is_open;
}

void top_hurry(struct top *top)
{
	top->restack_ns = 0;
	top->is_open = false;
}

void top_adopt_legs(struct top *top)
{
	top->stacked = *top->applied;
}

void top_invalidate(struct top *top)
{
	top->undrained = true;
	top->restack_ns = 0;
}

bool top_is_stale(const struct top *top)
{
	if (top->context->devices.now != DEVICES_LIVE)
		return false;
	if (top->context->role != ROLE_WRITER)
		return !top_is_absent(top);
	return !top_is_ready(top) || top->undrained || !plans_have_same_legs(top->applied, &top->stacked) ||
	       top->stacked.shortcut != plan_has_shortcut(top->context);
}

/*
 * NAME may drop the flushes that a new disk needs until NAME is reloaded, because only a reload updates its
 * write cache flag (hazard S6). So this node reloads NAME before it votes that a rebuilt leg is in sync. The
 * reload must also precede the suspend of legs for that vote, because NAME cannot be reloaded over a
 * suspended leg.
 */
bool top_delays_proposal(const struct top *top)
{
	const struct leg_change *proposal = &top->context->superblock.proposal;

	return proposal->wanted && proposal->state == LEG_GOOD && !proposal->moves_source &&
	       top_is_stale(top);
}

/*
 * A reload of NAME suspends that device, which waits for all writes. So no reload begins while a leg is
 * suspended, or the heartbeat check has rejected a leg's disk. Nor does one begin while a ballot proposes to
 * fail a leg, which is more urgent.
 */
bool top_may_restack(const struct top *top, const struct table_plan *next)
{
	const struct context *context = top->context;
	/*
	 * Retry a failed reload of NAME sooner if a leg change awaits it, because the other nodes' writes
	 * then wait too.
	 */
	uint64_t due_ns = top_delays_proposal(top) ? top->urgent_restack_ns : top->restack_ns;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (top->applied->legs[leg].suspended || disks_is_rejected(context, leg))
			return false;
	return context_is_active(context) && !next->replace &&
	       !(context->superblock.proposal.wanted && context->superblock.proposal.state == LEG_OUT) &&
	       context_is_due(context, due_ns);
}

struct table_plan top_restack_begin(struct top *top)
{
	struct table_plan plan = *top->applied;

	INVARIANT(context_is_active(top->context) && top->context->devices.now == DEVICES_LIVE);
	INVARIANT(!(top->context->superblock.proposal.wanted &&
		    top->context->superblock.proposal.state == LEG_OUT));
	INVARIANT(top->context->superblock.proposal.wanted || top->context->host->now_ns >= top->restack_ns);
	plan.replace = plan.fail_held = false;
	plan.restack_s = top->restack_s;
	plan.shortcut = plan_has_shortcut(top->context);
	plan.standby = top->context->role != ROLE_WRITER;
	top->restack_begun_ns = top->context->host->now_ns;
	return plan;
}

/*
 * After an error, NAME continues with its old table and the devices below are unchanged, so the reload of
 * NAME is simply retried later.
 */
void top_restack_ended(struct top *top, const struct table_plan *plan, int error, const char *text)
{
	if (error == 0) {
		top_plan_succeeded(top, plan);
		top->undrained = plan_rebuilds_a_leg(plan) && !plans_have_same_legs(plan, &top->stacked);
		top->stacked = *plan;
		top->drained_ns = top->restack_begun_ns;
		top->restack_s = 1;
		return;
	}
	top->is_open = plan->standby && error == -EBUSY;
	if (top->is_open)
		top_removal_refused(top);
	else
		log_mirror(top->context, LOG_NOTICE, "%s", text);
	top->urgent_restack_ns = top->context->host->now_ns + RETRY_LATER_NS;
	top->restack_ns = top->context->host->now_ns + RESTACK_PAUSE_FACTOR * CORE_NS_PER_S * top->restack_s;
	top->restack_s = (unsigned)backoff_double(top->restack_s, 1, RESTACK_MAX_S);
}

uint64_t top_drained_ns(const struct top *top)
{
	return top->drained_ns;
}
