/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/disks/disk.h"

#include <blkid/blkid.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/printable.h"
#include "daemon/ctl/disks/turn.h"
#include "daemon/ctl/say.h"
#include "daemon/port/disk/traits.h"
#include "daemon/port/system/block_device.h"
#include "daemon/port/system/sysfs.h"
#include "protocol/disk/signature.h"
#include "protocol/disk/superblock.h"
#include "protocol/fields.h"

#define MIB ((size_t)1 << 20)

#define WHOLE_DISK ((struct disk_range){0, 0}) /* as libblkid takes it */

/* A disk that a leg has just lost is free as soon as this node has replaced its tables. */
#define FREE_TRIES    30
#define FREE_PAUSE_US 100000

/* --- which disk --- */

bool disk_look(struct disk *disk, const char *path, bool files)
{
	struct stat info;

	*disk = (struct disk){.path = path, .fd = -1};
	if (stat(path, &info) != 0) {
		(void)complain("%s: %s%s", path, strerror(errno),
			       strchr(path, '/') != NULL
				   ? ""
				   : ", and no disk of this node has that WWID. Next: lsblk -p -o +WWN");
		return false;
	}
	if (!S_ISBLK(info.st_mode) && !(files && S_ISREG(info.st_mode))) {
		(void)complain("%s is not a block device", path);
		return false;
	}
	if (S_ISBLK(info.st_mode)) {
		disk->number = info.st_rdev;
		sysfs_model(disk->number, disk->model, sizeof(disk->model));
		sysfs_wwid(disk->number, disk->wwid);
	} else {
		disk->inode = info.st_ino;
	}
	return true;
}

bool disks_are_one(const struct disk *a, const struct disk *b)
{
	dev_t whole_a = sysfs_whole_disk(a->number), whole_b = sysfs_whole_disk(b->number);

	if (a->number == 0 || b->number == 0)
		return a->number == b->number && a->inode == b->inode;
	return sysfs_is_same_disk(whole_a, whole_b);
}

/* --- what it holds --- */

static void content_add(char content[DISK_TEXT_BYTES], const char *text)
{
	char shown[DISK_TEXT_BYTES];
	size_t size = strlen(content);

	(void)snprintf(content + size, DISK_TEXT_BYTES - size, "%s%s", size == 0 ? "" : ", ",
		       printable(text, shown, sizeof(shown)));
}

/* Returns whether there is a label. */
static bool content_of_label(struct disk *disk, const uint8_t bytes[SUPERBLOCK_AREA_BYTES])
{
	char text[MIRROR_NAME_BYTES + 64];
	struct superblock label;

	switch (superblock_decode(bytes, &label)) {
	case SUPERBLOCK_NONE: return false;
	case SUPERBLOCK_GOOD:
		if (label.upkeep.is_spare)
			(void)snprintf(text, sizeof(text), "a spare of the mirror %s", label.name);
		else
			(void)snprintf(text, sizeof(text), "leg %u of the mirror %s",
				       superblock_number_of(&label, label.self), label.name);
		break;
	case SUPERBLOCK_BROKEN: (void)snprintf(text, sizeof(text), "a damaged superblock of a mirror"); break;
	case SUPERBLOCK_NEWER:
		if (label.in_transit)
			(void)snprintf(text, sizeof(text),
				       "an unfinished adoption or release of the mirror %s", label.name);
		else
			(void)snprintf(text, sizeof(text), "a leg of a mirror that needs a newer mirrorlogd");
		break;
	}
	content_add(disk->content, text);
	return true;
}

static const char *probe_value(blkid_probe probe, const char *name)
{
	const char *value = NULL;

	(void)blkid_probe_lookup_value(probe, name, &value, NULL);
	return value == NULL ? "" : value;
}

static uint64_t probe_offset(blkid_probe probe)
{
	const char *offset = probe_value(probe, "SBMAGIC_OFFSET");

	return strtoull(*offset == '\0' ? probe_value(probe, "PTMAGIC_OFFSET") : offset, NULL, 10);
}

/* libblkid has found one signature. */
static void content_of_signature(char content[DISK_TEXT_BYTES], blkid_probe probe)
{
	const char *type = probe_value(probe, "TYPE"), *name = probe_value(probe, "LABEL");
	char text[256];

	if (*type == '\0')
		(void)snprintf(text, sizeof(text), "a partition table (%s)", probe_value(probe, "PTTYPE"));
	else if (*name == '\0')
		(void)snprintf(text, sizeof(text), "%s", type);
	else
		(void)snprintf(text, sizeof(text), "%s \"%s\"", type, name);
	content_add(content, text);
}

