/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Handles the errors in the kernel's status that no leg change ends: requests read repair, and reloads the table. */
#ifndef DAEMON_CORE_MANAGED_FAULTS_ERROR_RELOAD_H
#define DAEMON_CORE_MANAGED_FAULTS_ERROR_RELOAD_H

#include "daemon/core/managed/dm/devices.h"
#include "daemon/core/managed/resync/read_repair.h"

struct error_reload {
	const struct context *context;
	struct devices *devices;
	struct read_repair *read_repair;
	bool has_read_error; /* at the previous step */
};

/* `requests_wait` if a request of the kernel is unanswered. */
bool error_reload_advance(struct error_reload *reload, bool requests_wait);

#endif
