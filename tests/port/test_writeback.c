/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The writeback limits and the wait for a drain, on a tmpfs in place of sysfs. cluster-tests/buffered-writers uses real kernels. */
#include "tests/port/port_test.h"

#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/core/writeback_size.h"
#include "daemon/port/disk/writeback_limits.h"
#include "daemon/port/system/sysfs.h"
#include "daemon/tables/suspend_timeout.h"
#include "tests/unit/runner.h"

#define BLOCK	      "/sys/dev/block"
#define MIB	      (UINT64_C(1) << 20)
#define UNLIMITED     1000000
#define THRESHOLD_MIB 1000
#define INITIAL_MIB   (WRITEBACK_INITIAL_BYTES / MIB)

enum { DISK = 1, MIRROR, VOLUME, NESTED }; /* minor numbers, each on top of the previous one */

static struct writeback_limits limits;
static dev_t mirror, other_mirror;
static uint64_t threshold_mib;

static const char *path_of(unsigned device, const char *name)
{
	static char path[128];

	(void)snprintf(path, sizeof(path), BLOCK "/0:%u/%s", device, name);
	return path;
}

static void put_text(unsigned device, const char *name, const char *text)
{
	FILE *file = fopen(path_of(device, name), "we");

	assert_non_null(file);
	(void)fputs(text, file);
	assert_int_equal(fclose(file), 0);
}

static void put(unsigned device, const char *name, uint64_t number)
{
	put_text(device, name, "");
	assert_int_equal(sysfs_write_number(makedev(0, device), name, number), 0);
}

static uint64_t get(unsigned device, const char *name)
{
	uint64_t number;

	assert_true(sysfs_read_number(makedev(0, device), name, &number));
	return number;
}

/* Also derives max_bytes from the ratio, as the kernel does. */
static uint64_t limit_mib(unsigned device)
{
	put(device, "bdi/max_bytes", get(device, "bdi/max_ratio_fine") * threshold_mib * MIB / UNLIMITED);
	return get(device, "bdi/max_bytes") / MIB;
}

static void set_limit(unsigned device, uint64_t mib, bool is_strict)
{
	put(device, "bdi/max_ratio_fine", mib * UNLIMITED / threshold_mib);
	put(device, "bdi/max_bytes", mib * MIB);
	put(device, "bdi/strict_limit", is_strict);
}

static void assert_limit(unsigned device, uint64_t mib, bool is_strict)
{
	assert_int_equal(limit_mib(device), mib);
	assert_int_equal(get(device, "bdi/strict_limit"), is_strict);
}

static void put_number_of(unsigned other, unsigned device, const char *name)
{
	char text[16];

	(void)snprintf(text, sizeof(text), "0:%u", other);
	put_text(device, name, text);
}

static void device_appears(unsigned device)
{
	static const char *const directories[] = {"",		"bdi",	   "slaves",
						  "slaves/one", "holders", "holders/one"};
	static unsigned diskseq;

	for (size_t i = 0; i < sizeof(directories) / sizeof(directories[0]); i++)
		(void)mkdir(path_of(device, directories[i]), 0700);
	put_number_of(device, device, "dev");
	put(device, "diskseq", ++diskseq);
	put(device, "bdi/max_ratio", 100);
	put(device, "bdi/min_ratio_fine", 0);
	put_text(device, "stat", "0 0 0 0 0 0 0 0 0 0 0 0 0 0 0");
	set_limit(device, threshold_mib, false);
	if (device == DISK)
		return;
	put_number_of(device - 1, device, "slaves/one/dev");
	put_number_of(device, device - 1, "holders/one/dev");
}

static bool is_mirror(void *context, dev_t device)
{
	(void)context;
	return device == mirror || device == other_mirror;
}

static void daemon_starts(void)
{
	writeback_limits_fini(&limits);
	limits = (struct writeback_limits){.run_dir = BLOCK,
					   .cgroup_dir = BLOCK "/0:1",
					   .is_mirror_fn = is_mirror};
	writeback_limits_examine_all(&limits);
}

static void writes_200_mib_in_a_second(unsigned device)
{
	(void)limit_mib(device);
	put_text(device, "stat", "0 0 0 0 200 0 409600 1000 0 0 0 0 0 0 0");
	writeback_limits_adapt(&limits, 1000);
}

