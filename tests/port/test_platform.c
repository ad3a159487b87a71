/* SPDX-License-Identifier: GPL-2.0-or-later */
/* udev, multipath and cache flags. A mount namespace provides fake udev state and a fake sysfs. */
#include "daemon/port/system/multipath_map.h"
#include "tests/port/port_test.h"

#include <fcntl.h>
#include <malloc.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/port/disk/disks.h"
#include "daemon/port/disk/provisioning.h"
#include "daemon/port/system/sysfs.h"
#include "daemon/status/managed_disk_warnings.h"
#include "protocol/disk/superblock_v1.h"
#include "tests/unit/runner.h"

#define DISK_BYTES (UINT64_C(4) << 20)
#define PATH_BYTES 128
#define CLAIMED	   "E:DM_MULTIPATH_DEVICE_PATH=1\n"
#define UNCLAIMED  "E:DM_MULTIPATH_DEVICE_PATH=0\n"

static struct loop_device disk;
static struct superblock label = {.generation = 1, .slots = 1};

/* Creates the directories too. */
static void write_file(const char *dir, const char *name, const char *text)
{
	char path[2 * PATH_BYTES];
	FILE *file;

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
		*slash = '\0';
		(void)mkdir(path, 0700);
		*slash = '/';
	}
	file = fopen(path, "we");
	assert_non_null(file);
	assert_true(fputs(text, file) >= 0);
	assert_int_equal(fclose(file), 0);
}

/* --- which disks the daemon takes --- */

static int disk_setup(void **state)
{
	uint8_t block[BLOCK_BYTES];

	port_test_setup(state);
	assert_int_equal(loop_device_make(*state, "disk", DISK_BYTES, &disk), 0);
	(void)snprintf(label.name, sizeof(label.name), "udev-%u", arc4random());
	memset(label.mirror.bytes, 0x71, sizeof(label.mirror.bytes));
	superblock_list_legs(&label, 2);
	memset(label.legs[0].disk.bytes, 0x72, sizeof(label.legs[0].disk.bytes));
	memset(label.legs[1].disk.bytes, 0x73, sizeof(label.legs[1].disk.bytes));
	assert_int_equal(superblock_lay_out(&label, DISK_BYTES), 0);
	superblock_encode(&label, block);
	assert_int_equal(pwrite(disk.fd, block, sizeof(block), (off_t)superblock_block(1) * BLOCK_BYTES),
			 sizeof(block));
	assert_int_equal(fsync(disk.fd), 0);
	assert_int_equal(mount("none", "/run", "tmpfs", 0, NULL), 0);
	write_file("/run/udev", "control", "");
	return 0;
}

static int disk_teardown(void **state)
{
	assert_int_equal(umount2("/run", MNT_DETACH), 0);
	loop_device_free(&disk);
	return port_test_teardown(state);
}

static void udev_process(const char *properties)
{
	char path[PATH_BYTES];

	write_file("/run/udev/data", "new", properties);
	(void)snprintf(path, sizeof(path), "/run/udev/data/b%u:%u", disk.major, disk.minor);
	assert_int_equal(rename("/run/udev/data/new", path), 0);
}

static size_t count_taken(struct port_test *test)
{
	const struct effect effect = {.type = EFFECT_FIND, .token = 1, .find = {.name = label.name}};
	size_t index = test->event_count;
	struct disks *disks;

	assert_int_equal(disks_open(&test->config, &disks), 0);
	disks_perform(disks, &effect);
	port_test_run(test, index + 1);
	disks_close(disks);
	assert_int_equal(test->events[index].event.type, EVENT_FOUND);
	return test->events[index].event.found.count;
}

TEST_WITH(disk_is_taken_only_after_udev, disk_setup, disk_teardown)
{
	write_file("/run/udev", "queue", "");
	assert_int_equal(count_taken(*state), 0);
	udev_process(UNCLAIMED);
	assert_int_equal(count_taken(*state), 1);
}

TEST_WITH(disk_without_an_event_is_taken, disk_setup, disk_teardown)
{
	assert_int_equal(count_taken(*state), 1);
}

