/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/suspend_timeout.h"

#include <limits.h>
#include <signal.h>
#include <sys/time.h>
#include <unistd.h>

#include "daemon/port/port.h"
#include "daemon/port/system/clock.h"
#include "daemon/tables/in_flight.h"

#define POLLS_PER_TIMEOUT 4

static void on_alarm(int number)
{
	(void)number;
}

static void set_timer(unsigned ms)
{
	const struct timeval interval = {.tv_sec = ms / 1000, .tv_usec = (long)(ms % 1000) * 1000};
	const struct itimerval timer = {.it_interval = interval, .it_value = interval};

	(void)setitimer(ITIMER_REAL, &timer, NULL);
}

/* Let SIGALRM interrupt system calls at that interval, or with 0 no longer. */
static void set_alarm(unsigned ms)
{
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGALRM);
	(void)sigaction(SIGALRM, &(struct sigaction){.sa_handler = on_alarm}, NULL);
	set_timer(ms);
	(void)pthread_sigmask(ms > 0 ? SIG_UNBLOCK : SIG_BLOCK, &set, NULL);
}

static void *watch_drain(void *argument)
{
	struct suspend_timeout *timeout = argument;
	unsigned fewest = UINT_MAX;

	for (;;) {
		struct timespec deadline = clock_deadline(CLOCK_MONOTONIC,
							  timeout->ms * NS_PER_MS / POLLS_PER_TIMEOUT);
		unsigned in_flight;

		if (sem_clockwait(&timeout->stopped, CLOCK_MONOTONIC, &deadline) == 0)
			return NULL;
		in_flight = in_flight_count(timeout->inflight_fd);
		if (in_flight >= fewest)
			continue;
		if (fewest != UINT_MAX)
			set_timer(timeout->ms);
		fewest = in_flight;
	}
}

static void end_watch(struct suspend_timeout *timeout)
{
	(void)sem_destroy(&timeout->stopped);
	close(timeout->inflight_fd);
	timeout->inflight_fd = -1;
}

static void begin_watch(struct suspend_timeout *timeout, const struct device_number *device)
{
	timeout->inflight_fd = in_flight_open(*device);
	if (timeout->inflight_fd < 0)
		return;
	(void)sem_init(&timeout->stopped, 0, 0);
	if (port_thread_start(watch_drain, timeout, &timeout->thread) != 0)
		end_watch(timeout);
}

void suspend_timeout_start(struct suspend_timeout *timeout, unsigned ms, const struct device_number *draining)
{
	*timeout = (struct suspend_timeout){.ms = ms, .inflight_fd = -1};
	if (ms > 0 && draining != NULL)
		begin_watch(timeout, draining);
	set_alarm(ms);
}

void suspend_timeout_stop(struct suspend_timeout *timeout)
{
	if (timeout->inflight_fd >= 0) {
		(void)sem_post(&timeout->stopped);
		(void)pthread_join(timeout->thread, NULL);
		end_watch(timeout);
	}
	set_alarm(0);
}
