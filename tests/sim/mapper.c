/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Device-mapper for the real table helper: daemon/tables/device.h, and the headers for its anchor, its counters and sysfs.
 *
 * The tables that the helper loads are parsed into those of the kernel model. That model lacks NAME-zero, NAME:anchor, NAME:spread
 * and NAME:standby, so these exist only here, and take no time. Nobody renames a device or takes its name.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/port/disk/write_cache.h"
#include "daemon/port/system/sysfs.h"
#include "daemon/tables/cache_anchor.h"
#include "daemon/tables/device.h"
#include "daemon/tables/failure.h"
#include "daemon/tables/write_counters.h"
#include "tests/sim/helper.h"

/* The minor number is the kernel model's number, or the index among the DEVICES. Disks have their number as the minor. */
enum : uint32_t { UNMODELLED_MAJOR = 252, MODELLED_MAJOR };

/* --- names and numbers --- */

struct kernel_device mapper_info(const struct sim_node *node, int number)
{
	struct kernel_device info = {};

	if (number >= 0)
		(void)kernel_device_info(node->kernel, (unsigned)number, &info);
	return info;
}

static bool is_modelled(unsigned index)
{
	return index != DEVICE_ZERO && index != DEVICE_ANCHOR && index != DEVICE_SPREAD &&
	       index != DEVICE_STANDBY;
}

/* Of a modelled device. */
static int *number_of(struct sim_device *device, unsigned index)
{
	switch (index) {
	case DEVICE_LOGGED: return &device->logged;
	case DEVICE_FLUSH: return &device->flush;
	case DEVICE_READER: return &device->reader;
	case DEVICE_DIRECT: return &device->direct;
	case DEVICE_ROUTE: return &device->route;
	case DEVICE_MIRROR: return &device->number;
	default: return &device->legs[index];
	}
}

/* `skipped` leaves out the separator, in which a name and a uuid differ. */
static unsigned index_of_suffix(const char *suffix, size_t skipped)
{
	static char suffixes[DEVICES][DEVICE_NAME_BYTES];

	for (unsigned index = 0; index < DEVICE_MIRROR; index++) {
		if (suffixes[index][0] == '\0')
			device_name("", index, suffixes[index]);
		if (strcmp(suffix, suffixes[index] + skipped) == 0)
			return index;
	}
	return DEVICE_MIRROR;
}

static unsigned index_of(const char *name)
{
	return index_of_suffix(name + strlen(work.plan->name), 0);
}

int mapper_number(const char *name)
{
	const unsigned index = index_of(name);

	return is_modelled(index) ? *number_of(work.device, index) : -1;
}

static struct device_number device_number_of(unsigned index)
{
	if (!is_modelled(index))
		return (struct device_number){UNMODELLED_MAJOR, index};
	return (struct device_number){MODELLED_MAJOR, (uint32_t)*number_of(work.device, index)};
}

void mapper_forget_removed(const struct sim_node *node, struct sim_device *device, unsigned number)
{
	struct kernel_device info;

	if (kernel_device_info(node->kernel, number, &info) == 0)
		return;
	/* A status describes one activation: the next one begins without errors. */
	if (device->number == (int)number)
		device->error_ns = 0;
	for (unsigned index = 0; index < DEVICES; index++)
		if (is_modelled(index) && *number_of(device, index) == (int)number) {
			*number_of(device, index) = -1;
			device->mappings[index] = (struct mapping){};
		}
}

static void swap_tables(struct mapping *mapping)
{
	if (mapping->inactive.exists)
		mapping->live = mapping->inactive;
	mapping->inactive.exists = false;
}

/* Another program may have resumed the device. */
static struct mapping *current_mapping(unsigned index)
{
	if (is_modelled(index) && !mapper_info(work.node, *number_of(work.device, index)).has_inactive)
		swap_tables(&work.device->mappings[index]);
	return &work.device->mappings[index];
}

/* --- the parameters of a target --- */

struct devices {
	unsigned count;
	struct device_number items[KERNEL_LEGS_MAX];
	uint64_t offset; /* in the first one */
};

/* Each target lists its devices as MAJOR:MINOR OFFSET. */
static struct devices devices_in(const struct table_line *line)
{
	struct devices devices = {};

	for (const char *colon = line->parameters; (colon = strchr(colon + 1, ':')) != NULL;) {
		const char *word = colon;
		char *end;

		while (word > line->parameters && word[-1] != ' ')
			word--;
		devices.items[devices.count++] = (struct device_number){(uint32_t)strtoul(word, NULL, 10),
									(uint32_t)strtoul(colon + 1, &end,
											  10)};
		if (devices.count == 1)
			devices.offset = strtoull(end, NULL, 10);
	}
	return devices;
}

