/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which leg devices the table helper touches. The devices are fakes, below a mirror that is running. */
#include <errno.h>
#include <string.h>

#include "daemon/port/disk/write_cache.h"
#include "daemon/port/system/sysfs.h"
#include "daemon/tables/apply.h"
#include "daemon/tables/cache_anchor.h"
#include "daemon/tables/stack.h"
#include "daemon/tables/standby.h"
#include "tests/unit/runner.h"

/* --- fakes --- */

static struct device devices[DEVICES];
static leg_set_t unloadable; /* their tables name a dead disk */
static bool is_exposed;
static unsigned protections;

static unsigned index_of(const char *name)
{
	return (unsigned)(name[0] - 'a');
}

struct device_spec spec_of(const struct table_plan *plan, unsigned device)
{
	(void)plan;
	return (struct device_spec){.name = {(char)('a' + device)}};
}

int device_read(const char *name, const char *uuid, struct device *ret_device)
{
	(void)uuid;
	*ret_device = devices[index_of(name)];
	return 0;
}

int layer_read(const struct table_plan *plan, unsigned device, struct layer *ret_layer)
{
	*ret_layer = (struct layer){.spec = spec_of(plan, device), .device = devices[device]};
	return 0;
}

leg_set_t spec_restore_names(const struct table_plan *plan)
{
	leg_set_t existing = 0;

	(void)plan;
	for (unsigned leg = 0; leg < LEGS; leg++)
		existing |= devices[leg].exists ? leg_bit(leg) : 0;
	return existing;
}

int spec_load(const struct device_spec *spec, struct device *device)
{
	unsigned index = index_of(spec->name);

	devices[index].exists = true;
	if (device->live && !spec->replace && table_line_equal(&device->line, &spec->line))
		return 0;
	device->loaded = index >= LEGS || !leg_set_has(unloadable, index);
	return device->loaded ? 0 : -ENXIO;
}

int spec_resume(const struct device_spec *spec, struct device *device)
{
	if (device->loaded)
		*device = (struct device){.exists = true,
					  .live = true,
					  .line = spec->line,
					  .has_tail = spec->tail_count > 0};
	assert_true(is_exposed || spec->tail_count == 0);
	device->suspended = false;
	devices[index_of(spec->name)] = *device;
	return 0;
}

int spec_apply(const struct device_spec *spec, struct device *device)
{
	int error = spec_load(spec, device);

	return error != 0 ? error : spec_resume(spec, device);
}

int spec_remove(const struct table_plan *plan, unsigned device, bool deferred)
{
	(void)plan, (void)deferred;
	devices[device] = (struct device){.exists = false};
	return 0;
}

int device_switch(enum device_action action, const char *name, bool flush, bool internal)
{
	(void)flush, (void)internal;
	devices[index_of(name)].suspended = action == DEVICE_SUSPEND;
	return 0;
}

int stack_read_state(const struct table_plan *plan, enum stack_state *ret_state)
{
	(void)plan;
	*ret_state = STACK_RUNNING;
	return 0;
}

int stack_update(const struct table_plan *plan, leg_set_t legs, const struct device_number numbers[LEGS])
{
	(void)plan, (void)legs, (void)numbers;
	return 0;
}

int stack_suspend(const struct table_plan *plan, leg_set_t legs)
{
	(void)plan, (void)legs;
	return -ENOSYS;
}

int stack_remove(const struct table_plan *plan)
{
	(void)plan;
	return -ENOSYS;
}

void standby_protect(const struct table_plan *plan)
{
	(void)plan;
	protections++;
}

void cache_anchor_prepare(void)
{
}

int cache_anchor_create(const struct table_plan *plan)
{
	(void)plan;
	return -ENOSYS;
}

bool cache_anchor_get(const struct table_plan *plan, bool allows_discards, struct cache_anchor *ret_anchor)
{
	(void)plan;
	assert_true(allows_discards); /* a leg would keep the refusal after the rebuild */
	*ret_anchor = (struct cache_anchor){.line = {.sectors = 8}};
	return true;
}

void cache_anchor_expose(const struct cache_anchor *anchor)
{
	(void)anchor;
	is_exposed = true;
}

void cache_anchor_hide(const struct cache_anchor *anchor)
{
	(void)anchor;
	is_exposed = false;
}

dev_t write_cache_find_gap_below(dev_t device)
{
	return device;
}

const char *sysfs_device_name(dev_t device, char ret_name[SYSFS_NAME_BYTES])
{
	(void)device;
	ret_name[0] = '\0';
	return ret_name;
}

void device_disable_udev_sync(void)
{
}

void device_update_nodes(void)
{
}

/* --- tests --- */

/* The source dies while leg 2 joins, whose first table reads from it. The next plan suspends the source for a vote. */
TEST(test_leg_without_a_table_does_not_block_the_next_plan)
{
	struct table_plan plan = {.name = "data", .listed = FIRST_LEGS, .size_bytes = 1 << 20};

	for (unsigned leg = 0; leg < LEGS; leg++)
		plan.legs[leg].state = leg < LEGS_MIN ? LEG_GOOD : LEG_OUT;
	assert_int_equal(apply_plan(&plan), 0);
	unloadable = leg_bit(2);
	plan.listed |= leg_bit(2);
	assert_int_equal(apply_plan(&plan), -ENXIO);
	assert_true(devices[2].exists);

	plan.listed = FIRST_LEGS;
	plan.legs[0].suspended = true;
	assert_int_equal(apply_plan(&plan), 0);
	assert_true(devices[0].suspended);
	assert_false(devices[2].exists);
}

/* The fake reports a device that drops flushes below each disk, which must not stop a mirror that is running. */
TEST(test_legs_of_release_0_7_get_the_anchor_with_a_reload_unless_their_disk_is_dead)
{
	struct table_plan plan = {.name = "data", .listed = FIRST_LEGS, .size_bytes = 1 << 20};

	memset(devices, 0, sizeof(devices));
	for (unsigned leg = 0; leg < LEGS_MIN; leg++) {
		plan.legs[leg].major = 8;
		devices[leg] = (struct device){.exists = true, .live = true};
		table_line_leg(&plan, leg, (struct device_number){0}, &devices[leg].line);
	}
	unloadable = leg_bit(1);
	assert_int_equal(apply_plan(&plan), 0);
	assert_false(devices[0].has_tail);
	plan.replace = true;
	assert_int_equal(apply_plan(&plan), 0);
	assert_true(devices[0].has_tail && !devices[1].has_tail && !is_exposed);
}

TEST(a_standby_is_protected_after_each_plan_even_if_that_fails)
{
	struct table_plan plan = {.name = "data",
				  .listed = FIRST_LEGS,
				  .size_bytes = 1 << 20,
				  .standby = true};

	memset(devices, 0, sizeof(devices));
	protections = 0;
	unloadable = leg_bit(1);
	assert_int_equal(apply_plan(&plan), -ENXIO);
	unloadable = 0;
	assert_int_equal(apply_plan(&plan), 0);
	assert_int_equal(protections, 2);
}
