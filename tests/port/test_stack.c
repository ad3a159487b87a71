/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The order in which the table helper changes the devices above the legs, and their flag for stable pages. device.h is a fake. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/sysmacros.h>

#include "daemon/port/system/sysfs.h"
#include "daemon/tables/cache_anchor.h"
#include "daemon/tables/failure.h"
#include "daemon/tables/read_hold.h"
#include "daemon/tables/shortcut.h"
#include "daemon/tables/spread.h"
#include "daemon/tables/stack.h"
#include "daemon/tables/standby.h"
#include "daemon/tables/suspend_timeout.h"
#include "daemon/tables/write_counters.h"
#include "tests/unit/runner.h"

/* --- fakes --- */

/* The minor number of a device is its index. */
#define MAJOR 254

static struct fake {
	struct device device;
	struct table_line inactive;
	unsigned below, below_inactive; /* a bit for each device in the table */
	bool is_stable, is_doomed, refuses_tables, refuses_swap, has_error_target, has_counters, is_read_only;
} fakes[DEVICES];

static const struct device_number LEG_NUMBERS[LEGS] = {{MAJOR, 0}, {MAJOR, 1}};
static struct table_plan plan;
static bool has_loop_devices, anchor_allows_discards, holds_reads;
static unsigned exposures, flushed_suspends; /* the latter has a bit for each device */
static char steps[1024];

static unsigned index_of(const char *name)
{
	char known[DEVICE_NAME_BYTES];

	for (unsigned index = 0; index < DEVICES; index++) {
		device_name(plan.name, index, known);
		if (strcmp(name, known) == 0)
			return index;
	}
	fail_msg("%s is no device of the mirror", name);
	return 0;
}

static void note(const char *action, const char *name)
{
	size_t used = strlen(steps);

	(void)snprintf(steps + used, sizeof(steps) - used, "%s %s, ", action, name);
}

int device_identify(const char *name, const char *uuid, struct device_identity *ret_identity)
{
	(void)name, (void)uuid;
	*ret_identity = (struct device_identity){.exists = false};
	return 0;
}

int device_read(const char *name, const char *uuid, struct device *ret_device)
{
	(void)uuid;
	*ret_device = fakes[index_of(name)].device;
	return 0;
}

int device_read_status(const char *name, struct table_line *ret_status)
{
	const struct table_line *line = &fakes[index_of(name)].device.line;
	const char *first = strstr(line->parameters, "254:");

	assert_non_null(first);
	*ret_status = *line;
	ret_status->parameters[0] = '\0';
	if (!table_line_is_mirror(line))
		return 0;
	(void)snprintf(ret_status->parameters, sizeof(ret_status->parameters),
		       "2 %.*s 254:99 1/1 1 AA 1 core", (int)strcspn(first, " "), first);
	return 0;
}

int device_create(const char *name, const char *uuid, struct device *ret_device)
{
	unsigned index = index_of(name);

	(void)uuid;
	assert_false(fakes[index].device.exists);
	*ret_device = fakes[index].device = (struct device){.exists = true, .number = {MAJOR, index}};
	return 0;
}

int device_load(const char *name, const struct table_line *lines, size_t count)
{
	struct fake *fake = &fakes[index_of(name)];

	if (fake->refuses_tables)
		return failure_set(-EINVAL, "%s is refused", name);
	note("load", name);
	fake->below_inactive = 0;
	for (size_t i = 0; i < count; i++)
		for (const char *at = lines[i].parameters; (at = strstr(at, "254:")) != NULL; at++)
			fake->below_inactive |= 1U << strtoul(at + 4, NULL, 10);
	for (unsigned index = 0; index < DEVICES; index++)
		assert_true(!(fake->below_inactive >> index & 1) ||
			    (fakes[index].device.live && !fakes[index].is_doomed));
	fake->has_error_target = false;
	for (size_t i = 0; i < count; i++)
		fake->has_error_target |= strcmp(lines[i].type, "error") == 0;
	fake->inactive = lines[0];
	fake->device.loaded = true;
	return 0;
}

