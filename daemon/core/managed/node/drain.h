/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Before mirrorlogctl writes the metadata of a new leg to a disk, all earlier writes to that disk must have
 * ended, or they could overwrite the metadata. So the node that holds the cluster-wide lock for this work
 * asks all daemons to wait for their writes (legs/reservation.h). That wait is called a drain here, and this
 * module does this node's part of it.
 *
 * A drain is complete on a node when its daemon, its kernel and any mirrorlogctl can write only to the disks
 * of those legs of the mirror that have not failed. Every member of the CPG group replies, even one on which
 * the mirror is not active, because I/O and processes can outlast a deactivation.
 */
#ifndef DAEMON_CORE_MANAGED_NODE_DRAIN_H
#define DAEMON_CORE_MANAGED_NODE_DRAIN_H

#include "daemon/core/managed/mirror/mirror.h"

struct drain {
	LIST_ENTRY(drain) entry;
	struct record_drained reply;
	uint64_t generation;
	struct uuid target;
	/* The ID of the running check whether a disk has I/O in flight (EFFECT_CHECK_IDLE); 0: none. */
	uint32_t token;
	uint64_t poll_ns, polling_since_ns;
	struct device_number disk; /* the disk that had I/O in flight at the last check */
	/* The earliest time at which the I/O that is queued on `disk` is made to fail again. */
	uint64_t fail_queued_ns;
};

struct drains {
	LIST_HEAD(, drain) list;
	uint32_t last_token;
};

void drains_fini(struct drains *drains);

/*
 * Starts, advances and ends this node's waits for its writes to disks on which mirrorlogctl wants to write
 * new metadata. Call it after each event. Returns the time by which it must be called again.
 */
uint64_t drains_advance(struct drains *drains, struct host *host, const struct mirror_list *mirrors);

/*
 * Handles the result of a check whether a disk has I/O in flight (EVENT_IDLE_CHECKED). Both the mirrors and
 * drains_advance() start such checks. Call this function if the ID in `event->token` is not that of a
 * mirror's check.
 */
void drains_checked(struct drains *drains, const struct host *host, const struct mirror_list *mirrors,
		    const struct event *event);

/*
 * A node that is about to prepare a disk asks all nodes whether their writes to that disk have ended. This
 * function returns true if the CPG group has received this node's current answer, or needs none.
 */
bool drain_is_reported(const struct drain *drain, const struct host *host);

#endif
