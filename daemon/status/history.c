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
#include "daemon/status/external_entries.h"
#include "daemon/status/incident_rules.h"
#include "daemon/status/problem.h"
#include "protocol/fields.h"
#include "daemon/core/timers.h"

#define MANAGED_LINE_BYTES  480
#define EXTERNAL_LINE_BYTES (DIAGNOSIS_NAME_BYTES + DIAGNOSIS_TEXT_BYTES + DIAGNOSIS_HELP_BYTES + 64)

/* How long a problem must last to be logged. Shorter ones are part of normal operation. */
#define DELAY_NS      (5 * CORE_NS_PER_S)
#define LONG_DELAY_NS (30 * CORE_NS_PER_S) /* for operations in progress */
#define NEVER	      UINT64_MAX

/* Nodes do not boot at the same moment, so a wait for the cluster to form is no warning at first. */
#define STARTUP_NS (300 * CORE_NS_PER_S)

/* The resync rate is averaged over one to two of these periods. */
#define RATE_PERIOD_NS (10 * CORE_NS_PER_S)

/* A refused table has its device's name after the UUID, which it may share with a running mirror. */
#define KEY_BYTES (LOG_UUID_BYTES + TARGET_NAME_BYTES)

/* The progress of a resync. `done` grows by one with each region; only its differences have a meaning. */
struct sample {
	uint64_t at_ns, done;
};

struct record {
	LIST_ENTRY(record) entry;
	bool external;
	char key[KEY_BYTES];		 /* a mirror's name or a log's UUID; empty for the node */
	char name[DIAGNOSIS_NAME_BYTES]; /* that log lines begin with */
	bool updated;
	const char *reason;
	uint64_t since_ns, since_s;
	bool logged, warned;
	const char *loss; /* the reason of a loss of redundancy that has not ended; NULL: none */
	uint64_t loss_since_s;
	uint64_t resync_since_ns; /* 0: no resync is being measured */
	struct sample older, newer;
	/* Only for managed mirrors: what else has been logged, and has not ended yet. */
	bool resync_logged;
	leg_set_t good, out; /* by index, at the previous update */
	unsigned legs_at_loss;
	uint64_t longest_wait_ns; /* I/O waits; 0: none does */
};

struct history {
	history_say_fn *say_fn;
	LIST_HEAD(, record) records;
	struct leg_events leg_events;
	struct incidents *incidents;
	uint64_t now_ns, wall_s; /* of the current update */
};

struct history *history_new(history_say_fn *say_fn)
{
	struct history *history = memory_new(sizeof(*history));

	history->say_fn = say_fn;
	history->incidents = incidents_new();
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
	incidents_free(history->incidents);
	free(history);
}

struct incidents *history_incidents(const struct history *history)
{
	return history->incidents;
}

static struct record *find(const struct history *history, bool external, const char *key)
{
	struct record *record;

	LIST_FOREACH (record, &history->records, entry)
		if (record->external == external && strcmp(record->key, key) == 0)
			break;
	return record;
}

