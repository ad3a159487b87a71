/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/incidents.h"

#include <sys/queue.h>

#include "daemon/port/control/json_add.h"

#define NAME_BYTES PRINTABLE_BYTES(LOG_UUID_BYTES)
#define TEXT_BYTES 2048

/* IDs follow the clock, so that those of a lost record are not used again. */
#define IDS_PER_S 1000

static const char *const KIND_NAMES[INCIDENT_KINDS_END] = {[INCIDENT_OUTAGE] = "outage",
							   [INCIDENT_LOSS] = "loss",
							   [INCIDENT_READ_ERROR] = "read-error",
							   [INCIDENT_REFUSAL] = "refusal"};

struct incident {
	TAILQ_ENTRY(incident) entry;
	uint64_t id;
	enum incident_kind kind;
	unsigned leg;
	uint64_t began_s, ended_s; /* ended_s is 0 while the incident is open */
	uint64_t expires_s;	   /* 0: never */
	char *name, *uuid, *text;  /* printable */
};

struct incidents {
	TAILQ_HEAD(, incident) list; /* the oldest comes first */
	uint64_t last_id;
	bool has_changed;
};

/* A subject in the printable form that the record keeps. */
struct subject_key {
	char name[NAME_BYTES], uuid[NAME_BYTES];
};

struct incidents *incidents_new(void)
{
	struct incidents *incidents = memory_new(sizeof(*incidents));

	TAILQ_INIT(&incidents->list);
	return incidents;
}

static void incident_free(struct incident *incident)
{
	free(incident->name);
	free(incident->uuid);
	free(incident->text);
	free(incident);
}

void incidents_free(struct incidents *incidents)
{
	if (incidents == NULL)
		return;
	for (struct incident *incident = TAILQ_FIRST(&incidents->list), *next; incident != NULL;
	     incident = next) {
		next = TAILQ_NEXT(incident, entry);
		incident_free(incident);
	}
	free(incidents);
}

static void key_of(struct incident_subject subject, struct subject_key *ret_key)
{
	(void)printable(subject.name, ret_key->name, sizeof(ret_key->name));
	(void)printable(subject.uuid, ret_key->uuid, sizeof(ret_key->uuid));
}

/* The UUID alone identifies an external log, because its devices can be renamed. */
static bool concerns(const struct incident *incident, const struct subject_key *key)
{
	return strcmp(incident->uuid, key->uuid) == 0 &&
	       (*key->uuid != '\0' || strcmp(incident->name, key->name) == 0);
}

static bool is_open(const struct incident *incident, enum incident_kind kind, const struct subject_key *key)
{
	return incident->ended_s == 0 && incident->kind == kind && concerns(incident, key);
}

/* Drops one incident of this subject, or with NULL of any subject, if there are `limit` of them. */
static void make_room(struct incidents *incidents, const struct subject_key *key, size_t limit)
{
	struct incident *incident, *victim = NULL;
	size_t count = 0;

	TAILQ_FOREACH (incident, &incidents->list, entry) {
		if (key != NULL && !concerns(incident, key))
			continue;
		count++;
		if (victim == NULL || (victim->ended_s == 0 && incident->ended_s != 0))
			victim = incident;
	}
	if (victim == NULL || count < limit)
		return;
	TAILQ_REMOVE(&incidents->list, victim, entry);
	incident_free(victim);
}

static char *printable_copy(const char *text)
{
	char shown[TEXT_BYTES];
	size_t size = strlen(printable(text, shown, sizeof(shown))) + 1;

	return memcpy(memory_new(size), shown, size);
}

static struct incident *append(struct incidents *incidents, const struct incident_report *report, uint64_t id)
{
	struct incident *incident = memory_new(sizeof(*incident));
	struct subject_key key;

	key_of(report->subject, &key);
	make_room(incidents, &key, INCIDENTS_PER_SUBJECT);
	make_room(incidents, NULL, INCIDENTS_MAX);
	*incident = (struct incident){.id = id,
				      .kind = report->kind,
				      .leg = report->leg,
				      .began_s = report->since_s,
				      .expires_s = report->expires_s,
				      .name = printable_copy(key.name),
				      .uuid = printable_copy(key.uuid),
				      .text = printable_copy(report->text)};
	TAILQ_INSERT_TAIL(&incidents->list, incident, entry);
	incidents->last_id = id;
	return incident;
}

void incidents_begin(struct incidents *incidents, const struct incident_report *report, uint64_t wall_s)
{
	uint64_t id = wall_s * IDS_PER_S > incidents->last_id ? wall_s * IDS_PER_S : incidents->last_id + 1;
	struct incident *incident;
	struct subject_key key;

	key_of(report->subject, &key);
	TAILQ_FOREACH (incident, &incidents->list, entry)
		if (is_open(incident, report->kind, &key) && incident->leg == report->leg &&
		    (report->since_s == 0 || report->since_s == incident->began_s)) {
			if (incident->expires_s != 0) {
				incident->expires_s = report->expires_s;
				incidents->has_changed |= report->expires_s == 0;
			}
			return;
		}
	append(incidents, report, id)->began_s = report->since_s != 0 ? report->since_s : wall_s;
	incidents->has_changed = true;
}

