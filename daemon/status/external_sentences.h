/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes the text and the help of a diagnosis. */
#ifndef DAEMON_STATUS_EXTERNAL_SENTENCES_H
#define DAEMON_STATUS_EXTERNAL_SENTENCES_H

#include <stdarg.h>
#include <stdio.h>

#include "common/shell_word.h"
#include "daemon/status/external_diagnosis.h"

/* A resume that replaces the table must not flush, because the old table may hold writes back. */
#define RELOAD_COMMANDS "dmsetup load %s --table TABLE && dmsetup resume --noflush --nolockfs %s"

/* LVM cannot reload the table of a pvmove. An abort returns the unfinished part to its source. */
#define ABORT_HELP "pvmove --abort"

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
