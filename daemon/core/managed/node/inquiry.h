/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The inquiry: may mirrorlogctl overwrite a disk, as far as the other nodes know? An exclusive open shows only
 * the users on one node, so each other member of the CPG group looks for the disk, and tries such an open too.
 * A member that uses the mirror for which the disk is meant also checks that the disk fits.
 *
 * Example: node 2 has mounted a disk, which `add --wipe` on node 1 names by mistake. Node 2 finds the disk by
 * its fingerprint, and the command is refused before it has written anything.
 */
#ifndef DAEMON_CORE_MANAGED_NODE_INQUIRY_H
#define DAEMON_CORE_MANAGED_NODE_INQUIRY_H

#include "daemon/core/managed/mirror/mirror.h"

struct inquiry {
	/* The commands that wait for an answer. The first one is being asked. */
	TAILQ_HEAD(, inquiry_command) commands;
	uint64_t deadline_ns;

	struct record_inquiry record; /* what this node broadcasts */
	struct record_inquiry served; /* another node's request, for which EFFECT_SURVEY runs or has run */
	bool is_surveying;
};

void inquiry_init(struct inquiry *inquiry);
void inquiry_fini(struct inquiry *inquiry);

/* Takes the command `check-free`. */
void inquiry_begin(struct inquiry *inquiry, const struct event *event);

/* Takes EVENT_SURVEYED. */
void inquiry_surveyed(struct inquiry *inquiry, const struct mirror_list *mirrors, const struct event *event);

/* Call it after each event. Returns the time by which it must be called again. */
uint64_t inquiry_advance(struct inquiry *inquiry, struct host *host);

#endif
