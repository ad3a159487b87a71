/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the problems that this node has now, apart from those that the daemon records as incidents. */
#ifndef CONTRIB_NOTIFY_SURVEY_H
#define CONTRIB_NOTIFY_SURVEY_H

#include "contrib/notify/message.h"
#include "daemon/ctl/client/connection.h"

/* Problems that last less long are part of normal operation, for example of a failover. */
#define SURVEY_DELAY_S 45

/*
 * A survey is a JSON object. Its keys name subjects: a mirror, the node, the daemon, or a finding of check-setup.
 * Each value has:
 *   health    an enum health
 *   text      a line for people. With HEALTH_OK it says that a problem has ended, and may be empty
 *   reason    a keyword that tells the subject's problems apart. It does not change with time or progress
 *   delay_s   how long the reason must last to be reported
 * The value with the key SURVEY_OTHERS stands for all subjects that are not listed. Without it, nothing is known
 * of them.
 */
#define SURVEY_OTHERS "all others"

/* `answer` is that of daemon_status(). */
struct json_object *survey_health(const struct answer *answer);

/* `result` is the output of `check-setup --json`; NULL if there was none. */
struct json_object *survey_setup(struct json_object *result);

/* Stores what `print_fn` says of `object`. Returns `ret_text`. */
const char *survey_line(void (*print_fn)(FILE *out, struct json_object *object), struct json_object *object,
			char ret_text[TEXT_BYTES]);

#endif
