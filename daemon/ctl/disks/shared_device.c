/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/disks/shared_device.h"

#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "common/printable.h"
#include "daemon/ctl/say.h"
#include "daemon/port/system/sysfs.h"

#define DEVICE_NAME_BYTES 160

struct search {
	dev_t other, candidate, shared;
};

static void compare(void *context, dev_t disk)
{
	struct search *search = context;

	if (search->shared == 0 && sysfs_is_same_disk(disk, search->candidate))
		search->shared = disk;
}

static void look_for(void *context, dev_t disk)
{
	struct search *search = context;

	search->candidate = disk;
	sysfs_visit_stack(search->other, compare, search);
}

bool shared_device_find(dev_t one, dev_t other, char *ret_name, size_t size)
{
	struct search search = {.other = other};
	char name[DEVICE_NAME_BYTES];

	sysfs_visit_stack(one, look_for, &search);
	if (!sysfs_read(search.shared, "dm/name", name, sizeof(name)))
		(void)snprintf(name, sizeof(name), "the device %u:%u", major(search.shared),
			       minor(search.shared));
	(void)printable(name, ret_name, size);
	return search.shared != 0;
}

void shared_device_warn(const char *one, const char *other)
{
	char shared[DEVICE_NAME_BYTES];
	struct stat a, b;

	if (stat(one, &a) == 0 && stat(other, &b) == 0 && S_ISBLK(a.st_mode) &&
	    shared_device_find(a.st_rdev, b.st_rdev, shared, sizeof(shared)))
		(void)complain("warning: %s and %s both lie on %s, and would fail together", one, other,
			       shared);
}
