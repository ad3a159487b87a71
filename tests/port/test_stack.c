/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The order in which the table helper changes the devices of a mirror, and what it leaves after an error. It runs on tests/model. */
#include <errno.h>
#include <stdio.h>

#include "daemon/tables/apply.h"
#include "daemon/tables/failure.h"
#include "daemon/tables/read_hold.h"
#include "daemon/tables/shortcut.h"
#include "daemon/tables/spread.h"
#include "daemon/tables/suspend_timeout.h"
#include "tests/model/mapper.h"
#include "tests/unit/runner.h"

constexpr uint32_t REGIONS = 128;
constexpr uint32_t REGION_SECTORS = 1024;

static struct mapper_devices devices;
static struct mapping *const mappings = devices.mappings;
static struct table_plan plan;
static bool holds_reads;
static unsigned refused_swaps, exposed_resumes; /* a bit for each device */
static char steps[1024];

/* --- what tests/model/mapper.h needs --- */

static void note(const char *action, unsigned index)
{
	char name[DEVICE_NAME_BYTES];
	size_t used = strlen(steps);

	device_name(plan.name, index, name);
	(void)snprintf(steps + used, sizeof(steps) - used, "%s %s, ", action, name);
}

/* As a daemon whose mirror is in sync. */
static void reply(const struct kernel_output *out)
{
	const uint64_t values[2] = {out->send.type == ULOG_GET_REGION_SIZE  ? REGION_SECTORS
				    : out->send.type == ULOG_GET_SYNC_COUNT ? REGIONS
									    : 0};

	kernel_reply(mapper.kernel, out->send.seq, 0, values,
		     out->send.type == ULOG_GET_RESYNC_WORK ? 16
		     : values[0] != 0			    ? 8
							    : 0);
}

/* No command waits for time to pass. */
static int run_command(unsigned index, enum kernel_command_type type, const struct kernel_table *table)
{
	int error = mapper_start(index, type, table, 1);
	bool has_ended = error != 0;
	struct kernel_output out;

	for (kernel_run(mapper.kernel, 0); kernel_output(mapper.kernel, &out); kernel_run(mapper.kernel, 0)) {
		if (out.type == KERNEL_SEND)
			reply(&out);
		if (out.type == KERNEL_COMMAND_DONE)
			error = out.command.error;
		has_ended |= out.type == KERNEL_COMMAND_DONE;
	}
	assert_true(has_ended);
	mapper_forget_removed(mapper.kernel, &devices, (unsigned)devices.numbers[index]);
	return error;
}

int mapper_command(unsigned index, enum kernel_command_type type, const struct kernel_table *table)
{
	static const char *const actions[KERNEL_STATUS_INACTIVE + 1] = {[KERNEL_LOAD] = "load",
									[KERNEL_SUSPEND_NOFLUSH] = "suspend",
									[KERNEL_SUSPEND] = "flush",
									[KERNEL_RESUME_NOFLUSH] = "resume",
									[KERNEL_RESUME] = "resume",
									[KERNEL_REMOVE] = "remove"};
	const bool resumes = type == KERNEL_RESUME || type == KERNEL_RESUME_NOFLUSH;

	if (actions[type] != nullptr)
		note(actions[type], index);
	/* A leg would keep the refusal after its rebuild. */
	assert_true(type != KERNEL_LOAD || index >= LEGS || devices.anchor_allows_discards);
	/* The kernel would remove NAME:spread in the background, and the disks might still be busy on return. */
	assert_false(type == KERNEL_REMOVE && index == DEVICE_READER && mappings[DEVICE_SPREAD].is_doomed);
	exposed_resumes |= resumes && devices.exposes_anchor ? 1U << index : 0;
	if (!resumes || !mappings[index].inactive.exists || !(refused_swaps >> index & 1))
		return run_command(index, type, table);
	assert_int_equal(run_command(index, KERNEL_SUSPEND_NOFLUSH, nullptr), 0);
	assert_int_equal(run_command(index, KERNEL_CLEAR, nullptr), 0);
	return -EINVAL;
}

int suspend_thread_start(struct suspend_thread *suspend, const struct device_spec *spec)
{
	suspend->spec = spec;
	return device_switch(DEVICE_SUSPEND, spec->name, spec->flush, spec->internal);
}

