/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An administrator's request for a leg change. */
#ifndef DAEMON_CORE_MANAGED_LEGS_REQUEST_H
#define DAEMON_CORE_MANAGED_LEGS_REQUEST_H

#include "daemon/core/managed/metadata/context.h"

/*
 * Request the leg change of a command. Returns why it is refused, or NULL if `token` will be answered when
 * the change is decided or aborted.
 */
const char *leg_request_start(const struct context *context, const struct control_request *command,
			      uint64_t token);

/* Withdraw this node's request for a leg change if it has become impossible or unsafe. */
void leg_request_check(const struct context *context);

#endif
