/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Has the table helper, a separate process, give the mirror's device-mapper devices the tables that they
 * should have (the plan, see plan.h). Also tracks the leg status that the kernel reports.
 *
 * The mirror's table is reloaded when a leg or the order of the legs has changed, when the table has seen an
 * error (hazards K1, K5 and K9), and when a resync needs regions that the kernel keeps writing to.
 */
#ifndef DAEMON_CORE_MANAGED_DM_DEVICES_H
#define DAEMON_CORE_MANAGED_DM_DEVICES_H

#include "daemon/core/managed/device_damage.h"
#include "daemon/core/managed/dm/discards.h"
#include "daemon/core/managed/dm/reconnect.h"
#include "daemon/core/managed/dm/shortcut.h"
#include "daemon/core/managed/dm/top.h"

struct devices {
	struct context *context;
	struct yield *yield;
	struct tables *tables;
	struct reconnect *reconnect;
	struct shortcut *shortcut;

	struct machine process;
	struct table_plan applied, plan;
	struct top top;
	struct discards discards;
	bool reload, fail_queued;
	bool holds_reads; /* the running helper was told not to resume reads */
	leg_set_t preferred;
	char spread_failure[SPREAD_FAILURE_BYTES];
	uint64_t spread_failed_ns;
	enum { STOP_NOT_NEEDED, STOP_PENDING, STOP_FREEZING, STOP_DONE } stop;
	unsigned failures; /* the number of table changes that have failed in a row */
	uint64_t begun_ns, retry_ns, reloaded_ns;
	leg_set_t rejected; /* the legs whose disk the kernel must no longer use */
	/*
	 * The pause before the last retry of a failed table change. It is reset to 0 once the devices have
	 * the right tables, or when the heartbeat check rejects a further disk.
	 */
	uint64_t pause_ns;
	int error;
	char error_text[256];
	struct device_damage damage;

	struct mirror_health health;
	uint64_t health_requests, health_replies, removal_ticket;
	/* The number of the first request for the legs' status since the last successful table change. */
	uint64_t plan_ticket;
	uint64_t errors_ns;
	/* When a reload has last let queued I/O fail, and the legs that were not flushed since (hazard K31). */
	uint64_t released_ns;
	leg_set_t unflushed;
};

/* `exist` is true if a previous daemon has left devices. */
void dm_devices_init(struct devices *devices, struct context *context, struct yield *yield,
		     struct tables *tables, struct reconnect *reconnect, struct shortcut *shortcut,
		     bool exist);

/* --- state --- */

/* True if the devices have the tables that they should have, and no change is pending. */
bool devices_are_current(const struct devices *devices);

/* True if no application can write: the mirror or all its legs are suspended, or it has no devices. */
bool devices_are_quiesced(const struct devices *devices);

/*
 * True if the devices let this node vote for the proposed leg change: no write can complete, and nothing is
 * read from a leg that does not stay in sync.
 */
bool devices_allow_vote(const struct devices *devices);

/* True if no table, whether present or being loaded, maps a disk that has failed or has left the mirror. */
bool devices_map_only_members(const struct devices *devices);

/* Returns the table change that the helper process is applying, or NULL if it is applying none. */
const struct table_plan *devices_applying(const struct devices *devices);

/*
 * Returns since when the helper process has been trying to suspend all legs with their present tables, or
 * NEVER_NS if it is not trying that.
 */
uint64_t devices_stopping_since_ns(const struct devices *devices);

/* Returns the last table change that was handed to the helper process, whether or not it has succeeded. */
const struct table_plan *devices_last_plan(const struct devices *devices);

/* True while this daemon is suspending the mirror, to reload it or to hold its I/O. */
bool devices_are_suspending(const struct devices *devices);

/*
 * True while this daemon reloads a running mirror in such a way that the kernel will repeat the failed writes
 * and flushes, instead of returning their errors.
 */
bool devices_repeat_failed_io(const struct devices *devices);

/* These return the result of the last table change: 0, or a negative errno and its message. */
int devices_error(const struct devices *devices);
const char *devices_error_text(const struct devices *devices);

/* True if creating the devices has failed, and has never succeeded. Some devices may still exist. */
bool devices_creation_has_failed(const struct devices *devices);

/* --- changes --- */

/*
 * Requests a reload of the mirror's table. With `fail_queued`, the writes that the old table has queued fail
 * instead of being repeated (hazard K7).
 */
void devices_reload(struct devices *devices, bool fail_queued);

/* Call this when a table resumes. A running reload that lets queued I/O fail has done so by then. */
void devices_note_release(struct devices *devices);

/*
 * Returns the legs in sync that need a flush before any write may begin. A reload may have failed a flush
 * whose error the kernel has dropped (hazard K31). Report each successful flush with the time of its start.
 */
leg_set_t devices_unflushed_legs(const struct devices *devices);
void devices_note_flush(struct devices *devices, leg_set_t legs, uint64_t begun_ns);

