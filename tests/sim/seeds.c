/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/sim/seeds.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

/* Shared between a worker and its parent. */
struct progress {
	uint64_t seed, done, steps, failed;
	struct seed_result result; /* of that seed */
	struct scope_counts {
		uint64_t seeds, faults, failures[FAILURE_CLASSES], excused_seeds[SEEDS_EXCUSES_MAX];
	} scopes[SCOPES];
	uint64_t reached[SEEDS_SITUATIONS_MAX], crossed[SEEDS_CROSSINGS_MAX];
};

const char *failure_class_name(enum failure_class which)
{
	static const char *const names[FAILURE_CLASSES] = {[FAILURE_OTHER] = "other",
							   [FAILURE_DATA] = "wrong data",
							   [FAILURE_HANG] = "hang",
							   [FAILURE_STATUS] = "wrong status"};

	return names[which];
}

static void count_failure(struct progress *progress, enum failure_class which)
{
	progress->failed++;
	progress->scopes[progress->result.scope].failures[which]++;
}

static double now_seconds(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

/* The worker runs every `jobs`th seed from progress->seed on. */
static pid_t worker_start(const struct seeds *seeds, struct progress *progress)
{
	pid_t pid;

	fflush(stdout);
	pid = fork();
	if (pid)
		return pid;
	for (; progress->seed <= seeds->last; progress->seed += seeds->jobs) {
		struct seed_result *result = &progress->result;

		*result = (struct seed_result){0};
		if (!seeds->run(seeds->context, progress->seed, result))
			count_failure(progress, result->failure);
		fflush(stdout);
		progress->done++;
		progress->steps += result->steps;
		progress->scopes[result->scope].seeds++;
		progress->scopes[result->scope].faults += result->faults;
		for (unsigned i = 0; i < SEEDS_SITUATIONS_MAX; i++)
			progress->reached[i] += result->reached[i];
		for (unsigned i = 0; i < seeds->crossing_count; i++)
			progress->crossed[i] += result->crossings >> i & 1;
		for (unsigned i = 0; i < seeds->excuse_count; i++)
			progress->scopes[result->scope].excused_seeds[i] += result->excuses[i] > 0;
		if (progress->failed && seeds->fail_fast)
			break;
	}
	exit(0); /* not _exit(2): coverage data is written at exit */
}

/* Returns whether to continue after the seed at which a worker crashed. */
static bool worker_crashed(const struct seeds *seeds, struct progress *progress, int status)
{
	printf("seed %" PRIu64 ": crashed, %s %d\n", progress->seed,
	       WIFSIGNALED(status) ? "signal" : "status",
	       WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status));
	count_failure(progress, FAILURE_OTHER);
	progress->done++;
	progress->scopes[progress->result.scope].seeds++;
	progress->seed += seeds->jobs;
	return !seeds->fail_fast && progress->seed <= seeds->last;
}

static void print_situations(const struct seeds *seeds, const struct progress *progress)
{
	for (unsigned i = 0; i < SEEDS_SITUATIONS_MAX && seeds->situations[i] != NULL; i++) {
		uint64_t count = 0;

		for (unsigned job = 0; job < seeds->jobs; job++)
			count += progress[job].reached[i];
		printf("%" PRIu64 " %s, ", count, seeds->situations[i]);
	}
}

static void print_crossings(const struct seeds *seeds, const struct progress *progress)
{
	for (unsigned i = 0; i < seeds->crossing_count; i++) {
		uint64_t count = 0;

		for (unsigned job = 0; job < seeds->jobs; job++)
			count += progress[job].crossed[i];
		if (i == 0 && count == 0)
			return;
		printf("%7" PRIu64 " seeds: %s\n", count, seeds->crossings[i]);
	}
}

static struct scope_counts sum_scope(const struct seeds *seeds, const struct progress *progress,
				     enum fault_scope scope)
{
	struct scope_counts sum = {0};

	for (unsigned job = 0; job < seeds->jobs; job++) {
		const struct scope_counts *counts = &progress[job].scopes[scope];

		sum.seeds += counts->seeds;
		sum.faults += counts->faults;
		for (unsigned i = 0; i < FAILURE_CLASSES; i++)
			sum.failures[i] += counts->failures[i];
		for (unsigned i = 0; i < seeds->excuse_count; i++)
			sum.excused_seeds[i] += counts->excused_seeds[i];
	}
	return sum;
}

