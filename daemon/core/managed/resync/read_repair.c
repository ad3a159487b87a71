/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/resync/read_repair.h"

#include "common/invariant.h"
#include "daemon/core/timers.h"

void read_repair_note_read(struct read_repair *repair, region_t region)
{
	aging_set_rotate(&repair->reads, repair->context->host->now_ns, ERROR_KNOWN_NS);
	region_set_add(&repair->reads.current, region);
}

/*
 * The kernel does not say where a read has failed, so repair the regions for which it has recently sent the
 * log request of a read. Also repair recently written regions, because it sends no such request for a region
 * that it is writing to. Including all marked regions would be too much work (hazard C3).
 */
void read_repair_schedule(struct read_repair *repair)
{
	aging_set_collect(&repair->reads, &repair->pending);
	linger_add_written(repair->linger, &repair->pending);
}

void read_repair_request(struct read_repair *repair)
{
	const struct context *context = repair->context;

	if (!context_is_redundant(context) || !region_set_is_empty(&repair->pending) ||
	    !context_is_due(context, repair->next_request_ns))
		return;
	repair->next_request_ns = context->host->now_ns + DISRUPTION_NS;
	read_repair_schedule(repair);
}

void read_repair_check_legs(struct read_repair *repair)
{
	if (!context_is_redundant(repair->context))
		region_set_clear(&repair->pending);
}

/* --- the job --- */

static bool has_work(const struct job *job)
{
	return !region_set_is_empty(&((const struct read_repair *)job)->pending);
}

static struct window choose(struct job *job)
{
	struct read_repair *repair = (struct read_repair *)job;

	INVARIANT(context_is_redundant(repair->context));
	return schedule_choose(repair->schedule, &repair->pending, 0,
			       context_window_regions(repair->context));
}

/*
 * When the last region is repaired, reload the dm-mirror table if it has seen a read error. Until that
 * reload, the kernel reads another leg than the source.
 */
static void finish(struct job *job, struct window window)
{
	struct read_repair *repair = (struct read_repair *)job;

	region_set_remove_range(&repair->pending, window.first, window_limit(window));
	if (region_set_is_empty(&repair->pending) && devices_have_read_error(repair->devices))
		devices_reload(repair->devices, false);
}

struct job *read_repair_init(struct read_repair *repair, const struct context *context,
			     const struct linger *linger, struct devices *devices, struct schedule *schedule)
{
	repair->job = (struct job){.merges = true, .has_work = has_work, .choose = choose, .finish = finish};
	repair->context = context;
	repair->linger = linger;
	repair->devices = devices;
	repair->schedule = schedule;
	return &repair->job;
}

void read_repair_fini(struct read_repair *repair)
{
	aging_set_fini(&repair->reads);
	region_set_fini(&repair->pending);
}
