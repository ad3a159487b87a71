/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/faults/error_reload.h"

#include "common/invariant.h"
#include "daemon/core/backoff.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/slot_io.h"
#include "daemon/core/timers.h"

/*
 * True if the leg's disk works, or has had no error since the last table reload. An error from before that
 * reload is no reason to fail the writes of the present table. If the disk is still faulty, the next
 * heartbeat write causes a new error.
 */
static bool may_take_writes(const struct error_reload *reload, unsigned leg)
{
	return disks_works(reload->context, leg) ||
	       disk_health_is_clean_since(&disks_get(reload->context, leg)->health,
					  devices_reloaded_ns(reload->devices));
}

/*
 * True if every leg in sync fails writes, according to its disk's state or the table's status. The status
 * counts even if the disk works again, because the kernel queues a failed write until the table is reloaded.
 */
static bool all_in_sync_legs_fail(const struct error_reload *reload)
{
	const struct context *context = reload->context;
	leg_set_t in_sync = superblock_in_sync(&context->superblock);

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(in_sync, leg) && may_take_writes(reload, leg) &&
		    !devices_leg_fails_writes(reload->devices, leg))
			return false;
	return true;
}

/*
 * True if a write has failed on the source after the kernel's reconnect to the daemon was interrupted. The
 * kernel may then have written to the source alone, so the source cannot be failed (hazard K2), and only a
 * table reload retries that write.
 */
static bool source_holds_writes(const struct error_reload *reload)
{
	return devices_reconnect_is_interrupted(reload->devices) &&
	       devices_leg_fails_writes(reload->devices, reload->context->superblock.source);
}

/*
 * Request a read repair if the table's status shows a read error, and return whether it does. A new error
 * counts even during a table reload, because the reload discards the status.
 */
static bool request_read_repair(struct error_reload *reload)
{
	const struct devices *devices = reload->devices;
	bool had_error = reload->has_read_error;

	reload->has_read_error = devices_have_read_error(devices);
	if (reload->has_read_error && !reload->context->superblock.proposal.wanted &&
	    (!had_error || (devices_applying(devices) == NULL && !devices_reload_is_pending(devices))))
		read_repair_request(reload->read_repair);
	return reload->has_read_error;
}

static bool can_read(const struct error_reload *reload)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (reload->context->superblock.legs[leg].state == LEG_GOOD &&
		    devices_health(reload->devices, leg) != 'R')
			return !devices_reads_fail(reload->devices);
	return false;
}

static void pause_flushes(struct error_reload *reload)
{
	reload->flush_pause_ns = backoff_double(reload->flush_pause_ns, RETRY_SOON_NS, RETRY_LATER_NS);
	reload->flush_retry_ns = reload->context->host->now_ns + reload->flush_pause_ns;
	context_wake(reload->context, reload->flush_retry_ns);
}

/* Each leg gets its own request, so that a disk that hangs holds up nothing once its leg has failed. */
static void repeat_flush(struct error_reload *reload)
{
	const struct context *context = reload->context;
	leg_set_t legs = devices_unflushed_legs(reload->devices) & ~disk_io_legs(context, FOR_REPEATED_FLUSH);

	if (legs == 0 || !context_is_due(context, reload->flush_retry_ns))
		return;
	if ((legs & ~disks_present(context)) != 0)
		pause_flushes(reload);
	for (legs &= disks_present(context); legs != 0; legs &= legs - 1)
		disk_io_flush(context, FOR_REPEATED_FLUSH, leg_bit(leg_set_first(legs)));
}

void error_reload_flushed(struct error_reload *reload, const struct disk_request *flush, bool success)
{
	if (success)
		devices_note_flush(reload->devices, flush->legs & ~flush->replaced, flush->begun_ns);
	else
		pause_flushes(reload);
	if (devices_unflushed_legs(reload->devices) == 0)
		reload->flush_pause_ns = 0;
}

void error_reload_retry_flush(struct error_reload *reload)
{
	reload->flush_retry_ns = 0;
}

bool error_reload_flush_fails(const struct error_reload *reload)
{
	return devices_unflushed_legs(reload->devices) != 0 &&
	       reload->context->host->now_ns < reload->flush_retry_ns;
}

/*
 * Reload the table, at a limited rate, in these cases:
 *
 * Writes fail on the last leg in sync, which cannot be failed. The reload returns the errors to the writers,
 * and lets other writes continue (hazard K7).
 *
 * Every leg in sync has had a read error. Until a reload, the kernel then stops reading (hazard K1), and no
 * longer queues a write that fails on another leg.
 *
 * A write has failed on the source after the kernel's reconnect to the daemon was interrupted. The source
 * cannot be failed then, so only a reload retries the write (hazard K2).
 *
 * A read has succeeded when it was retried. Nothing needs repair, but all reads stay on the slow path through
 * NAME:logged until a reload (hazard S3).
 */
bool error_reload_advance(struct error_reload *reload, bool requests_wait)
{
	const struct context *context = reload->context;
	struct devices *devices = reload->devices;
	bool has_write_error = false, writes_fail;
	bool repairs = request_read_repair(reload);
	uint64_t pause_ns;

	if (requests_wait)
		repeat_flush(reload);
	if (!context_devices_exist(context) || devices_applying(devices) != NULL ||
	    devices_reload_is_pending(devices) || context->superblock.proposal.wanted)
		return false;
	/*
	 * No reload is needed while this node has halted the mirror's I/O. The table may report errors that
	 * are over, but it is replaced when the mirror resumes, and its writes are then tried again.
	 */
	if (context_devices_are_halted(context))
		return false;
	for (unsigned leg = 0; leg < LEGS; leg++)
		has_write_error |= devices_leg_fails_writes(devices, leg);
	writes_fail = (has_write_error ||
		       (requests_wait && (slot_io_fails(context) || error_reload_flush_fails(reload)))) &&
		      all_in_sync_legs_fail(reload);
	/*
	 * Reload quickly after a failed write. Until the reload, the kernel also fails later writes to the
	 * same regions, although the disks may have returned.
	 */
	if (writes_fail && has_write_error)
		pause_ns = MOMENT_NS;
	else if (writes_fail || !can_read(reload))
		pause_ns = !writes_fail && disks_all_work(context) ? RETRY_SOON_NS : RETRY_LATER_NS;
	else if (source_holds_writes(reload))
		pause_ns = RETRY_LATER_NS;
	else if (devices_reads_are_diverted(devices) && !repairs)
		pause_ns = DISRUPTION_NS;
	else
		return false;
	if (!context_is_due(context, devices_reloaded_ns(devices) + pause_ns))
		return false;
	INVARIANT(context_devices_exist(context) && !context_devices_are_halted(context));
	INVARIANT(!context->superblock.proposal.wanted && devices_applying(devices) == NULL);
	INVARIANT(context->host->now_ns >= devices_reloaded_ns(devices) + RETRY_SOON_NS);
	devices_reload(devices, writes_fail);
	return true;
}