void incidents_end(struct incidents *incidents, enum incident_kind kind, struct incident_subject subject,
		   uint64_t wall_s)
{
	struct incident *incident;
	struct subject_key key;

	key_of(subject, &key);
	TAILQ_FOREACH (incident, &incidents->list, entry) {
		if (!is_open(incident, kind, &key))
			continue;
		incident->ended_s = wall_s;
		incidents->has_changed = true;
	}
}

void incidents_expire(struct incidents *incidents, uint64_t wall_s)
{
	struct incident *incident;

	TAILQ_FOREACH (incident, &incidents->list, entry)
		if (incident->ended_s == 0 && incident->expires_s != 0 && wall_s >= incident->expires_s) {
			incident->ended_s = wall_s;
			incidents->has_changed = true;
		}
}

bool incidents_are_open(const struct incidents *incidents, enum incident_kind kind,
			struct incident_subject subject)
{
	const struct incident *incident;
	struct subject_key key;

	key_of(subject, &key);
	TAILQ_FOREACH (incident, &incidents->list, entry)
		if (is_open(incident, kind, &key))
			return true;
	return false;
}

bool incidents_take_change(struct incidents *incidents)
{
	bool has_changed = incidents->has_changed;

	incidents->has_changed = false;
	return has_changed;
}

/* --- JSON --- */

struct json_object *incidents_json(const struct incidents *incidents)
{
	struct json_object *record = json_object_new_array();
	const struct incident *incident;

	TAILQ_FOREACH (incident, &incidents->list, entry) {
		struct json_object *item = json_object_new_object();

		number_add(item, "id", incident->id);
		text_add(item, "kind", KIND_NAMES[incident->kind]);
		text_add(item, "name", incident->name);
		text_add(item, "uuid", incident->uuid);
		number_add(item, "leg", incident->leg);
		number_add(item, "began_s", incident->began_s);
		number_add(item, "ended_s", incident->ended_s);
		if (incident->expires_s != 0)
			number_add(item, "expires_s", incident->expires_s);
		text_add(item, "text", incident->text);
		json_object_array_add(record, item);
	}
	return record;
}

void incidents_add_last(const struct incidents *incidents, const char *name, struct json_object *mirror)
{
	static const char *const KEYS[INCIDENT_KINDS_END] = {[INCIDENT_LOSS] = "last_loss",
							     [INCIDENT_REFUSAL] = "last_refusal"};
	const struct incident *incident;
	struct subject_key key;

	key_of((struct incident_subject){.name = name, .uuid = ""}, &key);
	TAILQ_FOREACH (incident, &incidents->list, entry) {
		struct json_object *last;

		if (KEYS[incident->kind] == NULL || !concerns(incident, &key))
			continue;
		last = json_object_new_object();
		number_add(last, "at_s", incident->began_s);
		text_add(last, "text", incident->text);
		json_object_object_add(mirror, KEYS[incident->kind], last);
	}
}

static const char *stored_text(struct json_object *object, const char *key)
{
	struct json_object *value = json_object_object_get(object, key);

	return json_object_is_type(value, json_type_string) ? json_object_get_string(value) : "";
}

static uint64_t stored_number(struct json_object *object, const char *key)
{
	return json_object_get_uint64(json_object_object_get(object, key));
}

static void restore_incident(struct incidents *incidents, struct json_object *object)
{
	struct incident_report report = {.subject = {.name = stored_text(object, "name"),
						     .uuid = stored_text(object, "uuid")},
					 .leg = (unsigned)stored_number(object, "leg"),
					 .since_s = stored_number(object, "began_s"),
					 .expires_s = stored_number(object, "expires_s"),
					 .text = stored_text(object, "text")};
	uint64_t id = stored_number(object, "id");

	while (report.kind < INCIDENT_KINDS_END &&
	       strcmp(KIND_NAMES[report.kind], stored_text(object, "kind")) != 0)
		report.kind++;
	if (report.kind < INCIDENT_KINDS_END && id > incidents->last_id && id < INT64_MAX)
		append(incidents, &report, id)->ended_s = stored_number(object, "ended_s");
}

void incidents_restore(struct incidents *incidents, struct json_object *stored)
{
	size_t count = json_object_is_type(stored, json_type_array) ? json_object_array_length(stored) : 0;

	for (size_t i = 0; i < count; i++)
		restore_incident(incidents, json_object_array_get_idx(stored, i));
}
