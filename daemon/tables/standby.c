/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/standby.h"

#include <errno.h>

#include "daemon/tables/spec.h"

/* Each other internal device is held by one of these. Only a former writer has the last two. */
static const unsigned UPPERMOST[] = {DEVICE_READER, DEVICE_FLUSH, DEVICE_ROUTE, DEVICE_DIRECT};
constexpr size_t UPPERMOST_COUNT = sizeof(UPPERMOST) / sizeof(UPPERMOST[0]);

static int set_read_only(const struct table_plan *plan, bool is_read_only)
{
	int first_error = 0;

	for (unsigned device = 0; device < DEVICE_STANDBY; device++) {
		struct layer layer;
		int error = layer_read(plan, device, &layer);

		if (layer.device.live)
			error = device_set_read_only(layer.device.number, is_read_only);
		if (first_error == 0)
			first_error = error;
	}
	return first_error;
}

static void hold(const struct table_plan *plan)
{
	struct table_line lines[UPPERMOST_COUNT];
	struct layer holder, layer;
	size_t count = 0;

	if (layer_read(plan, DEVICE_STANDBY, &holder) != 0 || (holder.device.loaded && !plan->replace))
		return;
	for (size_t i = 0; i < UPPERMOST_COUNT; i++)
		if (layer_read(plan, UPPERMOST[i], &layer) == 0 && layer.device.live)
			table_line_linear(layer.device.number, 0, BLOCK_BYTES / SECTOR_BYTES,
					  &lines[count++]);
	if (count > 0 &&
	    (holder.device.exists || device_create(holder.spec.name, holder.spec.uuid, &holder.device) == 0))
		(void)device_load(holder.spec.name, lines, count);
}

void standby_protect(const struct table_plan *plan)
{
	struct layer top;
	int error = layer_read(plan, DEVICE_MIRROR, &top);

	if (top.device.live || (error != 0 && error != -EEXIST))
		return;
	hold(plan);
	(void)set_read_only(plan, true);
}

/* Without its table the device holds nothing, even if a program has it open and so delays its removal. */
int standby_release(const struct table_plan *plan)
{
	struct layer holder;
	int error = layer_read(plan, DEVICE_STANDBY, &holder);

	if (!holder.device.exists)
		return error;
	error = device_clear(holder.spec.name);
	return error != 0 ? error : device_remove(holder.spec.name, true);
}

int standby_allow_writes(const struct table_plan *plan)
{
	return set_read_only(plan, false);
}
