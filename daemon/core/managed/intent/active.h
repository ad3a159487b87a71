/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks the active regions, which the kernel may write to without another log request. A region also counts
 * as active here once a waiting write has set its mark. The marks of all these regions must stay set.
 */
#ifndef DAEMON_CORE_MANAGED_INTENT_ACTIVE_H
#define DAEMON_CORE_MANAGED_INTENT_ACTIVE_H

#include "daemon/core/managed/metadata/context.h"
#include "protocol/kernel/ulog.h"

/*
 * A set of regions that the kernel may write to, with one owner. The owner is either a dm-mirror table, which
 * has marked these regions and not cleared them yet (write.c keeps that set), or the write shortcut, which
 * sends their writes to the legs without log requests.
 */
struct holder {
	LIST_ENTRY(holder) entry;
	bool is_route;
	struct region_set regions;
};

enum write_stage {
	WRITE_ARRIVED,
	WRITE_MARKED,	/* waiting until its marks are durable */
	WRITE_CHECKING, /* reading the slot headers, to check for resync locks */
	WRITE_BLOCKED,	/* waiting until another node releases its resync lock */
};

/* The state of a MARK_REGION or FLUSH request while write.c decides whether the kernel may write. */
struct pending_write {
	TAILQ_ENTRY(pending_write) entry;
	const struct ulog_request *request;
	struct machine stage;
	/*
	 * `version` is the version of this node's slot that stores the write's marks. Once that version is
	 * durable, the slot headers are read to check for resync locks. `ticket`, from peers_ask(),
	 * identifies that read.
	 */
	uint64_t version, ticket;
	uint64_t marked_ns, retry_ns, blocked_since_ns;
	size_t misses; /* how many regions of the request have needed a new mark */
	/*
	 * Whether the write looks like that of a journal, or like part of a large sequential run (pattern.h).
	 */
	bool is_log, is_bulk;
	node_id_t blocked_by;
	/* The slot version last broadcast by `blocked_by`, the node whose resync lock blocks the write. */
	uint64_t blocker_version;
	struct window blocker_lock; /* the resync lock that `blocked_by` has last broadcast */
	struct window ahead;	    /* the regions marked in advance for a sequential writer */
	/* The regions marked as part of whole extents (aligned groups of regions) around the write. */
	struct region_set widened;
};

TAILQ_HEAD(pending_writes, pending_write);

struct active {
	LIST_HEAD(, holder) holders;
	struct pending_writes writes;
};

void active_init(struct active *active);

/*
 * Register and unregister sets of writable regions (holders) and pending writes. Both belong to the caller,
 * and must not move in memory while they are registered.
 */
void active_add_holder(struct active *active, struct holder *holder);
void active_remove_holder(struct holder *holder);
void active_add_write(struct active *active, struct pending_write *write);
void active_remove_write(struct active *active, struct pending_write *write);

struct pending_writes *active_writes(struct active *active);

bool active_contains(const struct active *active, region_t region);

/* True if a MARK_REGION or FLUSH request is queued, whether or not it has set its marks yet. */
bool active_has_waiting_write(const struct active *active);

/*
 * True if a pending write has set its marks, and now waits for the disks or for another node's resync lock.
 */
bool active_has_marking_write(const struct active *active);

/* Set `ret_active` to those of `regions` that the kernel may write to, or that a waiting write has marked. */
void active_among(const struct active *active, const struct region_set *regions,
		  struct region_set *ret_active);

/*
 * Add to `regions` those that a dm-mirror table has marked and not cleared yet. Regions that are written only
 * through the shortcut, which bypasses the daemon, are left out.
 */
void active_add_logged(const struct active *active, struct region_set *regions);

/*
 * True if a dm-mirror table has marked one of `regions`, and not cleared it yet. A region that is written
 * only through the shortcut, which bypasses the daemon, does not count.
 */
bool active_logged_meets(const struct active *active, const struct region_set *regions);

void active_check_invariants(const struct active *active, const struct region_set *marks,
			     const struct region_set *clearing);

#endif
