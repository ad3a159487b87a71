/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Computes the pause between polls or retries. It is short at first, when most waits end, and grows so that a
 * lasting fault costs little.
 */
#ifndef DAEMON_CORE_BACKOFF_H
#define DAEMON_CORE_BACKOFF_H

#include <sys/param.h>

#include "daemon/core/core.h"
#include "daemon/core/timers.h"

/*
 * Returns the time of the next poll or retry. The pause until then is a third of the time since the first
 * attempt, but at least `first_ns` and at most HEARTBEAT_NS. The pause reaches that maximum after at most 25
 * attempts, which matters because several waits often begin together.
 *
 * `*since_ns` holds the time of the first attempt. The caller resets it to 0 when the wait is over.
 */
static inline uint64_t backoff_next_ns(uint64_t *since_ns, uint64_t now_ns, uint64_t first_ns)
{
	if (*since_ns == 0)
		*since_ns = now_ns;
	return now_ns + MIN(MAX((now_ns - *since_ns) / 3, first_ns), HEARTBEAT_NS);
}

/* Returns the time of the next attempt after an I/O error: backoff_next_ns(), beginning with MOMENT_NS. */
static inline uint64_t backoff_retry_ns(uint64_t *since_ns, uint64_t now_ns)
{
	return backoff_next_ns(since_ns, now_ns, MOMENT_NS);
}

/*
 * Returns the next pause: `first` if `previous` is 0, and otherwise twice `previous`, but at most `max`. All
 * values have the same unit.
 */
static inline uint64_t backoff_double(uint64_t previous, uint64_t first, uint64_t max)
{
	uint64_t pause = previous == 0 ? first : 2 * previous;

	return pause < max ? pause : max;
}

#endif
