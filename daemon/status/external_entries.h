/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Divides a log into the entries that the status reports. A refused table can have the UUID of a running mirror without
 * belonging to it, so the refused tables of each device get an entry of their own, which has no members and no regions.
 */
#ifndef DAEMON_STATUS_EXTERNAL_ENTRIES_H
#define DAEMON_STATUS_EXTERNAL_ENTRIES_H

#include "daemon/core/external/status.h"

/* The entry has at least one table, and is valid during the call. */
typedef void external_entry_fn(void *context, const struct external_log_status *entry);

/* The tables that are not refused come first. A log without a table on this node has no entry. */
void external_entries_visit(const struct external_log_status *log, external_entry_fn *visit_fn,
			    void *context);

static inline bool external_table_is_refused(const struct external_table_status *table)
{
	return (table->failures & EXTERNAL_FAILED_REFUSED) != 0;
}

static inline bool external_entry_is_refused(const struct external_log_status *entry)
{
	return entry->table_count > 0 && external_table_is_refused(&entry->tables[0]);
}

#endif
