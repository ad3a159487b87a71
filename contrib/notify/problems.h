/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Compares surveys with what was reported, and words the difference. */
#ifndef CONTRIB_NOTIFY_PROBLEMS_H
#define CONTRIB_NOTIFY_PROBLEMS_H

#include "contrib/notify/survey.h"

/*
 * `problems` is a JSON object that lasts from run to run, and begins empty. If `is_patient`, a change counts only when the previous
 * survey has shown it too. Returns true if a change awaits that confirmation.
 */
bool problems_update(struct json_object *problems, struct json_object *survey, bool is_patient);

struct digest {
	bool has_news;
	enum health health;
	const char *label, *headline; /* of the most important problem; NULL if there is none */
};

struct digest problems_print(FILE *out, struct json_object *problems);

/* Until this is called, news stays news, even if its problem ends. */
void problems_mark_reported(struct json_object *problems);

#endif
