/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "tests/port/port_test.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <linux/loop.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "daemon/core/external/external.h"
#include "daemon/port/system/deferred.h"
#include "protocol/kernel/mirror_target.h"

/* --- events --- */

static void *copy(struct seen_event *seen, const void *bytes, size_t size)
{
	void *made = malloc(size + 1);

	assert_non_null(made);
	assert_true(seen->copy_count < PORT_TEST_COPIES_MAX);
	if (size > 0)
		memcpy(made, bytes, size);
	seen->copies[seen->copy_count++] = made;
	return made;
}

static const char *copy_text(struct seen_event *seen, const char *text)
{
	return copy(seen, text, strlen(text) + 1);
}

static void copy_standing(struct seen_event *seen, struct event *event)
{
	size_t count = event->standing.count;
	struct standing_mirror *mirrors = copy(seen, event->standing.mirrors, count * sizeof(*mirrors));

	for (size_t i = 0; i < count; i++)
		mirrors[i].name = copy_text(seen, mirrors[i].name);
	event->standing.mirrors = mirrors;
}

static void copy_found(struct seen_event *seen, struct event *event)
{
	size_t count = event->found.count;
	struct found_disk *disks = copy(seen, event->found.disks, count * sizeof(*disks));

	for (size_t i = 0; i < count; i++) {
		disks[i].path = copy_text(seen, disks[i].path);
		disks[i].wwid = copy_text(seen, disks[i].wwid);
		disks[i].label = copy(seen, disks[i].label, SUPERBLOCK_AREA_BYTES);
	}
	event->found.disks = disks;
}

/* What the event points to is gone after the call. */
static void copy_borrowed(struct seen_event *seen)
{
	struct event *event = &seen->event;

	switch (event->type) {
	case EVENT_STANDING: copy_standing(seen, event); break;
	case EVENT_FOUND: copy_found(seen, event); break;
	case EVENT_KERNEL:
		event->kernel.data = copy(seen, event->kernel.data, event->kernel.data_bytes);
		break;
	case EVENT_VIEW:
		event->view.members = copy(seen, event->view.members,
					   event->view.count * sizeof(*event->view.members));
		break;
	case EVENT_DELIVER:
		event->deliver.bytes = copy(seen, event->deliver.bytes, event->deliver.size);
		break;
	case EVENT_IO:
		event->io.bytes = copy(seen, event->io.bytes, event->io.size);
		if (event->io.merge != NULL)
			event->io.merge = copy(seen, event->io.merge, sizeof(*event->io.merge));
		break;
	case EVENT_HEALED: event->healed.text = copy_text(seen, event->healed.text); break;
	case EVENT_TABLES: event->tables.text = copy_text(seen, event->tables.text); break;
	case EVENT_HEALTH: event->health.name = copy_text(seen, event->health.name); break;
	case EVENT_NODE_LIST:
		event->node_list.nodes = copy(seen, event->node_list.nodes,
					      event->node_list.count * sizeof(node_id_t));
		break;
	case EVENT_TARGETS:
		event->targets.items = copy(seen, event->targets.items,
					    event->targets.count * sizeof(struct mirror_target));
		break;
	case EVENT_EXAMINED: event->examined = copy(seen, event->examined, sizeof(*event->examined)); break;
	case EVENT_DEBT_FOUND: event->debt = copy(seen, event->debt, sizeof(*event->debt)); break;
	case EVENT_START:
	case EVENT_INSPECTED:
	case EVENT_SURVEYED:
	case EVENT_TABLE_IO: fail_msg("event %d needs a sink of its own", event->type); break;
	case EVENT_NODE_DEAD:
	case EVENT_DISTRUST:
	case EVENT_FENCE_HELD:
	case EVENT_STOPPING:
	case EVENT_EXIT:
	case EVENT_IDLE_CHECKED:
	case EVENT_DEBT:
	case EVENT_STORED:
	case EVENT_COMMAND:
	case EVENT_COMMAND_ENDED:
	case EVENT_TIMER: break;
	}
}

static void post(void *context, const struct event *event)
{
	struct port_test *test = context;
	struct seen_event *seen = &test->events[test->event_count];

	assert_true(test->event_count < PORT_TEST_EVENTS_MAX);
	test->event_count++;
	seen->event = *event;
	copy_borrowed(seen);
	if (test->event_count == test->wanted)
		qb_loop_stop(test->config.loop);
}

void port_test_called(void *context)
{
	struct port_test *test = context;

	if (++test->calls == test->calls_wanted)
		qb_loop_stop(test->config.loop);
}

int port_test_setup(void **state)
{
	struct port_test *test = calloc(1, sizeof(*test));

	assert_non_null(test);
	test->events = calloc(PORT_TEST_EVENTS_MAX, sizeof(*test->events));
	assert_non_null(test->events);
	strcpy(test->dir, "/tmp/mirrorlogd-test-XXXXXX");
	assert_non_null(mkdtemp(test->dir));
	test->config.loop = qb_loop_create();
	assert_non_null(test->config.loop);
	test->config.sink = (struct event_sink){.post = post, .context = test};
	test->config.run_dir = test->dir;
	*state = test;
	return 0;
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *where)
{
	(void)status;
	(void)type;
	(void)where;
	return remove(path);
}

