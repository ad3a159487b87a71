/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/port/observed.h"

#include <assert.h>
#include <errno.h>
#include <fnmatch.h>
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

#define DESCRIPTORS_MAX 4096

atomic_uint threads_started;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards the journal and the failure */
static char journal[1 << 20];				 /* each entry ends with a null */
static size_t journal_bytes;
static const char *failing_call;
static int spared_calls, failure;
static atomic_int unreleased;
static bool is_polled[DESCRIPTORS_MAX];
static unsigned idle_removals; /* of descriptors that the loop did not poll */
static thread_local const pthread_mutex_t *held;

/* --- the journal --- */

void note(const char *format, ...)
{
	va_list arguments;

	__real_pthread_mutex_lock(&lock);
	va_start(arguments, format);
	journal_bytes += vsnprintf(journal + journal_bytes, sizeof(journal) - journal_bytes, format,
				   arguments) +
			 1;
	va_end(arguments);
	assert(journal_bytes < sizeof(journal));
	__real_pthread_mutex_unlock(&lock);
}

const char *journal_take(void)
{
	static char taken[2 * sizeof(journal)];
	char *end = taken;

	__real_pthread_mutex_lock(&lock);
	*end = '\0';
	for (char *entry = journal; entry < journal + journal_bytes; entry += strlen(entry) + 1)
		end = stpcpy(stpcpy(end, end > taken ? "; " : ""), entry);
	journal_bytes = 0;
	__real_pthread_mutex_unlock(&lock);
	return taken;
}

bool take_line(const char *pattern)
{
	size_t size = 0;

	__real_pthread_mutex_lock(&lock);
	for (char *entry = journal; entry < journal + journal_bytes; entry += strlen(entry) + 1)
		if (fnmatch(pattern, entry, 0) == 0) {
			size = strlen(entry) + 1;
			journal_bytes -= size;
			memmove(entry, entry + size, journal_bytes - (size_t)(entry - journal));
			break;
		}
	__real_pthread_mutex_unlock(&lock);
	return size > 0;
}

unsigned take_lines(const char *pattern)
{
	unsigned count = 0;

	while (take_line(pattern))
		count++;
	return count;
}

WRAP(void, log_write, int priority, const char *format, ...)
{
	static const char *const names[] = {[LOG_ERR] = "error", "warning", "notice", "info", "debug"};
	char line[512];
	va_list arguments;

	va_start(arguments, format);
	(void)vsnprintf(line, sizeof(line), format, arguments);
	va_end(arguments);
	note("%s: %s", names[priority], line);
}

/* --- failures --- */

static const char RESOURCE[] = "any resource";

/* The error of a call that finds no resource; 0 if it needs none, or is not the loop's. */
static int shortage_of(const char *name)
{
	if (gettid() != getpid())
		return 0;
	return strcmp(name, "eventfd") == 0	       ? EMFILE
	       : strcmp(name, "qb_loop_poll_add") == 0 ? ENOMEM
	       : strcmp(name, "pthread_create") == 0   ? EAGAIN
						       : 0;
}

void fail_resource(int spared)
{
	fail_call(RESOURCE, spared, 0);
}

void fail_call(const char *name, int spared, int error)
{
	__real_pthread_mutex_lock(&lock);
	failing_call = name;
	spared_calls = spared;
	failure = error;
	__real_pthread_mutex_unlock(&lock);
}

bool call_fails(const char *name)
{
	bool fails;

	__real_pthread_mutex_lock(&lock);
	fails = failing_call == RESOURCE ? shortage_of(name) != 0
					 : failing_call != NULL && strcmp(name, failing_call) == 0;
	fails = fails && spared_calls-- == 0;
	if (fails)
		errno = failing_call == RESOURCE ? shortage_of(name) : failure;
	__real_pthread_mutex_unlock(&lock);
	return fails;
}

/* --- resources --- */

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

static bool count_thread(const pthread_attr_t *attributes)
{
	int state = PTHREAD_CREATE_JOINABLE;

	if (attributes != NULL)
		pthread_attr_getdetachstate(attributes, &state);
	unreleased += state == PTHREAD_CREATE_JOINABLE;
	threads_started++;
	return true;
}

