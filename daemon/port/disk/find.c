/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/port/disk/find.h"

#include <dirent.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/raid/md_p.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <xxhash.h>

#include "daemon/port/disk/traits.h"
#include "daemon/port/system/block_device.h"
#include "daemon/port/system/clock.h"
#include "daemon/port/system/file.h"
#include "daemon/port/system/multipath_map.h"
#include "daemon/port/system/sysfs.h"
#include "protocol/timeouts.h"

#define BLOCK_CLASS "/sys/class/block"

#define MAJOR_FLOPPY 2
#define MAJOR_CDROM  11

#define STACK_BYTES ((size_t)128 * 1024)

/* One thread that reads one disk. */
struct reader {
	LIST_ENTRY(reader) entry;
	struct scan *scan;
	bool done;
	char device[NAME_MAX + 1]; /* in BLOCK_CLASS; empty for a file */
	struct labelled_disk disk;
};

/* All disks, once. Freed by the last user: the caller, or a reader that took too long. */
struct scan {
	char scratch_dir[FIND_PATH_BYTES]; /* empty: none */
	void (*before_read_fn)(const void *context, const struct labelled_disk *disk);
	const void *context;
	bool with_all;
	size_t users, count;
	struct reader readers[];
};

/* Guards the list, the users of a scan, and who is done. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t one_done = PTHREAD_COND_INITIALIZER;
static LIST_HEAD(, reader) reading = LIST_HEAD_INITIALIZER(reading);

/* --- how devices lie on each other --- */

/* An attribute of a device, or an empty text. */
static void device_attribute(const char *device, const char *attribute, char *ret_text, size_t room)
{
	char path[FIND_PATH_BYTES * 2];

	snprintf(path, sizeof(path), BLOCK_CLASS "/%s/%s", device, attribute);
	(void)file_read_line(path, ret_text, room);
}

static uint64_t device_number(const char *device, const char *attribute)
{
	char text[32];

	device_attribute(device, attribute, text, sizeof(text));
	return strtoull(text, NULL, 10);
}

/* The next device that a folder names; NULL at the end, or if `dir` is NULL. */
static const char *folder_next(DIR *dir)
{
	const struct dirent *entry;

	while (dir != NULL && (entry = readdir(dir)) != NULL)
		if (entry->d_name[0] != '.')
			return entry->d_name;
	return NULL;
}

static DIR *folder_open(const char *device, const char *folder)
{
	char path[FIND_PATH_BYTES * 2];

	snprintf(path, sizeof(path), BLOCK_CLASS "/%s/%s", device, folder);
	return opendir(path);
}

/* Find one of the devices that a folder of this device names, for which the test holds. */
static bool find_device(const char *device, const char *folder, bool (*test)(const char *device),
			char ret_name[NAME_MAX + 1])
{
	DIR *dir = folder_open(device, folder);
	const char *name;

	while ((name = folder_next(dir)) != NULL && !test(name))
		;
	snprintf(ret_name, NAME_MAX + 1, "%s", name != NULL ? name : "");
	if (dir != NULL)
		closedir(dir);
	return ret_name[0] != '\0';
}

static bool any_device(const char *device, const char *folder, bool (*test)(const char *device))
{
	char name[NAME_MAX + 1];

	return find_device(device, folder, test, name);
}

/* The daemon's internal devices have a uuid "LVM-", 64 characters, and a suffix such as "-leg0". */
static bool is_internal(const char *device, const char *suffix)
{
	char uuid[160];

	device_attribute(device, "dm/uuid", uuid, sizeof(uuid));
	return strncmp(uuid, "LVM-", 4) == 0 && strlen(uuid) > 68 &&
	       strncmp(uuid + 68, suffix, strlen(suffix)) == 0;
}

static bool is_leg(const char *device)
{
	return is_internal(device, "-leg");
}

static bool is_anchor(const char *device)
{
	return is_internal(device, "-anchor");
}

