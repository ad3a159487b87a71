/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/disk_queue.h"

#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/port/system/file.h"
#include "daemon/port/system/multipath_map.h"
#include "daemon/port/system/sysfs.h"

static const char *path_of(const char *queue, const char *name, char ret_path[PATH_MAX])
{
	(void)snprintf(ret_path, PATH_MAX, "/sys/block/%s/%s", queue, name);
	return ret_path;
}

bool disk_queue_read(const char *queue, const char *name, char *ret_text, size_t size)
{
	char path[PATH_MAX];

	return sysfs_read_path(path_of(queue, name, path), ret_text, size);
}

int disk_queue_write(const char *queue, const char *name, const char *text)
{
	char path[PATH_MAX];

	return file_print(path_of(queue, name, path), O_TRUNC, "%s\n", text);
}

bool disk_queue_has_bfq(const char *queue)
{
	char schedulers[128];

	return disk_queue_read(queue, "queue/scheduler", schedulers, sizeof(schedulers)) &&
	       strstr(schedulers, "[bfq]") != NULL;
}

bool disk_queue_has_no_path(const char *queue)
{
	char path[PATH_MAX];
	dev_t map;

	return strncmp(queue, "dm-", 3) == 0 && sysfs_read_device(path_of(queue, "dev", path), &map) &&
	       multipath_map_has_no_path(map);
}

struct walk {
	queue_visit_fn *visit;
	void *context;
	unsigned depth;
};

/* The paths of nvme0n1 are nvme0c0n1, nvme0c1n1 and so on. */
static void visit_nvme_paths(const struct walk *walk, const char *disk)
{
	const char *namespace = strncmp(disk, "nvme", 4) == 0 ? strrchr(disk + 4, 'n') : NULL;
	char pattern[PATH_MAX];
	glob_t paths;

	if (namespace == NULL)
		return;
	(void)snprintf(pattern, sizeof(pattern), "/sys/block/%.*sc*%s", (int)(namespace - disk), disk,
		       namespace);
	if (glob(pattern, GLOB_NOSORT, NULL, &paths) != 0)
		return;
	for (size_t i = 0; i < paths.gl_pathc; i++)
		walk->visit(walk->context, basename(paths.gl_pathv[i]));
	globfree(&paths);
}

static void walk_down(void *context, dev_t device)
{
	struct walk *walk = context;
	dev_t disk = sysfs_whole_disk(device);
	char link[64], target[PATH_MAX] = "", path[PATH_MAX];

	(void)snprintf(link, sizeof(link), "/sys/dev/block/%u:%u", major(disk), minor(disk));
	if (walk->depth == STACK_DEPTH_MAX || readlink(link, target, sizeof(target) - 1) < 0)
		return;
	if (access(path_of(basename(target), "mq", path), F_OK) == 0) {
		walk->visit(walk->context, basename(target));
		return;
	}
	visit_nvme_paths(walk, basename(target));
	walk->depth++;
	sysfs_visit(disk, "slaves", walk_down, walk);
	walk->depth--;
}

void disk_queues_visit(dev_t device, queue_visit_fn *visit, void *context)
{
	walk_down(&(struct walk){.visit = visit, .context = context}, device);
}
