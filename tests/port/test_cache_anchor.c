/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When the table helper changes the write cache flag of an existing anchor. The device and its attributes are fakes. */
#include <errno.h>
#include <string.h>

#include "daemon/port/disk/write_cache.h"
#include "daemon/port/system/sysfs.h"
#include "daemon/tables/cache_anchor.h"
#include "daemon/tables/spec.h"
#include "tests/unit/runner.h"

/* --- fakes --- */

static bool flag_is_set;
static unsigned flag_writes;

struct device_spec spec_of([[maybe_unused]] const struct table_plan *plan, [[maybe_unused]] unsigned device)
{
	return (struct device_spec){};
}

int spec_apply([[maybe_unused]] const struct device_spec *spec, [[maybe_unused]] struct device *device)
{
	return -ENOSYS;
}

int device_read([[maybe_unused]] const char *name, [[maybe_unused]] const char *uuid,
		struct device *ret_device)
{
	*ret_device = (struct device){.exists = true, .live = true};
	return 0;
}

int device_blame_module([[maybe_unused]] enum kernel_module module)
{
	return 0;
}

bool has_write_cache([[maybe_unused]] dev_t device)
{
	return flag_is_set;
}

unsigned long sysfs_sector_bytes([[maybe_unused]] dev_t device)
{
	return 512;
}

bool sysfs_read_number([[maybe_unused]] dev_t device, [[maybe_unused]] const char *name, uint64_t *ret_number)
{
	*ret_number = 0;
	return true;
}

int sysfs_write_number([[maybe_unused]] dev_t device, [[maybe_unused]] const char *name,
		       [[maybe_unused]] uint64_t number)
{
	return -ENOSYS;
}

int sysfs_write([[maybe_unused]] dev_t device, const char *name, const char *text)
{
	assert_string_equal(name, "queue/write_cache");
	flag_is_set = strcmp(text, "write back") == 0;
	flag_writes++;
	return 0;
}

/* --- tests --- */

static void get_anchor(bool with_flag)
{
	struct cache_anchor anchor;

	flag_is_set = with_flag;
	flag_writes = 0;
	assert_true(cache_anchor_get(&(struct table_plan){}, false, &anchor));
}

TEST(a_flag_that_a_killed_helper_has_left_set_is_cleared)
{
	get_anchor(true);
	assert_false(flag_is_set);
}

/* Each write of the flag takes a grace period of the kernel, during which the mirror's I/O may be suspended. */
TEST(a_clear_flag_is_not_written)
{
	get_anchor(false);
	assert_int_equal(flag_writes, 0);
}
