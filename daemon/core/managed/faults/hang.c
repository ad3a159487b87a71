/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/faults/hang.h"

#include "common/invariant.h"
#include "daemon/core/managed/discovery/search.h"
#include "daemon/core/managed/metadata/change.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/metadata/progress.h"
#include "daemon/core/timers.h"

static bool can_do_without(const struct context *context, unsigned suspect)
{
	leg_set_t others = superblock_in_sync(&context->superblock) & ~leg_bit(suspect);

	for (unsigned leg = 0; leg < LEGS && context->host->quorate; leg++)
		if (leg_set_has(others, leg) && disks_works(context, leg) &&
		    !disk_io_is_silent(context, leg, DISK_SILENT_NS))
			return true;
	return false;
}

/*
 * True if a slot write or a heartbeat is in flight on the leg. Each holds up all later writes of its kind, so
 * it must be ended even if the leg has failed.
 */
static bool write_is_pending(const struct context *context, unsigned leg)
{
	return disk_io_is_pending(context, FOR_SLOT_WRITE, leg_bit(leg)) ||
	       disk_io_is_pending(context, FOR_HEARTBEAT, leg_bit(leg));
}

/*
 * True if a restarted daemon's search for the disks may be hanging on the disk in the leg's existing table,
 * and the mirror could do without that leg. No superblock was read yet, so the evidence is that the kernel
 * has kept running another leg, which therefore has all data.
 */
static bool search_may_hang(const struct hang *hang, unsigned leg)
{
	const struct context *context = hang->context;

	return hang->legs[leg].inherited.major != 0 && (context->legs_ran & leg_set_except(leg)) != 0 &&
	       context->host->quorate && search_is_pending(context, leg);
}

/*
 * True if a node in the CPG group requests the failure of the leg. A request of any epoch counts, because
 * this node has no superblock yet, and cannot tell which requests are still valid. Only nodes that have
 * stopped writing and missed the newest epoch are ignored, because they may keep broadcasting an outdated
 * request.
 */
static bool member_requests_failure(const struct context *context, unsigned leg)
{
	return change_nodes_failing(context, ~nodes_left_behind(context), leg_bit(leg)) != 0;
}

static enum suspicion suspicion_of(const struct hang *hang, unsigned leg)
{
	const struct context *context = hang->context;
	const struct leg_change *proposal = &context->superblock.proposal;

	if (!context_has_superblock(context) && !search_may_hang(hang, leg))
		return SUSPICION_NONE;
	if (!context_has_superblock(context))
		return member_requests_failure(context, leg) ? SUSPICION_FAILING : SUSPICION_PENDING;
	if (context->superblock.legs[leg].state == LEG_OUT)
		return write_is_pending(context, leg) ? SUSPICION_OUT : SUSPICION_NONE;
	if (disks_get(context, leg)->handle == 0 && hang->legs[leg].inherited.major == 0)
		return SUSPICION_NONE;
	if (!can_do_without(context, leg))
		return SUSPICION_NONE;
	if (!disks_works(context, leg) || leg_set_has(leg_change_failing(proposal), leg))
		return SUSPICION_FAILING;
	return disk_io_silence_ns(context, leg) > 0 ? SUSPICION_PENDING : SUSPICION_NONE;
}

/*
 * Make the leg's multipath map fail its queued I/O. That is allowed only if another leg's disk answers, which
 * a restarted daemon cannot tell until its first search for the disks has ended. Until then, this function
 * passes the other disk along, so that the code in daemon/port checks that disk's paths first.
 */
static void fail_queued(const struct hang *hang, unsigned leg)
{
	const struct context *context = hang->context;
	struct device_number disk = hang->legs[leg].inherited;

	if (disk.major == 0)
		disk = (struct device_number){disks_get(context, leg)->major, disks_get(context, leg)->minor};
	if (context_has_superblock(context))
		effect_fail_queued(&context->host->effects, context->name, disk, (struct device_number){0});
	for (unsigned other = 0; other < LEGS && !context_has_superblock(context); other++)
		if (other != leg && leg_set_has(context->legs_ran, other))
			effect_fail_queued(&context->host->effects, context->name, disk,
					   hang->legs[other].inherited);
}

