/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/shortcut.h"

#include <errno.h>
#include <string.h>

#include "daemon/tables/failure.h"
#include "daemon/tables/spec.h"
#include "daemon/tables/write_counters.h"

#define SECTOR_BYTES 512
#define MS_PER_S     1000

static struct route_result result;

const struct route_result *shortcut_result(void)
{
	return &result;
}

static bool leads_to_legs(const struct layer *direct)
{
	return table_line_is_mirror(&direct->device.line) || table_line_is_stripe(&direct->device.line);
}

static int number_of(const struct table_plan *plan, unsigned which, struct device_number *ret_number)
{
	struct layer layer;
	int error = layer_read(plan, which, &layer);

	*ret_number = layer.device.number;
	return error == 0 && !layer.device.live ? failure_set(-ENXIO, "%s does not exist", layer.spec.name)
						: error;
}

/* --- NAME:direct --- */

/* The status is final only for the writes that have ended (hazard W3). */
static void read_status(const struct layer *direct)
{
	struct mirror_status status;
	struct table_line line;

	result.is_clean = leads_to_legs(direct) && device_read_status(direct->spec.name, &line) == 0 &&
			  legs_status_parse(&line, &status) && strspn(status.letters, "A") == status.count;
}

/* Whoever resumes the device then withdraws it. With its own table the kernel would copy between the legs (hazard W1). */
static int load_fallback(const struct table_plan *plan, struct layer *direct)
{
	struct device_number logged;
	struct table_line line;
	int error;

	if (direct->device.loaded)
		return 0;
	error = number_of(plan, DEVICE_LOGGED, &logged);
	table_line_linear(logged, 0, direct->device.line.sectors, &line);
	if (error == 0)
		error = device_load(direct->spec.name, &line, 1);
	direct->device.loaded = error == 0;
	return error;
}

int shortcut_suspend_begin(const struct table_plan *plan, struct shortcut_suspend *ret_suspend)
{
	struct layer *direct = &ret_suspend->direct;
	int error = layer_read(plan, DEVICE_DIRECT, direct);

	ret_suspend->thread = (struct suspend_thread){.spec = NULL};
	if (error != 0 || !leads_to_legs(direct))
		return error;
	error = load_fallback(plan, direct);
	if (error != 0 || direct->device.suspended)
		return error;
	direct->spec.flush = plan->fail_held;
	return suspend_thread_start(&ret_suspend->thread, &direct->spec);
}

int shortcut_suspend_end(struct shortcut_suspend *suspend)
{
	int error = suspend_thread_join(&suspend->thread);

	if (error == 0)
		read_status(&suspend->direct);
	return error;
}

int shortcut_withdraw(const struct table_plan *plan)
{
	struct layer direct;
	int error = layer_read(plan, DEVICE_DIRECT, &direct);

	/* A helper was killed before it resumed the first table, which keeps the legs open. */
	if (error == 0 && direct.device.loaded && !direct.device.live)
		return device_clear(direct.spec.name);
	return error != 0 || !direct.device.suspended
		   ? error
		   : device_switch(DEVICE_RESUME, direct.spec.name, false, true);
}

/* No route leads to the device. A new one has no errors and no old counters. A leg change must not wait for its removal. */
static int create_direct(const struct table_plan *plan, struct layer *direct)
{
	struct device_number legs[LEGS] = {{0}};
	int error;

	if (direct->device.exists)
		write_counters_delete(direct->spec.name);
	error = spec_remove(plan, DEVICE_DIRECT, true);
	for (unsigned leg = 0; leg < LEGS && error == 0; leg++)
		if (leg_set_has(plan->listed, leg))
			error = number_of(plan, leg, &legs[leg]);
	if (error != 0)
		return error;
	direct->device = (struct device){.exists = false};
	table_line_direct(plan, legs, &direct->spec.line);
	error = spec_apply(&direct->spec, &direct->device);
	if (error != 0)
		return error;
	direct->device.line = direct->spec.line;
	write_counters_create(direct->spec.name, plan);
	return 0;
}

/* --- NAME:route --- */

