/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/system/sysfs.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "common/printable.h"
#include "daemon/port/system/file.h"

/* --- files --- */

static void path_make(dev_t device, const char *name, char ret_path[PATH_MAX])
{
	(void)snprintf(ret_path, PATH_MAX, "/sys/dev/block/%u:%u/%s", major(device), minor(device), name);
}

bool sysfs_read_path(const char *path, char *ret_text, size_t size)
{
	char line[256];
	const char *start;
	size_t length;

	(void)file_read_line(path, line, sizeof(line));
	start = line + strspn(line, " \t");
	for (length = strlen(start); length > 0 && start[length - 1] == ' ';)
		length--;
	(void)snprintf(ret_text, size, "%.*s", (int)length, start);
	return length > 0;
}

bool sysfs_read(dev_t device, const char *name, char *ret_text, size_t size)
{
	char path[PATH_MAX];

	path_make(device, name, path);
	return sysfs_read_path(path, ret_text, size);
}

bool sysfs_read_number(dev_t device, const char *name, uint64_t *ret_number)
{
	char text[32], *end;

	(void)sysfs_read(device, name, text, sizeof(text));
	*ret_number = strtoull(text, &end, 10);
	return end != text && *end == '\0';
}

int sysfs_write(dev_t device, const char *name, const char *text)
{
	char path[PATH_MAX];

	path_make(device, name, path);
	return file_print(path, O_TRUNC, "%s\n", text);
}

int sysfs_write_number(dev_t device, const char *name, uint64_t number)
{
	char text[32];

	(void)snprintf(text, sizeof(text), "%llu", (unsigned long long)number);
	return sysfs_write(device, name, text);
}

bool sysfs_read_bytes(dev_t device, const char *name, void *ret_bytes, size_t size)
{
	char path[PATH_MAX];

	path_make(device, name, path);
	return file_read(path, ret_bytes, size) == (ssize_t)size;
}

bool sysfs_read_device(const char *path, dev_t *ret_device)
{
	unsigned major = 0, minor = 0;
	char text[32];
	bool is_read = file_read_line(path, text, sizeof(text)) && sscanf(text, "%u:%u", &major, &minor) == 2;

	*ret_device = makedev(major, minor);
	return is_read;
}

dev_t sysfs_whole_disk(dev_t device)
{
	char partition[16], path[PATH_MAX];
	dev_t whole;

	path_make(device, "../dev", path);
	return sysfs_read(device, "partition", partition, sizeof(partition)) &&
		       sysfs_read_device(path, &whole)
		   ? whole
		   : device;
}

unsigned long sysfs_sector_bytes(dev_t device)
{
	char text[16];

	(void)sysfs_read(sysfs_whole_disk(device), "queue/logical_block_size", text, sizeof(text));
	return strtoul(text, NULL, 10);
}

const char *sysfs_device_name(dev_t device, char ret_name[SYSFS_NAME_BYTES])
{
	char name[SYSFS_NAME_BYTES];

	if (!sysfs_read(device, "dm/name", name, sizeof(name)))
		(void)snprintf(name, sizeof(name), "%u:%u", major(device), minor(device));
	return printable(name, ret_name, SYSFS_NAME_BYTES);
}

void sysfs_model(dev_t device, char *ret_text, size_t size)
{
	char vendor[64] = "", model[128];
	dev_t whole = sysfs_whole_disk(device);

	if (sysfs_read(whole, "dm/name", ret_text, size) ||
	    sysfs_read(whole, "loop/backing_file", ret_text, size))
		return;
	if (sysfs_read(whole, "device/model", model, sizeof(model)))
		(void)sysfs_read(whole, "device/vendor", vendor, sizeof(vendor));
	(void)snprintf(ret_text, size, "%s%s%s", vendor, vendor[0] == '\0' ? "" : " ", model);
}

static void visit_directory(const char *directory, sysfs_visit_fn *visit, void *context)
{
	DIR *devices = opendir(directory);
	const struct dirent *entry;
	char path[PATH_MAX];
	dev_t device;

	if (devices == NULL)
		return;
	while ((entry = readdir(devices)) != NULL)
		if (entry->d_name[0] != '.' &&
		    snprintf(path, sizeof(path), "%s/%s/dev", directory, entry->d_name) < PATH_MAX &&
		    sysfs_read_device(path, &device))
			visit(context, device);
	(void)closedir(devices);
}

