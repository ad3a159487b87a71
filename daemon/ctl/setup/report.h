/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The result of check-setup, of which there is one at a time. All texts are copied and made printable. */
#ifndef DAEMON_CTL_SETUP_REPORT_H
#define DAEMON_CTL_SETUP_REPORT_H

#include "daemon/ctl/monitor/watch.h"

/* `accepted` is borrowed, and has words CODE or CODE:SUBJECT. Such findings are listed as unchecked. */
void report_begin(const char *accepted);
void report_end(void);

/* A text that lives as long as the report. */
const char *report_format(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* A finding. The code and the subject identify it from run to run, and a repeated one is ignored. Codes never change. */
void report_add(const char *code, enum health severity, const char *subject, const char *text,
		const char *consequence, const char *help);

/* The finding just given is a state that can end without a change of the setup. */
void report_mark_passing(void);

void report_unchecked(const char *code, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Something essential was not checked, so the result is not OK. */
enum gap { GAP_NONE, GAP_NO_ANSWER, GAP_STOPPED };
void report_gap(enum gap gap, const char *code, const char *why);

enum health report_print(bool as_json);

#endif
