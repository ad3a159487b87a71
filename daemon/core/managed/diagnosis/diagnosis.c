/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/diagnosis/diagnosis.h"

#include <errno.h>

#include "daemon/core/managed/diagnosis/explain_disks.h"
#include "daemon/core/managed/diagnosis/explain_legs.h"
#include "daemon/core/managed/diagnosis/explain_nodes.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/timers.h"

static bool explain_tables(const struct mirror *mirror, struct status_mirror *status)
{
	const struct devices *devices = mirror_devices(mirror);
	const struct device_damage *obstacle = devices_obstacle(devices);
	int error = devices_error(devices);
	char text[STATUS_TEXT_BYTES] = "";

	if (error == 0)
		return false;
	explain_append(text, "%s", devices_error_text(devices));
	if (obstacle != NULL)
		explain_append(text, ". %s %s", obstacle->device, devices_damage_text(devices));
	return explain(mirror, status,
		       CONDITION(error == -ENOPKG ? CONDITION_MODULE : CONDITION_TABLES, .detail = text));
}

/*
 * Explains a deactivation that waits for other nodes during a leg change. A node finishes the ballot that it
 * leads before it deactivates, and so waits for the same nodes as an active mirror would.
 */
static bool explain_last_ballot(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);

	if (context_phase(context) != PHASE_DROPPING || !context->superblock.proposal.wanted ||
	    disks_lack_data(context) ||
	    !(explain_unreadable_header(mirror, status) || explain_group(mirror, status)))
		return false;
	status->state = condition_state(CONDITION_PHASE);
	return true;
}

/*
 * Reports a hanging disk of a mirror that is not active, for example because its activation has not finished,
 * or this node has stopped its I/O. If the node waits for that disk, the status would otherwise show only the
 * name of the mirror's current phase, and not the cause of the wait.
 */
static bool explain_hang_of_inactive(const struct mirror *mirror, uint64_t now_ns,
				     struct status_mirror *status)
{
	return io_health_hang(mirror_io_health(mirror), now_ns).legs != 0 &&
	       (explain_hung_leg(mirror, status) || explain_hanging_disk(mirror, now_ns, status));
}

/* Reports what keeps this node from changing its role or from deactivating the mirror. */
static bool explain_obstacle(const struct mirror *mirror, struct status_mirror *status)
{
	const struct device_damage *obstacle = devices_obstacle(mirror_devices(mirror));
	struct condition condition = CONDITION(CONDITION_DEVICE_IN_USE);

	if (obstacle == NULL)
		return false;
	if (obstacle->kind == OBSTACLE_FILE)
		condition.code = CONDITION_FILE_IN_PLACE;
	else if (obstacle->kind != OBSTACLE_OPEN)
		condition.code = CONDITION_EXPOSED_STANDBY;
	condition.detail = devices_damage_text(mirror_devices(mirror));
	condition.remedy = obstacle->device;
	return explain(mirror, status, condition);
}

static bool explain_start(const struct mirror *mirror, uint64_t now_ns, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	struct condition condition = CONDITION(CONDITION_PHASE,
					       .detail = PHASES[context_phase(context)].name);

	if (context_is_active(context))
		return false;
	if (mirror_wait(mirror).code != CONDITION_NONE)
		condition = mirror_wait(mirror);
	else if (explain_obstacle(mirror, status) || explain_tables(mirror, status) ||
		 explain_last_ballot(mirror, status))
		return true;
	if (phase_has(context, TRAIT_PAST_REMOVAL) && context_is_in_use(context) && disks_lack_data(context))
		condition.advice = ADVICE_FORCE_DEACTIVATION;
	if (!condition_has_advice(condition) && explain_hang_of_inactive(mirror, now_ns, status))
		return true;
	return explain(mirror, status, condition);
}

/*
 * Reports a device-mapper device of the mirror that another program has changed. The remedy is `mirrorlogctl
 * activate`, which needs the disks, and waits for any leg change. So this function reports nothing while a
 * disk does not work or a leg change is undecided.
 */
static bool explain_damage(const struct mirror *mirror, struct status_mirror *status)
{
	const struct context *context = mirror_context(mirror);
	const struct devices *devices = mirror_devices(mirror);
	const struct device_damage *damage = devices_damage(devices);
	char text[STATUS_TEXT_BYTES] = "";
	struct condition condition = CONDITION(CONDITION_DEVICE_DAMAGE, .detail = text);

	if (damage == NULL || context->superblock.proposal.wanted || !disks_all_work(context) ||
	    (devices_error(devices) != 0 && damage->kind != DAMAGE_DISPLACED))
		return false;
	explain_append(text, "%s %s", damage->device, devices_damage_text(devices));
	if (damage->kind == DAMAGE_DISPLACED)
		condition.advice = ADVICE_FREE_DEVICE_NAME;
	else if (damage->kind == DAMAGE_FILE)
		condition.advice = ADVICE_MOVE_FILE;
	return explain(mirror, status, condition);
}