/* A leg device ends with the sectors of the anchor, unless release 0.7 has loaded its table. */
static uint64_t leg_data_bytes(const char *leg)
{
	uint64_t sectors = device_number(leg, "size"), anchor_sectors = 0;
	char anchor[NAME_MAX + 1];

	if (find_device(leg, "slaves", is_anchor, anchor))
		anchor_sectors = device_number(anchor, "size");
	return sectors > anchor_sectors ? (sectors - anchor_sectors) * SECTOR_BYTES : 0;
}

/* "DEVICE/.." is the whole disk of a partition, and for others a folder without such things. */
static bool lies_on_mirror(const char *device)
{
	return is_leg(device) || any_device(device, "slaves", lies_on_mirror) ||
	       any_device(device, "../slaves", lies_on_mirror);
}

/* A mirror holds a disk by its legs, and by the name that the daemon gives for its log. */
static bool is_foreign(const char *device)
{
	return !lies_on_mirror(device);
}

static bool is_topmost(const char *device)
{
	return !any_device(device, "holders", is_foreign) && !any_device(device, "../holders", is_foreign);
}

/* Another device has all of this one, or of its whole disk, as a multipath map has. */
static bool is_covered(const char *device)
{
	bool is_partition = device_number(device, "partition") != 0, covered = false;
	uint64_t sectors = device_number(device, is_partition ? "../size" : "size");
	DIR *dir = folder_open(device, is_partition ? "../holders" : "holders");
	const char *holder;

	while (!covered && (holder = folder_next(dir)) != NULL)
		covered = device_number(holder, "size") == sectors;
	if (dir != NULL)
		closedir(dir);
	return covered;
}

/* Some partition parsers have so weak a checksum that they take a superblock for a table. Such a partition shows that superblock. */
static bool is_partition_at_start(const char *device)
{
	return device_number(device, "partition") != 0 && device_number(device, "start") == 0;
}

/* --- md arrays on a leg --- */

/* Such an array begins with the first sectors of a member, and so shows a superblock that is there. */
static bool is_md_with_end_superblock(const char *device)
{
	char version[32];

	device_attribute(device, "md/metadata_version", version, sizeof(version));
	return strncmp(version, "0.9", 3) == 0 || strcmp(version, "1.0") == 0;
}

/*
 * The md superblock of that member lies within the mirror's data. So it belongs to an array inside the mirror, and the member
 * is the leg. If the mirror was created on the array, its data end before that superblock, or do not fit on one member.
 */
static bool md_is_inside_mirror(const char *array, const char *member, const struct superblock *label)
{
	uint64_t end_bytes = label->data_offset_bytes + label->size_bytes;
	char attribute[NAME_MAX + 16];

	snprintf(attribute, sizeof(attribute), "md/dev-%s/size", member);
	return device_number(array, attribute) * 1024 < end_bytes &&
	       device_number(member, "size") * SECTOR_BYTES >= end_bytes;
}

static bool is_md_on_leg(const char *device, const struct superblock *label)
{
	DIR *dir = is_md_with_end_superblock(device) ? folder_open(device, "slaves") : NULL;
	const char *member;
	bool on_leg = false;

	while (!on_leg && (member = folder_next(dir)) != NULL)
		on_leg = md_is_inside_mirror(device, member, label);
	if (dir != NULL)
		closedir(dir);
	return on_leg;
}

/* Such an array and its members are all read, and the superblock tells which of them is the leg. */
static bool is_other_layer(const char *device, const struct labelled_disk *disk)
{
	bool is_good = disk->error == 0 && disk->verdict == SUPERBLOCK_GOOD;

	if (disk->traits.holder[0] != '\0')
		return !is_good ||
		       !md_is_inside_mirror(disk->traits.holder + strlen("/dev/"), device, &disk->label);
	return is_good && is_md_on_leg(device, &disk->label);
}

/* --- multipath --- */