int device_switch(enum device_action action, const char *name, bool flush, bool internal)
{
	struct fake *fake = &fakes[index_of(name)];

	(void)internal;
	if (action == DEVICE_SUSPEND && flush)
		flushed_suspends |= 1U << index_of(name);
	note(action == DEVICE_SUSPEND ? "suspend" : "resume", name);
	if (action == DEVICE_RESUME && fake->device.loaded && fake->refuses_swap) {
		fake->device.loaded = false;
		fake->device.suspended = true;
		return failure_set(-EINVAL, "%s is refused", name);
	}
	fake->device.suspended = action == DEVICE_SUSPEND;
	if (action == DEVICE_SUSPEND || !fake->device.loaded)
		return 0;
	fake->device.live = true;
	fake->device.loaded = fake->is_stable = false;
	fake->device.line = fake->inactive;
	fake->below = fake->below_inactive;
	for (unsigned index = 0; index < DEVICES; index++)
		fake->is_stable |= (fake->below >> index & 1) && fakes[index].is_stable;
	return 0;
}

int device_clear(const char *name)
{
	fakes[index_of(name)].device.loaded = false;
	fakes[index_of(name)].below_inactive = 0;
	return 0;
}

int device_set_read_only(struct device_number number, bool is_read_only)
{
	fakes[number.minor].is_read_only = is_read_only;
	return 0;
}

int device_message(const char *name, const char *message, char **ret_response)
{
	(void)ret_response;
	assert_string_equal(message, "@cancel_deferred_remove");
	assert_true(fakes[index_of(name)].device.exists);
	note("hold", name);
	fakes[index_of(name)].is_doomed = false;
	return 0;
}

int device_remove(const char *name, bool deferred)
{
	unsigned index = index_of(name);

	note("remove", name);
	assert_false(fakes[index].has_counters);
	for (unsigned user = 0; user < DEVICES; user++)
		if (fakes[user].below >> index & 1) {
			assert_true(deferred);
			fakes[index].is_doomed = true;
			return 0;
		}
	fakes[index] = (struct fake){.below = 0};
	return 0;
}

int suspend_thread_start(struct suspend_thread *suspend, const struct device_spec *spec)
{
	suspend->spec = spec;
	return device_switch(DEVICE_SUSPEND, spec->name, spec->flush, spec->internal);
}

void suspend_thread_await_drain(struct suspend_thread *suspend, struct device_number device)
{
	if (suspend->spec == NULL)
		return;
	assert_int_equal(device.minor, index_of(suspend->spec->name));
	note("drain", suspend->spec->name);
}

int suspend_thread_join(struct suspend_thread *suspend)
{
	if (suspend->spec != NULL)
		note("join", suspend->spec->name);
	return 0;
}

bool sysfs_read_number(dev_t device, const char *name, uint64_t *ret_number)
{
	assert_string_equal(name, "queue/stable_writes");
	*ret_number = fakes[minor(device)].is_stable;
	return major(device) == MAJOR;
}

/* Each write pauses the device's I/O. */
int sysfs_write_number(dev_t device, const char *name, uint64_t number)
{
	assert_string_equal(name, "queue/stable_writes");
	assert_int_not_equal(fakes[minor(device)].is_stable, number);
	fakes[minor(device)].is_stable = number;
	return 0;
}

bool cache_anchor_get(const struct table_plan *unused, bool allows_discards, struct cache_anchor *ret_anchor)
{
	(void)unused;
	anchor_allows_discards = allows_discards;
	ret_anchor->number = (struct device_number){MAJOR, DEVICE_ANCHOR};
	table_line_linear(ret_anchor->number, 0, 8, &ret_anchor->line);
	fakes[DEVICE_ANCHOR].device.live = has_loop_devices;
	return has_loop_devices;
}

void cache_anchor_expose(const struct cache_anchor *anchor)
{
	(void)anchor;
	exposures++;
}

void cache_anchor_hide(const struct cache_anchor *anchor)
{
	(void)anchor;
}

void suspend_timeout_start(struct suspend_timeout *timeout, unsigned ms, const struct device_number *draining)
{
	(void)timeout, (void)ms, (void)draining;
}

void suspend_timeout_stop(struct suspend_timeout *timeout)
{
	(void)timeout;
}

void write_counters_create(const char *name, const struct table_plan *unused)
{
	(void)unused;
	fakes[index_of(name)].has_counters = true;
}

void write_counters_delete(const char *name)
{
	assert_true(fakes[index_of(name)].device.exists);
	fakes[index_of(name)].has_counters = false;
}

void write_counters_take(const char *name, const struct table_plan *unused, struct route_runs *ret_written)
{
	(void)name, (void)unused, (void)ret_written;
}