void suspend_thread_await_drain(struct suspend_thread *suspend, struct device_number device)
{
	if (suspend->spec == nullptr)
		return;
	assert_int_equal(device.minor, devices.numbers[mapper_index(suspend->spec->name)]);
	note("drain", mapper_index(suspend->spec->name));
}

int suspend_thread_join(struct suspend_thread *suspend)
{
	if (suspend->spec != nullptr)
		note("join", mapper_index(suspend->spec->name));
	return 0;
}

/* clang-format off */
void suspend_timeout_start(struct suspend_timeout *, unsigned, const struct device_number *) {}
void suspend_timeout_stop(struct suspend_timeout *) {}
bool read_hold_is_requested(void) { return holds_reads; }
/* clang-format on */

/* --- steps --- */

static void apply(int error)
{
	steps[0] = '\0';
	exposed_resumes = 0;
	assert_int_equal(apply_plan(&plan), error);
	assert_false(mapper.has_stale_nodes);
	assert_false(devices.exposes_anchor);
}

static void update(void)
{
	apply(0);
}

static void stop(void)
{
	plan.suspended = true;
	update();
	plan.suspended = false;
}

/* A bit for each device. */
static unsigned suspended_devices(void)
{
	unsigned suspended = 0;

	for (unsigned index = 0; index < DEVICES; index++)
		suspended |= mapper_info(mapper.kernel, devices.numbers[index]).suspended ? 1U << index : 0;
	return suspended;
}

/* Two legs in sync. Each later update is a reload. A device that drops flushes must not stop a mirror that is running. */
static void activate(bool has_anchor, leg_set_t preferred)
{
	if (mapper.kernel != nullptr)
		kernel_free(mapper.kernel);
	devices = (struct mapper_devices){.anchor_allows_discards = true};
	memset(devices.numbers, -1, sizeof(devices.numbers));
	mapper = (struct mapper){.kernel = kernel_new(&(struct kernel_config){.version = 3,
									      .first_luid = 1,
									      .blocks_per_region = 1}),
				 .devices = &devices,
				 .plan = &plan,
				 .lacks_loop = !has_anchor};
	holds_reads = false;
	refused_swaps = 0;
	plan = (struct table_plan){.name = "m",
				   .listed = FIRST_LEGS,
				   .preferred = preferred,
				   .size_bytes = (uint64_t)REGIONS * REGION_SECTORS * SECTOR_BYTES,
				   .region_bytes = REGION_SECTORS * SECTOR_BYTES,
				   .shortcut = true,
				   .replace = true,
				   .legs = {{.major = 8, .minor = 1},
					    {.major = 8, .minor = 2},
					    {.state = LEG_OUT},
					    {.state = LEG_OUT}}};
	update();
	mapper.flush_gap = 1;
}

static void route_writes(void)
{
	static struct route_plan route = {.is_first = true,
					  .patience_ms = 100,
					  .runs = {.count = 1, .items = {{0, 1}}}};

	route.tables = plan;
	assert_int_equal(shortcut_apply(&route), 0);
	assert_false(mapper.has_stale_nodes);
}

/* --- legs --- */

/* The source dies while leg 2 joins, whose first table reads from it. The next plan suspends the source for a vote. */
TEST(leg_without_a_table_does_not_block_the_next_plan)
{
	activate(true, 0);
	mapper.refused = leg_bit(2);
	plan.listed |= leg_bit(2);
	apply(-ENOPKG);
	assert_true(mappings[2].exists);
	plan.listed = FIRST_LEGS;
	plan.replace = false;
	plan.legs[0].suspended = true;
	update();
	assert_int_equal(suspended_devices(), leg_bit(0));
	assert_false(mappings[2].exists);
}

/* The anchor is exposed for NAME:logged only if the source lacks its own. */
TEST(legs_of_release_0_7_get_the_anchor_with_a_reload_unless_their_disk_is_dead)
{
	for (unsigned dead = 0; dead < LEGS_MIN; dead++) {
		activate(false, 0);
		assert_false(mappings[DEVICE_LOGGED].live.has_tail);
		mapper.lacks_loop = false;
		mapper.refused = leg_bit(dead);
		plan.replace = false;
		update();
		assert_string_equal(steps, "");
		plan.replace = true;
		update();
		assert_true(mappings[!dead].live.has_tail && !mappings[dead].live.has_tail);
		assert_true(leg_set_has(exposed_resumes, !dead));
		assert_int_equal(exposed_resumes >> DEVICE_LOGGED & 1, dead == plan.source);
	}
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
	assert_non_null(strstr(steps, "flush m:direct, drain m:direct, suspend m:read, join m:direct, flush "
				      "m:logged, flush m:flush, resume m:logged, "));
}

