/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What applications on this node experience with a mirror, and which leg causes it. */
#ifndef DAEMON_CORE_MANAGED_DM_IO_HEALTH_H
#define DAEMON_CORE_MANAGED_DM_IO_HEALTH_H

#include "daemon/core/io_flow.h"
#include "daemon/core/managed/dm/devices.h"

struct io_health {
	const struct context *context;
	const struct devices *devices;
	struct io_wait mirror, legs[LEGS];
	struct io_flow flow;
	bool suspending; /* by this daemon, and the kernel has not resumed it yet */
	uint64_t
	    suspended_ns; /* of the first sample since which the mirror's device is suspended; 0: it is not */
};

/* Returns true if the legs have been working on a backlog of writes since the last sample. */
bool io_health_sample(struct io_health *health, uint64_t now_ns, const struct io_sample *sample);

/* The kernel suspends or resumes a table, or repeats RESUME in a reconnect. `is_ending`: this daemon is suspending it. */
void io_health_note_requeue(struct io_health *health, bool is_ending);
void io_health_plan_ends(struct io_health *health, int error);

/* The last sample showed the mirror's device as suspended. */
bool io_health_is_suspended(const struct io_health *health);

/* The samples have shown that for 10 seconds. No I/O waits if the device is not open, but nobody could use it. */
bool io_health_stays_suspended(const struct io_health *health);

/* True if applications got errors in the last 10 seconds, or if no leg that has the data works. */
bool io_health_is_failing(const struct io_health *health, uint64_t now_ns);

/* The longest wait of an application's I/O, or of the daemon's I/O on a leg in use. */
uint64_t io_health_wait_ns(const struct io_health *health, uint64_t now_ns);

/* The wait of something that began then and needs I/O of the daemon, less the time that the queues of busy disks explain. */
uint64_t io_health_own_wait_ns(const struct io_health *health, uint64_t since_ns, uint64_t now_ns);

/* See io_backlog_ns(). */
uint64_t io_health_backlog_ns(const struct io_health *health);

/* For how long the leg's disk is known not to have answered. 0 for a leg that is out. */
uint64_t io_health_leg_wait_ns(const struct io_health *health, unsigned leg, uint64_t now_ns);

/* The legs whose disks have been silent for longer than load or their pace explains, and the longest of those waits. */
struct io_hang {
	leg_set_t legs;
	uint64_t wait_ns;
	bool holds_requests; /* those of applications, or a slot write */
};
struct io_hang io_health_hang(const struct io_health *health, uint64_t now_ns);

/* True if the leg is not out, and I/O on it has failed on this node. */
bool io_health_leg_has_errors(const struct io_health *health, unsigned leg);

#endif
