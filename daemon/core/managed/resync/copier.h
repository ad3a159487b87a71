/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the three jobs that copy between the legs, one window at a time: lock, copy, flush, confirm, unlock.
 *
 * Read repair comes first, because reads take the slow way until it has ended. Verify comes last.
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

	/* The modules that the copier owns. Others may pass them to their functions. */
	struct schedule schedule;
	struct range_lock lock;
	uint64_t lock_generation; /* a lock is not granted in a later epoch */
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
	leg_set_t targets; /* the first one is being copied to, and the others follow */
	uint64_t ticket;
};

void copier_init(struct copier *copier, const struct context *context, struct linger *linger,
		 struct devices *devices);
void copier_fini(struct copier *copier);

/* No window is copied while the mirror grows. */
void copier_inhibit(struct copier *copier, bool inhibited);

/* Nothing is locked and nothing is in flight. */
bool copier_is_idle(const struct copier *copier);

/* A copy or its flush is in flight. */
bool copier_is_writing(const struct copier *copier);

bool copier_advance(struct copier *copier);
void copier_slots_read(struct copier *copier, const uint8_t *bytes, size_t size);
void copier_copied(struct copier *copier, const struct event *event);
void copier_flushed(struct copier *copier, bool success);

void copier_check_invariants(const struct copier *copier);
void copier_check_waits(const struct copier *copier);

#endif