static int setup(void **state)
{
	(void)state;
	if (mount("none", BLOCK, "tmpfs", 0, NULL) != 0)
		return -1;
	mirror = MIRROR;
	other_mirror = 0;
	threshold_mib = THRESHOLD_MIB;
	for (unsigned device = DISK; device <= VOLUME; device++)
		device_appears(device);
	return 0;
}

TEST_SETUP(setup);

TEST(devices_are_limited_while_they_lie_on_a_mirror)
{
	daemon_starts();
	device_appears(NESTED);
	writeback_limits_examine(&limits, NESTED);
	assert_limit(DISK, THRESHOLD_MIB, false);
	for (unsigned device = MIRROR; device <= NESTED; device++)
		assert_limit(device, INITIAL_MIB, true);
	/* The uevent of a reload precedes the end of the old table. */
	writeback_limits_examine(&limits, VOLUME);
	put_number_of(DISK, VOLUME, "slaves/one/dev");
	writeback_limits_adapt(&limits, 1000);
	writeback_limits_adapt(&limits, 1000);
	assert_limit(VOLUME, THRESHOLD_MIB, false);
	assert_limit(NESTED, THRESHOLD_MIB, false);
}

TEST(next_daemon_adapts_or_clears_the_limit)
{
	daemon_starts();
	assert_limit(VOLUME, INITIAL_MIB, true);
	daemon_starts();
	writes_200_mib_in_a_second(VOLUME);
	assert_limit(VOLUME, 280, true);
	mirror = 0;
	daemon_starts();
	assert_limit(VOLUME, THRESHOLD_MIB, false);
}

TEST(settings_of_the_administrator_stay)
{
	set_limit(MIRROR, 70, false);
	daemon_starts();
	assert_limit(VOLUME, INITIAL_MIB, true);
	set_limit(VOLUME, THRESHOLD_MIB, false);
	writes_200_mib_in_a_second(VOLUME);
	daemon_starts();
	assert_limit(VOLUME, THRESHOLD_MIB, false);
	mirror = 0;
	daemon_starts();
	assert_limit(MIRROR, 70, false);
	assert_int_equal(limits.error, 0);
}

TEST(new_device_with_an_old_number_is_limited)
{
	daemon_starts();
	device_appears(VOLUME);
	writeback_limits_examine(&limits, VOLUME);
	assert_limit(VOLUME, INITIAL_MIB, true);
}

TEST(device_that_has_just_gone_is_no_error)
{
	assert_int_equal(unlink(path_of(VOLUME, "bdi/max_bytes")), 0);
	daemon_starts();
	assert_int_equal(limits.error, 0);
}

TEST(kernel_without_strict_limits_is_left_alone)
{
	assert_int_equal(unlink(path_of(MIRROR, "bdi/strict_limit")), 0);
	daemon_starts();
	assert_int_equal(limits.error, -EOPNOTSUPP);
	assert_int_equal(get(MIRROR, "bdi/max_ratio"), 100);
}

/* What Linux 6.12 grants the host's only writer: its share is capped in 1024ths. */
static uint64_t granted_mib(unsigned device)
{
	uint64_t maximum = get(device, "bdi/max_ratio_fine"), minimum = get(device, "bdi/min_ratio_fine");
	uint64_t share = maximum * 1024 / UNLIMITED * UNLIMITED / 1024;

	assert_true(minimum <= maximum);
	return MIN(minimum + share, maximum) * threshold_mib / UNLIMITED;
}

static void stays_idle(unsigned last_device)
{
	for (unsigned second = 0; second < 16; second++) {
		for (unsigned device = MIRROR; device <= last_device; device++)
			(void)limit_mib(device);
		writeback_limits_adapt(&limits, 1000);
	}
}

TEST(whole_limit_is_granted_on_any_host)
{
	for (threshold_mib = 512; threshold_mib <= 1 << 20; threshold_mib *= 2) {
		device_appears(MIRROR);
		device_appears(VOLUME);
		daemon_starts();
		assert_int_equal(granted_mib(MIRROR), INITIAL_MIB);
		assert_int_equal(granted_mib(VOLUME), INITIAL_MIB);
		writes_200_mib_in_a_second(VOLUME);
		assert_in_range(granted_mib(VOLUME), 280, 281);
	}
}

