/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/crew.h"

#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "daemon/port/port.h"
#include "daemon/port/system/clock.h"

/* A surplus thread ends after this time without a job. Starting one costs far less than the disk request that it serves. */
#define IDLE_NS (50 * NS_PER_MS)

/* One that becomes idle during a batch stays for longer, because the next window of a copy needs it again. */
#define BATCH_IDLE_NS (400 * NS_PER_MS)

STAILQ_HEAD(job_list, job);

struct crew {
	struct worker_hub *hub;
	char name[16];
	unsigned kept_threads;
	pthread_mutex_t lock; /* guards what follows */
	pthread_cond_t submitted, left;
	struct job_list queue;
	unsigned users;	  /* the owner, and all threads; the last one frees the crew */
	unsigned waiting; /* threads without a job, including those that are starting */
	bool stopping;
	atomic_uint batches; /* that are running; needs no lock */
};

/* Call it under the lock, which is given back. */
static void crew_leave(struct crew *crew)
{
	bool last = --crew->users == 0;

	pthread_cond_signal(&crew->left);
	pthread_mutex_unlock(&crew->lock);
	if (!last)
		return;
	pthread_cond_destroy(&crew->submitted);
	pthread_cond_destroy(&crew->left);
	pthread_mutex_destroy(&crew->lock);
	free(crew);
}

/* Call it under the lock. Returns NULL when the thread has to end. */
static struct job *next_job(struct crew *crew)
{
	struct timespec end = clock_deadline(CLOCK_MONOTONIC,
					     atomic_load(&crew->batches) > 0 ? BATCH_IDLE_NS : IDLE_NS);
	bool is_idle = false;
	struct job *job;

	while (STAILQ_EMPTY(&crew->queue) && !crew->stopping) {
		if (crew->waiting <= crew->kept_threads)
			pthread_cond_wait(&crew->submitted, &crew->lock);
		else if (is_idle)
			break;
		else
			is_idle = pthread_cond_clockwait(&crew->submitted, &crew->lock, CLOCK_MONOTONIC,
							 &end) == ETIMEDOUT;
	}
	crew->waiting--;
	job = STAILQ_FIRST(&crew->queue);
	if (job != NULL)
		STAILQ_REMOVE_HEAD(&crew->queue, entry);
	return job;
}

static void job_run(struct crew *crew, struct job *job)
{
	bool returns = job->finish_fn != NULL; /* otherwise the job may be gone after the call */

	job->run_fn(job);
	if (returns)
		worker_hub_post(crew->hub, job);
}

/* Call it under the lock. Returns 0 or a negative errno. */
static int thread_add(struct crew *crew, void *(*main_fn)(void *argument))
{
	pthread_t thread;
	int error = port_thread_start(main_fn, crew, &thread);

	if (error != 0)
		return error;
	crew->users++;
	crew->waiting++;
	pthread_detach(thread);
	return 0;
}

static void *thread_main(void *argument)
{
	struct crew *crew = argument;
	struct job *job;

	pthread_setname_np(pthread_self(), crew->name);
	pthread_mutex_lock(&crew->lock);
	while ((job = next_job(crew)) != NULL) {
		/* Started from here the new thread shares the descriptors. If it cannot start, the next job waits until
		 * another one is done. */
		if (crew->waiting == 0)
			(void)thread_add(crew, thread_main);
		pthread_mutex_unlock(&crew->lock);
		job_run(crew, job);
		pthread_mutex_lock(&crew->lock);
		crew->waiting++;
	}
	crew_leave(crew);
	return NULL;
}

/* Without memory for a table of its own the crew goes on with that of the daemon: a job that hangs then keeps more open
 * than it should. */
static void descriptors_unshare(int kept_fd)
{
	if (unshare(CLONE_FILES) != 0)
		return;
	if (kept_fd > STDERR_FILENO + 1)
		close_range(STDERR_FILENO + 1, (unsigned)kept_fd - 1, 0);
	close_range((unsigned)kept_fd + 1, UINT_MAX, 0);
}

static void *first_thread_main(void *argument)
{
	struct crew *crew = argument;

	descriptors_unshare(worker_hub_fd(crew->hub));
	pthread_mutex_lock(&crew->lock);
	for (unsigned i = 1; i < crew->kept_threads; i++)
		(void)thread_add(crew, thread_main);
	pthread_mutex_unlock(&crew->lock);
	return thread_main(crew);
}

