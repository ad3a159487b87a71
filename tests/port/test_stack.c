/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The order in which the table helper changes the devices of a mirror, and what it leaves after an error. It runs on tests/model. */
#include <errno.h>
#include <stdio.h>

#include "daemon/tables/apply.h"
#include "daemon/tables/cache_anchor.h"
#include "daemon/tables/failure.h"
#include "daemon/tables/read_hold.h"
#include "daemon/tables/shortcut.h"
#include "daemon/tables/spread.h"
#include "daemon/tables/suspend_timeout.h"
#include "tests/model/mapper.h"
#include "tests/unit/call_list.h"

constexpr uint32_t REGIONS = 128;
constexpr uint32_t REGION_SECTORS = 1024;

static struct mapper_devices devices;
static struct mapping *const mappings = devices.mappings;
static struct table_plan plan;
static bool holds_reads;
static unsigned refused_swaps, exposed_resumes; /* a bit for each device */
static char steps[1024];

/* --- the calls of the steps, of which one can fail --- */

constexpr int FAULT = -ENOLINK;

static unsigned failing_call; /* counts down; the last fails */
static char failed_call[64];
static unsigned renamed,
    taken; /* a bit for each device that has another name, or whose name another one has */
static bool lacks_node, fails_lookups, syncs_with_udev, is_timed;

/* A failure empties the list, which then shows what has followed. */
static bool fails(const char *action, const char *name)
{
	if (failing_call == 0)
		return false;
	if (--failing_call > 0)
		return false;
	(void)snprintf(failed_call, sizeof(failed_call), "%s %s", action, name);
	calls[0] = '\0';
	return failure_set(FAULT, "fault") != 0;
}

static bool change_fails(const char *action, const char *name)
{
	note("%s %s, ", action, name);
	assert_false(syncs_with_udev);
	return fails(action, name);
}

static const char *name_of(struct device_number number)
{
	static struct device_identity found;
	char name[DEVICE_NAME_BYTES];

	for (unsigned index = 0; index < DEVICES; index++) {
		device_name(plan.name, index, name);
		if (device_identify(name, nullptr, &found) == 0 && found.exists &&
		    found.number.major == number.major && found.number.minor == number.minor)
			return found.name;
	}
	return "none";
}

WRAP(int, device_identify, const char *name, const char *uuid, struct device_identity *ret_found)
{
	(void)__real_device_identify(name, uuid, ret_found);
	if (name != nullptr) {
		ret_found->exists = (taken | (ret_found->exists ? ~renamed : 0)) >> mapper_index(name) & 1;
	} else if (fails_lookups && fails("find", strrchr(uuid, '-') + 1)) {
		*ret_found = (struct device_identity){};
		return FAULT;
	} else if (ret_found->exists && renamed >> mapper_index(ret_found->name) & 1) {
		ret_found->name[0] = 'x';
	}
	return 0;
}

WRAP(int, device_read, const char *name, const char *uuid, struct device *ret_device)
{
	*ret_device = (struct device){};
	if (fails("read", name))
		return FAULT;
	return taken >> mapper_index(name) & 1 && strcmp(name, "m") == 0
		   ? -EEXIST
		   : __real_device_read(name, uuid, ret_device);
}

WRAP(int, device_read_status, const char *name, struct table_line *ret_status)
{
	*ret_status = (struct table_line){};
	return fails("status", name) ? FAULT : __real_device_read_status(name, ret_status);
}

WRAP(int, device_load, const char *name, const struct table_line *lines, size_t count)
{
	char action[256] = "load";

	for (size_t i = 0, at = strlen(action); i < count; i++, at = strlen(action))
		if (mapper_index(name) == DEVICE_ROUTE)
			(void)snprintf(action + at, sizeof(action) - at, " %d@%s", (int)lines[i].sectors,
				       strchr(lines[i].parameters, ' ') + 1);
		else
			(void)snprintf(action + at, sizeof(action) - at, "%c%s", i == 0 ? ' ' : '+',
				       lines[i].type);
	note("%s %s, ", action, name);
	return fails("load", name) ? FAULT : __real_device_load(name, lines, count);
}

WRAP(int, device_switch, enum device_action action, const char *name, bool flush, bool internal)
{
	assert_int_equal(internal, strcmp(name, "m") != 0);
	if (change_fails(action == DEVICE_RESUME ? "resume" : flush ? "flush" : "suspend", name))
		return FAULT;
	return __real_device_switch(action, name, flush, internal);
}

