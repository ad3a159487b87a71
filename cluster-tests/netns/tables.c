/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "cluster-tests/netns/tables.h"

#include <errno.h>
#include <stdio.h>

#define SECTOR 512

void tables_init(struct tables *tables, struct kernel *kernel)
{
	*tables = (struct tables){
	    .kernel = kernel,
	};
	for (unsigned device = 0; device <= MIRROR_DEVICE; device++)
		tables->devices[device] = -1;
}

static struct kernel_device info_of(const struct tables *tables, unsigned device)
{
	struct kernel_device info = {.live = false};

	if (tables->devices[device] >= 0)
		(void)kernel_device_info(tables->kernel, (unsigned)tables->devices[device], &info);
	return info;
}

void tables_begin(struct tables *tables, const struct table_plan *plan)
{
	struct kernel_device mirror = info_of(tables, MIRROR_DEVICE);

	tables->plan = *plan;
	if (!plan->remove && !plan->stop)
		tables->data_offset_bytes = plan->data_offset_bytes;
	tables->reloads = !plan->suspended && (plan->replace || !mirror.live || mirror.suspended);
	tables->loaded = tables->counted = tables->is_updated = false;
}

/* One step: the kernel is told, and answers later. */
static int tell(struct tables *tables, unsigned device, enum kernel_command_type type,
		const struct kernel_table *table, uint64_t command)
{
	int error;

	if (tables->devices[device] < 0)
		tables->devices[device] = kernel_device_create(tables->kernel);
	error = kernel_command(tables->kernel, (unsigned)tables->devices[device], type, table, command);
	if (error == -EBUSY)
		return -EAGAIN; /* somebody asks for the status */
	return error == 0 ? 1 : error;
}

/* --- legs --- */

/* Disks are their minor numbers; what is written to disk 0 vanishes. */
static struct kernel_linear leg_line(const struct table_plan *plan, unsigned leg)
{
	struct kernel_linear line = {.reads = plan->legs[plan->source].minor,
				     .writes = plan->legs[leg].minor};

	if (plan->legs[leg].state == LEG_GOOD)
		line.reads = line.writes;
	if (plan->legs[leg].state == LEG_OUT)
		line.writes = 0;
	return line;
}

static int leg_step(struct tables *tables, unsigned leg, uint64_t command)
{
	struct kernel_linear line = leg_line(&tables->plan, leg);
	const struct kernel_table table = {.linear = &line};
	struct kernel_device info = info_of(tables, leg);

	if (info.live && tables->plan.legs[leg].suspended) /* it keeps its table */
		return info.suspended && tables->plan.replace && !tables->loaded
			   ? tell(tables, leg, KERNEL_RESUME, NULL, command)
			   : 0;
	if (tables->devices[leg] < 0 && (!leg_set_has(tables->plan.listed, leg) ||
					 (tables->plan.legs[leg].suspended && !tables->reloads)))
		return 0;
	if (info.has_inactive)
		return tell(tables, leg, KERNEL_RESUME, NULL, command);
	if (!info.live || info.linear.reads != line.reads || info.linear.writes != line.writes)
		return tell(tables, leg, KERNEL_LOAD, &table, command);
	return info.suspended ? tell(tables, leg, KERNEL_RESUME, NULL, command) : 0;
}

/* --- the mirror --- */

/* The suspend of a mirror waits for its writes, and a suspended leg keeps those it has. */
static bool legs_run(const struct tables *tables)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (info_of(tables, leg).suspended)
			return false;
	return true;
}

static int mirror_load(struct tables *tables, uint64_t command)
{
	const struct table_plan *plan = &tables->plan;
	unsigned legs[LEGS] = {(unsigned)tables->devices[plan->source]};
	char uuid[UUID_TEXT_BYTES], arguments[64];
	const struct kernel_table table = {.uuid = uuid,
					   .length_sectors = plan->size_bytes / SECTOR,
					   .log_args = arguments,
					   .integrated_flush = true,
					   .leg_count = leg_set_count(plan->listed),
					   .leg_devices = legs,
					   .handle_errors = true};
	struct leg_order order = table_plan_fallbacks(plan, plan->source);

	for (unsigned i = 0; i < order.count; i++)
		legs[1 + i] = (unsigned)tables->devices[order.legs[i]];
	uuid_format(&plan->mirror, uuid);
	(void)snprintf(arguments, sizeof(arguments), "clustered-core %u", plan->region_bytes / SECTOR);
	return tell(tables, MIRROR_DEVICE, KERNEL_LOAD, &table, command);
}

