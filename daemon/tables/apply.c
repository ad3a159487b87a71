/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/apply.h"

#include <errno.h>
#include <stdio.h>
#include <sys/sysmacros.h>

#include "daemon/port/disk/write_cache.h"
#include "daemon/port/system/sysfs.h"
#include "daemon/tables/cache_anchor.h"
#include "daemon/tables/failure.h"
#include "daemon/tables/stack.h"
#include "daemon/tables/standby.h"

static int update_zero(const struct table_plan *plan, struct device_number *ret_zero)
{
	struct layer zero;
	int error = layer_read(plan, DEVICE_ZERO, &zero);

	table_line_zero(plan, &zero.spec.line);
	if (error == 0)
		error = spec_apply(&zero.spec, &zero.device);
	*ret_zero = zero.device.number;
	return error;
}

/*
 * The anchor makes the leg device pass flushes to a disk whose cache is enabled later (hazard K9). A leg device of release 0.7 lacks
 * it, and gets it with the next reload of the mirror, which waits for the leg's I/O anyway. That may fail: the disk may be dead.
 */
static int apply_with_anchor(const struct table_plan *plan, unsigned leg, struct device_spec *spec,
			     struct device *device)
{
	bool has_line = device->live && table_line_equal(&device->line, &spec->line);
	bool needs_flushes = plan->legs[leg].state != LEG_OUT;
	struct cache_anchor anchor;
	int error;

	if ((has_line && (device->has_tail || !plan->replace)) || !cache_anchor_get(plan, true, &anchor))
		return spec_apply(spec, device);
	spec->tail[spec->tail_count++] = anchor.line;
	spec->replace = true;
	if (needs_flushes)
		cache_anchor_expose(&anchor);
	error = spec_load(spec, device);
	if (error == 0 || has_line)
		error = spec_resume(spec, device);
	if (needs_flushes)
		cache_anchor_hide(&anchor);
	return error;
}

static int update_leg(const struct table_plan *plan, unsigned leg, struct device_number zero,
		      struct device_number *ret_number)
{
	struct layer layer;
	int error = layer_read(plan, leg, &layer);

	table_line_leg(plan, leg, zero, &layer.spec.line);
	/* A leg that stays suspended keeps the table it has. */
	if (error == 0 && !(layer.device.live && plan->legs[leg].suspended))
		error = apply_with_anchor(plan, leg, &layer.spec, &layer.device);
	*ret_number = layer.device.number;
	return error;
}

/* Those of `legs` that have a table. */
static int suspend_legs(const struct table_plan *plan, leg_set_t legs)
{
	int error = 0;

	for (; legs != 0 && error == 0; legs &= legs - 1) {
		struct layer leg;

		error = layer_read(plan, leg_set_first(legs), &leg);
		if (leg.device.live)
			error = device_switch(DEVICE_SUSPEND, leg.spec.name, false, leg.spec.internal);
	}
	return error;
}

static int remove_legs(const struct table_plan *plan, leg_set_t legs)
{
	int error = 0;

	for (; legs != 0 && error == 0; legs &= legs - 1)
		error = spec_remove(plan, leg_set_first(legs), true);
	return error;
}

/* A failed load leaves a device without a table. It holds no I/O, and the next load may fail too. */
static leg_set_t without_table(const struct table_plan *plan, leg_set_t legs)
{
	leg_set_t empty = 0;

	for (; legs != 0; legs &= legs - 1) {
		struct layer leg;

		if (layer_read(plan, leg_set_first(legs), &leg) == 0 && !leg.device.live)
			empty |= leg_bit(leg_set_first(legs));
	}
	return empty;
}

static leg_set_t suspended_legs(const struct table_plan *plan)
{
	leg_set_t legs = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		if (plan->legs[leg].suspended)
			legs |= leg_bit(leg);
	return legs;
}

static bool has_failed_leg(const struct table_plan *plan, leg_set_t legs)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (leg_set_has(legs, leg) && plan->legs[leg].state == LEG_OUT)
			return true;
	return false;
}

static int update_legs(const struct table_plan *plan, leg_set_t legs, struct device_number ret_numbers[LEGS])
{
	struct device_number zero = {0};
	int error = has_failed_leg(plan, legs) ? update_zero(plan, &zero) : 0;

	for (unsigned leg = 0; leg < LEGS && error == 0; leg++)
		if (leg_set_has(legs, leg))
			error = update_leg(plan, leg, zero, &ret_numbers[leg]);
	return error;
}