int device_rename(const char *name, const char *new_name, bool internal)
{
	(void)internal;
	fail_msg("%s is renamed to %s", name, new_name);
	return 0;
}

bool device_has_node(const char *name, struct device_number number)
{
	(void)name, (void)number;
	return true;
}

int device_make_node(const char *name, struct device_number number)
{
	(void)name, (void)number;
	return 0;
}

bool read_hold_is_requested(void)
{
	return holds_reads;
}

void device_wait_for_sync_count(const char *name)
{
	(void)name;
}

void device_load_target_module(const char *target)
{
	(void)target;
}

void device_disable_udev_sync(void)
{
}

void device_update_nodes(void)
{
}

/* --- steps --- */

static void update(void)
{
	steps[0] = '\0';
	assert_int_equal(stack_update(&plan, FIRST_LEGS, LEG_NUMBERS), 0);
}

/* Two legs in sync. Each later update is a reload. */
static void activate(bool has_anchor, leg_set_t preferred)
{
	memset(fakes, 0, sizeof(fakes));
	for (unsigned leg = 0; leg < LEGS_MIN; leg++)
		fakes[leg].device = (struct device){.exists = true, .live = true, .number = LEG_NUMBERS[leg]};
	has_loop_devices = has_anchor;
	holds_reads = false;
	plan = (struct table_plan){.name = "m",
				   .listed = FIRST_LEGS,
				   .preferred = preferred,
				   .size_bytes = 64 << 20,
				   .region_bytes = 512 << 10,
				   .shortcut = true,
				   .replace = true,
				   .legs = {[2].state = LEG_OUT, [3].state = LEG_OUT}};
	update();
}

static void route_writes(void)
{
	static struct route_plan route = {.is_first = true,
					  .patience_ms = 100,
					  .runs = {.count = 1, .items = {{0, 1}}}};

	route.tables = plan;
	assert_int_equal(shortcut_apply(&route), 0);
}

/* --- the order --- */

TEST(reload_loads_all_tables_first_and_resumes_flushes_last)
{
	activate(true, 0);
	update();
	assert_string_equal(steps,
			    "load m:logged, load m:flush, load m:read, suspend m:flush, suspend m:read, "
			    "join m:flush, resume m:logged, resume m:read, resume m:flush, ");
}

/* Hazard K31. */
TEST(held_flushes_fail_only_when_no_old_table_takes_writes)
{
	activate(true, 0);
	route_writes();
	plan.fail_held = true;
	update();
	assert_non_null(strstr(steps, "join m:direct, suspend m:logged, suspend m:flush, resume m:logged, "));
	assert_int_equal(flushed_suspends, 1U << DEVICE_DIRECT | 1U << DEVICE_LOGGED | 1U << DEVICE_FLUSH);
}

/* That reload has given the logged mirror its new table already, and writes may be waiting in it. */
TEST(held_flushes_fail_without_a_second_suspend_of_a_stopped_mirror)
{
	activate(true, 0);
	assert_int_equal(stack_suspend(&plan, FIRST_LEGS), 0);
	plan.fail_held = true;
	update();
	assert_non_null(strstr(steps, "resume m:logged, "));
	assert_null(strstr(steps, "suspend m:logged, "));
}

TEST(flushes_go_to_a_mirror_of_their_own)
{
	activate(true, 0);
	assert_true(table_line_equal(&fakes[DEVICE_FLUSH].device.line, &fakes[DEVICE_LOGGED].device.line));
	assert_int_equal(fakes[DEVICE_MIRROR].below,
			 1U << DEVICE_READER | 1U << DEVICE_ROUTE | 1U << DEVICE_FLUSH);
}

TEST(stop_suspends_flushes_before_the_logged_mirror)
{
	activate(true, 0);
	steps[0] = '\0';
	assert_int_equal(stack_suspend(&plan, FIRST_LEGS), 0);
	assert_string_equal(steps, "suspend m:flush, suspend m:read, join m:flush, suspend m:logged, ");
	update();
	for (unsigned index = 0; index < DEVICES; index++)
		assert_false(fakes[index].device.suspended);
}

/* A device without a table would complete each flush at once. */
TEST(flushes_go_to_the_logged_mirror_until_a_reload_creates_their_own)
{
	activate(true, 0);
	fakes[DEVICE_FLUSH] = (struct fake){.below = 0};
	plan.replace = false;
	plan.restack_s = 1;
	update();
	assert_true(fakes[DEVICE_MIRROR].below >> DEVICE_LOGGED & 1);
	plan.replace = true;
	update();
	assert_true(fakes[DEVICE_MIRROR].below >> DEVICE_FLUSH & 1);
}

