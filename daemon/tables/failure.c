/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/failure.h"

#include <stdarg.h>
#include <stdio.h>

static char text[FAILURE_BYTES];

void failure_vset(const char *format, va_list arguments)
{
	(void)vsnprintf(text, sizeof(text), format, arguments);
}

int failure_set(int error, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	failure_vset(format, arguments);
	va_end(arguments);
	return error;
}

const char *failure_text(void)
{
	return text;
}
