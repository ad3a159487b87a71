/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The phases before the mirror is active: finding (finding.h), loading (loading.h), settling, stopped, entering and surveying. */
#ifndef DAEMON_CORE_MANAGED_MIRROR_ACTIVATE_H
#define DAEMON_CORE_MANAGED_MIRROR_ACTIVATE_H

#include "daemon/core/managed/mirror/mirror.h"

/* Take the next step of one of these phases. */
bool activate_advance(struct mirror *mirror);

/* Ends an activation without a disk whose consent has lapsed. Only a plain activation remains. */
bool activate_refuse_if_lapsed(struct mirror *mirror);

/*
 * Let `command` wait for the activation in place of an earlier one. With `degraded` it continues without a disk that is missing
 * or fails. Returns false if the mirror is being deactivated.
 */
bool activate_again(struct mirror *mirror, bool degraded, uint64_t command);

/* A disk needs a newer release. Refuse the activation, or suspend the mirror for good. */
bool activate_halt(struct mirror *mirror);

#endif