/* A read of such a map may be queued without end, and the process could not exit meanwhile. */
static bool lies_on_map_without_path(const char *device)
{
	unsigned major, minor;
	char text[32];

	device_attribute(device, "dm/uuid", text, sizeof(text));
	if (!multipath_is_map_uuid(text))
		return any_device(device, "slaves", lies_on_map_without_path);
	device_attribute(device, "dev", text, sizeof(text));
	return sscanf(text, "%u:%u", &major, &minor) == 2 && multipath_map_has_no_path(makedev(major, minor));
}

/* --- which disks there are --- */

static void device_path(const char *device, char ret_path[FIND_PATH_BYTES])
{
	char name[FIND_PATH_BYTES - 16];

	device_attribute(device, "dm/name", name, sizeof(name));
	if (name[0] != '\0') {
		snprintf(ret_path, FIND_PATH_BYTES, "/dev/mapper/%s", name);
		return;
	}
	snprintf(ret_path, FIND_PATH_BYTES, "/dev/%.*s", FIND_PATH_BYTES - 16, device);
	for (char *at = ret_path; *at != '\0'; at++)
		*at = *at == '!' ? '/' : *at; /* as sysfs writes a slash */
}

bool find_path(dev_t device, char ret_path[FIND_PATH_BYTES])
{
	char link[64], target[PATH_MAX];

	snprintf(link, sizeof(link), "/sys/dev/block/%u:%u", major(device), minor(device));
	if (realpath(link, target) == NULL)
		return false;
	device_path(strrchr(target, '/') + 1, ret_path);
	return true;
}

/* Returns false when the device cannot be a leg. */
static bool device_look(const char *device, bool with_all, struct labelled_disk *disk)
{
	char text[32], holder[NAME_MAX + 1];

	if (device_number(device, "size") == 0)
		return false;
	device_attribute(device, "dev", text, sizeof(text));
	if (sscanf(text, "%u:%u", &disk->major, &disk->minor) != 2 || disk->major == MAJOR_FLOPPY ||
	    disk->major == MAJOR_CDROM)
		return false;
	if (lies_on_mirror(device) || is_anchor(device) || is_partition_at_start(device))
		return false;
	if (find_device(device, "holders", is_md_with_end_superblock, holder))
		snprintf(disk->traits.holder, sizeof(disk->traits.holder), "/dev/%.32s", holder);
	else if (with_all ? is_covered(device) : !is_topmost(device))
		return false;
	disk->in_mirror = find_device(device, "holders", is_leg, holder);
	disk->traits.mapped_bytes = disk->in_mirror ? leg_data_bytes(holder) : 0;
	disk->error = lies_on_map_without_path(device) ? -EIO : 0;
	device_path(device, disk->path);
	return true;
}

static bool file_look(const char *dir, const char *name, uint32_t number, struct labelled_disk *disk)
{
	int length = snprintf(disk->path, sizeof(disk->path), "%s/%s", dir, name);

	disk->minor = number;
	return (size_t)length < sizeof(disk->path);
}

static int is_visible(const struct dirent *entry)
{
	return entry->d_name[0] != '.';
}

/* Returns NULL when memory is short. */
static struct scan *scan_new(const struct find_request *request, struct dirent *const names[], size_t count)
{
	struct scan *scan = calloc(1, sizeof(*scan) + count * sizeof(scan->readers[0]));

	if (scan == NULL)
		return NULL;
	scan->users = 1;
	scan->before_read_fn = request->before_read_fn;
	scan->context = request->context;
	scan->with_all = request->with_all;
	if (request->scratch_dir != NULL)
		snprintf(scan->scratch_dir, sizeof(scan->scratch_dir), "%s", request->scratch_dir);
	for (size_t i = 0; i < count; i++) {
		struct labelled_disk *disk = &scan->readers[scan->count].disk;
		const char *name = names[i]->d_name;

		disk->verdict = SUPERBLOCK_NONE;
		snprintf(scan->readers[scan->count].device, NAME_MAX + 1, "%s",
			 request->disks_dir != NULL ? "" : name);
		if (request->disks_dir != NULL ? file_look(request->disks_dir, name, (uint32_t)i + 1, disk)
					       : device_look(name, request->with_all, disk))
			scan->count++;
	}
	return scan;
}

