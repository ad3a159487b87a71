/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Healing restores a leg that has failed with an error, without an administrator. It re-adds the leg's own
 * disk once all nodes have reached that disk for a while, or replaces it with a spare. This module decides
 * when to heal, and on which node. EFFECT_HEAL then runs the same checks and the same leg change as `re-add`
 * and `replace`.
 */
#ifndef DAEMON_CORE_MANAGED_UPKEEP_HEAL_H
#define DAEMON_CORE_MANAGED_UPKEEP_HEAL_H

#include "daemon/core/managed/legs/visibility.h"

struct heal *heal_new(const struct context *context, struct visibility *visibility);
void heal_free(struct heal *heal);

bool heal_claims(const struct heal *heal);

/*
 * Returns a sentence that says why this node's last automatic attempt to restore a leg by `method` (re-add or
 * spare) has failed, if the attempt will be repeated; otherwise NULL.
 */
const char *heal_failure(const struct heal *heal, enum heal_method method);

bool heal_advance(struct heal *heal);
void heal_ended(struct heal *heal, int error, const char *text);

void heal_check_waits(const struct heal *heal);

#endif
