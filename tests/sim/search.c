/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The runs of each story and standing fault are hashed into SHARDS parts. Successive parts take the stories and standing faults in
 * turn, so any range of parts is an even sample of the whole search.
 */
#include "tests/sim/search.h"

#include <getopt.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "tests/model/random.h"

#define SHARDS	   500
#define RUN_CPU_S  120 /* after which a run is taken to be endless */
#define PROGRESS_S 60

static const char USAGE[] =
    "usage: search [--pairs] [--story=NAME] [--parts=A..B] [--seed=S] [--jobs=J] [--minutes=M]\n"
    "       search --run=STORY,STANDING,POINT,STRIKE\n"
    "\n"
    "  --pairs       each story runs beside each standing fault\n"
    "  --parts=A..B  divides or resumes the search, from 1. Any range is an even sample\n"
    "  --seed=S      decides which runs are in which part\n"
    "  --minutes=M   begins no part after that time, and says where to resume\n"
    "  --run=NAME    repeats one run, with its trace\n";

/* Shared by all processes, which add to it atomically. */
struct tally {
	struct {
		uint64_t parts, possible, runs, failed;
		uint64_t outside, failed_outside; /* of those, outside the fault model */
	} stories[SEARCH_STORIES_MAX];
	uint64_t excused_runs[SEEDS_EXCUSES_MAX][SCOPES];
};

static struct {
	const struct search_space *space;
	bool has_pairs;
	unsigned only_story, jobs;
	uint64_t seed, first, last, minutes;
	struct tally *tally;
	/* What this process runs. */
	struct search_story story;
	uint64_t shard, point;
	unsigned strike; /* SEARCH_NONE in the story itself */
	uint64_t only_point;
	unsigned only_strike; /* SEARCH_NONE without --run */
} search = {.only_story = SEARCH_NONE,
	    .jobs = 1,
	    .first = 1,
	    .last = UINT64_MAX,
	    .strike = SEARCH_NONE,
	    .only_strike = SEARCH_NONE};

#define COUNT(counter, amount) ((void)__atomic_fetch_add(&search.tally->counter, amount, __ATOMIC_RELAXED))

static unsigned story_count(void)
{
	return search.only_story != SEARCH_NONE ? 1 : search.space->story_count;
}

static unsigned standing_count(void)
{
	return search.has_pairs ? search.space->standing_count : 1;
}

static const char *strike_name(unsigned strike)
{
	return strike == SEARCH_NONE ? "none" : search.space->strikes[strike];
}

static void report_failure(unsigned strike, const struct seed_result *result, const char *text)
{
	COUNT(stories[search.story.story].failed_outside, result->scope == SCOPE_UNRESTRICTED);
	COUNT(stories[search.story.story].failed, 1);
	printf("run %s,%s,%" PRIu64 ",%s: %s, %s: %s\n", search.space->stories[search.story.story],
	       strike_name(search.story.standing), search.point, strike_name(strike),
	       scope_name(result->scope), failure_class_name(result->failure), text);
}

static bool has_crashed(int status)
{
	return !WIFEXITED(status) || WEXITSTATUS(status) != 0;
}

static pid_t fork_or_exit(void)
{
	pid_t pid;

	(void)fflush(stdout);
	pid = fork();
	if (pid < 0) {
		perror("fork");
		exit(2);
	}
	return pid;
}

/* --- one story --- */

static bool is_chosen(unsigned strike)
{
	struct random random;

	if (search.only_strike != SEARCH_NONE)
		return strike == search.only_strike && search.point == search.only_point;
	random_seed(&random, (search.seed << 48) ^ ((uint64_t)search.story.standing << 36) ^
				 ((uint64_t)search.story.story << 30) ^ (search.point << 10) ^ strike);
	return random_below(&random, SHARDS) == search.shard;
}

unsigned search_branch(bool (*applies)(void *context, unsigned strike), void *context)
{
	uint64_t possible = 0;

	search.point++;
	for (unsigned strike = 0; strike < search.space->strike_count; strike++) {
		int status = 0;
		pid_t pid;

		if (!applies(context, strike))
			continue;
		possible++;
		if (!is_chosen(strike))
			continue;
		COUNT(stories[search.story.story].runs, 1);
		pid = search.only_strike != SEARCH_NONE ? 0 : fork_or_exit();
		if (pid == 0) {
			(void)setrlimit(RLIMIT_CPU, &(struct rlimit){RUN_CPU_S, RUN_CPU_S});
			search.strike = strike;
			return strike;
		}
		if (waitpid(pid, &status, 0) != pid || has_crashed(status))
			report_failure(strike, &(struct seed_result){.scope = SCOPE_MODEL}, "crashed");
	}
	COUNT(stories[search.story.story].possible, possible);
	return SEARCH_NONE;
}

