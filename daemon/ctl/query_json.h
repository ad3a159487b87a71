/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The JSON for commands whose output has a fixed format already. protocol/JSON lists the members. */
#ifndef DAEMON_CTL_QUERY_JSON_H
#define DAEMON_CTL_QUERY_JSON_H

#include <json-c/json.h>

#include "daemon/ctl/say.h"

/* Adds members to `object` for what a command has printed and returned. It overwrites `text`. */
typedef void describe_fn(struct json_object *object, char *text, enum exit_status status);

describe_fn describe_lines, describe_check, describe_site, describe_properties, describe_metrics;

#endif
