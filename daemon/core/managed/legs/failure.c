/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/failure.h"

#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/heartbeat.h"
#include "daemon/core/managed/metadata/search.h"
#include "daemon/core/managed/metadata/superblock.h"

#define FAIL_RELOAD_NS	   CORE_NS_PER_S	/* between reloads while all I/O fails */
#define SECTOR_RELOAD_NS   (50 * NS_PER_MS)	/* between reloads after a sector that is bad on both legs */
#define DIVERTED_RELOAD_NS (10 * CORE_NS_PER_S) /* between reloads after errors that a retry has cured */
#define PROBE_NS	   (2 * CORE_NS_PER_S) /* a failed leg stays while a read of the other one is younger */
#define CONFLICT_NS                                                                                          \
	(30 * CORE_NS_PER_S) /* until a leg with a reservation conflict is failed like any other */

/* --- failing a leg --- */

/* A disk that a new superblock names is searched for first. A suspended table keeps reporting errors that are over. */
static bool leg_has_failed(const struct failure *failure, unsigned leg)
{
	const struct context *context = failure->context;
	bool status_counts = context->devices.now != DEVICES_SUSPENDED;

	return context->label.legs[leg].state != LEG_OUT &&
	       (!search_is_pending(context, leg) || disks_is_rejected(context, leg)) &&
	       (!disks_works(context, leg) ||
		(status_counts && devices_leg_fails_writes(failure->devices, leg)));
}

/* A read of its superblock or heartbeats is in flight. This node may have lost both disks while the others have lost none. */
static bool leg_is_being_probed(const struct context *context, unsigned leg)
{
	uint64_t pending_ns = heartbeat_pending_ns(context, leg), begun_ns;

	if (pending_ns > 0 && pending_ns < PROBE_NS) {
		context_wake(context, context->host->now_ns + PROBE_NS - pending_ns);
		return true;
	}
	return superblock_read_is_pending(context, leg, &begun_ns) &&
	       !context_is_due(context, begun_ns + PROBE_NS);
}

/*
 * A fence agent revokes this node's reservations one disk after the other, and the first must not be failed meanwhile. The kernel
 * does not say why a write has failed, so the daemon writes its slot header to find out.
 */
static bool may_be_fenced(struct failure *failure, unsigned leg)
{
	const struct context *context = failure->context;

	if (disks_has_conflict(context, leg))
		return !context_is_due(context, disks_get(context, leg)->conflict_since_ns + CONFLICT_NS);
	if (!devices_leg_fails_writes(failure->devices, leg) || disks_get(context, leg)->handle == 0)
		return false;
	if (failure->probe_ns[leg] == 0) {
		failure->probe_ns[leg] = context->host->now_ns;
		area_header_changed(context->area);
	}
	return context->area->tried_ns < failure->probe_ns[leg] &&
	       !context_is_due(context, failure->probe_ns[leg] + PROBE_NS);
}

void failure_request_change(struct failure *failure)
{
	const struct context *context = failure->context;
	const struct leg_change *request = change_request(context);

	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct leg_change out = {.wanted = true,
					       .leg = leg,
					       .state = LEG_OUT,
					       .disk = context->label.legs[leg].disk};

		if (!leg_has_failed(failure, leg)) {
			failure->probe_ns[leg] = 0;
			continue;
		}
		if (leg_has_failed(failure, 1 - leg) || !rules_allow(context, &out) ||
		    may_be_fenced(failure, leg) || leg_is_being_probed(context, 1 - leg))
			continue;
		if (request->wanted && (request->leg != leg || request->state != LEG_OUT))
			change_end(context,
				   "a disk has failed during the command. Next: mirrorlogctl status");
		change_set(context, &out);
	}
}

/* --- errors that no leg change ends --- */

/* No disk stores the write-intent bits, or returns the range locks. */
static bool metadata_io_fails(const struct context *context)
{
	return context->host->now_ns < context->area->retry_ns ||
	       context->host->now_ns < context->peers->retry_ns;
}

/* The kernel queues a failed write until the table is reloaded, even if the disk works again. */
static bool all_in_sync_legs_fail(const struct failure *failure)
{
	const struct context *context = failure->context;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (context->label.legs[leg].state == LEG_GOOD && disks_works(context, leg) &&
		    !devices_leg_fails_writes(failure->devices, leg))
			return false;
	return true;
}

/* A reload that is in progress discards the status, so a new error counts even then. */
static bool request_read_repair(struct failure *failure)
{
	const struct devices *devices = failure->devices;
	bool had_error = failure->has_read_error;

	failure->has_read_error = devices_health(devices, 0) == 'R' || devices_health(devices, 1) == 'R';
	if (failure->has_read_error && !failure->context->label.note.wanted &&
	    (!had_error || (devices_applying(devices) == NULL && !devices_reload_is_pending(devices))))
		read_repair_request(failure->read_repair);
	return failure->has_read_error;
}

static bool can_read(const struct failure *failure)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (failure->context->label.legs[leg].state == LEG_GOOD &&
		    devices_health(failure->devices, leg) != 'R')
			return !devices_reads_fail(failure->devices);
	return false;
}

/*
 * The last in-sync leg cannot be failed. A reload returns the errors to its writers, and lets other writes continue (hazard K7).
 * Once every in-sync leg has had a read error, the kernel stops reading until a reload (hazard K1), and no longer queues a write
 * that fails on the other leg. A read that succeeded when it was retried leaves nothing to repair, but all reads diverted (S3).
 */
bool failure_handle_errors(struct failure *failure, bool requests_wait)
{
	const struct context *context = failure->context;
	struct devices *devices = failure->devices;
	bool writes_fail = requests_wait && metadata_io_fails(context);
	bool repairs = request_read_repair(failure);
	uint64_t pause_ns;

	if (!context_devices_exist(context) || devices_applying(devices) != NULL ||
	    devices_reload_is_pending(devices) || context->label.note.wanted)
		return false;
	for (unsigned leg = 0; leg < LEGS; leg++)
		writes_fail |= devices_leg_fails_writes(devices, leg);
	writes_fail &= all_in_sync_legs_fail(failure);
	if (writes_fail || !can_read(failure))
		pause_ns = !writes_fail && disks_all_work(context) ? SECTOR_RELOAD_NS : FAIL_RELOAD_NS;
	else if (devices_reads_are_diverted(devices) && !repairs)
		pause_ns = DIVERTED_RELOAD_NS;
	else
		return false;
	if (!context_is_due(context, devices_reloaded_ns(devices) + pause_ns))
		return false;
	devices_reload(devices, writes_fail);
	return true;
}
