/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/outcome.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/ctl/client/members.h"
#include "daemon/ctl/journal.h"
#include "daemon/ctl/query_json.h"
#include "daemon/port/control/json_add.h"

constexpr size_t LINE_BYTES = 4096;

static bool is_unchanged;
static struct json_object *members;

enum exit_status unchanged(const char *format, ...)
{
	char line[LINE_BYTES], shown[PRINTABLE_BYTES(LINE_BYTES)];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(line, sizeof(line), format, arguments);
	va_end(arguments);
	printf("unchanged: %s\n", printable(line, shown, sizeof(shown)));
	is_unchanged = true;
	return STATUS_GOOD;
}

enum exit_status outcome_of_answer(struct answer *answer, const char *subject, const char *state)
{
	const char *text = member_text(answer->object, "text");

	answer_complain(answer);
	if (answer->status == STATUS_GOOD && answer->result.code == RESULT_UNCHANGED)
		(void)unchanged("%s%s%s", subject, *subject == '\0' ? "" : " ", state);
	if (*text != '\0')
		puts(text);
	json_object_put(answer->object);
	return answer->status;
}

struct json_object *outcome_members(void)
{
	if (members == NULL)
		members = json_object_new_object();
	return members;
}

/* Sends stdout to a file in memory. Returns a descriptor for the real stdout, or -1. */
static int capture_begin(void)
{
	int original = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
	int memory = original < 0 ? -1 : memfd_create("stdout", MFD_CLOEXEC);

	if (memory < 0 || dup2(memory, STDOUT_FILENO) < 0) {
		(void)complain("cannot collect the output for --json: %s", strerror(errno));
		if (original >= 0)
			close(original);
		original = -1;
	}
	if (memory >= 0)
		close(memory);
	return original;
}

/* Restores stdout, and returns what was printed meanwhile. The caller frees it. */
static char *capture_end(int original)
{
	struct stat info = {};
	char *text;

	(void)fflush(stdout);
	(void)fstat(STDOUT_FILENO, &info);
	text = memory_new((size_t)info.st_size + 1);
	(void)!pread(STDOUT_FILENO, text, (size_t)info.st_size, 0);
	(void)dup2(original, STDOUT_FILENO);
	close(original);
	return text;
}

static enum exit_status run_for_json(const struct command *command, command_fn *run_fn,
				     const struct arguments *arguments)
{
	struct json_object *object = outcome_members();
	int original = capture_begin();
	enum exit_status status;
	char *text;

	if (original < 0)
		return STATUS_FAILED;
	status = journal_run(command, run_fn, arguments);
	text = capture_end(original);
	if (!command->is_query)
		flag_add(object, "changed", !is_unchanged && !journal_is_query(command, arguments));
	/* The exit status of some queries is a part of their answer. */
	if (status == STATUS_GOOD || (command->describe_fn != NULL && *text != '\0')) {
		(command->describe_fn != NULL ? command->describe_fn : describe_lines)(object, text, status);
		puts(json_object_to_json_string_ext(object, JSON_C_TO_STRING_NOSLASHESCAPE));
	} else {
		fputs(text, stderr);
	}
	free(text);
	return status;
}

enum exit_status outcome_run(const struct command *command, command_fn *run_fn,
			     const struct arguments *arguments)
{
	enum exit_status status = arguments->json && !command->prints_json
				      ? run_for_json(command, run_fn, arguments)
				      : journal_run(command, run_fn, arguments);

	json_object_put(members);
	members = NULL;
	is_unchanged = false;
	return status;
}
