/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The pause between polls or retries. It is short at first, when most waits end, and grows so that a lasting fault costs little. */
#ifndef DAEMON_CORE_BACKOFF_H
#define DAEMON_CORE_BACKOFF_H

#include <sys/param.h>

#include "daemon/core/core.h"
#include "daemon/core/timers.h"

/*
 * When to try again. `*since_ns` holds the time of the first attempt; the caller sets it to 0 when the wait is over. The pause is
 * a third of the time that has passed, but at least `first_ns` and at most HEARTBEAT_NS. Several waits often begin together, and
 * each makes at most 25 attempts before it reaches that.
 */
static inline uint64_t backoff_next_ns(uint64_t *since_ns, uint64_t now_ns, uint64_t first_ns)
{
	if (*since_ns == 0)
		*since_ns = now_ns;
	return now_ns + MIN(MAX((now_ns - *since_ns) / 3, first_ns), HEARTBEAT_NS);
}

/* The same after an I/O error. */
static inline uint64_t backoff_retry_ns(uint64_t *since_ns, uint64_t now_ns)
{
	return backoff_next_ns(since_ns, now_ns, MOMENT_NS);
}

/* The pause after `previous`, which is 0 before the first one. All values have the same unit. */
static inline uint64_t backoff_double(uint64_t previous, uint64_t first, uint64_t max)
{
	uint64_t pause = previous == 0 ? first : 2 * previous;

	return pause < max ? pause : max;
}

#endif