/* Find or add a record, and keep it from being pruned. */
static struct record *touch(struct history *history, bool external, const char *key, const char *name)
{
	struct record *record = find(history, external, key);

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

static void log_begin(const struct history *history, const struct record *record, int priority,
		      struct problem problem)
{
	say(history, record, priority, "%s: %s%s%s", problem.reason, problem.text,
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

/* How a problem is logged. */
struct treatment {
	uint64_t delay_ns;
	bool is_startup;  /* it is expected while the cluster starts */
	bool is_new_loss; /* of redundancy, in which the previous problem has ended */
};

/* Log the problem once it has lasted, and the end of the previous one. Returns its `since_s`. */
static uint64_t follow_problem(const struct history *history, struct record *record, struct problem problem,
			       struct treatment treatment)
{
	uint64_t lasted_ns = history->now_ns - record->since_ns;
	bool warns;

	if (strcmp(record->reason, problem.reason) != 0) {
		if (record->logged && treatment.delay_ns == NEVER && !treatment.is_new_loss)
			log_end(history, record, record->reason,
				record->external ? lasted_ns / CORE_NS_PER_S
						 : seconds_since(history, record->since_s));
		else if (record->logged) /* the new reason may only hide the previous one */
			say(history, record, LOG_NOTICE, "%s: the reason is now %s", record->reason,
			    problem.reason);
		record->reason = problem.reason;
		record->since_ns = history->now_ns;
		record->since_s = problem.since_s == 0 ? history->wall_s : problem.since_s;
		record->logged = record->warned = false;
		lasted_ns = 0;
	}
	warns = !treatment.is_startup || lasted_ns >= STARTUP_NS;
	if (lasted_ns >= treatment.delay_ns && !(warns ? record->warned : record->logged)) {
		record->logged = true;
		record->warned = warns;
		log_begin(history, record, warns ? LOG_WARNING : LOG_INFO, problem);
	}
	return strcmp(problem.reason, "none") == 0 ? problem.since_s : record->since_s;
}

/* A loss of redundancy is logged at once. Other problems may hide it in the status, but do not end it. */
static void begin_loss(const struct history *history, struct record *record, int priority,
		       struct problem problem)
{
	if (record->loss == NULL)
		record->loss_since_s = problem.since_s == 0 ? history->wall_s : problem.since_s;
	record->loss = problem.reason;
	log_begin(history, record, priority, problem);
}

static void end_loss(const struct history *history, struct record *record)
{
	if (record->loss != NULL)
		log_end(history, record, record->loss, seconds_since(history, record->loss_since_s));
	record->loss = NULL;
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

/* Resync needs no help, and follow_legs() logs a leg that is out. */
static uint64_t managed_delay_ns(enum status_reason reason, bool has_failed)
{
	switch (reason) {
	case REASON_NONE:
	case REASON_COPYING:
	case REASON_WRITERS:
	case REASON_LEG_OUT: return NEVER;
	case REASON_JOINING:
	case REASON_LEG_CHANGE: return LONG_DELAY_NS;
	/* Damage to a device is no part of normal operation, and may be over before anybody can look. */
	case REASON_DEVICES: return has_failed ? 0 : DELAY_NS;
	default: return DELAY_NS;
	}
}

/* A wait for fencing that has advice is about a node that has failed. */
static bool waits_for_cluster(const struct status_trouble *trouble)
{
	return trouble->reason == REASON_COROSYNC || trouble->reason == REASON_QUORUM ||
	       trouble->reason == REASON_JOINING ||
	       (trouble->reason == REASON_FENCING && trouble->help[0] == '\0');
}

/* External logs report for themselves what they wait for. */
static void follow_node(struct history *history, struct core_status *status)
{
	struct status_trouble *trouble = &status->trouble;
	struct treatment treatment = {.delay_ns = managed_delay_ns(trouble->reason, false),
				      .is_startup = waits_for_cluster(trouble)};

	for (size_t i = 0; i < status->mirror_count; i++)
		treatment.is_startup &= !status->mirrors[i].active;
	trouble->since_s = follow_problem(history, touch(history, false, "", ""), managed_problem(trouble),
					  treatment);
}

/* By index, which unlike the number survives the removal of another leg. */
static leg_set_t legs_that_are(const struct status_mirror *mirror, enum leg_state state)
{
	leg_set_t legs = 0;

	for (const struct status_leg *leg = mirror->legs; leg < mirror->legs + mirror->leg_count; leg++)
		legs |= leg->state == state ? leg_bit(leg->index) : 0;
	return legs;
}

/* A leg can go from good to rebuilding directly, or between two updates. */
static leg_set_t newly_lost_legs(const struct record *record, const struct status_mirror *mirror)
{
	return (legs_that_are(mirror, LEG_OUT) & ~record->out) |
	       (legs_that_are(mirror, LEG_BUILDING) & record->good);
}

static void follow_trouble(const struct history *history, struct record *record, struct status_mirror *mirror)
{
	struct status_trouble *trouble = &mirror->trouble;
	const struct treatment treatment = {.delay_ns = managed_delay_ns(trouble->reason,
									 mirror->state == MIRROR_FAILED),
					    .is_startup = record->good == 0 && !mirror->active &&
							  waits_for_cluster(trouble),
					    .is_new_loss = newly_lost_legs(record, mirror) != 0};

	trouble->since_s = follow_problem(history, record, managed_problem(trouble), treatment);
}

static void log_lost_leg(const struct history *history, struct record *record,
			 const struct status_mirror *mirror, unsigned number)
{
	const struct status_leg *leg = &mirror->legs[number];
	struct problem problem = {.reason = status_reason_name(REASON_LEG_OUT),
				  .since_s = leg->since_s,
				  .text = leg->out_text,
				  .help = "mirrorlogctl status"};
	/* A mirror that was created with one disk has lost nothing. */
	bool is_by_design = uuid_is_zero(&leg->disk) && record->good == 0;
	char text[STATUS_TEXT_BYTES];

	if (leg->state == LEG_BUILDING) {
		(void)snprintf(text, sizeof(text), "leg %u (%s) may have missed writes, and is being rebuilt",
			       number, leg->path);
		problem.text = text;
	}
	if (!is_by_design)
		incidents_begin(history->incidents,
				&(struct incident_report){.kind = INCIDENT_LOSS,
							  .subject = {.name = mirror->name, .uuid = ""},
							  .leg = leg->index,
							  .since_s = leg->since_s,
							  .text = problem.text},
				history->wall_s);
	if (mirror->trouble.reason == REASON_LEG_OUT && legs_that_are(mirror, LEG_OUT) == leg_bit(leg->index))
		problem = managed_problem(&mirror->trouble);
	begin_loss(history, record, is_by_design ? LOG_NOTICE : LOG_ERR, problem);
}

static void follow_legs(const struct history *history, struct record *record,
			const struct status_mirror *mirror)
{
	leg_set_t lost = newly_lost_legs(record, mirror);

	if (!mirror->active)
		return;
	if (record->loss == NULL) {
		record->legs_at_loss = 0;
		for (unsigned number = 0; number < mirror->leg_count; number++)
			record->legs_at_loss += mirror->legs[number].replaces == 0;
	}
	for (unsigned number = 0; number < mirror->leg_count; number++)
		if (leg_set_has(lost, mirror->legs[number].index))
			log_lost_leg(history, record, mirror, number);
	record->good = legs_that_are(mirror, LEG_GOOD);
	record->out = legs_that_are(mirror, LEG_OUT);
	if (record->loss == NULL || leg_set_count(record->good) < mirror->leg_count)
		return;
	if (mirror->leg_count >= record->legs_at_loss) {
		end_loss(history, record);
		return;
	}
	say(history, record, LOG_NOTICE, "%s: a leg was removed, and the other %u are in sync", record->loss,
	    mirror->leg_count);
	record->loss = NULL;
}

static void follow_wait(const struct history *history, struct record *record,
			const struct status_mirror *mirror)
{
	char text[DURATION_TEXT_BYTES];

	/* While the mirror is reactivated, the kernel holds all writes and sends no requests. */
	if (!mirror->active && record->longest_wait_ns > 0)
		return;
	if (mirror->oldest_wait_ns < IO_OUTAGE_NS) {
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
			     mirror->leg_count - leg_set_count(legs_that_are(mirror, LEG_OUT)) > 1;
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
	follow_node(history, status);
	for (size_t i = 0; i < status->mirror_count; i++) {
		struct status_mirror *mirror = &status->mirrors[i];
		struct record *record = touch(history, false, mirror->name, mirror->name);

		follow_trouble(history, record, mirror);
		follow_legs(history, record, mirror);
		follow_wait(history, record, mirror);
		follow_resync(history, record, mirror);
	}
	incidents_follow_managed(history->incidents, status, wall_s);
	prune(history, false);
}

/* --- external logs --- */

static void follow_diagnosis(const struct history *history, struct record *record,
			     struct diagnosis *diagnosis)
{
	const struct treatment treatment = {.delay_ns = diagnosis->help[0] == '\0' || diagnosis->is_failure
							    ? NEVER
							    : DELAY_NS,
					    .is_new_loss = diagnosis->is_failure &&
							   strcmp(diagnosis->reason, record->reason) != 0};

	diagnosis->since_s = follow_problem(history, record, external_problem(diagnosis), treatment);
	if (treatment.is_new_loss)
		begin_loss(history, record, LOG_ERR, external_problem(diagnosis));
}

static struct record *touch_entry(struct history *history, const struct external_log_status *log,
				  const char *name)
{
	char key[KEY_BYTES];

	if (!external_entry_is_refused(log))
		return touch(history, true, log->uuid, name);
	(void)snprintf(key, sizeof(key), "%s %s", log->uuid, log->tables[0].name);
	return touch(history, true, key, name);
}

void history_update_external(struct history *history, const struct external_log_status *log,
			     struct diagnosis *diagnosis, uint64_t now_ns, uint64_t wall_s)
{
	char uuid[DIAGNOSIS_NAME_BYTES];
	const char *name = diagnosis->name[0] != '\0' ? diagnosis->name
						      : printable(log->uuid, uuid, sizeof(uuid));
	struct record *record = touch_entry(history, log, name);
	bool resyncing = log->known && log->synced_regions != log->regions;

	history->now_ns = now_ns;
	history->wall_s = wall_s;
	follow_diagnosis(history, record, diagnosis);
	if (log->known && strcmp(diagnosis->state, "good") == 0)
		end_loss(history, record);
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

/* --- errors on the legs of external tables --- */

static struct leg_event *append_leg_event(struct leg_events *events)
{
	if (events->count == EXTERNAL_LEG_EVENTS)
		memmove(events->items, events->items + 1, --events->count * sizeof(*events->items));
	return &events->items[events->count++];
}

/* A leg that is still dead fails at once after a reload. An error in a resync that has lasted is a new loss. */
static bool is_being_rebuilt(const struct history *history, const char *uuid, uint64_t now_ns)
{
	const struct record *record = find(history, true, uuid);

	return record != NULL && strcmp(record->reason, "copying") == 0 &&
	       now_ns - record->since_ns >= LONG_DELAY_NS;
}

void history_update_leg_events(struct history *history, const struct external_status *status,
			       const struct leg_namer *namer, uint64_t now_ns, uint64_t wall_s)
{
	struct leg_events *events = &history->leg_events;

	for (size_t i = 0; i < status->leg_event_count; i++) {
		const struct external_leg_event *error = &status->leg_events[i];
		uint64_t age_s = now_ns > error->at_ns ? (now_ns - error->at_ns) / CORE_NS_PER_S : 0;

		if (events->count > 0 && error->serial <= events->items[events->count - 1].error.serial)
			continue;
		*append_leg_event(events) = (struct leg_event){.error = *error,
							       .at_s = wall_s - age_s,
							       .path = leg_path(namer, error->leg.device),
							       .text = leg_error_text(namer, &error->leg,
										      error->position)};
		incidents_note_leg_error(history->incidents, error,
					 events->items[events->count - 1].text.text,
					 is_being_rebuilt(history, error->uuid, now_ns), wall_s - age_s);
	}
}

const struct leg_events *history_leg_events(const struct history *history)
{
	return &history->leg_events;
}
