/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Before mirrorlogctl prepares a disk, the node that holds the disk-preparation lock asks all members to wait
 * for their in-flight writes (legs/reservation.h). That wait is called a drain here, and this module does
 * this node's part of it.
 *
 * A drain is complete on a node when neither its daemon, its kernel nor a mirrorlogctl can write to a disk
 * that is not a member of the mirror. Every member of the CPG group replies, because I/O and processes can
 * outlive the activation of a mirror.
 */
#ifndef DAEMON_CORE_MANAGED_NODE_DRAIN_H
#define DAEMON_CORE_MANAGED_NODE_DRAIN_H

#include "daemon/core/managed/mirror/mirror.h"

struct drain {
	LIST_ENTRY(drain) entry;
	struct record_drained reply;
	uint64_t generation;
	struct uuid target;
	uint32_t token; /* the token of the EFFECT_CHECK_IDLE in progress; 0: none */
	uint64_t poll_ns, polling_since_ns;
	struct device_number disk; /* the disk that had I/O in flight at the last check */
	uint64_t fail_queued_ns;   /* the earliest time at which its queued I/O is failed again */
};

struct drains {
	LIST_HEAD(, drain) list;
	uint32_t last_token;
};

void drains_fini(struct drains *drains);

/*
 * Starts, advances and ends the drains. Call it after each event. Returns the time by which it must be called
 * again.
 */
uint64_t drains_advance(struct drains *drains, struct host *host, const struct mirror_list *mirrors);

/* Handles an EVENT_IDLE_CHECKED whose token belongs to no mirror, and so to a drain. */
void drains_checked(struct drains *drains, const struct host *host, const struct mirror_list *mirrors,
		    const struct event *event);

/* True if this node's current reply to the drain has been delivered to the group, or no reply is needed. */
bool drain_is_reported(const struct drain *drain, const struct host *host);

#endif
