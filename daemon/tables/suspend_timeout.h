/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Interrupts a suspend that does not end, with SIGALRM (hazard S4). One at a time in a process. */
#ifndef DAEMON_TABLES_SUSPEND_TIMEOUT_H
#define DAEMON_TABLES_SUSPEND_TIMEOUT_H

#include <pthread.h>
#include <semaphore.h>

#include "daemon/tables/device.h"

struct suspend_timeout {
	unsigned ms;
	int inflight_fd; /* -1: no thread watches the drain */
	pthread_t thread;
	sem_t stopped;
};

/*
 * System calls of the calling thread fail after `ms`, or with 0 never. If `draining` is not NULL, the time begins again whenever
 * that device has fewer requests in flight than before. It accepts no new ones during a suspend, so the wait always ends.
 */
void suspend_timeout_start(struct suspend_timeout *timeout, unsigned ms,
			   const struct device_number *draining);
void suspend_timeout_stop(struct suspend_timeout *timeout);

#endif
