/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the code under test prints and logs. */
#ifndef TESTS_FUZZ_OUTPUT_H
#define TESTS_FUZZ_OUTPUT_H

#include "tests/fuzz/fuzz.h"

/* Calls of log_write(). */
extern unsigned output_log_lines;

/* Collect stdout and stderr. The text must consist of printable lines, and lasts until the next output_begin(). */
void output_begin(void);
const char *output_end(void);

bool output_is_printable(const char *line);

#endif