TEST(only_reads_of_the_source_continue_while_routed_writes_drain)
{
	activate(true, 0);
	route_writes();
	update();
	assert_non_null(
	    strstr(steps, "suspend m:direct, drain m:direct, suspend m:read, join m:direct, join m:flush, "
			  "resume m:logged, resume m:read, resume m:direct, resume m:flush, "));
	assert_true(shortcut_result()->is_clean);
	activate(true, leg_bit(1));
	route_writes();
	update();
	assert_non_null(strstr(steps, "suspend m:direct, suspend m:read, join m:direct, "));
}

TEST(reads_of_the_only_leg_in_sync_continue_while_routed_writes_drain)
{
	activate(true, 0);
	plan.legs[1].state = LEG_OUT;
	update();
	assert_string_equal(fakes[DEVICE_READER].device.line.type, "linear");
	route_writes();
	update();
	assert_non_null(strstr(steps, "suspend m:direct, drain m:direct, suspend m:read, join m:direct, "));
}

TEST(no_read_reaches_a_mirror_target_on_a_kernel_that_crashes_on_retries)
{
	static const struct {
		leg_set_t preferred;
		unsigned device;
	} rows[] = {{0, 0}, {1 << 1, 1}, {FIRST_LEGS, DEVICE_SPREAD}};
	char target[32];

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		activate(true, rows[i].preferred);
		plan.no_retries = true;
		update();
		assert_string_equal(fakes[DEVICE_READER].device.line.type, "linear");
		(void)snprintf(target, sizeof(target), "%d:%u 0", MAJOR, rows[i].device);
		assert_string_equal(fakes[DEVICE_READER].device.line.parameters, target);
		route_writes();
		update();
		assert_int_equal(strstr(steps, "drain m:direct") != NULL, rows[i].device == plan.source);
	}
}

TEST(refused_table_suspends_nothing_and_keeps_its_message)
{
	activate(true, FIRST_LEGS);
	fakes[DEVICE_READER].refuses_tables = true;
	assert_int_equal(stack_update(&plan, FIRST_LEGS, LEG_NUMBERS), -EINVAL);
	assert_string_equal(failure_text(), "m:read is refused");
	for (unsigned index = 0; index < DEVICES; index++)
		assert_false(fakes[index].device.suspended);
	assert_true(fakes[DEVICE_SPREAD].is_doomed);
}

TEST(flushes_continue_if_the_kernel_rejects_both_tables_at_the_swap)
{
	activate(true, 0);
	fakes[DEVICE_LOGGED].refuses_swap = fakes[DEVICE_FLUSH].refuses_swap = true;
	assert_int_equal(stack_update(&plan, FIRST_LEGS, LEG_NUMBERS), -EINVAL);
	for (unsigned index = 0; index < DEVICES; index++)
		assert_false(fakes[index].device.suspended);
}

TEST(no_reload_resumes_reads_after_a_rejection_even_if_it_fails)
{
	for (unsigned fails = 0; fails <= 1; fails++) {
		activate(true, 0);
		route_writes();
		holds_reads = true;
		fakes[DEVICE_LOGGED].refuses_swap = fails;
		assert_int_equal(stack_update(&plan, FIRST_LEGS, LEG_NUMBERS), fails ? -EINVAL : -ECANCELED);
		for (unsigned index = 0; index < DEVICES; index++)
			assert_int_equal(fakes[index].device.suspended, index == DEVICE_READER);
		/* Such a plan has suspended the rejected leg before it gets here. */
		plan.replace = false;
		update();
		assert_false(fakes[DEVICE_READER].device.suspended);
	}
}

/* The fake device_remove() fails the test if its device still has write counters (hazard W5). */
TEST(write_counters_are_deleted_before_their_device_is_replaced_or_removed)
{
	activate(true, 0);
	route_writes();
	update();
	route_writes();
	assert_non_null(strstr(steps, "remove m:direct, "));
	assert_true(fakes[DEVICE_DIRECT].has_counters);
	assert_int_equal(stack_remove(&plan), 0);
	assert_false(fakes[DEVICE_DIRECT].device.exists);
}

/* --- NAME:spread --- */