void sysfs_visit(dev_t device, const char *directory, sysfs_visit_fn *visit, void *context)
{
	char path[PATH_MAX];

	path_make(device, directory, path);
	visit_directory(path, visit, context);
}

void sysfs_visit_all(sysfs_visit_fn *visit, void *context)
{
	visit_directory("/sys/dev/block", visit, context);
}

static void keep_first(void *context, dev_t device)
{
	dev_t *first = context;

	if (*first == 0)
		*first = device;
}

/* The first device in the directory "holders" or "slaves"; 0 if it is empty. */
static dev_t first_device(dev_t device, const char *directory)
{
	dev_t first = 0;

	sysfs_visit(device, directory, keep_first, &first);
	return first;
}

struct stack_walk {
	sysfs_visit_fn *visit;
	void *context;
	unsigned depth;
};

static void walk_stack(void *context, dev_t device)
{
	struct stack_walk *walk = context;
	dev_t disk = sysfs_whole_disk(device);

	walk->visit(walk->context, disk);
	if (walk->depth == STACK_DEPTH_MAX)
		return;
	walk->depth++;
	sysfs_visit(disk, "slaves", walk_stack, walk);
	walk->depth--;
}

void sysfs_visit_stack(dev_t device, sysfs_visit_fn *visit, void *context)
{
	walk_stack(&(struct stack_walk){.visit = visit, .context = context}, device);
}

struct stack_search {
	bool (*match_fn)(dev_t disk);
	bool matches;
};

static void match_disk(void *context, dev_t disk)
{
	struct stack_search *search = context;

	search->matches = search->matches || search->match_fn(disk);
}

bool sysfs_stack_matches(dev_t device, bool (*match_fn)(dev_t disk))
{
	struct stack_search search = {.match_fn = match_fn};

	sysfs_visit_stack(device, match_disk, &search);
	return search.matches;
}

/* The parent of such a disk is the NVMe subsystem, not a controller. */
static bool has_io_policy(dev_t disk)
{
	char policy[32];

	return sysfs_read(disk, "device/iopolicy", policy, sizeof(policy));
}

bool sysfs_is_nvme_multipath(dev_t device)
{
	return sysfs_stack_matches(device, has_io_policy);
}

void sysfs_wwid(dev_t device, char ret_wwid[WWID_BYTES])
{
	char uuid[160], partition[16] = "", wwid[WWID_BYTES], text[2 * WWID_BYTES];
	dev_t disk = sysfs_whole_disk(device);
	int length = 0;

	(void)sysfs_read(device, "partition", partition, sizeof(partition));
	/* kpartx makes the partitions of a map, with the UUID "partN-mpath-WWID". */
	if (sysfs_read(disk, "dm/uuid", uuid, sizeof(uuid)) &&
	    sscanf(uuid, "part%15[0-9]-%n", partition, &length) == 1 && length > 0)
		disk = first_device(disk, "slaves");
	if (strncmp(uuid + length, "mpath-", 6) == 0)
		disk = first_device(disk, "slaves");
	ret_wwid[0] = '\0';
	if (!sysfs_read(disk, "wwid", wwid, sizeof(wwid)) &&
	    !sysfs_read(disk, "device/wwid", wwid, sizeof(wwid)))
		return;
	(void)snprintf(text, sizeof(text), "%s%s%s", wwid, partition[0] == '\0' ? "" : "-part", partition);
	(void)printable(text, ret_wwid, WWID_BYTES);
}

bool sysfs_is_same_disk(dev_t a, dev_t b)
{
	char wwid_a[WWID_BYTES], wwid_b[WWID_BYTES];

	sysfs_wwid(a, wwid_a);
	sysfs_wwid(b, wwid_b);
	return a == b || (wwid_a[0] != '\0' && strcmp(wwid_a, wwid_b) == 0);
}

bool sysfs_disk_is_gone(const char *path, uint32_t major, uint32_t minor, const char *wwid)
{
	char current[WWID_BYTES];
	struct stat status;

	if (major == 0)
		return false;
	if (stat(path, &status) != 0 || !S_ISBLK(status.st_mode) || status.st_rdev != makedev(major, minor))
		return true;
	/* A multipath map that has lost all paths has no WWID, but still is the same disk. */
	sysfs_wwid(status.st_rdev, current);
	return current[0] != '\0' && strcmp(current, wwid) != 0;
}

