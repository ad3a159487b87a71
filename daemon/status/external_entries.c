/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/external_entries.h"

#include <stdlib.h>
#include <string.h>

#include "common/memory.h"

/* True if the table belongs to the entry of the refused device `name`, or with NULL to that of the other tables. */
static bool belongs_to(const struct external_table_status *table, const char *name)
{
	return external_table_is_refused(table) ? name != NULL && strcmp(table->name, name) == 0
						: name == NULL;
}

static size_t count_tables(const struct external_log_status *log, size_t end, const char *name)
{
	size_t count = 0;

	for (size_t i = 0; i < end; i++)
		count += belongs_to(&log->tables[i], name);
	return count;
}

static void visit_entry(const struct external_log_status *log, const char *name, external_entry_fn *visit_fn,
			void *context)
{
	struct external_log_status entry = name == NULL ? *log : (struct external_log_status){.known = false};
	size_t count = count_tables(log, log->table_count, name);

	if (count == 0)
		return;
	memcpy(entry.uuid, log->uuid, sizeof(entry.uuid));
	entry.tables = memory_new(count * sizeof(*entry.tables));
	entry.table_count = 0;
	for (size_t i = 0; i < log->table_count; i++)
		if (belongs_to(&log->tables[i], name))
			entry.tables[entry.table_count++] = log->tables[i];
	visit_fn(context, &entry);
	free(entry.tables);
}

void external_entries_visit(const struct external_log_status *log, external_entry_fn *visit_fn, void *context)
{
	visit_entry(log, NULL, visit_fn, context);
	for (size_t i = 0; i < log->table_count; i++)
		if (external_table_is_refused(&log->tables[i]) &&
		    count_tables(log, i, log->tables[i].name) == 0)
			visit_entry(log, log->tables[i].name, visit_fn, context);
}