TEST(idle_limit_follows_the_dirty_threshold)
{
	daemon_starts();
	threshold_mib = 1 << 20;
	stays_idle(VOLUME);
	assert_int_equal(granted_mib(VOLUME), INITIAL_MIB);
	threshold_mib = THRESHOLD_MIB;
	stays_idle(VOLUME);
	assert_int_equal(granted_mib(VOLUME), INITIAL_MIB);
}

TEST(minimums_of_many_volumes_leave_room_for_other_disks)
{
	const unsigned last = 400;
	uint64_t sum = 0;

	daemon_starts();
	for (unsigned device = NESTED; device <= last; device++) {
		device_appears(device);
		writeback_limits_examine(&limits, makedev(0, device));
	}
	stays_idle(last);
	for (unsigned device = MIRROR; device <= last; device++) {
		assert_int_not_equal(get(device, "bdi/min_ratio_fine"), 0);
		sum += get(device, "bdi/min_ratio_fine");
	}
	assert_true(sum <= UNLIMITED / 4);
}

TEST(only_the_minimum_of_the_daemon_is_cleared)
{
	put(MIRROR, "bdi/min_ratio_fine", 500);
	daemon_starts();
	assert_limit(MIRROR, INITIAL_MIB, true);
	assert_int_equal(get(VOLUME, "bdi/min_ratio_fine"), get(VOLUME, "bdi/max_ratio_fine"));
	mirror = 0;
	daemon_starts();
	assert_int_equal(get(MIRROR, "bdi/min_ratio_fine"), 500);
	assert_int_equal(get(VOLUME, "bdi/min_ratio_fine"), 0);
}

TEST(suspend_is_interrupted_only_when_the_queue_stops_shrinking)
{
	struct suspend_timeout timeout;
	char text[32];

	put_text(MIRROR, "inflight", "0 100");
	suspend_timeout_start(&timeout, 1000, &(struct device_number){0, MIRROR});
	for (unsigned writes = 99; writes > 70; writes--) {
		(void)snprintf(text, sizeof(text), "0 %u", writes);
		put_text(MIRROR, "inflight", text);
		assert_int_equal(usleep(50000), 0);
	}
	assert_int_not_equal(sleep(20), 0);
	suspend_timeout_stop(&timeout);
}

/* A writer keeps the queue full for that long, on disks with a latency of 10 ms. */
static uint64_t limit_after(uint64_t limit_bytes, unsigned seconds, uint64_t disk_rate)
{
	struct request_totals totals = {UINT32_MAX, UINT32_MAX, UINT32_MAX};

	for (; seconds > 0; seconds--) {
		struct request_totals before = totals;
		uint64_t bytes = disk_rate < limit_bytes * 100 ? disk_rate : limit_bytes * 100;

		totals.requests += (uint32_t)(bytes / MIB);
		totals.sectors += (uint32_t)(bytes / 512);
		totals.total_ms += bytes == 0 ? 0 : (uint32_t)(limit_bytes * 1000 / MIB);
		limit_bytes = writeback_next_bytes(limit_bytes, before, totals, 1000);
	}
	return limit_bytes;
}

TEST(limit_follows_the_speed_of_the_disks)
{
	assert_int_equal(limit_after(WRITEBACK_INITIAL_BYTES, 2, 5000 * MIB), 7000 * MIB);
	assert_in_range(limit_after(5000 * MIB, 15, 5 * MIB), 5 * MIB, 7 * MIB);
	/* One request of 20 MiB has taken 2 s. */
	assert_int_equal(writeback_next_bytes(20 * MIB, (struct request_totals){0},
					      (struct request_totals){1, 40960, 2000}, 1000),
			 14 * MIB);
	assert_int_equal(limit_after(5000 * MIB, 300, 0), WRITEBACK_INITIAL_BYTES);
}

