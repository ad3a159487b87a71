/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/legs/local_reads.h"

#include <syslog.h>

#include "common/invariant.h"
#include "daemon/core/backoff.h"
#include "daemon/core/managed/legs/rules.h"
#include "daemon/core/managed/legs/sites.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/latency.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "protocol/disk/ranking.h"
#include "daemon/core/timers.h"

/* --- the choice of legs --- */

static bool is_set(const struct context *context, unsigned setting)
{
	return context->superblock.upkeep.settings.values[setting] != 0;
}

/*
 * True if `spread-reads` is set, and the creation of NAME:spread, the internal device that distributes reads
 * over the legs, has not failed recently. After such a failure the node waits for FLAPPING_NS, because each
 * attempt suspends the mirror to reload its table.
 */
static bool may_spread(const struct local_reads *reads)
{
	return is_set(reads->context, SETTING_SPREAD_READS) &&
	       (*devices_spread_failure(reads->devices) == '\0' ||
		context_is_due(reads->context, devices_spread_failed_ns(reads->devices) + FLAPPING_NS));
}

/*
 * Returns the legs that this node should read according to the settings `local-reads` and `spread-reads`,
 * provided that all legs have the same data. Returns 0 if it should read only the source.
 */
static leg_set_t wanted_legs(const struct local_reads *reads)
{
	const struct context *context = reads->context;
	const struct superblock *superblock = &context->superblock;
	leg_set_t local = is_set(context, SETTING_LOCAL_READS) ? sites_local_legs(context, context->node) : 0;
	leg_set_t candidates = superblock_in_sync(superblock);

	if ((local & candidates) != 0)
		local = candidates = local & candidates;
	if (may_spread(reads)) {
		/*
		 * Leave out slow legs: each leg gets an equal share of the reads, so a slow one would hold up
		 * all readers. The source is never left out for being slow; a ballot must first make another
		 * leg the source.
		 */
		leg_set_t slow = latency_slow_legs(context) & leg_set_except(superblock->source);

		candidates &= ~(flaws_legs(&superblock->flaws, ALL_BYTES) | slow);
		if (leg_set_count(candidates) > 1)
			return candidates;
		if (candidates != 0)
			local &= ~slow;
	}
	if (local == 0 || leg_set_has(local, superblock->source))
		return 0;
	return leg_bit(ranking_best(superblock, local, RANKING_ANY_SITE));
}

/* True if `legs` are in sync, and no leg is rebuilding. Other legs may have failed. */
static bool members_are_in_sync(const struct context *context, leg_set_t legs)
{
	return (legs & ~superblock_in_sync(&context->superblock)) == 0 &&
	       superblock_rebuilding(&context->superblock) == 0;
}

/* --- reasons to read from the source --- */

/*
 * Returns true if a node has stopped running the mirror since the last call. Such a node may have left a
 * write on only one leg. Each change of the CPG membership also counts, because the daemons then forget the
 * state of all nodes until it is broadcast again.
 */
static bool note_departures(struct local_reads *reads)
{
	node_set_t before = reads->users;

	reads->users = nodes_running(reads->context);
	return (before & ~reads->users) != 0;
}

static bool probe_for_silence(struct local_reads *reads)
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

static bool note_leg_changes(struct local_reads *reads, leg_set_t legs)
{
	const struct context *context = reads->context;
	bool has_changed = reads->generation != context->superblock.generation;

	reads->generation = context->superblock.generation;
	return has_changed || !members_are_in_sync(context, legs) || context->superblock.proposal.wanted ||
	       nodes_requesting(context) != 0 || !disks_all_work(context);
}

/* Returns the reason why this node must read the source instead of `legs`; READ_LOCAL if there is none. */
static enum read_reason find_obstacle(struct local_reads *reads, leg_set_t legs)
{
	const struct context *context = reads->context;
	const struct flaws *flaws = known_flaws_get(verify_flaws(reads->verify));
	bool has_left = note_departures(reads), is_changing = note_leg_changes(reads, legs);

