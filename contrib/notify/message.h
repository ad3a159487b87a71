/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Collects the paragraphs of one message, and derives its subject line and severity from them. */
#ifndef CONTRIB_NOTIFY_MESSAGE_H
#define CONTRIB_NOTIFY_MESSAGE_H

#include "daemon/ctl/monitor/watch.h"

#define TEXT_BYTES     8192
#define HEADLINE_BYTES 512

/* The paragraphs appear in this order. All stages but STAGE_LASTING are news. */
enum stage { STAGE_NEW, STAGE_PASSED, STAGE_ENDED, STAGE_LASTING, STAGES_END };

struct message {
	/* For each problem, what the receiver has been told before this message, and what it knows after it. */
	struct json_object *told, *next_told;
	bool is_patient;	 /* a change counts only after it has lasted for its delay */
	bool was_sent_elsewhere; /* another node has mailed something that would have been news */
	struct json_object *paragraphs[STAGES_END];
	enum stage stage; /* of the headline; STAGES_END while the message is empty */
	enum health health;
	char headline[HEADLINE_BYTES];
};

/* `told` is borrowed, and may be NULL. */
struct message message_new(struct json_object *told, bool is_patient);
void message_free(struct message *message);

/* Adds a problem, without its advice if it has ended. `now` describes the present, and may be empty. */
void message_add(struct message *message, enum stage stage, enum health health, const char *text,
		 const char *now);

void message_print(FILE *out, const struct message *message);

#endif