int port_test_teardown(void **state)
{
	struct port_test *test = *state;

	for (size_t i = 0; i < test->event_count; i++) {
		for (unsigned k = 0; k < test->events[i].copy_count; k++)
			free(test->events[i].copies[k]);
	}
	qb_loop_destroy(test->config.loop);
	nftw(test->dir, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
	free(test->events);
	free(test);
	return 0;
}

int port_test_reap(void **)
{
	const uint64_t deadline_ns = port_test_now_ns() + PORT_TEST_TIMEOUT_NS;

	while (waitpid(-1, NULL, WNOHANG) >= 0 && port_test_now_ns() < deadline_ns)
		(void)usleep(1000);
	return 0;
}

static void timed_out(void *context)
{
	struct port_test *test = context;

	test->timed_out = true;
	qb_loop_stop(test->config.loop);
}

static void do_nothing(void *context)
{
	(void)context;
}

static void run_bounded(struct port_test *test, uint64_t timeout_ns)
{
	struct deferred wake = {0};
	qb_loop_timer_handle timer;

	test->timed_out = false;
	assert_int_equal(qb_loop_timer_add(test->config.loop, QB_LOOP_LOW, timeout_ns, test, timed_out,
					   &timer),
			 0);
	/* A restarted loop overlooks what is left in its run queue until something wakes it. */
	deferred_schedule(&wake, test->config.loop, QB_LOOP_HIGH, do_nothing, NULL);
	qb_loop_run(test->config.loop);
	deferred_cancel(&wake);
	if (!test->timed_out)
		qb_loop_timer_del(test->config.loop, timer);
}

void port_test_run(struct port_test *test, size_t event_count)
{
	test->wanted = event_count;
	if (test->event_count < event_count)
		run_bounded(test, PORT_TEST_TIMEOUT_NS);
	test->wanted = 0;
	assert_true(test->event_count >= event_count);
}

void port_test_run_calls(struct port_test *test, unsigned calls)
{
	test->calls_wanted = calls;
	if (test->calls < calls)
		run_bounded(test, PORT_TEST_TIMEOUT_NS);
	test->calls_wanted = 0;
	assert_true(test->calls >= calls);
}

void port_test_run_for(struct port_test *test, unsigned milliseconds)
{
	run_bounded(test, milliseconds * UINT64_C(1000000));
}

const char *port_test_path(const struct port_test *test, const char *name)
{
	static char paths[8][256];
	static unsigned next;
	char *path = paths[next++ % 8];

	snprintf(path, sizeof(paths[0]), "%s/%s", test->dir, name);
	return path;
}

void port_test_write(const struct port_test *test, const char *name, const void *bytes, size_t size)
{
	int fd = open(port_test_path(test, name), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	assert_true(fd >= 0);
	assert_int_equal(write(fd, bytes, size), size);
	close(fd);
}

void port_test_read(const struct port_test *test, const char *name, void *ret_bytes, size_t size)
{
	int fd = open(port_test_path(test, name), O_RDONLY | O_CLOEXEC);

	assert_true(fd >= 0);
	assert_int_equal(read(fd, ret_bytes, size), size);
	close(fd);
}

unsigned port_test_thread_count(void)
{
	struct stat tasks;

	assert_int_equal(stat("/proc/self/task", &tasks), 0);
	return (unsigned)tasks.st_nlink - 2;
}

uint64_t port_test_now_ns(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * UINT64_C(1000000000) + (uint64_t)now.tv_nsec;
}

unsigned port_test_open_count(const char *target)
{
	DIR *dir = opendir("/proc/self/fd");
	struct dirent *entry;
	char link[512];
	unsigned count = 0;

	assert_non_null(dir);
	while ((entry = readdir(dir))) {
		ssize_t size = readlinkat(dirfd(dir), entry->d_name, link, sizeof(link) - 1);

		if (size >= (ssize_t)strlen(target) && !strncmp(link, target, strlen(target)))
			count++;
	}
	closedir(dir);
	return count;
}

/* --- loop devices --- */

static int loop_try(int control, int backing, struct loop_device *ret_device)
{
	struct loop_config config = {.fd = (uint32_t)backing, .info = {.lo_flags = LO_FLAGS_AUTOCLEAR}};
	int number = ioctl(control, LOOP_CTL_GET_FREE);

	if (number < 0)
		return -errno;
	snprintf(ret_device->path, sizeof(ret_device->path), "/dev/loop%d", number);
	ret_device->fd = open(ret_device->path, O_RDWR | O_CLOEXEC);
	if (ret_device->fd < 0)
		return -errno;
	if (ioctl(ret_device->fd, LOOP_CONFIGURE, &config)) {
		int error = -errno;

		close(ret_device->fd);
		return error;
	}
	return 0;
}

int loop_device_make(const struct port_test *test, const char *name, uint64_t size_bytes,
		     struct loop_device *ret_device)
{
	int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
	int backing = open(port_test_path(test, name), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	int error = control < 0 || backing < 0 || ftruncate(backing, (off_t)size_bytes) ? -errno : -EBUSY;
	struct stat status;

	for (int i = 0; i < 1000 && error == -EBUSY; i++) /* others look for a free one at the same time */
		error = loop_try(control, backing, ret_device);
	if (!error && fstat(ret_device->fd, &status))
		error = -errno;
	if (!error) {
		ret_device->major = major(status.st_rdev);
		ret_device->minor = minor(status.st_rdev);
	}
	if (control >= 0)
		close(control);
	if (backing >= 0)
		close(backing);
	return error;
}

void loop_device_free(struct loop_device *device)
{
	close(device->fd);
}

bool loop_device_possible(void)
{
	struct port_test *test;
	struct loop_device device;
	void *state;
	bool possible;

	port_test_setup(&state);
	test = state;
	possible = !loop_device_make(test, "possible", 4096, &device);
	if (possible)
		loop_device_free(&device);
	port_test_teardown(&state);
	return possible;
}
