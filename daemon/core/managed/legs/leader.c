/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/leader.h"

#include <syslog.h>

#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/degraded.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/superblock.h"

/* A change that can wait is aborted unless all nodes acknowledge it within this time. */
#define ABORT_NS (10 * CORE_NS_PER_S)

/* A leg that fails sooner than this after its last change is flapping. */
#define STABLE_S 3600

enum leader_state {
	LEADER_FOLLOWER,
	LEADER_IDLE,
	LEADER_COLLECTING,
	/* A superblock is being written. */
	LEADER_UPDATING,
	LEADER_PROPOSING,
	LEADER_COMMITTING,
	LEADER_ABORTING,
};

/* After each write, which may have failed or lost against another, the current superblock decides. */
#define TO_CURRENT (TO(LEADER_FOLLOWER) | TO(LEADER_IDLE) | TO(LEADER_COLLECTING))

static const struct machine_state STATES[] = {
    [LEADER_FOLLOWER] = {"follower", TO_CURRENT},
    [LEADER_IDLE] = {"idle", TO_CURRENT | TO(LEADER_UPDATING) | TO(LEADER_PROPOSING)},
    [LEADER_COLLECTING] = {"collecting",
			   TO_CURRENT | TO(LEADER_PROPOSING) | TO(LEADER_COMMITTING) | TO(LEADER_ABORTING)},
    [LEADER_UPDATING] = {"updating", TO_CURRENT},
    [LEADER_PROPOSING] = {"proposing", TO_CURRENT},
    [LEADER_COMMITTING] = {"committing", TO_CURRENT},
    [LEADER_ABORTING] = {"aborting", TO_CURRENT},
};

void leg_leader_init(struct leader *leader, const struct context *context, const struct follow *follow,
		     struct grow *grow, struct rebuild_check *check, const struct survivor *survivor)
{
	*leader = (struct leader){.context = context,
				  .follow = follow,
				  .grow = grow,
				  .check = check,
				  .survivor = survivor,
				  .state.states = STATES};
}

/* Other nodes no longer wait for this one, unless they use a disk that has refused the release (hazard M14). */
static bool has_released_slot(const struct context *context)
{
	return context_phase(context) >= PHASE_LEAVING && disks_all_work(context);
}

bool leg_leader_is_eligible(const struct context *context)
{
	return context->host->now_ns >= superblock_blocked_until_ns(context) && !has_released_slot(context) &&
	       !context_superblock_is_old(context) && degraded_may_lead(context) &&
	       (disks_can_serve(context) || degraded_is_allowed(context) ||
		!nodes_others_are_present(context));
}

static void move(struct leader *leader, enum leader_state next)
{
	context_move(leader->context, &leader->state, "leg change leader", next);
}

/* --- writing superblocks --- */

static bool write_superblock(struct leader *leader, enum leader_state state, const struct superblock *next)
{
	move(leader, state);
	superblock_write(leader->context, next);
	return true;
}

static bool propose(struct leader *leader, const struct leg_change *change)
{
	struct superblock next = leader->context->superblock;

	log_mirror(leader->context, LOG_DEBUG, "proposing a leg change: leg %u %s", change->leg,
		   leg_change_name(change->state));
	next.proposal = *change;
	if (change->state == LEG_OUT)
		next.upkeep.failed_by_error = rules_failure_cause(leader->context, change->leg) ==
					      CAUSE_ERROR;
	return write_superblock(leader, LEADER_PROPOSING, &next);
}

static void update_upkeep(const struct context *context, struct upkeep *upkeep)
{
	const struct leg_change *proposal = &context->superblock.proposal;

	if (proposal->state != LEG_OUT || rules_failure_cause(context, proposal->leg) == CAUSE_ADMINISTRATOR)
		upkeep->failed_by_error = false;
	if (proposal->state == LEG_OUT &&
	    context->host->wall_s >= context->superblock.legs[proposal->leg].since_s + STABLE_S)
		upkeep->recent_failures = 0;
	if (upkeep->failed_by_error && upkeep->recent_failures < UINT8_MAX)
		upkeep->recent_failures++;
	if (rules_is_new_disk(context, proposal)) {
		upkeep->recent_failures = 0;
		upkeep->verify.mismatched_regions = 0;
	}
}

static bool commit(struct leader *leader)
{
	const struct context *context = leader->context;
	const struct leg_change *proposal = &context->superblock.proposal;
	struct superblock next = context->superblock;

	next.legs[proposal->leg].state = proposal->state;
	next.legs[proposal->leg].disk = proposal->disk;
	next.legs[proposal->leg].since_s = context->host->wall_s;
	if (next.legs[next.source].state != LEG_GOOD)
		next.source = 1 - next.source;
	next.proposal.wanted = false;
	update_upkeep(context, &next.upkeep);
	rebuild_check_reset(leader->check);
	return write_superblock(leader, LEADER_COMMITTING, &next);
}

/*
 * Another leader may have committed the same proposal just now, and a rebuild may already be clearing resync bits for the new
 * disk. The abort brings back the old disk, which then lacks those regions.
 */
static bool old_disk_is_covered(const struct context *context)
{
	if (!rules_is_new_disk(context, &context->superblock.proposal))
		return true;
	area_add_all_dirt(context->area, context_regions(context));
	return area_is_durable(context->area, context->area->dirt_version);
}

static bool abort_proposal(struct leader *leader, node_id_t missing)
{
	struct superblock next = leader->context->superblock;

	if (!old_disk_is_covered(leader->context))
		return false;
	if (missing != NODE_NONE)
		log_mirror(leader->context, LOG_DEBUG,
			   "node %u has not yet acknowledged the leg change: leg %u %s", missing,
			   next.proposal.leg, leg_change_name(next.proposal.state));
	if (next.proposal.state == LEG_OUT)
		next.upkeep.failed_by_error = false;
	next.proposal.wanted = false;
	return write_superblock(leader, LEADER_ABORTING, &next);
}

