/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the commands of a dialog, and compares the transcript with the file. See README. */
#include <assert.h>
#include <ctype.h>
#include <fnmatch.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "daemon/ctl/say.h"
#include "tests/dialogs/world.h"

constexpr size_t TEXT_BYTES = 1 << 18;
constexpr size_t WORDS = 64;
constexpr int COLUMNS = 130;

/* NOLINTNEXTLINE(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming) */
int __real_main(int argc, char *argv[]), __wrap_main(int argc, char *argv[]);

struct run {
	int status;
	char output[8192];
	struct steps steps;
};

/* Replaces each UUID with its letter, and shows the erasure of a progress bar as `~`. */
static void abbreviate(char *text)
{
	char *to = text;

	while (*text != '\0') {
		char word[UUID_TEXT_BYTES] = "";
		struct uuid uuid;

		memcpy(word, text, strnlen(text, sizeof(word) - 1));
		if (uuid_from_text(word, &uuid)) {
			bool is_known = memcmp(uuid.bytes, uuid.bytes + 1, sizeof(uuid) - 1) == 0 &&
					islower(uuid.bytes[0]);

			to += sprintf(to, "<%c>", is_known ? uuid.bytes[0] : '?');
			text += strlen(word);
		} else if (strncmp(text, "\r\033[K", 4) == 0) {
			*to++ = '~';
			text += 4;
		} else {
			*to++ = *text++;
		}
	}
	*to = '\0';
}

static void expand(const char *line, char *ret_text)
{
	for (; *line != '\0'; line++)
		if (*line == '<') {
			const struct uuid uuid = uuid_of(line[1]);

			uuid_format(&uuid, ret_text);
			ret_text += UUID_TEXT_BYTES - 1;
			line += 2;
		} else {
			*ret_text++ = *line;
		}
	*ret_text = '\0';
}

static void run(const char *line, unsigned failing, struct run *ret_run)
{
	char text[2048], *rest = text, *word, *facts[WORDS] = {};
	char *argv[WORDS] = {(char[]){"mirrorlogctl"}, (char[]){"--disks-dir=/d"},
			     (char[]){"--run-dir=/nonexistent"}};
	int argc = 3, output = memfd_create("output", 0), errors = dup(STDERR_FILENO);
	ssize_t size;

	expand(line + strlen("$ "), text);
	for (size_t count = 0; strcmp(word = strsep(&rest, " "), ":") != 0; count++)
		facts[count] = word;
	while ((word = strsep(&rest, " ")) != NULL)
		argv[argc++] = word + (strcmp(word, "''") == 0 ? 2 : 0);
	world_begin(facts, failing, &ret_run->steps);
	optind = 0;
	say_set_command("");
	(void)dup2(output, STDOUT_FILENO);
	(void)dup2(output, STDERR_FILENO);
	ret_run->status = __real_main(argc, argv);
	(void)fflush(stdout);
	(void)dup2(errors, STDERR_FILENO);
	world_end();
	size = pread(output, ret_run->output, sizeof(ret_run->output) - 1, 0);
	assert(size >= 0);
	ret_run->output[size] = '\0';
	close(output);
	close(errors);
}

static void print_word(FILE *out, int *column, char *word)
{
	abbreviate(word);
	if (*column + (int)strlen(word) >= COLUMNS)
		*column = fprintf(out, "\n  ");
	*column += fprintf(out, " %s", word);
}

static void describe_failure(const char *line, unsigned step, char *ret_text)
{
	static struct run failed;
	unsigned lines = 0;

	run(line, step, &failed);
	for (const char *at = failed.output; *at != '\0'; at++)
		lines += *at == '\n';
	(void)sprintf(ret_text, "[%d %u %u]", failed.status, lines, failed.steps.count - step - 1);
}

static void omit_routine(struct steps *steps)
{
	static const char ROUTINE[] =
	    "@(status|search|lock|look|shares|no-spare|claim|recheck|free|no-leg|keys-of|"
	    "queueing|ask-nodes|check-disk|wipe|clear-slots)?(\\(*)";
	unsigned kept = 0;

	for (unsigned step = 0; step < steps->count; step++)
		if (fnmatch(ROUTINE, steps->texts[step], FNM_EXTMATCH) != 0)
			memmove(steps->texts[kept++], steps->texts[step], sizeof(steps->texts[0]));
	steps->count = kept;
}

static void play(const char *line, FILE *out)
{
	static struct run plain;
	struct steps *steps = &plain.steps;
	char word[256], *rest = plain.output;
	int column;

	run(line, STEPS_MAX, &plain);
	column = fprintf(out, "%s => %d #%u", line, plain.status, steps->count);
	if (*line == '$')
		omit_routine(steps);
	for (unsigned step = 0, same; step < steps->count; step += same) {
		char *end = stpcpy(word, steps->texts[step]);

		for (same = 1; *line == '$' && step + same < steps->count &&
			       strcmp(word, steps->texts[step + same]) == 0;)
			same++;
		if (same > 1)
			(void)sprintf(end, "*%u", same);
		if (*line == '%' && steps->can_fail[step])
			describe_failure(line, step, end);
		print_word(out, &column, word);
	}
	if (steps->elapsed_ms != 0)
		fprintf(out, " %gs", (double)steps->elapsed_ms / 1000);
	fputc('\n', out);
	abbreviate(plain.output);
	while (rest != NULL && *rest != '\0')
		fprintf(out, "\t%s\n", strsep(&rest, "\n"));
}

/* NOLINTNEXTLINE(bugprone-reserved-identifier,cert-dcl*,readability-identifier-naming) */
int __wrap_main(int argc, char *argv[])
{
	static char expected[TEXT_BYTES], script[TEXT_BYTES], actual[TEXT_BYTES];
	FILE *file = fopen(argv[1], "re"), *out = fmemopen(actual, sizeof(actual), "w");
	size_t same = 0;

	assert(file != NULL && out != NULL);
	memcpy(script, expected, fread(expected, 1, sizeof(expected) - 1, file));
	(void)fclose(file);
	for (char *rest = script, *line; *rest != '\0';) {
		line = strsep(&rest, "\n");
		if (*line == '$' || *line == '%') {
			if (strstr(line, " =>") != NULL)
				*strstr(line, " =>") = '\0';
			play(line, out);
		} else if (*line == '#' || *line == '\0') {
			fprintf(out, "%s\n", line);
		}
	}
	(void)fclose(out);
	if (argc > 2 && strcmp(argv[2], "--renew") == 0) {
		file = fopen(argv[1], "we");
		return file == NULL || fputs(actual, file) < 0 || fclose(file) != 0;
	}
	if (strcmp(actual, expected) == 0)
		return 0;
	for (size_t i = 0; actual[i] == expected[i]; i++)
		same = actual[i] == '\n' && (actual[i + 1] == '$' || actual[i + 1] == '%') ? i + 1 : same;
	fprintf(stderr, "Expected:\n%.1000s\n\nActual:\n%.1000s\n", expected + same, actual + same);
	return 1;
}
