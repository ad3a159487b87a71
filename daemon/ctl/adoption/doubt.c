/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/adoption/doubt.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "daemon/ctl/say.h"

void doubt(struct doubts *doubts, const char *format, ...)
{
	va_list values;
	char *text;

	va_start(values, format);
	if (vasprintf(&text, format, values) < 0)
		abort();
	va_end(values);
	(void)complain("%s%s", doubts->are_overridden ? "warning: overridden by --force: " : "", text);
	free(text);
	doubts->refuse = !doubts->are_overridden;
}