/* Returns in the story's process, and in each copy. */
static bool tell(void)
{
	struct search_outcome outcome = {0};
	bool is_good = search.space->tell(&search.story, &outcome);

	if (!is_good)
		report_failure(search.strike, &outcome.result, outcome.text);
	COUNT(stories[search.story.story].outside,
	      search.strike != SEARCH_NONE && outcome.result.scope == SCOPE_UNRESTRICTED);
	for (unsigned i = 0; i < search.space->excuse_count && search.strike != SEARCH_NONE; i++)
		COUNT(excused_runs[i][outcome.result.scope], outcome.result.excuses[i] > 0);
	return is_good;
}

[[noreturn]] static void run_part(uint64_t part)
{
	uint64_t round = (part - 1) / story_count();

	search.story.story = search.only_story != SEARCH_NONE ? search.only_story
							      : (unsigned)((part - 1) % story_count());
	search.story.standing = SEARCH_NONE;
	if (search.has_pairs)
		search.story.standing =
		    search.space->standing[(round + search.seed + UINT64_C(7) * search.story.story) %
					   standing_count()];
	search.shard = round / standing_count();
	COUNT(stories[search.story.story].parts, 1);
	(void)tell();
	exit(0);
}

/* --- all parts --- */

/* Each part has seen all runs of its story and standing fault, and so gives an estimate of the whole. */
static uint64_t print_stories(void)
{
	uint64_t all_runs = 0, all_possible = 0, all_failed = 0;

	printf("%-20s %10s %10s %7s %14s %7s\n", "story", "runs", "of", "failed", "outside model", "failed");
	for (unsigned i = 0; i < search.space->story_count; i++) {
		uint64_t parts = search.tally->stories[i].parts, possible;

		if (parts == 0)
			continue;
		possible = search.tally->stories[i].possible * standing_count() / parts;
		printf("%-20s %10" PRIu64 " %10" PRIu64 " %7" PRIu64 " %14" PRIu64 " %7" PRIu64 "\n",
		       search.space->stories[i], search.tally->stories[i].runs, possible,
		       search.tally->stories[i].failed, search.tally->stories[i].outside,
		       search.tally->stories[i].failed_outside);
		all_runs += search.tally->stories[i].runs;
		all_possible += possible;
		all_failed += search.tally->stories[i].failed;
	}
	printf("%" PRIu64 " of %" PRIu64 " runs (%.2f %%), %" PRIu64 " failed\n", all_runs, all_possible,
	       all_possible > 0 ? 100.0 * (double)all_runs / (double)all_possible : 0.0, all_failed);
	return all_failed;
}

static void print_excuses(void)
{
	excuses_print_heading("runs with excuse");
	for (unsigned i = 0; i < search.space->excuse_count; i++)
		excuses_print_row(&search.space->excuses[i], search.tally->excused_runs[i]);
}

struct worker {
	pid_t pid; /* 0: idle */
	uint64_t part;
};

/* Returns false if the story that has ended has crashed. */
static bool await_worker(struct worker *workers)
{
	int status = 0;
	pid_t pid = wait(&status);

	for (struct worker *worker = workers; worker < workers + search.jobs; worker++)
		if (worker->pid == pid) {
			worker->pid = 0;
			if (has_crashed(status))
				printf("part %" PRIu64 ": the story has crashed\n", worker->part);
		}
	return !has_crashed(status);
}

static uint64_t first_unfinished(const struct worker *workers, uint64_t next)
{
	for (const struct worker *worker = workers; worker < workers + search.jobs; worker++)
		if (worker->pid != 0 && worker->part < next)
			next = worker->part;
	return next;
}

