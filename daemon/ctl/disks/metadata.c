/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/disks/metadata.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "common/memory.h"
#include "common/shell_word.h"
#include "daemon/ctl/disks/disk_faults.h"
#include "daemon/ctl/disks/probe.h"
#include "daemon/ctl/say.h"
#include "daemon/port/disk/called.h"
#include "daemon/port/system/block_device.h"
#include "daemon/port/system/sysfs.h"
#include "protocol/heartbeat.h"
#include "protocol/selection.h"
#include "protocol/signature.h"
#include "protocol/superblock_v1.h"

/* --- finding --- */

bool metadata_find_quietly(const struct arguments *arguments, struct found_disks *ret_found)
{
	int error;

	if (geteuid() != 0) {
		(void)complain("only root can look for disks");
		return false;
	}
	error = probe_labels(arguments, &ret_found->items, &ret_found->count);
	if (error != 0)
		(void)complain("cannot look for disks: %s", strerror(-error));
	return error == 0;
}

bool metadata_find(const struct arguments *arguments, struct found_disks *ret_found)
{
	if (!metadata_find_quietly(arguments, ret_found))
		return false;
	for (size_t i = 0; i < ret_found->count; i++)
		if (ret_found->items[i].error == -ETIMEDOUT)
			(void)complain("warning: %s " METADATA_NO_ANSWER, ret_found->items[i].path);
	return true;
}

bool is_leg(const struct labelled_disk *disk)
{
	return disk->error == 0 && disk->verdict == SUPERBLOCK_GOOD;
}

bool is_spare(const struct labelled_disk *disk)
{
	return disk != NULL && is_leg(disk) && disk->label.upkeep.is_spare;
}

const struct uuid *leg_uuid(const struct labelled_disk *disk)
{
	return &disk->label.legs[disk->label.self].disk;
}

unsigned leg_number(const struct labelled_disk *disk)
{
	return superblock_number_of(&disk->label, disk->label.self);
}

struct disk_name name_of_disk(const struct labelled_disk *disk)
{
	return (struct disk_name){disk->path, disk->wwid};
}

const struct labelled_disk *metadata_disk(const struct found_disks *found, const char *path)
{
	struct stat info;
	dev_t device = stat(path, &info) == 0 && S_ISBLK(info.st_mode) ? info.st_rdev : 0;
	dev_t holder = device == 0 ? 0 : sysfs_holder(device);

	for (size_t i = 0; i < found->count; i++) {
		dev_t number = makedev(found->items[i].major, found->items[i].minor);

		if (device == 0 ? strcmp(found->items[i].path, path) == 0
				: number == device || number == holder)
			return &found->items[i];
	}
	return NULL;
}

bool metadata_selects(const struct found_disks *found, const struct labelled_disk *disk, const char *name)
{
	return called_selects(&(struct find_wanted){.name = name}, disk, found->items, found->count);
}

struct mirror_word metadata_word(const struct found_disks *found, const struct labelled_disk *disk)
{
	const char *name = disk->label.name;
	bool is_unique = metadata_selects(found, disk, name);
	struct mirror_word word;

	for (const struct labelled_disk *other = found->items; other < found->items + found->count; other++)
		if (!uuid_equal(&other->label.mirror, &disk->label.mirror) &&
		    metadata_selects(found, other, name))
			is_unique = false;
	if (is_unique)
		(void)snprintf(word.text, sizeof(word.text), "%s", name);
	else
		uuid_format(&disk->label.mirror, word.text);
	return word;
}

static bool is_newer(const struct labelled_disk *disk)
{
	return disk->error == 0 && disk->verdict == SUPERBLOCK_NEWER;
}

bool metadata_is_supported(const struct found_disks *found, const char *name)
{
	for (const struct labelled_disk *disk = found->items; disk < found->items + found->count; disk++)
		if (is_newer(disk) && metadata_selects(found, disk, name)) {
			(void)complain(disk->label.in_transit ? SUPERBLOCK_TRANSIT_TEXT
							      : SUPERBLOCK_NEWER_TEXT,
				       disk->path);
			return false;
		}
	return true;
}

