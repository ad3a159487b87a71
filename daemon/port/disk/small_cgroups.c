/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/small_cgroups.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "common/memory.h"

#define TEXT_BYTES	4096
#define DEPTH_MAX	16
#define CACHE_MIN_BYTES (UINT64_C(1) << 20)

struct small_cgroup {
	SLIST_ENTRY(small_cgroup) entry;
	uint64_t cache_bytes; /* that its limit leaves for the page cache */
	bool lists_devices;   /* otherwise it may write to any */
	char io_stat[TEXT_BYTES];
};

/* The text gets a newline in front, so that each key follows one. Returns false unless it is the whole file. */
static bool read_text(int directory_fd, const char *name, char ret_text[TEXT_BYTES])
{
	int fd = openat(directory_fd, name, O_RDONLY | O_CLOEXEC);
	ssize_t size = fd < 0 ? -1 : read(fd, ret_text + 1, TEXT_BYTES - 2);

	if (fd >= 0)
		close(fd);
	ret_text[0] = '\n';
	ret_text[size < 0 ? 1 : size + 1] = '\0';
	return size >= 0 && size < TEXT_BYTES - 2;
}

static uint64_t value_of(const char *text, const char *key)
{
	const char *line = strstr(text, key);

	return line == NULL ? 0 : strtoull(line + strlen(key), NULL, 10);
}

static uint64_t read_limit(int directory_fd, const char *name)
{
	char text[TEXT_BYTES];

	return read_text(directory_fd, name, text) && text[1] != 'm' ? value_of(text, "\n") : UINT64_MAX;
}

/* The statistics include the groups below. */
static void add_if_small(struct small_cgroups *groups, int fd)
{
	uint64_t max = read_limit(fd, "memory.max"), high = read_limit(fd, "memory.high");
	uint64_t limit = max < high ? max : high, anon;
	struct small_cgroup *group;
	char stat[TEXT_BYTES];

	if (limit == UINT64_MAX)
		return;
	(void)read_text(fd, "memory.stat", stat);
	if (value_of(stat, "\nfile_dirty ") + value_of(stat, "\nfile_writeback ") == 0)
		return;
	anon = value_of(stat, "\nanon ");
	group = memory_new(sizeof(*group));
	group->cache_bytes = limit > anon + CACHE_MIN_BYTES ? limit - anon : CACHE_MIN_BYTES;
	group->lists_devices = read_text(fd, "io.stat", group->io_stat);
	SLIST_INSERT_HEAD(&groups->list, group, entry);
}

/* NULL unless it is a group with the memory controller. Otherwise those below it have none either. */
static DIR *open_group(DIR *parent, const struct dirent *entry)
{
	DIR *group = NULL;
	int fd;

	if (entry->d_type != DT_DIR || entry->d_name[0] == '.')
		return NULL;
	fd = openat(dirfd(parent), entry->d_name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return NULL;
	if (faccessat(fd, "memory.max", F_OK, 0) == 0)
		group = fdopendir(fd);
	if (group == NULL)
		close(fd);
	return group;
}

static void read_hierarchy(struct small_cgroups *groups)
{
	DIR *path[DEPTH_MAX] = {opendir(groups->root)};

	for (unsigned depth = path[0] != NULL; depth > 0;) {
		const struct dirent *entry = readdir(path[depth - 1]);

		if (entry == NULL) {
			closedir(path[--depth]);
		} else if (depth < DEPTH_MAX) {
			path[depth] = open_group(path[depth - 1], entry);
			if (path[depth] != NULL)
				add_if_small(groups, dirfd(path[depth++]));
		}
	}
	groups->is_read = true;
}

uint64_t small_cgroups_factor(struct small_cgroups *groups, dev_t device)
{
	uint64_t host_bytes = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE), factor = 1;
	const struct small_cgroup *group;
	char key[32];

	if (!groups->is_read)
		read_hierarchy(groups);
	(void)snprintf(key, sizeof(key), "\n%u:%u ", major(device), minor(device));
	SLIST_FOREACH(group, &groups->list, entry)
	if ((!group->lists_devices || strstr(group->io_stat, key) != NULL) &&
	    host_bytes / group->cache_bytes > factor)
		factor = host_bytes / group->cache_bytes;
	return factor;
}

void small_cgroups_forget(struct small_cgroups *groups)
{
	struct small_cgroup *group;

	while ((group = SLIST_FIRST(&groups->list)) != NULL) {
		SLIST_REMOVE_HEAD(&groups->list, entry);
		free(group);
	}
	groups->is_read = false;
}
