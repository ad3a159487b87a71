/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Shows the options of a daemon that concern other nodes. */
#ifndef DAEMON_STATUS_NODE_OPTIONS_H
#define DAEMON_STATUS_NODE_OPTIONS_H

#include "daemon/core/managed/status.h"

struct json_object;

struct node_options_text {
	char text[STATUS_TEXT_BYTES];
};

void node_options_add_json(struct json_object *object, const struct core_status *status);

/* Those that apply, except for the fencing mode, as on a command line. */
struct node_options_text node_options_text(struct status_options options);

#endif