const struct labelled_disk *metadata_newest(const struct found_disks *found, const struct uuid *mirror)
{
	const struct labelled_disk *newest = NULL;

	for (size_t i = 0; i < found->count; i++) {
		const struct labelled_disk *disk = &found->items[i];

		if (is_leg(disk) && uuid_equal(&disk->label.mirror, mirror) &&
		    (newest == NULL || disk->label.generation > newest->label.generation))
			newest = disk;
	}
	return newest;
}

static bool is_suspect(const struct found_disks *found, const struct labelled_disk *disk)
{
	struct disk_verdict verdict;

	return !disk_faults_judge(found, disk, &verdict) || verdict.fault.kind != DISK_INTACT;
}

static const struct labelled_disk *select_disk(const struct found_disks *found, const struct uuid *mirror,
					       bool reads_heartbeats)
{
	struct superblock_candidate *candidates = memory_new((found->count + 1) * sizeof(*candidates));
	const struct labelled_disk *end = found->items + found->count, *selected = NULL;
	size_t count = 0, best;

	for (const struct labelled_disk *disk = found->items; disk < end; disk++)
		if (is_leg(disk) && uuid_equal(&disk->label.mirror, mirror))
			candidates[count++] = (struct superblock_candidate){&disk->label,
									    reads_heartbeats &&
										is_suspect(found, disk)};
	best = superblock_select(candidates, count);
	for (const struct labelled_disk *disk = found->items; disk < end && best < count; disk++)
		if (&disk->label == candidates[best].superblock)
			selected = disk;
	free(candidates);
	return selected;
}

/* A fault cannot disqualify the highest generation, so the disks are read again only if that loses. */
const struct labelled_disk *metadata_current(const struct found_disks *found, const struct uuid *mirror)
{
	const struct labelled_disk *disk = select_disk(found, mirror, false);

	return disk == metadata_newest(found, mirror) ? disk : select_disk(found, mirror, true);
}

bool metadata_has_joined(const struct found_disks *found, const struct labelled_disk *disk)
{
	const struct labelled_disk *current = metadata_current(found, &disk->label.mirror);
	const struct superblock *label = &current->label;

	return !is_spare(current) &&
	       (uuid_equal(&label->legs[disk->label.self].disk, leg_uuid(disk)) ||
		(label->proposal.wanted && uuid_equal(&label->proposal.disk, leg_uuid(disk))));
}

static const struct labelled_disk *current_called(const struct found_disks *found, const char *name)
{
	const struct labelled_disk *first = NULL;

	for (size_t i = 0; i < found->count; i++) {
		const struct labelled_disk *disk = &found->items[i];

		if (!is_leg(disk) || !metadata_selects(found, disk, name))
			continue;
		if (first != NULL && !uuid_equal(&first->label.mirror, &disk->label.mirror)) {
			char one[UUID_TEXT_BYTES], other[UUID_TEXT_BYTES];

			uuid_format(&first->label.mirror, one);
			uuid_format(&disk->label.mirror, other);
			(void)complain("two mirrors are called %s: %s is on %s, and %s on %s. Give the UUID "
				       "instead of the name. Next, to see all their disks: mirrorlogctl scan",
				       name, one, first->path, other, disk->path);
			return NULL;
		}
		first = disk;
	}
	if (first == NULL)
		(void)complain("no disk of this node belongs to a mirror %s. Next: mirrorlogctl scan", name);
	return first == NULL ? NULL : metadata_current(found, &first->label.mirror);
}