static int scan_begin(const struct find_request *request, struct scan **ret_scan)
{
	const char *dir = request->disks_dir != NULL ? request->disks_dir : BLOCK_CLASS;
	struct dirent **names;
	int count = scandir(dir, &names, is_visible, versionsort);

	if (count < 0)
		return -errno;
	*ret_scan = scan_new(request, names, (size_t)count);
	for (int i = 0; i < count; i++)
		free(names[i]);
	free(names);
	return *ret_scan == NULL ? -ENOMEM : 0;
}

/* Call it under the lock. */
static void scan_leave(struct scan *scan)
{
	if (--scan->users > 0)
		return;
	for (size_t i = 0; i < scan->count; i++)
		free(scan->readers[i].disk.bytes);
	free(scan);
}

/* --- reading one disk --- */

int find_open(const struct labelled_disk *disk, int flags, const char *scratch_dir, int *ret_fd)
{
	int fd;

	if (disk->major != 0)
		return block_device_open(disk->major, disk->minor, flags | O_DIRECT, scratch_dir, ret_fd);
	fd = open(disk->path, flags | O_DIRECT | O_CLOEXEC);
	if (fd < 0 && errno == EINVAL) /* a file system without O_DIRECT */
		fd = open(disk->path, flags | O_CLOEXEC);
	*ret_fd = fd;
	return fd < 0 ? -errno : 0;
}

uint64_t find_hash_start(const uint8_t bytes[SUPERBLOCK_AREA_BYTES])
{
	bool is_blank = bytes[0] == 0 && memcmp(bytes, bytes + 1, SUPERBLOCK_AREA_BYTES - 1) == 0;

	return is_blank ? 0 : XXH3_64bits(bytes, SUPERBLOCK_AREA_BYTES);
}

static int label_read(struct labelled_disk *disk, int fd, bool with_all)
{
	int error = traits_read(fd, &disk->traits);
	uint8_t *buffer;

	if (error != 0 || disk->traits.size_bytes < SUPERBLOCK_AREA_BYTES)
		return error;
	buffer = block_device_buffer(SUPERBLOCK_AREA_BYTES);
	if (buffer == NULL)
		return -ENOMEM;
	error = block_device_read_metadata(fd, buffer, (size_t)SUPERBLOCK_AREA_BYTES, 0, NULL);
	if (error == 0)
		disk->verdict = superblock_decode(buffer, &disk->label);
	disk->is_blank_leg = error == 0 && disk->in_mirror && disk->verdict == SUPERBLOCK_NONE;
	for (size_t at = 0; at <= BLOCK_BYTES && error == 0; at += BLOCK_BYTES)
		if (memcmp(buffer + at, &(uint32_t){htole32(MD_SB_MAGIC)}, sizeof(uint32_t)) == 0)
			disk->has_md_magic = true;
	if (error == 0 && with_all)
		disk->start_hash = find_hash_start(buffer);
	if ((with_all || disk->verdict != SUPERBLOCK_NONE) && disk->major != 0)
		sysfs_wwid(makedev(disk->major, disk->minor), disk->wwid);
	if (disk->verdict == SUPERBLOCK_GOOD || disk->verdict == SUPERBLOCK_NEWER)
		disk->bytes = buffer;
	else
		free(buffer);
	return error;
}

/* A device without a disk in it, or one that was just removed. */
static bool is_gone(int error)
{
	return error == -ENXIO || error == -ENODEV || error == -ENOMEDIUM;
}

