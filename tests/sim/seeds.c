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
	uint64_t failures[FAILURE_CLASSES];
	uint64_t reached[SEEDS_SITUATIONS_MAX], crossed[SEEDS_CROSSINGS_MAX];
	uint64_t excuse_uses[SEEDS_EXCUSES_MAX], excused_seeds[SEEDS_EXCUSES_MAX];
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
	progress->failures[which]++;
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
		struct seed_result result = {0};

		if (!seeds->run(seeds->context, progress->seed, &result))
			count_failure(progress, result.failure);
		fflush(stdout);
		progress->done++;
		progress->steps += result.steps;
		for (unsigned i = 0; i < SEEDS_SITUATIONS_MAX; i++)
			progress->reached[i] += result.reached[i];
		for (unsigned i = 0; i < seeds->crossing_count; i++)
			progress->crossed[i] += result.crossings >> i & 1;
		for (unsigned i = 0; i < seeds->excuse_count; i++) {
			progress->excuse_uses[i] += result.excuses[i];
			progress->excused_seeds[i] += result.excuses[i] > 0;
		}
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

static void print_excuses(const struct seeds *seeds, const struct progress *progress)
{
	if (seeds->excuse_count > 0)
		printf("%-20s %9s %7s\n", "excuse", "uses", "seeds");
	for (unsigned i = 0; i < seeds->excuse_count; i++) {
		uint64_t uses = 0, excused = 0;

		for (unsigned job = 0; job < seeds->jobs; job++) {
			uses += progress[job].excuse_uses[i];
			excused += progress[job].excused_seeds[i];
		}
		printf("%-20s %9" PRIu64 " %7" PRIu64 "  %s\n", seeds->excuses[i].name, uses, excused,
		       seeds->excuses[i].text);
	}
}

static void print_failures(const struct seeds *seeds, const struct progress *progress)
{
	static const enum failure_class order[FAILURE_CLASSES] = {FAILURE_DATA, FAILURE_HANG, FAILURE_STATUS,
								  FAILURE_OTHER};

	for (unsigned i = 0; i < FAILURE_CLASSES; i++) {
		uint64_t count = 0;

		for (unsigned job = 0; job < seeds->jobs; job++)
			count += progress[job].failures[order[i]];
		printf("%s%s %" PRIu64, i == 0 ? " (" : ", ", failure_class_name(order[i]), count);
	}
	puts(")");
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
	printf("%" PRIu64 " seeds, ", done);
	print_situations(seeds, progress);
	printf("%" PRIu64 " events, %.0f events/s, %" PRIu64 " failed", steps,
	       (double)steps / (now_seconds() - start), failed);
	print_failures(seeds, progress);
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
