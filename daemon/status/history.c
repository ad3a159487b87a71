/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/history.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <syslog.h>

#include "common/duration.h"
#include "common/memory.h"
#include "daemon/status/problem.h"
#include "protocol/fields.h"

#define MANAGED_LINE_BYTES  480
#define EXTERNAL_LINE_BYTES (DIAGNOSIS_NAME_BYTES + DIAGNOSIS_TEXT_BYTES + DIAGNOSIS_HELP_BYTES + 64)

/* How long a problem must last to be logged. Shorter ones are part of normal operation. */
#define DELAY_NS      (5 * CORE_NS_PER_S)
#define LONG_DELAY_NS (30 * CORE_NS_PER_S) /* for operations in progress */
#define NEVER	      UINT64_MAX

/* A write that waits this long is an outage for the application. */
#define WAIT_NS (10 * CORE_NS_PER_S)

/* The resync rate is averaged over one to two of these periods. */
#define RATE_PERIOD_NS (10 * CORE_NS_PER_S)

/* The progress of a resync. `done` grows by one with each region; only its differences have a meaning. */
struct sample {
	uint64_t at_ns, done;
};

struct record {
	LIST_ENTRY(record) entry;
	bool external;
	char key[LOG_UUID_BYTES];	 /* a mirror's name or a log's UUID; empty for the node */
	char name[DIAGNOSIS_NAME_BYTES]; /* that log lines begin with */
	bool updated;
	const char *reason;
	uint64_t since_ns, since_s;
	bool logged;
	uint64_t resync_since_ns; /* 0: no resync is being measured */
	struct sample older, newer;
	/* Only for managed mirrors: what else has been logged, and has not ended yet. */
	bool resync_logged;
	uint64_t out_since_s;	  /* a leg is out; 0: none is */
	uint64_t longest_wait_ns; /* I/O waits; 0: none does */
};

struct history {
	history_say_fn *say_fn;
	LIST_HEAD(, record) records;
	uint64_t now_ns, wall_s; /* of the current update */
};

struct history *history_new(history_say_fn *say_fn)
{
	struct history *history = memory_new(sizeof(*history));

	history->say_fn = say_fn;
	LIST_INIT(&history->records);
	return history;
}

void history_free(struct history *history)
{
	if (history == NULL)
		return;
	for (struct record *record = LIST_FIRST(&history->records), *next; record != NULL; record = next) {
		next = LIST_NEXT(record, entry);
		free(record);
	}
	free(history);
}

/* Find or add a record, and keep it from being pruned. */
static struct record *touch(struct history *history, bool external, const char *key, const char *name)
{
	struct record *record;

	LIST_FOREACH (record, &history->records, entry)
		if (record->external == external && strcmp(record->key, key) == 0)
			break;
	if (record == NULL) {
		record = memory_new(sizeof(*record));
		record->external = external;
		record->reason = "";
		(void)snprintf(record->key, sizeof(record->key), "%s", key);
		LIST_INSERT_HEAD(&history->records, record, entry);
	}
	(void)snprintf(record->name, sizeof(record->name), "%s", name);
	record->updated = true;
	return record;
}

static void prune(struct history *history, bool external)
{
	for (struct record *record = LIST_FIRST(&history->records), *next; record != NULL; record = next) {
		next = LIST_NEXT(record, entry);
		if (record->external != external)
			continue;
		if (record->updated) {
			record->updated = false;
		} else {
			LIST_REMOVE(record, entry);
			free(record);
		}
	}
}

/* --- problems --- */

__attribute__((format(printf, 4, 5))) static void
say(const struct history *history, const struct record *record, int priority, const char *format, ...)
{
	size_t size_bytes = record->external ? EXTERNAL_LINE_BYTES : MANAGED_LINE_BYTES;
	char line[EXTERNAL_LINE_BYTES];
	va_list arguments;
	int used = 0;

	if (record->external || record->name[0] != '\0')
		used = snprintf(line, sizeof(line), "%s: ", record->name);
	va_start(arguments, format);
	(void)vsnprintf(line + used, size_bytes - (size_t)used, format, arguments);
	va_end(arguments);
	history->say_fn(priority, line);
}

