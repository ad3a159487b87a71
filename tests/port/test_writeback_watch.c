/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When the watches of daemon/writeback call the modules that change the settings. Those, the crew, libudev and the clock are fakes. */
#include "tests/port/observed.h"
#include "tests/port/port_test.h"

#include <errno.h>
#include <libudev.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/port/disk/throttling.h"
#include "daemon/port/disk/writeback_limits.h"
#include "daemon/port/system/clock.h"
#include "daemon/writeback/writeback_watch.h"
#include "tests/unit/runner.h"

#define INTERNAL "/dm/uuid=LVM-0100000000000000000000000000000001000000000000000000000000000000"
#define MIRROR	 "/dm/uuid=mirrorlogd-01000000-0000-0000-0000-000000000000"
#define ADAPTS	 "reads 1000; adapt 1000"

static struct port_test *test;
static struct writeback_watch *watch;
static struct writeback_limits *limits;
static struct throttling *throttling;
static struct job *jobs[4];
static unsigned job_count;
static uint64_t now_ms;
static int uevents; /* counts up to the minor number of the next one */
static bool disk_is_busy;

/* clang-format off */
WRAP(int, clock_gettime, clockid_t, struct timespec *now)
{
	*now = (struct timespec){(time_t)(now_ms / 1000), (long)(now_ms % 1000 * NS_PER_MS)};
	return 0;
}
WRAP(void, crew_submit, struct crew *, struct job *job) { jobs[job_count++] = job; }
void writeback_limits_examine_all(struct writeback_limits *own) { limits = own; note("all"); }
void writeback_limits_examine(struct writeback_limits *, dev_t device) { note("examine %u", minor(device)); }
void writeback_limits_follow_reads(struct writeback_limits *, uint64_t ms) { note("reads %u", (unsigned)ms); }
void writeback_limits_adapt(struct writeback_limits *, uint64_t ms) { note("adapt %u", (unsigned)ms); }
void writeback_limits_fini(struct writeback_limits *) { note("limits end"); }
void throttling_note_disk(struct throttling *, dev_t disk) { note("disk %u", minor(disk)); }
void throttling_note_device(struct throttling *, dev_t device) { note("device %u", minor(device)); }
bool throttling_apply(struct throttling *own) { throttling = own; note("apply"); return !disk_is_busy; }
void throttling_fini(struct throttling *) { note("throttling ends"); }

struct udev *udev_new(void) { return malloc(1); }
struct udev *udev_unref(struct udev *udev) { free(udev); return NULL; }
struct udev_monitor *udev_monitor_new_from_netlink(struct udev *, const char *)
{
	return call_fails("monitor") ? NULL : malloc(1);
}
struct udev_monitor *udev_monitor_unref(struct udev_monitor *monitor) { free(monitor); return NULL; }
int udev_monitor_filter_add_match_subsystem_devtype(struct udev_monitor *, const char *, const char *)
{
	return -call_fails("filter");
}
int udev_monitor_enable_receiving(struct udev_monitor *) { return -call_fails("enable"); }
int udev_monitor_get_fd(struct udev_monitor *monitor) { return monitor != NULL ? uevents : -EINVAL; }
dev_t udev_device_get_devnum(struct udev_device *device) { return makedev(8, (unsigned)*(eventfd_t *)device); }
struct udev_device *udev_device_unref(struct udev_device *device) { free(device); return NULL; }
/* clang-format on */

struct udev_device *udev_monitor_receive_device(struct udev_monitor *)
{
	eventfd_t minor;

	assert_int_equal(eventfd_read(uevents, &minor), 0);
	port_test_called(test);
	return call_fails("receive") ? NULL : memcpy(port_alloc(sizeof(minor)), &minor, sizeof(minor));
}

static void uevent(unsigned minor)
{
	assert_int_equal(eventfd_write(uevents, minor), 0);
	port_test_run_calls(test, test->calls + 1);
}

static const char *jobs_run(void)
{
	while (job_count > 0) {
		struct job *job = jobs[0];

		memmove(jobs, jobs + 1, --job_count * sizeof(struct job *));
		job->run_fn(job);
		if (job->finish_fn != NULL)
			job->finish_fn(job);
	}
	return journal_take();
}

/* `tables` has the minor number of each external table as a digit. */
static void poll_after(unsigned ms, const char *tables)
{
	struct external_sampled sampled[4];

	now_ms += ms;
	for (size_t i = 0; i < strlen(tables); i++)
		sampled[i].layout.device = (struct device_id){8, (uint32_t)tables[i] - '0'};
	writeback_watch_poll(watch, sampled, strlen(tables));
}

#define assert_poll(ms, tables, expected) assert_string_equal((poll_after(ms, tables), jobs_run()), expected)

static void daemon_starts(bool no_writeback_limit)
{
	if (watch != NULL) {
		writeback_watch_close(watch);
		assert_journal("throttling ends; limits end");
	}
	now_ms = 0;
	watch = writeback_watch_open(test->config.loop, NULL,
				     &(struct options){.no_writeback_limit = no_writeback_limit});
}

static int setup(void **state)
{
	sysfs_replace("");
	(void)port_test_setup(state);
	test = *state;
	uevents = eventfd(0, EFD_CLOEXEC);
	watch = NULL;
	daemon_starts(false);
	return 0;
}

static int teardown(void **state)
{
	writeback_watch_close(watch);
	assert_journal("throttling ends; limits end");
	close(uevents);
	return port_test_teardown(state);
}

