/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Applies the plan for the mirror's device-mapper devices, and tracks the leg status that the kernel reports.
 *
 * The mirror's table is reloaded when a leg or the order of the legs has changed, when it has seen an error (hazards K1, K5 and
 * K9), and when its active regions block a resync.
 */
#ifndef DAEMON_CORE_MANAGED_DM_DEVICES_H
#define DAEMON_CORE_MANAGED_DM_DEVICES_H

#include "daemon/core/managed/device_damage.h"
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
	bool reload, fail_queued;
	leg_set_t preferred;
	char spread_failure[SPREAD_FAILURE_BYTES];
	uint64_t spread_failed_ns;
	enum { STOP_NOT_NEEDED, STOP_PENDING, STOP_FREEZING, STOP_DONE } stop;
	unsigned failures; /* of plans, in a row */
	uint64_t begun_ns, retry_ns, reloaded_ns;
	leg_set_t rejected; /* the legs whose disk the kernel must no longer use */
	uint64_t pause_ns;  /* before the last retry; 0 once the devices are current or a disk is rejected */
	int error;
	char error_text[256];
	struct device_damage damage;

	struct mirror_health health;
	uint64_t health_requests, health_replies, removal_ticket;
	uint64_t plan_ticket; /* of the first status after the last plan that succeeded */
	uint64_t errors_ns;
};

/* `exist` if a previous daemon has left devices. */
void dm_devices_init(struct devices *devices, struct context *context, struct yield *yield,
		     struct tables *tables, struct reconnect *reconnect, struct shortcut *shortcut,
		     bool exist);

/* --- state --- */

/* The devices match the plan, and no change is pending. */
bool devices_are_current(const struct devices *devices);

/* No application can write: the mirror is suspended, is frozen or has no devices. */
bool devices_are_quiesced(const struct devices *devices);

/* No write completes, and none is read from a leg that the open proposal does not keep. */
bool devices_allow_vote(const struct devices *devices);

/* No table, present or being loaded, has a disk that is not a member. */
bool devices_map_only_members(const struct devices *devices);

/* The plan that the table process is working on; NULL if it is not running. */
const struct table_plan *devices_applying(const struct devices *devices);

/* Since when the table process has been trying to suspend all legs as they are; NEVER_NS if it is not. */
uint64_t devices_stopping_since_ns(const struct devices *devices);

/* The last plan that was handed to the table process. */
const struct table_plan *devices_last_plan(const struct devices *devices);

/* This daemon is suspending the mirror, to reload it or to hold its I/O. */
bool devices_are_suspending(const struct devices *devices);

/* It is reloading a running mirror, and the kernel will repeat the failed writes and flushes instead of returning their errors. */
bool devices_repeat_failed_io(const struct devices *devices);

/* The result of the last change: 0, or a negative errno and its message. */
int devices_error(const struct devices *devices);
const char *devices_error_text(const struct devices *devices);

/* No plan has succeeded yet, and one has failed. It may have left devices all the same. */
bool devices_creation_has_failed(const struct devices *devices);

/* --- changes --- */

/* Reload the mirror's table. With `fail_queued`, the writes that the old table has queued fail. */
void devices_reload(struct devices *devices, bool fail_queued);
bool devices_reload_is_pending(const struct devices *devices);
bool devices_reconnect_is_interrupted(const struct devices *devices);

/* The table may write to the source alone, so a region could differ again after its resync (hazards K2 and K21). */
bool devices_may_write_unmarked(const struct devices *devices);
uint64_t devices_reloaded_ns(const struct devices *devices);

/* Read from these legs, or from the source if the set is empty. The second function returns what the last reload has set up. */
void devices_prefer(struct devices *devices, leg_set_t legs);
leg_set_t devices_preferred(const struct devices *devices);

/* Why and when the last reload for several legs has set up the source instead. The text is empty if it has not. */
const char *devices_spread_failure(const struct devices *devices);
uint64_t devices_spread_failed_ns(const struct devices *devices);
void devices_forget_spread_failure(struct devices *devices);

/* Reads do not wait for the daemon. So if it cannot vouch for the disks of inherited devices, it suspends their legs. */
void devices_stop_inherited(struct devices *devices);
bool devices_are_stopped(const struct devices *devices);

/* Remove them after that. Returns false if they have not been stopped yet. */
bool devices_remove_inherited(struct devices *devices);

/* Suspend all legs as they are, which needs no disk and no new table. They resume when the mirror is active without a proposal. */
void devices_freeze(struct devices *devices);

/* A table process of the previous daemon has created the devices only now. */
void devices_appeared(struct devices *devices);

/* Read the status before the devices are removed, because the table may know of a failed flush. */
void devices_prepare_removal(struct devices *devices);

/* The devices could not be removed, and stay in use. Forget that error. */
void devices_cancel_removal(struct devices *devices);

bool devices_advance(struct devices *devices);
void devices_applied(struct devices *devices, const struct event *event);

/* --- changes by other programs --- */

/* `result` is the EVENT_TABLES that is about to arrive, or NULL. */
void devices_inspect(struct devices *devices, const struct event *result, inspect_fn *inspect);

/* What the last inspection has found; NULL if nothing. The text follows the name of the device in a sentence. */
const struct device_damage *devices_damage(const struct devices *devices);
const char *devices_damage_text(const struct devices *devices);

/* Give every device its name and a new table, and create those that are missing. */
void devices_restore(struct devices *devices);

/* --- the status of the legs --- */

/* Returns the ticket for devices_health_is_known(). */
uint64_t devices_request_health(struct devices *devices);
bool devices_health_is_known(const struct devices *devices, uint64_t ticket);
void devices_health_arrived(struct devices *devices, const struct mirror_health *letters, bool requested);

/* The letter of `dmsetup status`: A is alive, R a failed read, D a failed write, F a failed flush; 0 if it is not known. */
char devices_health(const struct devices *devices, unsigned leg);

/* Over all legs of the table. Both are false without a status. */
bool devices_have_no_errors(const struct devices *devices);
bool devices_have_read_error(const struct devices *devices);

/* After a read error on the source, all reads take the slow way through the logged mirror. */
bool devices_reads_are_diverted(const struct devices *devices);

/* That way has failed too, so all reads fail. */
bool devices_reads_fail(const struct devices *devices);

/* Diverted reads queue behind the writes, and none can be held in a suspended leg instead. */
bool devices_reads_follow_writes(const struct devices *devices);

/* The leg is not out, and a write or flush of the kernel has failed on it. */
bool devices_leg_fails_writes(const struct devices *devices, unsigned leg);

/* When the kernel last returned errors to applications; 0 if it never has. */
uint64_t devices_errors_ns(const struct devices *devices, uint64_t now_ns);

void devices_check_invariants(const struct devices *devices);
void devices_check_waits(const struct devices *devices);

#endif
