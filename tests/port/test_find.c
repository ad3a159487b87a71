/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which of the devices that show a label is the disk: told by a /sys/class/block of our own, in a mount namespace, over
 * two loop devices. */
#include "tests/port/observed.h"
#include "tests/port/port_test.h"

#include <errno.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/port/disk/find.h"
#include "protocol/disk/superblock_v1.h"

#define DISK_BYTES (UINT64_C(4) << 20)
#define CLASS	   "/sys/class/block"
#define LEG_UUID   "LVM-0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef-leg0"

static struct loop_device with_label, blank;

/* --- a host --- */

static void text_write(const char *device, const char *name, const char *text)
{
	char path[256];
	FILE *file;

	snprintf(path, sizeof(path), CLASS "/%s/%s", device, name);
	file = fopen(path, "we");
	assert_non_null(file);
	assert_true(fputs(text, file) >= 0);
	assert_int_equal(fclose(file), 0);
}

static void folder_make(const char *device, const char *name)
{
	char path[256];

	snprintf(path, sizeof(path), CLASS "/%s/%s", device, name);
	assert_int_equal(mkdir(path, 0700), 0);
}

static void attributes_make(const char *device, const struct loop_device *on)
{
	char number[32];

	snprintf(number, sizeof(number), "%u:%u\n", on->major, on->minor);
	text_write(device, "dev", number);
	text_write(device, "size", "8192\n");
	folder_make(device, "holders");
	folder_make(device, "slaves");
}

/* A device that shows what a loop device has. */
static void device_make(const char *name, const struct loop_device *on)
{
	folder_make("", name);
	attributes_make(name, on);
}

static void mapper_make(const char *device, const char *name, const char *uuid, const struct loop_device *on)
{
	device_make(device, on);
	folder_make(device, "dm");
	text_write(device, "dm/name", name);
	text_write(device, "dm/uuid", uuid);
}

/* The kernel has the partition in the folder of its disk, and a link to it beside the disk. */
static void partition_make(const char *disk, const char *name, const struct loop_device *on)
{
	char path[256], target[256];

	snprintf(target, sizeof(target), "%s/%s", disk, name);
	snprintf(path, sizeof(path), CLASS "/%s", name);
	folder_make(disk, name);
	assert_int_equal(symlink(target, path), 0);
	attributes_make(name, on);
}

static void lies_on(const char *upper, const char *lower)
{
	char name[128];

	snprintf(name, sizeof(name), "slaves/%s", lower);
	folder_make(upper, name);
	snprintf(name, sizeof(name), "holders/%s", upper);
	folder_make(lower, name);
}

/* --- what is found --- */

static void assert_found(const char *path, bool in_mirror)
{
	struct labelled_disk *disks;
	size_t count;

	assert_int_equal(find_labels(&(struct find_request){.disks_dir = NULL}, &disks, &count), 0);
	assert_int_equal(count, path == NULL ? 0 : 1);
	if (path != NULL) {
		assert_int_equal(disks[0].error, 0);
		assert_int_equal(disks[0].verdict, SUPERBLOCK_GOOD);
		assert_string_equal(disks[0].path, path);
		assert_int_equal(disks[0].major, with_label.major);
		assert_int_equal(disks[0].minor, with_label.minor);
		assert_int_equal(disks[0].in_mirror, in_mirror);
	}
	find_free(disks, count);
}

static void test_devices_that_are_no_disks(void **state)
{
	(void)state;
	device_make("loop0", &with_label); /* without a file */
	text_write("loop0", "size", "0\n");
	folder_make("", "nvme0c0n1"); /* a hidden path has no number */
	text_write("nvme0c0n1", "size", "8192\n");
	mapper_make("dm-0", "data:anchor",
		    "LVM-00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff-anchor",
		    &with_label);
	assert_found(NULL, false);
}

static void test_name_with_a_slash(void **state)
{
	(void)state;
	device_make("cciss!c0d0", &with_label);
	assert_found("/dev/cciss/c0d0", false);
}

static void test_multipath(void **state)
{
	(void)state;
	device_make("sda", &with_label);
	device_make("sdb", &with_label);
	mapper_make("dm-0", "mpatha", "mpath-36001", &with_label);
	lies_on("dm-0", "sda");
	lies_on("dm-0", "sdb");
	assert_found("/dev/mapper/mpatha", false);
}

