/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * This node's part in the drains that holders of a reservation start (legs/reservation.h).
 *
 * A drain is complete on a node when neither its daemon, its kernel nor a mirrorlogctl can write to a disk that is not a member of
 * the mirror. Every member of the group replies, because I/O and processes can outlive the activation of a mirror.
 */
#ifndef DAEMON_CORE_MANAGED_NODE_DRAIN_H
#define DAEMON_CORE_MANAGED_NODE_DRAIN_H

#include "daemon/core/managed/mirror/mirror.h"

struct drain {
	LIST_ENTRY(drain) entry;
	struct record_drained reply;
	uint64_t generation;
	struct uuid target;
	uint32_t token; /* of the EFFECT_CHECK_IDLE in progress; 0: none */
	uint64_t poll_ns, polling_since_ns;
	struct device_number disk; /* that had I/O at the last check */
	uint64_t fail_queued_ns;   /* not again before then */
};

struct drains {
	LIST_HEAD(, drain) list;
	uint32_t last_token;
};

void drains_fini(struct drains *drains);

/* Call it after each event. Returns when to call it again at the latest. */
uint64_t drains_advance(struct drains *drains, struct host *host, const struct mirror_list *mirrors);

/* EVENT_IDLE_CHECKED, with a token that belongs to no mirror. */
void drains_checked(struct drains *drains, const struct host *host, const struct mirror_list *mirrors,
		    const struct event *event);

/* True if the group has this node's reply. */
bool drain_is_reported(const struct drain *drain, const struct host *host);

#endif
