/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/diagnosis/explain.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void status_explain(struct status_trouble *trouble, enum status_reason reason, const char *format, ...)
{
	va_list arguments;

	trouble->reason = reason;
	va_start(arguments, format);
	(void)vsnprintf(trouble->text, sizeof(trouble->text), format, arguments);
	va_end(arguments);
}

void status_help(struct status_trouble *trouble, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(trouble->help, sizeof(trouble->help), format, arguments);
	va_end(arguments);
}

void explain_append(char text[STATUS_TEXT_BYTES], const char *format, ...)
{
	size_t used = strlen(text);
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(text + used, STATUS_TEXT_BYTES - used, format, arguments);
	va_end(arguments);
}

bool explain(const struct mirror *mirror, struct status_mirror *status, struct condition condition)
{
	condition_describe(mirror_context(mirror), condition, &status->trouble);
	status->state = condition_state(condition.code);
	return true;
}
