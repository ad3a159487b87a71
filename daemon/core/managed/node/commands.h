/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Handles the administrator's commands for managed mirrors. */
#ifndef DAEMON_CORE_MANAGED_NODE_COMMANDS_H
#define DAEMON_CORE_MANAGED_NODE_COMMANDS_H

#include "daemon/core/managed/core.h"

/* Handles a command from mirrorlogctl (EVENT_COMMAND). Each one gets exactly one answer, now or later. */
void commands_handle(struct core *core, const struct event *event);
void commands_handle_end(struct core *core, uint64_t token);

#endif
