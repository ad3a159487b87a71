/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "daemon/port/disk/disks_private.h"
#include "daemon/port/disk/provisioning.h"
#include "daemon/port/disk/scsi_reservation.h"

/* --- the disks of one mirror --- */

static struct disk_set *set_find(const struct disks *disks, const struct uuid *mirror)
{
	struct disk_set *set;

	LIST_FOREACH (set, &disks->sets, entry) {
		if (uuid_equal(&set->mirror, mirror))
			return set;
	}
	return NULL;
}

static struct disk_set *set_new(struct disks *disks, const struct superblock *label)
{
	struct disk_set *set = port_alloc(sizeof(*set));

	if (crew_start(disks->hub, label->name, 1, &set->crew) != 0) {
		free(set);
		return NULL;
	}
	set->mirror = label->mirror;
	set->slots = label->slots;
	STAILQ_INIT(&set->idle);
	LIST_INSERT_HEAD(&disks->sets, set, entry);
	return set;
}

static void set_free(struct disk_set *set)
{
	struct job *idle;

	while ((idle = STAILQ_FIRST(&set->idle)) != NULL) {
		STAILQ_REMOVE_HEAD(&set->idle, entry);
		free(idle);
	}
	LIST_REMOVE(set, entry);
	free(set);
}

/* --- opening, in a thread of the crew --- */

/* Is the disk mounted, or taken by something else that sysfs does not name? The mirror's own devices do not count.
 * Neither does an md array, which the core reports. */
static int check_unused(const struct disk *disk)
{
	int fd, error;

	if (disk->labelled.major == 0 || disk->labelled.in_mirror || disk->labelled.traits.holder[0] != '\0')
		return 0;
	error = find_open(&disk->labelled, O_RDONLY | O_EXCL, disk->lock.run_dir, &fd);
	if (error == 0)
		close(fd);
	return error;
}

static int open_locked(struct disk *disk)
{
	int error = check_unused(disk);

	if (error != 0)
		return error;
	disk->lock_fd = io_lock_take(&disk->lock);
	if (disk->lock_fd < 0)
		return disk->lock_fd;
	error = find_open(&disk->labelled, O_RDONLY, disk->lock.run_dir, &disk->read_fd);
	if (error != 0)
		io_lock_give(&disk->lock, disk->lock_fd);
	return error;
}

static void open_run(struct job *job)
{
	struct disk *disk = (struct disk *)job;

	disk->error = open_locked(disk);
	if (disk->error == 0 && disk->reads_reservation)
		disk->reservation = scsi_reservation_read(disk->read_fd);
	disk->keeps_zeroes = provisioning_keeps_zeroes(makedev(disk->labelled.major, disk->labelled.minor));
}

/* udev looks at a disk again whenever a descriptor is closed that could write. While a disk is missing the core searches,
 * opens and closes every few seconds, so what it does not write to is opened for reading only. */
int disk_write_fd(struct disk *disk)
{
	int fd = atomic_load(&disk->write_fd), error = 0;

	if (fd >= 0)
		return fd;
	pthread_mutex_lock(&disk->opening);
	fd = atomic_load(&disk->write_fd);
	if (fd < 0)
		error = find_open(&disk->labelled, O_RDWR, disk->lock.run_dir, &fd);
	if (error == 0)
		atomic_store(&disk->write_fd, fd);
	pthread_mutex_unlock(&disk->opening);
	return error != 0 ? error : fd;
}

/* --- open disks --- */

struct io_lock disk_lock(const struct disks *disks, const struct labelled_disk *labelled, uint32_t number)
{
	return (struct io_lock){.run_dir = disks->config.run_dir,
				.daemon = disks->daemon,
				.major = labelled->major,
				.minor = labelled->minor,
				.number = number,
				.mirror = labelled->label.mirror};
}

struct disk *disk_open(struct disks *disks, const struct labelled_disk *labelled, struct search *search,
		       bool reads_reservation, void (*opened_fn)(struct job *job))
{
	struct disk_set *set = set_find(disks, &labelled->label.mirror);
	struct disk *disk;

	if (set == NULL)
		set = set_new(disks, &labelled->label);
	if (set == NULL)
		return NULL;
	set->disk_count++;
	disk = port_alloc(sizeof(*disk));
	disk->job = (struct job){.run_fn = open_run, .finish_fn = opened_fn};
	disk->set = set;
	disk->labelled = *labelled;
	disk->lock = disk_lock(disks, labelled, ++disks->last_number);
	disk->users = 1;
	disk->search = search;
	disk->reads_reservation = reads_reservation;
	atomic_init(&disk->write_fd, -1);
	pthread_mutex_init(&disk->opening, NULL);
	LIST_INSERT_HEAD(&disks->list, disk, entry);
	crew_submit(set->crew, &disk->job);
	return disk;
}

static void disk_free(struct disk *disk)
{
	LIST_REMOVE(disk, entry);
	pthread_mutex_destroy(&disk->opening);
	free(disk);
}

static void close_run(struct job *job)
{
	struct disk *disk = (struct disk *)job;

	if (disk->error != 0)
		return;
	close(disk->read_fd);
	if (disk->write_fd >= 0)
		close(disk->write_fd);
	io_lock_give(&disk->lock, disk->lock_fd);
}

static void disk_closed(struct job *job)
{
	struct disk *disk = (struct disk *)job;
	struct disk_set *set = disk->set;

	disk_free(disk);
	if (--set->disk_count > 0)
		return;
	(void)crew_stop(set->crew, 0);
	set_free(set);
}

void disk_leave(struct disk *disk)
{
	if (--disk->users > 0)
		return;
	disk->closed = true;
	disk->job = (struct job){.run_fn = close_run, .finish_fn = disk_closed};
	crew_submit(disk->set->crew, &disk->job);
}

void disk_close(struct disk *disk)
{
	disk->closed = true;
	disk_leave(disk);
}

struct disk *disk_find(const struct disks *disks, uint32_t number)
{
	struct disk *disk;

	LIST_FOREACH (disk, &disks->list, entry) {
		if (disk->lock.number == number && !disk->closed)
			return disk;
	}
	assert(false && "an effect for a disk that is not open");
	return NULL;
}

void disk_free_all(struct disks *disks)
{
	struct disk_set *set;
	struct disk *disk;

	while ((disk = LIST_FIRST(&disks->list)) != NULL)
		disk_free(disk);
	while ((set = LIST_FIRST(&disks->sets)) != NULL)
		set_free(set);
}
