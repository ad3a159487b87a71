/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes the sentences of a diagnosis. */
#ifndef DAEMON_STATUS_EXTERNAL_SENTENCES_H
#define DAEMON_STATUS_EXTERNAL_SENTENCES_H

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "daemon/status/external_diagnosis.h"

__attribute__((format(printf, 3, 4))) static inline void append(char *text, size_t size, const char *format,
								...)
{
	const size_t length = strlen(text);
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(text + length, size - length, format, arguments);
	va_end(arguments);
}

#define add_text(diagnosis, ...) append((diagnosis)->text, sizeof((diagnosis)->text), __VA_ARGS__)

#endif