static unsigned modelled(struct device_number number)
{
	if (number.major != MODELLED_MAJOR || !mapper_info(work.node, (int)number.minor).live)
		sim_fail(work.sim, 0, "node %u loads a table over %u:%u, which has none", work.node->id,
			 number.major, number.minor);
	return number.minor;
}

/* Whether the tables that are loaded now inherit the write cache flag from NAME:anchor (hazard K9). */
static bool ends_with_exposed_anchor(const struct table_line *lines, size_t count)
{
	return count > 1 && work.device->exposes_anchor &&
	       devices_in(&lines[count - 1]).items[0].major == UNMODELLED_MAJOR;
}

/* --- loading a table --- */

/* Some of the disks that fail cannot even be opened: those with odd numbers, or in some runs all. The live table may have it open. */
static bool can_open(const struct kernel_device *device, uint32_t disk)
{
	return disk == 0 || (disk % 2 == 0 && !work.sim->opens_fail) ||
	       !(work.sim->disks[disk].broken >> work.node->id & 1) ||
	       (device->live && (device->linear.reads == disk || device->linear.writes == disk));
}

static int load_leg(int number, const struct table_line *lines, size_t count)
{
	const struct kernel_device info = mapper_info(work.node, number);
	const struct devices disks = devices_in(lines);
	struct kernel_linear linear = {.fails = disks.count == 0};

	if (!linear.fails) {
		struct device_number target = disks.items[disks.count - 1];

		linear.reads = disks.items[0].minor;
		linear.writes = target.major == UNMODELLED_MAJOR ? 0 : target.minor;
		linear.cache = ends_with_exposed_anchor(lines, count) ||
			       work.sim->disks[linear.reads].cache || work.sim->disks[linear.writes].cache;
		if (linear.reads == 0 || target.minor == 0 || !can_open(&info, linear.writes) ||
		    (work.sim->opens_fail && !can_open(&info, linear.reads)))
			return -EIO;
	}
	return helper_command(number, KERNEL_LOAD, &(struct kernel_table){.linear = &linear});
}

/* The model has one size of regions, so a core log gets that of the mirror. */
static int load_mirror(int number, const struct table_line *lines, size_t count)
{
	const struct devices sides = devices_in(lines);
	char uuid[UUID_TEXT_BYTES] = "", arguments[64] = "";
	unsigned legs[KERNEL_LEGS_MAX], region_sectors = work.plan->region_bytes / SECTOR_BYTES;
	bool has_daemon = sscanf(lines->parameters, "userspace 4 %36s integrated_flush clustered-core %u",
				 uuid, &region_sectors) == 2;

	for (unsigned i = 0; i < sides.count; i++)
		legs[i] = modelled(sides.items[i]);
	if (has_daemon)
		(void)snprintf(arguments, sizeof(arguments), "clustered-core %u", region_sectors);
	return helper_command(number, KERNEL_LOAD,
			      &(struct kernel_table){.uuid = uuid,
						     .length_sectors = lines->sectors,
						     .log_args = arguments,
						     .integrated_flush = has_daemon,
						     .core_log = !has_daemon,
						     .region_sectors = region_sectors,
						     .leg_count = sides.count,
						     .leg_devices = legs,
						     .handle_errors = table_line_is_stripe(lines) ||
								      strstr(lines->parameters,
									     "handle_errors") != NULL,
						     .anchored = ends_with_exposed_anchor(lines, count)});
}

/* The model makes NAME:spread a part of the table of NAME:read. */
static struct kernel_route route_of_reader(const struct table_line *line)
{
	struct devices sides = devices_in(line);
	struct kernel_route route = {.retries = table_line_is_mirror(line)};

	if (sides.items[0].major == UNMODELLED_MAJOR) {
		const struct devices spread = devices_in(&work.device->mappings[DEVICE_SPREAD].live.line);

		for (; route.spread_count < spread.count; route.spread_count++)
			route.spread[route.spread_count] = modelled(spread.items[route.spread_count]);
		sides.items[0] = device_number_of(work.plan->source);
	}
	route.reads = route.flushes = modelled(sides.items[0]);
	route.writes = modelled(sides.items[route.retries]);
	for (unsigned i = 2; i < sides.count; i++)
		route.fallbacks[route.fallback_count++] = modelled(sides.items[i]);
	if (work.plan->preferred != 0)
		work.device->local_by = work.helper->daemon;
	return route;
}

static struct kernel_route route_of_top(const struct table_line *line)
{
	const struct devices below = devices_in(line);

	return (struct kernel_route){.reads = modelled(below.items[0]),
				     .writes = modelled(below.items[1]),
				     .flushes = modelled(below.items[2])};
}

