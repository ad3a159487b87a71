/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the three jobs that copy or compare the legs: read repair, resync and verify. It works on one window
 * (a run of consecutive regions) at a time: lock it, copy it, flush the disks, confirm that this node was not
 * declared dead, and unlock it. A plain resync unlocks right after the copy, and flushes later (resync.h).
 *
 * Read repair has the highest priority, because reads take the slow path through NAME:logged until it has
 * ended. Verify has the lowest.
 */
#ifndef DAEMON_CORE_MANAGED_RESYNC_COPIER_H
#define DAEMON_CORE_MANAGED_RESYNC_COPIER_H

#include "daemon/core/managed/resync/merger.h"
#include "daemon/core/managed/resync/range_lock.h"
#include "daemon/core/managed/resync/read_repair.h"
#include "daemon/core/managed/resync/resync.h"
#include "daemon/core/managed/resync/verify.h"

enum { JOB_READ_REPAIR, JOB_RESYNC, JOB_VERIFY, COPIER_JOBS };

struct copier {
	const struct context *context;
	const struct devices *devices;

	/* The modules that the copier owns. Other modules may call their functions directly. */
	struct schedule schedule;
	struct range_lock lock;
	/*
	 * The superblock's generation (its epoch and ballot round) when this node began to lock the regions
	 * to copy. If the epoch has changed since, the regions are unlocked without a copy.
	 */
	uint64_t lock_generation;
	struct bad_blocks bad;
	struct known_flaws flaws;
	struct merger merger;
	struct read_repair read_repair;
	struct resync resync;
	struct verify verify;

	struct job *jobs[COPIER_JOBS]; /* by priority */
	bool inhibited;

	struct machine state;
	struct job *job;
	struct window window;
	/*
	 * The legs to which the regions of `window` have yet to be copied from the source, or with which they
	 * have yet to be compared. The I/O in flight is for the lowest of these legs.
	 */
	leg_set_t targets;
	uint64_t ticket;
};

void copier_init(struct copier *copier, const struct context *context, struct linger *linger,
		 struct devices *devices);
void copier_fini(struct copier *copier);

/* Forbid or allow copying. No window may be copied while the mirror grows. */
void copier_inhibit(struct copier *copier, bool inhibited);

/* True if the copier has no regions locked against writes, and no I/O in flight. */
bool copier_is_idle(const struct copier *copier);

/* True if a copy, or the flush after it, is in flight. */
bool copier_is_writing(const struct copier *copier);

bool copier_advance(struct copier *copier);
void copier_slots_read(struct copier *copier, const uint8_t *bytes, size_t size);
void copier_copied(struct copier *copier, const struct event *event);
void copier_flushed(struct copier *copier, bool success);

void copier_check_invariants(const struct copier *copier);
void copier_check_waits(const struct copier *copier);

#endif
