/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The visibility check: can every node that uses the mirror open a disk that is about to join it?
 *
 * A leg change suspends writes until all nodes have voted for it, which a node without the disk never does.
 * So mirrorlogctl asks first. This node broadcasts a request, and each node searches its disks and broadcasts
 * the result. The check is advisory. It changes no state of the mirror, and a leg change makes all of its own
 * checks again.
 *
 * Before `grow`, the same exchange asks whether each node sees room for the new size on all legs.
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_VISIBILITY_H
#define DAEMON_CORE_MANAGED_LEGS_VISIBILITY_H

#include "daemon/core/managed/metadata/context.h"

/*
 * The state of a probe, which asks all nodes whether they see the disk of a failed leg. The daemon starts a
 * probe without a command, before it re-adds that disk automatically.
 */
enum visibility_probe { PROBE_NONE, PROBE_PENDING, PROBE_SEEN, PROBE_NOT_SEEN };

struct visibility {
	const struct context *context;

	/*
	 * This node's own check whether all nodes see a disk or a new size, made for a command or for an
	 * automatic re-add.
	 */
	/* The command that waits for all nodes to report whether they see a disk; 0: none. */
	uint64_t command;
	enum visibility_probe probe;
	uint64_t request, deadline_ns;
	/*
	 * The disk that all nodes are to look for, or the mirror's UUID if they are to check the new size
	 * for `grow`.
	 */
	struct uuid disk;
	uint64_t regions; /* the new size, while that is being checked; otherwise 0 */

	/*
	 * The ID of the last request to check a disk or a new size, from any node, for which this node has
	 * begun to search its block devices.
	 */
	uint64_t served;
	struct uuid served_disk;
	uint64_t served_regions; /* the size for which that request needs room */
	bool searching;
	/*
	 * How many times this node has searched its block devices for the request `served`, which asks
	 * whether all nodes see a disk or a new size.
	 */
	unsigned searches;
	uint64_t retry_ns;
	enum misfit result; /* why the last search found the disk unusable, or MISFIT_NONE */
};

/*
 * For an administrator's command, start to check that all nodes can use `disk`. Returns NULL if the command
 * will be answered, or why it is refused.
 */
const char *visibility_ask(struct visibility *visibility, const struct uuid *disk, uint64_t command);

/*
 * Start to check that all nodes see room for `regions` on the legs. Returns false, and does nothing, while the
 * check for another command is in progress. The caller ends the check with visibility_end_size().
 */
bool visibility_ask_size(struct visibility *visibility, uint64_t regions);
uint64_t visibility_asked_regions(const struct visibility *visibility); /* 0: no size is being checked */

/* True if all nodes have replied to this node's check, or their time is over. */
bool visibility_is_known(const struct visibility *visibility);

/* The texts last until the end of the step, and may be empty. */
struct size_verdict {
	const char *obstacle;  /* the nodes that use the mirror and could not follow, with advice */
	const char *unchecked; /* the nodes that could activate it later */
};

struct size_verdict visibility_judge_size(const struct visibility *visibility);
void visibility_end_size(struct visibility *visibility);

/* Returns what follows "node 2" in a refusal, such as "sees the disk twice"; NULL for MISFIT_NONE. */
const char *visibility_problem(enum misfit misfit);

/*
 * Start a probe: a check, without a command, that all nodes can use `disk`. Returns false while any node has
 * such a check in progress. An administrator's check on this node cancels the probe.
 */
bool visibility_probe(struct visibility *visibility, const struct uuid *disk);

/*
 * Returns whether all nodes see the disk that was passed to visibility_probe(), or PROBE_PENDING if that is
 * not known yet. A result is returned only once, and later calls return PROBE_NONE.
 */
enum visibility_probe visibility_take_probe(struct visibility *visibility);

bool visibility_advance(struct visibility *visibility);

/*
 * Call when this node has searched its block devices for a node's request to check a disk. `disks` are the
 * disks that it has found, and the caller closes them.
 */
void visibility_found(struct visibility *visibility, const struct found_disk *disks, size_t count);

/*
 * Returns what this node broadcasts about the checks whether all nodes see a disk: its own request for such a
 * check, if any, and its reply to the request that all nodes are working on.
 */
struct record_visibility visibility_record(const struct visibility *visibility);

/*
 * Call when the mirror is deactivated, to answer a command that still waits to learn whether all nodes see a
 * disk.
 */
void visibility_end(struct visibility *visibility);

void visibility_check_waits(const struct visibility *visibility);

#endif
