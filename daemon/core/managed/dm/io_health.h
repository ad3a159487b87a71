/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tracks whether the I/O of applications on this node waits or fails, and which leg is the cause. */
#ifndef DAEMON_CORE_MANAGED_DM_IO_HEALTH_H
#define DAEMON_CORE_MANAGED_DM_IO_HEALTH_H

#include "daemon/core/io_flow.h"
#include "daemon/core/managed/dm/devices.h"

struct io_health {
	const struct context *context;
	const struct devices *devices;
	struct io_wait mirror, legs[LEGS];
	struct io_flow flow;
	bool suspending;       /* this daemon is suspending the mirror, and has not resumed it yet */
	uint64_t suspended_ns; /* since when samples have shown the device suspended; 0: it is not */
	uint64_t changed_ns;   /* when the last table change ended */
	uint64_t admitted_ns;  /* all requests from before this time have been passed to the legs */
	uint64_t drained_ns;   /* and all from before this one have ended */
};

/*
 * Takes a sample of the kernel's I/O statistics. Returns true if the legs have been working on a backlog of
 * writes since the last sample. `requests_wait` says that a log request is unanswered.
 */
bool io_health_sample(struct io_health *health, uint64_t now_ns, const struct io_sample *sample,
		      bool requests_wait);

/*
 * Call when the kernel suspends or resumes a table, or repeats RESUME as it reconnects to the daemon. The
 * statistics may then count waiting requests as new ones. `is_ending` is true if this daemon is suspending
 * the table.
 */
void io_health_note_requeue(struct io_health *health, bool is_ending);
void io_health_plan_ends(struct io_health *health, int error);

/* True if the last sample showed the mirror's device as suspended and open. */
bool io_health_is_suspended(const struct io_health *health);

/*
 * True if the samples have shown the mirror's device as suspended for 10 seconds. This holds even if the
 * device is not open: no I/O waits then, but nobody could use it.
 */
bool io_health_stays_suspended(const struct io_health *health);

/* True if applications got errors in the last 10 seconds, or if no leg that has the data works. */
bool io_health_is_failing(const struct io_health *health, uint64_t now_ns);

/* Returns the longest current wait of an application's I/O, or of the daemon's I/O on a leg in use. */
uint64_t io_health_wait_ns(const struct io_health *health, uint64_t now_ns);

/*
 * Returns the wait of an operation that began at `since_ns` and needs disk I/O by the daemon, less the time
 * that the queues of busy disks explain.
 */
uint64_t io_health_own_wait_ns(const struct io_health *health, uint64_t since_ns, uint64_t now_ns);

/* Returns about how long writes queue in a mirror that is busy but makes progress; otherwise 0. */
uint64_t io_health_backlog_ns(const struct io_health *health);

/* Returns for how long the leg's disk is known not to have answered; 0 for a leg that is out. */
uint64_t io_health_leg_wait_ns(const struct io_health *health, unsigned leg, uint64_t now_ns);

/*
 * The legs whose disks have not answered for longer than their load or their usual heartbeat time explains,
 * and the longest of those waits.
 */
struct io_hang {
	leg_set_t legs;
	uint64_t wait_ns;
	bool holds_requests; /* the hang holds up I/O of applications, or a slot write */
};
struct io_hang io_health_hang(const struct io_health *health, uint64_t now_ns);

/* True if the leg is not out, and I/O on it has failed on this node. */
bool io_health_leg_has_errors(const struct io_health *health, unsigned leg);

#endif
