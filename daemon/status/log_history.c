/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/log_history.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <syslog.h>

#include "common/duration.h"
#include "common/memory.h"
#include "protocol/fields.h"

#define LINE_BYTES (DIAGNOSIS_NAME_BYTES + DIAGNOSIS_TEXT_BYTES + DIAGNOSIS_HELP_BYTES + 64)

/* The resync rate is averaged over one to two of these periods. */
#define RATE_PERIOD_NS (10 * CORE_NS_PER_S)

struct sample {
	uint64_t at_ns, synced_regions;
};

struct record {
	LIST_ENTRY(record) entry;
	char uuid[LOG_UUID_BYTES];
	bool updated;
	const char *reason;
	uint64_t since_ns, since_s;
	bool logged;
	struct sample older, newer;
};

struct log_history {
	history_say_fn *say_fn;
	LIST_HEAD(, record) records;
};

struct log_history *log_history_new(history_say_fn *say_fn)
{
	struct log_history *history = memory_new(sizeof(*history));

	history->say_fn = say_fn;
	LIST_INIT(&history->records);
	return history;
}

void log_history_prune(struct log_history *history)
{
	for (struct record *record = LIST_FIRST(&history->records), *next; record != NULL; record = next) {
		next = LIST_NEXT(record, entry);
		if (record->updated) {
			record->updated = false;
		} else {
			LIST_REMOVE(record, entry);
			free(record);
		}
	}
}

void log_history_free(struct log_history *history)
{
	if (history == NULL)
		return;
	for (struct record *record = LIST_FIRST(&history->records), *next; record != NULL; record = next) {
		next = LIST_NEXT(record, entry);
		free(record);
	}
	free(history);
}

static struct record *find_or_add(struct log_history *history, const char *uuid)
{
	struct record *record;

	LIST_FOREACH (record, &history->records, entry)
		if (strcmp(record->uuid, uuid) == 0)
			return record;
	record = memory_new(sizeof(*record));
	(void)snprintf(record->uuid, sizeof(record->uuid), "%s", uuid);
	record->reason = "";
	LIST_INSERT_HEAD(&history->records, record, entry);
	return record;
}

static void follow_reason(const struct log_history *history, struct record *record,
			  struct diagnosis *diagnosis, uint64_t now_ns, uint64_t wall_s)
{
	char line[LINE_BYTES], uuid[DIAGNOSIS_NAME_BYTES], duration[DURATION_TEXT_BYTES];
	const char *name = diagnosis->name[0] != '\0' ? diagnosis->name
						      : printable(record->uuid, uuid, sizeof(uuid));

	if (strcmp(record->reason, diagnosis->reason) != 0) {
		if (record->logged) {
			(void)snprintf(line, sizeof(line), "%s: %s: solved after %s", name, record->reason,
				       duration_text((now_ns - record->since_ns) / CORE_NS_PER_S, duration));
			history->say_fn(LOG_NOTICE, line);
		}
		record->reason = diagnosis->reason;
		record->since_ns = now_ns;
		record->since_s = wall_s;
		record->logged = false;
	}
	if (diagnosis->text[0] != '\0')
		diagnosis->since_s = record->since_s;
	if (record->logged || diagnosis->help[0] == '\0' || now_ns - record->since_ns < DIAGNOSIS_STALL_NS)
		return;
	record->logged = true;
	(void)snprintf(line, sizeof(line), "%s: %s: %s. Next: %s", name, diagnosis->reason, diagnosis->text,
		       diagnosis->help);
	history->say_fn(LOG_WARNING, line);
}

static uint64_t measure_rate(struct record *record, const struct external_log_status *log, uint64_t now_ns)
{
	const struct sample now = {.at_ns = now_ns, .synced_regions = log->synced_regions};
	unsigned __int128 copied_bytes;

	/* Start again when regions become due. An `at_ns` of 0 means that no resync is being measured. */
	if (!log->known || log->synced_regions == log->regions) {
		record->older = record->newer = (struct sample){.at_ns = 0};
		return 0;
	}
	if (record->older.at_ns == 0 || now.synced_regions < record->newer.synced_regions)
		record->older = record->newer = now;
	if (now_ns - record->newer.at_ns >= RATE_PERIOD_NS) {
		record->older = record->newer;
		record->newer = now;
	}
	if (now_ns == record->older.at_ns)
		return 0;
	copied_bytes = (unsigned __int128)(now.synced_regions - record->older.synced_regions) *
		       log->region_sectors * SECTOR_BYTES;
	return (uint64_t)(copied_bytes * CORE_NS_PER_S / (now_ns - record->older.at_ns));
}

void log_history_update(struct log_history *history, const struct external_log_status *log,
			struct diagnosis *diagnosis, uint64_t now_ns, uint64_t wall_s)
{
	struct record *record = find_or_add(history, log->uuid);

	record->updated = true;
	follow_reason(history, record, diagnosis, now_ns, wall_s);
	diagnosis->copy_bytes_per_s = measure_rate(record, log, now_ns);
}
