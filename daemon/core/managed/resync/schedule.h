/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides which window is copied next, how large it is, and when.
 *
 * Regions with write-intent bits are skipped, and their writers get a yield request (intent/yield.h).
 */
#ifndef DAEMON_CORE_MANAGED_RESYNC_SCHEDULE_H
#define DAEMON_CORE_MANAGED_RESYNC_SCHEDULE_H

#include "daemon/core/managed/intent/linger.h"

struct schedule {
	const struct context *context;
	struct linger *linger;

	region_t cursor;
	unsigned doublings;

	struct window yield;
	bool has_priority;		   /* the request is that of a resync */
	bool slides;			   /* it moves on with the copy, without a pause */
	struct window ahead;		   /* joins the request at `ahead_ns`; count 0: nothing does */
	uint64_t ahead_ns, ahead_delay_ns; /* the delay counts from the start of a window */
	uint64_t yield_begun_ns, yield_renewed_ns, rest_until_ns;

	unsigned busy_windows;	/* in a row */
	uint64_t busy_pause_ns; /* after the last of them */
	node_id_t unreachable;	/* the first such node when a window was last busy */
	uint64_t retry_ns;
	uint64_t rate_bytes, rate_until_ns; /* the rate limit, and the pause that it demands */
	bool is_working; /* since the first window; only then do waits count towards the pause */

	uint64_t clock_ns, copied_bytes;
	uint64_t lock_ns, skipped_bytes;     /* of the last window */
	uint64_t measured_bytes, copying_ns; /* of the windows that were mostly written */
};

/* --- where --- */

/* The next window of `work` from `cursor` on that has no write-intent bit; count 0 if there is none. */
struct window schedule_choose(struct schedule *schedule, const struct region_set *work, region_t cursor,
			      uint32_t max_regions);

/* Where resync continues. */
region_t schedule_cursor(const struct schedule *schedule);
void schedule_skip(struct schedule *schedule, struct window window);

/* The size of a resync window. It grows, because each window costs several flushes. */
uint32_t schedule_window_regions(const struct schedule *schedule);

/* --- yield requests --- */

/* The regions that other nodes are asked to yield; count 0 if there is no request. */
struct window schedule_yield_request(const struct schedule *schedule);
void schedule_request_yield(struct schedule *schedule, region_t region);
void schedule_withdraw_yield(struct schedule *schedule);

/* Request the next window if it is time. Call it while a window is being locked or copied. */
void schedule_look_ahead(struct schedule *schedule);

/* The request is so old that a bit which is still broadcast may be wrong. The disks then decide. */
bool schedule_yield_is_overdue(const struct schedule *schedule);
void schedule_renew_yield(struct schedule *schedule);

/* --- when --- */

/* The earliest time for the next window. With `incoherent`, that is not before the yield request is overdue again. */
uint64_t schedule_start_ns(struct schedule *schedule, bool incoherent);

/* No window starts for that long. */
void schedule_delay(struct schedule *schedule, uint64_t delay_ns);
uint64_t schedule_retry_ns(const struct schedule *schedule);

/* The start time has not come yet. */
void schedule_wait(struct schedule *schedule, uint64_t start_ns);

/* There is no work, or it may not be done now. */
void schedule_stop(struct schedule *schedule);

/* All remaining regions have write-intent bits. */
void schedule_wait_for_writers(struct schedule *schedule);

/* A locked window had a write-intent bit or another lock. Back off exponentially, until a window is free. */
void schedule_window_was_busy(struct schedule *schedule, struct window window);
bool schedule_is_blocked(const struct schedule *schedule); /* no window has been free for about 10 s */
void schedule_window_was_free(struct schedule *schedule);

/* --- accounting --- */

/* A window or a flush begins. */
void schedule_start_clock(struct schedule *schedule);
void schedule_note_locked(struct schedule *schedule);
void schedule_note_skipped(struct schedule *schedule, uint64_t skipped_bytes); /* before the next function */
void schedule_count_window(struct schedule *schedule, struct window window);
void schedule_limit_rate(struct schedule *schedule, struct window window); /* for one that was only read */
void schedule_count_flush(struct schedule *schedule);
uint64_t schedule_copied_bytes(const struct schedule *schedule);

void schedule_check_invariants(const struct schedule *schedule);

#endif
