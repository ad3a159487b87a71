/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/sampling/io_sampler.h"

#include <stdlib.h>
#include <unistd.h>

#include "daemon/core/external/io_samples.h"
#include "daemon/core/external/status.h"
#include "daemon/core/managed/status.h"
#include "daemon/port/disk/crew.h"
#include "daemon/port/disk/io_stats.h"
#include "daemon/port/system/clock.h"
#include "daemon/sampling/device_inspector.h"
#include "daemon/tables/table_lines.h"
#include "daemon/writeback/writeback_watch.h"

#define EXIT_TIMEOUT_S 1

/* One round runs at a time. The thread owns the arrays while it does. */
struct io_sampler {
	struct job job; /* must be first */
	qb_loop_t *loop;
	qb_loop_timer_handle timer;
	struct core *core;
	struct external *external;
	struct worker_hub *hub;
	struct crew *crew;
	struct writeback_watch *writeback;
	uint64_t round, sampled_ns;
	size_t mirror_count, table_count;
	struct uuid *mirrors;
	leg_set_t *legs; /* of each mirror */
	struct external_sampled *tables;
	struct io_sample *samples; /* of the mirrors, then of the tables */
};

/* --- in the thread --- */

static bool is_idle(const struct io_counters *counters)
{
	return counters->queues[IO_READS].in_flight == 0 && counters->queues[IO_WRITES].in_flight == 0;
}

static void sample_mirror(int control_fd, const struct uuid *mirror, leg_set_t legs,
			  struct io_sample *ret_sample)
{
	char uuid[DEVICE_UUID_BYTES];

	device_uuid(mirror, DEVICE_MIRROR, uuid);
	ret_sample->mirror = io_stats_read_mapped(control_fd, uuid);
	for (unsigned leg = 0; leg < LEGS && !is_idle(&ret_sample->mirror); leg++) {
		if (!leg_set_has(legs, leg))
			continue;
		device_uuid(mirror, leg, uuid);
		ret_sample->legs[leg] = io_stats_read_mapped(control_fd, uuid);
	}
}

static void sample_table(int control_fd, const struct target_layout *layout, struct io_sample *ret_sample)
{
	ret_sample->mirror = io_stats_read(control_fd, layout->device);
	for (unsigned leg = 0; leg < layout->leg_count && !is_idle(&ret_sample->mirror); leg++)
		ret_sample->legs[leg] = io_stats_read(control_fd, layout->legs[leg].device);
}

static void run_round(struct job *job)
{
	struct io_sampler *sampler = (struct io_sampler *)job;
	int control_fd = io_stats_open();

	for (size_t i = 0; i < sampler->mirror_count; i++)
		sample_mirror(control_fd, &sampler->mirrors[i], sampler->legs[i], &sampler->samples[i]);
	for (size_t i = 0; i < sampler->table_count; i++)
		sample_table(control_fd, &sampler->tables[i].layout,
			     &sampler->samples[sampler->mirror_count + i]);
	if (control_fd >= 0)
		close(control_fd);
	sampler->sampled_ns = clock_ns(CLOCK_BOOTTIME);
}

/* --- in the loop --- */

static void begin_round(void *context);

static void schedule_round(struct io_sampler *sampler)
{
	if (qb_loop_timer_add(sampler->loop, QB_LOOP_MED, io_sample_period_ns(sampler->round++), sampler,
			      begin_round, &sampler->timer) != 0)
		abort(); /* out of memory; see port_alloc() */
}

static void free_round(struct job *job)
{
	struct io_sampler *sampler = (struct io_sampler *)job;

	free(sampler->mirrors);
	free(sampler->legs);
	free(sampler->tables);
	free(sampler->samples);
}

static void discard_job(struct job *job)
{
	if (job->run_fn == run_round)
		free_round(job);
}

static void finish_round(struct job *job)
{
	struct io_sampler *sampler = (struct io_sampler *)job;

	for (size_t i = 0; i < sampler->mirror_count; i++)
		core_take_sample(sampler->core, sampler->sampled_ns, &sampler->mirrors[i],
				 &sampler->samples[i]);
	/* Not in the thread, whose result could arrive after a newer one. */
	core_count_discards(sampler->core, NULL, inspect_discards);
	for (size_t i = 0; i < sampler->table_count; i++)
		external_take_sample(sampler->external, sampler->sampled_ns, sampler->tables[i].table,
				     &sampler->samples[sampler->mirror_count + i]);
	writeback_watch_poll(sampler->writeback, sampler->tables, sampler->table_count);
	free_round(job);
	schedule_round(sampler);
}

static void begin_round(void *context)
{
	struct io_sampler *sampler = context;
	size_t mirrors = core_list_sampled(sampler->core, NULL, 0);
	size_t tables = external_list_sampled(sampler->external, NULL, 0);

	sampler->timer = 0;
	if (mirrors + tables == 0) {
		writeback_watch_poll(sampler->writeback, NULL, 0);
		schedule_round(sampler);
		return;
	}
	sampler->mirrors = port_alloc((mirrors + 1) * sizeof(*sampler->mirrors));
	sampler->legs = port_alloc((mirrors + 1) * sizeof(*sampler->legs));
	sampler->tables = port_alloc((tables + 1) * sizeof(*sampler->tables));
	sampler->samples = port_alloc((mirrors + tables) * sizeof(*sampler->samples));
	sampler->mirror_count = core_list_sampled(sampler->core, sampler->mirrors, mirrors);
	for (size_t i = 0; i < sampler->mirror_count; i++)
		sampler->legs[i] = core_sampled_legs(sampler->core, &sampler->mirrors[i]);
	sampler->table_count = external_list_sampled(sampler->external, sampler->tables, tables);
	crew_submit(sampler->crew, &sampler->job);
}

int io_sampler_open(qb_loop_t *loop, struct core *core, struct external *external,
		    const struct options *options, struct io_sampler **ret_sampler)
{
	struct io_sampler *sampler = port_alloc(sizeof(*sampler));
	int error;

	*sampler = (struct io_sampler){.job = {.run_fn = run_round, .finish_fn = finish_round},
				       .loop = loop,
				       .core = core,
				       .external = external};
	error = worker_hub_open(loop, &sampler->hub);
	if (error != 0) {
		free(sampler);
		return error;
	}
	error = crew_start(sampler->hub, "I/O statistics", 1, &sampler->crew);
	if (error != 0) {
		worker_hub_close(sampler->hub, discard_job);
		free(sampler);
		return error;
	}
	sampler->writeback = writeback_watch_open(loop, sampler->crew, options);
	schedule_round(sampler);
	*ret_sampler = sampler;
	return 0;
}

void io_sampler_close(struct io_sampler *sampler)
{
	if (sampler == NULL)
		return;
	(void)qb_loop_timer_del(sampler->loop, sampler->timer);
	writeback_watch_end(sampler->writeback, external_table_count(sampler->external) > 0);
	/* A thread that hangs uses this memory until the process ends. */
	if (!crew_stop(sampler->crew, EXIT_TIMEOUT_S))
		return;
	worker_hub_close(sampler->hub, discard_job);
	writeback_watch_close(sampler->writeback);
	free(sampler);
}