	if (!context_is_active(context) || context->host->is_stopping)
		return READ_INACTIVE;
	if (context->host->has_short_timeouts)
		return READ_TIMEOUTS;
	if (probe_for_silence(reads) || has_left || !context->host->quorate ||
	    !replica_is_complete(&context->host->replica))
		return READ_MEMBERSHIP;
	if (is_changing)
		return READ_LEGS;
	/*
	 * Read the source after a read error, or if one of `legs` has known bad blocks. And if the source has
	 * blocks that differ from the majority of the legs, all nodes must read the source, or they would get
	 * different data.
	 */
	if (reads->has_read_error || (flaws_legs(flaws, ALL_BYTES) & legs) != 0 ||
	    leg_set_has(flaws_legs_with(flaws, FLAW_ODD, ALL_BYTES), context->superblock.source))
		return READ_ERROR;
	/*
	 * Read only the source while the legs are known to differ and no majority shows which one is wrong.
	 * If a majority does show it, only the wrong leg must be avoided. But while a comparison of the legs
	 * (a verify) runs, read only the source after any difference. A running verify reports only its first
	 * difference at once, so it may have found others that have no majority.
	 */
	if (verify_runs_anywhere(reads->verify) ? verify_knows_difference(reads->verify)
						: verify_source_decides(reads->verify))
		return READ_DIFFERENCE;
	return rules_resync_is_pending(context) ? READ_RESYNC : READ_LOCAL;
}

/* --- read errors --- */

/*
 * Handle a read error that occurred while this node read its local leg or several legs instead of the source.
 * Returns true when it has handled an error.
 *
 * At first the error is only noted. After a table reload has sent all reads to the source again, schedule a
 * repair of the unreadable blocks, and lengthen the time for which the node reads only the source. The repair
 * waits for the reload because the daemon learns the regions only from the kernel's log requests for the
 * retried reads, and the reload waits for those reads.
 */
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
		   "a read from %s has failed, so this node reads from the source for a while",
		   is_set(context, SETTING_SPREAD_READS) ? "a leg" : "the local leg");
	read_repair_schedule(reads->read_repair);
	return true;
}

/* --- switching --- */

static void read_from_source(struct local_reads *reads, enum read_reason reason)
{
	if (reads->legs != 0)
		log_mirror(reads->context, LOG_INFO, "ending %s reads: %s", read_reason_name(reads->reason),
			   read_reason_name(reason));
	reads->legs = 0;
	reads->reason = reason;
	reads->calm_from_ns = reads->context->host->now_ns + reads->context->host->config.calm_ns;
	devices_prefer(reads->devices, 0);
	/*
	 * Restart the check that no slot has regions to resync, which must pass before this node reads other
	 * legs again. Leave it alone during a rebuild, when the leader uses the same check.
	 */
	if (superblock_rebuilding(&reads->context->superblock) == 0)
		rebuild_check_restart(reads->check);
}

/*
 * Direct this node's reads to `legs`. Returns true if that is a change. check_legs() has found that no slot
 * has regions to resync, so all legs in sync are equal, and the node can switch among them without another
 * check.
 */
static bool read_from(struct local_reads *reads, leg_set_t legs)
{
	const struct context *context = reads->context;

	if (legs == reads->legs)
		return false;
	reads->legs = legs;
	reads->reason = read_reason_of(legs);
	if (reads->reason == READ_SPREAD)
		log_mirror(context, LOG_INFO, "spreading reads over %u legs", leg_set_count(legs));
	else
		log_mirror(context, LOG_INFO, "reading from the local leg %u",
			   context_number(context, leg_set_first(legs)));
	devices_prefer(reads->devices, legs);
	return true;
}

/*
 * True if the node should keep its dm-mirror table that reads `legs`, although it has a reason to reload the
 * table and read only the source. There are two cases:
 * - The source is dead or has wrong data, so a reload would send the reads to a bad disk.
 * - The heartbeats show that the leg being read cannot be trusted, as after a rollback. That leg must be
 *   suspended at once, and a reload would delay that.
 *
 * A suspended leg blocks every reload until that leg has been failed, and the table would meanwhile keep
 * reading its other legs. So the second case applies only if it reads just the bad leg and the source.
 */
