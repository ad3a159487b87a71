/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Devices above a mirror (struct kernel_route): dm-delay without a delay, dm-linear, and the read path of dm-raid1.c. */
#include "tests/model/kernel_private.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

/* --- bios --- */

static unsigned target_of_write(const struct kernel_route *line, const struct kernel_bio *bio)
{
	if (bio->type == KERNEL_FLUSH)
		return line->runs.count > 0 ? line->direct : line->flushes;
	for (unsigned i = 0; i < line->runs.count; i++)
		if (bio->region >= line->runs.items[i].first && bio->region < line->runs.items[i].end)
			return line->direct;
	return line->writes;
}

/* switch_map(). dm-switch has no end_io(), so an error goes straight to the mirror above it. */
unsigned kernel_route_reads(const struct kernel_route *route, region_t region, uint32_t block)
{
	return route->spread_count == 0 ? route->reads
					: route->spread[(region + block) % route->spread_count];
}

/* get_valid_mirror(). Returns false if each device has failed a read. */
static bool choose_side(const struct route *route, unsigned *ret_side)
{
	for (*ret_side = 0; *ret_side < 2 + route->live.fallback_count; ++*ret_side)
		if (!route->failed[*ret_side])
			return true;
	return false;
}

static void pass_on(struct kernel *kernel, struct bio *bio)
{
	struct hop *hop = &bio->hops[bio->hop_count - 1];
	const struct route *route = &kernel->devices[hop->device].route;
	unsigned target;

	if (!choose_side(route, &hop->side)) {
		hop->side = 0;
		route_end_bio(kernel, bio, hop->device, 0, -EIO, 0);
		return;
	}
	if (hop->side >= 2)
		target = route->live.fallbacks[hop->side - 2];
	else if (hop->side == 0 && bio->user.type == KERNEL_READ)
		target = kernel_route_reads(&route->live, bio->user.region, bio->user.block);
	else
		target = target_of_write(&route->live, &bio->user);
	if (kernel->devices[target].linear.used)
		leg_read_directly(kernel, hop->device, target, bio);
	else
		device_submit_bio(kernel, target, bio);
}

void route_map_bio(struct kernel *kernel, unsigned number, struct bio *bio)
{
	struct device *device = &kernel->devices[number];

	assert(bio->hop_count < HOPS_MAX);
	bio->hops[bio->hop_count++] = (struct hop){.device = number,
						   .mapped_ns = stats_start(kernel, device,
									    bio->user.type == KERNEL_READ)};
	device->bios_mapped++;
	pass_on(kernel, bio);
}

/* mirror_end_io(), read_callback() and fail_mirror(). Returns true if another leg is left to try. */
static bool note_error(struct kernel *kernel, const struct hop *hop)
{
	struct route *route = &kernel->devices[hop->device].route;
	unsigned side;

	if (!route->live.retries)
		return false;
	if (!route->failed[hop->side])
		kernel_emit(kernel, KERNEL_TABLE_EVENT, hop->device, 0);
	route->failed[hop->side] = true;
	return choose_side(route, &side);
}

/* The bio has ended below all routes that it has passed, in that device and table. */
void route_end_bio(struct kernel *kernel, struct bio *bio, unsigned number, luid_t luid, int error,
		   uint64_t tag)
{
	struct kernel_output *out;

	for (; bio->hop_count > 0; bio->hop_count--) {
		const struct hop *hop = &bio->hops[bio->hop_count - 1];
		struct device *device = &kernel->devices[hop->device];

		if (error && note_error(kernel, hop)) {
			pass_on(kernel, bio);
			return;
		}
		device->bios_mapped--;
		stats_end(kernel, device, bio->user.type == KERNEL_READ, hop->mapped_ns);
	}
	kernel->runnable = true;
	out = kernel_emit(kernel, KERNEL_BIO_DONE, number, luid);
	out->bio.id = bio->user.id;
	out->bio.error = error;
	out->bio.tag = tag;
	free(bio);
}

/* --- commands --- */

static bool uses(const struct kernel_route *line, unsigned number)
{
	for (unsigned i = 0; i < line->fallback_count; i++)
		if (line->fallbacks[i] == number)
			return true;
	for (unsigned i = 0; i < line->spread_count; i++)
		if (line->spread[i] == number)
			return true;
	return line->reads == number || line->writes == number || line->flushes == number ||
	       (line->runs.count > 0 && line->direct == number);
}

bool route_has_open(const struct kernel *kernel, unsigned number)
{
	for (unsigned i = 0; i < kernel->device_end; i++) {
		const struct route *route = &kernel->devices[i].route;

		if (kernel->devices[i].exists && ((route->has_live && uses(&route->live, number)) ||
						  (route->has_inactive && uses(&route->inactive, number))))
			return true;
	}
	return false;
}

/* dm_swap_table() if a table is loaded, and dm_resume(). Only a new table learns of a write cache below (hazard S6). */
void route_bind(struct kernel *kernel, struct device *device)
{
	const struct kernel_route line = device->route.inactive;
	bool has_cache = device_has_cache(&kernel->devices[line.reads]) ||
			 device_has_cache(&kernel->devices[line.writes]) ||
			 device_has_cache(&kernel->devices[line.flushes]) ||
			 (line.runs.count > 0 && device_has_cache(&kernel->devices[line.direct]));

	if (device->route.has_inactive)
		device->route = (struct route){.has_live = true, .live = line, .write_cache = has_cache};
	device->suspended = device->io_blocked = false;
	device_queue_deferred(kernel, (unsigned)(device - kernel->devices));
}

/* Returns 0, or what dmsetup refuses with. */
int route_first_step(struct kernel *kernel, unsigned number, enum kernel_command_type type,
		     const struct kernel_route *line)
{
	struct device *device = &kernel->devices[number];
	enum step step = STEP_DONE;

	switch (type) {
	case KERNEL_LOAD:
		if (!line)
			return -EINVAL;
		device->route.inactive = *line;
		device->route.has_inactive = true;
		break;
	case KERNEL_CLEAR: device->route.has_inactive = false; break;
	case KERNEL_SUSPEND:
	case KERNEL_SUSPEND_NOFLUSH:
	case KERNEL_RESUME:
	case KERNEL_RESUME_NOFLUSH:
		device->io_blocked = true;
		step = STEP_ROUTE_WAIT;
		break;
	case KERNEL_REMOVE:
		if (device->bios_mapped || device->bios_kept || route_has_open(kernel, number))
			return -EBUSY;
		device->exists = false;
		break;
	case KERNEL_STATUS:
	case KERNEL_STATUS_INACTIVE: return -EINVAL;
	}
	device->command.step = step;
	return 0;
}

/* dm_wait_for_completion(): it waits for bios that a device below holds, even with noflush (hazard S4). */
enum step route_wait(struct kernel *kernel, struct device *device)
{
	if (device->bios_mapped)
		return STEP_ROUTE_WAIT;
	device->suspended = true;
	if (device->command.type == KERNEL_RESUME || device->command.type == KERNEL_RESUME_NOFLUSH)
		route_bind(kernel, device);
	return STEP_DONE;
}

void kernel_interrupt(struct kernel *kernel, unsigned number)
{
	struct device *device = &kernel->devices[number];

	if (device->command.step != STEP_ROUTE_WAIT || !device->bios_mapped)
		return;
	device->command.step = STEP_DONE;
	device->command.error = -EINTR;
	device->io_blocked = false;
	device_queue_deferred(kernel, number);
	kernel->runnable = true;
}
