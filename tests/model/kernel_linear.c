/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Devices below a mirror: dm-linear, and dm-delay with two devices and no delay. A suspended one keeps what comes. */
#include "tests/model/kernel_private.h"

#include <errno.h>

static void op_send(struct kernel *kernel, struct op *op)
{
	struct device *device = &kernel->devices[op->leg_device];
	struct linear *linear = &device->linear;

	op->leg.disk = op->type == KERNEL_LEG_READ ? linear->live.reads : linear->live.writes;
	op->leg.fails = linear->live.fails && op->type != KERNEL_LEG_FLUSH;
	linear->in_flight++;
	op->sent_ns = stats_start(kernel, device, op->type == KERNEL_LEG_READ);
	kernel_emit(kernel, op->type, op->sender, op->table ? op->table->luid : 0)->leg = op->leg;
}

/* submit_bio_noacct(), which drops FUA without a write cache (hazard K9), and dm_submit_bio() of the leg's device */
void linear_submit(struct kernel *kernel, struct op *op)
{
	struct device *device = &kernel->devices[op->leg_device];

	op->leg.fua &= device->linear.live.cache;
	if (device->io_blocked)
		TAILQ_INSERT_TAIL(&device->linear.kept, op, link);
	else
		op_send(kernel, op);
}

void linear_op_done(struct kernel *kernel, const struct op *op)
{
	struct device *device = &kernel->devices[op->leg_device];

	device->linear.in_flight--;
	stats_end(kernel, device, op->type == KERNEL_LEG_READ, op->sent_ns);
	kernel->runnable = true;
}

static bool linear_is_open(const struct kernel *kernel, unsigned number)
{
	const struct table *table;

	TAILQ_FOREACH (table, &kernel->tables, link)
		for (unsigned leg = 0; table->has_leg_devices && leg < table->leg_count; leg++)
			if (table->leg_devices[leg] == number)
				return true;
	return route_has_open(kernel, number);
}

/* Returns 0, or what dmsetup refuses with. */
int linear_first_step(struct kernel *kernel, unsigned number, enum kernel_command_type type,
		      const struct kernel_linear *line)
{
	struct device *device = &kernel->devices[number];
	struct linear *linear = &device->linear;

	device->command.step = STEP_DONE;
	switch (type) {
	case KERNEL_LOAD:
		if (!linear->used)
			TAILQ_INIT(&linear->kept);
		linear->used = linear->has_inactive = true;
		linear->inactive = *line;
		return 0;
	case KERNEL_CLEAR: linear->has_inactive = false; return 0;
	case KERNEL_SUSPEND:
	case KERNEL_SUSPEND_NOFLUSH:
	case KERNEL_RESUME:
	case KERNEL_RESUME_NOFLUSH:
		device->io_blocked = true;
		device->command.step = STEP_LINEAR_WAIT;
		return 0;
	case KERNEL_REMOVE:
		if (linear_is_open(kernel, number)) {
			device->command.step = STEP_NONE;
			return -EBUSY;
		}
		device->exists = false;
		return 0;
	case KERNEL_STATUS:
	case KERNEL_STATUS_INACTIVE: break;
	}
	device->command.step = STEP_NONE;
	return -EINVAL;
}

/* dm_wait_for_completion(): noflush makes no difference to these targets (hazard K11). */
enum step linear_wait(struct kernel *kernel, struct device *device)
{
	(void)kernel;
	if (device->linear.in_flight)
		return STEP_LINEAR_WAIT;
	device->suspended = true;
	return device->command.type == KERNEL_RESUME || device->command.type == KERNEL_RESUME_NOFLUSH
		   ? STEP_LINEAR_RESUME
		   : STEP_DONE;
}

enum step linear_resume(struct kernel *kernel, struct device *device)
{
	struct linear *linear = &device->linear;
	struct op *op;

	if (linear->has_inactive)
		linear->live = linear->inactive;
	linear->has_live = true;
	linear->has_inactive = false;
	device->suspended = device->io_blocked = false;
	while ((op = TAILQ_FIRST(&linear->kept))) {
		TAILQ_REMOVE(&linear->kept, op, link);
		op_send(kernel, op);
	}
	return STEP_DONE;
}

/* dm_table_supports_flush() */
bool linear_has_cache(const struct table *table)
{
	for (unsigned leg = 0; leg < table->leg_count; leg++)
		if (!table->has_leg_devices ||
		    table->kernel->devices[table->leg_devices[leg]].linear.live.cache)
			return true;
	return false;
}
