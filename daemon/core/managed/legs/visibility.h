/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The visibility check: can every node that uses the mirror open a disk that is about to join it?
 *
 * A leg change suspends writes until all nodes have voted for it, which a node without the disk never does.
 * So mirrorlogctl asks first. This node broadcasts a request, and each node searches its disks and broadcasts
 * the result. The check is advisory. It changes no state of the mirror, and a leg change makes all of its own
 * checks again.
 *
 * After `grow`, the same exchange asks whether each node sees the new size on all legs.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_VISIBILITY_H
#define DAEMON_CORE_MANAGED_LEGS_VISIBILITY_H

#include "daemon/core/managed/metadata/context.h"

/* The state of a probe, which is a check that the daemon starts without a command, before it heals a leg. */
enum visibility_probe { PROBE_NONE, PROBE_PENDING, PROBE_SEEN, PROBE_NOT_SEEN };

struct visibility {
	const struct context *context;

	/* The check that an administrator, or a probe, has asked for on this node. */
	uint64_t command; /* the command that waits for the check; 0: none */
	enum visibility_probe probe;
	uint64_t request, deadline_ns;
	struct uuid disk;    /* the disk to look for, or the mirror's UUID for a check of the size */
	const char *warning; /* the warning that visibility_ask_size() was given */

	/* The last request, of any node, for which this node has begun a search. */
	uint64_t served;
	struct uuid served_disk;
	uint64_t served_regions; /* the requester's size, which this node's superblock may not have yet */
	bool searching;
	unsigned searches; /* the number of searches for this request that have ended */
	uint64_t retry_ns;
	enum misfit result; /* the result of the last search */
};

/* Start a check for an administrator. Returns NULL if the command will be answered, or why it is refused. */
const char *visibility_ask(struct visibility *visibility, const struct uuid *disk, uint64_t command);

/*
 * Take over the command that has grown the mirror, and check that all nodes see the new size. The command
 * will succeed, with the static text `warning` and any warnings of the check. Returns false while another
 * command is being served.
 */
bool visibility_ask_size(struct visibility *visibility, const char *warning, uint64_t command);

/*
 * Start a probe for that disk. Returns false while any node has a check in progress. An administrator's check
 * on this node cancels the probe.
 */
bool visibility_probe(struct visibility *visibility, const struct uuid *disk);

/* Returns the state of the probe. A result is returned only once, and later calls return PROBE_NONE. */
enum visibility_probe visibility_take_probe(struct visibility *visibility);

bool visibility_advance(struct visibility *visibility);

/* Call when the search for a request has ended, with the disks that it has found. The caller closes them. */
void visibility_found(struct visibility *visibility, const struct found_disk *disks, size_t count);

/* Returns the record with which this node broadcasts its own request, and its reply to the current one. */
struct record_visibility visibility_record(const struct visibility *visibility);

/* Call when the mirror is deactivated, to answer a command that still waits for its check. */
void visibility_end(struct visibility *visibility);

void visibility_check_waits(const struct visibility *visibility);

#endif
