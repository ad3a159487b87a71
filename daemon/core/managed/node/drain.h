/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Before mirrorlogctl prepares a disk, the node that holds the cluster-wide lock for that work asks all
 * daemons to wait for their in-flight writes (legs/reservation.h). That wait is called a drain here, and this
 * module does this node's part of it.
 *
 * A drain is complete on a node when neither its daemon, its kernel nor a mirrorlogctl can write to a disk
 * other than those of the mirror's legs that have not failed. Every member of the CPG group replies, because
 * I/O and processes can outlive the activation of a mirror.
 */
#ifndef DAEMON_CORE_MANAGED_NODE_DRAIN_H
#define DAEMON_CORE_MANAGED_NODE_DRAIN_H

#include "daemon/core/managed/mirror/mirror.h"

struct drain {
	LIST_ENTRY(drain) entry;
	struct record_drained reply;
	uint64_t generation;
	struct uuid target;
	uint32_t token; /* The token of the running check for I/O in flight (EFFECT_CHECK_IDLE); 0: none. */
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
 * Starts, advances and ends this node's waits for in-flight writes (drains). Call it after each event.
 * Returns the time by which it must be called again.
 */
uint64_t drains_advance(struct drains *drains, struct host *host, const struct mirror_list *mirrors);

/*
 * Handles the result of a check for I/O in flight (EVENT_IDLE_CHECKED). Call it if the event's token belongs
 * to no mirror, because drains_advance() has then started the check.
 */
void drains_checked(struct drains *drains, const struct host *host, const struct mirror_list *mirrors,
		    const struct event *event);

/*
 * True if the CPG group has received this node's current answer to the question whether its writes have
 * ended, or if no answer is needed.
 */
bool drain_is_reported(const struct drain *drain, const struct host *host);

#endif
