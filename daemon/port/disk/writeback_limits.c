/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/writeback_limits.h"

#include <errno.h>
#include <stdlib.h>

#include "common/memory.h"
#include "daemon/port/disk/bdi_limit.h"
#include "daemon/port/disk/io_stats.h"
#include "daemon/port/disk/small_cgroups.h"
#include "daemon/port/system/sysfs.h"

#define REFRESH_PERIODS 16 /* for the limit of an idle device */
#define REFRESH_DEVICES 32 /* after so many new ones, the others must make room for their minimums */

struct limited_device {
	LIST_ENTRY(limited_device) entry;
	dev_t number;
	uint64_t diskseq, limit_bytes;
	struct write_totals totals;
	unsigned recheck_periods; /* counts down, and at 1 it is examined again; 0: it is not */
};

static struct limited_device *find(const struct writeback_limits *limits, dev_t number)
{
	struct limited_device *device;

	LIST_FOREACH (device, &limits->devices, entry)
		if (device->number == number)
			break;
	return device;
}

static void forget(struct writeback_limits *limits, struct limited_device *device)
{
	LIST_REMOVE(device, entry);
	limits->device_count--;
	free(device);
}

void writeback_limits_fini(struct writeback_limits *limits)
{
	for (struct limited_device *device = LIST_FIRST(&limits->devices), *next; device != NULL;
	     device = next) {
		next = LIST_NEXT(device, entry);
		forget(limits, device);
	}
}

static void set_limit(struct writeback_limits *limits, struct limited_device *device, uint64_t bytes)
{
	int error = bdi_limit_set(limits->run_dir, device->number, bytes, limits->device_count);

	device->limit_bytes = bytes;
	if (error != 0 && error != -EEXIST && error != -ENODEV && error != -ENOENT)
		limits->error = error;
}

/* --- which devices get a limit --- */

struct slave_search {
	const struct writeback_limits *limits;
	bool found;
};

static void check_slave(void *context, dev_t slave)
{
	struct slave_search *search = context;

	search->found |= find(search->limits, slave) != NULL;
}

static bool needs_limit(const struct writeback_limits *limits, dev_t number)
{
	struct slave_search search = {.limits = limits,
				      .found = limits->is_mirror_fn(limits->context, number)};

	if (!search.found && !LIST_EMPTY(&limits->devices))
		sysfs_visit(number, "slaves", check_slave, &search);
	return search.found;
}

/* Returns false if the device has its limit already. */
static bool start_limiting(struct writeback_limits *limits, dev_t number)
{
	struct limited_device *device = find(limits, number);
	uint64_t diskseq;

	(void)sysfs_read_number(number, "diskseq", &diskseq);
	if (device != NULL && device->diskseq == diskseq)
		return false;
	if (device == NULL) {
		device = memory_new(sizeof(*device));
		LIST_INSERT_HEAD(&limits->devices, device, entry);
		if (++limits->device_count % REFRESH_DEVICES == 0)
			limits->periods = REFRESH_PERIODS - 1;
	}
	device->number = number;
	device->diskseq = diskseq;
	(void)io_stats_read_writes(number, &device->totals);
	set_limit(limits, device, WRITEBACK_INITIAL_BYTES);
	return true;
}

/* Returns false if this daemon has not limited the device. Its predecessor may have. */
static bool stop_limiting(struct writeback_limits *limits, dev_t number)
{
	struct limited_device *device = find(limits, number);

	bdi_limit_clear(limits->run_dir, number);
	if (device == NULL)
		return false;
	forget(limits, device);
	return true;
}

static void examine(void *context, dev_t number)
{
	struct writeback_limits *limits = context;
	bool has_changed = needs_limit(limits, number) ? start_limiting(limits, number)
						       : stop_limiting(limits, number);

	if (!has_changed || limits->depth == STACK_DEPTH_MAX)
		return;
	limits->depth++;
	sysfs_visit(number, "holders", examine, limits);
	limits->depth--;
}

/* Device-mapper sends its uevent while the old table still holds its devices. */
void writeback_limits_examine(struct writeback_limits *limits, dev_t device)
{
	struct limited_device *known = find(limits, device);

	if (known != NULL)
		known->recheck_periods = 3;
	examine(limits, device);
}

static void recheck_changed(struct writeback_limits *limits)
{
	struct limited_device *device;

	LIST_FOREACH (device, &limits->devices, entry)
		device->recheck_periods -= device->recheck_periods > 1;
	for (device = LIST_FIRST(&limits->devices); device != NULL;) {
		if (device->recheck_periods != 1) {
			device = LIST_NEXT(device, entry);
			continue;
		}
		device->recheck_periods = 0;
		examine(limits, device->number); /* may remove any entry */
		device = LIST_FIRST(&limits->devices);
	}
}

static void examine_if_mirror(void *context, dev_t number)
{
	struct writeback_limits *limits = context;

	if (limits->is_mirror_fn(limits->context, number))
		examine(limits, number);
}

/* Mirrors come first, or a volume would lose the limit of the previous daemon for a moment. */
void writeback_limits_examine_all(struct writeback_limits *limits)
{
	sysfs_visit_all(examine_if_mirror, limits);
	sysfs_visit_all(examine, limits);
}

/* --- their size --- */

/* While the disks keep up, a writer in a small control group gets a second of writing too. */
static uint64_t allow_for_cgroups(struct small_cgroups *groups, dev_t device, uint64_t bytes,
				  uint64_t quick_bytes)
{
	uint64_t wanted = quick_bytes == 0 ? 0 : quick_bytes * small_cgroups_factor(groups, device);

	wanted = wanted < WRITEBACK_MAX_BYTES ? wanted : WRITEBACK_MAX_BYTES;
	return wanted > bytes ? wanted : bytes;
}

void writeback_limits_adapt(struct writeback_limits *limits, uint64_t period_ms)
{
	struct small_cgroups groups = {.root = limits->cgroup_dir};
	bool is_refresh_due = ++limits->periods % REFRESH_PERIODS == 0;
	struct limited_device *device;

	recheck_changed(limits);
	LIST_FOREACH (device, &limits->devices, entry) {
		struct write_totals before = device->totals;
		uint64_t bytes;

		if (!io_stats_read_writes(device->number, &device->totals))
			continue;
		bytes = writeback_next_bytes(device->limit_bytes, before, device->totals, period_ms);
		bytes = allow_for_cgroups(&groups, device->number, bytes,
					  writeback_quick_bytes(before, device->totals, period_ms));
		/* The same ratio means another size when the host's dirty threshold has changed. */
		if (is_refresh_due || bytes != device->limit_bytes ||
		    before.sectors != device->totals.sectors)
			set_limit(limits, device, bytes);
	}
	small_cgroups_forget(&groups);
}
