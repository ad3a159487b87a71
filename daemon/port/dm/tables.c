/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/dm/tables.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/queue.h>
#include <unistd.h>

#include "daemon/port/dm/helper.h"
#include "daemon/port/system/clock.h"
#include "daemon/port/system/kernel_defects.h"
#include "daemon/port/system/log.h"

struct tables {
	struct port_config config;
	LIST_HEAD(, table_job) jobs;
	bool has_judged_kernel, retries_crash;
};

/* One effect that a helper carries out. */
struct table_job {
	LIST_ENTRY(table_job) entry;
	struct tables *tables;
	uint64_t token;
	struct helper *helper;
	char name[MIRROR_NAME_BYTES];
	uint64_t since_ns;
	bool removes;
};

struct tables *tables_new(const struct port_config *config)
{
	struct tables *tables = port_alloc(sizeof(*tables));

	tables->config = *config;
	return tables;
}

static void job_free(struct table_job *job)
{
	LIST_REMOVE(job, entry);
	free(job);
}

/* The helper locks this file as long as it works, also when its daemon has ended. */
static const char *lock_path(const struct table_job *job, char ret_path[PATH_MAX])
{
	(void)snprintf(ret_path, PATH_MAX, "%s/tables-%s", job->tables->config.run_dir, job->name);
	return ret_path;
}

/* Another mirror can have the same name, and its helper may have the file open. */
static void remove_lock_file(const struct table_job *job)
{
	const struct table_job *other;
	char path[PATH_MAX];

	LIST_FOREACH (other, &job->tables->jobs, entry)
		if (other != job && strcmp(other->name, job->name) == 0)
			return;
	(void)unlink(lock_path(job, path));
}

static void job_answered(void *context, const char *answer)
{
	struct table_job *job = context;
	struct event_sink sink = job->tables->config.sink;
	const char *text = "the table helper gave no answer";
	struct event event = {.type = EVENT_TABLES, .token = job->token};
	struct route_result result;
	char line[256];

	event.tables.error = helper_error(answer, &text);
	if (strncmp(answer, "ok", 2) == 0)
		text = "";
	else if (event.tables.error == 0)
		event.tables.error = -EIO;
	snprintf(line, sizeof(line), "%.*s", (int)strcspn(text, "\n"), text);
	event.tables.text = line;
	route_result_parse(answer, &result);
	event.tables.shortcut = &result;
	log_write(LOG_DEBUG, "%s: the devices in /dev/mapper were changed in %ld ms%s%s", job->name,
		  (long)((clock_ns(CLOCK_MONOTONIC) - job->since_ns) / NS_PER_MS), *line == '\0' ? "" : ": ",
		  line);
	if (job->removes && event.tables.error == 0)
		remove_lock_file(job);
	job_free(job);
	event_sink_post(&sink, &event);
}

static struct table_job *job_new(struct tables *tables, const struct table_plan *plan, uint64_t token)
{
	struct table_job *job = port_alloc(sizeof(*job));

	*job = (struct table_job){.tables = tables,
				  .token = token,
				  .since_ns = clock_ns(CLOCK_MONOTONIC),
				  .removes = plan->remove};
	(void)snprintf(job->name, sizeof(job->name), "%s", plan->name);
	LIST_INSERT_HEAD(&tables->jobs, job, entry);
	return job;
}

/* The answer can take all of the kernel's symbols, so it is kept. By the first plan, device-mapper's are among them. */
static bool retries_crash(struct tables *tables)
{
	if (!tables->has_judged_kernel)
		tables->retries_crash = kernel_defect_warning(DEFECT_MISALIGNED_IO) != NULL;
	tables->has_judged_kernel = true;
	return tables->retries_crash;
}

void tables_perform(struct tables *tables, const struct effect *effect)
{
	const struct table_plan *devices = effect->type == EFFECT_ROUTE ? &effect->route->tables
									: effect->tables;
	struct table_job *job = job_new(tables, devices, effect->token);
	struct table_plan plan = *devices;
	char path[PATH_MAX];
	struct helper_request request = {
	    .lock_fd = open(lock_path(job, path), O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600),
	    .answered_fn = job_answered,
	    .context = job,
	};

	/* A helper that took the lock itself could be overtaken by the next daemon's. One without a plan fails (hazard W4). */
	bool is_locked = flock(request.lock_fd, LOCK_EX | LOCK_NB) == 0;

	if (effect->type == EFFECT_TABLES) {
		/* A request to hold reads ends with its helper. */
		if (is_locked)
			(void)!ftruncate(request.lock_fd, 0);
		plan.no_retries = retries_crash(tables);
		request.input = &plan;
		request.input_bytes = sizeof(plan);
	} else if (is_locked) {
		request.input = effect->route;
		request.input_bytes = sizeof(*effect->route);
	}
	request.arguments[0] = effect->type == EFFECT_ROUTE ? "route" : NULL;
	/* Without a lock file the helper changes nothing and says so. */
	job->helper = helper_run(&tables->config, &request);
	if (request.lock_fd >= 0)
		close(request.lock_fd);
}

void tables_hold_reads(struct tables *tables, const struct effect *effect)
{
	struct table_job *job;
	char path[PATH_MAX];

	LIST_FOREACH (job, &tables->jobs, entry)
		if (strcmp(job->name, effect->tables->name) == 0 && truncate(lock_path(job, path), 1) != 0)
			log_write(LOG_ERR, "%s: cannot hold reads: %s: %s", job->name, path, strerror(errno));
}

void tables_free(struct tables *tables)
{
	struct table_job *job;

	if (tables == NULL)
		return;
	while ((job = LIST_FIRST(&tables->jobs)) != NULL) {
		helper_forget(job->helper);
		job_free(job);
	}
	free(tables);
}