static bool keeps_table(const struct context *context, leg_set_t legs)
{
	leg_set_t others = legs & leg_set_except(context->superblock.source);

	return legs != 0 && members_are_in_sync(context, legs) &&
	       (!disks_works(context, context->superblock.source) ||
		(leg_set_count(others) == 1 && disks_is_rejected(context, leg_set_first(others))));
}

/*
 * Begin to read from `legs` instead of the source, if two conditions hold. First, enough time must have
 * passed since the last read error and since any other reason to read only the source. Second, the slots on
 * the disks must show nothing to resync. The nodes' broadcasts are not enough for that: they show a dead
 * node's regions only some time after another node has taken them over.
 */
static bool check_legs(struct local_reads *reads, leg_set_t legs)
{
	const struct context *context = reads->context;
	enum rebuild_result result;

	if (!context_is_due(context, reads->calm_from_ns) ||
	    !context_is_due(context, reads->error_ns + reads->error_pause_ns))
		return false;
	result = rebuild_check_advance(reads->check);
	if (result != REBUILD_COMPLETE)
		return result == REBUILD_STEPPED;
	/*
	 * While a leg has failed, the resync bitmaps also list what that leg lacks, so
	 * rebuild_check_advance() has not read them. Use the slot headers instead, which summarise where the
	 * legs in sync may differ from each other.
	 */
	if (superblock_failed(&context->superblock) != 0 &&
	    nodes_may_owe_resync(context, (struct window){.count = (uint32_t)context_regions(context)}))
		return false;
	return read_from(reads, legs);
}

bool local_reads_advance(struct local_reads *reads)
{
	const struct context *context = reads->context;
	leg_set_t legs = wanted_legs(reads);
	enum read_reason obstacle;

	if (repair_after_read_error(reads))
		return true;
	if (!is_set(context, SETTING_SPREAD_READS))
		devices_forget_spread_failure(reads->devices);
	if (legs == 0) {
		read_from_source(reads, READ_SOURCE);
		return false;
	}
	obstacle = find_obstacle(reads, legs);
	if (obstacle == READ_LOCAL)
		return reads->legs != 0 ? read_from(reads, legs) : check_legs(reads, legs);
	read_from_source(reads, obstacle);
	if (keeps_table(context, devices_preferred(reads->devices)))
		devices_prefer(reads->devices, devices_preferred(reads->devices));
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
	    [READ_RESYNC] = "resync",	      [READ_SPREAD] = "spread",	  [READ_DIFFERENCE] = "difference",
	    [READ_TIMEOUTS] = "timeouts",
	};

	return NAMES[reason];
}

/* --- invariants --- */

void local_reads_check_waits(const struct local_reads *reads)
{
	const struct context *context = reads->context;
	const struct host *host = context->host;

	if (reads->legs == 0)
		return;
	INVARIANT(is_set(context,
			 leg_set_count(reads->legs) > 1 ? SETTING_SPREAD_READS : SETTING_LOCAL_READS));
	INVARIANT((reads->legs & ~superblock_in_sync(&context->superblock)) == 0);
	INVARIANT(context_is_active(context) && !host->is_stopping && !reads->has_read_error);
	INVARIANT(!verify_source_decides(reads->verify));
	INVARIANT(host->quorate && replica_is_complete(&host->replica));
	INVARIANT(!context->superblock.proposal.wanted && nodes_requesting(context) == 0);
	INVARIANT(superblock_rebuilding(&context->superblock) == 0 && disks_all_work(context));
	INVARIANT(host->now_ns >= reads->calm_from_ns &&
		  host->now_ns >= reads->error_ns + reads->error_pause_ns);
	INVARIANT(context_awaits(context, reads->probe_ns + ECHO_NS));
}
