/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/apply.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/tables/cache_anchor.h"
#include "daemon/tables/device.h"
#include "daemon/tables/failure.h"

/* How often to check whether a suspend is waiting for reads. */
#define SUSPEND_POLL_MS 50

/* --- one device --- */

/* The target state of a device. */
struct device_spec {
	char name[DEVICE_NAME_BYTES], uuid[DEVICE_UUID_BYTES];
	struct table_line line;
	const struct table_line *tail; /* a second target, or NULL */
	bool internal;		       /* a leg or NAME-zero */
	bool replace;		       /* reload the table even if it is unchanged */
	bool flush;		       /* fail the writes that the old table holds (hazard K7) */
	const struct table_plan *plan; /* only for a mirror that has an active table */
};

/* The name that an internal device has, or is to get. A mirror data-zero, or the logical volume data/zero, must not keep
 * the mirror data from failing a leg. */
static void internal_name(const char *mirror, unsigned device, const char *uuid,
			  char ret_name[DEVICE_NAME_BYTES])
{
	struct device_identity found;

	device_name(mirror, device, ret_name);
	if (device_identify(NULL, uuid, &found) == 0 && found.exists)
		memcpy(ret_name, found.name, sizeof(found.name));
	else if (device_identify(ret_name, NULL, &found) == 0 && found.exists)
		device_fallback_name(mirror, device, ret_name);
}

static struct device_spec spec_for(const struct table_plan *plan, unsigned device)
{
	struct device_spec spec = {.internal = device != DEVICE_MIRROR};

	device_uuid(&plan->mirror, device, spec.uuid);
	if (device == DEVICE_MIRROR)
		device_name(plan->name, device, spec.name);
	else
		internal_name(plan->name, device, spec.uuid, spec.name);
	return spec;
}

/* Load `delay` into a new device before `linear`. On persistent memory, a device that began as `linear`
 * cannot change to `delay` later (hazard K17, persistent memory). */
static int preload_delay_target(const struct device_spec *spec)
{
	struct table_line first = spec->line;
	size_t length = strlen(first.parameters);

	if (strcmp(first.type, "linear") != 0)
		return 0;
	(void)snprintf(first.type, sizeof(first.type), "delay");
	(void)snprintf(first.parameters + length, sizeof(first.parameters) - length, " 0");
	return device_load(spec->name, &first, NULL);
}

static bool needs_table(const struct device_spec *spec, const struct device *device)
{
	return !device->live || spec->replace || !table_line_equal(&device->line, &spec->line);
}

/* Reloading the table of a leg releases the reads that it delays (hazard K1, unreadable sector). */
static void release_delayed_reads(const struct table_plan *plan)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		struct device_spec spec = spec_for(plan, leg);
		struct device device;

		if (device_read(spec.name, spec.uuid, &device) != 0 ||
		    strcmp(device.line.type, "delay") != 0 || device.suspended ||
		    device_load(spec.name, &device.line, NULL) != 0)
			continue;
		/* If the kernel rejects the table after the suspend, resume the old one. */
		if (device_switch(DEVICE_RESUME, spec.name, false, spec.internal) != 0)
			(void)device_switch(DEVICE_RESUME, spec.name, false, spec.internal);
	}
}

/* A suspend sleeps interruptibly only while it waits for I/O to drain. In its earlier steps the mirror still accepts reads. */
static bool suspend_is_draining(pid_t process)
{
	char path[32], state = 0;
	FILE *file;

	(void)snprintf(path, sizeof(path), "/proc/%d/stat", (int)process);
	file = fopen(path, "re");
	if (file == NULL)
		return false;
	if (fscanf(file, "%*d (%*[^)]) %c", &state) != 1)
		state = 0;
	(void)fclose(file);
	return state == 'S';
}