TEST(spread_device_is_held_only_during_a_plan)
{
	activate(true, FIRST_LEGS);
	update();
	assert_int_equal(fakes[DEVICE_SPREAD].below, FIRST_LEGS);
	assert_true(fakes[DEVICE_READER].below >> DEVICE_SPREAD & 1);
	assert_true(fakes[DEVICE_SPREAD].is_doomed);
	steps[0] = '\0';
	assert_int_equal(stack_remove(&plan), 0);
	assert_string_equal(steps, "remove m, hold m:spread, remove m:route, remove m:read, remove m:spread, "
				   "remove m:flush, remove m:logged, ");
}

TEST(source_is_read_if_the_spread_device_cannot_be_made)
{
	activate(true, 0);
	assert_false(fakes[DEVICE_SPREAD].device.exists);
	plan.preferred = FIRST_LEGS;
	fakes[DEVICE_SPREAD].refuses_tables = true;
	update();
	assert_string_equal(spread_failure(), "m:spread is refused");
	assert_int_equal(fakes[DEVICE_READER].below, 1U << 0 | 1U << DEVICE_LOGGED);
	assert_false(fakes[DEVICE_SPREAD].device.exists);
}

/* --- a standby --- */

static void assert_protected(bool is_protected)
{
	unsigned held = fakes[DEVICE_STANDBY].below_inactive;

	assert_int_equal(fakes[DEVICE_STANDBY].device.exists, is_protected);
	assert_false(fakes[DEVICE_STANDBY].device.live);
	for (unsigned index = 0; index < DEVICES; index++)
		held |= fakes[index].below;
	for (unsigned index = 0; index < DEVICE_STANDBY; index++) {
		if (!fakes[index].device.exists)
			continue;
		assert_int_equal(fakes[index].is_read_only, is_protected);
		assert_true(!is_protected || (held >> index & 1));
	}
}

static void change_role(bool is_standby)
{
	plan.standby = is_standby;
	plan.replace = false;
	plan.restack_s = 1;
	update();
	standby_protect(&plan);
}

TEST(internal_devices_are_held_and_read_only_exactly_while_the_top_is_absent)
{
	activate(true, FIRST_LEGS);
	route_writes();
	standby_protect(&plan);
	assert_protected(false);
	change_role(true);
	assert_protected(true);
	change_role(false);
	assert_protected(false);
	change_role(true);
	assert_int_equal(stack_remove(&plan), 0);
	assert_false(fakes[DEVICE_STANDBY].device.exists);
}

TEST(devices_that_cannot_be_held_are_still_made_read_only)
{
	activate(true, 0);
	fakes[DEVICE_STANDBY].refuses_tables = true;
	change_role(true);
	assert_true(fakes[DEVICE_READER].is_read_only && fakes[0].is_read_only);
	fakes[DEVICE_STANDBY].refuses_tables = false;
	standby_protect(&plan);
	assert_protected(true);
}

/* --- the write cache flag --- */

TEST(anchor_is_exposed_only_if_the_source_lacks_its_own)
{
	activate(true, 0);
	exposures = 0;
	update();
	assert_int_equal(exposures, 1);
	fakes[plan.source].device.has_tail = true;
	update();
	assert_int_equal(exposures, 1);
}

/* --- discards --- */

TEST(discards_are_refused_in_both_ways_unless_all_legs_are_in_sync)
{
	static const enum leg_state states[] = {LEG_OUT, LEG_BUILDING, LEG_GOOD};

	activate(true, 0);
	for (size_t i = 0; i < sizeof(states) / sizeof(states[0]); i++) {
		plan.legs[1].state = states[i];
		update();
		assert_int_equal(anchor_allows_discards, states[i] == LEG_GOOD);
		assert_int_equal(fakes[DEVICE_LOGGED].has_error_target, states[i] != LEG_GOOD);
	}
}

/* --- stable pages --- */

TEST(flag_is_set_by_an_activation_and_then_left_to_the_administrator)
{
	for (unsigned has_anchor = 0; has_anchor <= 1; has_anchor++) {
		activate(has_anchor, 0);
		assert_true(fakes[DEVICE_MIRROR].is_stable);
		for (unsigned step = 0; step < 4; step++) {
			fakes[DEVICE_MIRROR].is_stable = step < 2;
			plan.restack_s = step % 2;
			update();
			assert_int_equal(fakes[DEVICE_MIRROR].is_stable, step < 2);
		}
	}
}
