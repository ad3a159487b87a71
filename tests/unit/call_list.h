/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A text in which fakes list their calls, so that a test can compare all of them at once. */
#pragma once

#include <stdio.h>

#include "tests/unit/runner.h"

static char calls[8192];

/* Returns 1. */
[[gnu::format(printf, 1, 2)]] static inline int note(const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(calls + strlen(calls), sizeof(calls) - strlen(calls), format, arguments);
	va_end(arguments);
	return 1;
}

/* Also empties the list. */
#define assert_calls(expected) (assert_string_equal(calls, expected), (void)(calls[0] = '\0'))

/* Begins the definition of a function that the linker's --wrap substitutes. */
#define WRAP(type, name, ...)                                                                                \
	type __real_##name(__VA_ARGS__);                                                                     \
	type __wrap_##name(__VA_ARGS__);                                                                     \
	type __wrap_##name(__VA_ARGS__)