/* The suspend of a mirror waits for its reads. A child process releases the delayed ones once no new ones can arrive. */
static int switch_mirror(enum device_action action, const struct table_plan *plan, bool flush)
{
	struct pollfd done = {.events = POLLIN};
	int error, ends[2];
	pid_t process;

	if (pipe(ends) != 0)
		return failure_set(-errno, "no pipe: %s", strerror(errno));
	process = fork();
	if (process == 0) {
		(void)mlockall(MCL_CURRENT | MCL_FUTURE); /* not inherited */
		close(ends[1]);
		done.fd = ends[0];
		while (poll(&done, 1, SUSPEND_POLL_MS) == 0)
			if (suspend_is_draining(getppid()))
				release_delayed_reads(plan);
		_exit(EXIT_SUCCESS);
	}
	error = device_switch(action, plan->name, flush, false);
	close(ends[0]);
	close(ends[1]);
	if (process > 0)
		(void)waitpid(process, NULL, 0);
	return error;
}

/* Create, reload and resume the device as needed. One ioctl suspends, swaps the tables and resumes, so that a
 * killed helper leaves nothing suspended (hazard K12, death between suspend and resume). */
static int update_device(const struct device_spec *spec, struct device *device)
{
	bool load = needs_table(spec, device);
	int error = 0;

	if (!device->exists)
		error = device_create(spec->name, spec->uuid, device);
	else if (device->loaded)
		error = device_clear(spec->name); /* left by a helper that was killed */
	if (error != 0 || (!load && !device->suspended))
		return error;
	if (!device->live)
		error = preload_delay_target(spec);
	if (error == 0 && load)
		error = device_load(spec->name, &spec->line, spec->tail);
	if (error == 0 && load && strcmp(spec->line.type, "mirror") == 0)
		device_wait_for_sync_count(spec->name);
	if (error != 0)
		return error;
	error = spec->plan != NULL ? switch_mirror(DEVICE_RESUME, spec->plan, spec->flush)
				   : device_switch(DEVICE_RESUME, spec->name, spec->flush, spec->internal);
	/* The kernel may reject a table only after the suspend, for example if a disk is too small. Resume the old one. */
	if (error != 0 && load && device->live && !device->suspended)
		(void)device_switch(DEVICE_RESUME, spec->name, spec->flush, spec->internal);
	return error;
}

static int remove_device(const struct table_plan *plan, unsigned which, bool deferred)
{
	struct device_spec spec = spec_for(plan, which);
	struct device device;
	int error = device_read(spec.name, spec.uuid, &device);

	if (error == -EEXIST)
		return 0; /* the device of that name is not part of this mirror */
	if (error != 0 || !device.exists)
		return error;
	return device_remove(spec.name, deferred);
}

/* --- a mirror --- */

static int update_zero(const struct table_plan *plan, struct device_number *ret_zero)
{
	struct device_spec spec = spec_for(plan, DEVICE_ZERO);
	struct cache_anchor anchor = {.fd = -1};
	struct device device;
	int error = device_read(spec.name, spec.uuid, &device);

	table_line_zero(plan, &spec.line);
	/* Writes are held now, so a host without loop devices continues without an anchor. */
	if (error == 0 && needs_table(&spec, &device) && cache_anchor_open(&anchor))
		spec.tail = &anchor.line;
	if (error == 0)
		error = update_device(&spec, &device);
	if (error != 0 && spec.tail != NULL && device_read(spec.name, spec.uuid, &device) == 0) {
		spec.tail = NULL;
		error = update_device(&spec, &device);
	}
	cache_anchor_close(&anchor);
	*ret_zero = device.number;
	return error;
}

static int update_leg(const struct table_plan *plan, unsigned leg, struct device_number zero,
		      struct device_number *ret_number)
{
	struct device_spec spec = spec_for(plan, leg);
	struct device device;
	int error = device_read(spec.name, spec.uuid, &device);

	table_line_leg(plan, leg, zero, &spec.line);
	/* A leg that stays suspended keeps the table it has. */
	if (error == 0 && !(device.live && plan->legs[leg].suspended))
		error = update_device(&spec, &device);
	*ret_number = device.number;
	return error;
}

static int suspend_legs(const struct table_plan *plan)
{
	int error = 0;

	for (unsigned leg = 0; leg < LEGS && error == 0; leg++) {
		struct device_spec spec = spec_for(plan, leg);

		if (plan->legs[leg].suspended)
			error = device_switch(DEVICE_SUSPEND, spec.name, false, spec.internal);
	}
	return error;
}