static void *reader_main(void *argument)
{
	struct reader *reader = argument;
	struct labelled_disk *disk = &reader->disk;
	const char *scratch_dir = reader->scan->scratch_dir;
	int fd, error;

	if (reader->scan->before_read_fn != NULL)
		reader->scan->before_read_fn(reader->scan->context, disk);
	error = find_open(disk, O_RDONLY, scratch_dir[0] != '\0' ? scratch_dir : NULL, &fd);
	if (error == 0) {
		error = label_read(disk, fd, reader->scan->with_all);
		close(fd);
	}
	disk->error = is_gone(error) ? 0 : error;
	if (reader->device[0] != '\0' && is_other_layer(reader->device, disk)) {
		disk->error = 0;
		disk->verdict = SUPERBLOCK_NONE;
	}
	pthread_mutex_lock(&lock);
	reader->done = true;
	LIST_REMOVE(reader, entry);
	pthread_cond_broadcast(&one_done);
	scan_leave(reader->scan);
	pthread_mutex_unlock(&lock);
	return NULL;
}

/* --- reading all --- */

/* Call it under the lock. */
static bool is_hanging(const struct labelled_disk *disk)
{
	const struct reader *reader;
	unsigned count = 0;

	LIST_FOREACH (reader, &reading, entry)
		count += reader->disk.major == disk->major && reader->disk.minor == disk->minor;
	return count >= FIND_READERS_MAX;
}

/* Call it under the lock. */
static void reader_start(struct scan *scan, struct reader *reader, const pthread_attr_t *attributes)
{
	pthread_t thread;
	int error = is_hanging(&reader->disk) ? ETIMEDOUT : -reader->disk.error;

	reader->scan = scan;
	if (error == 0)
		error = pthread_create(&thread, attributes, reader_main, reader);
	if (error != 0) {
		reader->disk.error = -error;
		reader->done = true;
		return;
	}
	LIST_INSERT_HEAD(&reading, reader, entry);
	scan->users++;
}

static void readers_start(struct scan *scan)
{
	pthread_attr_t attributes;

	pthread_attr_init(&attributes);
	pthread_attr_setstacksize(&attributes, STACK_BYTES);
	pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
	pthread_mutex_lock(&lock);
	for (size_t i = 0; i < scan->count; i++)
		reader_start(scan, &scan->readers[i], &attributes);
	pthread_mutex_unlock(&lock);
	pthread_attr_destroy(&attributes);
}

bool find_matches(const struct find_wanted *wanted, const struct labelled_disk *disk)
{
	struct uuid mirror = wanted->mirror;

	if (disk->error != 0 || (disk->verdict != SUPERBLOCK_GOOD && disk->verdict != SUPERBLOCK_NEWER))
		return false;
	if (wanted->name[0] != '\0' && strcmp(wanted->name, disk->label.name) == 0)
		return true;
	return (wanted->name[0] == '\0' || uuid_from_text(wanted->name, &mirror)) &&
	       uuid_equal(&mirror, &disk->label.mirror);
}

struct leg_tally {
	leg_set_t found;
	bool has_awaited;
	const struct superblock *newest; /* says which legs there are; NULL: no disk was found */
};

/*
 * Call it for all disks twice, because only the newest superblock tells a leg's disk from a former one. A leg that is out has no
 * disk while the devices of an active mirror say so too.
 */
static void leg_note(const struct find_wanted *wanted, const struct labelled_disk *disk,
		     struct leg_tally *tally)
{
	const struct superblock *label = &disk->label;

	if (!find_matches(wanted, disk) || disk->verdict != SUPERBLOCK_GOOD)
		return;
	tally->has_awaited |= uuid_equal(&label->legs[label->self].disk, &wanted->awaited);
	if (label->upkeep.is_spare)
		return;
	if (tally->newest == NULL || label->generation > tally->newest->generation) {
		tally->newest = label;
		tally->found = 0;
	}
	if (uuid_equal(&label->legs[label->self].disk, &tally->newest->legs[label->self].disk))
		tally->found |= leg_bit(label->self) | (disk->in_mirror ? superblock_failed(label) : 0);
}

