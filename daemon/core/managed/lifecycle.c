/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/lifecycle.h"

#include <stdio.h>
#include <syslog.h>

#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/nodes.h"

/* The names appear in the status. */
static const struct machine_state PHASES[] = {
    [PHASE_FINDING] = {"looking for its disks", TO(PHASE_LOADING) | TO(PHASE_LEAVING) | TO(PHASE_ENDED)},
    [PHASE_LOADING] = {"reading this node's bitmaps", TO(PHASE_FINDING) | TO(PHASE_HOLDING) |
							  TO(PHASE_SETTLING) | TO(PHASE_SURVEYING) |
							  TO(PHASE_LEAVING) | TO(PHASE_ENDED)},
    [PHASE_SETTLING] = {"recording the regions to resync",
			TO(PHASE_ENTERING) | TO(PHASE_REMOVING) | TO(PHASE_LEAVING)},
    [PHASE_ENTERING] = {"announcing the activation to the other nodes",
			TO(PHASE_SETTLING) | TO(PHASE_SURVEYING) | TO(PHASE_REMOVING)},
    [PHASE_SURVEYING] = {"reading the other nodes' bitmaps",
			 TO(PHASE_ACTIVE) | TO(PHASE_ENTERING) | TO(PHASE_SETTLING) | TO(PHASE_REMOVING)},
    [PHASE_ACTIVE] = {"active", TO(PHASE_HOLDING) | TO(PHASE_REMOVING)},
    [PHASE_HOLDING] = {"suspending I/O to reactivate the mirror", TO(PHASE_SETTLING) | TO(PHASE_REMOVING)},
    [PHASE_REMOVING] = {"removing its devices", TO(PHASE_DROPPING) | TO(PHASE_ACTIVE) | TO(PHASE_HOLDING)},
    [PHASE_DROPPING] = {"clearing its write-intent bitmap", TO(PHASE_LEAVING)},
    [PHASE_LEAVING] = {"announcing the deactivation to the other nodes",
		       TO(PHASE_STOPPING) | TO(PHASE_DROPPING)},
    [PHASE_STOPPING] = {"writing its last heartbeats", TO(PHASE_ENDED)},
    [PHASE_ENDED] = {"inactive", 0},
};

void lifecycle_init(struct mirror *mirror)
{
	mirror->context.phase = (struct machine){.states = PHASES, .now = PHASE_FINDING};
}

bool lifecycle_move(struct mirror *mirror, enum phase next)
{
	machine_move(&mirror->context.phase, next);
	mirror->context.participates &= next == PHASE_ACTIVE || next == PHASE_REMOVING ||
					next == PHASE_DROPPING;
	mirror->lifecycle.wait = CONDITION(CONDITION_NONE);
	log_mirror(&mirror->context, LOG_DEBUG, "%s", machine_name(&mirror->context.phase));
	return true;
}

bool lifecycle_wait(struct mirror *mirror, struct condition wait)
{
	if (mirror->lifecycle.wait.code != wait.code)
		mirror->lifecycle.wait_ns = mirror->context.host->now_ns;
	mirror->lifecycle.wait = wait;
	return false;
}

bool lifecycle_wait_refused(struct mirror *mirror, const char *refusal)
{
	(void)snprintf(mirror->lifecycle.refusal, sizeof(mirror->lifecycle.refusal), "%s", refusal);
	return lifecycle_wait(mirror, CONDITION(WAIT_REFUSED, .detail = mirror->lifecycle.refusal));
}

bool lifecycle_is_blocked(const struct mirror *mirror)
{
	return condition_state(mirror->lifecycle.wait.code) == MIRROR_FAILED;
}

void lifecycle_answer(struct mirror *mirror, int error, const char *text)
{
	effect_answer(&mirror->context.host->effects, &mirror->lifecycle.command, error, text);
}

void lifecycle_begin_removal(struct mirror *mirror)
{
	devices_prepare_removal(&mirror->devices);
	(void)lifecycle_move(mirror, PHASE_REMOVING);
}

void lifecycle_end(struct mirror *mirror)
{
	visibility_end(&mirror->visibility);
	heartbeat_remember(&mirror->context, false);
	(void)lifecycle_move(mirror, PHASE_ENDED);
}

bool lifecycle_group_is_complete(const struct context *context)
{
	NODE_FOREACH (node, nodes_using(context) & nodes_others(context))
		if (context_report(context, node)->record.stamp == 0)
			return false;
	return replica_is_complete(&context->host->replica);
}