/* --- users --- */

bool sysfs_find_mount(const char *mountinfo, dev_t device, char ret_where[PATH_MAX])
{
	FILE *file = fopen(mountinfo, "re");
	char line[2 * PATH_MAX];
	unsigned major, minor;
	bool found = false;

	while (file != NULL && !found && fgets(line, sizeof(line), file) != NULL)
		found = sscanf(line, "%*u %*u %u:%u %*s %4095s", &major, &minor, ret_where) == 3 &&
			makedev(major, minor) == device;
	if (file != NULL)
		(void)fclose(file);
	return found;
}

static bool is_mounted(dev_t device, char *ret_text, size_t size)
{
	char where[PATH_MAX];
	bool found = sysfs_find_mount("/proc/self/mountinfo", device, where);

	if (found)
		(void)snprintf(ret_text, size, "is mounted on %s", where);
	return found;
}

static bool is_swap(dev_t device, char *ret_text, size_t size)
{
	FILE *file = fopen("/proc/swaps", "re");
	char line[2 * PATH_MAX], path[PATH_MAX];
	struct stat info;
	bool found = false;

	while (file != NULL && !found && fgets(line, sizeof(line), file) != NULL)
		found = sscanf(line, "%4095s", path) == 1 && stat(path, &info) == 0 &&
			S_ISBLK(info.st_mode) && info.st_rdev == device;
	if (found)
		(void)snprintf(ret_text, size, "is used as swap");
	if (file != NULL)
		(void)fclose(file);
	return found;
}

dev_t sysfs_holder(dev_t device)
{
	return first_device(device, "holders");
}

void sysfs_describe_holder(dev_t holder, char *ret_text, size_t size)
{
	char name[SYSFS_NAME_BYTES], link[PATH_MAX], path[PATH_MAX];

	path_make(holder, "", link);
	if (sysfs_read(holder, "dm/name", name, sizeof(name)))
		(void)snprintf(ret_text, size, "is part of /dev/mapper/%s", sysfs_device_name(holder, name));
	else
		(void)snprintf(ret_text, size, "is part of the device %.64s",
			       realpath(link, path) != NULL ? strrchr(path, '/') + 1
							    : sysfs_device_name(holder, name));
}

static bool is_held(dev_t device, char *ret_text, size_t size)
{
	dev_t holder = sysfs_holder(device);

	if (holder != 0)
		sysfs_describe_holder(holder, ret_text, size);
	return holder != 0;
}

static bool is_used(dev_t device, char *ret_text, size_t size)
{
	return is_mounted(device, ret_text, size) || is_swap(device, ret_text, size) ||
	       is_held(device, ret_text, size);
}

/* Partitions are folders in that of their disk. */
static bool partition_is_used(dev_t device, char *ret_text, size_t size)
{
	char path[PATH_MAX], name[300], text[PATH_MAX];
	struct dirent *entry;
	bool found = false;
	dev_t partition;
	DIR *disk;

	path_make(device, "", path);
	disk = opendir(path);
	while (disk != NULL && !found && (entry = readdir(disk)) != NULL) {
		(void)snprintf(name, sizeof(name), "%s/dev", entry->d_name);
		path_make(device, name, path);
		found = entry->d_name[0] != '.' && sysfs_read_device(path, &partition) &&
			is_used(partition, text, sizeof(text));
		if (found)
			(void)snprintf(ret_text, size, "has a partition %s that %s", entry->d_name, text);
	}
	if (disk != NULL)
		(void)closedir(disk);
	return found;
}

bool sysfs_user(dev_t device, char *ret_text, size_t size)
{
	return is_used(device, ret_text, size) || partition_is_used(device, ret_text, size);
}

bool sysfs_any_reads(const char *pattern, const char *text)
{
	bool matches = false;
	char line[256];
	glob_t paths;

	if (glob(pattern, GLOB_NOSORT, NULL, &paths) != 0)
		return false;
	for (size_t i = 0; i < paths.gl_pathc && !matches; i++)
		matches = file_read_line(paths.gl_pathv[i], line, sizeof(line)) && strcmp(line, text) == 0;
	globfree(&paths);
	return matches;
}