bool metadata_mirror(const struct found_disks *found, const char *name, struct mirror_disks *ret_mirror)
{
	*ret_mirror = (struct mirror_disks){
	    .current = metadata_is_supported(found, name) ? current_called(found, name) : NULL};
	if (ret_mirror->current == NULL)
		return false;
	for (size_t i = 0; i < found->count; i++) {
		const struct labelled_disk *disk = &found->items[i];
		const struct superblock *label = &disk->label, *current = &ret_mirror->current->label;

		if (!is_leg(disk) || !uuid_equal(&label->mirror, &current->mirror) ||
		    !uuid_equal(&label->legs[label->self].disk, &current->legs[label->self].disk))
			continue;
		if (ret_mirror->legs[label->self] != NULL) {
			char advice[DISK_ADVICE_BYTES];

			(void)complain("%s",
				       disk_duplicate_advice(name_of_disk(ret_mirror->legs[label->self]),
							     name_of_disk(disk), advice));
			return false;
		}
		ret_mirror->legs[label->self] = disk;
	}
	return true;
}

/* --- reading --- */

bool metadata_read_headers(int fd, const char *path, const struct superblock *label,
			   struct area_header ret_headers[AREAS_MAX])
{
	size_t size = (size_t)label->slots * BLOCK_BYTES;
	uint8_t *blocks = disk_buffer(size);
	int error = block_device_read_metadata(fd, blocks, size, superblock_header_offset(1), NULL);

	memset(ret_headers, 0, AREAS_MAX * sizeof(*ret_headers));
	/* A header that cannot be read is in use by somebody. */
	for (unsigned i = 0; error == 0 && i < label->slots; i++)
		(void)area_header_decode(blocks + (size_t)i * BLOCK_BYTES, i + 1, &ret_headers[i]);
	free(blocks);
	if (error != 0)
		(void)complain("%s: cannot read which nodes use the mirror: %s", path, strerror(-error));
	return error == 0;
}

bool metadata_is_recovered(const struct area_header headers[AREAS_MAX], node_id_t node)
{
	for (unsigned i = 0; i < AREAS_MAX; i++)
		if (headers[node - 1].life != 0 && headers[i].adopted[node - 1] == headers[node - 1].life)
			return true;
	return false;
}

bool metadata_in_use(const struct area_header headers[AREAS_MAX], node_id_t node)
{
	return headers[node - 1].state == AREA_IN_USE && !metadata_is_recovered(headers, node);
}

/* Only another leg records that a disk went out. Without it, the node slots on this disk may be outdated. */
static bool may_be_outdated(const struct found_disks *found, const struct labelled_disk *disk)
{
	for (size_t i = 0; i < found->count; i++)
		for (unsigned other = 0; other < LEGS; other++)
			if (other != disk->label.self && is_leg(&found->items[i]) &&
			    uuid_equal(leg_uuid(&found->items[i]), &disk->label.legs[other].disk))
				return false;
	return true;
}

static void complain_of_use(const struct found_disks *found, const struct labelled_disk *disk,
			    const char *nodes)
{
	const struct mirror_word word = metadata_word(found, disk);
	const char *mirror = word.text;
	char name[DISK_NAME_BYTES];

	if (may_be_outdated(found, disk))
		(void)complain(
		    "%s records that %s is active on node%s. Its other %s missing, so this may be "
		    "outdated. Next, there: mirrorlogctl status. If %s is listed: mirrorlogctl deactivate "
		    "%s. "
		    "If no node has it and nobody needs its data, here: dd if=/dev/zero of=%s bs=1M count=1 "
		    "conv=fsync",
		    disk_name_text(name_of_disk(disk), name), mirror, nodes,
		    leg_set_count(disk->label.listed) > LEGS_MIN ? "legs are" : "leg is", mirror, mirror,
		    shell_word(disk->path, "DISK").text);
	else
		(void)complain("%s is active on node%s. Next, there: mirrorlogctl deactivate %s. If such a "
			       "node is dead, first activate %s on another",
			       mirror, nodes, mirror, mirror);
}