/* clang-format off */
WRAP(int, device_create, const char *name, const char *uuid, struct device *ret)
{ return change_fails("create", name) ? FAULT : __real_device_create(name, uuid, ret); }
WRAP(int, device_clear, const char *name)
{ return change_fails("clear", name) ? FAULT : __real_device_clear(name); }
WRAP(int, device_remove, const char *name, bool defers)
{ return change_fails("remove", name) ? FAULT : __real_device_remove(name, defers); }
WRAP(int, device_message, const char *name, const char *text, char **ret)
{ return change_fails("keep", name) ? FAULT : __real_device_message(name, text, ret); }
WRAP(int, device_set_read_only, struct device_number number, bool on)
{ return fails("protect", name_of(number)) ? FAULT : __real_device_set_read_only(number, on); }
WRAP(int, device_rename, const char *name, const char *to, bool)
{ renamed &= ~(1U << mapper_index(name)); return !note("rename to %s, ", to); }
WRAP(int, device_make_node, const char *name, struct device_number)
{ return change_fails("mknod", name) ? FAULT : 0; }
WRAP(bool, device_has_node, const char *, struct device_number) { return !lacks_node; }
WRAP(void, device_load_target_module, const char *target) { note("modprobe %s, ", target); }
WRAP(void, device_disable_udev_sync, void) { syncs_with_udev = false; }
WRAP(void, device_wait_for_sync_count, const char *name)
{ note("count, "); __real_device_wait_for_sync_count(name); }
WRAP(void, cache_anchor_prepare, void) { note("modprobe loop, "); }
WRAP(int, cache_anchor_create, const struct table_plan *)
{ return change_fails("create", "m:anchor") ? FAULT : 0; }
WRAP(bool, cache_anchor_get, const struct table_plan *of, bool discards, struct cache_anchor *ret)
{ note("anchor, "); return __real_cache_anchor_get(of, discards, ret); }
WRAP(void, cache_anchor_expose, const struct cache_anchor *anchor)
{ note("expose, "); __real_cache_anchor_expose(anchor); }
WRAP(int, sysfs_write_number, dev_t device, const char *name, uint64_t on)
{ note("stable=%d, ", (int)on); return __real_sysfs_write_number(device, name, on); }
WRAP(void, write_counters_take, const char *name, const struct table_plan *, struct route_runs *)
{ note("take counters of %s, ", name); }
/* clang-format on */

/* --- what tests/model/mapper.h needs --- */

static void note_step(const char *action, unsigned index)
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
		note_step(actions[type], index);
	/* A leg would keep the refusal after its rebuild. */
	assert_true(type != KERNEL_LOAD || index >= LEGS || devices.anchor_allows_discards);
	/* The kernel would remove NAME:spread in the background, and the disks might still be busy on return. */
	assert_false(type == KERNEL_REMOVE && index == DEVICE_READER && mappings[DEVICE_SPREAD].is_doomed &&
		     strstr(failed_call, "m:spread") == nullptr);
	exposed_resumes |= resumes && devices.exposes_anchor ? 1U << index : 0;
	if (!resumes || !mappings[index].inactive.exists || !(refused_swaps >> index & 1))
		return run_command(index, type, table);
	assert_int_equal(run_command(index, KERNEL_SUSPEND_NOFLUSH, nullptr), 0);
	assert_int_equal(run_command(index, KERNEL_CLEAR, nullptr), 0);
	return failure_set(-EINVAL, "rejected");
}

int suspend_thread_start(struct suspend_thread *suspend, const struct device_spec *spec)
{
	if (fails("thread", spec->name))
		return FAULT;
	suspend->spec = spec;
	suspend->error = device_switch(DEVICE_SUSPEND, spec->name, spec->flush, spec->internal);
	return 0;
}

void suspend_thread_await_drain(struct suspend_thread *suspend, struct device_number device)
{
	if (suspend->spec == nullptr)
		return;
	assert_int_equal(device.minor, devices.numbers[mapper_index(suspend->spec->name)]);
	note("drain, ");
	note_step("drain", mapper_index(suspend->spec->name));
}

int suspend_thread_join(struct suspend_thread *suspend)
{
	if (suspend->spec != nullptr)
		note_step("join", mapper_index(suspend->spec->name));
	return suspend->error != 0 ? failure_set(suspend->error, "fault") : 0;
}

void suspend_timeout_start(struct suspend_timeout *, unsigned ms, const struct device_number *draining)
{
	is_timed = true;
	if (ms > 0)
		note("within %u ms%s ", ms, draining != nullptr ? " of a stall" : "");
}

/* clang-format off */
void suspend_timeout_stop(struct suspend_timeout *) { is_timed = false; }
bool read_hold_is_requested(void) { return holds_reads; }
/* clang-format on */

