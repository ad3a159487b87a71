/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The phases before the mirror is active: finding (finding.h), loading (loading.h), settling, stopped, entering and surveying. */
#ifndef DAEMON_CORE_MANAGED_MIRROR_ACTIVATE_H
#define DAEMON_CORE_MANAGED_MIRROR_ACTIVATE_H

#include "daemon/core/managed/mirror/mirror.h"

/* Take the next step of one of these phases. */
bool activate_advance(struct mirror *mirror);

/* `activate --degraded` covers only what had happened by then. An active node may have accepted it, too. */
bool activate_refuse_if_lapsed(struct mirror *mirror);

/*
 * Let `command` wait for the activation in place of an earlier one. With `degraded` it continues without a disk that is missing
 * or fails. Returns false if the mirror is being deactivated.
 */
bool activate_again(struct mirror *mirror, bool degraded, uint64_t command);

/* The client of the latest `activate` or `deactivate` has gone. That withdraws --degraded; anything else continues. */
void activate_command_ended(struct mirror *mirror);

/* A disk needs a newer release. Refuse the activation, or suspend the mirror for good. */
bool activate_halt(struct mirror *mirror);

/* For inherited devices whose slot cannot be loaded. */
void activate_freeze_if_stuck(struct mirror *mirror);

#endif