/* The suspend of a mirror waits for its writes, which a suspended leg would never complete. */
static int check_legs_running(const struct table_plan *plan)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		struct device_spec spec = spec_for(plan, leg);
		struct device device;
		int error = device_read(spec.name, spec.uuid, &device);

		if (error != 0)
			return error;
		/* A helper that was killed suspended it for this plan. suspend_legs() suspends it again. */
		if (device.suspended && plan->replace && plan->legs[leg].suspended)
			error = device_switch(DEVICE_RESUME, spec.name, false, spec.internal);
		else if (device.suspended)
			error = failure_set(-EBUSY, "%s cannot be suspended while %s is", plan->name,
					    spec.name);
		if (error != 0)
			return error;
	}
	return 0;
}

static int suspend_mirror(const struct table_plan *plan)
{
	int error = check_legs_running(plan);

	return error != 0 ? error : switch_mirror(DEVICE_SUSPEND, plan, false);
}

static int update_mirror(const struct table_plan *plan, const struct device_number legs[LEGS])
{
	struct device_spec spec = spec_for(plan, DEVICE_MIRROR);
	struct device device;
	int error = device_read(spec.name, spec.uuid, &device);
	bool is_new = !device.live;

	table_line_mirror(plan, legs, &spec.line);
	spec.replace = plan->replace || plan->fail_held;
	spec.flush = plan->fail_held;
	spec.plan = is_new ? NULL : plan;
	if (error == 0 && !is_new && !device.suspended && needs_table(&spec, &device))
		error = check_legs_running(plan);
	if (error == 0)
		error = update_device(&spec, &device);
	if (error == 0 && is_new) {
		device_load_target_module("zero");
		error = device_make_node(spec.name, device.number);
	}
	return error;
}

static bool mirror_is_live(const struct table_plan *plan)
{
	struct device_spec spec = spec_for(plan, DEVICE_MIRROR);
	struct device device;

	return device_read(spec.name, spec.uuid, &device) != 0 || device.live;
}

static int update_devices(const struct table_plan *plan)
{
	struct device_number zero = {0}, legs[LEGS];
	bool has_failed_leg = false;
	int error = 0;

	for (unsigned leg = 0; leg < LEGS; leg++)
		has_failed_leg = has_failed_leg || plan->legs[leg].state == LEG_OUT;
	if (!mirror_is_live(plan))
		cache_anchor_prepare();
	if (has_failed_leg)
		error = update_zero(plan, &zero);
	if (zero.major != 0)
		cache_anchor_expose(zero, true);
	for (unsigned leg = 0; leg < LEGS && error == 0; leg++)
		error = update_leg(plan, leg, zero, &legs[leg]);
	if (error == 0)
		error = plan->suspended ? suspend_mirror(plan) : update_mirror(plan, legs);
	if (zero.major != 0)
		cache_anchor_expose(zero, false);
	if (error == 0)
		error = suspend_legs(plan); /* the mirror cannot be suspended after that */
	if (error == 0 && !has_failed_leg)
		error = remove_device(plan, DEVICE_ZERO, true);
	return error;
}

static int remove_internal_devices(const struct table_plan *plan)
{
	int error = 0;

	for (unsigned device = 0; device < DEVICE_MIRROR && error == 0; device++)
		error = remove_device(plan, device, true);
	return error;
}

static int remove_mirror(const struct table_plan *plan)
{
	int error = remove_device(plan, DEVICE_MIRROR, false);

	return error != 0 ? error : remove_internal_devices(plan);
}

static int create_or_update_mirror(const struct table_plan *plan)
{
	struct device_spec spec = spec_for(plan, DEVICE_MIRROR);
	struct device previous;
	char message[FAILURE_BYTES];
	int error = device_read(spec.name, spec.uuid, &previous);

	if (error != 0)
		return error;
	/* The helper of a previous daemon has removed the mirror meanwhile. */
	if (plan->suspended && !previous.live)
		return 0;
	error = update_devices(plan);
	if (error == 0 || previous.live)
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
	error = plan->remove ? remove_mirror(plan) : create_or_update_mirror(plan);
	device_update_nodes();
	return error;
}
