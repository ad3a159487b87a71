/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/resync/read_repair.h"

#include <syslog.h>

#include "daemon/core/managed/metadata/disks.h"

#define READS_NS    (60 * CORE_NS_PER_S) /* a disk may retry for half a minute before it reports an error */
#define INTERVAL_NS (10 * CORE_NS_PER_S) /* between repairs, because each reload pauses writes */

void read_repair_note_read(struct read_repair *repair, region_t region)
{
	aging_set_rotate(&repair->reads, repair->context->host->now_ns, READS_NS);
	region_set_add(&repair->reads.current, region);
}

/* The kernel does not ask about reads in regions with writes in flight. All marks would be too many (hazard C3). */
void read_repair_collect_suspects(const struct read_repair *repair, struct region_set *regions)
{
	aging_set_collect(&repair->reads, regions);
	linger_add_written(repair->linger, regions);
}

void read_repair_request(struct read_repair *repair)
{
	const struct context *context = repair->context;

	if (!context_is_redundant(context) || !region_set_is_empty(&repair->pending) ||
	    !context_is_due(context, repair->next_request_ns))
		return;
	repair->next_request_ns = context->host->now_ns + INTERVAL_NS;
	read_repair_collect_suspects(repair, &repair->pending);
}

void read_repair_check_legs(struct read_repair *repair)
{
	if (!context_is_redundant(repair->context))
		region_set_clear(&repair->pending);
}

void read_repair_source_copy_failed(struct read_repair *repair, struct window window, unsigned target,
				    const struct event *event)
{
	const struct context *context = repair->context;
	unsigned source = context->superblock.source;

	if (event->io.errors[1] != 0) {
		disks_fail(context, target, "a write failed during resync");
	} else if ((superblock_in_sync(&context->superblock) & leg_set_except(source)) == 0) {
		(void)bad_blocks_add_lost(repair->bad, window, source, event->io.unreadable_bytes);
	} else if (bad_blocks_meet(repair->bad, window)) {
		disks_fail(context, source, "a block is still unreadable after read repair");
	} else {
		region_set_add_range(&repair->pending, window.first, window_limit(window));
		bad_blocks_add(repair->bad, window);
		repair->lost.count = 0;
	}
}

bool read_repair_has_failed(const struct read_repair *repair, region_t region, uint64_t *ret_offset_bytes)
{
	const struct superblock *label = &repair->context->superblock;

	*ret_offset_bytes = repair->lost_bytes != 0 ? repair->lost_bytes - label->data_offset_bytes
						    : (uint64_t)region * label->region_bytes;
	return window_contains(repair->lost, region);
}

/* --- the job --- */

static bool has_work(const struct job *job)
{
	return !region_set_is_empty(&((const struct read_repair *)job)->pending);
}

static struct window choose(struct job *job)
{
	struct read_repair *repair = (struct read_repair *)job;

	return schedule_choose(repair->schedule, &repair->pending, 0,
			       context_window_regions(repair->context));
}

static void first_pair(struct job *job, struct window window)
{
	const struct superblock *superblock = &((struct read_repair *)job)->context->superblock;

	(void)window;
	job->to = superblock->source;
	job->rest = superblock_in_sync(superblock) & ~leg_bit(job->to);
	job->from = job_take_leg(job);
}

/* A further leg is asked only for what the previous one could not read. */
static enum job_pair next_pair(struct job *job, struct window window, const struct event *event)
{
	(void)window;
	if (!job_copy_has_failed(event))
		return PAIRS_DONE;
	if (job->rest == 0 || event->io.errors[1] != 0)
		return PAIR_FAILED;
	job->from = job_take_leg(job);
	return PAIR_NEXT;
}

static enum job_step copied(struct job *job, struct window window, uint64_t rewritten_bytes)
{
	const struct context *context = ((struct read_repair *)job)->context;

	(void)window;
	if (rewritten_bytes > 0)
		log_mirror(context, LOG_WARNING,
			   "%s could not read %llu bytes. They were rewritten from the other leg. Next: "
			   "smartctl -a, to check whether the disk is wearing out",
			   disks_get(context, context->superblock.source)->path,
			   (unsigned long long)rewritten_bytes);
	return JOB_FLUSH;
}

/* A table that has seen a read error reads from the other leg until it is reloaded. */
static bool finish(struct job *job, struct window window)
{
	struct read_repair *repair = (struct read_repair *)job;

	region_set_remove_range(&repair->pending, window.first, window_limit(window));
	if (region_set_is_empty(&repair->pending) && devices_have_read_error(repair->devices))
		devices_reload(repair->devices, false);
	return true;
}

static void failed(struct job *job, struct window window, const struct event *event)
{
	struct read_repair *repair = (struct read_repair *)job;
	unsigned source = repair->context->superblock.source;
	struct window dropped = window;

	if (event->io.errors[1] != 0) {
		disks_fail(repair->context, source, "a write failed during resync");
	} else {
		/* The other regions of the window are still repaired. */
		dropped = bad_blocks_add_lost(repair->bad, window, job->from, event->io.unreadable_bytes);
		repair->lost = dropped;
		repair->lost_bytes = event->io.unreadable_bytes;
	}
	bad_blocks_remove(repair->bad, window);
	(void)finish(job, dropped);
}

void read_repair_init(struct read_repair *repair, const struct context *context, const struct linger *linger,
		      struct devices *devices, struct schedule *schedule, struct bad_blocks *bad)
{
	repair->job = (struct job){.kind = COPY_UNREADABLE,
				   .reads_other_leg = true,
				   .has_work = has_work,
				   .choose = choose,
				   .first_pair = first_pair,
				   .next_pair = next_pair,
				   .copied = copied,
				   .failed = failed,
				   .finish = finish};
	repair->context = context;
	repair->linger = linger;
	repair->devices = devices;
	repair->schedule = schedule;
	repair->bad = bad;
}

void read_repair_fini(struct read_repair *repair)
{
	aging_set_fini(&repair->reads);
	region_set_fini(&repair->pending);
}
