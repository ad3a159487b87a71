/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The record of this node's incidents: the outages, losses of redundancy and refused starts of both kinds of
 * mirror. An incident stays open until its mirror is seen to work again, so a deactivation or a reboot does
 * not end it. The status and the state directory hold the record as JSON, and mirrorlog-notify mails it.
 */
#ifndef DAEMON_STATUS_INCIDENTS_H
#define DAEMON_STATUS_INCIDENTS_H

#include <stdint.h>

#include <json-c/json.h>

/* A full record drops its oldest incident that has ended, or else its oldest one. */
#define INCIDENTS_PER_SUBJECT 8
#define INCIDENTS_MAX	      1024

enum incident_kind {
	INCIDENT_OUTAGE,     /* the I/O of this node has waited for IO_OUTAGE_S, or has failed */
	INCIDENT_LOSS,	     /* a leg is lost, or an external table has failed */
	INCIDENT_READ_ERROR, /* a read has failed on a leg that an external table still uses */
	INCIDENT_REFUSAL,    /* an activation has failed, or an external table was refused */
	INCIDENT_KINDS_END
};

/* The mirror that an incident concerns. The texts may have any bytes. */
struct incident_subject {
	const char *name; /* empty for an external table that has never been resumed */
	const char *uuid; /* of an external log, which it identifies; empty for a managed mirror */
};

struct incident_report {
	enum incident_kind kind;
	struct incident_subject subject;
	unsigned leg;	  /* the errors of each leg are separate incidents */
	uint64_t since_s; /* if it is not 0, an open incident that began at another time is a separate one */
	const char *text;
	uint64_t
	    expires_s; /* if it is not 0, the incident ends by itself then, unless it is reported again */
};

struct incidents;

/* This function and the following ones end the process when there is no memory. */
struct incidents *incidents_new(void);
void incidents_free(struct incidents *incidents); /* NULL is allowed */

/* Opens an incident, unless the reported one is open already. */
void incidents_begin(struct incidents *incidents, const struct incident_report *report, uint64_t wall_s);

/* Ends all open incidents of this kind and subject. */
void incidents_end(struct incidents *incidents, enum incident_kind kind, struct incident_subject subject,
		   uint64_t wall_s);

/* Ends the incidents that have expired. */
void incidents_expire(struct incidents *incidents, uint64_t wall_s);

bool incidents_are_open(const struct incidents *incidents, enum incident_kind kind,
			struct incident_subject subject);

/* Returns a new array, with the oldest incident first. protocol/JSON describes its elements. */
struct json_object *incidents_json(const struct incidents *incidents);

/* Adds `last_loss` and `last_refusal` to the status of a managed mirror, if it has had such incidents. */
void incidents_add_last(const struct incidents *incidents, const char *name, struct json_object *mirror);

/* Adds the incidents of a stored array, and skips its damaged elements. NULL is allowed. */
void incidents_restore(struct incidents *incidents, struct json_object *stored);

/* Returns true if an incident has begun or ended since the previous call. */
bool incidents_take_change(struct incidents *incidents);

#endif