/*
 * A leg that resumes releases the writes that it holds, and these must not complete on a leg that is to be suspended. But the mirror
 * cannot drain while a leg is suspended, so then that comes last.
 *
 * A leg that is no longer listed may hold writes too. It runs as one that is out until the mirror has a table without it.
 */
static int update_devices(const struct table_plan *plan, leg_set_t existing, enum stack_state state)
{
	bool reloads = !plan->suspended && (plan->replace || state != STACK_RUNNING);
	bool drains = reloads || plan->suspended || plan->restack_s > 0;
	leg_set_t suspended = suspended_legs(plan);
	leg_set_t needed = reloads ? plan->listed : plan->listed & ~suspended;
	leg_set_t legs = needed | (existing & ~without_table(plan, existing & ~needed));
	leg_set_t remaining = reloads ? plan->listed : legs;
	struct device_number numbers[LEGS] = {{0}};
	int error = drains ? 0 : suspend_legs(plan, legs & suspended);

	if (error == 0)
		error = update_legs(plan, legs, numbers);
	if (error == 0)
		error = plan->suspended ? stack_suspend(plan, legs) : stack_update(plan, legs, numbers);
	if (error == 0 && drains)
		error = suspend_legs(plan, remaining & suspended);
	if (error == 0)
		error = remove_legs(plan, existing & ~remaining);
	if (error == 0 && !has_failed_leg(plan, remaining))
		error = spec_remove(plan, DEVICE_ZERO, true);
	return error;
}

static int remove_mirror(const struct table_plan *plan, leg_set_t legs)
{
	int error = stack_remove(plan);

	if (error == 0)
		error = remove_legs(plan, legs);
	for (unsigned device = DEVICE_ZERO; device <= DEVICE_ANCHOR && error == 0; device++)
		error = spec_remove(plan, device, true);
	return error;
}

/* A new activation is refused unless its flushes will reach the disks' caches (hazard K9). */
static int secure_flushes(const struct table_plan *plan)
{
	char name[SYSFS_NAME_BYTES];

	for (leg_set_t legs = table_plan_members(plan); legs != 0; legs &= legs - 1) {
		unsigned leg = leg_set_first(legs);
		dev_t gap = write_cache_find_gap_below(makedev(plan->legs[leg].major, plan->legs[leg].minor));

		if (gap != 0)
			return failure_set(
			    -EINVAL,
			    "the device %.48s drops flushes, but the disk below it has a write cache. "
			    "Next: " WRITE_CACHE_GAP_HELP,
			    sysfs_device_name(gap, name));
	}
	return cache_anchor_create(plan);
}

static int create_or_update_mirror(const struct table_plan *plan, leg_set_t existing)
{
	char message[FAILURE_BYTES];
	enum stack_state state;
	int error = stack_read_state(plan, &state);

	if (error != 0)
		return error;
	/* The helper of a previous daemon has removed the mirror meanwhile. */
	if (plan->suspended && state == STACK_ABSENT)
		return 0;
	/* A mirror that an earlier release has activated gets its anchor with the first reload. */
	if (state == STACK_ABSENT || (plan->replace && !has_failed_leg(plan, plan->listed)))
		cache_anchor_prepare();
	if (state == STACK_ABSENT)
		error = secure_flushes(plan);
	if (error == 0)
		error = update_devices(plan, existing, state);
	(void)snprintf(message, sizeof(message), "%s", failure_text());
	/* Legs without their mirror would only keep the disks busy. */
	if (error != 0 && state == STACK_ABSENT)
		(void)remove_mirror(plan, existing | plan->listed);
	else if (plan->standby)
		standby_protect(plan);
	return failure_set(error, "%s", message);
}

int apply_plan(const struct table_plan *plan)
{
	leg_set_t existing;
	int error;

	device_disable_udev_sync();
	existing = spec_restore_names(plan);
	if (plan->remove)
		error = remove_mirror(plan, existing);
	else
		error = plan->stop ? suspend_legs(plan, existing) : create_or_update_mirror(plan, existing);
	device_update_nodes();
	return error;
}
