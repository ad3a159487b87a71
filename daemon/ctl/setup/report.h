/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The result of check-setup. All texts are copied and made printable. */
#ifndef DAEMON_CTL_SETUP_REPORT_H
#define DAEMON_CTL_SETUP_REPORT_H

#include "daemon/ctl/monitor/watch.h"

struct report;

/* The code and the subject identify a finding from run to run. Codes never change. */
struct finding {
	const char *code;
	enum health severity;
	const char *subject, *text, *consequence, *help;
	bool is_passing; /* a state that ends without a change of the setup */
};

/* `accepted` is borrowed, and has words CODE or CODE:SUBJECT. Such findings are listed as unchecked. NULL: none. */
struct report *report_new(const char *accepted);
void report_free(struct report *report);

/* A text that lives as long as the report. */
const char *report_format(struct report *report, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* A repeated finding is ignored. */
void report_add(struct report *report, struct finding finding);
void report_unchecked(struct report *report, const char *code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Something essential was not checked, so the result is not OK. */
enum gap { GAP_NONE, GAP_NO_ANSWER, GAP_STOPPED };
void report_gap(struct report *report, enum gap gap, const char *code, const char *why);

enum health report_print(struct report *report, bool as_json);

#endif
