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

int mapper_command(unsigned index, enum kernel_command_type type, const struct kernel_table *table)
{
	const struct kernel_device info = mapper_info(mapper.kernel, mapper.devices->numbers[index]);
	const bool resumes = type == KERNEL_RESUME || type == KERNEL_RESUME_NOFLUSH;

	/* A command that changes nothing takes no time. */
	if ((resumes && !info.suspended && !info.has_inactive) ||
	    ((type == KERNEL_SUSPEND || type == KERNEL_SUSPEND_NOFLUSH) && info.suspended))
		return 0;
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
