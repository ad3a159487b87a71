/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The tables that the helper loads are parsed into those of the kernel model. That model lacks NAME-zero, NAME:anchor, NAME:spread
 * and NAME:standby, so these exist only here, and take no time. Nobody renames a device or takes its name.
 */
#include "tests/model/mapper.h"

#include <err.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "daemon/port/disk/write_cache.h"
#include "daemon/port/system/sysfs.h"
#include "daemon/tables/cache_anchor.h"
#include "daemon/tables/device.h"
#include "daemon/tables/failure.h"
#include "daemon/tables/write_counters.h"

/* The minor number is the kernel model's number, or the index among the DEVICES. Disks have their number as the minor. */
enum : uint32_t { UNMODELLED_MAJOR = 252, MODELLED_MAJOR };

struct mapper mapper;

/* --- names and numbers --- */

struct kernel_device mapper_info(const struct kernel *kernel, int number)
{
	struct kernel_device info = {};

	if (number >= 0)
		(void)kernel_device_info(kernel, (unsigned)number, &info);
	return info;
}

static bool is_modelled(unsigned index)
{
	return index != DEVICE_ZERO && index != DEVICE_ANCHOR && index != DEVICE_SPREAD &&
	       index != DEVICE_STANDBY;
}

static struct kernel_device info_of(unsigned index)
{
	return mapper_info(mapper.kernel, is_modelled(index) ? mapper.devices->numbers[index] : -1);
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

unsigned mapper_index(const char *name)
{
	return index_of_suffix(name + strlen(mapper.plan->name), 0);
}

static struct device_number device_number_of(unsigned index)
{
	if (!is_modelled(index))
		return (struct device_number){UNMODELLED_MAJOR, index};
	return (struct device_number){MODELLED_MAJOR, (uint32_t)mapper.devices->numbers[index]};
}

/* DEVICES for a disk. */
static unsigned index_of_number(struct device_number number)
{
	for (unsigned index = 0; index < DEVICES && number.major == MODELLED_MAJOR; index++)
		if (is_modelled(index) && mapper.devices->numbers[index] == (int)number.minor)
			return index;
	return number.major == UNMODELLED_MAJOR ? number.minor : DEVICES;
}

/* --- the state of a device --- */

void mapper_forget_removed(const struct kernel *kernel, struct mapper_devices *devices, unsigned number)
{
	struct kernel_device info;

	if (kernel_device_info(kernel, number, &info) == 0)
		return;
	for (unsigned index = 0; index < DEVICES; index++)
		if (is_modelled(index) && devices->numbers[index] == (int)number) {
			devices->numbers[index] = -1;
			devices->mappings[index] = (struct mapping){};
		}
}

static void swap_tables(struct mapping *mapping)
{
	if (!mapping->inactive.exists)
		return;
	mapping->live = mapping->inactive;
	mapping->inactive = (struct loaded_table){};
	mapping->has_stable_writes = false;
	for (unsigned index = 0; index < DEVICES; index++)
		if (mapping->live.below >> index & 1)
			mapping->has_stable_writes |= mapper.devices->mappings[index].has_stable_writes;
}

static bool is_open(unsigned index)
{
	unsigned below = 0;

	for (unsigned user = 0; user < DEVICES; user++)
		below |= mapper.devices->mappings[user].live.below |
			 mapper.devices->mappings[user].inactive.below;
	return below >> index & 1;
}

/* Another program may have resumed the device. */
struct mapping *mapper_mapping(unsigned index)
{
	struct mapping *mapping = &mapper.devices->mappings[index];

