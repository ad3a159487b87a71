/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Compares surveys with what was reported, and words the difference. */
#ifndef CONTRIB_NOTIFY_PROBLEMS_H
#define CONTRIB_NOTIFY_PROBLEMS_H

#include "contrib/notify/survey.h"

/*
 * `state` lasts from run to run, and has the object "problems". If `is_patient`, a change counts only when the previous
 * survey has shown it too. Returns true if a change awaits that confirmation.
 */
bool problems_update(struct json_object *state, struct json_object *survey, bool is_patient);

bool problem_has_ended(struct json_object *problem);

#define HEADLINE_BYTES 512

struct digest {
	bool has_news;
	enum health health;
	char headline[HEADLINE_BYTES]; /* of the most important problem, printable; empty if there is none */
};

struct digest problems_print(FILE *out, struct json_object *problems);

/* Until this is called, news stays news, even if its problem ends. */
void problems_mark_reported(struct json_object *problems);
void problem_mark_reported(struct json_object *problem, bool with_end);

#endif