TEST_WITH(claimed_path_is_refused_only_where_udev_runs, disk_setup, disk_teardown)
{
	udev_process(CLAIMED);
	assert_int_equal(count_taken(*state), 0);
	assert_int_equal(unlink("/run/udev/control"), 0);
	assert_int_equal(count_taken(*state), 1);
}

TEST_WITH(failed_lookup_is_refused_only_where_udev_runs, disk_setup, disk_teardown)
{
	udev_process(UNCLAIMED);
	assert_int_equal(mount("none", "/sys/dev/block", "tmpfs", 0, NULL), 0);
	assert_int_equal(count_taken(*state), 0);
	assert_int_equal(unlink("/run/udev/control"), 0);
	assert_int_equal(count_taken(*state), 1);
	assert_int_equal(umount2("/sys/dev/block", MNT_DETACH), 0);
}

TEST_WITH(claimed_path_of_an_active_mirror_stays_in_use, disk_setup, disk_teardown)
{
	char dir[PATH_BYTES], number[32];

	udev_process(CLAIMED);
	assert_int_equal(mount("none", "/sys/class/block", "tmpfs", 0, NULL), 0);
	(void)snprintf(dir, sizeof(dir), "/sys/class/block/%s", strrchr(disk.path, '/') + 1);
	(void)snprintf(number, sizeof(number), "%u:%u\n", disk.major, disk.minor);
	write_file(dir, "dev", number);
	write_file(dir, "size", "8192\n");
	assert_int_equal(count_taken(*state), 0);
	write_file(dir, "holders/dm-0", "");
	write_file("/sys/class/block/dm-0", "dm/uuid",
		   "LVM-0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef-leg0");
	assert_int_equal(count_taken(*state), 1);
	assert_int_equal(umount2("/sys/class/block", MNT_DETACH), 0);
}

/* --- warnings in the status --- */

static struct status_mirror mirror;

static int sysfs_setup(void **state)
{
	mirror = (struct status_mirror){
	    .name = "data",
	    .active = true,
	    .generation = 1,
	    .leg_count = 2,
	    .legs = {{.path = "/dev/sda", .major = 8, .state = LEG_GOOD},
		     {.path = "/dev/sdb", .major = 8, .minor = 16, .state = LEG_GOOD}}};
	*state = disk_warnings_new();
	return mount("none", "/sys/dev/block", "tmpfs", 0, NULL);
}

static int sysfs_teardown(void **state)
{
	disk_warnings_free(*state);
	return umount("/sys/dev/block");
}

static void set_attribute(const char *device, const char *name, const char *text)
{
	char dir[PATH_BYTES];

	(void)snprintf(dir, sizeof(dir), "/sys/dev/block/%s", device);
	write_file(dir, name, text);
}

static void stack(const char *upper, const char *lower, const char *name)
{
	char path[PATH_BYTES];

	(void)snprintf(path, sizeof(path), "holders/%s/dev", upper);
	set_attribute(lower, path, upper);
	set_attribute(upper, "dm/name", name);
	set_attribute(upper, "queue/write_cache", "write back");
}

static const char *warning(struct disk_warnings *warnings, enum status_reason reason)
{
	struct core_status status = {.mirrors = &mirror, .mirror_count = 1};

	mirror.state = reason == REASON_STALLED ? MIRROR_FAILED : MIRROR_GOOD;
	mirror.trouble = (struct status_trouble){.reason = reason};
	disk_warnings_add(warnings, &status);
	return mirror.trouble.text;
}

TEST_WITH(mirrors_that_are_gone_keep_no_memory, sysfs_setup, sysfs_teardown)
{
	enum { MIRRORS = 500, BYTES_EACH = 64 }; /* the C library caches some threads' memory */
	size_t before = mallinfo2().uordblks;

	for (unsigned i = 0; i < MIRRORS; i++) {
		memcpy(mirror.mirror.bytes, &i, sizeof(i));
		assert_string_equal(warning(*state, REASON_NONE), "");
		(void)usleep(1000);
	}
	assert_in_range(mallinfo2().uordblks, 0, before + (size_t)MIRRORS * BYTES_EACH);
}

