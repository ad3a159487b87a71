/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/apply.h"

#include <stdio.h>

#include "daemon/tables/cache_anchor.h"
#include "daemon/tables/failure.h"
#include "daemon/tables/stack.h"

static int update_zero(const struct table_plan *plan, struct device_number *ret_zero)
{
	struct device_spec spec = spec_of(plan, DEVICE_ZERO);
	struct device device;
	int error = device_read(spec.name, spec.uuid, &device);

	table_line_zero(plan, &spec.line);
	if (error == 0)
		error = spec_apply(&spec, &device);
	*ret_zero = device.number;
	return error;
}

static int update_leg(const struct table_plan *plan, unsigned leg, struct device_number zero,
		      struct device_number *ret_number)
{
	struct device_spec spec = spec_of(plan, leg);
	struct device device;
	int error = device_read(spec.name, spec.uuid, &device);

	table_line_leg(plan, leg, zero, &spec.line);
	/* A leg that stays suspended keeps the table it has. */
	if (error == 0 && !(device.live && plan->legs[leg].suspended))
		error = spec_apply(&spec, &device);
	*ret_number = device.number;
	return error;
}

static int suspend_legs(const struct table_plan *plan)
{
	int error = 0;

	for (unsigned leg = 0; leg < LEGS && error == 0; leg++) {
		struct device_spec spec = spec_of(plan, leg);

		if (plan->legs[leg].suspended)
			error = device_switch(DEVICE_SUSPEND, spec.name, false, spec.internal);
	}
	return error;
}

static bool has_failed_leg(const struct table_plan *plan)
{
	return plan->legs[0].state == LEG_OUT || plan->legs[1].state == LEG_OUT;
}

static int update_devices(const struct table_plan *plan)
{
	struct device_number zero = {0}, legs[LEGS];
	int error = 0;

	if (has_failed_leg(plan))
		error = update_zero(plan, &zero);
	for (unsigned leg = 0; leg < LEGS && error == 0; leg++)
		error = update_leg(plan, leg, zero, &legs[leg]);
	if (error == 0)
		error = plan->suspended ? stack_suspend(plan) : stack_update(plan, legs);
	if (error == 0)
		error = suspend_legs(plan); /* the mirror cannot be suspended after that */
	if (error == 0 && !has_failed_leg(plan))
		error = spec_remove(plan, DEVICE_ZERO, true);
	return error;
}

static int stop_legs(const struct table_plan *plan)
{
	int error = 0;

	for (unsigned leg = 0; leg < LEGS && error == 0; leg++) {
		struct device_spec spec = spec_of(plan, leg);
		struct device device;

		error = device_read(spec.name, spec.uuid, &device);
		if (error == 0 && device.live)
			error = device_switch(DEVICE_SUSPEND, spec.name, false, spec.internal);
	}
	return error;
}

static int remove_mirror(const struct table_plan *plan)
{
	int error = stack_remove(plan);

	for (unsigned device = 0; device <= DEVICE_ANCHOR && error == 0; device++)
		error = spec_remove(plan, device, true);
	return error;
}

static int create_or_update_mirror(const struct table_plan *plan)
{
	char message[FAILURE_BYTES];
	bool existed;
	int error = stack_exists(plan, &existed);

	if (error != 0)
		return error;
	/* The helper of a previous daemon has removed the mirror meanwhile. */
	if (plan->suspended && !existed)
		return 0;
	/* A mirror that an earlier release has activated gets its anchor with the first reload. */
	if (!existed || (plan->replace && !has_failed_leg(plan)))
		cache_anchor_prepare();
	error = update_devices(plan);
	if (error == 0 || existed)
		return error;
	/* Legs without their mirror would only keep the disks busy. */
	(void)snprintf(message, sizeof(message), "%s", failure_text());
	(void)remove_mirror(plan);
	return failure_set(error, "%s", message);
}

int apply_plan(const struct table_plan *plan)
{
	int error;

	device_disable_udev_sync();
	spec_restore_names(plan);
	if (plan->remove)
		error = remove_mirror(plan);
	else
		error = plan->stop ? stop_legs(plan) : create_or_update_mirror(plan);
	device_update_nodes();
	return error;
}
