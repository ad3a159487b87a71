/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/cluster/connector.h"

#include <errno.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "daemon/port/port.h"
#include "daemon/port/system/clock.h"
#include "daemon/port/system/log.h"

#define INTERVAL_S	1
#define FREE_PATIENCE_S 1

struct connector {
	qb_loop_t *loop;
	struct connector_calls calls;
	int event_fd; /* the thread tells the loop that it has connected */
	pthread_t thread;
	pthread_mutex_t mutex; /* guards the members below */
	pthread_cond_t changed;
	bool connect_wanted, stop, ended;
};

/* --- the thread --- */

/* Wait until the loop wants another connection. Returns false when the thread has to end. */
static bool wait_for_wish(struct connector *connector)
{
	bool stop;

	pthread_mutex_lock(&connector->mutex);
	while (!connector->stop && !connector->connect_wanted)
		pthread_cond_wait(&connector->changed, &connector->mutex);
	connector->connect_wanted = false;
	stop = connector->stop;
	pthread_mutex_unlock(&connector->mutex);
	return !stop;
}

/* Returns false when the thread has to end. */
static bool pause_between_attempts(struct connector *connector)
{
	struct timespec deadline = clock_deadline(CLOCK_MONOTONIC, INTERVAL_S * NS_PER_S);
	bool stop;

	pthread_mutex_lock(&connector->mutex);
	while (!connector->stop &&
	       pthread_cond_timedwait(&connector->changed, &connector->mutex, &deadline) != ETIMEDOUT)
		;
	stop = connector->stop;
	pthread_mutex_unlock(&connector->mutex);
	return !stop;
}

/* Returns false when the thread has to end before it has connected. */
static bool connect_at_last(struct connector *connector)
{
	uint64_t one = 1;

	while (connector->calls.connect(connector->calls.context) != 0)
		if (!pause_between_attempts(connector))
			return false;
	/* Never full: the loop has read the last number before it wants another connection. */
	if (write(connector->event_fd, &one, sizeof(one)) != (ssize_t)sizeof(one))
		abort();
	return true;
}

static void *connector_run(void *argument)
{
	struct connector *connector = argument;
	bool connected = false;

	while (wait_for_wish(connector)) {
		if (connected)
			connector->calls.disconnect(connector->calls.context);
		connected = connect_at_last(connector);
	}
	if (connected)
		connector->calls.disconnect(connector->calls.context);
	pthread_mutex_lock(&connector->mutex);
	connector->ended = true;
	pthread_cond_broadcast(&connector->changed);
	pthread_mutex_unlock(&connector->mutex);
	return NULL;
}

/* --- the loop --- */

static int32_t on_connected(int32_t fd, int32_t revents, void *data)
{
	struct connector *connector = data;
	uint64_t count;

	(void)revents;
	if (read(fd, &count, sizeof(count)) == (ssize_t)sizeof(count))
		connector->calls.connected(connector->calls.context);
	return 0;
}

static void changed_init(pthread_cond_t *changed)
{
	pthread_condattr_t attributes;

	pthread_condattr_init(&attributes);
	pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
	pthread_cond_init(changed, &attributes);
	pthread_condattr_destroy(&attributes);
}

static void memory_free(struct connector *connector)
{
	if (connector->event_fd >= 0)
		close(connector->event_fd);
	pthread_cond_destroy(&connector->changed);
	pthread_mutex_destroy(&connector->mutex);
	free(connector);
}

struct connector *connector_new(qb_loop_t *loop, const struct connector_calls *calls)
{
	struct connector *connector = port_alloc(sizeof(*connector));

	connector->loop = loop;
	connector->calls = *calls;
	connector->connect_wanted = true;
	pthread_mutex_init(&connector->mutex, NULL);
	changed_init(&connector->changed);
	connector->event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (connector->event_fd < 0 ||
	    qb_loop_poll_add(loop, QB_LOOP_MED, connector->event_fd, POLLIN, connector, on_connected) != 0) {
		memory_free(connector);
		return NULL;
	}
	if (port_thread_start(connector_run, connector, &connector->thread) != 0) {
		(void)qb_loop_poll_del(loop, connector->event_fd);
		memory_free(connector);
		return NULL;
	}
	return connector;
}

void connector_restart(struct connector *connector)
{
	pthread_mutex_lock(&connector->mutex);
	connector->connect_wanted = true;
	pthread_cond_broadcast(&connector->changed);
	pthread_mutex_unlock(&connector->mutex);
}

bool connector_free(struct connector *connector)
{
	struct timespec deadline = clock_deadline(CLOCK_MONOTONIC, FREE_PATIENCE_S * NS_PER_S);
	bool ended;

	if (connector == NULL)
		return true;
	(void)qb_loop_poll_del(connector->loop, connector->event_fd);
	pthread_mutex_lock(&connector->mutex);
	connector->stop = true;
	pthread_cond_broadcast(&connector->changed);
	while (!connector->ended &&
	       pthread_cond_timedwait(&connector->changed, &connector->mutex, &deadline) != ETIMEDOUT)
		;
	ended = connector->ended;
	pthread_mutex_unlock(&connector->mutex);
	if (!ended) {
		/* The thread still uses the connector, which stays until the process ends. */
		log_write(LOG_WARNING, "not waiting for a service that does not answer");
		return false;
	}
	(void)pthread_join(connector->thread, NULL);
	memory_free(connector);
	return true;
}
