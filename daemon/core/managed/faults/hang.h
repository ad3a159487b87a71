/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Turns a hang into an error when the other leg can serve (hazard K11).
 *
 * A multipath map without paths may queue I/O forever. The daemon never treats a pending request as ended. It has the map fail what
 * it has queued, which is then handled like any other error. The map queues again afterwards, so this is repeated until the leg is out.
 *
 * A restarted daemon cannot open a disk that hangs, and its first search waits for the I/O of its predecessor (hazard R2). So it goes
 * by the inherited tables.
 */
#ifndef DAEMON_CORE_MANAGED_FAULTS_HANG_H
#define DAEMON_CORE_MANAGED_FAULTS_HANG_H

#include "daemon/core/managed/metadata/context.h"

enum suspicion {
	SUSPICION_NONE,
	SUSPICION_PENDING, /* its I/O is pending, and the other leg answers */
	SUSPICION_FAILING,
	SUSPICION_OUT,
};

struct hang {
	const struct context *context;
	struct suspect {
		enum suspicion suspicion;
		uint64_t due_ns;
		struct device_number
		    inherited; /* which the leg's table keeps open, and this daemon has not opened */
	} legs[LEGS];
	uint64_t inherited_ns;
};

void hang_inherit(struct hang *hang, const struct device_number disks[LEGS]);

void hang_advance(struct hang *hang);

void hang_check_waits(const struct hang *hang);

#endif
