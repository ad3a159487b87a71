/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A kernel that found no daemon repeats CTR and RESUME for its table. Between the two it may write to one leg without a mark
 * (hazard K2, log reconnect). A request that fails in the kernel has the same effect (hazard K21).
 *
 * So the slot header records that interval before CTR is answered, and only this module changes that flag. A daemon that finds
 * it rebuilds the other legs. If such a failure is only suspected, the flag stays clear, and the legs are resynced in place.
 *
 * Example: the daemon answers CTR and is killed. The kernel writes to the source alone. The next daemon finds the flag.
 */
#ifndef DAEMON_CORE_MANAGED_DM_RECONNECT_H
#define DAEMON_CORE_MANAGED_DM_RECONNECT_H

#include "daemon/core/managed/dm/table.h"

/* About a table whose log requests have failed, or may have. */
struct doubt {
	enum { DOUBT_NONE, DOUBT_AWAITS_RELOAD, DOUBT_RELOADING } state;
	uint64_t version; /* of the slot that records it; 0 until the slot has been read */
};

struct reconnect {
	const struct context *context;
	const struct tables *tables;
	struct machine state;
	struct doubt distrust;	/* ends when the other legs are rebuilding */
	struct doubt suspicion; /* ends when the table is gone */
};

void reconnect_init(struct reconnect *reconnect, const struct context *context, const struct tables *tables);

/* This node has read its slot header. A flag that is set there means that a daemon ended during a reconnect. */
void reconnect_load(struct reconnect *reconnect);

/* Make the flag durable; returns true when CTR may be answered. `*version` belongs to the request, and begins as 0. */
bool reconnect_begin(struct reconnect *reconnect, struct table *table, bool helper_runs, uint64_t *version);

/* Clear the flag if no table owes a RESUME any more. */
void reconnect_check(struct reconnect *reconnect);

/* Requests have failed, perhaps those of this mirror. Set the flag, as soon as the slot has been read. */
void reconnect_distrust(struct reconnect *reconnect);

/* A failure cannot be ruled out. Reload the table, and resync all regions afterwards. */
void reconnect_suspect(struct reconnect *reconnect);
bool reconnect_is_suspected(const struct reconnect *reconnect);

/* The next daemon need not repeat either call. */
bool reconnect_distrust_is_stored(const struct reconnect *reconnect);

/*
 * The kernel repeats an unanswered CTR after 15 s, but sends only one RESUME (hazard B12). Only a reload ends that reconnect. A
 * distrusted table keeps writing to one leg, or holding all writes, until a reload that begins after the failure.
 */
bool reconnect_needs_reload(const struct reconnect *reconnect);
void reconnect_reload_begins(struct reconnect *reconnect);

/* A reload has succeeded, or the devices were removed. */
void reconnect_table_ended(struct reconnect *reconnect, bool is_removed);

/* A previous daemon left the flag set, or a table was distrusted, so the other leg needs a rebuild. */
bool reconnect_is_interrupted(const struct reconnect *reconnect);

/* That rebuild has begun. */
void reconnect_repaired(struct reconnect *reconnect);

void reconnect_check_invariants(const struct reconnect *reconnect);

#endif
