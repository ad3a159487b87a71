/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/port/observed.h"

#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/port/disk/crew.h"
#include "daemon/port/system/block_device.h"
#include "daemon/port/system/log.h"
#include "tests/port/port_test.h"

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards the journal and the failure */
static char journal[16384];
static const char *failing_call;
static int spared_calls, failure;
static atomic_int unreleased;
static thread_local int locks_held;

void note(const char *format, ...)
{
	char entry[512];
	va_list arguments;
	size_t length;

	va_start(arguments, format);
	(void)vsnprintf(entry, sizeof(entry), format, arguments);
	va_end(arguments);
	pthread_mutex_lock(&lock);
	length = strlen(journal);
	(void)snprintf(journal + length, sizeof(journal) - length, "%s%s", length > 0 ? "; " : "", entry);
	pthread_mutex_unlock(&lock);
}

const char *journal_take(void)
{
	static char taken[sizeof(journal)];

	pthread_mutex_lock(&lock);
	memcpy(taken, journal, sizeof(taken));
	journal[0] = '\0';
	pthread_mutex_unlock(&lock);
	return taken;
}

WRAP(void, log_write, int priority, const char *format, ...)
{
	static const char *const names[] = {[LOG_ERR] = "error", "warning", "notice", "info", "debug"};
	char line[500];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(line, sizeof(line), format, arguments);
	va_end(arguments);
	note("%s: %s", names[priority], line);
}

void fail_call(const char *name, int spared, int error)
{
	pthread_mutex_lock(&lock);
	failing_call = name;
	spared_calls = spared;
	failure = error;
	pthread_mutex_unlock(&lock);
}

bool call_fails(const char *name)
{
	bool fails;

	pthread_mutex_lock(&lock);
	fails = failing_call != NULL && strcmp(name, failing_call) == 0 && spared_calls-- == 0;
	errno = fails ? failure : errno;
	pthread_mutex_unlock(&lock);
	return fails;
}

