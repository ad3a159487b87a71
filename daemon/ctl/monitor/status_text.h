/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The status of a daemon for people. */
#ifndef DAEMON_CTL_STATUS_TEXT_H
#define DAEMON_CTL_STATUS_TEXT_H

#include <stdio.h>
#include <time.h>

#include <json-c/json.h>

/* `status` is the object that `mirrorlogctl status --json` prints. A time on the day of `now` has no date. */
void status_text_print(FILE *out, struct json_object *status, time_t now);

/* One line for each managed mirror, as mirrorlogctl(8) describes for `status --terse`. */
void status_terse_print(FILE *out, struct json_object *status, time_t now);

#define LOST_WRITES_TEXT   "writes may have been lost with a disk's cache, or by failed fencing"
#define LOST_WRITES_ADVICE "check the data, then: mirrorlogctl accept-loss %s"

#define RECORDS_TEXT   "this node cannot store its records, which a start without a disk needs"
#define RECORDS_ADVICE "make /var/lib/mirrorlogd writable"

#define REPAIR_ADVICE_BYTES 512

/* The commands that end the differences which a verify has found. */
const char *repair_advice(struct json_object *mirror, char ret_text[REPAIR_ADVICE_BYTES]);

/* The activations that were refused for lack of a disk; with `name`, only that one. */
void status_refusals_print(FILE *out, struct json_object *status, const char *name, time_t now);

#endif
