/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The pause between polls or retries. It is short at first, when most waits end, and grows so that a lasting fault costs little. */
#ifndef DAEMON_CORE_BACKOFF_H
#define DAEMON_CORE_BACKOFF_H

#include "daemon/core/core.h"
#include "daemon/core/timers.h"

static inline uint64_t backoff_share_ns(uint64_t *since_ns, uint64_t now_ns, uint64_t first_ns,
					unsigned divisor)
{
	uint64_t pause_ns;

	if (*since_ns == 0)
		*since_ns = now_ns;
	pause_ns = (now_ns - *since_ns) / divisor;
	if (pause_ns < first_ns)
		pause_ns = first_ns;
	return now_ns + (pause_ns < HEARTBEAT_NS ? pause_ns : HEARTBEAT_NS);
}

/*
 * When to poll again. `*since_ns` holds the time of the first attempt; the caller sets it to 0 when the wait is over. The pause is
 * a twelfth of the time that has passed, but at least `first_ns` and at most HEARTBEAT_NS.
 */
static inline uint64_t backoff_next_ns(uint64_t *since_ns, uint64_t now_ns, uint64_t first_ns)
{
	return backoff_share_ns(since_ns, now_ns, first_ns, 12);
}

/* The same after an I/O error. Several kinds of metadata I/O fail together, so the pause is a quarter of the time. */
static inline uint64_t backoff_retry_ns(uint64_t *since_ns, uint64_t now_ns)
{
	return backoff_share_ns(since_ns, now_ns, MOMENT_NS, 4);
}

/* The pause after `previous`, which is 0 before the first one. All values have the same unit. */
static inline uint64_t backoff_double(uint64_t previous, uint64_t first, uint64_t max)
{
	uint64_t pause = previous == 0 ? first : 2 * previous;

	return pause < max ? pause : max;
}

#endif
