/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/dm/table.h"

#include <stdlib.h>

#include "common/invariant.h"
#include "common/memory.h"

enum table_state { TABLE_CONSTRUCTED, TABLE_LIVE, TABLE_SUSPENDING, TABLE_SUSPENDED };

/* These states follow only the suspends by this daemon. A table that another program suspends stays live. */
static const struct machine_state STATES[] = {
    [TABLE_CONSTRUCTED] = {"constructed", TO(TABLE_LIVE) | TO(TABLE_SUSPENDING)},
    [TABLE_LIVE] = {"live", TO(TABLE_SUSPENDING)},
    [TABLE_SUSPENDING] = {"suspending", TO(TABLE_SUSPENDED) | TO(TABLE_LIVE)},
    [TABLE_SUSPENDED] = {"suspended", TO(TABLE_SUSPENDING) | TO(TABLE_LIVE)},
};

static void table_init(struct tables *tables, struct table *table, enum table_state state)
{
	*table = (struct table){.context = tables->context, .state = {.states = STATES, .now = state}};
	active_add_holder(tables->active, &table->holder);
}

void kernel_tables_init(struct tables *tables, const struct context *context, struct active *active,
			struct writes *writes)
{
	tables->context = context;
	tables->active = active;
	tables->writes = writes;
	table_init(tables, &tables->inherited, TABLE_LIVE);
}

void kernel_tables_fini(struct tables *tables)
{
	struct table *table = LIST_FIRST(&tables->constructed), *next;

	for (; table != NULL; table = next) {
		next = LIST_NEXT(table, entry);
		active_remove_holder(&table->holder);
		free(table);
	}
	active_remove_holder(&tables->inherited.holder);
}

struct table *tables_find(struct tables *tables, luid_t luid)
{
	struct table *table;

	LIST_FOREACH (table, &tables->constructed, entry)
		if (table->luid == luid)
			return table;
	return &tables->inherited;
}

struct table *tables_inherited(struct tables *tables)
{
	return &tables->inherited;
}

static void move(struct table *table, enum table_state next)
{
	context_move(table->context, &table->state, "kernel table", next);
}

/*
 * Marks the live tables as ending when their successor is constructed, so that the daemon no longer delays
 * its replies to their log requests (hazard K8). PRESUSPEND would be too late for that: the reload first
 * waits for reads, and those may need the worker thread of the old table (hazard S1).
 */
static void end_live_tables(struct tables *tables)
{
	struct table *table;

	LIST_FOREACH (table, &tables->constructed, entry)
		if (table->state.now == TABLE_LIVE)
			move(table, TABLE_SUSPENDING);
	if (tables->inherited.state.now == TABLE_LIVE && context_devices_exist(tables->context) &&
	    !context_devices_are_known(tables->context))
		move(&tables->inherited, TABLE_SUSPENDING);
}

void tables_construct(struct tables *tables, luid_t luid, uint64_t regions)
{
	struct table *table = tables_find(tables, luid);

	end_live_tables(tables);
	if (table != &tables->inherited)
		tables_destroy(tables, table);
	table = memory_new(sizeof(*table));
	table_init(tables, table, TABLE_CONSTRUCTED);
	table->luid = luid;
	table->regions = regions;
	INVARIANT(tables_find(tables, luid) == &tables->inherited);
	LIST_INSERT_HEAD(&tables->constructed, table, entry);
}

void tables_destroy(struct tables *tables, struct table *table)
{
	if (!table->without_errors)
		slot_add_resync(tables->context->slot, &table->holder.regions);
	INVARIANT(table->without_errors ||
		  region_set_is_subset(&table->holder.regions, slot_resync_bits(tables->context->slot)));
	writes_release_all(tables->writes, &table->holder);
	INVARIANT(region_set_is_empty(&table->holder.regions));
	active_remove_holder(&table->holder);
	if (table == &tables->inherited) {
		table_init(tables, table, TABLE_LIVE);
		return;
	}
	LIST_REMOVE(table, entry);
	free(table);
}

struct holder *table_holder(struct table *table)
{
	return &table->holder;
}

/* --- the sync count --- */

bool table_is_new(const struct table *table)
{
	return table->state.now == TABLE_CONSTRUCTED;
}

unsigned table_count_excess(const struct table *table)
{
	return table->excess;
}

/*
 * Before its first resume, a table is told that all its regions are in sync. Afterwards it is told one region
 * less, because the full count makes the kernel read from any leg and forget a leg failure (hazard K3). The
 * count is based on the table's own size, because the mirror may have grown since the table was constructed.
 */
uint64_t table_sync_count(struct table *table)
{
	if (table->sync_count_requests++ == table->status_requests)
		table->excess = table->sync_count_requests;
	return table->regions - (table->regions > 0 && table->state.now != TABLE_CONSTRUCTED);
}

void table_note_status_request(struct table *table)
{
	if (++table->status_requests >= table->sync_count_requests)
		table->excess = 0;
}

/* --- suspend and resume --- */

/*
 * Only the first RESUME changes the state. When the kernel reconnects to the daemon, it repeats RESUME even
 * during a suspend, so a later one does not show that the suspend is over.
 */
void table_resume(struct table *table)
{
	if (table->state.now == TABLE_CONSTRUCTED)
		move(table, TABLE_LIVE);
}

/*
 * Each PRESUSPEND forgets that the previous suspend has ended without errors. This matters after a daemon
 * restart, when one `struct table` stands for both NAME:logged and NAME:flush, a second dm-mirror that gets
 * only flushes. If the POSTSUSPEND of NAME:logged is then lost, a clean suspend of NAME:flush must not pass
 * for proof that the writes of NAME:logged have succeeded.
 */
void table_presuspend(struct table *table, bool by_daemon)
{
	table->without_errors = false;
	if (by_daemon)
		move(table, TABLE_SUSPENDING);
	else if (table_is_ending(table))
		move(table, TABLE_LIVE);
}

void table_postsuspend(struct table *table, bool without_errors)
{
	table->without_errors = without_errors;
	move(table, TABLE_SUSPENDED);
}

bool table_is_ending(const struct table *table)
{
	return table->state.now == TABLE_SUSPENDING || table->state.now == TABLE_SUSPENDED;
}

/* --- reconnects --- */

void table_reconnect_begin(struct table *table)
{
	INVARIANT(slot_header(table->context->slot)->reconnect_open);
	table->resumes_owed++;
	table->reconnected_ns = table->context->host->now_ns;
}

bool table_reconnect_resume(struct table *table)
{
	if (table->resumes_owed == 0)
		return false;
	return --table->resumes_owed == 0;
}

uint64_t tables_reconnected_ns(const struct tables *tables)
{
	uint64_t oldest_ns = tables->inherited.resumes_owed > 0 ? tables->inherited.reconnected_ns : NEVER_NS;
	const struct table *table;

	LIST_FOREACH (table, &tables->constructed, entry)
		if (table->resumes_owed > 0 && table->reconnected_ns < oldest_ns)
			oldest_ns = table->reconnected_ns;
	return oldest_ns;
}
