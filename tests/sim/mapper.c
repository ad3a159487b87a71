/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the simulator adds to the commands of tests/model/mapper.h: its disks, its users, and notes for its checks. */
#include <errno.h>

#include "tests/sim/helper.h"

/* Some of the disks that fail cannot even be opened: those with odd numbers, or in some runs all. The live table may have it open. */
static bool can_open(const struct kernel_device *device, uint32_t disk)
{
	return disk == 0 || (disk % 2 == 0 && !work.sim->opens_fail) ||
	       !(work.sim->disks[disk].broken >> work.node->id & 1) ||
	       (device->live && (device->linear.reads == disk || device->linear.writes == disk));
}

static int load_leg(unsigned leg, struct kernel_linear linear)
{
	const struct kernel_device info = mapper_info(mapper.kernel, work.device->legs[leg]);

	if (!can_open(&info, linear.writes) || (work.sim->opens_fail && !can_open(&info, linear.reads)))
		return -EIO;
	linear.cache |= work.sim->disks[linear.reads].cache || work.sim->disks[linear.writes].cache;
	return helper_command(leg, KERNEL_LOAD, &(struct kernel_table){.linear = &linear});
}

static void check_resumed_reads(void)
{
	for (unsigned leg = 0; leg < LEGS && work.helper->daemon == work.node->daemon; leg++) {
		struct kernel_device info = mapper_info(mapper.kernel, work.device->legs[leg]);

		if (info.live && !info.suspended && !info.linear.fails)
			wrong_disk_reads_resume(work.sim, work.node->id, &work.sim->disks[info.linear.reads]);
	}
}

static int remove_device(unsigned index)
{
	if (index == DEVICE_MIRROR) {
		work.device->stands_by |= work.plan->standby && !work.plan->remove;
		if (mapper_mapping(index)->live.exists &&
		    (sim_is_mounted(work.device) || work.device->bios > 0))
			return -EBUSY;
	}
	if (index == DEVICE_READER || index == DEVICE_FLUSH || index == DEVICE_LOGGED)
		work.device->stands_by = false;
	if (index == 1 && work.node->removal_fails) {
		work.node->removal_fails = false;
		return -EIO;
	}
	return helper_command(index, KERNEL_REMOVE, nullptr);
}

static bool runs(int number)
{
	const struct kernel_device info = mapper_info(mapper.kernel, number);

	return info.live && !info.suspended;
}

/*
 * Check 22. Most breaches of these rules do harm only if a request falls between two commands, so the rules are checked themselves.
 * The kernel's state decides, whatever a killed helper has left.
 */
static void check_order(unsigned index, enum kernel_command_type type, bool resumes)
{
	const struct sim_device *device = work.device;
	const bool stops = (resumes || type == KERNEL_SUSPEND || type == KERNEL_SUSPEND_NOFLUSH) &&
			   runs(device->mapper.numbers[index]);
	const bool routes = runs(device->direct) && !mapper_info(mapper.kernel, device->direct).is_route;
	const bool is_old = mapper_info(mapper.kernel, device->logged).has_inactive;
	const char *breach = nullptr;

	if (index == DEVICE_LOGGED && stops &&
	    (routes || runs(device->reader) || (runs(device->flush) && !work.plan->fail_held)))
		breach = "NAME:logged stops before the devices beside it (hazards K6, S1)";
	if (index == DEVICE_FLUSH && stops && (type == KERNEL_SUSPEND || type == KERNEL_RESUME) &&
	    (routes || (is_old && runs(device->logged))))
		breach = "held flushes fail while an old table takes writes (hazard K31)";
	if ((index == DEVICE_READER || index == DEVICE_FLUSH || index == DEVICE_DIRECT) && resumes &&
	    is_old && work.helper->reloads)
		breach = "a device resumes before NAME:logged has its new table (hazards K6, S1)";
	if (breach != nullptr)
		sim_fail(work.sim, 22, "node %u: %s", work.node->id, breach);
}

int mapper_command(unsigned index, enum kernel_command_type type, const struct kernel_table *table)
{
	const struct kernel_device info = mapper_info(mapper.kernel, mapper.devices->numbers[index]);
	const bool resumes = type == KERNEL_RESUME || type == KERNEL_RESUME_NOFLUSH;

	/* A command that changes nothing takes no time. */
	if ((resumes && !info.suspended && !info.has_inactive) ||
	    ((type == KERNEL_SUSPEND || type == KERNEL_SUSPEND_NOFLUSH) && info.suspended))
		return 0;
	check_order(index, type, resumes);
	if (type == KERNEL_REMOVE)
		return remove_device(index);
	if (type == KERNEL_LOAD && index < LEGS && !table->linear->fails)
		return load_leg(index, *table->linear);
	work.helper->reloads |= type == KERNEL_LOAD && index == DEVICE_LOGGED;
	if (type == KERNEL_LOAD && index == DEVICE_READER && work.plan->preferred != 0)
		work.device->local_by = work.helper->daemon;
	if (resumes && index == DEVICE_READER && info.suspended && !work.helper->is_doomed)
		check_resumed_reads();
	return helper_command(index, type, table);
}