static void log_begin(const struct history *history, const struct record *record, struct problem problem)
{
	say(history, record, LOG_WARNING, "%s: %s%s%s", problem.reason, problem.text,
	    problem.help[0] == '\0' ? "" : ". Next: ", problem.help);
}

static void log_end(const struct history *history, const struct record *record, const char *reason,
		    uint64_t lasted_s)
{
	char text[DURATION_TEXT_BYTES];

	say(history, record, LOG_NOTICE, "%s: solved after %s", reason, duration_text(lasted_s, text));
}

/* Problems of managed mirrors are timed by the wall clock, because they may be older than the daemon. */
static uint64_t seconds_since(const struct history *history, uint64_t since_s)
{
	return history->wall_s < since_s ? 0 : history->wall_s - since_s;
}

/* Log the problem once it has lasted for `delay_ns`, and the end of the previous one. Returns its `since_s`. */
static uint64_t follow_problem(const struct history *history, struct record *record, struct problem problem,
			       uint64_t delay_ns)
{
	if (strcmp(record->reason, problem.reason) != 0) {
		if (record->logged && record->external)
			log_end(history, record, record->reason,
				(history->now_ns - record->since_ns) / CORE_NS_PER_S);
		else if (record->logged && delay_ns == NEVER)
			log_end(history, record, record->reason, seconds_since(history, record->since_s));
		else if (record->logged) /* the new reason may only hide the previous one */
			say(history, record, LOG_NOTICE, "%s: the reason is now %s", record->reason,
			    problem.reason);
		record->reason = problem.reason;
		record->since_ns = history->now_ns;
		record->since_s = problem.since_s == 0 ? history->wall_s : problem.since_s;
		record->logged = false;
	}
	if (!record->logged && history->now_ns - record->since_ns >= delay_ns) {
		record->logged = true;
		log_begin(history, record, problem);
	}
	return strcmp(problem.reason, "none") == 0 ? problem.since_s : record->since_s;
}

/* --- the resync rate --- */

/* Bytes per second, by all nodes. */
static uint64_t measure_rate(const struct history *history, struct record *record, uint64_t done,
			     uint64_t region_bytes)
{
	const struct sample now = {.at_ns = history->now_ns, .done = done};

	if (record->resync_since_ns == 0) {
		record->resync_since_ns = now.at_ns;
		record->older = record->newer = now;
	}
	if (now.at_ns - record->newer.at_ns >= RATE_PERIOD_NS) {
		record->older = record->newer;
		record->newer = now;
	}
	if (now.at_ns == record->older.at_ns || done < record->older.done)
		return 0;
	return (uint64_t)((unsigned __int128)(done - record->older.done) * region_bytes * CORE_NS_PER_S /
			  (now.at_ns - record->older.at_ns));
}

/* --- the node and managed mirrors --- */

/* Resync needs no help, and follow_leg_out() logs a leg that is out. */
static uint64_t managed_delay_ns(enum status_reason reason)
{
	switch (reason) {
	case REASON_NONE:
	case REASON_COPYING:
	case REASON_WRITERS:
	case REASON_LEG_OUT: return NEVER;
	case REASON_JOINING:
	case REASON_LEG_CHANGE: return LONG_DELAY_NS;
	default: return DELAY_NS;
	}
}

static void follow_trouble(const struct history *history, struct record *record,
			   struct status_trouble *trouble)
{
	trouble->since_s = follow_problem(history, record, managed_problem(trouble),
					  managed_delay_ns(trouble->reason));
}

static unsigned count_legs_out(const struct status_mirror *mirror)
{
	unsigned count = 0;

	for (unsigned leg = 0; leg < mirror->leg_count; leg++)
		count += mirror->legs[leg].state == LEG_OUT;
	return count;
}

/* Other problems may hide this one in the status, but do not end it. */
static void follow_leg_out(const struct history *history, struct record *record,
			   const struct status_mirror *mirror)
{
	if (count_legs_out(mirror) == 0 && record->out_since_s > 0) {
		log_end(history, record, status_reason_name(REASON_LEG_OUT),
			seconds_since(history, record->out_since_s));
		record->out_since_s = 0;
	}
	if (mirror->trouble.reason != REASON_LEG_OUT || record->out_since_s > 0)
		return;
	record->out_since_s = mirror->trouble.since_s;
	log_begin(history, record, managed_problem(&mirror->trouble));
}

