/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps the service note (core.h) in the run directory up to date. */
#ifndef DAEMON_CORE_MANAGED_METADATA_SERVICE_H
#define DAEMON_CORE_MANAGED_METADATA_SERVICE_H

#include "daemon/core/managed/metadata/context.h"

/* Call before each step, so that the note is stored ahead of the slot write, table change or report that it covers. */
void service_update(const struct context *context);

/* The devices were frozen, perhaps by a previous daemon, and have not run since. */
bool service_is_frozen(const struct context *context);

void service_check_waits(const struct context *context);

#endif