/* The label is in a partition. Multipath has a device for it, too, and the partitions of the paths show it as well. */
static void test_partition_of_multipath(void **state)
{
	(void)state;
	device_make("sda", &blank);
	partition_make("sda", "sda1", &with_label);
	mapper_make("dm-0", "mpatha", "mpath-36001", &blank);
	mapper_make("dm-1", "mpatha-part1", "part1-mpath-36001", &with_label);
	lies_on("dm-0", "sda");
	lies_on("dm-1", "dm-0");
	assert_found("/dev/mapper/mpatha-part1", false);
}

static void test_partition(void **state)
{
	(void)state;
	device_make("sda", &blank);
	partition_make("sda", "sda1", &with_label);
	assert_found("/dev/sda1", false);
}

/* The legs of an active mirror stand on its disk; what stands on them is not read. */
static void test_active_mirror(void **state)
{
	(void)state;
	device_make("sda", &with_label);
	mapper_make("dm-0", "data-leg0", LEG_UUID, &with_label);
	mapper_make("dm-1", "data", "mirrorlogd-x", &with_label);
	mapper_make("dm-2", "group-volume", "LVM-x", &with_label);
	lies_on("dm-0", "sda");
	lies_on("dm-1", "dm-0");
	lies_on("dm-1", "sda"); /* the disk of its log */
	lies_on("dm-2", "dm-1");
	assert_found("/dev/sda", true);
}

/* Another program has taken the disk. */
static void test_disk_of_a_volume_group(void **state)
{
	(void)state;
	device_make("sda", &with_label);
	mapper_make("dm-0", "group-volume", "LVM-x", &blank);
	lies_on("dm-0", "sda");
	assert_found(NULL, false);
}

/* The mirror ends at the end of `sda`. The array uses so many KiB of it, and has its superblock behind them. */
static void array_make(const char *version, const char *used_kib, const struct loop_device *on)
{
	device_make("sda", &with_label);
	device_make("md1", on);
	folder_make("md1", "md");
	folder_make("md1", "md/dev-sda");
	text_write("md1", "md/metadata_version", version);
	text_write("md1", "md/dev-sda/size", used_kib);
	lies_on("md1", "sda");
}

static void assert_held_by_array(void)
{
	struct labelled_disk *disks;
	size_t count;

	assert_found("/dev/sda", false);
	assert_int_equal(find_labels(&(struct find_request){.disks_dir = NULL}, &disks, &count), 0);
	assert_string_equal(disks[0].traits.holder, "/dev/md1");
	find_free(disks, count);
}

static void test_array_assembled_from_a_leg(void **state)
{
	(void)state;
	array_make("0.90\n", "4032\n", &with_label);
	assert_held_by_array();
	text_write("md1", "size", "0\n"); /* it is incomplete */
	assert_held_by_array();
}

static void test_leg_on_a_mirrored_array(void **state)
{
	(void)state;
	array_make("1.0\n", "4096\n", &with_label);
	text_write("sda", "size", "8320\n");
	assert_found("/dev/md1", false);
}

static void test_leg_on_a_striped_array(void **state)
{
	(void)state;
	array_make("0.90\n", "2048\n", &with_label);
	text_write("sda", "size", "4224\n");
	assert_found("/dev/md1", false);
}

static const char *listed(struct find_request request)
{
	struct labelled_disk *disks;
	size_t count;

	assert_int_equal(find_labels(&request, &disks, &count), 0);
	for (const struct labelled_disk *disk = disks; disk < disks + count; disk++)
		note("%s %s%s%s%s%s", disk->path + strlen("/dev/"), strerrorname_np(-disk->error),
		     disk->verdict == SUPERBLOCK_GOOD ? " good" : "", disk->start_hash != 0 ? " hashed" : "",
		     disk->is_blank_leg ? " blank leg" : "", disk->bytes != NULL ? " bytes" : "");
	find_free(disks, count);
	return journal_take();
}

#define assert_listed(expected, ...) assert_string_equal(listed((struct find_request){__VA_ARGS__}), expected)

