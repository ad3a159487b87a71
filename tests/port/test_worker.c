/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/port/port_test.h"

#include <pthread.h>
#include <stdlib.h>

#include "daemon/port/disk/worker.h"

#define JOBS 50

struct number_job {
	struct job job;
	struct port_test *test;
	unsigned number;
	unsigned *order; /* [calls]: numbers as they were finished */
};

static void number_finish(struct job *job)
{
	struct number_job *number_job = (struct number_job *)job;

	number_job->order[number_job->test->calls] = number_job->number;
	port_test_called(number_job->test);
	free(number_job);
}

static struct job *number_job_new(struct port_test *test, unsigned number, unsigned *order)
{
	struct number_job *job = port_alloc(sizeof(*job));

	*job = (struct number_job){.job = {.finish_fn = number_finish},
				   .test = test,
				   .number = number,
				   .order = order};
	return &job->job;
}

struct poster {
	struct port_test *test;
	struct worker_hub *hub;
	unsigned order[JOBS];
};

static void *post_all(void *context)
{
	struct poster *poster = context;

	for (unsigned i = 0; i < JOBS; i++)
		worker_hub_post(poster->hub, number_job_new(poster->test, i, poster->order));
	return NULL;
}

static void jobs_of_a_thread_finish_in_order(void **state)
{
	struct poster poster = {.test = *state};
	pthread_t thread;

	assert_int_equal(worker_hub_open(poster.test->config.loop, &poster.hub), 0);
	assert_int_equal(port_thread_start(post_all, &poster, &thread), 0);
	port_test_run_calls(poster.test, JOBS);
	for (unsigned i = 0; i < JOBS; i++)
		assert_int_equal(poster.order[i], i);
	assert_int_equal(pthread_join(thread, NULL), 0);
	worker_hub_close(poster.hub, NULL);
}

static void job_never_finishes_inside_the_call(void **state)
{
	struct port_test *test = *state;
	struct worker_hub *hub;
	unsigned order[1];

	assert_int_equal(worker_hub_open(test->config.loop, &hub), 0);
	worker_hub_post(hub, number_job_new(test, 7, order));
	assert_int_equal(test->calls, 0);
	port_test_run_calls(test, 1);
	assert_int_equal(order[0], 7);
	worker_hub_close(hub, NULL);
}

static unsigned discarded;

static void number_discard(struct job *job)
{
	discarded++;
	free((struct number_job *)job);
}

static void close_discards_what_is_not_finished(void **state)
{
	struct port_test *test = *state;
	struct worker_hub *hub;
	unsigned order[2];

	discarded = 0;
	assert_int_equal(worker_hub_open(test->config.loop, &hub), 0);
	worker_hub_post(hub, number_job_new(test, 0, order));
	worker_hub_post(hub, number_job_new(test, 1, order));
	worker_hub_close(hub, number_discard);
	assert_int_equal(discarded, 2);
	assert_int_equal(test->calls, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, port_test_setup, port_test_teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(jobs_of_a_thread_finish_in_order),
	    TEST(job_never_finishes_inside_the_call),
	    TEST(close_discards_what_is_not_finished),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