void excuses_print_heading(const char *title)
{
	printf("%-20s", title);
	for (enum fault_scope scope = 0; scope < SCOPES; scope++)
		printf(" %12s", scope_name(scope));
	putchar('\n');
}

void excuses_print_row(const struct seed_excuse *excuse, const uint64_t counts[SCOPES])
{
	if (counts[SCOPE_UNRESTRICTED] + counts[SCOPE_MODEL] + counts[SCOPE_TWO_FAULTS] == 0)
		return;
	printf("%-20s", excuse->name);
	for (enum fault_scope scope = 0; scope < SCOPES; scope++)
		printf(" %12" PRIu64, counts[scope]);
	printf("  %s\n", excuse->text);
}

static void print_excuses(const struct seeds *seeds, const struct progress *progress)
{
	excuses_print_heading("seeds with excuse");
	for (unsigned i = 0; i < seeds->excuse_count; i++) {
		uint64_t counts[SCOPES];

		for (enum fault_scope scope = 0; scope < SCOPES; scope++)
			counts[scope] = sum_scope(seeds, progress, scope).excused_seeds[i];
		excuses_print_row(&seeds->excuses[i], counts);
	}
}

static void print_scopes(const struct seeds *seeds, const struct progress *progress)
{
	static const enum failure_class order[FAILURE_CLASSES] = {FAILURE_DATA, FAILURE_HANG, FAILURE_STATUS,
								  FAILURE_OTHER};

	for (enum fault_scope scope = 0; scope < SCOPES; scope++) {
		struct scope_counts sum = sum_scope(seeds, progress, scope);

		if (sum.seeds == 0)
			continue;
		printf("%s: %" PRIu64 " seeds, %" PRIu64 " faults", scope_name(scope), sum.seeds, sum.faults);
		for (unsigned i = 0; i < FAILURE_CLASSES; i++)
			printf("%s %s %" PRIu64, i == 0 ? ";" : ",", failure_class_name(order[i]),
			       sum.failures[order[i]]);
		putchar('\n');
	}
}

int seeds_run(const struct seeds *seeds)
{
	struct progress *progress = mmap(NULL, seeds->jobs * sizeof(*progress), PROT_READ | PROT_WRITE,
					 MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	uint64_t done = 0, steps = 0, failed = 0;
	unsigned running = seeds->jobs;
	double start = now_seconds();
	pid_t pids[SEEDS_JOBS_MAX] = {0};

	if (progress == MAP_FAILED)
		return 2;
	for (unsigned i = 0; i < seeds->jobs; i++) {
		progress[i].seed = seeds->first + i;
		pids[i] = worker_start(seeds, &progress[i]);
	}
	while (running) {
		int status;
		pid_t pid = wait(&status);

		for (unsigned i = 0; i < seeds->jobs; i++) {
			if (pids[i] != pid)
				continue;
			running--;
			if ((WIFEXITED(status) && !WEXITSTATUS(status)) ||
			    !worker_crashed(seeds, &progress[i], status))
				break;
			pids[i] = worker_start(seeds, &progress[i]);
			running++;
		}
	}
	for (unsigned i = 0; i < seeds->jobs; i++) {
		done += progress[i].done;
		steps += progress[i].steps;
		failed += progress[i].failed;
	}
	print_excuses(seeds, progress);
	print_crossings(seeds, progress);
	print_scopes(seeds, progress);
	printf("%" PRIu64 " seeds, ", done);
	print_situations(seeds, progress);
	printf("%" PRIu64 " events, %.0f events/s, %" PRIu64 " failed\n", steps,
	       (double)steps / (now_seconds() - start), failed);
	munmap(progress, seeds->jobs * sizeof(*progress));
	return failed ? 1 : 0;
}

bool seeds_parse_range(const char *text, uint64_t *ret_first, uint64_t *ret_last)
{
	char *end;

	errno = 0;
	*ret_first = *ret_last = strtoull(text, &end, 10);
	if (end != text && !strncmp(end, "..", 2)) {
		text = end + 2;
		*ret_last = strtoull(text, &end, 10);
	}
	return !errno && end != text && !*end && *ret_first <= *ret_last;
}