static void test_what_each_request_lists(void **)
{
	device_make("sda", &with_label);
	device_make("sdb", &blank);
	device_make("sdc", &blank);
	mapper_make("dm-0", "data-leg0", LEG_UUID, &with_label);
	text_write("dm-0", "size", "8\n");
	partition_make("dm-0", "dm-0p1", &with_label);
	mapper_make("dm-1", "data", "mirrorlogd-x", &with_label);
	partition_make("dm-1", "dm-1p1", &with_label);
	lies_on("dm-0", "sdb");
	lies_on("dm-1", "dm-0");
	text_write("dm-0p1", "partition", "1\n"); /* it begins at sector 0 */
	assert_listed("sda 0 good", .with_md_members = true);
	assert_listed("sda 0 good bytes", .wanted = &(struct find_wanted){.name = "data"}, .wanted_count = 1);
	assert_listed("sda 0 good; sdb 0 blank leg", .with_blank_legs = true);
	assert_listed("sda 0 good hashed; sdb 0 blank leg; sdc 0", .with_all = true);
	for (char name[] = "dm-2"; name[3] <= '4'; name[3]++) {
		mapper_make(name, name, "LVM-x", &with_label);
		text_write(name, "size", name[3] == '3' ? "8192\n" : "8\n");
		lies_on(name, "sda");
	}
	assert_listed("mapper/dm-2 0 good hashed; mapper/dm-3 0 good hashed; mapper/dm-4 0 good hashed; "
		      "sdb 0 blank leg; sdc 0",
		      .with_all = true);
}

static void test_failed_calls(void **)
{
	static const int gone[] = {ENXIO, ENODEV, ENOMEDIUM};
	static const char *const calls[] = {"block_device_open", "block_device_buffer", "pthread_create"};

	device_make("sda", &with_label);
	for (unsigned i = 0; i < 3; i++) {
		fail_call("block_device_open", 0, gone[i]);
		assert_listed("", .with_all = false);
		fail_call(calls[i], 0, ENOMEM);
		assert_listed("sda ENOMEM", .with_all = true);
	}
	/* A floppy disk and a CD-ROM are not even opened. */
	for (unsigned i = 0; i < 2; i++) {
		fail_call("block_device_open", 0, EIO);
		text_write("sda", "dev", i == 0 ? "2:0\n" : "11:0\n");
		assert_listed("", .with_all = true);
	}
	fail_call(NULL, 0, 0);
	assert_int_equal(find_labels(&(struct find_request){.disks_dir = CLASS "/none"}, NULL, NULL),
			 -ENOENT);
}

/* --- around each test --- */

static int host_begin(void **state)
{
	(void)state;
	return mount("none", CLASS, "tmpfs", 0, NULL);
}

static int host_end(void **state)
{
	(void)state;
	return umount(CLASS);
}

static void label_write(const struct loop_device *device)
{
	struct superblock label = {.name = "data", .generation = 1, .slots = 1};
	uint8_t block[BLOCK_BYTES];

	memset(label.mirror.bytes, 1, sizeof(label.mirror.bytes));
	superblock_list_legs(&label, 2);
	memset(label.legs[0].disk.bytes, 2, sizeof(label.legs[0].disk.bytes));
	memset(label.legs[1].disk.bytes, 3, sizeof(label.legs[1].disk.bytes));
	assert_int_equal(superblock_lay_out(&label, DISK_BYTES), 0);
	superblock_encode(&label, block);
	assert_int_equal(pwrite(device->fd, block, sizeof(block), superblock_block(1) * BLOCK_BYTES),
			 sizeof(block));
	assert_int_equal(fsync(device->fd), 0);
}

static int devices_make(void **state)
{
	port_test_setup(state);
	assert_int_equal(loop_device_make(*state, "with-label", DISK_BYTES, &with_label), 0);
	assert_int_equal(loop_device_make(*state, "blank", DISK_BYTES, &blank), 0);
	label_write(&with_label);
	return 0;
}

static int devices_free(void **state)
{
	loop_device_free(&with_label);
	loop_device_free(&blank);
	return port_test_teardown(state);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, host_begin, host_end)

int main(void)
{
	static const struct CMUnitTest tests[] = {
	    TEST(test_what_each_request_lists),
	    TEST(test_failed_calls),
	    TEST(test_devices_that_are_no_disks),
	    TEST(test_name_with_a_slash),
	    TEST(test_multipath),
	    TEST(test_partition_of_multipath),
	    TEST(test_partition),
	    TEST(test_active_mirror),
	    TEST(test_disk_of_a_volume_group),
	    TEST(test_array_assembled_from_a_leg),
	    TEST(test_leg_on_a_mirrored_array),
	    TEST(test_leg_on_a_striped_array),
	};

	if (!loop_device_possible() || unshare(CLONE_NEWNS) != 0)
		return EXIT_SKIPPED;
	assert_int_equal(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
	return cmocka_run_group_tests(tests, devices_make, devices_free);
}