/* --- steps --- */

static void apply(int error)
{
	steps[0] = calls[0] = '\0';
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

/* Two legs in sync. Each update is a reload. */
static void prepare(bool has_anchor, leg_set_t preferred)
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
	holds_reads = lacks_node = fails_lookups = false;
	refused_swaps = renamed = taken = failing_call = 0;
	failed_call[0] = '\0';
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
}

/* A device that drops flushes must not stop a mirror that is running. */
static void activate(bool has_anchor, leg_set_t preferred)
{
	prepare(has_anchor, preferred);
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

/* --- all calls of a plan, and the failure of each --- */

static struct route_plan routing; /* takes the place of `plan` if it has runs */

/* A word changes the plan or the host. It may name a device. "run" carries out the plan so far. */
static void arrange_word(const char *word, const char *name)
{
	const unsigned index = mapper_index(name);

	/* clang-format off */
#define WORD(text, ...) if (strcmp(word, #text) == 0) { __VA_ARGS__; return; }
	WORD(run, update()) WORD(route, route_writes()) WORD(keep, plan.replace = false)
	WORD(replace, plan.replace = true) WORD(halt, plan.suspended = true, plan.replace = false)
	WORD(go, plan.suspended = false) WORD(stop, plan.stop = true) WORD(remove, plan.remove = true)
	WORD(restack, plan.restack_s = 1) WORD(fail_held, plan.fail_held = true)
	WORD(standby, plan.standby = true) WORD(writer, plan.standby = false)
	WORD(no_shortcut, plan.shortcut = false) WORD(out, plan.legs[1].state = LEG_OUT)
	WORD(building, plan.legs[1].state = LEG_BUILDING) WORD(good, plan.legs[1].state = LEG_GOOD)
	WORD(vote, plan.legs[1].suspended = true) WORD(unvote, plan.legs[1].suspended = false)
	WORD(spread, plan.preferred = FIRST_LEGS) WORD(third, plan.listed |= leg_bit(2))
	WORD(unlist, plan.listed = FIRST_LEGS) WORD(hold, holds_reads = true)
	WORD(no_loop, mapper.lacks_loop = true) WORD(loop, mapper.lacks_loop = false)
	WORD(gap, mapper.flush_gap = 1) WORD(no_node, lacks_node = true)
	WORD(unstable, mappings[DEVICE_MIRROR].has_stable_writes = false) WORD(lookups, fails_lookups = true)
	WORD(taken, taken |= 1U << index) WORD(rename, renamed |= 1U << index)
	WORD(reject, refused_swaps = 1U << index) WORD(drop, (void)device_remove(name, false))
	WORD(suspend, (void)device_switch(DEVICE_SUSPEND, name, false, true))
	WORD(load, (void)device_load(name, &mappings[index].live.line, 1))
	WORD(report, routing.patience_ms = 0) WORD(later, routing.is_first = false)
	WORD(routing, routing = (struct route_plan){plan, {.count = 3,
		.items = {{1, 2}, {REGIONS - 1, 2}, {REGIONS + 2, 1}}}, true, .patience_ms = 100})
	    /* clang-format on */
	    fail_msg("unknown word %s", word);
}

static void arrange(const char *words)
{
	char word[32];

	prepare(true, 0);
	routing.runs.count = 0;
	for (int length; sscanf(words, "%31s%n", word, &length) == 1; words += length) {
		char *name = word;

		(void)strsep(&name, "=");
		arrange_word(word, name != nullptr ? name : "m");
	}
}

static int carry_out(void)
{
	int error;

	steps[0] = calls[0] = '\0';
	syncs_with_udev = true;
	error = routing.runs.count > 0 ? shortcut_apply(&routing) : apply_plan(&plan);
	assert_false(mapper.has_stale_nodes || devices.exposes_anchor || is_timed);
	return error;
}

#define LOADS                                                                                                \
	"load mirror+linear m:logged, count, load mirror m:flush, count, load mirror+linear m:read, count, "
#define SWAPS "suspend m:flush, suspend m:read, resume m:logged, resume m:read, resume m:flush, "
#define RELOAD_FAILS                                                                                         \
	"read m-leg0: = as usual| load m:logged: | suspend m:flush: suspend m:read, | read m-leg0: = as "    \
	"usual| read m:direct: | resume m:logged: clear m:logged, resume m:logged, clear m:read, resume "    \
	"m:read, resume m:flush, | resume m:read: clear m:read, resume m:read, resume m:flush, | resume "    \
	"m:flush: | read m:spread: = as usual| "

static const struct situation {
	const char *words, *calls;
	/*
	 * What follows the failure of a call, or of a later one up to the next entry. The plan ends with that
	 * error, unless "=" says otherwise.
	 */
	const char *failures;
} SITUATIONS[] = {
    {"",
     "modprobe loop, create m:anchor, anchor, expose, create m-leg0, load delay m-leg0, load linear+linear "
     "m-leg0, resume m-leg0, anchor, expose, create m-leg1, load delay m-leg1, load linear+linear m-leg1, "
     "resume m-leg1, anchor, stable=1, create m:logged, load mirror+linear m:logged, count, create m:flush, "
     "load mirror m:flush, count, resume m:logged, create m:read, load mirror+linear m:read, count, resume "
     "m:read, resume m:flush, create m:route, load 131072@0 8@0 m:route, resume m:route, stable=1, create m, "
     "load delay m, resume m, modprobe zero, mknod m, ",
     "read m-leg0: = as usual| create m:logged: | read m-leg0: = as usual| read m:direct: | read m:spread: = "
     "as usual| read m:standby: | "},
    {"no_shortcut",
     "modprobe loop, create m:anchor, anchor, expose, create m-leg0, load delay m-leg0, load linear+linear "
     "m-leg0, resume m-leg0, anchor, expose, create m-leg1, load delay m-leg1, load linear+linear m-leg1, "
     "resume m-leg1, anchor, stable=1, create m:logged, load mirror+linear m:logged, count, create m:flush, "
     "load mirror m:flush, count, resume m:logged, create m:read, load mirror+linear m:read, count, resume "
     "m:read, resume m:flush, stable=1, create m, load delay m, resume m, modprobe zero, mknod m, ",
     "read m-leg0: = as usual| create m:logged: | read m-leg0: = as usual| read m:direct: | read m:spread: = "
     "as usual| read m:standby: | "},
    {"gap",
     "modprobe loop, = EINVAL: the device sda drops flushes, but the disk below it has a write cache. Next: "
     "reload that device, as with multipath -r or lvchange --refresh. If that does not help, remove and "
     "recreate it",
     "read m: = as usual| "},
    {"taken=m", "= EEXIST", ""},
    {"run", "modprobe loop, anchor, " LOADS SWAPS, RELOAD_FAILS "read m-zero: | "},
    {"run keep", "", ""},
    {"run keep no_node", "mknod m, ", ""},
    {"run keep restack",
     "load 131072@0 8@0 m:route, within 1000 ms of a stall resume m:route, load delay m, within 1000 ms of a "
     "stall resume m, ",
     "resume m:route: clear m:route, resume m:route, m:route was not relo| load m: | resume m: clear m, "
     "resume m, m was not reloaded, | read m-zero: | "},
    {"run keep restack reject=m",
     "load 131072@0 8@0 m:route, within 1000 ms of a stall resume m:route, load delay m, within 1000 ms of a "
     "stall resume m, clear m, resume m, = EINVAL: m was not reloaded, because its I/O did not end within 1 "
     "s or the kernel refused the table. Trying again",
     "resume m:route: clear m:route, resume m:route, m:route was not relo| load m: | resume m: clear m, "
     "resume m, m was not reloaded, | clear m: = EUCLEAN| resume m: = as usual| "},
    {"run keep restack unstable",
     "load 131072@0 8@0 m:route, within 1000 ms of a stall resume m:route, load delay m, within 1000 ms of a "
     "stall resume m, stable=0, ",
     "resume m:route: clear m:route, resume m:route, m:route was not relo| load m: | resume m: clear m, "
     "resume m, m was not reloaded, | read m-zero: | "},
    {"run route keep restack no_shortcut",
     "load delay m, within 1000 ms of a stall resume m, remove m:route, remove m:direct, ",
     "resume m: clear m, resume m, m was not reloaded, | read m:route: | status m:direct: = as usual| remove "
     "m:direct: | "},
    {"run keep out",
     "create m-zero, load zero m-zero, resume m-zero, anchor, load delay+linear m-leg1, resume m-leg1, ",
     "resume m-leg1: clear m-leg1, resume m-leg1, | read m: | "},
    {"run keep out run good replace",
     "modprobe loop, anchor, expose, load linear+linear m-leg1, resume m-leg1, anchor, " LOADS SWAPS
     "remove m-zero, ",
     "resume m-leg1: clear m-leg1, resume m-leg1, | read m: | " RELOAD_FAILS "read m-zero: | "},
    {"run keep vote", "suspend m-leg1, ", "read m-leg1: = as usual| read m-leg1: | "},
    {"run keep vote run unvote", "resume m-leg1, ", ""},
    {"run keep vote run replace", "modprobe loop, resume m-leg1, anchor, " LOADS SWAPS "suspend m-leg1, ",
     RELOAD_FAILS "read m-leg1: | "},
    {"run keep vote restack",
     "load 131072@0 8@0 m:route, within 1000 ms of a stall resume m:route, load delay m, within 1000 ms of a "
     "stall resume m, suspend m-leg1, ",
     "read m-leg1: = as usual| read m-leg0: | resume m:route: clear m:route, resume m:route, m:route was not "
     "relo| load m: | resume m: clear m, resume m, m was not reloaded, | read m-leg1: | "},
    {"run keep suspend=m-leg1 halt", "resume m-leg1, suspend m:flush, suspend m:read, suspend m:logged, ",
     "suspend m:flush: suspend m:read, | read m-leg0: = as usual| read m:direct: | "},
    {"run keep suspend=m-leg1 halt vote",
     "resume m-leg1, suspend m:flush, suspend m:read, suspend m:logged, suspend m-leg1, ",
     "read m-leg1: = as usual| read m-leg0: | suspend m:flush: suspend m:read, | read m-leg0: = as usual| "
     "read m:direct: | "},
    {"run keep suspend=m-leg1 halt vote building", "= EBUSY: m cannot be suspended while m-leg1 is",
     "read m-leg1: = as usual| read m-leg0: | "},
    {"run keep building run suspend=m-leg1 halt vote",
     "resume m-leg1, suspend m:flush, suspend m:read, suspend m:logged, suspend m-leg1, ",
     "read m-leg1: = as usual| read m-leg0: | suspend m:flush: suspend m:read, | read m-leg0: = as usual| "
     "read m:direct: | "},
    {"run keep halt run go",
     "anchor, load mirror+linear m:logged, count, load mirror m:flush, count, resume m:logged, load "
     "mirror+linear m:read, count, resume m:read, resume m:flush, ",
     "read m-leg0: = as usual| load m:logged: | read m-leg0: = as usual| read m:direct: | resume m:read: "
     "clear m:read, resume m:read, resume m:flush, | resume m:flush: | read m:spread: = as usual| read "
     "m-zero: | "},
    {"halt", "", ""},
    {"run keep stop lookups", "suspend m-leg0, suspend m-leg1, ", "find leg0: = as usual| find leg0: | "},
    {"run keep third run unlist replace",
     "modprobe loop, anchor, " LOADS SWAPS "remove m-leg2, remove m-zero, ",
     "read m-leg2: = as usual| read m-zero: | " RELOAD_FAILS "read m-leg2: | "},
    {"run keep suspend=m:read", "resume m:read, ", ""},
    {"run keep drop=m drop=m:read",
     "anchor, load mirror+linear m:logged, count, load mirror m:flush, count, create m:read, load "
     "mirror+linear m:read, count, suspend m:flush, resume m:logged, resume m:read, resume m:flush, load "
     "131072@0 8@0 m:route, resume m:route, stable=1, create m, load delay m, resume m, modprobe zero, mknod "
     "m, ",
     "read m-leg0: = as usual| load m:logged: | read m-leg0: = as usual| read m:direct: | resume m:logged: "
     "clear m:logged, resume m:logged, clear m:read, resume m:flush, | resume m:read: clear m:read, resume "
     "m:flush, | read m:direct: clear m:read, resume m:read, resume m:flush, | resume m:flush: | read "
     "m:spread: = as usual| read m:standby: | read m:route: stable=1, | resume m:route: clear m:route, "
     "resume m:route, stable=1, | create m: | "},
    {"run keep load=m-leg0", "clear m-leg0, ", ""},
    {"run drop=m taken=m", "modprobe loop, anchor, " LOADS SWAPS, RELOAD_FAILS "read m-zero: | "},
    {"run keep rename=m rename=m-leg0 rename=m-leg1 taken=m-leg1",
     "rename to m-leg0, rename to m:leg1, rename to m, ", ""},
    {"run route",
     "modprobe loop, anchor, " LOADS "suspend m:flush, suspend m:direct, drain, suspend m:read, resume "
     "m:logged, resume m:read, resume m:direct, resume m:flush, ",
     "read m-leg0: = as usual| load m:logged: | suspend m:flush: suspend m:direct, drain, suspend m:read, | "
     "read m-leg0: = as usual| read m:direct: | suspend m:direct: drain, suspend m:read, | suspend m:read: | "
     "status m:direct: = as usual| resume m:logged: clear m:logged, resume m:logged, resume m:direct, clear "
     "m:read, resume m:read, resume m:flush, | resume m:read: resume m:direct, clear m:read, resume m:read, "
     "resume m:flush, | resume m:flush: | read m:spread: = as usual| read m-zero: | "},
    {"run route fail_held",
     "modprobe loop, anchor, " LOADS "flush m:direct, drain, suspend m:read, flush m:logged, flush m:flush, "
     "resume m:logged, resume m:read, resume m:direct, resume m:flush, ",
     "read m-leg0: = as usual| load m:logged: | read m-leg0: = as usual| read m:direct: | flush m:direct: "
     "drain, suspend m:read, | suspend m:read: | status m:direct: = as usual| flush m:logged: | resume "
     "m:logged: resume m:direct, clear m:read, resume m:read, resume m:flush, | resume m:flush: | read "
     "m:spread: = as usual| read m-zero: | "},
    {"run route halt run go",
     "anchor, load mirror+linear m:logged, count, load mirror m:flush, count, resume m:logged, load "
     "mirror+linear m:read, count, resume m:read, resume m:direct, resume m:flush, ",
     "read m-leg0: = as usual| load m:logged: | read m-leg0: = as usual| read m:direct: | status m:direct: = "
     "as usual| resume m:read: resume m:direct, clear m:read, resume m:read, resume m:flush, | resume "
     "m:flush: | read m:spread: = as usual| read m-zero: | "},
    {"run hold",
     "modprobe loop, anchor, " LOADS "suspend m:flush, suspend m:read, resume m:logged, resume m:flush, = "
     "ECANCELED: reads stay suspended, because a disk was rejected",
     "read m-leg0: = as usual| load m:logged: | suspend m:flush: suspend m:read, | read m-leg0: = as usual| "
     "read m:direct: | resume m:logged: clear m:logged, resume m:logged, resume m:flush, | read m:direct: = "
     "as usual| "},
    {"run reject=m:logged",
     "modprobe loop, anchor, " LOADS
     "suspend m:flush, suspend m:read, resume m:logged, clear m:logged, resume m:logged, clear m:read, "
     "resume m:read, resume m:flush, = EINVAL: rejected",
     "read m-leg0: = as usual| load m:logged: | suspend m:flush: suspend m:read, | read m-leg0: = as usual| "
     "read m:direct: | resume m:logged: clear m:logged, resume m:logged, clear m:read, resume m:read, resume "
     "m:flush, | clear m:logged: clear m:read, resume m:read, resume m:flush, = EUCLEAN| resume m:logged: = "
     "as usual| "},
    {"run spread run", "modprobe loop, anchor, keep m:spread, " LOADS SWAPS "remove m:spread, ",
     "read m-leg0: = as usual| load m:logged: remove m:spread, | suspend m:flush: suspend m:read, remove "
     "m:spread, | read m-leg0: = as usual| read m:direct: remove m:spread, | resume m:logged: clear "
     "m:logged, resume m:logged, clear m:read, resume m:read, resume m:flush, remove m:spread, | resume "
     "m:read: clear m:read, resume m:read, resume m:flush, remove m:spread, | resume m:flush: remove "
     "m:spread, | read m:spread: = as usual| read m-zero: | "},
    {"no_loop run loop",
     "modprobe loop, anchor, expose, load linear+linear m-leg0, resume m-leg0, anchor, expose, load "
     "linear+linear m-leg1, resume m-leg1, anchor, stable=1, " LOADS SWAPS,
     "load m-leg0: = as usual| resume m-leg0: clear m-leg0, resume m-leg0, | read m-leg1: | load m-leg1: = "
     "as usual| resume m-leg1: clear m-leg1, resume m-leg1, | read m: | " RELOAD_FAILS "read m-zero: | "},
    {"spread run route out run remove",
     "remove m, keep m:spread, remove m:route, remove m:direct, remove m:read, remove m:spread, remove "
     "m:flush, remove m:logged, remove m-leg0, remove m-leg1, remove m-zero, ",
     "read m:spread: = as usual| read m:standby: | "},
    {"run keep standby restack", "remove m, create m:standby, load linear+linear+linear m:standby, ",
     "read m-zero: create m:standby, load linear+linear+linear m:standby, | read m: = as usual| "},
    {"run keep standby restack run", "", "read m: = as usual| "},
    {"run keep standby restack run writer",
     "clear m:standby, remove m:standby, load 131072@0 8@0 m:route, within 1000 ms of a stall resume "
     "m:route, create m, load delay m, resume m, modprobe zero, mknod m, ",
     "resume m:route: clear m:route, resume m:route, m:route was not relo| create m: | "},
    {"run keep standby restack run remove",
     "clear m:standby, remove m:standby, remove m:route, remove m:read, remove m:flush, remove m:logged, "
     "remove m-leg0, remove m-leg1, ",
     "read m:spread: = as usual| read m:standby: | "},
    {"run routing",
     "create m:direct, load mirror m:direct, count, resume m:direct, load linear m:direct, load 1024@0 "
     "2048@1024 126976@3072 1024@130048 8@0 m:route, within 100 ms resume m:route, clean",
     "resume m:route: clear m:route, resume m:route, m:route was not relo| status m:direct: = as usual| "},
    {"run route routing",
     "load 1024@0 2048@1024 126976@3072 1024@130048 8@0 m:route, within 100 ms resume m:route, clean",
     "resume m:route: clear m:route, resume m:route, m:route was not relo| status m:direct: = as usual| "},
    {"run route run routing",
     "load 131072@0 8@0 m:route, within 100 ms resume m:route, remove m:direct, create m:direct, load mirror "
     "m:direct, count, resume m:direct, load linear m:direct, load 1024@0 2048@1024 126976@3072 1024@130048 "
     "8@0 m:route, within 100 ms resume m:route, clean",
     "resume m:route: clear m:route, resume m:route, m:route was not relo| read m:direct: | resume m:route: "
     "clear m:route, resume m:route, m:route was not relo| status m:direct: = as usual| "},
    {"run route routing report", "take counters of m:direct, clean", "status m:direct: = as usual| "},
    {"run routing later", "= ESTALE: another program has changed m:direct", ""},
    {"run out run routing",
     "create m:direct, load delay m:direct, load striped m:direct, resume m:direct, load 1024@0 2048@1024 "
     "126976@3072 1024@130048 8@0 m:route, within 100 ms resume m:route, clean",
     "resume m:route: clear m:route, resume m:route, m:route was not relo| status m:direct: = as usual| "},
    {"run out",
     "create m-zero, load zero m-zero, resume m-zero, anchor, load delay+linear m-leg1, resume m-leg1, "
     "anchor, load mirror+error+linear m:logged, count, load mirror m:flush, count, load linear+linear "
     "m:read, " SWAPS,
     "resume m-leg1: clear m-leg1, resume m-leg1, | read m: | " RELOAD_FAILS},
    {"run keep third run unlist halt run go",
     "anchor, load mirror+linear m:logged, count, load mirror m:flush, count, resume m:logged, load "
     "mirror+linear m:read, count, resume m:read, resume m:flush, remove m-leg2, remove m-zero, ",
     "read m-leg2: = as usual| read m-zero: | read m-leg0: = as usual| load m:logged: | read m-leg0: = as "
     "usual| read m:direct: | resume m:read: clear m:read, resume m:read, resume m:flush, | resume m:flush: "
     "| read m:spread: = as usual| read m-leg2: | "},
    {"run route routing later",
     "load 1024@0 2048@1024 126976@3072 1024@130048 8@0 m:route, within 100 ms resume m:route, clean",
     "resume m:route: clear m:route, resume m:route, m:route was not relo| status m:direct: = as usual| "},
    {"run route keep no_shortcut", "", ""},
    {"run keep unstable", "", ""},
    {"run drop=m taken=m standby",
     "modprobe loop, anchor, " LOADS SWAPS "create m:standby, load linear+linear+linear m:standby, ",
     "read m-leg0: create m:standby, load linear+linear+linear m:standby, | read m-leg0: = as usual| load "
     "m:logged: create m:standby, load linear+linear+linear m:standby, | suspend m:flush: suspend m:read, "
     "create m:standby, load linear+linear+linear m:standby, | read m-leg0: = as usual| read m:direct: "
     "create m:standby, load linear+linear+linear m:standby, | resume m:logged: clear m:logged, resume "
     "m:logged, clear m:read, resume m:read, resume m:flush, create m:standby, load linear+linear+linear "
     "m:standby, | resume m:read: clear m:read, resume m:read, resume m:flush, create m:standby, load "
     "linear+linear+linear m:standby, | resume m:flush: create m:standby, load linear+linear+linear "
     "m:standby, | read m:spread: = as usual| read m-zero: create m:standby, load linear+linear+linear "
     "m:standby, | read m: = as usual| "},
    {"run keep standby restack run replace",
     "modprobe loop, anchor, " LOADS SWAPS "load linear+linear+linear m:standby, ",
     "read m-leg0: load linear+linear+linear m:standby, | read m-leg0: = as usual| load m:logged: load "
     "linear+linear+linear m:standby, | suspend m:flush: suspend m:read, load linear+linear+linear "
     "m:standby, | read m-leg0: = as usual| read m:direct: load linear+linear+linear m:standby, | resume "
     "m:logged: clear m:logged, resume m:logged, clear m:read, resume m:read, resume m:flush, load "
     "linear+linear+linear m:standby, | resume m:read: clear m:read, resume m:read, resume m:flush, load "
     "linear+linear+linear m:standby, | resume m:flush: load linear+linear+linear m:standby, | read "
     "m:spread: = as usual| read m: load linear+linear+linear m:standby, | read m: = as usual| "},
    {"run keep halt vote run", "suspend m-leg1, ",
     "read m-leg1: = as usual| read m-leg0: | read m-leg0: = as usual| read m:direct: | "},
    {"run keep halt run go hold",
     "anchor, load mirror+linear m:logged, count, load mirror m:flush, count, resume m:logged, load "
     "mirror+linear m:read, count, resume m:flush, = ECANCELED: reads stay suspended, because a disk was "
     "rejected",
     "read m-leg0: = as usual| load m:logged: | read m-leg0: = as usual| read m:direct: | read m:direct: = "
     "as usual| "},
    {"run drop=m taken=m remove",
     "remove m:route, remove m:read, remove m:flush, remove m:logged, remove m-leg0, remove m-leg1, ",
     "read m:spread: = as usual| read m:standby: | "},
    {"no_loop run keep building", "anchor, load delay m-leg1, resume m-leg1, ",
     "resume m-leg1: clear m-leg1, resume m-leg1, | read m: | "},
};

TEST(each_plan_makes_only_the_calls_that_it_needs)
{
	for (const struct situation *row = SITUATIONS; row < SITUATIONS + sizeof(SITUATIONS) / sizeof(*row);
	     row++) {
		int error;

		arrange(row->words);
		error = carry_out();
		if (error != 0)
			note("= %s%s%s", strerrorname_np(-error), error != -EEXIST ? ": " : "",
			     error != -EEXIST ? failure_text() : "");
		else if (routing.runs.count > 0)
			note(shortcut_result()->is_clean ? "clean" : "unclean");
		assert_calls(row->calls);
	}
}

/* What each device maps, and whether it exists, is read-only and is suspended. */
static void describe_devices(unsigned ret_states[DEVICES][2])
{
	for (unsigned index = 0; index < DEVICES; index++) {
		const struct mapping *mapping = mapper_mapping(index);

		ret_states[index][0] = mapping->live.below;
		ret_states[index][1] = mapping->exists | mapping->is_read_only << 1 |
				       (suspended_devices() >> index & 1) << 2;
	}
}

/* Returns false if the plan has fewer calls. */
static bool fail_call(const struct situation *row, unsigned call, int usual_error)
{
	bool is_new;
	int error;

	arrange(row->words);
	is_new = !mappings[DEVICE_LOGGED].exists;
	failing_call = call;
	error = carry_out();
	if (failing_call > 0)
		return false;
	for (unsigned index = 0; index < DEVICES && is_new && error != 0; index++)
		assert_false(mapper_mapping(index)->exists);
	if (is_new || error == usual_error)
		calls[0] = '\0';
	if (error == usual_error)
		note("= as usual");
	else if (error != (routing.runs.count > 0 ? -EAGAIN : FAULT))
		note("= %s", error == 0 ? "0" : strerrorname_np(-error));
	else if (strcmp(failure_text(), "fault") != 0)
		note("%.20s", failure_text());
	return true;
}

TEST(a_failed_call_ends_the_plan_unless_it_is_optional_and_a_repetition_completes_it)
{
	for (const struct situation *row = SITUATIONS; row < SITUATIONS + sizeof(SITUATIONS) / sizeof(*row);
	     row++) {
		char failures[sizeof(calls)] = "", last[sizeof(calls)] = "";
		unsigned planned[DEVICES][2], reached[DEVICES][2];
		int usual_error;

		arrange(row->words);
		usual_error = carry_out();
		describe_devices(planned);
		for (unsigned call = 1; fail_call(row, call, usual_error); call++) {
			const size_t used = strlen(failures);

			if (strcmp(calls, last) != 0)
				(void)snprintf(failures + used, sizeof(failures) - used, "%s: %.999s| ",
					       failed_call, calls);
			memcpy(last, calls, sizeof(last));
			if (usual_error != 0)
				continue;
			/* The daemon asks for a reload until one has succeeded. */
			plan.replace |= strstr(row->calls, "load mirror m:flush") != nullptr;
			assert_int_equal(carry_out(), 0);
			describe_devices(reached);
			assert_memory_equal(reached, planned, sizeof(planned));
		}
		assert_string_equal(failures, row->failures);
	}
}
