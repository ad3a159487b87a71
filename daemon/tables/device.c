/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/tables/device.h"

#include <errno.h>
#include <fcntl.h>
#include <libdevmapper.h>
#include <linux/fs.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <time.h>
#include <unistd.h>

#include "common/shell_word.h"
#include "daemon/port/system/sysfs.h"
#include "daemon/tables/failure.h"

/* udev must not probe the internal devices (hazard K10, content on a bare leg). */
#define INTERNAL_UDEV_FLAGS                                                                                  \
	(DM_UDEV_DISABLE_SUBSYSTEM_RULES_FLAG | DM_UDEV_DISABLE_DISK_RULES_FLAG |                            \
	 DM_UDEV_DISABLE_OTHER_RULES_FLAG)

/* How long udev may take to make /dev/mapper/NAME. */
#define NODE_TRIES    250
#define NODE_PAUSE_NS 20000000

static bool udev_is_running;

static void on_library_log(int level, const char *file, int line, int error, const char *format, ...)
    __attribute__((format(printf, 5, 6)));
static void on_library_log(int level, const char *file, int line, int error, const char *format, ...)
{
	va_list arguments;

	(void)file;
	(void)line;
	(void)error;
	if ((level & 7) > 3) /* 3: an error, 2: a fatal one */
		return;
	va_start(arguments, format);
	failure_vset(format, arguments);
	va_end(arguments);
}

void device_library_init(void)
{
	dm_log_with_errno_init(on_library_log);
}

void device_disable_udev_sync(void)
{
	udev_is_running = dm_udev_get_sync_support() != 0;
	dm_udev_set_sync_support(0);
}

static struct dm_task *task_new(int type, const char *name)
{
	struct dm_task *task = dm_task_create(type);

	if (task == NULL || (name != NULL && !dm_task_set_name(task, name)))
		abort(); /* out of memory */
	return task;
}

static int task_run(struct dm_task *task)
{
	if (dm_task_run(task))
		return 0;
	return dm_task_get_errno(task) != 0 ? -dm_task_get_errno(task) : -EIO;
}

static int task_end(struct dm_task *task, int error)
{
	dm_task_destroy(task);
	return error;
}

/* For tasks that generate a uevent. */
static void task_set_udev_flags(struct dm_task *task, uint16_t flags)
{
	uint32_t cookie = 0;

	/* If udev is running, only udev creates the node. Otherwise it would race with libdevmapper. */
	if (udev_is_running)
		flags |= DM_UDEV_DISABLE_LIBRARY_FALLBACK;
	if (!dm_task_set_cookie(task, &cookie, flags))
		abort(); /* fails with a real cookie only */
}

static void read_first_target(struct dm_task *task, struct table_line *ret_line)
{
	uint64_t start, length;
	char *type = NULL, *parameters = NULL;

	(void)dm_get_next_target(task, NULL, &start, &length, &type, &parameters);
	if (type == NULL)
		return;
	ret_line->sectors = length;
	(void)snprintf(ret_line->type, sizeof(ret_line->type), "%s", type);
	(void)snprintf(ret_line->parameters, sizeof(ret_line->parameters), "%s", parameters);
}

int device_read(const char *name, const char *uuid, struct device *ret_device)
{
	struct dm_task *task = task_new(DM_DEVICE_TABLE, name);
	struct dm_info info;
	int error = task_run(task);

	*ret_device = (struct device){.exists = false};
	if (error != 0)
		return task_end(task, error == -ENXIO ? 0 : error);
	if (!dm_task_get_info(task, &info))
		return task_end(task, failure_set(-EIO, "%s: no information", name));
	if (uuid != NULL && strcmp(dm_task_get_uuid(task), uuid) != 0)
		return task_end(task,
				failure_set(-EEXIST, "%s exists already, and is no device of this mirror",
					    name));
	*ret_device = (struct device){
	    .exists = true,
	    .suspended = info.suspended,
	    .live = info.live_table,
	    .loaded = info.inactive_table,
	    .has_tail = info.target_count > 1,
	    .number = {info.major, (uint32_t)info.minor},
	};
	if (info.live_table)
		read_first_target(task, &ret_device->line);
	return task_end(task, 0);
}

