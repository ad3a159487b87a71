/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Requests to fail a leg after I/O errors. */
#ifndef DAEMON_CORE_MANAGED_FAULTS_FAILURE_H
#define DAEMON_CORE_MANAGED_FAULTS_FAILURE_H

#include "daemon/core/managed/dm/devices.h"
#include "daemon/core/managed/faults/lost_writes.h"

struct failure {
	const struct context *context;
	const struct devices *devices;
	const struct lost_writes *lost_writes;
	uint64_t write_error_ns[LEGS]; /* the last one that a read has followed */
	leg_set_t waiting_legs;	       /* that this node wants to fail */
	uint64_t waiting_ns;	       /* since when; 0: there are none */
};

/* Request to fail the legs that do not work here, if another one in sync does. This replaces any other request. */
void failure_request_change(struct failure *failure);

#endif