/* All signatures at both ends of the disk. libblkid reads through the page cache, so what other nodes have written since
 * is fetched first. */
static blkid_probe probe_open(const struct disk *disk, struct disk_range range, int flags, int *ret_fd)
{
	blkid_probe probe = blkid_new_probe();

	*ret_fd = open(disk->path, flags | O_CLOEXEC);
	if (*ret_fd >= 0)
		(void)ioctl(*ret_fd, BLKFLSBUF);
	if (probe == NULL || *ret_fd < 0 ||
	    blkid_probe_set_device(probe, *ret_fd, (blkid_loff_t)range.offset_bytes,
				   (blkid_loff_t)range.size_bytes) != 0 ||
	    blkid_probe_enable_superblocks(probe, 1) != 0 ||
	    blkid_probe_set_superblocks_flags(probe, BLKID_SUBLKS_TYPE | BLKID_SUBLKS_LABEL |
							 BLKID_SUBLKS_USAGE | BLKID_SUBLKS_MAGIC) != 0 ||
	    blkid_probe_enable_partitions(probe, 1) != 0 ||
	    blkid_probe_set_partitions_flags(probe, BLKID_PARTS_MAGIC | BLKID_PARTS_FORCE_GPT) != 0) {
		int error = errno;

		if (*ret_fd >= 0)
			close(*ret_fd);
		blkid_free_probe(probe);
		errno = error;
		return NULL;
	}
	return probe;
}

static bool complain_of_probe(const struct disk *disk, int error)
{
	(void)complain("%s: cannot probe its contents: %s", disk->path, strerror(-error));
	return false;
}

static void probe_close(blkid_probe probe, int fd)
{
	blkid_free_probe(probe);
	close(fd);
}

/* What lies behind the superblocks is in the mirror. The checksum of an intact one can end like a DOS partition table. */
static bool content_of_signatures(struct disk *disk, const uint8_t *start, bool has_label)
{
	bool is_sealed = has_label && sector_open(&(struct bytes_reader){0}, start, SUPERBLOCK_TITLE);
	blkid_probe probe;
	int fd, result;

	probe = probe_open(disk, WHOLE_DISK, O_RDONLY, &fd);
	if (probe == NULL)
		return complain_of_probe(disk, -errno);
	while ((result = blkid_do_probe(probe)) == 0) {
		if ((has_label && probe_offset(probe) >= SUPERBLOCK_AREA_BYTES) ||
		    (is_sealed && probe_offset(probe) == SECTOR_BYTES - 2) ||
		    (disk->has_signature && probe_offset(probe) == SIGNATURE_OFFSET))
			continue;
		disk->reused = has_label;
		content_of_signature(disk->content, probe);
	}
	if (result < 0 && disk->content[0] == '\0')
		content_add(disk->content, DISK_UNREADABLE);
	probe_close(probe, fd);
	return true;
}

static bool is_local_file_system(blkid_probe probe)
{
	const char *type = probe_value(probe, "TYPE");

	return strcmp(probe_value(probe, "USAGE"), "filesystem") == 0 && strcmp(type, "gfs2") != 0 &&
	       strcmp(type, "ocfs2") != 0;
}

/* Returns 0, -EIO if it has found nothing but could not read everything, or another negative errno. */
static int describe(const struct disk *disk, struct disk_range range, enum content_kind kind,
		    char ret_content[DISK_TEXT_BYTES])
{
	int fd, result;
	blkid_probe probe = probe_open(disk, range, O_RDONLY, &fd);

	ret_content[0] = '\0';
	if (probe == NULL)
		return errno != 0 ? -errno : -EINVAL;
	while ((result = blkid_do_probe(probe)) == 0)
		if (kind == CONTENT_ANY || is_local_file_system(probe))
			content_of_signature(ret_content, probe);
	probe_close(probe, fd);
	return result < 0 && ret_content[0] == '\0' ? -EIO : 0;
}

