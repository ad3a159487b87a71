/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/dm/io_health.h"

#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/metadata/disks.h"
#include "daemon/core/managed/metadata/progress.h"
#include "daemon/core/managed/metadata/superblock.h"
#include "daemon/core/timers.h"

static uint64_t longer(uint64_t a_ns, uint64_t b_ns)
{
	return a_ns > b_ns ? a_ns : b_ns;
}

static uint64_t age_ns(uint64_t since_ns, uint64_t now_ns)
{
	return now_ns > since_ns ? now_ns - since_ns : 0;
}

/* --- events --- */

/* True unless an error or a leg change may make the kernel hold requests. */
static bool is_undisturbed(const struct io_health *health)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (io_health_leg_has_errors(health, leg))
			return false;
	return context_is_active(health->context) && !health->context->superblock.proposal.wanted;
}

bool io_health_sample(struct io_health *health, uint64_t now_ns, const struct io_sample *sample,
		      bool requests_wait)
{
	struct io_counters counters = sample->mirror;
	uint64_t worked_ns;

	if (!counters.suspended)
		health->suspended_ns = 0;
	else if (health->suspended_ns == 0)
		health->suspended_ns = now_ns;
	/*
	 * Count the device as suspended as soon as this daemon begins to suspend it. Held writes leave the
	 * statistics before the kernel reports the device as suspended.
	 */
	counters.suspended |= health->suspending && devices_applying(health->devices) != NULL;
	io_wait_limit(&health->mirror, longer(health->drained_ns, top_drained_ns(&health->devices->top)));
	io_wait_update(&health->mirror, now_ns, &counters);
	if (devices_applying(health->devices) == NULL)
		health->mirror.undeferred_ns = now_ns;
	/* The writes that a reload has deferred need a moment to ask the log again. */
	if (devices_applying(health->devices) == NULL && !counters.suspended && !requests_wait &&
	    now_ns >= health->changed_ns + RETRY_SOON_NS && is_undisturbed(health))
		health->admitted_ns = now_ns;
	for (unsigned leg = 0; leg < LEGS; leg++) {
		/*
		 * Ignore the suspend of a leg device. The daemon does that for a leg change, so it does not
		 * show a fault of the disk.
		 */
		counters = sample->legs[leg];
		counters.suspended = false;
		/*
		 * Ignore the reads of a leg that is not in sync. They go to the source, and so say nothing
		 * about the leg's own disk.
		 */
		if (health->context->superblock.legs[leg].state != LEG_GOOD)
			counters.queues[IO_READS].in_flight = 0;
		io_wait_update(&health->legs[leg], now_ns, &counters);
	}
	worked_ns = io_flow_update(&health->flow, now_ns, sample, health->legs, LEGS);
	io_wait_excuse(&health->mirror, IO_WRITES, worked_ns);
	/*
	 * Reads normally do not queue behind writes, so their wait counts even while the legs work on a
	 * backlog of writes. It does not count while a table change waits for that backlog, or if the reads
	 * pass through NAME:logged, where they do queue behind the writes.
	 */
	if ((progress_is_credible(health->context) && devices_applying(health->devices) != NULL) ||
	    devices_reads_follow_writes(health->devices))
		io_wait_excuse(&health->mirror, IO_READS, worked_ns);
	return worked_ns > 0;
}

void io_health_note_requeue(struct io_health *health, bool is_ending)
{
	health->mirror.requeued = true;
	health->suspending = is_ending;
}

/*
 * A reload waits for all requests that have reached the legs, and so ends their wait. On a slow disk, nothing
 * else may show that, because each reload carries the wait over to the next.
 *
 * If a reload of NAME fails, NAME resumes and releases the I/O that it had deferred. The statistics count
 * those requests as new, so their earlier wait must be carried over.
 */
void io_health_plan_ends(struct io_health *health, int error)
{
	const struct table_plan *plan = devices_applying(health->devices);

	health->mirror.requeued |= error != 0 && plan != NULL && plan->restack_s > 0;
	health->suspending = false;
	health->changed_ns = health->context->host->now_ns;
	if (error == 0 && plan != NULL && plan->replace && is_undisturbed(health))
		health->drained_ns = longer(health->drained_ns, health->admitted_ns);
	else
		health->admitted_ns = 0;
}

bool io_health_is_suspended(const struct io_health *health)
{
	return health->mirror.blocked;
}

bool io_health_stays_suspended(const struct io_health *health)
{
	return health->suspended_ns != 0 &&
	       age_ns(health->suspended_ns, health->mirror.sampled_ns) >= IO_OUTAGE_NS;
}

/* --- errors --- */

/*
 * True if the devices pass I/O to the disks. They still do on a node that is stopping its writes, until they
 * are suspended, which may take long.
 */
static bool passes_io(const struct context *context)
{
	return context_is_active(context) ||
	       (context_phase(context) == PHASE_HOLDING && context_devices_exist(context) &&
		!context_devices_are_halted(context));
}