/* Linear segments, of which the last leads to NAME:logged. */
static struct kernel_route route_of_segments(const struct table_line *lines, size_t count)
{
	const uint64_t region_sectors = work.plan->region_bytes / SECTOR_BYTES;
	const unsigned logged = modelled(devices_in(&lines[count - 1]).items[0]);
	struct kernel_route route = {.reads = logged, .writes = logged, .flushes = logged};

	for (const struct table_line *line = lines; line < lines + count; line++) {
		const struct devices segment = devices_in(line);

		if (modelled(segment.items[0]) == logged)
			continue;
		route.direct = segment.items[0].minor;
		route.runs.items[route.runs.count].first = (region_t)(segment.offset / region_sectors);
		route.runs.items[route.runs.count++].end = (region_t)((segment.offset + line->sectors) /
								      region_sectors);
	}
	return route;
}

static int load_modelled(unsigned index, int number, const struct table_line *lines, size_t count)
{
	struct kernel_route route;

	work.helper->reloads |= index == DEVICE_LOGGED;
	if (index < LEGS)
		return load_leg(number, lines, count);
	if (index == DEVICE_READER)
		route = route_of_reader(lines);
	else if (index == DEVICE_MIRROR)
		route = route_of_top(lines);
	else if (strcmp(lines->type, "linear") == 0)
		route = route_of_segments(lines, count);
	else
		return load_mirror(number, lines, count);
	return helper_command(number, KERNEL_LOAD, &(struct kernel_table){.route = &route});
}

/* The model has no persistent memory, so it ignores the table against hazard K17. One node in eight lacks dm-switch. */
int device_load(const char *name, const struct table_line *lines, size_t count)
{
	const unsigned index = index_of(name);
	struct mapping *mapping = current_mapping(index);
	const struct loaded_table table = {.exists = true, .line = lines[0], .has_tail = count > 1};
	int error = 0;

	if (strcmp(lines->type, "delay") == 0 && devices_in(lines).count == 1)
		return 0;
	if (index == DEVICE_SPREAD && (work.sim->options.seed + work.node->id) % 8 == 0)
		return failure_set(-ENOPKG, "the module is missing");
	if (is_modelled(index))
		error = load_modelled(index, *number_of(work.device, index), lines, count);
	if (error == 0)
		mapping->inactive = table;
	return error;
}

/* --- the other commands --- */

int device_identify(const char *name, const char *uuid, struct device_identity *ret_identity)
{
	unsigned index = name != NULL ? index_of(name) : index_of_suffix(strrchr(uuid, '-') + 1, 1);

	*ret_identity = (struct device_identity){.exists = work.device->mappings[index].exists,
						 .number = device_number_of(index)};
	if (ret_identity->exists)
		device_name(work.plan->name, index, ret_identity->name);
	return 0;
}

int device_read(const char *name, const char *, struct device *ret_device)
{
	const struct mapping *mapping = current_mapping(index_of(name));

	*ret_device = (struct device){};
	if (mapping->exists)
		*ret_device = (struct device){.exists = true,
					      .suspended = mapper_info(work.node, mapper_number(name))
							       .suspended,
					      .live = mapping->live.exists,
					      .loaded = mapping->inactive.exists,
					      .number = device_number_of(index_of(name)),
					      .line = mapping->live.line,
					      .has_tail = mapping->live.has_tail};
	return 0;
}

int device_read_status(const char *name, struct table_line *ret_status)
{
	const struct table_line *line = &current_mapping(index_of(name))->live.line;
	const struct devices sides = devices_in(line);
	char *at = ret_status->parameters;

	*ret_status = *line;
	at += sprintf(at, "%u", sides.count);
	for (unsigned i = 0; i < sides.count; i++)
		at += sprintf(at, " %" PRIu32 ":%" PRIu32, sides.items[i].major, sides.items[i].minor);
	(void)sprintf(at, "%s 1 %s", table_line_is_stripe(line) ? "" : " 1/1",
		      mapper_info(work.node, mapper_number(name)).leg_status);
	return 0;
}

int device_create(const char *name, const char *, struct device *ret_device)
{
	const unsigned index = index_of(name);

	if (is_modelled(index))
		*number_of(work.device, index) = kernel_device_create(work.node->kernel);
	work.device->mappings[index] = (struct mapping){.exists = true};
	*ret_device = (struct device){.exists = true, .number = device_number_of(index)};
	return 0;
}

int device_clear(const char *name)
{
	struct mapping *mapping = current_mapping(index_of(name));
	int number = mapper_number(name);
	int error = number >= 0 && mapping->inactive.exists ? helper_command(number, KERNEL_CLEAR, NULL) : 0;

	mapping->inactive.exists &= error != 0;
	return error;
}