static bool has_all_legs(const struct find_wanted *wanted, const struct leg_tally *tally)
{
	return tally->newest != NULL && (tally->newest->listed & ~tally->found) == 0 &&
	       (tally->has_awaited || uuid_is_zero(&wanted->awaited));
}

bool find_is_complete(const struct find_wanted *wanted, const struct labelled_disk *disks, size_t count)
{
	struct leg_tally tally = {.found = 0};

	for (size_t i = 0; i < 2 * count; i++)
		leg_note(wanted, &disks[i % count], &tally);
	return has_all_legs(wanted, &tally);
}

/* Were all legs of one of the mirrors found? */
static bool one_is_complete(const struct scan *scan, const struct find_request *request)
{
	for (size_t i = 0; i < request->wanted_count; i++) {
		struct leg_tally tally = {.found = 0};

		for (size_t k = 0; k < 2 * scan->count; k++)
			if (scan->readers[k % scan->count].done)
				leg_note(&request->wanted[i], &scan->readers[k % scan->count].disk, &tally);
		if (has_all_legs(&request->wanted[i], &tally))
			return true;
	}
	return false;
}

static bool all_are_done(const struct scan *scan)
{
	for (size_t i = 0; i < scan->count; i++) {
		if (!scan->readers[i].done)
			return false;
	}
	return true;
}

/* Call it under the lock. */
static void readers_wait(const struct scan *scan, const struct find_request *request)
{
	struct timespec end = clock_deadline(CLOCK_MONOTONIC, FIND_WAIT_S * NS_PER_S);
	bool found = false;

	while (!all_are_done(scan)) {
		if (!found && one_is_complete(scan, request)) {
			found = true;
			end = clock_deadline(CLOCK_MONOTONIC, FIND_REST_S * NS_PER_S);
		}
		if (pthread_cond_clockwait(&one_done, &lock, CLOCK_MONOTONIC, &end) == ETIMEDOUT)
			return;
	}
}

/* Call it under the lock. Returns how many disks are worth telling. */
static size_t scan_collect(struct scan *scan, const struct find_request *request,
			   struct labelled_disk *ret_disks)
{
	size_t count = 0;

	for (size_t i = 0; i < scan->count; i++) {
		struct reader *reader = &scan->readers[i];
		struct labelled_disk *disk = &ret_disks[count];

		if (!reader->done) {
			disk->major = reader->disk.major;
			disk->minor = reader->disk.minor;
			memcpy(disk->path, reader->disk.path, sizeof(disk->path));
			disk->error = -ETIMEDOUT;
			disk->verdict = SUPERBLOCK_NONE;
			count++;
		} else if (request->with_all || reader->disk.error != 0 ||
			   reader->disk.verdict != SUPERBLOCK_NONE ||
			   (request->with_blank_legs && reader->disk.is_blank_leg) ||
			   (request->with_md_members && reader->disk.has_md_magic)) {
			*disk = reader->disk;
			disk->bytes = NULL;
			if (request->wanted_count > 0) {
				disk->bytes = reader->disk.bytes;
				reader->disk.bytes = NULL;
			}
			count++;
		}
	}
	return count;
}

int find_labels(const struct find_request *request, struct labelled_disk **ret_disks, size_t *ret_count)
{
	struct scan *scan = NULL;
	int error = scan_begin(request, &scan);

	if (error != 0)
		return error;
	readers_start(scan);
	pthread_mutex_lock(&lock);
	readers_wait(scan, request);
	*ret_disks = calloc(scan->count + 1, sizeof(**ret_disks));
	if (*ret_disks != NULL)
		*ret_count = scan_collect(scan, request, *ret_disks);
	scan_leave(scan);
	pthread_mutex_unlock(&lock);
	return *ret_disks == NULL ? -ENOMEM : 0;
}

void find_free(struct labelled_disk *disks, size_t count)
{
	for (size_t i = 0; i < count; i++)
		free(disks[i].bytes);
	free(disks);
}