bool io_health_leg_has_errors(const struct io_health *health, unsigned leg)
{
	const struct context *context = health->context;

	return passes_io(context) && context->superblock.legs[leg].state != LEG_OUT &&
	       (!disks_works(context, leg) || devices_leg_fails_writes(health->devices, leg));
}

bool io_health_is_failing(const struct io_health *health, uint64_t now_ns)
{
	const struct table_plan *plan = devices_applying(health->devices);
	uint64_t errors_ns = devices_errors_ns(health->devices, now_ns);

	if ((errors_ns != 0 && now_ns < errors_ns + IO_OUTAGE_NS) || (plan != NULL && plan->fail_held))
		return true;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (health->context->superblock.legs[leg].state == LEG_GOOD &&
		    !io_health_leg_has_errors(health, leg))
			return false;
	return passes_io(health->context);
}

/* --- waits --- */

/*
 * Returns the time since `since_ns`, less the time that writes spend in the queue of this busy leg. That time
 * counts three times, because a mark passes through the disk's queue as a write, a flush and a read.
 */
static uint64_t unexplained_age_ns(const struct io_wait *leg, uint64_t since_ns, uint64_t now_ns)
{
	return age_ns(3 * io_backlog_ns(leg), age_ns(since_ns, now_ns));
}

uint64_t io_health_own_wait_ns(const struct io_health *health, uint64_t since_ns, uint64_t now_ns)
{
	const struct io_wait *busiest = health->legs;

	for (unsigned leg = 1; leg < LEGS; leg++)
		if (io_backlog_ns(&health->legs[leg]) > io_backlog_ns(busiest))
			busiest = &health->legs[leg];
	return unexplained_age_ns(busiest, since_ns, now_ns);
}

uint64_t io_health_backlog_ns(const struct io_health *health)
{
	return io_backlog_ns(&health->mirror);
}

/*
 * True if a restarted daemon has found a disk for this leg that the existing leg device does not use, such as
 * one that has left the mirror. The waits of the leg device then say nothing about that disk.
 */
static bool has_unused_disk(const struct context *context, unsigned leg)
{
	const struct leg_disk *disk = disks_get(context, leg);

	return context_has_superblock(context) && !phase_has(context, TRAIT_LOADED) &&
	       disk->traits.mapped_bytes == 0 && uuid_equal(&disk->id, &context->superblock.legs[leg].disk);
}

uint64_t io_health_leg_wait_ns(const struct io_health *health, unsigned leg, uint64_t now_ns)
{
	const struct context *context = health->context;

	if (context->superblock.legs[leg].state == LEG_OUT)
		return 0;
	/* Include the daemon's own I/O, whose heartbeats reveal a hang while no application uses the disk. */
	return longer(has_unused_disk(context, leg) ? 0 : io_wait_ns(&health->legs[leg]),
		      unexplained_age_ns(&health->legs[leg], disk_io_stuck_since_ns(context, leg), now_ns));
}

static uint64_t slot_write_wait_ns(const struct io_health *health, uint64_t now_ns)
{
	return io_health_own_wait_ns(health, disk_io_begun_ns(health->context, FOR_SLOT_WRITE, ALL_LEGS),
				     now_ns);
}

static void add_if_hanging(const struct context *context, leg_set_t legs, uint64_t wait_ns,
			   struct io_hang *hang)
{
	if (wait_ns < DISK_SILENT_NS || wait_ns <= disk_io_pace_ns(context, legs))
		return;
	hang->legs |= legs;
	hang->wait_ns = longer(hang->wait_ns, wait_ns);
}

struct io_hang io_health_hang(const struct io_health *health, uint64_t now_ns)
{
	const struct context *context = health->context;
	leg_set_t writing = disk_io_slot_write_suspects(context);
	struct io_hang hang = {0};

	for (unsigned leg = 0; leg < LEGS; leg++)
		add_if_hanging(context, leg_bit(leg), io_health_leg_wait_ns(health, leg, now_ns), &hang);
	/*
	 * A stuck write of this node's slot goes to several disks, and does not show which one hangs. So
	 * blame those of its disks that are already known to hang, or else all of them. Once a disk has been
	 * closed because its leg is being failed, that write is the only sign of the hang.
	 */
	add_if_hanging(context, (writing & hang.legs) != 0 ? writing & hang.legs : writing,
		       slot_write_wait_ns(health, now_ns), &hang);
	hang.holds_requests = hang.legs != 0 &&
			      (io_wait_ns(&health->mirror) > 0 || (writing & hang.legs) != 0);
	return hang;
}

uint64_t io_health_wait_ns(const struct io_health *health, uint64_t now_ns)
{
	uint64_t wait_ns = longer(io_wait_ns(&health->mirror), slot_write_wait_ns(health, now_ns));

	for (unsigned leg = 0; leg < LEGS; leg++)
		wait_ns = longer(wait_ns, io_health_leg_wait_ns(health, leg, now_ns));
	return wait_ns;
}