bool devices_reload_is_pending(const struct devices *devices);
bool devices_reconnect_is_interrupted(const struct devices *devices);

/*
 * True if the table may write to the source alone, without a mark, because the kernel has reconnected to the
 * daemon or a log request may have failed (hazards K2 and K21). A region could then differ again after its
 * resync.
 */
bool devices_may_write_unmarked(const struct devices *devices);
uint64_t devices_reloaded_ns(const struct devices *devices);

/*
 * devices_prefer() chooses the legs to read from after the next reload; an empty set means the source.
 * devices_preferred() returns the set that the last reload has put into effect.
 */
void devices_prefer(struct devices *devices, leg_set_t legs);
leg_set_t devices_preferred(const struct devices *devices);

/*
 * These return why and when the last attempt to spread reads over several legs has failed, so that the source
 * is read instead. The text is empty if it has not failed.
 */
const char *devices_spread_failure(const struct devices *devices);
uint64_t devices_spread_failed_ns(const struct devices *devices);
void devices_forget_spread_failure(struct devices *devices);

/*
 * Requests that the leg devices that a previous daemon has left be suspended, because this daemon cannot
 * verify their disks. Nothing else would stop reads, which do not wait for the daemon (hazard S5).
 */
void devices_stop_inherited(struct devices *devices);
bool devices_are_stopped(const struct devices *devices);

/*
 * Removes the devices that a previous daemon has left, after devices_stop_inherited(). Returns false if their
 * legs have not been suspended yet, or a table change is still running.
 */
bool devices_remove_inherited(struct devices *devices);

/*
 * Requests that all legs be suspended with their present tables, which needs no working disk and no table
 * load. The legs resume when the mirror is active and no leg change is proposed.
 */
void devices_freeze(struct devices *devices);

/*
 * Call when a helper process of the previous daemon has created the devices only after this daemon started.
 */
void devices_appeared(struct devices *devices);

/*
 * Call before the devices are removed. The removal then waits for a last status of the table, which may show
 * a failed flush (hazard K6).
 */
void devices_prepare_removal(struct devices *devices);

/* Call when the devices could not be removed and stay in use. Forgets the error of that removal. */
void devices_cancel_removal(struct devices *devices);

bool devices_advance(struct devices *devices);
void devices_applied(struct devices *devices, const struct event *event);

/* --- changes by other programs --- */

/*
 * Checks with `inspect` whether another program has removed, renamed or reloaded a device (hazard S8).
 * `result` is the EVENT_TABLES that the core is about to receive, or NULL.
 */
void devices_inspect(struct devices *devices, const struct event *result, inspect_fn *inspect);

/*
 * These return what devices_inspect() has last found, or NULL: a change by another program, or an obstacle
 * with which the mirror still works. devices_damage_text() describes either, in words that follow the device's
 * name in a sentence.
 */
const struct device_damage *devices_damage(const struct devices *devices);
const struct device_damage *devices_obstacle(const struct devices *devices);
const char *devices_damage_text(const struct devices *devices);

/* Requests that every device get its proper name and a new table, and that missing ones be created. */
bool devices_need_restoring(const struct devices *devices);
void devices_restore(struct devices *devices);

/* --- the status of the legs --- */

/*
 * Asks the kernel for the status of the legs. Returns the number of this request, for which
 * devices_health_is_known() becomes true when that status has arrived.
 */
uint64_t devices_request_health(struct devices *devices);
bool devices_health_is_known(const struct devices *devices, uint64_t ticket);
void devices_health_arrived(struct devices *devices, const struct mirror_health *letters, bool requested);

/*
 * Returns the leg's character in `dmsetup status`: A if it is alive, R after a failed read, D after a failed
 * write, F after a failed flush; 0 if it is not known.
 */
char devices_health(const struct devices *devices, unsigned leg);

/*
 * These tell whether all legs of the table are alive, and whether any has had a read error. Both are false
 * while there is no status.
 */
bool devices_have_no_errors(const struct devices *devices);
bool devices_have_read_error(const struct devices *devices);

/* True if a read of the source has failed, so that all reads now take the slow path through NAME:logged. */
bool devices_reads_are_diverted(const struct devices *devices);

/* True if a read has failed on the source and then also through NAME:logged, so that all reads fail. */
bool devices_reads_fail(const struct devices *devices);

/*
 * True if reads pass through NAME:logged, where they queue behind the writes, and no leg is suspended that
 * could hold them up instead.
 */
bool devices_reads_follow_writes(const struct devices *devices);

/* True if the leg is not out, and a write or flush of the kernel has failed on it. */
bool devices_leg_fails_writes(const struct devices *devices, unsigned leg);

/* Returns when the kernel last returned errors to applications, or 0 if it never has. */
uint64_t devices_errors_ns(const struct devices *devices, uint64_t now_ns);

void devices_check_invariants(const struct devices *devices);
void devices_check_waits(const struct devices *devices);

#endif
