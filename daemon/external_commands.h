/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands of mirrorlogctl for external tables. */
#ifndef DAEMON_EXTERNAL_COMMANDS_H
#define DAEMON_EXTERNAL_COMMANDS_H

#include "daemon/core/external/status.h"
#include "daemon/port/control/control.h"

/* Find the local log that has this UUID or device name. Returns 0, or a negative errno and a text for the user. */
int admin_resolve_log(const struct external_status *status, const char *word, char ret_uuid[LOG_UUID_BYTES],
		      char ret_text[CONTROL_TEXT_BYTES]);

/* Carry out a request as control_source.external_command describes. The core's deadline may change. */
int admin_command(struct external *external, const struct external_status *status, uint64_t now_ns,
		  const struct control_request *request, char ret_text[CONTROL_TEXT_BYTES]);

#endif