int device_create(const char *name, const char *uuid, struct device *ret_device)
{
	struct dm_task *task = task_new(DM_DEVICE_CREATE, name);
	struct dm_info info;
	int error;

	if (!dm_task_set_uuid(task, uuid) || !dm_task_set_add_node(task, DM_ADD_NODE_ON_RESUME))
		abort(); /* out of memory */
	error = task_run(task);
	if (error == 0 && !dm_task_get_info(task, &info))
		error = failure_set(-EIO, "%s: no information", name);
	if (error == 0)
		*ret_device = (struct device){.exists = true, .number = {info.major, (uint32_t)info.minor}};
	return task_end(task, error);
}

int device_blame_module(enum kernel_module module)
{
	const char *name = kernel_module_name(module);
	enum module_state state = kernel_module_state("", module);

	if (state == MODULE_MISSING)
		return failure_set(-ENOPKG, "the kernel module %s is missing: " KERNEL_MODULE_HELP, name);
	if (state == MODULE_INSTALLED)
		return failure_set(
		    -ENOPKG,
		    "the kernel module %s could not be loaded: `modprobe -v %s` loads it or shows why", name,
		    name);
	return 0;
}

/* The kernel has just tried to load the modules of this target. It reports a failure like any invalid table. */
static int blame_target(const char *target)
{
	int error = 0;

	for (enum kernel_module module = 0; module < KERNEL_MODULES && error == 0; module++)
		if (strcmp(kernel_module_target(module), target) == 0)
			error = device_blame_module(module);
	return error != 0 ? error : -EINVAL;
}

int device_load(const char *name, const struct table_line *lines, size_t count)
{
	struct dm_task *task = task_new(DM_DEVICE_RELOAD, name);
	uint64_t start = 0;
	int error;

	for (size_t i = 0; i < count; start += lines[i++].sectors)
		if (!dm_task_add_target(task, start, lines[i].sectors, lines[i].type, lines[i].parameters))
			abort(); /* out of memory */
	error = task_run(task);
	return task_end(task, error == -EINVAL ? blame_target(lines[0].type) : error);
}

int device_rename(const char *name, const char *new_name, bool internal)
{
	struct dm_task *task = task_new(DM_DEVICE_RENAME, name);

	if (!dm_task_set_newname(task, new_name))
		abort(); /* out of memory */
	task_set_udev_flags(task, internal ? INTERNAL_UDEV_FLAGS : 0);
	return task_end(task, task_run(task));
}

int device_message(const char *name, const char *message, char **ret_response)
{
	struct dm_task *task = task_new(DM_DEVICE_TARGET_MSG, name);
	int error;

	if (!dm_task_set_sector(task, 0) || !dm_task_set_message(task, message))
		abort(); /* out of memory */
	error = task_run(task);
	if (error == 0 && ret_response != NULL && dm_task_get_message_response(task) != NULL)
		*ret_response = strdup(dm_task_get_message_response(task));
	return task_end(task, error);
}

int device_clear(const char *name)
{
	struct dm_task *task = task_new(DM_DEVICE_CLEAR, name);

	return task_end(task, task_run(task));
}

int device_switch(enum device_action action, const char *name, bool flush, bool internal)
{
	struct dm_task *task = task_new(action == DEVICE_RESUME ? DM_DEVICE_RESUME : DM_DEVICE_SUSPEND, name);
	int error;

	/* Freezing the file system would write to the mirror, whose writes may be blocked. */
	if (!dm_task_skip_lockfs(task) || (!flush && !dm_task_no_flush(task)))
		abort(); /* these only set flags */
	if (action == DEVICE_RESUME)
		task_set_udev_flags(task, internal ? INTERNAL_UDEV_FLAGS : 0);
	error = task_run(task);
	if (error == -EINTR)
		error = failure_set(
		    error, "the suspend of %s was interrupted. If a mirror hangs now, reboot this node",
		    name);
	return task_end(task, error);
}

void device_wait_for_sync_count(const char *name)
{
	struct dm_task *task = task_new(DM_DEVICE_STATUS, name);

	if (!dm_task_query_inactive_table(task))
		abort(); /* this only sets a flag */
	(void)task_end(task, task_run(task));
}