static void check_resumed_reads(void)
{
	for (unsigned leg = 0; leg < LEGS && work.helper->daemon == work.node->daemon; leg++) {
		struct kernel_device info = mapper_info(work.node, work.device->legs[leg]);

		if (info.live && !info.suspended && !info.linear.fails)
			wrong_disk_reads_resume(work.sim, work.node->id, &work.sim->disks[info.linear.reads]);
	}
}

int device_switch(enum device_action action, const char *name, bool flush, bool)
{
	const int number = mapper_number(name);
	const struct kernel_device info = mapper_info(work.node, number);

	if (number < 0) {
		swap_tables(&work.device->mappings[index_of(name)]);
		return 0;
	}
	if (action == DEVICE_SUSPEND)
		return info.suspended
			   ? 0
			   : helper_command(number, flush ? KERNEL_SUSPEND : KERNEL_SUSPEND_NOFLUSH, NULL);
	if (!info.suspended && !info.has_inactive)
		return 0;
	if (number == work.device->reader && info.suspended && !work.helper->is_doomed)
		check_resumed_reads();
	return helper_command(number, flush ? KERNEL_RESUME : KERNEL_RESUME_NOFLUSH, NULL);
}

/* A core log knows its count at once. */
void device_wait_for_sync_count(const char *name)
{
	if (index_of(name) == DEVICE_LOGGED || index_of(name) == DEVICE_FLUSH)
		(void)helper_command(mapper_number(name), KERNEL_STATUS_INACTIVE, NULL);
}

/* The model cannot defer a removal, so the helper waits until the device is closed. */
int device_remove(const char *name, bool)
{
	const unsigned index = index_of(name);
	const int number = mapper_number(name);

	if (number < 0) {
		work.device->mappings[index] = (struct mapping){};
		return 0;
	}
	if (index == DEVICE_MIRROR) {
		work.device->stands_by |= work.plan->standby && !work.plan->remove;
		if (mapper_info(work.node, number).live &&
		    (sim_is_mounted(work.device) || work.device->bios > 0))
			return -EBUSY;
	}
	if (index == DEVICE_READER || index == DEVICE_FLUSH || index == DEVICE_LOGGED)
		work.device->stands_by = false;
	if (index == 1 && work.node->removal_fails) {
		work.node->removal_fails = false;
		return -EIO;
	}
	return helper_command(number, KERNEL_REMOVE, NULL);
}

/* --- write_counters.h --- */

void write_counters_take(const char *name, const struct table_plan *, struct route_runs *written)
{
	struct region_set regions = REGION_SET_EMPTY;
	struct kernel_runs runs;

	kernel_take_written(work.node->kernel, (unsigned)mapper_number(name), &runs);
	for (unsigned i = 0; i < runs.count; i++)
		region_set_add(&regions, runs.items[i].first);
	for (uint64_t first = 0, end = 0; region_set_next_run(&regions, end, &first, &end);)
		route_runs_append(written, (struct window){(region_t)first, (uint32_t)(end - first)});
	region_set_fini(&regions);
}

/* --- cache_anchor.h --- */

/* A host without loop devices stands for a mirror that release 0.7 has activated. */
bool cache_anchor_get(const struct table_plan *, bool, struct cache_anchor *ret_anchor)
{
	ret_anchor->number = device_number_of(DEVICE_ANCHOR);
	table_line_linear(ret_anchor->number, 0, BLOCK_BYTES / SECTOR_BYTES, &ret_anchor->line);
	work.device->exposes_anchor = false;
	return !work.sim->options.no_loop;
}

void cache_anchor_expose(const struct cache_anchor *)
{
	work.device->exposes_anchor = true;
}

void cache_anchor_hide(const struct cache_anchor *)
{
	work.device->exposes_anchor = false;
}

/* --- what the model lacks --- */

/* clang-format off */
int cache_anchor_create(const struct table_plan *) { return 0; }
void cache_anchor_prepare(void) {}
void device_disable_udev_sync(void) {}
bool device_has_node(const char *, struct device_number) { return true; }
void device_load_target_module(const char *) {}
int device_make_node(const char *, struct device_number) { return 0; }
int device_message(const char *, const char *, char **) { return 0; }
int device_rename(const char *, const char *, bool) { abort(); }
int device_set_read_only(struct device_number, bool) { return 0; }
void device_update_nodes(void) {}
const char *sysfs_device_name(dev_t, char[SYSFS_NAME_BYTES]) { abort(); }
bool sysfs_read_number(dev_t, const char *, uint64_t *) { return false; }
int sysfs_write_number(dev_t, const char *, uint64_t) { abort(); }
dev_t write_cache_find_gap_below(dev_t) { return 0; }
void write_counters_create(const char *, const struct table_plan *) {}
void write_counters_delete(const char *) {}
/* clang-format on */