TEST_WITH(leg_on_a_path_of_a_map_is_reported, sysfs_setup, sysfs_teardown)
{
	stack("253:0", "8:16", "data-leg1");
	assert_string_equal(warning(*state, REASON_NONE), "");
	stack("253:1", "8:16", "mpathb");
	set_attribute("253:1", "dm/uuid", "mpath-36001");
	assert_non_null(strstr(warning(*state, REASON_NONE),
			       "/dev/sdb, which is only one path of the multipath map mpathb"));
	assert_int_equal(mirror.trouble.reason, REASON_DISK);
	assert_string_equal(warning(*state, REASON_FENCING), "");
}

/* A thread searches, so the result of a change shows in a later status. */
static const char *warning_once(struct disk_warnings *warnings, enum status_reason reason, bool present)
{
	for (int polls = 0; polls < 3000 && (*warning(warnings, reason) != '\0') != present; polls++)
		(void)usleep(10000);
	return mirror.trouble.text;
}

/* This outlasts the second for which a finding must persist. */
static void expect_no_warning(struct disk_warnings *warnings)
{
	for (int polls = 0; polls < 150; polls++) {
		assert_string_equal(warning(warnings, REASON_NONE), "");
		(void)usleep(10000);
	}
}

TEST_WITH(volume_that_drops_flushes_is_reported, sysfs_setup, sysfs_teardown)
{
	stack("253:0", "8:16", "data-leg1");
	stack("253:1", "253:0", "data");
	stack("253:2", "253:1", "vg-\033volume");
	set_attribute("253:2", "queue/write_cache", "write through");
	assert_string_equal(warning(*state, REASON_NONE), "");
	set_attribute("8:16", "queue/write_cache", "write back");
	mirror.generation++;
	assert_non_null(strstr(warning_once(*state, REASON_COPYING, true),
			       "vg-\\x1bvolume drops flushes, but leg 1"));
	assert_int_equal(mirror.state, MIRROR_FAILED);
	mirror.generation++;
	assert_string_not_equal(warning(*state, REASON_LEG_OUT), "");
	assert_string_equal(warning(*state, REASON_STALLED), "");
	set_attribute("253:2", "queue/write_cache", "write back");
	assert_string_equal(warning_once(*state, REASON_NONE, false), "");
}

TEST_WITH(cache_that_is_enabled_in_use_is_reported, sysfs_setup, sysfs_teardown)
{
	stack("253:0", "8:16", "data-leg1");
	set_attribute("253:0", "queue/write_cache", "write through");
	expect_no_warning(*state);
	set_attribute("8:16", "queue/write_cache", "write back");
	assert_non_null(strstr(warning_once(*state, REASON_NONE, true),
			       "data-leg1 drops flushes, but leg 1"));
}

TEST_WITH(map_that_drops_flushes_below_a_leg_is_reported, sysfs_setup, sysfs_teardown)
{
	set_attribute("8:16", "slaves/dm-5/dev", "253:5");
	set_attribute("253:5", "slaves/sdc/dev", "8:32");
	set_attribute("253:5", "dm/name", "mpathb");
	set_attribute("8:16", "queue/write_cache", "write through");
	set_attribute("253:5", "queue/write_cache", "write through");
	set_attribute("8:32", "queue/write_cache", "write back");
	assert_non_null(strstr(warning_once(*state, REASON_NONE, true), "mpathb drops flushes, but leg 1"));
	assert_non_null(strstr(mirror.trouble.help, "multipath -r"));
	mirror.legs[1].state = LEG_OUT;
	assert_string_equal(warning(*state, REASON_NONE), "");
}

