/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the problems that this node has now. */
#ifndef CONTRIB_NOTIFY_SURVEY_H
#define CONTRIB_NOTIFY_SURVEY_H

#include "daemon/ctl/monitor/watch.h"

/*
 * A survey is a JSON object. Its keys name subjects: a mirror, the node, or a finding of check-setup. Each value has:
 *   health   an enum health
 *   text     a printable line for people
 *   signs    an object whose keys tell the subject's problems apart. They do not change with time or progress.
 *   reason   the daemon's keyword, if any. Two problems that pass do not count as one that lasts
 *   well     the words for the end of its problem
 * A mirror, an external log and an activation have these too. A log that has gone keeps them, with HEALTH_UNKNOWN:
 *   event_s, event_text   the last loss of a leg, or the last failure, even if that has ended
 *   is_lasting            it has not ended, so `text` has the cause
 *   is_loss               of an external log: the event is more than a failed read
 *   is_retried            further events belong to the same problem
 *   is_common             any node would report the same
 *   mailed                see duplicates.h
 * The value with the key SURVEY_OTHERS stands for all subjects that are not listed. Without it, nothing is known of them.
 */
#define SURVEY_OTHERS "all others"

/* What `check` judges, refused activations, and a missing daemon. */
struct json_object *survey_health(const char *run_dir, bool *ret_has_daemon);

struct json_object *survey_setup(const char *run_dir);

#endif
