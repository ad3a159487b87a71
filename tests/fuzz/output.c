/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/fuzz/output.h"

#include <stdarg.h>

#include "common/memory.h"
#include "common/printable.h"
#include "daemon/port/system/log.h"

unsigned output_log_lines;
static FILE *real_stdout, *real_stderr;
static char *text;
static size_t text_size;

/* The line is formatted so that the sanitizer checks its arguments. */
void log_write(int priority, const char *format, ...)
{
	char line[512];
	va_list arguments;

	(void)priority;
	va_start(arguments, format);
	(void)vsnprintf(line, sizeof(line), format, arguments);
	va_end(arguments);
	output_log_lines++;
}

bool output_is_printable(const char *line)
{
	size_t size = strlen(line) + 1;
	char *shown = memory_new(size);
	bool is_same = strcmp(printable(line, shown, size), line) == 0;

	free(shown);
	return is_same;
}

void output_begin(void)
{
	free(text);
	real_stdout = stdout;
	real_stderr = stderr;
	stdout = stderr = open_memstream(&text, &text_size);
}

const char *output_end(void)
{
	char *lines;

	(void)fclose(stdout);
	stdout = real_stdout;
	stderr = real_stderr;
	lines = strdup(text);
	for (char *rest = lines; rest != NULL;)
		FUZZ_CHECK(output_is_printable(strsep(&rest, "\n")));
	free(lines);
	return text;
}
