/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Suspends a device while the caller suspends another. Even without I/O, each suspend waits for two grace periods in the kernel. */
#ifndef DAEMON_TABLES_SUSPEND_THREAD_H
#define DAEMON_TABLES_SUSPEND_THREAD_H

#include <pthread.h>
#include <semaphore.h>

#include "daemon/tables/spec.h"

struct suspend_thread {
	const struct device_spec *spec; /* NULL: there is no thread */
	pthread_t thread;
	sem_t ended;
	int control_fd, error;
};

/* `spec` is borrowed until the join. If no thread can be started, this suspends the device itself. Errors are as in device.h. */
int suspend_thread_start(struct suspend_thread *suspend, const struct device_spec *spec);

/*
 * Wait until the device has no I/O in flight, the suspend has ended, or reads must stop (read_hold.h). This and the join also accept
 * a zeroed structure.
 */
void suspend_thread_await_drain(struct suspend_thread *suspend, struct device_number device);

/* Wait until the device is suspended. */
int suspend_thread_join(struct suspend_thread *suspend);

#endif
