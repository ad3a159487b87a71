/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which legs the preloaded tables keep. The lines are those of LVM 2.02 and dmsetup, and device-mapper is a stand-in. */
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>

#include "daemon/port/system/device.h"
#include "daemon/port/system/sysfs.h"
#include "tests/unit/runner.h"

/* The mirror 253:9 lies below 253:10. Its legs 253:1 to 253:3 lie on the disks 8:1 to 8:3. */
enum { MIRROR = 9, HOLDER = 10 };

static const char *inactive[HOLDER + 1][2]; /* the type and the line of a table's only target */

int __real_open64(const char *path, int flags, ...);
int __wrap_open64(const char *path, int flags, ...);
int __wrap_ioctl(int fd, unsigned long command, struct dm_ioctl *request);
void __wrap_sysfs_visit(dev_t device, const char *directory, sysfs_visit_fn *visit, void *context);

int __wrap_open64(const char *path, int flags, ...)
{
	return __real_open64(strcmp(path, "/dev/mapper/control") == 0 ? "/dev/null" : path, flags, 0600);
}

int __wrap_ioctl(int fd, unsigned long command, struct dm_ioctl *request)
{
	const char *const *table = inactive[minor(request->dev)];
	struct dm_target_spec target = {.length = 1};

	(void)fd;
	assert_int_equal(command, DM_TABLE_STATUS);
	assert_true((request->flags & DM_STATUS_TABLE_FLAG) &&
		    (request->flags & DM_QUERY_INACTIVE_TABLE_FLAG));
	request->target_count = table[0] != NULL;
	if (table[0] != NULL) {
		memcpy(target.target_type, table[0], strlen(table[0]));
		memcpy(mempcpy((char *)request + request->data_start, &target, sizeof(target)), table[1],
		       strlen(table[1]) + 1);
	}
	return 0;
}

void __wrap_sysfs_visit(dev_t device, const char *directory, sysfs_visit_fn *visit, void *context)
{
	if (strcmp(directory, "holders") == 0)
		visit(context, makedev(253, HOLDER));
	else
		visit(context, makedev(8, minor(device)));
}

static leg_mask_t legs_after(unsigned device, const char *type, const char *line)
{
	const struct target_layout target = {.device = {253, MIRROR},
					     .legs = {{{253, 1}, 0}, {{253, 2}, 0}, {{253, 3}, 0}},
					     .leg_count = 3};

	memset((void *)inactive, 0, sizeof(inactive));
	inactive[device][0] = type;
	inactive[device][1] = line;
	return device_preloaded_legs(&(struct port_config){0}, &target);
}

TEST(a_table_without_devices_keeps_no_leg)
{
	assert_int_equal(legs_after(MIRROR, NULL, NULL), 0);
	assert_int_equal(legs_after(MIRROR, "error", ""), 0);
}

TEST(a_plain_table_keeps_the_legs_that_it_lies_on_or_bypasses)
{
	assert_int_equal(legs_after(MIRROR, "linear", "253:2 0"), 2);
	assert_int_equal(legs_after(MIRROR, "linear", "8:1 2048"), FIRST_LEG);
	assert_int_equal(legs_after(MIRROR, "linear", "8:11 2048"), 0);
	assert_int_equal(legs_after(MIRROR, "striped", "2 128 8:7 2048 8:3 2048"), 4);
}

/* A new first leg may be the old one under another name, so the further legs say nothing. */
TEST(a_mirror_keeps_only_its_first_leg)
{
	assert_int_equal(legs_after(MIRROR, "mirror",
				    "userspace 4 u clustered-disk 8:1 4096 2 253:2 0 253:3 0"),
			 2);
	assert_int_equal(legs_after(MIRROR, "mirror",
				    "userspace 3 u clustered-core 8 2 253:3 0 253:1 0 1 handle_errors"),
			 4);
	assert_int_equal(legs_after(MIRROR, "mirror", "disk 2 253:4 1024 2 8:32 0 253:2 0"), 0);
}

TEST(a_device_on_top_counts_if_it_leaves_the_mirror)
{
	assert_int_equal(legs_after(HOLDER, "linear", "8:1 2048"), FIRST_LEG);
	assert_int_equal(legs_after(HOLDER, "striped", "2 128 253:9 0 8:2 2048"), 0);
}
