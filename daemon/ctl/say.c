/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/say.h"

#include <stdarg.h>
#include <stdio.h>

#define LINE_BYTES 4096

static const char *command_name = "";
static char complaint[PRINTABLE_BYTES(LINE_BYTES)];

struct shown_path shown_path(const char *path)
{
	struct shown_path result;

	(void)printable(path, result.text, sizeof(result.text));
	return result;
}

const char *last_complaint(void)
{
	return complaint;
}

/* Messages quote paths, arguments and text from disks, which must not control the terminal. */
static void line_write(const char *format, va_list arguments)
{
	char line[LINE_BYTES];

	(void)vsnprintf(line, sizeof(line), format, arguments);
	(void)fflush(stdout); /* in the order in which it was written, also in a file */
	fprintf(stderr, "mirrorlogctl: %s\n", printable(line, complaint, sizeof(complaint)));
}

enum exit_status complain(const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	line_write(format, arguments);
	va_end(arguments);
	return STATUS_FAILED;
}

enum exit_status complain_usage(const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	line_write(format, arguments);
	va_end(arguments);
	return say_try_help();
}

void say_set_command(const char *name)
{
	command_name = name;
}

enum exit_status say_try_help(void)
{
	fprintf(stderr, "Try `mirrorlogctl %s%s--help'.\n", command_name, *command_name == '\0' ? "" : " ");
	return STATUS_USAGE;
}
