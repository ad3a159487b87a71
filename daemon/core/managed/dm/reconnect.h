/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handles the times in which the kernel may write to one leg without a mark. That can happen in a log
 * reconnect, between the CTR and the RESUME that the kernel repeats after it has found no daemon (hazard K2).
 * It can also happen after a log request has failed in the kernel (hazard K21).
 *
 * So before CTR is answered, this module sets the reconnect flag in the slot header (`reconnect_open`), which
 * no other module changes. A daemon that finds the flag set rebuilds all legs but the source. If a failed
 * request is only suspected, the flag stays clear, and the legs are resynced without changing their states.
 *
 * Example: the daemon answers CTR and is killed. The kernel writes to the source alone. The next daemon finds
 * the flag.
 */
#ifndef DAEMON_CORE_MANAGED_DM_RECONNECT_H
#define DAEMON_CORE_MANAGED_DM_RECONNECT_H

#include "daemon/core/managed/dm/table.h"

/* The progress of replacing a table whose log requests have failed, or may have failed. */
struct doubt {
	enum { DOUBT_NONE, DOUBT_AWAITS_RELOAD, DOUBT_RELOADING } state;
	/*
	 * The version of this node's slot that records the need for a rebuild or resync; 0 until the slot has
	 * been read.
	 */
	uint64_t version;
};

struct reconnect {
	const struct context *context;
	const struct tables *tables;
	struct machine state;
	/* Log requests have failed. This lasts until all legs but the source are rebuilding. */
	struct doubt distrust;
	/* Log requests may have failed. This lasts until the affected table is gone. */
	struct doubt suspicion;
};

void reconnect_init(struct reconnect *reconnect, const struct context *context, const struct tables *tables);

/*
 * Call when this node has read its slot header. If `reconnect_open` is set there, a daemon has ended while
 * the kernel was reconnecting to it, and writes may have reached the source alone.
 */
void reconnect_load(struct reconnect *reconnect);

/*
 * Call when the kernel reconnects to the daemon by repeating CTR. Durably sets the flag in the slot header
 * that says that the kernel may write to the source alone. Repeat the call until it returns true, and then
 * answer the CTR. The caller keeps `*version` with the request, and sets it to 0 at first.
 */
bool reconnect_begin(struct reconnect *reconnect, struct table *table, bool helper_runs, uint64_t *version);

/* Clears `reconnect_open` in the slot header once each table that has repeated CTR has sent its RESUME. */
void reconnect_check(struct reconnect *reconnect);

/*
 * Call when log requests have failed in the kernel, perhaps those of this mirror. As soon as the slot has
 * been read, records in its header that writes may have reached the source alone. Also has the table
 * reloaded.
 */
void reconnect_distrust(struct reconnect *reconnect);

/*
 * Call when failed log requests cannot be ruled out. Has the table reloaded, and all regions resynced
 * afterwards.
 */
void reconnect_suspect(struct reconnect *reconnect);
bool reconnect_is_suspected(const struct reconnect *reconnect);

/*
 * True if the disks record every rebuild or resync that failed, or possibly failed, log requests have made
 * necessary. The next daemon then need not repeat the calls of reconnect_distrust() and reconnect_suspect().
 */
bool reconnect_distrust_is_stored(const struct reconnect *reconnect);

/*
 * True if the table must be reloaded, for either of two reasons.
 *
 * The kernel has reconnected to the daemon, and a RESUME is overdue. The kernel repeats an unanswered CTR
 * after 15 s, but sends only one RESUME for both (hazard B12). The daemon expects one for each CTR, and only
 * a reload ends that wait.
 *
 * Or log requests may have failed. The table then keeps writing to one leg, or holding all writes, until a
 * reload that begins after the failure.
 */
bool reconnect_needs_reload(const struct reconnect *reconnect);
void reconnect_reload_begins(struct reconnect *reconnect);

/* Call when a reload has succeeded, or the devices were removed. */
void reconnect_table_ended(struct reconnect *reconnect, bool is_removed);

/*
 * True if all legs but the source need a rebuild, because a previous daemon ended while the kernel was
 * reconnecting to it, or log requests have failed.
 */
bool reconnect_is_interrupted(const struct reconnect *reconnect);

/*
 * Call when all legs but the source are rebuilding after reconnect_is_interrupted(). Clears the flag in the
 * slot header that demands that rebuild.
 */
void reconnect_repaired(struct reconnect *reconnect);

void reconnect_check_invariants(const struct reconnect *reconnect);

#endif