static void watch_leg(struct hang *hang, unsigned leg)
{
	const struct context *context = hang->context;
	struct suspect *suspect = &hang->legs[leg];
	enum suspicion suspicion = suspicion_of(hang, leg);
	uint64_t now_ns = context->host->now_ns, timeout_ns = context->host->config.hang_timeout_ns;
	uint64_t pending_ns = !context_has_superblock(context) ? now_ns - hang->inherited_ns
							       : disk_io_silence_ns(context, leg);

	if (suspicion != suspect->suspicion) {
		/*
		 * Make the multipath map fail its queued I/O once more when a ballot has failed the leg.
		 * Otherwise reads could still hang on the disk after this daemon has closed it, and a
		 * restarted daemon would have to wait for them (hazard R2).
		 */
		if (suspect->suspicion == SUSPICION_FAILING && context->superblock.legs[leg].state == LEG_OUT)
			fail_queued(hang, leg);
		suspect->suspicion = suspicion;
		/*
		 * Allow a disk with pending I/O at least a third of --hang-timeout from now. If all disks
		 * hung and another has just returned, this disk may be about to return too.
		 */
		suspect->due_ns = now_ns + (suspicion == SUSPICION_PENDING ? timeout_ns / 3 : FAIL_QUEUED_NS);
	}
	if (suspicion == SUSPICION_PENDING && now_ns + timeout_ns > suspect->due_ns + pending_ns)
		suspect->due_ns = now_ns + timeout_ns - pending_ns;
	if (suspicion == SUSPICION_NONE || !context_is_due(context, suspect->due_ns))
		return;
	fail_queued(hang, leg);
	suspect->due_ns = now_ns + FAIL_QUEUED_NS;
	context_wake(context, suspect->due_ns);
}

void hang_inherit(struct hang *hang, const struct device_number disks[LEGS])
{
	hang->inherited_ns = hang->context->host->now_ns;
	for (unsigned leg = 0; leg < LEGS; leg++)
		hang->legs[leg].inherited = disks[leg];
}

/*
 * True while the disk's device number, taken from the previous daemon's table for the leg, is still needed
 * and valid. Another disk can get that number once no table has the disk open.
 */
static bool keeps_inherited_disk(const struct context *context, unsigned leg)
{
	return context_devices_exist(context) && disks_get(context, leg)->handle == 0 &&
	       (!context_has_superblock(context) || context->superblock.legs[leg].state != LEG_OUT);
}

/*
 * True if this node could take over the work of a node whose I/O hangs. It needs working disks for all legs,
 * except those that have failed or are being failed. If it has no application I/O, only its heartbeats show
 * whether the disks work.
 */
static bool could_take_over(const struct hang *hang)
{
	const struct context *context = hang->context;
	leg_set_t needed = superblock_members(&context->superblock) &
			   ~leg_change_failing(&context->superblock.proposal);

	return context_is_active(context) && context->host->quorate &&
	       (needed & ~disks_working(context)) == 0 &&
	       io_health_wait_ns(hang->io_health, context->host->now_ns) < IO_OUTAGE_NS &&
	       !io_health_is_failing(hang->io_health, context->host->now_ns);
}

/*
 * Broadcast whether this node's disks hang, and compute since when its I/O has hung while another node could
 * take over. That period starts again whenever no other node could take over. Otherwise, after a disk has
 * hung for all nodes, the last node to get the disk back would be fenced at once.
 */
static void compare_with_others(struct hang *hang)
{
	const struct context *context = hang->context;
	uint64_t now_ns = context->host->now_ns;
	struct io_hang own = io_health_hang(hang->io_health, now_ns);
	struct own_health health = {
	    .hanging = own.legs,
	    .is_stuck = own.holds_requests || (own.legs != 0 && copier_is_writing(hang->copier)),
	    .is_well = own.legs == 0 && could_take_over(hang),
	};

	progress_note_health(context, health);
	hang->alone_ns = 0;
	if (own.wait_ns < IO_OUTAGE_NS)
		return;
	if (!progress_other_is_well(context))
		hang->shared_ns = now_ns;
	else
		hang->alone_ns = now_ns > hang->shared_ns + own.wait_ns ? now_ns - own.wait_ns
									: hang->shared_ns;
}

uint64_t hang_alone_since_ns(const struct hang *hang)
{
	return hang->alone_ns;
}

void hang_advance(struct hang *hang)
{
	compare_with_others(hang);
	for (unsigned leg = 0; leg < LEGS && hang->context->host->config.hang_timeout_ns != NEVER_NS; leg++) {
		watch_leg(hang, leg);
		if (hang->legs[leg].inherited.major != 0 && !keeps_inherited_disk(hang->context, leg))
			hang->legs[leg].inherited = (struct device_number){0};
	}
}

void hang_check_waits(const struct hang *hang)
{
	const struct context *context = hang->context;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct suspect *suspect = &hang->legs[leg];

		if (suspect->suspicion == SUSPICION_NONE)
			continue;
		INVARIANT(context->host->config.hang_timeout_ns != NEVER_NS &&
			  context_awaits(context, suspect->due_ns));
		if (suspect->suspicion == SUSPICION_OUT)
			continue;
		/*
		 * Queued I/O is failed only with quorum and another leg, so the last leg keeps queueing
		 * (LEG-CHANGES 6.5).
		 */
		INVARIANT(context->host->quorate);
		INVARIANT(((context_has_superblock(context)
				? superblock_in_sync(&context->superblock) & disks_working(context)
				: context->legs_ran) &
			   leg_set_except(leg)) != 0);
	}
}