int device_identify(const char *name, const char *uuid, struct device_identity *ret_identity)
{
	struct dm_task *task = task_new(DM_DEVICE_INFO, name);
	struct dm_info info;
	int error;

	*ret_identity = (struct device_identity){.exists = false};
	if (name == NULL && !dm_task_set_uuid(task, uuid))
		abort(); /* out of memory */
	error = task_run(task);
	if (error != 0 || !dm_task_get_info(task, &info) || !info.exists)
		return task_end(task, error);
	*ret_identity = (struct device_identity){.exists = true,
						 .number = {info.major, (uint32_t)info.minor}};
	(void)snprintf(ret_identity->name, sizeof(ret_identity->name), "%s", dm_task_get_name(task));
	(void)snprintf(ret_identity->uuid, sizeof(ret_identity->uuid), "%s", dm_task_get_uuid(task));
	return task_end(task, 0);
}

int device_read_status(const char *name, struct table_line *ret_status)
{
	struct dm_task *task = task_new(DM_DEVICE_STATUS, name);
	int error = task_run(task);

	*ret_status = (struct table_line){.sectors = 0};
	if (error == 0)
		read_first_target(task, ret_status);
	return task_end(task, error);
}

int device_remove(const char *name, bool deferred)
{
	struct dm_task *task = task_new(DM_DEVICE_REMOVE, name);
	int error;

	if (deferred ? !dm_task_deferred_remove(task) : !dm_task_retry_remove(task))
		abort(); /* these only set flags */
	/* Release 0.2 accepted the name "control". Without udev, libdevmapper would unlink its own control node. */
	task_set_udev_flags(task, strcmp(name, "control") == 0 ? DM_UDEV_DISABLE_LIBRARY_FALLBACK : 0);
	error = task_run(task);
	if (error == -ENXIO)
		error = 0; /* it was closed just now */
	else if (error == -EBUSY)
		error = failure_set(error,
				    "%s is in use. Next: lsblk /dev/mapper/%s; fuser -v /dev/mapper/%s", name,
				    shell_word(name, "NAME").text, shell_word(name, "NAME").text);
	return task_end(task, error);
}

int device_set_read_only(struct device_number number, bool is_read_only)
{
	int flag = is_read_only, fd, error;
	uint64_t present;
	char path[32];

	if (sysfs_read_number(makedev(number.major, number.minor), "ro", &present) && present == is_read_only)
		return 0;
	(void)snprintf(path, sizeof(path), "/dev/dm-%u", number.minor);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	error = fd >= 0 && ioctl(fd, BLKROSET, &flag) == 0 ? 0 : errno;
	if (fd >= 0)
		close(fd);
	return error == 0
		   ? 0
		   : failure_set(-error, "cannot change the read-only flag of %s: %s", path, strerror(error));
}

bool device_has_node(const char *name, struct device_number number)
{
	char path[DEVICE_NAME_BYTES + 32];
	struct stat status;

	(void)snprintf(path, sizeof(path), "%s/%s", dm_dir(), name);
	return stat(path, &status) == 0 && status.st_rdev == makedev(number.major, number.minor);
}

/* udev takes over a link when it catches up, but warns at each event about a node in its place. */
static void link_like_udev(const char *name, struct device_number number)
{
	char path[DEVICE_NAME_BYTES + 32], target[32];

	(void)snprintf(path, sizeof(path), "%s/%s", dm_dir(), name);
	(void)snprintf(target, sizeof(target), "../dm-%u", number.minor);
	if (device_has_node(target, number))
		(void)!symlink(target, path);
}

int device_make_node(const char *name, struct device_number number)
{
	const struct timespec pause = {.tv_nsec = NODE_PAUSE_NS};
	struct dm_task *task = task_new(DM_DEVICE_MKNODES, name);
	int error;

	for (unsigned tries = 0; udev_is_running && tries < NODE_TRIES && !device_has_node(name, number);
	     tries++)
		(void)nanosleep(&pause, NULL);
	if (udev_is_running)
		link_like_udev(name, number);
	/* This keeps a correct link. */
	error = task_run(task);
	dm_task_update_nodes();
	return task_end(task, error);
}

void device_load_target_module(const char *target)
{
	struct dm_task *task = task_new(DM_DEVICE_GET_TARGET_VERSION, target);

	(void)task_end(task, task_run(task));
}

void device_update_nodes(void)
{
	dm_task_update_nodes();
}