	if (mapping->inactive.exists && is_modelled(index) && !info_of(index).has_inactive)
		swap_tables(mapping);
	if (mapping->is_doomed && !is_open(index))
		*mapping = (struct mapping){};
	return mapping;
}

/* Only the helper removes devices here, so it knows which exist. */
static unsigned index_of_existing(const char *name)
{
	if (!mapper_mapping(mapper_index(name))->exists)
		errx(EXIT_FAILURE, "%s gets a command, but does not exist", name);
	return mapper_index(name);
}

int mapper_start(unsigned index, enum kernel_command_type type, const struct kernel_table *table, uint64_t id)
{
	int error = kernel_command(mapper.kernel, (unsigned)mapper.devices->numbers[index], type, table, id);

	if (error == 0 && type == KERNEL_CLEAR)
		mapper.devices->mappings[index].inactive = (struct loaded_table){};
	return error;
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
	if (number.major != MODELLED_MAJOR || !mapper_info(mapper.kernel, (int)number.minor).live)
		errx(EXIT_FAILURE, "a table is loaded over %u:%u, which has none", number.major,
		     number.minor);
	return number.minor;
}

/* Whether the tables that are loaded now inherit the write cache flag from NAME:anchor (hazard K9). */
static bool ends_with_exposed_anchor(const struct table_line *lines, size_t count)
{
	return count > 1 && mapper.devices->exposes_anchor &&
	       devices_in(&lines[count - 1]).items[0].major == UNMODELLED_MAJOR;
}

/* --- loading a table --- */

static int load_leg(unsigned index, const struct table_line *lines, size_t count)
{
	const struct devices disks = devices_in(lines);
	struct kernel_linear linear = {.fails = disks.count == 0};

	if (!linear.fails) {
		struct device_number target = disks.items[disks.count - 1];

		linear.reads = disks.items[0].minor;
		linear.writes = target.major == UNMODELLED_MAJOR ? 0 : target.minor;
		linear.cache = ends_with_exposed_anchor(lines, count);
		if (linear.reads == 0 || target.minor == 0)
			return -EIO;
	}
	return mapper_command(index, KERNEL_LOAD, &(struct kernel_table){.linear = &linear});
}

/* The model has one size of regions, so a core log gets that of the mirror. */
static int load_mirror(unsigned index, const struct table_line *lines, size_t count)
{
	const struct devices sides = devices_in(lines);
	char uuid[UUID_TEXT_BYTES] = "", arguments[64] = "";
	unsigned legs[KERNEL_LEGS_MAX], region_sectors = mapper.plan->region_bytes / SECTOR_BYTES;
	bool has_daemon = sscanf(lines->parameters, "userspace 4 %36s integrated_flush clustered-core %u",
				 uuid, &region_sectors) == 2;

	for (unsigned i = 0; i < sides.count; i++)
		legs[i] = modelled(sides.items[i]);
	if (has_daemon)
		(void)snprintf(arguments, sizeof(arguments), "clustered-core %u", region_sectors);
	return mapper_command(index, KERNEL_LOAD,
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
		const struct devices spread = devices_in(&mapper.devices->mappings[DEVICE_SPREAD].live.line);

		for (; route.spread_count < spread.count; route.spread_count++)
			route.spread[route.spread_count] = modelled(spread.items[route.spread_count]);
		sides.items[0] = device_number_of(mapper.plan->source);
	}
	route.reads = route.flushes = modelled(sides.items[0]);
	route.writes = modelled(sides.items[route.retries]);
	for (unsigned i = 2; i < sides.count; i++)
		route.fallbacks[route.fallback_count++] = modelled(sides.items[i]);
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
	const uint64_t region_sectors = mapper.plan->region_bytes / SECTOR_BYTES;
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

static int load_modelled(unsigned index, const struct table_line *lines, size_t count)
{
	struct kernel_route route;

	if (index < LEGS)
		return load_leg(index, lines, count);
	if (index == DEVICE_READER)
		route = route_of_reader(lines);
	else if (index == DEVICE_MIRROR)
		route = route_of_top(lines);
	else if (strcmp(lines->type, "linear") == 0)
		route = route_of_segments(lines, count);
	else
		return load_mirror(index, lines, count);
	return mapper_command(index, KERNEL_LOAD, &(struct kernel_table){.route = &route});
}

static struct loaded_table table_of(const struct table_line *lines, size_t count)
{
	struct loaded_table table = {.exists = true, .line = lines[0], .has_tail = count > 1};

	for (const struct table_line *line = lines; line < lines + count; line++) {
		const struct devices devices = devices_in(line);

		table.has_error_target |= strcmp(line->type, "error") == 0;
		for (unsigned i = 0; i < devices.count; i++)
			table.below |= 1U << index_of_number(devices.items[i]) & ~(1U << DEVICES);
	}
	return table;
}

/* The model has no persistent memory, so it ignores the table against hazard K17. */
int device_load(const char *name, const struct table_line *lines, size_t count)
{
	const unsigned index = index_of_existing(name);
	struct mapping *mapping = mapper_mapping(index);
	const struct loaded_table table = table_of(lines, count);
	int error;

	if (strcmp(lines->type, "delay") == 0 && devices_in(lines).count == 1)
		return 0;
	if (mapper.refused >> index & 1)
		return failure_set(-ENOPKG, "the module is missing");
	if (table.below >> DEVICE_SPREAD & 1 && mapper.devices->mappings[DEVICE_SPREAD].is_doomed)
		errx(EXIT_FAILURE, "%s is loaded over a device that can vanish meanwhile", name);
	error = is_modelled(index) ? load_modelled(index, lines, count) : 0;
	if (error == 0)
		mapping->inactive = table;
	return error;
}

/* --- the other commands --- */

int device_identify(const char *name, const char *uuid, struct device_identity *ret_identity)
{
	unsigned index = name != NULL ? mapper_index(name) : index_of_suffix(strrchr(uuid, '-') + 1, 1);

	*ret_identity = (struct device_identity){.exists = mapper_mapping(index)->exists,
						 .number = device_number_of(index)};
	if (ret_identity->exists)
		device_name(mapper.plan->name, index, ret_identity->name);
	if (ret_identity->exists && name != NULL)
		device_uuid(&mapper.plan->mirror, index, ret_identity->uuid);
	return 0;
}

int device_read(const char *name, const char *, struct device *ret_device)
{
	const unsigned index = mapper_index(name);
	const struct mapping *mapping = mapper_mapping(index);

	*ret_device = (struct device){};
	if (mapping->exists)
		*ret_device = (struct device){.exists = true,
					      .suspended = info_of(index).suspended,
					      .live = mapping->live.exists,
					      .loaded = mapping->inactive.exists,
					      .number = device_number_of(index),
					      .line = mapping->live.line,
					      .has_tail = mapping->live.has_tail};
	return 0;
}

int device_read_status(const char *name, struct table_line *ret_status)
{
	const struct table_line *line = &mapper_mapping(mapper_index(name))->live.line;
	const struct devices sides = devices_in(line);
	char *at = ret_status->parameters;

	*ret_status = *line;
	at += sprintf(at, "%u", sides.count);
	for (unsigned i = 0; i < sides.count; i++)
		at += sprintf(at, " %" PRIu32 ":%" PRIu32, sides.items[i].major, sides.items[i].minor);
	(void)sprintf(at, "%s 1 %s", table_line_is_stripe(line) ? "" : " 1/1",
		      info_of(mapper_index(name)).leg_status);
	return 0;
}

int device_create(const char *name, const char *, struct device *ret_device)
{
	const unsigned index = mapper_index(name);

	if (mapper_mapping(index)->exists)
		return -EBUSY;
	if (is_modelled(index))
		mapper.devices->numbers[index] = kernel_device_create(mapper.kernel);
	mapper.devices->mappings[index] = (struct mapping){.exists = true};
	mapper.has_stale_nodes = true;
	*ret_device = (struct device){.exists = true, .number = device_number_of(index)};
	return 0;
}

int device_clear(const char *name)
{
	const unsigned index = index_of_existing(name);
	struct mapping *mapping = mapper_mapping(index);

	if (is_modelled(index) && mapping->inactive.exists)
		return mapper_command(index, KERNEL_CLEAR, nullptr);
	mapping->inactive = (struct loaded_table){};
	return 0;
}

int device_switch(enum device_action action, const char *name, bool flush, bool)
{
	const unsigned index = index_of_existing(name);
	int error = 0;

	if (!is_modelled(index))
		swap_tables(mapper_mapping(index));
	else if (action == DEVICE_SUSPEND)
		error = mapper_command(index, flush ? KERNEL_SUSPEND : KERNEL_SUSPEND_NOFLUSH, nullptr);
	else
		error = mapper_command(index, flush ? KERNEL_RESUME : KERNEL_RESUME_NOFLUSH, nullptr);
	(void)mapper_mapping(index);
	return error;
}

/* A core log knows its count at once. */
void device_wait_for_sync_count(const char *name)
{
	if (mapper_index(name) == DEVICE_LOGGED || mapper_index(name) == DEVICE_FLUSH)
		(void)mapper_command(mapper_index(name), KERNEL_STATUS_INACTIVE, nullptr);
}

/* The kernel model cannot defer a removal, so for its devices the helper waits until they are closed. */
int device_remove(const char *name, bool deferred)
{
	const unsigned index = index_of_existing(name);

	if (mapper_mapping(index)->has_counters)
		errx(EXIT_FAILURE, "%s is removed with its write counters (hazard W5)", name);
	mapper.has_stale_nodes = true;
	if (is_modelled(index))
		return mapper_command(index, KERNEL_REMOVE, nullptr);
	if (!deferred && is_open(index))
		return -EBUSY;
	mapper_mapping(index)->is_doomed = true;
	(void)mapper_mapping(index);
	return 0;
}

void device_update_nodes(void)
{
	mapper.has_stale_nodes = false;
}

/* The steps send only @cancel_deferred_remove. */
int device_message(const char *name, const char *, char **)
{
	mapper_mapping(index_of_existing(name))->is_doomed = false;
	return 0;
}

int device_set_read_only(struct device_number number, bool is_read_only)
{
	mapper_mapping(index_of_number(number))->is_read_only = is_read_only;
	return 0;
}

/* --- sysfs.h, of which the steps use only queue/stable_writes --- */

static bool *stable_writes_of(dev_t device)
{
	return &mapper_mapping(index_of_number((struct device_number){major(device), minor(device)}))
		    ->has_stable_writes;
}

bool sysfs_read_number(dev_t device, const char *, uint64_t *ret_number)
{
	*ret_number = *stable_writes_of(device);
	return true;
}

int sysfs_write_number(dev_t device, const char *name, uint64_t number)
{
	if (*stable_writes_of(device) == number)
		errx(EXIT_FAILURE, "%s is written without a change, which pauses I/O", name);
	*stable_writes_of(device) = number;
	return 0;
}

/* --- write_counters.h --- */

void write_counters_create(const char *name, const struct table_plan *)
{
	mapper_mapping(index_of_existing(name))->has_counters = true;
}

void write_counters_delete(const char *name)
{
	mapper_mapping(index_of_existing(name))->has_counters = false;
}

void write_counters_take(const char *name, const struct table_plan *, struct route_runs *written)
{
	struct region_set regions = REGION_SET_EMPTY;
	struct kernel_runs runs;

	kernel_take_written(mapper.kernel, (unsigned)mapper.devices->numbers[mapper_index(name)], &runs);
	for (unsigned i = 0; i < runs.count; i++)
		region_set_add(&regions, runs.items[i].first);
	for (uint64_t first = 0, end = 0; region_set_next_run(&regions, end, &first, &end);)
		route_runs_append(written, (struct window){(region_t)first, (uint32_t)(end - first)});
	region_set_fini(&regions);
}

/* --- cache_anchor.h --- */

bool cache_anchor_get(const struct table_plan *, bool allows_discards, struct cache_anchor *ret_anchor)
{
	ret_anchor->number = device_number_of(DEVICE_ANCHOR);
	table_line_linear(ret_anchor->number, 0, BLOCK_BYTES / SECTOR_BYTES, &ret_anchor->line);
	mapper.devices->exposes_anchor = false;
	mapper.devices->anchor_allows_discards = allows_discards;
	return !mapper.lacks_loop;
}

void cache_anchor_expose(const struct cache_anchor *)
{
	mapper.devices->exposes_anchor = true;
}

void cache_anchor_hide(const struct cache_anchor *)
{
	mapper.devices->exposes_anchor = false;
}

/* --- what the model lacks --- */

/* clang-format off */
int cache_anchor_create(const struct table_plan *) { return 0; }
void cache_anchor_prepare(void) {}
void device_disable_udev_sync(void) {}
bool device_has_node(const char *, struct device_number) { return true; }
void device_load_target_module(const char *) {}
int device_make_node(const char *, struct device_number) { return 0; }
int device_rename(const char *, const char *, bool) { abort(); }
const char *sysfs_device_name(dev_t, char[SYSFS_NAME_BYTES]) { return "sda"; }
dev_t write_cache_find_gap_below(dev_t) { return mapper.flush_gap; }
/* clang-format on */
