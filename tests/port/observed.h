/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Observes the calls of the product, which observed_dep wraps. A program fails if a thread holds two mutexes or unlocks one that it
 * does not hold, or if it exits with a mutex, condition, semaphore, joinable thread, poll or mapping. Any thread.
 */
#ifndef TESTS_PORT_OBSERVED_H
#define TESTS_PORT_OBSERVED_H

#include <pthread.h>
#include <stdatomic.h>

#include "tests/unit/unit.h"

/* Begins the definition of a wrapper. */
#define WRAP(type, name, ...)                                                                                \
	typeof(name) __real_##name, __wrap_##name;                                                           \
	type __wrap_##name(__VA_ARGS__)

/* For the mutexes of a test, which are not observed. */
typeof(pthread_mutex_lock) __real_pthread_mutex_lock, __real_pthread_mutex_unlock;

/* Adds an entry to the journal. Each line of the log is one too, and begins with its priority, as in "warning: ". */
[[gnu::format(printf, 1, 2)]] void note(const char *format, ...);

/* Returns the entries since the last call, separated by "; ". */
const char *journal_take(void);
#define assert_journal(expected) assert_string_equal(journal_take(), expected)

/* Remove the first entry that matches the glob, or all. */
bool take_line(const char *pattern);
unsigned take_lines(const char *pattern);

/* Lets one call of this function fail, after `spared` others. NULL: none. A wrapper asks call_fails(), which sets errno. */
void fail_call(const char *name, int spared, int error);
bool call_fails(const char *name);

/* The same for the calls by which the loop's thread asks for an eventfd, a poll or a thread. */
void fail_resource(int spared);

extern atomic_uint threads_started;

/* Of the calling thread. */
const pthread_mutex_t *held_mutex(void);
bool holds_mutex(void);

/* Around a single test, which must release everything, and take all entries but those for debugging. */
void observed_begin(void);
void observed_end(void);

/*
 * Replaces /sys/dev/block in a mount namespace. `files` is a list with commas: "1/ro=0" is a file of the device 8:1, and "2>1" means
 * that 8:2 lies on 8:1.
 */
void sysfs_replace(const char *files);

#endif
