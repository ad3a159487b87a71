/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Turns a disk's hang into an I/O error if another leg can serve (hazard K11), and reports the hangs that
 * cannot be ended.
 *
 * A multipath map without paths may queue I/O forever. The daemon never treats a pending request as ended.
 * Instead it makes the map fail its queued I/O, which is then handled like any other error. The map queues
 * again afterwards, so this is repeated until the leg has failed.
 *
 * A restarted daemon cannot open a disk that hangs, and its first search waits for the I/O of its predecessor
 * (hazard R2). So it takes the disks' device numbers from the device-mapper tables that the predecessor has
 * left.
 *
 * Nothing ends the hang of any other kind of disk. So this node broadcasts the hang, and its status says
 * "stranded" if another node answers that it is well, which means that it could take over (LEG-CHANGES 6.6).
 */
#ifndef DAEMON_CORE_MANAGED_FAULTS_HANG_H
#define DAEMON_CORE_MANAGED_FAULTS_HANG_H

#include "daemon/core/managed/dm/io_health.h"
#include "daemon/core/managed/resync/copier.h"

/* Why the I/O that a leg's multipath map has queued may have to be failed. */
enum suspicion {
	SUSPICION_NONE,
	SUSPICION_PENDING, /* the disk has I/O pending, and another leg answers */
	SUSPICION_FAILING,
	SUSPICION_OUT,
};

struct hang {
	const struct context *context;
	const struct io_health *io_health;
	const struct copier *copier;
	struct suspect {
		enum suspicion suspicion;
		uint64_t due_ns;
		/*
		 * The disk that the previous daemon's table for this leg keeps open, as long as this daemon
		 * has not opened that disk itself.
		 */
		struct device_number inherited;
	} legs[LEGS];
	uint64_t inherited_ns;
	uint64_t shared_ns; /* when this node's I/O last hung while no other node could take over */
	uint64_t alone_ns;
};

void hang_inherit(struct hang *hang, const struct device_number disks[LEGS]);

void hang_advance(struct hang *hang);

/*
 * Returns since when this node's I/O has hung while another node had working disks and could take over.
 * Returns 0 if there is no such node, or if the I/O has waited for less than IO_OUTAGE_NS.
 */
uint64_t hang_alone_since_ns(const struct hang *hang);

void hang_check_waits(const struct hang *hang);

#endif
