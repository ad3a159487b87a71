/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/sampling/device_node.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

static void describe(const char *problem, const char *path, const char *found, dev_t number,
		     struct device_damage *damage)
{
	char target[32] = "";
	bool is_link = readlink(path, target, sizeof(target) - 1) > 0;

	damage->kind = DAMAGE_NODE;
	(void)snprintf(damage->text, sizeof(damage->text), "%s (%.80s%s%s: %s; expected block device %u:%u)",
		       problem, path, is_link ? " -> " : "", target, found, major(number), minor(number));
}

void device_node_inspect(const char *dir, const char *name, dev_t number, struct device_damage *damage)
{
	char path[PATH_MAX], found[40];
	struct stat status;

	/* Release 0.2 accepted this name, which never has a node of its own. */
	if (strcmp(name, "control") == 0)
		return;
	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	if (stat(path, &status) != 0) {
		if (errno == ENOENT) /* any other error says nothing about the file */
			describe("is missing in /dev/mapper", path, "ENOENT", number, damage);
	} else if (!S_ISBLK(status.st_mode) && !S_ISCHR(status.st_mode)) {
		damage->kind = DAMAGE_FILE;
	} else if (S_ISCHR(status.st_mode) || status.st_rdev != number) {
		(void)snprintf(found, sizeof(found), "%s device %u:%u",
			       S_ISCHR(status.st_mode) ? "character" : "block", major(status.st_rdev),
			       minor(status.st_rdev));
		describe("has a file in /dev/mapper that leads to another device", path, found, number,
			 damage);
	}
}
