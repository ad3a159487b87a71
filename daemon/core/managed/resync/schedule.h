/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides which window (run of regions) is copied next, how large it is, and when.
 *
 * Marked regions are skipped, and their writers are asked to clear their marks there, which is called a yield
 * request (intent/yield.h). After a request, the next one normally waits for a pause, so that the writers get
 * their share of the time. But if a writer has so many marks that few of its writes meet any one window, the
 * request "slides": it moves on with the copy, without a pause (DATA-PATH 3.1).
 */
#ifndef DAEMON_CORE_MANAGED_RESYNC_SCHEDULE_H
#define DAEMON_CORE_MANAGED_RESYNC_SCHEDULE_H

#include "daemon/core/managed/intent/linger.h"

struct schedule {
	const struct context *context;
	struct linger *linger;

	region_t cursor;
	/* How many times the configured window size (--copy-window) is doubled for a resync. */
	unsigned doublings;

	struct window yield;
	/* True if a resync, not a verify or read repair, asks the writers to clear their marks in `yield`. */
	bool has_priority;
	/*
	 * True if `yield`, the range in which the writers must clear their marks, moves on with the copy.
	 * Otherwise each such request is followed by a pause for the writers.
	 */
	bool slides;
	/*
	 * The window after the one being copied. At `ahead_ns` it is added to `yield`, the range in which the
	 * writers are asked to clear their marks. Count 0: none.
	 */
	struct window ahead;
	/*
	 * When the writers will be asked to clear their marks in the next window (`ahead`), and how long
	 * after the start of the current window's copy that is.
	 */
	uint64_t ahead_ns, ahead_delay_ns;
	uint64_t yield_begun_ns, yield_renewed_ns, rest_until_ns;

	/* How many windows in a row could not be copied because of a mark or another node's lock. */
	unsigned busy_windows;
	/* The pause after the last attempt to copy regions that met a mark or another node's lock. */
	uint64_t busy_pause_ns;
	/*
	 * The lowest ID of a node that was outside the CPG group, but not known to be dead, when a mark or
	 * another node's lock last prevented a copy; NODE_NONE if there was none.
	 */
	node_id_t unreachable;
	uint64_t retry_ns;
	/* The rate limit in bytes per second, and the end of the pause that it demands. */
	uint64_t rate_bytes, rate_until_ns;
	/*
	 * True if the copier has had work without a break since it began a copy. Time spent waiting counts
	 * towards the pauses of the resync's rate limit only then, so that an idle period does not allow a
	 * burst.
	 */
	bool is_working;

	uint64_t clock_ns, copied_bytes;
	/* How long the last window took to lock, and how many of its bytes needed no write. */
	uint64_t lock_ns, skipped_bytes;
	/*
	 * The bytes and time from which the resync speed is computed. Windows in which most bytes needed no
	 * write are left out.
	 */
	uint64_t measured_bytes, copying_ns;
};

/* --- where --- */

/*
 * Returns the next window of `work` without a mark, searching from `cursor`; an empty window if there is
 * none. This also starts, moves or withdraws the request that writers clear their marks in a range. If that
 * request has long gone unanswered, its range is returned even if other nodes still broadcast marks there.
 */
struct window schedule_choose(struct schedule *schedule, const struct region_set *work, region_t cursor,
			      uint32_t max_regions);

/* The cursor is the region at which resync continues. schedule_skip() moves it behind the window. */
region_t schedule_cursor(const struct schedule *schedule);
void schedule_skip(struct schedule *schedule, struct window window);

/*
 * Returns the current size of a resync window, in regions. The size grows while copies are fast, because each
 * window costs several flushes.
 */
uint32_t schedule_window_regions(const struct schedule *schedule);

/* --- yield requests --- */

/*
 * Returns the range in which this node asks all nodes to clear their marks, or an empty window if there is no
 * request.
 */
struct window schedule_yield_request(const struct schedule *schedule);
void schedule_request_yield(struct schedule *schedule, region_t region);
void schedule_withdraw_yield(struct schedule *schedule);

/*
 * When it is time, ask the writers to clear their marks in the next window too, so that it is free when the
 * current copy ends. Call it while a window is being locked or copied.
 */
void schedule_look_ahead(struct schedule *schedule);

/*
 * True if this node has long been asking the writers to clear their marks in a range, and nothing there could
 * be copied. The marks that are still broadcast may then be outdated. So the regions are locked anyway, and
 * range_lock.c compares the broadcast marks with the bitmaps on the disks.
 */
bool schedule_yield_is_overdue(const struct schedule *schedule);
void schedule_renew_yield(struct schedule *schedule);

/* --- when --- */

/*
 * Returns the earliest time at which the next regions may be locked and copied: after the pause for the rate
 * limit, and after any delay before a retry.
 *
 * The caller sets `incoherent` if another node has long been reporting marks that this node cannot find on
 * the disks, so that the two nodes seem to see different storage. A prompt retry would not help then. So the
 * result is also no earlier than the time at which this node stops waiting for the writers to clear their
 * marks, and reads the disks again (schedule_yield_is_overdue()).
 */
uint64_t schedule_start_ns(struct schedule *schedule, bool incoherent);

/* Begin no lock or copy of further regions for `delay_ns`. */
void schedule_delay(struct schedule *schedule, uint64_t delay_ns);
uint64_t schedule_retry_ns(const struct schedule *schedule);

/*
 * Arm the timer for the next copy, which may begin at the future time `start_ns`. If the wait is a pause for
 * the rate limit, also withdraw the request that writers clear their marks.
 */
void schedule_wait(struct schedule *schedule, uint64_t start_ns);

/*
 * Call when there is nothing to copy or compare, or when that is not allowed now. This withdraws the request
 * that writers clear their marks.
 */
void schedule_stop(struct schedule *schedule);

/*
 * Call when all regions that remain to be copied are marked by writers. This arms the timer for the next
 * attempt.
 */
void schedule_wait_for_writers(struct schedule *schedule);

/*
 * Record that a locked window had a mark or another node's lock. The next attempts back off exponentially,
 * until a window is free.
 */
void schedule_window_was_busy(struct schedule *schedule, struct window window);
/* True if marks or other nodes' locks have blocked every attempted window for about 10 s. */
bool schedule_is_blocked(const struct schedule *schedule);
void schedule_window_was_free(struct schedule *schedule);

/* --- accounting --- */

/* Start to measure how long it takes to lock and copy a run of regions, or to flush the legs. */
void schedule_start_clock(struct schedule *schedule);
void schedule_note_locked(struct schedule *schedule);
/*
 * Record how many bytes of the regions just copied needed no write, for example because they are unallocated.
 * Call it before schedule_count_window().
 */
void schedule_note_skipped(struct schedule *schedule, uint64_t skipped_bytes);
void schedule_count_window(struct schedule *schedule, struct window window);
/*
 * Count regions that were only compared, not copied, against the resync's rate limit. For copied regions,
 * schedule_count_window() does that.
 */
void schedule_limit_rate(struct schedule *schedule, struct window window);
void schedule_count_flush(struct schedule *schedule);
uint64_t schedule_copied_bytes(const struct schedule *schedule);

void schedule_check_invariants(const struct schedule *schedule);

#endif