bool metadata_is_unused(const struct found_disks *found, int fd, const struct labelled_disk *disk)
{
	const struct superblock *label = &disk->label;
	struct area_header headers[AREAS_MAX];
	char nodes[AREAS_MAX * 4] = "";

	if (!metadata_read_headers(fd, disk->path, label, headers))
		return false;
	for (node_id_t node = 1; node <= label->slots; node++) {
		size_t size = strlen(nodes);

		if (metadata_in_use(headers, node))
			(void)snprintf(nodes + size, sizeof(nodes) - size, " %u", node);
	}
	if (nodes[0] != '\0')
		complain_of_use(found, disk, nodes);
	return nodes[0] == '\0';
}

static bool leg_is_free_by(const struct found_disks *found, const struct labelled_disk *disk,
			   const struct labelled_disk *current)
{
	bool is_free;
	int fd, error;

	/* A disk that is out, or was replaced, still says what was true when it went. */
	if (current->label.legs[disk->label.self].state == LEG_OUT ||
	    !uuid_equal(&current->label.legs[disk->label.self].disk, leg_uuid(disk)))
		return true;
	error = find_open(current, O_RDONLY, NULL, &fd);
	if (error != 0) {
		(void)complain("%s: %s", current->path, strerror(-error));
		return false;
	}
	is_free = metadata_is_unused(found, fd, current);
	close(fd);
	return is_free;
}

/* A snapshot without heartbeats can take precedence over the disks in use, so the newest superblock must agree. */
static bool leg_is_free(const struct found_disks *found, const struct labelled_disk *disk)
{
	const struct labelled_disk *current = metadata_current(found, &disk->label.mirror);
	const struct labelled_disk *newest = metadata_newest(found, &disk->label.mirror);

	return leg_is_free_by(found, disk, current) &&
	       (newest == current || leg_is_free_by(found, disk, newest));
}

/* True for a disk and its own partition, and for a device on top of the disk. */
static bool shares_sectors(const struct labelled_disk *disk, const char *path)
{
	dev_t number = makedev(disk->major, disk->minor);
	struct stat info;

	if (stat(path, &info) != 0 || !S_ISBLK(info.st_mode))
		return false;
	return sysfs_whole_disk(number) == info.st_rdev || sysfs_whole_disk(info.st_rdev) == number ||
	       sysfs_holder(number) == info.st_rdev;
}

bool metadata_disk_is_free(const struct found_disks *found, const char *path)
{
	const struct labelled_disk *same = metadata_disk(found, path);

	for (size_t i = 0; i < found->count; i++) {
		const struct labelled_disk *disk = &found->items[i];
		char mirror[UUID_TEXT_BYTES];

		if ((!is_leg(disk) && !is_newer(disk)) || (disk != same && !shares_sectors(disk, path)))
			continue;
		/* The slots of a mirror in a newer format cannot show whether it is in use. */
		uuid_format(&disk->label.mirror, mirror);
		if (!metadata_is_supported(found, mirror) || !leg_is_free(found, disk))
			return false;
	}
	return true;
}

bool metadata_disk_is_no_spare(const struct found_disks *found, const char *path)
{
	const struct labelled_disk *disk = metadata_disk(found, path);

	if (is_spare(disk) && !metadata_has_joined(found, disk)) {
		(void)complain("%s is a spare of %s. First: mirrorlogctl spare remove %s %s", path,
			       disk->label.name, metadata_word(found, disk).text,
			       shell_word(path, "DISK").text);
		return false;
	}
	return true;
}

bool metadata_is_unchanged(const struct disk *disk, const struct labelled_disk *found)
{
	uint8_t *bytes = disk_buffer(SUPERBLOCK_AREA_BYTES);
	bool is_read = disk_read_metadata(disk, bytes, (size_t)SUPERBLOCK_AREA_BYTES, 0), is_unchanged;
	struct superblock label;

	is_unchanged = is_read && superblock_decode(bytes, &label) == SUPERBLOCK_GOOD &&
		       label.generation == found->label.generation &&
		       uuid_equal(&label.legs[label.self].disk, leg_uuid(found));
	free(bytes);
	if (is_read && !is_unchanged)
		(void)complain("%s was changed while this command ran. Next: mirrorlogctl scan", disk->path);
	return is_unchanged;
}