/* The call returns `failed` if the test lets it fail. Otherwise `afterwards` is evaluated, which may use its `result`. */
#define OBSERVE(name, arguments, failed, afterwards, ...)                                                    \
	WRAP(typeof(failed), name, __VA_ARGS__)                                                              \
	{                                                                                                    \
		typeof(failed) result;                                                                       \
		if (call_fails(#name))                                                                       \
			return failed;                                                                       \
		result = __real_##name arguments;                                                            \
		(void)(afterwards);                                                                          \
		return result;                                                                               \
	}

static bool is_joinable(const pthread_attr_t *attributes)
{
	int state = PTHREAD_CREATE_JOINABLE;

	if (attributes != NULL)
		pthread_attr_getdetachstate(attributes, &state);
	return state == PTHREAD_CREATE_JOINABLE;
}

/* clang-format off */
OBSERVE(eventfd, (count, flags), -1, 0, unsigned count, int flags)
OBSERVE(flock, (fd, operation), -1, 0, int fd, int operation)
OBSERVE(getrandom, (bytes, size, flags), (ssize_t)-1, 0, void *bytes, size_t size, unsigned flags)
OBSERVE(block_device_buffer, (size), (void *)NULL, 0, size_t size)
OBSERVE(block_device_open, (major, minor, flags, dir, fd), -errno, 0, uint32_t major, uint32_t minor, int flags,
	const char *dir, int *fd)
OBSERVE(crew_start, (hub, name, threads, crew), -errno, 0, struct worker_hub *hub, const char *name,
	unsigned threads, struct crew **crew)
OBSERVE(qb_loop_poll_add, (loop, priority, fd, events, data, fn), -errno, unreleased += result == 0,
	qb_loop_t *loop, enum qb_loop_priority priority, int fd, int events, void *data,
	qb_loop_poll_dispatch_fn fn)
OBSERVE(qb_loop_poll_del, (loop, fd), -errno, unreleased--, qb_loop_t *loop, int fd)
OBSERVE(pthread_create, (thread, how, fn, data), errno + 0, unreleased += result == 0 && is_joinable(how),
	pthread_t *thread, const pthread_attr_t *how, void *(*fn)(void *), void *data)
OBSERVE(pthread_detach, (thread), -1, unreleased--, pthread_t thread)
OBSERVE(pthread_join, (thread, value), -1, unreleased--, pthread_t thread, void **value)
OBSERVE(pthread_mutex_init, (mutex, how), -1, unreleased++, pthread_mutex_t *mutex,
	const pthread_mutexattr_t *how)
OBSERVE(pthread_mutex_destroy, (mutex), -1, unreleased--, pthread_mutex_t *mutex)
OBSERVE(pthread_cond_init, (cond, how), -1, unreleased++, pthread_cond_t *cond, const pthread_condattr_t *how)
OBSERVE(pthread_cond_destroy, (cond), -1, unreleased--, pthread_cond_t *cond)
OBSERVE(sem_init, (semaphore, shared, value), -1, unreleased++, sem_t *semaphore, int shared, unsigned value)
OBSERVE(sem_destroy, (semaphore), -1, unreleased--, sem_t *semaphore)
OBSERVE(mmap64, (at, size, access, flags, fd, offset), MAP_FAILED, unreleased += result != MAP_FAILED && fd < 0,
	void *at, size_t size, int access, int flags, int fd, off64_t offset)
OBSERVE(munmap, (at, size), -1, unreleased--, void *at, size_t size)
/* clang-format on */

WRAP(int, pthread_mutex_lock, pthread_mutex_t *mutex)
{
	locks_held++;
	return __real_pthread_mutex_lock(mutex);
}

WRAP(int, pthread_mutex_unlock, pthread_mutex_t *mutex)
{
	if (--locks_held < 0)
		abort();
	return __real_pthread_mutex_unlock(mutex);
}

/* The last thread of a crew frees it, and may be about to. */
static void check_exit(int status, void *)
{
	for (unsigned polls = 0; status == 0 && unreleased != 0; polls++) {
		if (polls == 500) {
			(void)fprintf(stderr, "%d objects were not released\n", unreleased);
			abort();
		}
		(void)usleep(10000);
	}
}

[[gnu::constructor]] static void register_check(void)
{
	(void)on_exit(check_exit, nullptr);
}

/* Creates the directories too. */
static void put(const char *minor, const char *file_name, const char *prefix, const char *value)
{
	char path[PATH_MAX];
	FILE *file;

	(void)snprintf(path, sizeof(path), "/sys/dev/block/8:%s/%s", minor, file_name);
	for (char *slash = strchr(path, ':'); (slash = strchr(slash + 1, '/')) != NULL; *slash = '/') {
		*slash = '\0';
		(void)mkdir(path, 0700);
	}
	file = fopen(path, "we");
	assert_non_null(file);
	assert_true(fprintf(file, "%s%s\n", prefix, value) > 0 && fclose(file) == 0);
}

void sysfs_replace(const char *files)
{
	char device[8], word[128], text[128], link[160];
	int length;

	if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
		exit(EXIT_SKIPPED);
	assert_int_equal(mount("none", "/sys/dev/block", "tmpfs", 0, NULL), 0);
	for (; *files != '\0'; files += length + (files[length] == ',')) {
		if (sscanf(files, "%7[0-9]>%7[0-9]%n", device, word, &length) == 2) {
			(void)snprintf(link, sizeof(link), "slaves/%s/dev", word);
			put(device, link, "8:", word);
			(void)snprintf(link, sizeof(link), "holders/%s/dev", device);
			put(word, link, "8:", device);
		} else {
			assert_int_equal(sscanf(files, "%7[0-9]/%127[^=]=%127[^,]%n", device, word, text,
						&length),
					 3);
			put(device, word, "", text);
		}
		put(device, "dev", "8:", device);
	}
}
