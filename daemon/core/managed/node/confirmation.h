/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handles `confirm-dead`. Unless the command is forced, it waits until each mirror has checked that the
 * node's heartbeats have stopped, and fails with -ETXTBSY if the node may still be writing.
 */
#ifndef DAEMON_CORE_MANAGED_NODE_CONFIRMATION_H
#define DAEMON_CORE_MANAGED_NODE_CONFIRMATION_H

#include "daemon/core/managed/core.h"

void confirmation_begin(struct core *core, const struct event *event);
void confirmation_cancel(struct core *core, uint64_t token);

/*
 * Answers each `confirm-dead` command for which the mirrors have finished checking the node's heartbeats.
 * Returns true if it has answered one. The caller must then let all mirrors reconsider their state, because a
 * node may now count as dead.
 */
bool confirmation_advance(struct core *core);

#endif
