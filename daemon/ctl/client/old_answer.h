/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Daemons before release 0.5 answer with sentences only. This is the one place that parses them. */
#ifndef DAEMON_CTL_CLIENT_OLD_ANSWER_H
#define DAEMON_CTL_CLIENT_OLD_ANSWER_H

#include "protocol/local/control.h"

/* Adds the code and values that a current daemon would have sent, unless the answer has a code. */
void old_answer_complete(enum control_request_type request, struct json_object *answer);

#endif