/* That reload has given the logged mirror its new table already, and writes may be waiting in it. */
TEST(held_flushes_fail_without_a_second_suspend_of_a_stopped_mirror)
{
	activate(true, 0);
	stop();
	plan.fail_held = true;
	update();
	assert_non_null(strstr(steps, "resume m:logged, "));
	assert_null(strstr(steps, "flush m:logged, "));
}

TEST(flushes_go_to_a_mirror_of_their_own)
{
	activate(true, 0);
	assert_true(table_line_equal(&mappings[DEVICE_FLUSH].live.line, &mappings[DEVICE_LOGGED].live.line));
	assert_int_equal(mappings[DEVICE_MIRROR].live.below,
			 1U << DEVICE_READER | 1U << DEVICE_ROUTE | 1U << DEVICE_FLUSH);
}

TEST(stop_suspends_flushes_before_the_logged_mirror)
{
	activate(true, 0);
	stop();
	assert_string_equal(steps, "suspend m:flush, suspend m:read, join m:flush, suspend m:logged, ");
	update();
	assert_int_equal(suspended_devices(), 0);
}

/* A device without a table would complete each flush at once. */
TEST(flushes_go_to_the_logged_mirror_until_a_reload_creates_their_own)
{
	activate(true, 0);
	assert_int_equal(device_remove("m", false) | device_remove("m:flush", false), 0);
	plan.replace = false;
	plan.restack_s = 1;
	update();
	assert_true(mappings[DEVICE_MIRROR].live.below >> DEVICE_LOGGED & 1);
	plan.replace = true;
	update();
	assert_true(mappings[DEVICE_MIRROR].live.below >> DEVICE_FLUSH & 1);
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
	assert_string_equal(mappings[DEVICE_READER].live.line.type, "linear");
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

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		activate(true, rows[i].preferred);
		plan.no_retries = true;
		update();
		assert_string_equal(mappings[DEVICE_READER].live.line.type, "linear");
		assert_int_equal(mappings[DEVICE_READER].live.below,
				 1U << rows[i].device | 1U << DEVICE_LOGGED);
		route_writes();
		update();
		assert_int_equal(strstr(steps, "drain m:direct") != NULL, rows[i].device == plan.source);
	}
}

TEST(refused_table_suspends_nothing_and_keeps_its_message)
{
	activate(true, FIRST_LEGS);
	mapper.refused = 1U << DEVICE_READER;
	apply(-ENOPKG);
	assert_string_equal(failure_text(), "the module is missing");
	assert_int_equal(suspended_devices(), 0);
	assert_true(mappings[DEVICE_SPREAD].is_doomed);
}

TEST(flushes_continue_if_the_kernel_rejects_both_tables_at_the_swap)
{
	activate(true, 0);
	refused_swaps = 1U << DEVICE_LOGGED | 1U << DEVICE_FLUSH;
	apply(-EINVAL);
	assert_int_equal(suspended_devices(), 0);
}

TEST(no_reload_resumes_reads_after_a_rejection_even_if_it_fails)
{
	for (unsigned fails = 0; fails <= 1; fails++) {
		activate(true, 0);
		route_writes();
		holds_reads = true;
		refused_swaps = fails << DEVICE_LOGGED;
		apply(fails ? -EINVAL : -ECANCELED);
		assert_int_equal(suspended_devices(), 1U << DEVICE_READER);
		/* Such a plan has suspended the rejected leg before it gets here. */
		plan.replace = false;
		update();
		assert_int_equal(suspended_devices(), 0);
	}
}

/* The model ends the test if a device is removed with its write counters (hazard W5). */
TEST(write_counters_are_deleted_before_their_device_is_replaced_or_removed)
{
	activate(true, 0);
	route_writes();
	update();
	route_writes();
	assert_non_null(strstr(steps, "remove m:direct, "));
	assert_true(mappings[DEVICE_DIRECT].has_counters);
	plan.remove = true;
	update();
	assert_false(mappings[DEVICE_DIRECT].exists);
}

/* --- NAME:spread --- */

