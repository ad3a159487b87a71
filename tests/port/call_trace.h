/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Records the calls that the product makes to the system, and lets each of them fail in turn.
 *
 * A scenario runs in a new process, whose root directory is empty. Files and sockets are real, but processes, signals, the
 * clock and the event loop are not. The scenario runs again for each call that can fail. A step gives one line with its calls
 * and its result, and one with the rest of the step after each failure that changes it. Leaks and crashes are part of the lines.
 */
#ifndef TESTS_PORT_CALL_TRACE_H
#define TESTS_PORT_CALL_TRACE_H

#include <setjmp.h>

#define FAKE_SELF  42 /* also the parent */
#define FAKE_CHILD 77
#define FAKE_NOW_S 1000

/* A step without and with a result. It may end with an exit. What it changes must not be a local variable. */
#define DO(...)                                                                                              \
	do {                                                                                                 \
		if (setjmp(*step_begin(#__VA_ARGS__)) == 0) {                                                \
			__VA_ARGS__;                                                                         \
		}                                                                                            \
		step_end();                                                                                  \
	} while (0)
#define TRY(...)                                                                                             \
	do {                                                                                                 \
		if (setjmp(*step_begin(#__VA_ARGS__)) == 0)                                                  \
			step_result(__VA_ARGS__);                                                            \
		step_end();                                                                                  \
	} while (0)

/* Outside the steps. It counts only in the run without a failure. */
#define CHECK(condition) trace_check((condition), #condition)

/* These apply to the next step: other errors to try; no failures; neither failures nor calls, but only notes and the result. */
void also_try(int error);
void no_failures(void);
void no_calls(void);

/* The next call of that name, up to the end of the next step, has this result. A negative one is -1 and that errno. */
void answer(const char *name, long result);

/* A function replaces the next call of that name, or all of them. It gets the arguments. */
typedef long call_fn(const long *arguments);
void once(const char *name, call_fn *replace_fn);
void always(const char *name, call_fn *replace_fn);

/* Adds to the line of the step. */
[[gnu::format(printf, 1, 2)]] void note(const char *format, ...);

/* For a scenario in which a library keeps memory. */
void ignore_heap(void);

/* Compares the lines with the paragraph of that name in the file of trace_start(). */
void trace_run(const char *name, void (*scenario_fn)(void));

/* Without a file, the lines are printed. Returns false if this process cannot have the namespaces that it needs. */
bool trace_start(const char *expected_file);

jmp_buf *step_begin(const char *text);
void step_result(long result);
void step_end(void);
void trace_check(bool holds, const char *text);

#endif