/* --- writing --- */

/* The block may hold a superblock of node 32. */
static bool write_signature(const struct disk *disk, const struct uuid *mirror)
{
	uint8_t *block = disk_buffer(BLOCK_BYTES);
	bool good = disk_read(disk, block, BLOCK_BYTES, SIGNATURE_BLOCK_OFFSET);

	signature_encode(mirror, block + SIGNATURE_IN_BLOCK);
	good = good && disk_write(disk, block, BLOCK_BYTES, SIGNATURE_BLOCK_OFFSET);
	free(block);
	return good;
}

/* mirrorlogctl writes as node 1. In version 1 the generation selects the block. */
static uint64_t offset_of(const struct superblock *superblock)
{
	return generation_has_epoch(superblock->generation)
		   ? 0
		   : (uint64_t)superblock_block(superblock->generation) * BLOCK_BYTES;
}

bool metadata_write_label(const struct disk *disk, const struct superblock *label)
{
	uint8_t *block = disk_buffer(BLOCK_BYTES);
	bool good;

	superblock_encode(label, block);
	good = disk_write(disk, block, BLOCK_BYTES, offset_of(label)) &&
	       (!disk->has_signature || write_signature(disk, &label->mirror)) && disk_flush(disk);
	free(block);
	return good;
}

bool metadata_reset_label(const struct disk *disk, const struct superblock *label, const uint8_t *heartbeats)
{
	uint64_t offset = offset_of(label);
	uint8_t *bytes = disk_buffer(SUPERBLOCK_AREA_BYTES);
	bool good;

	superblock_encode(label, bytes + offset);
	if (generation_has_epoch(label->generation))
		superblock_encode(label, bytes + offset + BLOCK_BYTES);
	for (size_t at = HEARTBEAT_OFFSET; heartbeats != NULL && at < SUPERBLOCK_AREA_BYTES;
	     at += BLOCK_BYTES)
		memcpy(bytes + at, heartbeats + at, SECTOR_BYTES);
	if (disk->has_signature)
		signature_encode(&label->mirror, bytes + SIGNATURE_OFFSET);
	/* The new superblock is durable before the old ones go, so the disk always has one. */
	good = disk_write(disk, bytes + offset, BLOCK_BYTES, offset) && disk_flush(disk) &&
	       disk_write(disk, bytes, SUPERBLOCK_AREA_BYTES, 0) && disk_flush(disk);
	free(bytes);
	return good;
}

bool metadata_clear_areas(const struct disk *disk, const struct superblock *label)
{
	return disk_write_zeroes(disk, SUPERBLOCK_AREA_BYTES,
				 label->data_offset_bytes - SUPERBLOCK_AREA_BYTES) &&
	       disk_flush(disk);
}

bool metadata_clear_label(const struct disk *disk)
{
	return disk_write_zeroes(disk, 0, SUPERBLOCK_AREA_BYTES) && disk_flush(disk);
}

void random_bytes(void *bytes, size_t size)
{
	/* Up to 256 bytes come as a whole. */
	if (getrandom(bytes, size, 0) != (ssize_t)size)
		abort();
}

struct uuid random_uuid(void)
{
	struct uuid uuid;

	random_bytes(&uuid, sizeof(uuid));
	uuid.bytes[6] = (uint8_t)((uuid.bytes[6] & 0x0f) | 0x40); /* version 4, RFC 9562 */
	uuid.bytes[8] = (uint8_t)((uuid.bytes[8] & 0x3f) | 0x80);
	return uuid;
}
