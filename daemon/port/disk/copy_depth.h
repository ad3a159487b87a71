/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The depth of a copy is the number of its pieces in flight. These rules choose it, without a clock or I/O. */
#ifndef DAEMON_PORT_DISK_COPY_DEPTH_H
#define DAEMON_PORT_DISK_COPY_DEPTH_H

#include <stddef.h>
#include <stdint.h>

#define COPY_DEPTH_BASIC 4 /* some threads read while others write */
#define COPY_DEPTH_MAX	 16
#define COPY_DEPTH_NODE	 64 /* is divided among the copies that run at the same time */

/* The latency of a disk without a queue. It never rises, because load would then pass for distance. All zero at first. */
struct idle_latency {
	uint64_t ns;	 /* the lowest mean of a group of small reads; 0: not known yet */
	uint64_t sum_ns; /* these two: the current group */
	unsigned reads;
};

void idle_latency_add_read(struct idle_latency *latency, size_t size_bytes, uint64_t took_ns);

struct copy_timing {
	unsigned depth;
	uint64_t piece_ns;    /* the mean time of a piece at that depth */
	uint64_t interval_ns; /* the time of the whole copy, divided by its pieces */
	uint64_t idle_ns;     /* the idle latencies of source and target, added */
};

/* For one target disk. All zero at first. */
struct copy_depth {
	unsigned extra;		    /* pieces beyond the basic depth */
	uint64_t basic_ns[2];	    /* interval_ns of the last two copies at the basic depth */
	unsigned misses;	    /* deeper copies that were hardly faster, less those that were */
	unsigned pause, pause_left; /* in copies, before the next attempt to go deeper */
};

void copy_depth_adapt(struct copy_depth *depth, struct copy_timing last);

/* The depth of a copy that begins while `others` run. It is at least 1, so a disk that hangs stops no other mirror. */
unsigned copy_depth_share(const struct copy_depth *depth, unsigned others);

#endif