static int mirror_step(struct tables *tables, uint64_t command)
{
	const struct table_plan *plan = &tables->plan;
	struct kernel_device info = info_of(tables, MIRROR_DEVICE);
	int result;

	if (plan->suspended && (info.suspended || !info.live))
		return 0;
	if (plan->suspended)
		return legs_run(tables) ? tell(tables, MIRROR_DEVICE, KERNEL_SUSPEND_NOFLUSH, NULL, command)
					: -EBUSY;
	if (!tables->loaded && tables->reloads) {
		if (info.live && !info.suspended && !legs_run(tables))
			return -EBUSY;
		result = mirror_load(tables, command);
		tables->loaded = result == 1;
		return result;
	}
	/* The new table asks for the sync count before it is resumed (hazard K3). */
	if (tables->loaded && !tables->counted) {
		result = tell(tables, MIRROR_DEVICE, KERNEL_STATUS_INACTIVE, NULL, command);
		tables->counted = result == 1;
		return result;
	}
	if (!info.has_inactive && !info.suspended)
		return 0;
	return tell(tables, MIRROR_DEVICE, plan->fail_held ? KERNEL_RESUME : KERNEL_RESUME_NOFLUSH, NULL,
		    command);
}

/* --- plans --- */

/* The mirror goes before its legs. One that is in use stays. `devices` has a bit for each. */
static int remove_step(struct tables *tables, unsigned devices, uint64_t command)
{
	for (int device = MIRROR_DEVICE; device >= 0; device--) {
		struct kernel_device info;

		if (tables->devices[device] < 0 || !leg_set_has(devices, (unsigned)device))
			continue;
		if (kernel_device_info(tables->kernel, (unsigned)tables->devices[device], &info) == 0)
			return info.bios > 0 || (device == MIRROR_DEVICE && tables->is_open)
				   ? -EBUSY
				   : tell(tables, (unsigned)device, KERNEL_REMOVE, NULL, command);
		tables->devices[device] = -1; /* it is gone */
	}
	return 0;
}

static int suspend_step(struct tables *tables, uint64_t command)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if ((tables->plan.stop || tables->plan.legs[leg].suspended) && info_of(tables, leg).live &&
		    !info_of(tables, leg).suspended)
			return tell(tables, leg, KERNEL_SUSPEND, NULL, command);
	return 0;
}

static int update_step(struct tables *tables, uint64_t command)
{
	int result = tables->reloads || tables->plan.suspended ? 0 : suspend_step(tables, command);

	for (unsigned leg = 0; leg < LEGS && result == 0; leg++)
		result = leg_step(tables, leg, command);
	if (result == 0)
		result = mirror_step(tables, command);
	tables->is_updated = result == 0;
	return result;
}

int tables_step(struct tables *tables, uint64_t command)
{
	int result;

	if (tables->plan.stop)
		return suspend_step(tables, command);
	if (tables->plan.remove)
		return remove_step(tables, ALL_LEGS | leg_bit(MIRROR_DEVICE), command);
	result = tables->is_updated ? 0 : update_step(tables, command);
	if (result == 0 && tables->reloads)
		result = remove_step(tables, ALL_LEGS & ~tables->plan.listed, command);
	return result != 0 ? result : suspend_step(tables, command);
}

bool tables_mirror(const struct tables *tables, struct kernel_device *ret_device)
{
	*ret_device = info_of(tables, MIRROR_DEVICE);
	return ret_device->live;
}

void tables_health(const struct tables *tables, char ret_letters[LEGS])
{
	struct kernel_device info = info_of(tables, MIRROR_DEVICE);

	for (unsigned leg = 0; leg < LEGS; leg++) {
		ret_letters[leg] = '-';
		for (unsigned i = 0; info.leg_status[i] != 0; i++)
			if ((int)info.legs[i] == tables->devices[leg])
				ret_letters[leg] = info.leg_status[i];
	}
}