/* --- deciding --- */

/* A failure takes precedence. */
static const struct leg_change *next_request(const struct leader *leader, bool only_failures)
{
	const struct context *context = leader->context;
	const struct leg_change *found = NULL;

	if (rules_failure_request(context, 0) != NULL || rules_failure_request(context, 1) != NULL)
		return survivor_choose_failure(leader->survivor);
	for (node_id_t node = 1; node <= AREAS_MAX && !only_failures; node++)
		if (rules_request_of(context, node) != NULL)
			found = rules_request_of(context, node);
	return found;
}

/* The surviving leg may already have the commit, so only `activate --degraded` can give it up. */
static const struct leg_change *opposite_failure(const struct context *context)
{
	unsigned survivor = 1 - context->superblock.proposal.leg;

	return degraded_is_allowed(context) && context_phase(context) == PHASE_ENTERING &&
		       !disks_works(context, survivor) && !nodes_others_are_running(context)
		   ? rules_failure_request(context, survivor)
		   : NULL;
}

/* The source may get writes that the other leg lacks (hazard K2). If that lasts, the other leg needs a full resync instead. */
static bool wait_for_reconnect(struct leader *leader)
{
	const struct context *context = leader->context;

	if (!context_is_due(context, change_proposal_ns(context) + ABORT_NS))
		return false;
	area_add_all_dirt(context->area, context_regions(context));
	return abort_proposal(leader, NODE_NONE);
}

/* A failure replaces any other proposal, and does not time out. */
static bool collect(struct leader *leader)
{
	const struct context *context = leader->context;
	bool is_failure = context->superblock.proposal.state == LEG_OUT;
	const struct leg_change *urgent = is_failure ? opposite_failure(context) : next_request(leader, true);
	node_id_t missing;

	if (urgent != NULL)
		return propose(leader, urgent);
	if (!follow_has_read_headers(leader->follow))
		return false;
	if (is_failure && context->superblock.proposal.leg == context->superblock.source &&
	    peers_reconnect_open(context->peers))
		return wait_for_reconnect(leader);
	missing = rules_missing_node(context);
	if (missing == NODE_NONE)
		return commit(leader);
	if (is_failure)
		return false;
	if (nodes_is_finished(context, missing))
		return abort_proposal(leader, missing);
	if (context->host->now_ns < change_proposal_ns(context) + ABORT_NS)
		return false;
	if (context->superblock.proposal.state == LEG_GOOD)
		rebuild_check_back_off(leader->check);
	return abort_proposal(leader, missing);
}

static bool check_rebuild(struct leader *leader, unsigned leg)
{
	const struct leg_change in_sync = {.wanted = true,
					   .leg = leg,
					   .state = LEG_GOOD,
					   .disk = leader->context->superblock.legs[leg].disk};
	enum rebuild_result result = rebuild_check_advance(leader->check, &in_sync);

	return result == REBUILD_COMPLETE ? propose(leader, &in_sync) : result == REBUILD_STEPPED;
}

/*
 * Each new leader rewrites the superblock, because the previous one may have died before it was on both disks. A failed disk may
 * also have been used alone, and the one that was used last must have the higher generation (hazard M14).
 */
static bool superblock_is_inherited(const struct context *context)
{
	return !superblock_is_own(context) && context_is_active(context);
}

static bool prepare_upkeep(const struct context *context, struct superblock *next)
{
	const struct record_upkeep *request = rules_upkeep_request(context);

	if (request == NULL || change_failure_is_pending(context))
		return false;
	next->upkeep.settings = request->settings;
	next->upkeep.verify = request->verify;
	return true;
}

static bool start_work(struct leader *leader)
{
	const struct context *context = leader->context;
	struct superblock next = context->superblock;
	const struct leg_change *request;

	/* A disk that does not work is failed first. */
	if (disks_all_work(context) &&
	    (superblock_is_inherited(context) || grow_prepare_superblock(leader->grow, &next) ||
	     prepare_upkeep(context, &next)))
		return write_superblock(leader, LEADER_UPDATING, &next);
	/* Writes wait during a proposal. With an unreachable node that may take long, and only a failure is worth it. */
	request = next_request(leader, nodes_unreachable(context, 1) != NODE_NONE);
	if (request != NULL)
		return propose(leader, request);
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (context->superblock.legs[leg].state == LEG_BUILDING)
			return check_rebuild(leader, leg);
	return false;
}

/* The group may still take this node for its leader. */
static bool has_stopped(const struct context *context)
{
	return context_phase(context) == PHASE_SETTLING && !degraded_is_allowed(context);
}

static bool is_leader(const struct context *context)
{
	return !has_stopped(context) && context->host->quorate &&
	       replica_is_complete(&context->host->replica) && leg_leader_is_eligible(context) &&
	       nodes_leader(context) == context->node;
}

bool leg_leader_advance(struct leader *leader)
{
	const struct context *context = leader->context;

	/* The stop cannot be reported while that superblock may still appear. */
	if (superblock_is_writing(context))
		return has_stopped(context) && superblock_cancel(context);
	if (!is_leader(context)) {
		move(leader, LEADER_FOLLOWER);
		return false;
	}
	move(leader, context->superblock.proposal.wanted ? LEADER_COLLECTING : LEADER_IDLE);
	return leader->state.now == LEADER_COLLECTING ? collect(leader) : start_work(leader);
}