static int crew_create(struct worker_hub *hub, const char *name, unsigned threads,
		       void *(*main_fn)(void *argument), struct crew **ret_crew)
{
	struct crew *crew = port_alloc(sizeof(*crew));
	int error;

	crew->hub = hub;
	snprintf(crew->name, sizeof(crew->name), "%s", name);
	crew->kept_threads = threads;
	pthread_mutex_init(&crew->lock, NULL);
	pthread_cond_init(&crew->submitted, NULL);
	pthread_cond_init(&crew->left, NULL);
	STAILQ_INIT(&crew->queue);
	crew->users = 1;
	pthread_mutex_lock(&crew->lock);
	error = thread_add(crew, main_fn);
	if (error != 0) {
		crew_leave(crew);
		return error;
	}
	pthread_mutex_unlock(&crew->lock);
	*ret_crew = crew;
	return 0;
}

int crew_start(struct worker_hub *hub, const char *name, unsigned threads, struct crew **ret_crew)
{
	return crew_create(hub, name, threads, first_thread_main, ret_crew);
}

int crew_start_shared(struct worker_hub *hub, const char *name, struct crew **ret_crew)
{
	return crew_create(hub, name, 1, thread_main, ret_crew);
}

void crew_submit(struct crew *crew, struct job *job)
{
	pthread_mutex_lock(&crew->lock);
	STAILQ_INSERT_TAIL(&crew->queue, job, entry);
	pthread_mutex_unlock(&crew->lock);
	pthread_cond_signal(&crew->submitted);
}

struct batch {
	void (*run_fn)(void *context, unsigned index);
	void *context;
	unsigned count;
	atomic_uint taken;
	sem_t helped;
};

struct batch_job {
	struct job job;
	struct batch *batch;
};

static void batch_work(struct batch *batch)
{
	for (unsigned index; (index = atomic_fetch_add(&batch->taken, 1)) < batch->count;)
		batch->run_fn(batch->context, index);
}

static void batch_help(struct job *job)
{
	struct batch *batch = ((struct batch_job *)job)->batch;

	batch_work(batch);
	sem_post(&batch->helped);
}

/* Returns false if a thread has taken the job. */
static bool job_withdraw(struct crew *crew, const struct job *job)
{
	struct job *queued;

	pthread_mutex_lock(&crew->lock);
	STAILQ_FOREACH (queued, &crew->queue, entry)
		if (queued == job)
			break;
	if (queued != NULL)
		STAILQ_REMOVE(&crew->queue, queued, job, entry);
	pthread_mutex_unlock(&crew->lock);
	return queued != NULL;
}

void crew_run_batch(struct crew *crew, void (*run_fn)(void *context, unsigned index), void *context,
		    unsigned count)
{
	struct batch batch = {.run_fn = run_fn, .context = context, .count = count};
	struct batch_job jobs[CREW_BATCH_THREADS - 1];
	unsigned submitted = 0, running = 0;

	atomic_fetch_add(&crew->batches, 1);
	sem_init(&batch.helped, 0, 0);
	for (; submitted + 1 < count && submitted + 1 < CREW_BATCH_THREADS; submitted++) {
		jobs[submitted] = (struct batch_job){.job.run_fn = batch_help, .batch = &batch};
		crew_submit(crew, &jobs[submitted].job);
	}
	batch_work(&batch);
	for (unsigned i = 0; i < submitted; i++)
		running += !job_withdraw(crew, &jobs[i].job);
	while (running > 0)
		running -= sem_wait(&batch.helped) == 0;
	sem_destroy(&batch.helped);
	atomic_fetch_sub(&crew->batches, 1);
}

bool crew_stop(struct crew *crew, unsigned timeout_s)
{
	struct timespec end = clock_deadline(CLOCK_MONOTONIC, timeout_s * NS_PER_S);
	bool ended;

	pthread_mutex_lock(&crew->lock);
	crew->stopping = true;
	pthread_cond_broadcast(&crew->submitted);
	while (crew->users > 1 &&
	       pthread_cond_clockwait(&crew->left, &crew->lock, CLOCK_MONOTONIC, &end) != ETIMEDOUT)
		;
	ended = crew->users == 1;
	crew_leave(crew);
	return ended;
}
