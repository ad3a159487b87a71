/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reacts to I/O errors: requests to fail a leg, or reloads the table when no leg can be failed. */
#ifndef DAEMON_CORE_MIRROR_LEGS_FAILURE_H
#define DAEMON_CORE_MIRROR_LEGS_FAILURE_H

#include "daemon/core/managed/dm/devices.h"
#include "daemon/core/managed/resync/read_repair.h"

struct failure {
	const struct context *context;
	struct devices *devices;
	struct read_repair *read_repair;
	uint64_t probe_ns[LEGS]; /* see may_be_fenced(); 0: not begun */
	bool has_read_error;	 /* at the previous look */
};

/* Request to fail a leg that does not work here, if the other one does. This replaces any other request. */
void failure_request_change(struct failure *failure);

/* Handle the errors in the kernel's status. `requests_wait` if a request of the kernel is unanswered. */
bool failure_handle_errors(struct failure *failure, bool requests_wait);

#endif
