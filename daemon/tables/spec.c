/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/spec.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "daemon/tables/failure.h"
#include "daemon/tables/suspend_timeout.h"

/* A mirror data-zero, or the logical volume data/zero, must not keep the mirror data from failing a leg. */
static void choose_name(const char *mirror, unsigned device, char ret_name[DEVICE_NAME_BYTES])
{
	struct device_identity found;

	device_name(mirror, device, ret_name);
	if (device != DEVICE_MIRROR && device_identify(ret_name, NULL, &found) == 0 && found.exists)
		device_fallback_name(mirror, device, ret_name);
}

static int find_spec(const struct table_plan *plan, unsigned device, struct device_spec *ret_spec)
{
	struct device_identity found;
	int error;

	*ret_spec = (struct device_spec){.internal = device != DEVICE_MIRROR};
	device_uuid(&plan->mirror, device, ret_spec->uuid);
	error = device_identify(NULL, ret_spec->uuid, &found);
	if (found.exists)
		memcpy(ret_spec->name, found.name, sizeof(found.name));
	else
		choose_name(plan->name, device, ret_spec->name);
	return error;
}

struct device_spec spec_of(const struct table_plan *plan, unsigned device)
{
	struct device_spec spec;

	(void)find_spec(plan, device, &spec);
	return spec;
}

/* After a failed lookup the name may be wrong, and the device would seem not to exist. */
int layer_read(const struct table_plan *plan, unsigned device, struct layer *ret_layer)
{
	int error = find_spec(plan, device, &ret_layer->spec);

	ret_layer->device = (struct device){.exists = false};
	return error != 0 ? error
			  : device_read(ret_layer->spec.name, ret_layer->spec.uuid, &ret_layer->device);
}

leg_set_t spec_restore_names(const struct table_plan *plan)
{
	char name[DEVICE_NAME_BYTES], uuid[DEVICE_UUID_BYTES];
	leg_set_t legs = 0;

	for (unsigned device = 0; device < DEVICES; device++) {
		struct device_identity found;

		device_uuid(&plan->mirror, device, uuid);
		if (device_identify(NULL, uuid, &found) == 0 && !found.exists)
			continue;
		if (device < LEGS)
			legs |= leg_bit(device);
		if (!found.exists || device_name_is_usual(plan->name, device, found.name))
			continue;
		choose_name(plan->name, device, name);
		(void)device_rename(found.name, name, device != DEVICE_MIRROR);
	}
	device_update_nodes();
	return legs;
}

/* On persistent memory, a device that began as `linear` or `striped` would later refuse any table without DAX (hazard K17). */
static int preload_delay_target(const struct device_spec *spec)
{
	struct table_line first = {.sectors = spec->line.sectors, .type = "delay"};
	const char *destination = spec->line.parameters;

	if (table_line_is_stripe(&spec->line))
		destination = strchr(strchr(destination, ' ') + 1, ' ') +
			      1; /* after the count and the chunk size */
	else if (strcmp(spec->line.type, "linear") != 0)
		return 0;
	(void)snprintf(first.parameters, sizeof(first.parameters), "%.64s 0", destination);
	return device_load(spec->name, &first, 1);
}

static bool needs_table(const struct device_spec *spec, const struct device *device)
{
	return !device->live || spec->replace || !table_line_equal(&device->line, &spec->line);
}

int spec_load(const struct device_spec *spec, struct device *device)
{
	struct table_line lines[SEGMENTS_MAX] = {spec->line};
	int error = 0;

	memcpy(lines + 1, spec->tail, sizeof(spec->tail));
	if (!device->exists)
		error = device_create(spec->name, spec->uuid, device);
	else if (device->loaded)
		error = device_clear(spec->name); /* left by a helper that was killed */
	device->loaded = false;
	if (error != 0 || !needs_table(spec, device))
		return error;
	if (!device->live)
		error = preload_delay_target(spec);
	if (error == 0)
		error = device_load(spec->name, lines, 1 + spec->tail_count);
	device->loaded = error == 0;
	if (device->loaded && table_line_is_mirror(&spec->line))
		device_wait_for_sync_count(spec->name);
	return error;
}

/* One ioctl suspends, swaps the tables and resumes, so that a killed helper leaves nothing suspended (hazard K12). */
int spec_resume(const struct device_spec *spec, struct device *device)
{
	struct suspend_timeout timeout;
	char message[FAILURE_BYTES];
	int error;

	if (!device->loaded && !device->suspended)
		return 0;
	suspend_timeout_start(&timeout, spec->patience_ms, spec->awaits_drain ? &device->number : NULL);
	error = device_switch(DEVICE_RESUME, spec->name, spec->flush, spec->internal);
	suspend_timeout_stop(&timeout);
	if (error == 0) {
		device->live = true;
		device->loaded = device->suspended = false;
		return 0;
	}
	if (!device->loaded || !device->live || device->suspended)
		return error;
	/* The kernel may reject a table only after the suspend, for example if a disk is too small. */
	(void)snprintf(message, sizeof(message), "%s", failure_text());
	if (device_clear(spec->name) != 0)
		return -EUCLEAN;
	(void)device_switch(DEVICE_RESUME, spec->name, spec->flush, spec->internal);
	if (spec->patience_ms > 0)
		return failure_set(error,
				   "%s was not reloaded, because its I/O did not end within %g s or the "
				   "kernel refused the table. Trying again",
				   spec->name, spec->patience_ms / 1000.0);
	return failure_set(error, "%s", message);
}

int spec_apply(const struct device_spec *spec, struct device *device)
{
	int error = spec_load(spec, device);

	return error != 0 ? error : spec_resume(spec, device);
}

int spec_remove(const struct table_plan *plan, unsigned which, bool deferred)
{
	struct layer layer;
	int error = layer_read(plan, which, &layer);

	if (error == -EEXIST)
		return 0; /* the device of that name is not part of this mirror */
	if (!layer.device.exists)
		return error;
	return device_remove(layer.spec.name, deferred);
}
