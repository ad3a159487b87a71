/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reports the problems of a survey (survey.h) once they have lasted, and their ends. */
#ifndef CONTRIB_NOTIFY_PROBLEMS_H
#define CONTRIB_NOTIFY_PROBLEMS_H

#include "contrib/notify/message.h"

/*
 * The survey becomes the member "seen" of `state`, from which the next run learns how long each problem has
 * lasted. Returns true if a change has not lasted long enough to be reported.
 */
bool problems_report(struct message *message, struct json_object *state, struct json_object *survey);

#endif