TEST(spread_device_is_held_only_during_a_plan)
{
	activate(true, FIRST_LEGS);
	update();
	assert_int_equal(mappings[DEVICE_SPREAD].live.below, FIRST_LEGS);
	assert_true(mappings[DEVICE_READER].live.below >> DEVICE_SPREAD & 1);
	assert_true(mappings[DEVICE_SPREAD].is_doomed);
	plan.remove = true;
	update();
	assert_string_equal(steps, "remove m, remove m:route, remove m:read, remove m:flush, remove "
				   "m:logged, remove m-leg0, remove m-leg1, ");
	assert_false(mappings[DEVICE_SPREAD].exists);
}

TEST(source_is_read_if_the_spread_device_cannot_be_made)
{
	activate(true, 0);
	assert_false(mappings[DEVICE_SPREAD].exists);
	plan.preferred = FIRST_LEGS;
	mapper.refused = 1U << DEVICE_SPREAD;
	update();
	assert_string_equal(spread_failure(), "the module is missing");
	assert_int_equal(mappings[DEVICE_READER].live.below, 1U << 0 | 1U << DEVICE_LOGGED);
	assert_false(mappings[DEVICE_SPREAD].exists);
}

/* --- a standby --- */

static void assert_protected(bool is_protected)
{
	unsigned held = mappings[DEVICE_STANDBY].inactive.below;

	assert_int_equal(mappings[DEVICE_STANDBY].exists, is_protected);
	assert_false(mappings[DEVICE_STANDBY].live.exists);
	for (unsigned index = 0; index < DEVICES; index++)
		held |= mappings[index].live.below;
	for (unsigned index = 0; index < DEVICE_STANDBY; index++) {
		if (!mappings[index].exists)
			continue;
		assert_int_equal(mappings[index].is_read_only, is_protected);
		assert_true(!is_protected || (held >> index & 1));
	}
}

static void change_role(bool is_standby)
{
	plan.standby = is_standby;
	plan.replace = false;
	plan.restack_s = 1;
	update();
}

TEST(internal_devices_are_held_and_read_only_exactly_while_the_top_is_absent)
{
	activate(true, FIRST_LEGS);
	route_writes();
	plan.standby = true;
	update();
	assert_protected(false);
	change_role(true);
	assert_protected(true);
	change_role(false);
	assert_protected(false);
	change_role(true);
	plan.remove = true;
	update();
	assert_false(mappings[DEVICE_STANDBY].exists);
}

TEST(devices_that_cannot_be_held_are_still_made_read_only_and_are_held_after_a_failed_plan)
{
	activate(true, 0);
	mapper.refused = 1U << DEVICE_STANDBY;
	change_role(true);
	assert_true(mappings[DEVICE_READER].is_read_only && mappings[0].is_read_only);
	mapper.refused = 1U << DEVICE_LOGGED;
	plan.replace = true;
	apply(-ENOPKG);
	assert_protected(true);
}

/* --- discards --- */

TEST(discards_are_refused_in_both_ways_unless_all_legs_are_in_sync)
{
	static const enum leg_state states[] = {LEG_OUT, LEG_BUILDING, LEG_GOOD};

	activate(true, 0);
	for (size_t i = 0; i < sizeof(states) / sizeof(states[0]); i++) {
		plan.legs[1].state = states[i];
		plan.replace = false;
		update();
		assert_string_equal(mappings[1].live.line.type, states[i] == LEG_GOOD ? "linear" : "delay");
		plan.replace = true;
		update();
		assert_int_equal(devices.anchor_allows_discards, states[i] == LEG_GOOD);
		assert_int_equal(mappings[DEVICE_LOGGED].live.has_error_target, states[i] != LEG_GOOD);
	}
}

/* --- stable pages --- */

TEST(flag_is_set_by_an_activation_and_then_left_to_the_administrator)
{
	for (unsigned has_anchor = 0; has_anchor <= 1; has_anchor++) {
		activate(has_anchor, 0);
		assert_true(mappings[DEVICE_MIRROR].has_stable_writes);
		for (unsigned step = 0; step < 4; step++) {
			mappings[DEVICE_MIRROR].has_stable_writes = step < 2;
			plan.restack_s = step % 2;
			update();
			assert_int_equal(mappings[DEVICE_MIRROR].has_stable_writes, step < 2);
		}
	}
}