static int run_parts(void)
{
	struct worker workers[SEEDS_JOBS_MAX] = {{0}};
	time_t begun = time(NULL), reported = begun;
	uint64_t next = search.first;
	unsigned running = 0;
	bool is_good = true;

	for (;;) {
		struct worker *idle = workers;

		if (search.minutes != 0 && (uint64_t)(time(NULL) - begun) >= 60 * search.minutes)
			break;
		if (next > search.last)
			break;
		while (idle->pid != 0)
			idle++;
		*idle = (struct worker){fork_or_exit(), next++};
		if (idle->pid == 0)
			run_part(idle->part);
		if (++running == search.jobs) {
			is_good &= await_worker(workers);
			running--;
		}
		if (time(NULL) - reported >= PROGRESS_S) {
			reported = time(NULL);
			printf("... left: --parts=%" PRIu64 "..%" PRIu64 "\n",
			       first_unfinished(workers, next), search.last);
		}
	}
	for (; running > 0; running--)
		is_good &= await_worker(workers);
	print_excuses();
	if (next <= search.last)
		printf("left: --parts=%" PRIu64 "..%" PRIu64 "\n", next, search.last);
	return print_stories() == 0 && is_good ? 0 : 1;
}

static int run_one(void)
{
	bool is_good;

	search.story.trace = true;
	is_good = tell();
	if (is_good && search.strike == SEARCH_NONE) {
		puts("the search has no such run");
		return 2;
	}
	if (is_good)
		puts("all checks held");
	return is_good ? 0 : 1;
}

/* --- the command line --- */

static bool find_name(const char *name, const char *const *names, unsigned count, unsigned *ret_index)
{
	for (*ret_index = 0; name != NULL && *ret_index < count; ++*ret_index)
		if (strcmp(name, names[*ret_index]) == 0)
			return true;
	return false;
}

static bool parse_number(const char *text, uint64_t *ret_number)
{
	uint64_t last = 0;

	return text != NULL && seeds_parse_range(text, ret_number, &last) && last == *ret_number;
}

/* A failure of the story itself is named with the strike `none`, which no point reaches. */
static bool parse_strike(const char *name, unsigned none, unsigned *ret_strike)
{
	*ret_strike = none;
	return (name != NULL && strcmp(name, "none") == 0) ||
	       find_name(name, search.space->strikes, search.space->strike_count, ret_strike);
}

static bool parse_run(char *text)
{
	return find_name(strsep(&text, ","), search.space->stories, search.space->story_count,
			 &search.story.story) &&
	       parse_strike(strsep(&text, ","), SEARCH_NONE, &search.story.standing) &&
	       parse_number(strsep(&text, ","), &search.only_point) &&
	       parse_strike(text, search.space->strike_count, &search.only_strike);
}

static bool parse_option(int letter, char *value)
{
	uint64_t jobs = 0;

	switch (letter) {
	case '2': search.has_pairs = true; return true;
	case 'n':
		return find_name(value, search.space->stories, search.space->story_count, &search.only_story);
	case 'p': return seeds_parse_range(value, &search.first, &search.last) && search.first > 0;
	case 's': return parse_number(value, &search.seed);
	case 'm': return parse_number(value, &search.minutes);
	case 'r': return parse_run(value);
	case 'j':
		if (!parse_number(value, &jobs) || jobs == 0 || jobs > SEEDS_JOBS_MAX)
			return false;
		search.jobs = (unsigned)jobs;
		return true;
	default: return false;
	}
}

static bool parse_command(int argc, char **argv)
{
	static const struct option longs[] = {{"pairs", no_argument, NULL, '2'},
					      {"story", required_argument, NULL, 'n'},
					      {"parts", required_argument, NULL, 'p'},
					      {"seed", required_argument, NULL, 's'},
					      {"minutes", required_argument, NULL, 'm'},
					      {"run", required_argument, NULL, 'r'},
					      {"jobs", required_argument, NULL, 'j'},
					      {NULL, 0, NULL, 0}};
	uint64_t parts;
	int letter;

	while ((letter = getopt_long(argc, argv, "", longs, NULL)) != -1)
		if (!parse_option(letter, optarg))
			return false;
	parts = (uint64_t)story_count() * standing_count() * SHARDS;
	if (search.last > parts)
		search.last = parts;
	return optind == argc && search.first <= search.last;
}

int search_main(const struct search_space *space, int argc, char **argv)
{
	search.space = space;
	if (!parse_command(argc, argv)) {
		(void)fputs(USAGE, stderr);
		(void)fputs("\nStories:", stderr);
		for (unsigned i = 0; i < space->story_count; i++)
			(void)fprintf(stderr, " %s", space->stories[i]);
		(void)fputc('\n', stderr);
		return 2;
	}
	search.tally = mmap(NULL, sizeof(*search.tally), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS,
			    -1, 0);
	if (search.tally == MAP_FAILED || space->story_count > SEARCH_STORIES_MAX)
		return 2;
	return search.only_strike != SEARCH_NONE ? run_one() : run_parts();
}
