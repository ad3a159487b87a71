/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes the text and the help of a diagnosis. */
#ifndef DAEMON_STATUS_EXTERNAL_SENTENCES_H
#define DAEMON_STATUS_EXTERNAL_SENTENCES_H

#include <stdarg.h>
#include <stdio.h>

#include "common/shell_word.h"
#include "daemon/status/external_diagnosis.h"

__attribute__((format(printf, 2, 3))) static inline void set_text(struct diagnosis *diagnosis,
								  const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(diagnosis->text, sizeof(diagnosis->text), format, arguments);
	va_end(arguments);
}

__attribute__((format(printf, 2, 3))) static inline void set_help(struct diagnosis *diagnosis,
								  const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(diagnosis->help, sizeof(diagnosis->help), format, arguments);
	va_end(arguments);
}

/* The name of a device as the status shows it, for use in a command. */
static inline struct shell_word device_word(const char *name)
{
	char shown[DIAGNOSIS_NAME_BYTES];

	return shell_word(printable(name, shown, sizeof(shown)), "NAME");
}

#endif