TEST_SETUP(setup);
TEST_TEARDOWN(teardown);

TEST(each_changed_device_is_examined_once)
{
	assert_poll(100, "1", "all; examine 1");
	assert_poll(0, "1", "");
	assert_poll(100, "12", "examine 2; reads 200");
	assert_poll(100, "2", "examine 1");
	uevent(3);
	uevent(4);
	uevent(4);
	assert_poll(0, "25", "examine 3; examine 4");
	assert_poll(450, "2", "");
	fail_call("receive", 0, EAGAIN);
	uevent(1);
	assert_string_equal(jobs_run(), "");
	fail_call("receive", 0, ENOBUFS);
	uevent(1);
	assert_string_equal(jobs_run(), "all; reads 550; adapt 750");
	for (unsigned minor = 1; minor < 259; minor++)
		uevent(minor);
	assert_memory_equal(jobs_run(), "examine 1; all; examine 2; ", 27);
}

TEST(all_devices_are_polled_without_uevents)
{
	static const char *const calls[] = {"monitor", "filter", "enable", "qb_loop_poll_add"};

	for (size_t i = 0; i < sizeof(calls) / sizeof(calls[0]); i++) {
		daemon_starts(false);
		fail_call(calls[i], 0, ENOMEM);
		assert_poll(1, "", "all");
		assert_poll(1, "", "all");
	}
}

TEST(only_mirrors_get_limits_and_only_their_disks_are_unthrottled)
{
	sysfs_replace("2" MIRROR ",2>3,3" INTERNAL "-leg1,3>4,4" INTERNAL "-anchor,3>5");
	for (int is_off = 0; is_off < 2; is_off++) {
		daemon_starts(is_off);
		assert_poll(1000, "1", "all; examine 1; " ADAPTS "; disk 5; device 1; apply");
		for (unsigned minor = 1; minor <= 5; minor++)
			assert_int_equal(limits->is_mirror_fn(limits->context, makedev(8, minor)),
					 !is_off && minor <= 2);
		sysfs_replace("2" MIRROR ",3" INTERNAL "-leg1,3>5,5/dm/uuid=mpath-1");
	}
}

TEST(limits_adapt_until_the_kernel_proves_too_old)
{
	assert_poll(1000, "", "all; " ADAPTS "; apply");
	limits->devices.lh_first = (void *)limits;
	limits->error = -EIO;
	assert_poll(1000, "",
		    ADAPTS "; warning: cannot limit writeback: Input/output error. A buffered writer can "
			   "delay other writes to a mirror");
	assert_poll(1000, "", ADAPTS);
	poll_after(1000, "");
	limits->error = -EOPNOTSUPP;
	assert_string_equal(
	    jobs_run(),
	    ADAPTS "; notice: this kernel cannot limit the writeback of one device, so a "
		   "buffered writer can delay other writes to a mirror. Next: use Linux 6.2 or later, or "
		   "lower vm.dirty_bytes");
	assert_poll(1000, "", "");
	assert_poll(0, "1", "examine 1; reads 1000; adapt 1000; device 1; apply");
}

TEST(throttling_is_retried_and_refreshed)
{
	static const char *const lines[] =
	    {[QUEUE_UNTHROTTLED] = "apply",
	     [QUEUE_OWN_VALUE] =
		 "apply; notice: sda keeps the wbt_lat_usec that was set for it, which also throttles "
		 "a mirror's direct writes",
	     [QUEUE_BFQ] = "apply; warning: sda has the I/O scheduler bfq: " QUEUE_BFQ_CONSEQUENCE
			   ". Next: " QUEUE_BFQ_HELP,
	     [QUEUE_UNCHANGEABLE] =
		 "apply; warning: cannot turn off writeback throttling on sda: Input/output error. "
		 "Reads can slow down a mirror's writes"};
	struct mirror_queue queue = {.name = "sda", .error = -EIO};
	char expected[512];

	disk_is_busy = true;
	assert_poll(1000, "", "all; " ADAPTS "; apply");
	assert_poll(999, "", "");
	for (int attempt = 2; attempt <= 5; attempt++)
		assert_poll(1000, "", attempt <= 4 ? "apply" : "");
	disk_is_busy = false;
	assert_poll(15000, "", "");
	LIST_INSERT_HEAD(&throttling->queues, &queue, entry);
	for (int i = QUEUE_UNCHANGEABLE; i >= 0; i--) {
		queue.state = i;
		(void)snprintf(expected, sizeof(expected), lines[i], "sda");
		assert_poll(1, "", expected);
		poll_after(15000, "");
		assert_poll(15000, "", "apply");
		assert_poll(14999, "", "");
	}
	/* A change during the job calls for another. */
	poll_after(1, "");
	assert_poll(0, "1", "apply; examine 1; reads 200000; adapt 200000");
	assert_poll(1000, "1", "device 1; apply");
	assert_poll(1000, "1", "");
}

TEST(the_end_restores_unless_external_tables_are_still_unknown)
{
	writeback_watch_end(watch, true);
	assert_string_equal(jobs_run(), "");
	writeback_watch_end(watch, false);
	assert_string_equal(jobs_run(), "apply");
	poll_after(1000, "1");
	(void)jobs_run();
	writeback_watch_end(watch, true);
	assert_string_equal(jobs_run(), "device 1; apply");
}
