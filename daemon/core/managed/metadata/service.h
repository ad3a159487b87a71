/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps the service note in the run directory up to date (struct service_note in core.h). The note tells the
 * next daemon whether the mirror's devices were running, or frozen with all legs suspended. It also lists the
 * activations (incarnations) that this node's slot headers may show.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_SERVICE_H
#define DAEMON_CORE_MANAGED_METADATA_SERVICE_H

#include "daemon/core/managed/metadata/context.h"

/*
 * Store the note about the mirror's devices for the next daemon, if it has changed. Call this before each run
 * of the mirror's state machines, so that the note is stored ahead of the slot write, table change or
 * broadcast that it describes.
 */
void service_update(const struct context *context);

/*
 * True if the device-mapper devices of all legs were suspended with I/O possibly queued in them, perhaps by a
 * previous daemon, and have not been resumed since.
 */
bool service_is_frozen(const struct context *context);

void service_check_waits(const struct context *context);

#endif
