/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/kernel_modules.h"

#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

static const struct {
	const char *name, *sysfs_path, *target;
} MODULES[KERNEL_MODULES] = {
    [MODULE_MIRROR] = {"dm-mirror", "sys/module/dm_mirror", "mirror"},
    [MODULE_LOG_USERSPACE] = {"dm-log-userspace", "sys/module/dm_log_userspace", "mirror"},
    [MODULE_DELAY] = {"dm-delay", "sys/module/dm_delay", "delay"},
    [MODULE_ZERO] = {"dm-zero", "sys/module/dm_zero", "zero"},
    [MODULE_SWITCH] = {"dm-switch", "sys/module/dm_switch", "switch"},
};

const char *kernel_module_name(enum kernel_module module)
{
	return MODULES[module].name;
}

const char *kernel_module_target(enum kernel_module module)
{
	return MODULES[module].target;
}

static bool join(const char *directory, const char *file, char ret_path[PATH_MAX])
{
	return snprintf(ret_path, PATH_MAX, "%s/%s", directory, file) < PATH_MAX;
}

static bool exists(const char *directory, const char *file)
{
	char path[PATH_MAX];

	return join(directory, file, path) && access(path, F_OK) == 0;
}

/* Each line of these lists begins with the path of a module. A file can have been removed since depmod ran. */
static bool is_listed(const char *directory, const char *list, enum kernel_module module, bool needs_file)
{
	char path[PATH_MAX], ending[32], *line = NULL;
	FILE *file = join(directory, list, path) ? fopen(path, "re") : NULL;
	bool is_found = false;
	size_t room = 0;

	if (file == NULL)
		return false;
	(void)snprintf(ending, sizeof(ending), "/%s.ko", MODULES[module].name);
	while (!is_found && getline(&line, &room, file) > 0) {
		line[strcspn(line, ":\n")] = '\0';
		is_found = strstr(line, ending) != NULL && (!needs_file || exists(directory, line));
	}
	free(line);
	(void)fclose(file);
	return is_found;
}

enum module_state kernel_module_state(const char *root, enum kernel_module module)
{
	struct utsname system = {.release = ""};
	char directory[PATH_MAX];

	(void)uname(&system);
	(void)snprintf(directory, sizeof(directory), "%s/lib/modules/%s", root, system.release);
	if (exists(root, MODULES[module].sysfs_path) ||
	    is_listed(directory, "modules.builtin", module, false))
		return MODULE_PRESENT;
	if (is_listed(directory, "modules.dep", module, true))
		return MODULE_INSTALLED;
	/* No target is built in if device-mapper itself was loaded. */
	return exists(directory, "modules.builtin") || exists(root, "sys/module/dm_mod/initstate")
		   ? MODULE_MISSING
		   : MODULE_UNKNOWN;
}