static bool count_poll(int fd, bool is_added)
{
	assert(fd >= 0 && fd < DESCRIPTORS_MAX && (is_added ? !is_polled[fd] : fd > STDERR_FILENO));
	idle_removals += !is_added && !is_polled[fd];
	is_polled[fd] = is_added;
	return true;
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
OBSERVE(qb_loop_poll_add, (loop, priority, fd, events, data, fn), -errno, result == 0 && count_poll(fd, true),
	qb_loop_t *loop, enum qb_loop_priority priority, int fd, int events, void *data,
	qb_loop_poll_dispatch_fn fn)
OBSERVE(qb_loop_poll_del, (loop, fd), -errno, count_poll(fd, false), qb_loop_t *loop, int fd)
OBSERVE(pthread_create, (thread, how, fn, data), errno + 0, result == 0 && count_thread(how),
	pthread_t *thread, const pthread_attr_t *how, void *(*fn)(void *), void *data)
OBSERVE(pthread_detach, (thread), -1, unreleased--, pthread_t thread)
OBSERVE(pthread_join, (thread, value), -1, unreleased--, pthread_t thread, void **value)
OBSERVE(pthread_mutex_init, (mutex, how), -1, unreleased++, pthread_mutex_t *mutex,
	const pthread_mutexattr_t *how)
OBSERVE(pthread_mutex_destroy, (mutex), -1, unreleased--, pthread_mutex_t *mutex)
OBSERVE(pthread_cond_init, (cond, how), -1, unreleased++, pthread_cond_t *cond, const pthread_condattr_t *how)
OBSERVE(pthread_cond_destroy, (cond), -1, unreleased--, pthread_cond_t *cond)
OBSERVE(pthread_condattr_init, (how), -1, unreleased++, pthread_condattr_t *how)
OBSERVE(pthread_condattr_destroy, (how), -1, unreleased--, pthread_condattr_t *how)
OBSERVE(sem_init, (semaphore, shared, value), -1, unreleased++, sem_t *semaphore, int shared, unsigned value)
OBSERVE(sem_destroy, (semaphore), -1, unreleased--, sem_t *semaphore)
OBSERVE(mmap64, (at, size, access, flags, fd, offset), MAP_FAILED, unreleased += result != MAP_FAILED,
	void *at, size_t size, int access, int flags, int fd, off64_t offset)
OBSERVE(munmap, (at, size), -1, unreleased--, void *at, size_t size)
/* clang-format on */

WRAP(int, pthread_mutex_lock, pthread_mutex_t *mutex)
{
	assert(held == NULL);
	held = mutex;
	unreleased++;
	return __real_pthread_mutex_lock(mutex);
}

WRAP(int, pthread_mutex_unlock, pthread_mutex_t *mutex)
{
	assert(held == mutex);
	held = NULL;
	unreleased--;
	return __real_pthread_mutex_unlock(mutex);
}

const pthread_mutex_t *held_mutex(void)
{
	return held;
}

bool holds_mutex(void)
{
	return held != NULL;
}

static bool is_all_released(void)
{
	return unreleased == 0 && memchr(is_polled, true, sizeof(is_polled)) == NULL;
}

void observed_begin(void)
{
	(void)journal_take();
	fail_call(NULL, 0, 0);
	threads_started = 0;
	unreleased = 0;
	memset(is_polled, 0, sizeof(is_polled));
}

void observed_end(void)
{
	(void)take_lines("debug: *");
	assert_journal("");
	assert_true(is_all_released());
	idle_removals = 0;
}

/* The last thread of a crew frees it, and may be about to. */
static void check_exit(int status, void *)
{
	for (unsigned polls = 0; status == 0 && (!is_all_released() || idle_removals > 0); polls++) {
		if (polls == 500) {
			(void)fprintf(stderr, "an object was not released, or released twice\n");
			abort();
		}
		(void)usleep(10000);
	}
}

[[gnu::constructor]] static void register_check(void)
{
	(void)on_exit(check_exit, nullptr);
}

/* --- sysfs --- */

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
