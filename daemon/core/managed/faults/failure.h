/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decides when this node requests the failure of a leg after I/O errors. */
#ifndef DAEMON_CORE_MANAGED_FAULTS_FAILURE_H
#define DAEMON_CORE_MANAGED_FAULTS_FAILURE_H

#include "daemon/core/managed/dm/devices.h"
#include "daemon/core/managed/faults/lost_writes.h"

struct failure {
	const struct context *context;
	const struct devices *devices;
	const struct lost_writes *lost_writes;
	/*
	 * The time of each leg's last write error after which the disk was read, to see if it is reachable.
	 */
	uint64_t write_error_ns[LEGS];
	leg_set_t waiting_legs; /* the legs that this node wants to fail */
	uint64_t waiting_ns;	/* since when it has wanted to fail them; 0: there are none */
};

/*
 * Request the failure of the legs that do not work on this node, if another leg in sync does work. That
 * replaces any other leg change that this node has requested.
 */
void failure_request_change(struct failure *failure);

#endif
