/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/worker.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "daemon/port/port.h"

struct worker_hub {
	qb_loop_t *loop;
	int wake_fd; /* eventfd(2) */
	pthread_mutex_t lock;
	STAILQ_HEAD(, job) posted;
};

void worker_hub_post(struct worker_hub *hub, struct job *job)
{
	pthread_mutex_lock(&hub->lock);
	STAILQ_INSERT_TAIL(&hub->posted, job, entry);
	pthread_mutex_unlock(&hub->lock);
	/* EAGAIN means that the counter is full, and then the loop wakes anyway. */
	(void)eventfd_write(hub->wake_fd, 1);
}

int worker_hub_fd(const struct worker_hub *hub)
{
	return hub->wake_fd;
}

static struct job *hub_take(struct worker_hub *hub)
{
	struct job *job;

	pthread_mutex_lock(&hub->lock);
	job = STAILQ_FIRST(&hub->posted);
	if (job != NULL)
		STAILQ_REMOVE_HEAD(&hub->posted, entry);
	pthread_mutex_unlock(&hub->lock);
	return job;
}

static int32_t on_posted(int32_t fd, int32_t revents, void *context)
{
	struct worker_hub *hub = context;
	uint64_t count;
	struct job *job;

	(void)revents;
	(void)eventfd_read(fd, &count);
	while ((job = hub_take(hub)) != NULL)
		job->finish_fn(job);
	return 0;
}

int worker_hub_open(qb_loop_t *loop, struct worker_hub **ret_hub)
{
	struct worker_hub *hub = port_alloc(sizeof(*hub));
	int error;

	hub->loop = loop;
	STAILQ_INIT(&hub->posted);
	hub->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	error = hub->wake_fd < 0 ? -errno : 0;
	/* High, because writes wait until their marks are durable. */
	if (error == 0)
		error = qb_loop_poll_add(loop, QB_LOOP_HIGH, hub->wake_fd, POLLIN, hub, on_posted);
	if (error != 0) {
		if (hub->wake_fd >= 0)
			close(hub->wake_fd);
		free(hub);
		return error;
	}
	pthread_mutex_init(&hub->lock, NULL);
	*ret_hub = hub;
	return 0;
}

void worker_hub_close(struct worker_hub *hub, void (*discard_fn)(struct job *job))
{
	struct job *job;

	while ((job = hub_take(hub)) != NULL)
		discard_fn(job);
	(void)qb_loop_poll_del(hub->loop, hub->wake_fd);
	close(hub->wake_fd);
	pthread_mutex_destroy(&hub->lock);
	free(hub);
}