static void follow_wait(const struct history *history, struct record *record,
			const struct status_mirror *mirror)
{
	char text[DURATION_TEXT_BYTES];

	/* While the mirror is reactivated, the kernel holds all writes and sends no requests. */
	if (!mirror->active && record->longest_wait_ns > 0)
		return;
	if (mirror->oldest_wait_ns < WAIT_NS) {
		if (record->longest_wait_ns > 0)
			say(history, record, LOG_NOTICE, "I/O continues after %s",
			    duration_text(record->longest_wait_ns / CORE_NS_PER_S, text));
		record->longest_wait_ns = 0;
		return;
	}
	if (record->longest_wait_ns == 0)
		say(history, record, LOG_ERR, "I/O of this node has waited for %s%s%s",
		    duration_text(mirror->oldest_wait_ns / CORE_NS_PER_S, text),
		    mirror->trouble.text[0] == '\0' ? "" : ": ", mirror->trouble.text);
	record->longest_wait_ns = mirror->oldest_wait_ns;
}

/* The state decides, because a new leg becomes good a little after its last region has been copied. */
static void follow_resync(const struct history *history, struct record *record, struct status_mirror *mirror)
{
	bool others_resync = mirror->state == MIRROR_DEGRADED && mirror->dirty_regions > 0 &&
			     mirror->leg_count - count_legs_out(mirror) > 1;
	char text[DURATION_TEXT_BYTES];

	if (mirror->state != MIRROR_COPYING && !others_resync) {
		if (record->resync_logged && mirror->state == MIRROR_GOOD)
			say(history, record, LOG_NOTICE, "%s legs are identical, after %s",
			    mirror->leg_count > LEGS_MIN ? "all" : "both",
			    duration_text((history->now_ns - record->resync_since_ns) / CORE_NS_PER_S, text));
		record->resync_since_ns = 0;
		record->resync_logged = false;
		return;
	}
	mirror->copy_bytes_per_s = measure_rate(history, record, UINT64_MAX - mirror->dirty_regions,
						mirror->region_bytes);
	if (record->resync_logged || history->now_ns - record->resync_since_ns < DELAY_NS ||
	    mirror->trouble.reason != REASON_COPYING)
		return;
	record->resync_logged = true;
	say(history, record, LOG_NOTICE, "copying: %s", mirror->trouble.text);
}

void history_update_managed(struct history *history, struct core_status *status, uint64_t now_ns,
			    uint64_t wall_s)
{
	history->now_ns = now_ns;
	history->wall_s = wall_s;
	follow_trouble(history, touch(history, false, "", ""), &status->trouble);
	for (size_t i = 0; i < status->mirror_count; i++) {
		struct status_mirror *mirror = &status->mirrors[i];
		struct record *record = touch(history, false, mirror->name, mirror->name);

		follow_trouble(history, record, &mirror->trouble);
		follow_leg_out(history, record, mirror);
		follow_wait(history, record, mirror);
		follow_resync(history, record, mirror);
	}
	prune(history, false);
}

/* --- external logs --- */

void history_update_external(struct history *history, const struct external_log_status *log,
			     struct diagnosis *diagnosis, uint64_t now_ns, uint64_t wall_s)
{
	char uuid[DIAGNOSIS_NAME_BYTES];
	const char *name = diagnosis->name[0] != '\0' ? diagnosis->name
						      : printable(log->uuid, uuid, sizeof(uuid));
	struct record *record = touch(history, true, log->uuid, name);
	bool resyncing = log->known && log->synced_regions != log->regions;

	history->now_ns = now_ns;
	history->wall_s = wall_s;
	diagnosis->since_s = follow_problem(history, record, external_problem(diagnosis),
					    diagnosis->help[0] == '\0' ? NEVER : DELAY_NS);
	/* The measurement also starts again when more regions need a resync. */
	if (!resyncing || log->synced_regions < record->newer.done)
		record->resync_since_ns = 0;
	if (resyncing)
		diagnosis->copy_bytes_per_s = measure_rate(history, record, log->synced_regions,
							   (uint64_t)log->region_sectors * SECTOR_BYTES);
}

void history_prune_external(struct history *history)
{
	prune(history, true);
}