/* Returns the number of lines. */
static size_t route_lines(const struct table_plan *plan, const struct route_runs *runs,
			  struct device_number logged, const struct device *direct,
			  struct table_line *ret_lines)
{
	uint64_t region_sectors = plan->region_bytes / SECTOR_BYTES, size = plan->size_bytes / SECTOR_BYTES,
		 at = 0;
	size_t count = 0;

	for (size_t i = 0; i < runs->count; i++) {
		uint64_t first = runs->items[i].first * region_sectors;
		uint64_t end = first + runs->items[i].count * region_sectors;

		if (first >= direct->line.sectors)
			break;
		if (first > at)
			table_line_linear(logged, at, first - at, &ret_lines[count++]);
		at = end < direct->line.sectors ? end : direct->line.sectors;
		table_line_linear(direct->number, first, at - first, &ret_lines[count++]);
	}
	if (at < size)
		table_line_linear(logged, at, size - at, &ret_lines[count++]);
	table_line_reservation_stop(logged, &ret_lines[count++]);
	return count;
}

/* When it succeeds, all writes that the old table has routed have ended. */
static int swap_route(const struct table_plan *plan, struct layer *route, const struct route_runs *runs,
		      const struct device *direct)
{
	static struct table_line lines[2 * ROUTE_RUNS_MAX + 2];
	struct device_number logged;
	int error = number_of(plan, DEVICE_LOGGED, &logged);

	if (error == 0 && !route->device.exists)
		error = device_create(route->spec.name, route->spec.uuid, &route->device);
	if (error == 0)
		error = device_load(route->spec.name, lines, route_lines(plan, runs, logged, direct, lines));
	route->device.loaded = error == 0;
	return error != 0 ? error : spec_resume(&route->spec, &route->device);
}

static int empty_route(const struct table_plan *plan, struct layer *route)
{
	static const struct route_runs none;

	return swap_route(plan, route, &none, &(struct device){.exists = false});
}

int shortcut_reset_route(const struct table_plan *plan, struct device_number *ret_number)
{
	struct layer route;
	int error = layer_read(plan, DEVICE_ROUTE, &route);

	route.spec.patience_ms = plan->restack_s * MS_PER_S;
	route.spec.awaits_drain = true;
	if (error == 0)
		error = empty_route(plan, &route);
	*ret_number = route.device.number;
	return error;
}

int shortcut_remove(const struct table_plan *plan)
{
	struct layer direct;
	int error = spec_remove(plan, DEVICE_ROUTE, false);

	if (error != 0)
		return error;
	error = layer_read(plan, DEVICE_DIRECT, &direct);
	read_status(&direct);
	if (!direct.device.exists)
		return error == -EEXIST ? 0 : error;
	write_counters_delete(direct.spec.name);
	return device_remove(direct.spec.name, false);
}

/* --- route plans --- */

static int change_route(const struct route_plan *plan, struct layer *direct)
{
	const struct table_plan *tables = &plan->tables;
	struct layer route;
	int error = layer_read(tables, DEVICE_ROUTE, &route);

	route.spec.patience_ms = plan->patience_ms;
	/* A withdrawn shortcut keeps its route, which the daemon has forgotten. */
	if (error == 0 && direct->device.exists && !leads_to_legs(direct))
		error = empty_route(tables, &route);
	if (error == 0 && !leads_to_legs(direct))
		error = create_direct(tables, direct);
	/* A stripe copies nothing when another program resumes it, and should keep its errors then. */
	if (error == 0 && table_line_is_mirror(&direct->device.line))
		error = load_fallback(tables, direct);
	return error != 0 ? error : swap_route(tables, &route, &plan->runs, &direct->device);
}

int shortcut_apply(const struct route_plan *plan)
{
	struct layer direct;
	int error;

	device_disable_udev_sync();
	if (layer_read(&plan->tables, DEVICE_DIRECT, &direct) != 0)
		return -EAGAIN;
	if (!leads_to_legs(&direct) && !plan->is_first)
		return failure_set(-ESTALE, "another program has changed %s", direct.spec.name);
	error = plan->patience_ms == 0 ? 0 : change_route(plan, &direct);
	device_update_nodes();
	if (error != 0)
		return error == -EUCLEAN ? error : -EAGAIN;
	if (plan->patience_ms == 0)
		write_counters_take(direct.spec.name, &plan->tables, &result.written);
	read_status(&direct);
	return 0;
}