/* The group has a third of the host's memory. The directory of DISK serves as the root of the hierarchy. */
static void small_cgroup_writes_to_volume(void)
{
	assert_int_equal(mkdir(path_of(DISK, "slice"), 0700), 0);
	assert_int_equal(mkdir(path_of(DISK, "slice/service"), 0700), 0);
	put_text(DISK, "slice/memory.max", "max\n");
	put(DISK, "slice/service/memory.max",
	    (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE) / 3);
	put_text(DISK, "slice/service/memory.stat", "anon 0\nfile_dirty 4096\nfile_writeback 0\n");
	put_text(DISK, "slice/service/io.stat", "0:3 rbytes=0 wbytes=4096\n");
}

TEST(small_cgroup_raises_the_limit_of_its_device)
{
	small_cgroup_writes_to_volume();
	daemon_starts();
	writes_200_mib_in_a_second(VOLUME);
	assert_limit(VOLUME, 840, true);
	writes_200_mib_in_a_second(MIRROR);
	assert_limit(MIRROR, 280, true);
}

/* In a second, the mirror has written 100 MiB with 16 MiB in flight, and reads have taken 128 ms. That calls for a cap of 2 MiB. */
static void reads_wait_for_writeback(void)
{
	for (unsigned device = MIRROR; device <= VOLUME; device++)
		(void)limit_mib(device);
	put_text(MIRROR, "inflight", "1 16");
	put_text(MIRROR, "stat", "8 0 64 1024 100 0 204800 16000 0 0 0 0 0 0 0");
	writeback_limits_follow_reads(&limits, 1000);
}

TEST(slow_reads_cap_all_devices_on_their_mirror_until_they_end)
{
	device_appears(NESTED);
	daemon_starts();
	(void)limit_mib(NESTED);
	reads_wait_for_writeback();
	for (unsigned device = MIRROR; device <= NESTED; device++)
		assert_limit(device, 2, true);
	writes_200_mib_in_a_second(VOLUME);
	assert_limit(VOLUME, 2, true);
	writeback_limits_follow_reads(&limits, 1000);
	assert_limit(VOLUME, 4, true);
	assert_limit(MIRROR, 4, true);
	writeback_limits_follow_reads(&limits, 1000);
	assert_limit(VOLUME, 280, true);
	assert_limit(MIRROR, 140, true);
}

TEST(only_measured_reads_of_the_mirror_itself_set_a_cap)
{
	daemon_starts();
	assert_limit(VOLUME, INITIAL_MIB, true);
	put_text(VOLUME, "inflight", "1 16");
	put_text(VOLUME, "stat", "8 0 64 1024 100 0 204800 16000 0 0 0 0 0 0 0");
	writeback_limits_follow_reads(&limits, 1000);
	assert_limit(VOLUME, INITIAL_MIB, true);
	reads_wait_for_writeback();
	assert_limit(VOLUME, 2, true);
	put_text(MIRROR, "stat", "");
	writeback_limits_follow_reads(&limits, 1000);
	assert_limit(VOLUME, INITIAL_MIB, true);
}

TEST(cap_ends_with_the_daemon)
{
	daemon_starts();
	reads_wait_for_writeback();
	assert_limit(VOLUME, 2, true);
	writeback_limits_fini(&limits);
	assert_limit(VOLUME, INITIAL_MIB, true);
}

TEST(slow_reads_do_not_cap_the_devices_of_another_mirror)
{
	device_appears(NESTED);
	assert_int_equal(unlink(path_of(VOLUME, "holders/one/dev")), 0);
	put_number_of(DISK, NESTED, "slaves/one/dev");
	other_mirror = NESTED;
	daemon_starts();
	assert_limit(NESTED, INITIAL_MIB, true);
	reads_wait_for_writeback();
	assert_limit(VOLUME, 2, true);
	assert_limit(NESTED, INITIAL_MIB, true);
}

TEST(small_cgroup_raises_the_cap_of_its_device)
{
	small_cgroup_writes_to_volume();
	daemon_starts();
	writes_200_mib_in_a_second(VOLUME);
	reads_wait_for_writeback();
	assert_limit(MIRROR, 2, true);
	assert_limit(VOLUME, 6, true);
}

int main(void)
{
	if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
		return EXIT_SKIPPED;
	return run_registered_tests();
}