bool diagnosis_awaits_device(const struct mirror *mirror)
{
	const struct context *context = mirror_context(mirror);

	return !context_devices_exist(context) ||
	       (context->role == ROLE_WRITER && !top_is_expected(&mirror_devices(mirror)->top));
}

static bool explain_creation(const struct mirror *mirror, struct status_mirror *status)
{
	return diagnosis_awaits_device(mirror) &&
	       explain(mirror, status, CONDITION(CONDITION_PHASE, .detail = "creating the devices"));
}

static bool explain_stall(const struct mirror *mirror, struct status_mirror *status)
{
	if (status->oldest_wait_ns < IO_OUTAGE_NS)
		return io_health_stays_suspended(mirror_io_health(mirror)) &&
		       explain(mirror, status, CONDITION(CONDITION_SUSPENDED));
	if (status->blocked_by != NODE_NONE)
		return explain(mirror, status,
			       CONDITION(CONDITION_LOCKED_REGION, .node = status->blocked_by));
	if (io_health_is_suspended(mirror_io_health(mirror)))
		return explain(mirror, status, CONDITION(CONDITION_SUSPENDED));
	return explain(mirror, status, CONDITION(CONDITION_STALLED));
}

void diagnose_mirror(const struct mirror *mirror, uint64_t now_ns, struct status_mirror *status)
{
	const struct device_damage *obstacle = devices_obstacle(mirror_devices(mirror));
	bool is_rebuilding = superblock_rebuilding(&mirror_context(mirror)->superblock) != 0;
	/* An obstacle that no command has met yet matters less than a lost leg or block. */
	bool is_blocked = obstacle != NULL &&
			  (obstacle->kind == OBSTACLE_OPEN || diagnosis_awaits_device(mirror));

	status->state = condition_state(CONDITION_NONE);
	if (status->active)
		explain_each_leg_out(mirror, status);
	if (explain_conflict(mirror, status) || explain_start(mirror, now_ns, status) ||
	    explain_rejected_data(mirror, status) || explain_hung_leg(mirror, status) ||
	    explain_second_writer(mirror, status) || explain_damage(mirror, status) ||
	    explain_unreadable_header(mirror, status) || explain_group(mirror, status) ||
	    explain_isolation(mirror, status) || explain_doubt(mirror, status) ||
	    explain_lost_source(mirror, status) || explain_tables(mirror, status) ||
	    explain_hanging_disk(mirror, now_ns, status) || explain_leg_change(mirror, status) ||
	    explain_misfit(mirror, status) || explain_rejected_leg(mirror, status) ||
	    explain_disk(mirror, status) || explain_errors(mirror, status) || explain_stall(mirror, status) ||
	    (is_blocked && explain_obstacle(mirror, status)) || explain_creation(mirror, status) ||
	    (is_rebuilding && explain_unreadable(mirror, status)) || explain_out(mirror, status) ||
	    explain_unreadable(mirror, status) || explain_stopped_node(mirror, status) ||
	    explain_small_disk(mirror, status) || explain_obstacle(mirror, status))
		return;
	(void)(explain_copying(mirror, status) || explain_building(mirror, status));
	explain_replacement(mirror, status);
}

void diagnose_node(const struct host *host, struct core_status *status)
{
	struct status_trouble *trouble = &status->trouble;

	if (!status->connected) {
		status_explain(trouble, REASON_COROSYNC,
			       "not connected to the other daemons. Resync and leg changes wait");
		status_help(trouble, "systemctl status corosync");
	} else if (!host->quorate) {
		status_explain(
		    trouble, REASON_QUORUM,
		    "too few nodes see each other. No mirror can be activated, no leg changed, and no node "
		    "declared dead. Writes continue only while all disks work");
		status_help(trouble, "corosync-quorumtool -s");
	} else if (status->older_count > 0) {
		status_explain(trouble, REASON_COROSYNC,
			       "the daemon of node %u is older than " OLDEST_RELEASE
			       ". Activation, resync, leg changes and external tables wait",
			       status->older[0]);
		status_help(trouble, UPGRADE_HELP);
	}
}
