/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/local_reads.h"

#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/backoff.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/legs/sites.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "protocol/disk/ranking.h"
#include "daemon/core/timers.h"

/* The leg to read from, if it is in sync; 0 if that is the source anyway. */
static leg_set_t wanted_leg(const struct context *context)
{
	const struct superblock *superblock = &context->superblock;
	leg_set_t local;

	if (superblock->upkeep.settings.values[SETTING_LOCAL_READS] == 0)
		return 0;
	local = sites_local_legs(context, context->node);
	if (local == 0 || leg_set_has(local, superblock->source))
		return 0;
	if ((local & superblock_in_sync(superblock)) != 0)
		local &= superblock_in_sync(superblock);
	return leg_bit(ranking_best(superblock, local, RANKING_ANY_SITE));
}

/* A further leg may be out. */
static bool members_are_in_sync(const struct context *context, leg_set_t leg)
{
	return (leg & ~superblock_in_sync(&context->superblock)) == 0 &&
	       superblock_rebuilding(&context->superblock) == 0;
}

/* --- reasons to read from the source --- */

/* A node that has left may have left a write on one leg. A new view begins without any users. */
static bool user_has_left(struct local_reads *reads)
{
	node_set_t before = reads->users;

	reads->users = nodes_running(reads->context);
	return (before & ~reads->users) != 0;
}

static bool group_is_silent(struct local_reads *reads)
{
	const struct context *context = reads->context;

	if (reads->probe_ticket != 0 && !nodes_view_is_checked(context, reads->probe_ticket))
		return context_is_due(context, reads->probe_ns + ECHO_NS);
	if (context_is_due(context, reads->probe_ns + ECHO_NS / 2)) {
		reads->probe_ticket = nodes_check_view(context);
		reads->probe_ns = context->host->now_ns;
		context_wake(context, reads->probe_ns + ECHO_NS);
	}
	return false;
}

static bool legs_are_changing(struct local_reads *reads, leg_set_t leg)
{
	const struct context *context = reads->context;
	bool has_changed = reads->generation != context->superblock.generation;

	reads->generation = context->superblock.generation;
	return has_changed || !members_are_in_sync(context, leg) || context->superblock.proposal.wanted ||
	       nodes_requesting(context) != 0 || !disks_all_work(context);
}

/* READ_LOCAL if there is none. */
static enum read_reason find_obstacle(struct local_reads *reads, leg_set_t leg)
{
	const struct context *context = reads->context;
	const struct flaws *flaws = &context->superblock.flaws;
	bool has_left = user_has_left(reads), is_changing = legs_are_changing(reads, leg);

	if (!context_is_active(context) || context->host->is_stopping)
		return READ_INACTIVE;
	if (group_is_silent(reads) || has_left || !context->host->quorate ||
	    !replica_is_complete(&context->host->replica))
		return READ_MEMBERSHIP;
	if (is_changing)
		return READ_LEGS;
	/* Where the source is odd, nodes would not read the same data. */
	if (reads->has_read_error || (flaws_legs(flaws, ALL_BYTES) & leg) != 0 ||
	    leg_set_has(flaws_legs_with(flaws, FLAW_ODD, ALL_BYTES), context->superblock.source))
		return READ_ERROR;
	return rules_resync_is_pending(context) ? READ_RESYNC : READ_LOCAL;
}

/* --- read errors --- */

/* The reload has waited for the retries, which name their regions. */
static bool repair_after_read_error(struct local_reads *reads)
{
	const struct context *context = reads->context;
	uint64_t now_ns = context->host->now_ns;

	if (devices_preferred(reads->devices) != 0) {
		reads->has_read_error |= devices_reads_are_diverted(reads->devices);
		return false;
	}
	if (!reads->has_read_error)
		return false;
	reads->has_read_error = false;
	if (now_ns > reads->error_ns + 2 * FLAPPING_NS)
		reads->error_pause_ns = 0;
	reads->error_pause_ns = backoff_double(reads->error_pause_ns, context->host->config.calm_ns,
					       FLAPPING_NS);
	reads->error_ns = now_ns;
	if (!context_is_active(context) || !context_is_redundant(context))
		return true;
	log_mirror(context, LOG_WARNING,
		   "a read from the local leg has failed, so this node reads from the source for a while");
	read_repair_schedule(reads->read_repair);
	return true;
}

