/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The values of the per-mirror settings as an administrator writes and reads them. */
#ifndef DAEMON_CTL_SETTING_TEXT_H
#define DAEMON_CTL_SETTING_TEXT_H

#include <json-c/json.h>

#include "daemon/ctl/client/nodes.h"
#include "daemon/ctl/commands.h"
#include "protocol/settings.h"

#define TIME_RULE "must be a time from 1s to 366d in whole seconds, as in 90s, 10m, 2h or 25d"

bool time_parse(const char *text, uint64_t *ret_seconds);

/* Complains of a bad value. Nodes are only kept in `node_words`, because their names come from the daemon. */
enum exit_status setting_take(unsigned number, const char *text, struct arguments *arguments);
enum exit_status setting_take_nodes(unsigned number, const char *text, const struct node_names *names,
				    struct settings_change *change);

#define SETTING_TEXT_BYTES NODES_TEXT_BYTES

/* Its value in the status of a mirror, as setting_take() reads it. The result lasts as long as the arguments. */
const char *setting_text(unsigned number, struct json_object *mirror, const struct node_names *names,
			 char ret_text[SETTING_TEXT_BYTES]);

#endif