bool disk_describe_range(const struct disk *disk, struct disk_range range, char ret_content[DISK_TEXT_BYTES])
{
	int error = describe(disk, range, CONTENT_ANY, ret_content);

	if (error == -EIO)
		content_add(ret_content, DISK_UNREADABLE);
	return error == 0 || error == -EIO || complain_of_probe(disk, error);
}

/* An adopted disk has the start of the data elsewhere than the rest. Only that start is probed then. */
int disk_describe_mirror(const char *path, const struct superblock *label, enum content_kind kind,
			 char ret_content[DISK_TEXT_BYTES])
{
	const struct segment start = superblock_segments(label).items[0];

	return describe(&(struct disk){.path = path},
			(struct disk_range){label->data_offset_bytes + start.inner_bytes, start.size_bytes},
			kind, ret_content);
}

bool disk_bytes_are_zero(const uint8_t *bytes, size_t size)
{
	return bytes[0] == 0 && memcmp(bytes, bytes + 1, size - 1) == 0;
}

static bool content_look(struct disk *disk)
{
	size_t size = disk->traits.size_bytes < MIB
			  ? (size_t)disk->traits.size_bytes / BLOCK_BYTES * BLOCK_BYTES
			  : MIB;
	uint8_t *start;
	bool good;

	if (size == 0)
		return true;
	start = disk_buffer(size);
	good = disk_read_metadata(disk, start, size, 0);
	disk->has_signature = good && size >= SUPERBLOCK_AREA_BYTES &&
			      signature_is_sector(start + SIGNATURE_OFFSET);
	/* The tickets of an interrupted `create` are no data. */
	for (uint8_t *sector = start; sector < start + size; sector += SECTOR_BYTES)
		if (sector_has_title(sector, TURN_TITLE))
			memset(sector, 0, SECTOR_BYTES);
	good = good && content_of_signatures(disk, start, content_of_label(disk, start));
	if (good && disk->content[0] == '\0' && !disk_bytes_are_zero(start, size))
		content_add(disk->content, "data of an unknown kind");
	free(start);
	return good;
}

/* --- opening and clearing --- */

static bool busy_complain(const struct disk *disk)
{
	char user[DISK_TEXT_BYTES];

	if (disk->number != 0 && sysfs_user(disk->number, user, sizeof(user)))
		(void)complain("%s %s", disk->path, user);
	else
		(void)complain("%s is in use", disk->path);
	return false;
}

bool disk_reopen(struct disk *disk, enum claim claim)
{
	int flags = (claim == CLAIM_WRITING ? O_RDWR : O_RDONLY) | (claim == CLAIM_NOTHING ? 0 : O_EXCL);
	int error;

	disk_close(disk);
	for (unsigned tries = 0; tries < FREE_TRIES; tries++) {
		disk->fd = open(disk->path, flags | O_DIRECT | O_CLOEXEC);
		if (disk->fd >= 0 || errno != EBUSY)
			break;
		(void)usleep(FREE_PAUSE_US);
	}
	if (disk->fd < 0 && errno == EBUSY)
		return busy_complain(disk);
	error = disk->fd < 0 ? -errno : traits_read(disk->fd, &disk->traits);
	if (error == -EROFS || (error == 0 && disk->traits.read_only && claim != CLAIM_NOTHING)) {
		(void)complain("%s is write-protected. Next: %s", disk->path,
			       misfit_remedy(MISFIT_READ_ONLY));
		return false;
	}
	if (error != 0) {
		(void)complain("%s: %s", disk->path, strerror(-error));
		return false;
	}
	return true;
}

bool disk_claim(struct disk *disk)
{
	return disk_reopen(disk, CLAIM_WRITING) && content_look(disk);
}

static void note_sector_size(const char *path, uint32_t sector_bytes, const struct superblock *mirror,
			     uint32_t partner_bytes)
{
	uint32_t fixed_bytes = fit_fixed_sector_bytes(mirror);

	if (sector_bytes < fixed_bytes)
		(void)complain("note: %s has sectors of %u bytes. %s keeps its sectors of %u bytes", path,
			       sector_bytes, mirror->name, fixed_bytes);
	else if (fixed_bytes == 0 && sector_bytes != partner_bytes)
		(void)complain("warning: %s has sectors of %u bytes, and the source of %u. The sector size "
			       "of %s is not fixed yet, and follows the largest in use. If its contents "
			       "cannot work with that, fail this disk before it is in sync",
			       path, sector_bytes, partner_bytes, mirror->name);
}

