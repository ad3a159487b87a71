/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Observes the calls of the product, which meson.build wraps. A program fails if a thread unlocks more than it has locked, or if it
 * exits with a mutex, condition, semaphore, joinable thread or anonymous mapping that it has not released. Any thread.
 */
#ifndef TESTS_PORT_OBSERVED_H
#define TESTS_PORT_OBSERVED_H

#include "tests/unit/unit.h"

/* Begins the definition of a wrapper. */
#define WRAP(type, name, ...)                                                                                \
	typeof(name) __real_##name, __wrap_##name;                                                           \
	type __wrap_##name(__VA_ARGS__)

/* Adds an entry to the journal. Each line of the log is one too, and begins with its priority, as in "warning: ". */
[[gnu::format(printf, 1, 2)]] void note(const char *format, ...);

/* Returns the entries since the last call, separated by "; ". */
const char *journal_take(void);
#define assert_journal(expected) assert_string_equal(journal_take(), expected)

/* Lets one call of this function fail, after `spared` others. NULL: none. A wrapper asks call_fails(), which sets errno. */
void fail_call(const char *name, int spared, int error);
bool call_fails(const char *name);

/*
 * Replaces /sys/dev/block in a mount namespace. `files` is a list with commas: "1/ro=0" is a file of the device 8:1, and "2>1" means
 * that 8:2 lies on 8:1.
 */
void sysfs_replace(const char *files);

#endif
