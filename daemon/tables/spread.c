/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/spread.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "daemon/tables/failure.h"

static char failure[FAILURE_BYTES];

const char *spread_failure(void)
{
	return failure;
}

int spread_hold(const struct table_plan *plan)
{
	struct layer spread;
	int error = layer_read(plan, DEVICE_SPREAD, &spread);

	if (spread.device.exists)
		error = device_message(spread.spec.name, "@cancel_deferred_remove", NULL);
	return error == -ENXIO ? 0 : error;
}

int spread_release(const struct table_plan *plan)
{
	return spec_remove(plan, DEVICE_SPREAD, true);
}

/* Unless the device is held, its number could pass to another one before NAME:read has opened it. */
static int set_up(const struct table_plan *plan, const struct device_number legs[LEGS],
		  struct layer *ret_spread)
{
	int error = spread_hold(plan);

	if (error == 0)
		error = layer_read(plan, DEVICE_SPREAD, ret_spread);
	if (error != 0)
		return error;
	table_line_spread(plan, legs, &ret_spread->spec.line);
	return spec_apply(&ret_spread->spec, &ret_spread->device);
}

void spread_prepare(const struct table_plan *plan, const struct device_number legs[LEGS],
		    struct device_number ret_legs[LEGS])
{
	struct layer spread;

	memcpy(ret_legs, legs, LEGS * sizeof(*legs));
	if (table_plan_spread_legs(plan) == 0)
		return;
	if (set_up(plan, legs, &spread) == 0)
		ret_legs[plan->source] = spread.device.number;
	else
		(void)snprintf(failure, sizeof(failure), "%s", failure_text());
}
