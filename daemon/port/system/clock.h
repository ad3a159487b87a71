/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads a clock of clock_gettime(2). That call cannot fail for the clocks that Linux always has. */
#ifndef DAEMON_PORT_SYSTEM_CLOCK_H
#define DAEMON_PORT_SYSTEM_CLOCK_H

#include <time.h>

#include "common/duration.h"

static inline uint64_t clock_ns(clockid_t clock)
{
	struct timespec now;

	(void)clock_gettime(clock, &now);
	return (uint64_t)now.tv_sec * NS_PER_S + (uint64_t)now.tv_nsec;
}

static inline time_t clock_s(clockid_t clock)
{
	return (time_t)(clock_ns(clock) / NS_PER_S);
}

/* The absolute time for a timed wait of pthreads. */
static inline struct timespec clock_deadline(clockid_t clock, uint64_t timeout_ns)
{
	uint64_t at_ns = clock_ns(clock) + timeout_ns;

	return (struct timespec){.tv_sec = (time_t)(at_ns / NS_PER_S), .tv_nsec = (long)(at_ns % NS_PER_S)};
}

#endif