/* The FIFO holds the search at the flag, so exactly one search sees the old value. */
TEST_WITH(table_change_is_not_reported, sysfs_setup, sysfs_teardown)
{
	const char *flag = "/sys/dev/block/253:0/queue/write_cache";
	int fifo = -1;

	stack("253:0", "8:16", "data");
	set_attribute("8:16", "queue/write_cache", "write back");
	assert_int_equal(unlink(flag), 0);
	assert_int_equal(mkfifo(flag, 0600), 0);
	assert_string_equal(warning(*state, REASON_NONE), "");
	for (int polls = 0; polls < 3000 && fifo < 0; polls++) {
		(void)usleep(10000);
		fifo = open(flag, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
	}
	assert_true(fifo >= 0);
	assert_int_equal(unlink(flag), 0);
	set_attribute("253:0", "queue/write_cache", "write back");
	assert_true(dprintf(fifo, "write through") > 0);
	assert_int_equal(close(fifo), 0);
	expect_no_warning(*state);
}

TEST_WITH(native_nvme_multipath_is_recognised, sysfs_setup, sysfs_teardown)
{
	set_attribute("259:0", "device/subsysnqn", "nqn.a");
	set_attribute("259:1", "device/iopolicy", "numa");
	set_attribute("253:7", "slaves/nvme1n1/dev", "259:1");
	assert_false(sysfs_is_nvme_multipath(makedev(259, 0)));
	assert_true(sysfs_is_nvme_multipath(makedev(259, 1)));
	assert_true(sysfs_is_nvme_multipath(makedev(253, 7)));
}

/* A zero byte would end the text, so each has some bit set that does not matter here. */
static bool keeps_zeroes_with(char flags, char type)
{
	const char page[] = {1, (char)0xb2, 1, 4, 1, flags, type, 1, 0};

	set_attribute("8:16", "device/vpd_pgb2", page);
	return provisioning_keeps_zeroes(makedev(8, 16));
}

TEST_WITH(only_lbprz_shows_that_a_lun_keeps_zeroes, sysfs_setup, sysfs_teardown)
{
	assert_false(provisioning_keeps_zeroes(makedev(8, 16)));
	assert_false(keeps_zeroes_with((char)0x80, 0x08)); /* UNMAP */
	assert_false(keeps_zeroes_with(0x01, 0x02));	   /* thin */
	assert_false(keeps_zeroes_with(0x01, 0x08));	   /* provisioning is not reported */
	assert_true(keeps_zeroes_with((char)0xe4, 0x02));  /* LBPRZ */
	/* An md array, whose members may differ. */
	set_attribute("9:0", "slaves/sdb/dev", "8:16");
	assert_false(provisioning_keeps_zeroes(makedev(9, 0)));
	set_attribute("8:16", "device/vpd_pgb2", "\1\xb2");
	assert_false(provisioning_keeps_zeroes(makedev(8, 16)));
}

TEST_WITH(path_is_gone_once_it_leads_to_another_disk, disk_setup, disk_teardown)
{
	char number[32];

	(void)snprintf(number, sizeof(number), "%u:%u", disk.major, disk.minor);
	assert_int_equal(mount("none", "/sys/dev/block", "tmpfs", 0, NULL), 0);
	assert_false(sysfs_disk_is_gone(disk.path, disk.major, disk.minor, "naa.a"));
	set_attribute(number, "device/wwid", "naa.a");
	assert_false(sysfs_disk_is_gone(disk.path, disk.major, disk.minor, "naa.a"));
	assert_true(sysfs_disk_is_gone(disk.path, disk.major, disk.minor, "naa.b"));
	assert_true(sysfs_disk_is_gone(disk.path, disk.major, disk.minor + 1, "naa.a"));
	assert_true(sysfs_disk_is_gone("/dev/no-such-disk", disk.major, disk.minor, "naa.a"));
	assert_int_equal(umount2("/sys/dev/block", MNT_DETACH), 0);
}

TEST(multipath_status_shows_working_paths)
{
	assert_true(multipath_status_has_no_path("2 0 0 0 0 0 "));
	assert_true(multipath_status_has_no_path("2 1 0 0 1 1 A 0 2 0 8:0 F 1 8:16 F 1 "));
	assert_false(multipath_status_has_no_path("2 0 0 0 2 2 E 0 1 0 8:0 F 1 E 0 1 0 8:16 A 0 "));
}

int main(void)
{
	if (!loop_device_possible() || unshare(CLONE_NEWNS) != 0)
		return EXIT_SKIPPED;
	assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
	return run_registered_tests();
}
