/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/say.h"

#include <stdarg.h>
#include <stdio.h>

#include "common/printable.h"

#define LINE_BYTES 4096

/* Messages quote paths, arguments and text from disks, which must not control the terminal. */
static void line_write(const char *format, va_list arguments)
{
	char line[LINE_BYTES], shown[PRINTABLE_BYTES(LINE_BYTES)];

	(void)vsnprintf(line, sizeof(line), format, arguments);
	(void)fflush(stdout); /* in the order in which it was written, also in a file */
	fprintf(stderr, "mirrorlogctl: %s\n", printable(line, shown, sizeof(shown)));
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
	fputs("Try `mirrorlogctl --help'.\n", stderr);
	return STATUS_USAGE;
}

const char *size_text(unsigned long long bytes, char ret_text[SIZE_TEXT_BYTES])
{
	static const char *const units[] = {"bytes", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
	unsigned unit = 0, tenths;

	while (bytes >> (10 * unit) >= 1024)
		unit++;
	tenths = (unsigned)(((unsigned __int128)bytes * 10 >> (10 * unit)) % 10);
	if (tenths == 0)
		(void)snprintf(ret_text, SIZE_TEXT_BYTES, "%llu %s", bytes >> (10 * unit), units[unit]);
	else
		(void)snprintf(ret_text, SIZE_TEXT_BYTES, "%llu.%u %s", bytes >> (10 * unit), tenths,
			       units[unit]);
	return ret_text;
}
