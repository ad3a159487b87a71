/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/status/incident_rules.h"

#include <stdio.h>
#include <string.h>

#include "daemon/core/timers.h"
#include "daemon/status/external_entries.h"
#include "protocol/local/usable.h"

/* Pacemaker can take a quarter of an hour to repeat a start, and its attempts are to stay one incident. */
#define UNKNOWN_MIRROR_S 3600

static void begin(struct incidents *incidents, enum incident_kind kind, struct incident_subject subject,
		  const char *text, uint64_t wall_s)
{
	incidents_begin(incidents, &(struct incident_report){.kind = kind, .subject = subject, .text = text},
			wall_s);
}

/* --- managed mirrors --- */

static struct incident_subject managed_subject(const char *name)
{
	return (struct incident_subject){.name = name, .uuid = ""};
}

static bool has_device(const struct status_mirror *mirror, node_id_t node)
{
	for (unsigned i = 0; i < mirror->writer_count; i++)
		if (mirror->writers[i] == node)
			return true;
	return false;
}

/* The kernel holds all writes during a reactivation and sends no requests, so no wait is measured then. */
static bool holds_up_io(const struct status_mirror *mirror, uint64_t wall_s)
{
	return mirror->oldest_wait_ns >= IO_OUTAGE_NS || mirror->io_errors ||
	       (!mirror->active && mirror->state == MIRROR_FAILED &&
		wall_s >= mirror->trouble.since_s + IO_OUTAGE_S);
}

static bool all_legs_are_in_sync(const struct status_mirror *mirror)
{
	for (unsigned number = 0; number < mirror->leg_count; number++)
		if (mirror->legs[number].state != LEG_GOOD)
			return false;
	return true;
}

/* A mirror can be active while the activation of another mirror with the same name is refused. */
static bool is_refused(const struct core_status *status, const char *name)
{
	for (size_t i = 0; i < status->refusal_count; i++)
		if (strcmp(status->refusals[i].name, name) == 0)
			return true;
	return false;
}

static void follow_mirror(struct incidents *incidents, const struct core_status *status,
			  const struct status_mirror *mirror, uint64_t wall_s)
{
	const struct incident_subject subject = managed_subject(mirror->name);
	char uuid[UUID_TEXT_BYTES];

	if (has_device(mirror, status->node) && holds_up_io(mirror, wall_s))
		begin(incidents, INCIDENT_OUTAGE, subject, mirror->trouble.text, wall_s);
	if (!mirror->active)
		return;
	/* A node that was fenced can return as a standby while no node serves the mirror yet. */
	if (mirror_state_is_usable(mirror_state_name(mirror->state), mirror->writer_count == 0))
		incidents_end(incidents, INCIDENT_OUTAGE, subject, wall_s);
	if (all_legs_are_in_sync(mirror))
		incidents_end(incidents, INCIDENT_LOSS, subject, wall_s);
	if (!is_refused(status, mirror->name))
		incidents_end(incidents, INCIDENT_REFUSAL, subject, wall_s);
	/* If an activation by UUID finds no disk, its refusal has that UUID in place of the name. */
	uuid_format(&mirror->mirror, uuid);
	if (!is_refused(status, uuid))
		incidents_end(incidents, INCIDENT_REFUSAL, managed_subject(uuid), wall_s);
}

/* An unknown name may be mistyped, so that no activation will ever end the incident. */
static void follow_refusal(struct incidents *incidents, const struct status_refusal *refusal, uint64_t wall_s)
{
	const struct incident_report report = {
	    .kind = INCIDENT_REFUSAL,
	    .subject = managed_subject(refusal->name),
	    .text = refusal->text,
	    .expires_s = refusal->is_unknown ? wall_s + UNKNOWN_MIRROR_S : 0,
	};

	incidents_begin(incidents, &report, wall_s);
}

void incidents_follow_managed(struct incidents *incidents, const struct core_status *status, uint64_t wall_s)
{
	for (size_t i = 0; i < status->refusal_count; i++)
		follow_refusal(incidents, &status->refusals[i], wall_s);
	incidents_expire(incidents, wall_s);
	for (size_t i = 0; i < status->mirror_count; i++)
		follow_mirror(incidents, status, &status->mirrors[i], wall_s);
}

/* --- external tables --- */

static bool has_refused_table(const struct external_status *status, const char *uuid)
{
	for (const struct external_log_status *log = status->logs; log < status->logs + status->log_count;
	     log++)
		for (size_t i = 0; i < log->table_count; i++)
			if (external_table_is_refused(&log->tables[i]) && strcmp(log->uuid, uuid) == 0)
				return true;
	return false;
}

void incidents_follow_external(struct incidents *incidents, const struct external_status *status,
			       const struct external_log_status *entry, const struct diagnosis *diagnosis,
			       uint64_t wall_s)
{
	const struct incident_subject subject = {.name = diagnosis->name, .uuid = entry->uuid};

	if (external_entry_is_refused(entry)) {
		begin(incidents, INCIDENT_REFUSAL, subject, diagnosis->text, wall_s);
		return;
	}
	/* A table that has failed because of a leg has its incident already, from that leg's error. */
	if (diagnosis->is_failure && strcmp(diagnosis->state, "failed") == 0 &&
	    !incidents_are_open(incidents, INCIDENT_LOSS, subject))
		begin(incidents, INCIDENT_LOSS, subject, diagnosis->text, wall_s);
	if (diagnosis->wait_ns >= IO_OUTAGE_NS)
		begin(incidents, INCIDENT_OUTAGE, subject, diagnosis->text, wall_s);
	if (!mirror_state_is_usable(diagnosis->state, false))
		return;
	incidents_end(incidents, INCIDENT_OUTAGE, subject, wall_s);
	if (incidents_are_open(incidents, INCIDENT_REFUSAL, subject) &&
	    !has_refused_table(status, entry->uuid))
		incidents_end(incidents, INCIDENT_REFUSAL, subject, wall_s);
	if (!entry->known || strcmp(diagnosis->reason, "none") != 0)
		return;
	incidents_end(incidents, INCIDENT_LOSS, subject, wall_s);
	incidents_end(incidents, INCIDENT_READ_ERROR, subject, wall_s);
}

void incidents_note_leg_error(struct incidents *incidents, const struct external_leg_event *error,
			      const char *text, bool is_relapse, uint64_t wall_s)
{
	const struct incident_report report = {.kind = error->leg.errors == LEG_ERROR_READ
							   ? INCIDENT_READ_ERROR
							   : INCIDENT_LOSS,
					       .subject = {.name = error->name, .uuid = error->uuid},
					       .leg = error->position,
					       .since_s = is_relapse ? wall_s : 0,
					       .text = text};

	incidents_begin(incidents, &report, wall_s);
}

void incidents_note_refused_table(struct incidents *incidents, const char *uuid, const char *cause,
				  uint64_t wall_s)
{
	begin(incidents, INCIDENT_REFUSAL, (struct incident_subject){.name = "", .uuid = uuid}, cause,
	      wall_s);
}
