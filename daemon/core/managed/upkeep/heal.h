/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Healing gives a leg that has failed with an error a disk again, without an administrator: its own disk once all nodes have
 * reached that for a while, or a spare. This module decides when, and on which node. EFFECT_HEAL then runs the same checks and
 * the same leg change as `re-add` and `replace`.
 */
#ifndef DAEMON_CORE_MANAGED_UPKEEP_HEAL_H
#define DAEMON_CORE_MANAGED_UPKEEP_HEAL_H

#include "daemon/core/managed/legs/visibility.h"

struct heal *heal_new(const struct context *context, struct visibility *visibility);
void heal_free(struct heal *heal);

bool heal_claims(const struct heal *heal);

/* A sentence, if this node's last attempt by that method has failed and is to be repeated; otherwise NULL. */
const char *heal_failure(const struct heal *heal, enum heal_method method);

bool heal_advance(struct heal *heal);
void heal_ended(struct heal *heal, int error, const char *text);

void heal_check_waits(const struct heal *heal);

#endif
