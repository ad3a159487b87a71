/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Identities and positions of devices. A mount namespace provides a fake sysfs, in which the file "linear" is a device's table. */
#include "tests/port/port_test.h"

#include <sched.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/port/disk/device_facts.h"
#include "daemon/port/system/sysfs.h"
#include "tests/unit/runner.h"

#define NAA	 "6001405abcdef0123456789abcdef012"
#define NVME	 "uuid.8a1c3f52-77e0-4b6d-9c21-0123456789ab"
#define GROUP	 "LVM-gggggggggggggggggggggggggggggggg"
#define IMPORTED "LVM-iiiiiiiiiiiiiiiiiiiiiiiiiiiiiiii"
#define VOLUME	 "vvvvvvvvvvvvvvvvvvvvvvvvvvvvvvvv"

bool __wrap_dm_read_sole_target(dev_t device, const char *type, char *ret_text, size_t size);

bool __wrap_dm_read_sole_target(dev_t device, const char *type, char *ret_text, size_t size)
{
	return sysfs_read(device, type, ret_text, size);
}

/* All devices have the major number 9. Creates the directories too. */
static void set(unsigned minor, const char *name, const char *text)
{
	char path[128];
	FILE *file;

	(void)snprintf(path, sizeof(path), "/sys/dev/block/9:%u/%s", minor, name);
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

static void add_disk(unsigned minor, const char *wwid)
{
	char number[16];

	(void)snprintf(number, sizeof(number), "9:%u", minor);
	set(minor, "dev", number);
	set(minor, "device/wwid", wwid);
}

static void add_partition(unsigned minor, unsigned disk, const char *number, const char *start)
{
	char link[64], directory[64];

	(void)snprintf(link, sizeof(link), "/sys/dev/block/9:%u", minor);
	(void)snprintf(directory, sizeof(directory), "/sys/dev/block/9:%u/part%s", disk, number);
	assert_int_equal(mkdir(directory, 0700), 0);
	assert_int_equal(symlink(directory, link), 0);
	add_disk(minor, "");
	set(minor, "partition", number);
	set(minor, "start", start);
}

static void add_mapped(unsigned minor, const char *uuid, const char *linear)
{
	add_disk(minor, "");
	set(minor, "dm/name", "name");
	set(minor, "dm/uuid", uuid);
	set(minor, "linear", linear);
}

static struct external_device facts_at(unsigned minor, uint64_t offset_sectors, const char *log_uuid)
{
	return device_facts(&(struct port_config){0}, (struct target_leg){{9, minor}, offset_sectors}, -1,
			    log_uuid);
}

static struct external_device facts(unsigned minor)
{
	return facts_at(minor, 0, NULL);
}

static void expect_position(unsigned minor, unsigned disk, uint64_t start_sector)
{
	assert_int_not_equal(facts(disk).disk, 0);
	assert_int_equal(facts(minor).disk, facts(disk).disk);
	assert_int_equal(facts_at(minor, 8, NULL).start_sector, start_sector + 8);
}

/* Log devices store the hash of these spellings, so they must not change. */
TEST(map_without_paths_is_the_same_as_a_path)
{
	static const struct {
		const char *wwid, *uuid, *name;
	} luns[] = {
	    {"naa." NAA, "mpath-3" NAA, "naa." NAA},
	    {"naa.6001405ABCDEF012", "mpath-36001405abcdef012", "naa.6001405abcdef012"},
	    {"eui.0011223344556677", "mpath-20011223344556677", "eui.0011223344556677"},
	    {"eui.00253885000000aa", "mpath-eui.00253885000000aa", "eui.00253885000000aa"},
	    {NVME, "mpath-" NVME, NVME},
	    {"naa.6001405newlega", "mpath-36001405newlega", "naa.6001405newlega"},
	};

	for (size_t i = 0; i < sizeof(luns) / sizeof(luns[0]); i++) {
		add_disk(0, luns[i].wwid);
		add_disk(1, luns[i].wwid);
		add_mapped(2, luns[i].uuid, "");
		for (unsigned minor = 0; minor <= 2; minor++) {
			assert_int_equal(facts_at(minor, 8, NULL).identity,
					 device_identity(IDENTITY_WWID, luns[i].name, 8));
			assert_string_equal(facts(minor).name, luns[i].name);
			expect_position(minor, 0, 0);
		}
		assert_int_not_equal(facts(0).disk_number, facts(1).disk_number);
	}
	add_disk(3, "naa." NAA);
	assert_int_not_equal(facts(3).disk, facts(0).disk);
}

TEST(partition_of_a_map_is_the_same_as_that_of_a_path)
{
	add_disk(0, "naa." NAA);
	add_partition(1, 0, "12", "2048");
	add_mapped(2, "mpath-3" NAA, "");
	add_mapped(3, "part12-mpath-3" NAA, "9:2 2048");
	for (unsigned minor = 1; minor <= 3; minor += 2) {
		assert_int_equal(facts(minor).identity,
				 device_identity(IDENTITY_WWID, "naa." NAA "-part12", 0));
		expect_position(minor, 0, 2048);
	}
}

TEST(other_names_are_no_identity)
{
	static const char *const uuids[] =
	    {"",       "mpath-", "mpath-3",	     "mpath-3ware_disk",     "mpath-1ATA_QEMU",
	     "part1-", "LVM-",	 "LVM-short-pvmove", ("part1-" GROUP VOLUME)};

	for (size_t i = 0; i < sizeof(uuids) / sizeof(uuids[0]); i++) {
		add_mapped(0, uuids[i], "");
		assert_int_equal(facts(0).identity, 0);
		assert_int_not_equal(facts(0).disk, 0);
	}
	add_disk(1, "t10.ATA QEMU HARDDISK QM00001");
	add_mapped(2, "mpath-1ATA_QEMU_HARDDISK_QM00001", "");
	set(2, "slaves/path/dev", "9:1");
	assert_int_equal(facts(1).identity | facts(2).identity, 0);
	expect_position(2, 1, 0);
	assert_int_equal(facts(99).disk, 0);
}

TEST(volume_keeps_its_identity_in_another_group_and_when_hidden)
{
	static const char *const uuids[] = {GROUP VOLUME, IMPORTED VOLUME, GROUP VOLUME "-real"};

	add_disk(0, "naa." NAA);
	for (size_t i = 0; i < sizeof(uuids) / sizeof(uuids[0]); i++) {
		add_mapped(1, uuids[i], "9:0 2048");
		assert_int_equal(facts(1).identity, device_identity(IDENTITY_VOLUME, VOLUME, 0));
		assert_int_not_equal(facts(1).disk, facts(0).disk);
		expect_position(1, 1, 0);
	}
}

TEST(layers_of_a_volume_differ)
{
	static const char *const uuids[] = {GROUP VOLUME, GROUP VOLUME "-real", GROUP VOLUME "-cow",
					    GROUP VOLUME "-pvmove"};

	set(1, "holders/origin/dev", "9:0");
	for (unsigned minor = 0; minor < sizeof(uuids) / sizeof(uuids[0]); minor++) {
		add_mapped(minor, uuids[minor], "");
		assert_int_not_equal(facts(minor).identity, 0);
		for (unsigned other = 0; other < minor; other++)
			assert_int_not_equal(facts(minor).identity, facts(other).identity);
	}
}

TEST(linear_mappings_lead_to_the_first_named_device)
{
	add_disk(0, "");
	add_partition(1, 0, "1", "100");
	add_mapped(2, "", "9:1 20");
	add_mapped(3, "other", "9:2 3");
	expect_position(3, 0, 123);
	add_mapped(2, GROUP VOLUME, "9:1 20");
	expect_position(3, 2, 3);
	assert_int_equal(facts(3).identity, 0);
	add_mapped(2, "mpath-3" NAA, "9:1 20");
	expect_position(3, 2, 3);
	assert_int_not_equal(facts(3).disk, facts(0).disk);
	add_mapped(2, "", "9:3 0");
	assert_int_not_equal(facts(3).disk, 0);
}

TEST(clones_in_one_table_lose_their_identity)
{
	struct external_device devices[5];

	add_mapped(0, GROUP VOLUME, "");
	add_mapped(1, IMPORTED VOLUME, "");
	add_mapped(2, GROUP VOLUME, "");
	add_disk(3, "naa." NAA);
	add_disk(4, "naa." NAA);
	for (unsigned minor = 0; minor < 5; minor++)
		devices[minor] = facts(minor);
	device_facts_drop_duplicates(devices, 5);
	for (unsigned minor = 0; minor < 5; minor++)
		assert_int_equal(devices[minor].identity, minor < 3 ? 0 : facts(3).identity);
}

TEST(only_a_volume_with_the_logs_uuid_belongs_to_it)
{
	add_mapped(0, GROUP VOLUME, "");
	add_mapped(1, "log", "");
	assert_true(facts_at(0, 0, GROUP VOLUME).is_volume_of_log);
	assert_false(facts_at(0, 0, IMPORTED VOLUME).is_volume_of_log);
	assert_false(facts(0).is_volume_of_log);
	assert_false(facts_at(1, 0, "log").is_volume_of_log);
}

static int setup(void **state)
{
	(void)state;
	return mount("none", "/sys/dev/block", "tmpfs", 0, NULL);
}

static int teardown(void **state)
{
	(void)state;
	return umount("/sys/dev/block");
}

TEST_SETUP(setup);
TEST_TEARDOWN(teardown);

int main(void)
{
	if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
		return EXIT_SKIPPED;
	return run_registered_tests();
}