/* --- switching --- */

static void read_from_source(struct local_reads *reads, enum read_reason reason)
{
	if (reads->reason == READ_LOCAL)
		log_mirror(reads->context, LOG_INFO, "ending local reads: %s", read_reason_name(reason));
	reads->reason = reason;
	reads->calm_from_ns = reads->context->host->now_ns + reads->context->host->config.calm_ns;
	devices_prefer(reads->devices, 0);
}

/*
 * A reload would send the reads to a source that is dead or has wrong data, or delay the suspend of a rejected local leg. The
 * failure of that leg will end local reads.
 */
static bool keeps_table(const struct context *context, leg_set_t leg)
{
	return leg != 0 && members_are_in_sync(context, leg) &&
	       (!disks_works(context, context->superblock.source) ||
		disks_is_rejected(context, leg_set_first(leg)));
}

/* The broadcasts do not show the slot of a dead node, and lag behind its recovery. So the disks decide. */
static bool check_legs(struct local_reads *reads, leg_set_t leg)
{
	const struct context *context = reads->context;
	enum rebuild_result result;

	if (!context_is_due(context, reads->calm_from_ns) ||
	    !context_is_due(context, reads->error_ns + reads->error_pause_ns))
		return false;
	result = rebuild_check_advance(reads->check);
	if (result != REBUILD_COMPLETE)
		return result == REBUILD_STEPPED;
	/* The bitmaps then have bits for that leg too, so the check has not read them. */
	if (superblock_failed(&context->superblock) != 0 &&
	    nodes_may_owe_resync(context, (struct window){.count = (uint32_t)context_regions(context)}))
		return false;
	log_mirror(context, LOG_INFO, "reading from the local leg %u",
		   context_number(context, leg_set_first(leg)));
	reads->reason = READ_LOCAL;
	devices_prefer(reads->devices, leg);
	return true;
}

bool local_reads_advance(struct local_reads *reads)
{
	const struct context *context = reads->context;
	leg_set_t leg = wanted_leg(context);
	enum read_reason obstacle;

	if (repair_after_read_error(reads))
		return true;
	if (leg == 0) {
		read_from_source(reads, READ_SOURCE);
		return false;
	}
	obstacle = find_obstacle(reads, leg);
	if (obstacle == READ_LOCAL)
		return reads->reason != READ_LOCAL && check_legs(reads, leg);
	read_from_source(reads, obstacle);
	if (keeps_table(context, devices_preferred(reads->devices)))
		devices_prefer(reads->devices, devices_preferred(reads->devices));
	/* Otherwise the leader is using it. */
	if (superblock_rebuilding(&context->superblock) == 0)
		rebuild_check_restart(reads->check);
	return false;
}

enum read_reason local_reads_reason(const struct local_reads *reads)
{
	return reads->reason;
}

const char *read_reason_name(enum read_reason reason)
{
	static const char *const NAMES[] = {
	    [READ_SOURCE] = "source",	      [READ_LOCAL] = "local",	  [READ_INACTIVE] = "inactive",
	    [READ_MEMBERSHIP] = "membership", [READ_LEGS] = "leg-change", [READ_ERROR] = "read-error",
	    [READ_RESYNC] = "resync",
	};

	return NAMES[reason];
}

/* --- invariants --- */

void local_reads_check_waits(const struct local_reads *reads)
{
	const struct context *context = reads->context;
	const struct host *host = context->host;

	if (reads->reason != READ_LOCAL)
		return;
	INVARIANT(context->superblock.upkeep.settings.values[SETTING_LOCAL_READS] != 0);
	INVARIANT(context_is_active(context) && !host->is_stopping && !reads->has_read_error);
	INVARIANT(host->quorate && replica_is_complete(&host->replica));
	INVARIANT(!context->superblock.proposal.wanted && nodes_requesting(context) == 0);
	INVARIANT(superblock_rebuilding(&context->superblock) == 0 && disks_all_work(context));
	INVARIANT(host->now_ns >= reads->calm_from_ns &&
		  host->now_ns >= reads->error_ns + reads->error_pause_ns);
	INVARIANT(context_awaits(context, reads->probe_ns + ECHO_NS));
}
