/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The visibility check: can every node that uses the mirror open a disk that is about to join it?
 *
 * A leg change suspends writes until all nodes have acknowledged it, which a node without the disk never does. So
 * mirrorlogctl asks first. This node broadcasts a request, and each node searches its disks and broadcasts the result.
 * The check is advisory. It changes no state of the mirror, and a leg change makes all of its own checks again.
 *
 * After `grow`, the same exchange asks whether each node sees the new size on all legs.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_VISIBILITY_H
#define DAEMON_CORE_MANAGED_LEGS_VISIBILITY_H

#include "daemon/core/managed/metadata/context.h"

/* Returns a result only once. */
enum visibility_probe { PROBE_NONE, PROBE_PENDING, PROBE_SEEN, PROBE_NOT_SEEN };

struct visibility {
	const struct context *context;

	/* The check that an administrator, or a probe, has asked for on this node. */
	uint64_t command; /* 0: none */
	enum visibility_probe probe;
	uint64_t request, deadline_ns;
	struct uuid disk;    /* that of the mirror: the check is about its size */
	const char *warning; /* of visibility_ask_size() */

	/* The last request, of any node, for which this node has begun a search. */
	uint64_t served;
	struct uuid served_disk;
	uint64_t served_regions; /* this node's superblock may not have the requester's size yet */
	bool searching;
	unsigned searches; /* that have ended */
	uint64_t retry_ns;
	enum misfit result; /* of the last one */
};

/* Start a check for an administrator. Returns NULL if the command will be answered, or why it is refused. */
const char *visibility_ask(struct visibility *visibility, const struct uuid *disk, uint64_t command);

/*
 * Take over the command that has grown the mirror. It will succeed, with the static text `warning` and those of the check. Returns
 * false while another command is being served.
 */
bool visibility_ask_size(struct visibility *visibility, const char *warning, uint64_t command);

/* Start the check of a disk without a command. It yields to those of administrators; returns false while one is in progress. */
bool visibility_probe(struct visibility *visibility, const struct uuid *disk);

enum visibility_probe visibility_take_probe(struct visibility *visibility);

bool visibility_advance(struct visibility *visibility);

/* The search for a request has ended. The caller closes the disks. */
void visibility_found(struct visibility *visibility, const struct found_disk *disks, size_t count);

/* This node's request and reply, as the group should know them. */
struct record_visibility visibility_record(const struct visibility *visibility);

/* Answer a command that still waits, because the mirror is deactivated. */
void visibility_end(struct visibility *visibility);

void visibility_check_waits(const struct visibility *visibility);

#endif