bool disk_fits(const char *path, const struct disk_traits *traits, const struct superblock *mirror,
	       enum fit_role role, uint32_t partner_sector_bytes)
{
	struct fit fit = fit_check(mirror, traits, role, partner_sector_bytes);
	char text[FIT_TEXT_BYTES];

	if (fit.misfit != MISFIT_NONE)
		(void)complain("%s %s. Next: %s, or use another disk", path,
			       fit_text(fit, mirror, traits, text), misfit_remedy(fit.misfit));
	else if (partner_sector_bytes != 0)
		note_sector_size(path, traits->sector_bytes, mirror, partner_sector_bytes);
	return fit.misfit == MISFIT_NONE;
}

bool disk_may_go(const struct disk *disk, bool wipe)
{
	bool may_go = wipe || disk->content[0] == '\0';
	char name[DISK_NAME_BYTES];

	if (!may_go)
		(void)complain("%s holds %s. If that is no longer needed, add --wipe",
			       disk_name_text((struct disk_name){disk->path, disk->wwid}, name),
			       disk->content);
	return may_go;
}

bool disk_open(struct disk *disk)
{
	return disk_reopen(disk, CLAIM_NOTHING) && content_look(disk);
}

bool disk_wipe_range(struct disk *disk, struct disk_range range)
{
	blkid_probe probe;
	bool good = true;
	int fd;

	/* libblkid may ignore a failure of its own fsync(2), and a second call would not report it again. */
	probe = probe_open(disk, range, O_RDWR | O_DSYNC, &fd);
	if (probe == NULL)
		return complain_of_probe(disk, -errno);
	while (good && blkid_do_probe(probe) == 0) {
		region_set_add(&disk->wiped, (region_t)((range.offset_bytes + probe_offset(probe)) / MIB));
		good = blkid_do_wipe(probe, 0) == 0;
	}
	if (!good)
		(void)complain("%s: cannot wipe it: %s", disk->path, strerror(errno));
	probe_close(probe, fd);
	return good;
}

bool disk_wipe(struct disk *disk)
{
	bool good = disk_wipe_range(disk, WHOLE_DISK);

	/* The kernel forgets the partitions of a table that is gone. */
	if (!region_set_is_empty(&disk->wiped))
		(void)ioctl(disk->fd, BLKRRPART);
	return good;
}

void *disk_buffer(size_t size)
{
	void *buffer = block_device_buffer(size);

	if (buffer == NULL)
		abort();
	return memset(buffer, 0, size);
}

static bool io_good(const struct disk *disk, const char *what, int error)
{
	if (error != 0)
		(void)complain("%s: cannot %s: %s", disk->path, what, strerror(-error));
	return error == 0;
}

bool disk_read(const struct disk *disk, void *bytes, size_t size, uint64_t offset)
{
	return io_good(disk, "read", block_device_read(disk->fd, bytes, size, offset));
}

bool disk_read_metadata(const struct disk *disk, void *bytes, size_t size, uint64_t offset)
{
	return io_good(disk, "read", block_device_read_metadata(disk->fd, bytes, size, offset, NULL));
}

bool disk_write(const struct disk *disk, const void *bytes, size_t size, uint64_t offset)
{
	return io_good(disk, "write", block_device_write(disk->fd, bytes, size, offset));
}

bool disk_write_zeroes(const struct disk *disk, uint64_t offset, uint64_t size)
{
	void *zeroes = disk_buffer(MIB);
	bool good = true;

	while (good && size > 0) {
		size_t part = size < MIB ? (size_t)size : MIB;

		good = disk_write(disk, zeroes, part, offset);
		offset += part;
		size -= part;
	}
	free(zeroes);
	return good;
}

bool disk_flush(const struct disk *disk)
{
	return io_good(disk, "flush", fdatasync(disk->fd) == 0 ? 0 : -errno);
}

void disk_close(struct disk *disk)
{
	if (disk->fd >= 0)
		close(disk->fd);
	disk->fd = -1;
	region_set_fini(&disk->wiped);
}

void disk_warn_of_queueing(const struct disk *disk)
{
	if (sysfs_is_nvme_multipath(disk->number))
		(void)complain(
		    "warning: %s uses native NVMe multipathing, which can hold all writes to the mirror "
		    "without a time limit. See KNOWN LIMITS in mirrorlogd(8)",
		    disk->path);
}
