/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks the kernel's tables of the mirror, each by its LUID, from its construction (CTR) to its destruction
 * (DTR). NAME:logged has its own tables, and so has NAME:flush, a second dm-mirror that gets only flushes.
 * These look alike to the daemon, except that a table of NAME:flush never writes to a region.
 *
 * Tables that were constructed under a previous daemon are not told apart. One entry, the inherited table,
 * stands for all of them until the mirror is reloaded or removed.
 */
#ifndef DAEMON_CORE_MANAGED_DM_TABLE_H
#define DAEMON_CORE_MANAGED_DM_TABLE_H

#include "daemon/core/managed/intent/write.h"

struct table {
	LIST_ENTRY(table) entry;
	const struct context *context;
	luid_t luid;
	uint64_t regions; /* the number of regions at CTR; 0 for the tables of a previous daemon */
	struct machine state;
	bool without_errors;
	unsigned resumes_owed;
	uint64_t reconnected_ns;
	unsigned sync_count_requests, status_requests;
	unsigned excess; /* nonzero while GET_SYNC_COUNT outnumbers STATUS_INFO; see table_count_excess() */
	struct holder holder;
};

struct tables {
	const struct context *context;
	struct active *active;
	struct writes *writes;
	LIST_HEAD(, table) constructed;
	struct table inherited;
};

void kernel_tables_init(struct tables *tables, const struct context *context, struct active *active,
			struct writes *writes);
void kernel_tables_fini(struct tables *tables);

/* Returns the table with this LUID, or, if it is unknown, the entry for all tables of a previous daemon. */
struct table *tables_find(struct tables *tables, luid_t luid);
struct table *tables_inherited(struct tables *tables);

/*
 * Handles CTR: adds a table, and marks the live ones as ending. If the LUID is known already, the kernel has
 * reused it after a lost DTR, so the old table is destroyed first.
 */
void tables_construct(struct tables *tables, luid_t luid, uint64_t regions);

/*
 * Handles DTR. The regions that the table may have been writing are scheduled for resync, because the legs
 * may differ there (hazard A7). That is not needed if the table was suspended without an error: its writes
 * then continue in the next table, and the regions stay marked.
 */
void tables_destroy(struct tables *tables, struct table *table);

/* Returns the table's active regions, in which it may write without a further log request. */
struct holder *table_holder(struct table *table);

/* True until the table's first RESUME is answered. */
bool table_is_new(const struct table *table);

/*
 * Helps to recognise the GET_SYNC_COUNT that the kernel sends for its own use (hazard K3). A status query
 * sends GET_SYNC_COUNT and then STATUS_INFO, but the kernel's own request has no STATUS_INFO after it.
 * Returns nonzero while the table has sent more GET_SYNC_COUNT than STATUS_INFO requests, which is also the
 * case in the middle of a status query. The number stays the same for as long as one such excess lasts.
 */
unsigned table_count_excess(const struct table *table);

/* Counts a GET_SYNC_COUNT request, and returns the answer to it. */
uint64_t table_sync_count(struct table *table);
void table_note_status_request(struct table *table);

void table_resume(struct table *table);

/* Handles PRESUSPEND. `by_daemon` is true if this daemon has asked for the suspend. */
void table_presuspend(struct table *table, bool by_daemon);

/*
 * Handles POSTSUSPEND for a suspend that this daemon has asked for. `without_errors` is true if the last
 * status showed all legs alive.
 */
void table_postsuspend(struct table *table, bool without_errors);

/*
 * True if this daemon has begun to replace or suspend the table. Its new writes are then left to the next
 * table (hazard K8).
 */
bool table_is_ending(const struct table *table);

/*
 * Call for each answered CTR by which the kernel reconnects to the daemon. One RESUME is expected for each.
 */
void table_reconnect_begin(struct table *table);

/*
 * Counts a RESUME. Returns true if it was the last one that was expected after the table has reconnected to
 * the daemon by repeating CTR.
 */
bool table_reconnect_resume(struct table *table);

/*
 * Considers the tables that have reconnected to the daemon by repeating CTR, and have yet to send RESUME.
 * Returns the earliest time at which one of them had its last CTR answered, or NEVER_NS if there is none.
 */
uint64_t tables_reconnected_ns(const struct tables *tables);

#endif
