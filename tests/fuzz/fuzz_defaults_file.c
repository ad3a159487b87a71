/* SPDX-License-Identifier: GPL-2.0-or-later */
/* /etc/default/mirrorlogd, and the daemon's options in it. */
#include "common/duration.h"
#include "common/memory.h"
#include "daemon/options.h"
#include "daemon/port/system/defaults_file.h"
#include "daemon/port/system/state_file.h"
#include "protocol/timeouts.h"
#include "tests/fuzz/files.h"
#include "tests/fuzz/output.h"

#define NAME "MIRRORLOGD_OPTIONS"

static void check_fault(void *context, unsigned line, const char *text)
{
	unsigned *previous = context;

	FUZZ_CHECK(line >= *previous && output_is_printable(text));
	*previous = line;
}

static void check_round_trip(const char *value)
{
	FILE *file = fopen("quoted", "we");
	char *again;

	FUZZ_CHECK(file != NULL);
	fputs(NAME "=\"", file);
	for (const char *at = value; *at != '\0'; at++)
		fprintf(file, "%s%c", strchr("\"\\", *at) != NULL ? "\\" : "", *at);
	fputs("\"\n", file);
	(void)fclose(file);
	again = defaults_file_get("quoted", NAME);
	FUZZ_CHECK(strcmp(again, value) == 0);
	free(again);
}

static bool is_timeout(uint64_t ns)
{
	return ns == 0 || ns == UINT64_MAX ||
	       (ns >= TIMEOUT_MIN_S * NS_PER_S && ns <= OPTIONS_TIMEOUT_MAX_S * NS_PER_S);
}

static void check_options(char *text)
{
	char program[] = "mirrorlogd", **words = memory_new((strlen(text) + 2) * sizeof(*words));
	char run_dir[PATH_MAX], state_dir[PATH_MAX];
	enum options_verdict verdict;
	struct options options;
	int count = 0;

	for (char *word = program; word != NULL; word = defaults_file_take_word(&text))
		words[count++] = word;
	verdict = options_parse(count, words, &options);
	free(words);
	FUZZ_CHECK((verdict == OPTIONS_ERROR) == (*options.error != '\0'));
	defaults_file_directory(DEFAULTS_FILE, "--run-dir", "/run/mirrorlogd", run_dir);
	defaults_file_directory(DEFAULTS_FILE, "--state-dir", STATE_DIR_DEFAULT, state_dir);
	FUZZ_CHECK(*run_dir == '/' && *state_dir == '/');
	if (verdict != OPTIONS_RUN)
		return;
	FUZZ_CHECK(is_timeout(options.hang_timeout_ns) && is_timeout(options.fence_timeout_ns));
	FUZZ_CHECK(options.fence_delay_ns <= OPTIONS_LINGER_MAX_S * NS_PER_S &&
		   *options.fence_program == '/');
	/* The tools find the directories that the daemon uses. */
	FUZZ_CHECK(strncmp(run_dir, options.run_dir, PATH_MAX - 1) == 0);
	FUZZ_CHECK(options.disks_dir != NULL || strncmp(state_dir, options.state_dir, PATH_MAX - 1) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	unsigned line = 0;
	char *value;

	files_load(data, size);
	defaults_file_check(DEFAULTS_FILE, check_fault, &line);
	value = defaults_file_get(DEFAULTS_FILE, NAME);
	check_round_trip(value);
	check_options(value);
	free(value);
	return 0;
}
