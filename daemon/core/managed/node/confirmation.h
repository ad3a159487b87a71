/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `confirm-dead`. Unless it is forced, it waits for the liveness check in each mirror, whose refusal is -ETXTBSY. */
#ifndef DAEMON_CORE_MANAGED_NODE_CONFIRMATION_H
#define DAEMON_CORE_MANAGED_NODE_CONFIRMATION_H

#include "daemon/core/managed/core.h"

void confirmation_begin(struct core *core, const struct event *event);
void confirmation_cancel(struct core *core, uint64_t token);

/* Returns true if a command has ended, which concerns all mirrors. */
bool confirmation_advance(struct core *core);

#endif
