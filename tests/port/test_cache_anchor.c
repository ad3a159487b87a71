/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How the table helper sets up the anchor and its flags. The loop driver, the device and its attributes are fakes. */
#include <errno.h>
#include <linux/loop.h>

#include "daemon/port/disk/write_cache.h"
#include "daemon/port/system/sysfs.h"
#include "daemon/tables/cache_anchor.h"
#include "daemon/tables/spec.h"
#include "tests/unit/call_list.h"

static struct world {
	bool is_live, has_flag, lacks_driver, lacks_module;
	int read_error, discards; /* the latter is negative if it is unknown */
	unsigned failing_step, busy_tries;
} world;
static unsigned steps;

static bool fails(void)
{
	errno = EIO;
	return ++steps == world.failing_step;
}

/* /dev/null, which is device 1:3, stands for the loop device. */
WRAP(int, open64, const char *path, int flags, mode_t mode)
{
	if (strcmp(path, "/dev/loop-control") != 0 && strcmp(path, "/dev/loop5") != 0)
		return __real_open64(path, flags, mode);
	return fails() ? -1 : __real_open64("/dev/null", flags, mode);
}

WRAP(int, ioctl, int fd, unsigned long request, const struct loop_config *config)
{
	assert_true(fd >= 0);
	if (fails())
		return -1;
	if (request == LOOP_CTL_GET_FREE)
		return 5;
	errno = EBUSY;
	return world.busy_tries-- > 0 ? -1 : !note("loop %u|", config->block_size);
}

/* clang-format off */
WRAP(int, access, const char *, int) { return world.lacks_driver ? -1 : 0; }
WRAP(int, memfd_create, const char *name, unsigned flags) { return fails() ? -1 : __real_memfd_create(name, flags); }
WRAP(int, ftruncate64, int, off_t) { return fails() ? -1 : 0; }
WRAP(int, close, int fd) { assert_true(fd >= 0); return __real_close(fd); }
struct device_spec spec_of(const struct table_plan *, unsigned) { return (struct device_spec){}; }
int spec_apply(const struct device_spec *spec, struct device *)
{ return fails() ? -EIO : !note("%s %s|", spec->replace ? "reload" : "load", spec->line.parameters); }
int device_read(const char *, const char *, struct device *ret_device)
{ *ret_device = (struct device){.live = world.is_live, .line.parameters = "old"}; return world.read_error; }
int device_blame_module(enum kernel_module) { return world.lacks_module ? -ENOPKG : 0; }
bool has_write_cache(dev_t) { return world.has_flag; }
unsigned long sysfs_sector_bytes(dev_t) { return 512; }
bool sysfs_read_number(dev_t, const char *, uint64_t *ret_number) { *ret_number = world.discards; return world.discards >= 0; }
int sysfs_write_number(dev_t, const char *name, uint64_t number) { return !note("%s=%d|", name, (int)number); }
int sysfs_write(dev_t, const char *name, const char *text) { return !note("%s=%s|", name, text); }
/* clang-format on */

/* Each write of the flag takes a grace period of the kernel, during which the mirror's I/O may be suspended. */
TEST(only_what_differs_is_changed)
{
	static const struct {
		struct world world;
		uint32_t sector_bytes;
		bool allows_discards;
		const char *calls;
	} CASES[] = {
	    {{.is_live = true}, 0, false, ""},
	    {{.is_live = true, .discards = 1}, 512, true, ""},
	    {{.is_live = true, .discards = -1}, 0, false, ""},
	    {{.is_live = true, .has_flag = true}, 0, false, "queue/write_cache=write through|"},
	    {{.is_live = true, .discards = 1}, 0, false, "queue/discard_max_bytes=0|"},
	    {{.is_live = true}, 4096, true, "loop 4096|load 1:3 0|reload 1:3 0|"},
	    {{.is_live = true, .failing_step = 7}, 4096, true, "loop 4096|reload old|"},
	    {{.busy_tries = 15}, 0, false, "loop 0|load 1:3 0|"},
	};
	struct cache_anchor anchor;

	for (size_t i = 0; i < sizeof(CASES) / sizeof(CASES[0]); i++) {
		const struct table_plan plan = {.sector_bytes = CASES[i].sector_bytes};

		world = CASES[i].world;
		steps = 0;
		assert_true(cache_anchor_get(&plan, CASES[i].allows_discards, &anchor));
		assert_calls(CASES[i].calls);
	}
	cache_anchor_expose(&anchor);
	assert_calls("queue/write_cache=write back|");
	world.read_error = -EIO;
	assert_false(cache_anchor_get(&(struct table_plan){}, false, &anchor));
}

static int create(struct world given)
{
	world = given;
	steps = 0;
	return cache_anchor_create(&(struct table_plan){});
}

TEST(each_failure_has_its_errno)
{
	for (unsigned step = 1; step <= 7; step++) {
		assert_int_equal(create((struct world){.failing_step = step, .lacks_module = true}), -EIO);
		steps = 0;
		cache_anchor_prepare();
	}
	assert_int_equal(create((struct world){.busy_tries = 16}), -EBUSY);
	assert_int_equal(create((struct world){.lacks_driver = true}), -ENODEV);
	assert_int_equal(create((struct world){.lacks_driver = true, .lacks_module = true}), -ENOPKG);
	assert_calls("loop 0|");
}
