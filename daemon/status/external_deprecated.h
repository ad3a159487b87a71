/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * JSON keys of release 0.1 for mechanisms that no longer exist. Each one is derived from the
 * current members of the status. protocol/JSON lists them.
 */
#ifndef DAEMON_STATUS_EXTERNAL_DEPRECATED_H
#define DAEMON_STATUS_EXTERNAL_DEPRECATED_H

#include <json-c/json.h>

/* Add the keys to a complete status, its logs and their members. */
void deprecated_keys_add(struct json_object *status);

#endif
