/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/disks/metadata.h"

#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "protocol/disk/heartbeat.h"
#include "protocol/disk/salvage.h"
#include "protocol/disk/signature.h"
#include "protocol/disk/superblock_v1.h"

/* --- reading --- */

bool metadata_is_as_found(const uint8_t bytes[SUPERBLOCK_AREA_BYTES], const struct labelled_disk *found)
{
	struct superblock stored;
	bool is_same = superblock_decode(bytes, &stored) == SUPERBLOCK_GOOD &&
		       stored.generation == found->label.generation &&
		       stored.legs[stored.self].state == found->label.legs[found->label.self].state &&
		       leg_has_uuid(found, &stored.legs[stored.self].disk);

	if (!is_same)
		(void)complain("%s was changed while this command ran. Next: mirrorlogctl scan", found->path);
	return is_same;
}

bool metadata_is_unchanged(const struct disk *disk, const struct labelled_disk *found)
{
	uint8_t *bytes = disk_buffer(SUPERBLOCK_AREA_BYTES);
	bool is_unchanged = disk_read_metadata(disk, bytes, (size_t)SUPERBLOCK_AREA_BYTES, 0) &&
			    metadata_is_as_found(bytes, found);

	free(bytes);
	return is_unchanged;
}

/* --- writing --- */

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
	good = disk_write(disk, block, BLOCK_BYTES, offset_of(label)) && disk_flush(disk);
	free(block);
	return good;
}

/*
 * To rewrite the heartbeats in `before` would conceal a rollback since they were read. So they are left out, except in an
 * unreadable block, and where direct I/O may need whole blocks: on larger sectors, and in a file.
 */
static bool write_blocks(const struct disk *disk, const uint8_t *bytes, const uint8_t *before,
			 uint64_t offset, size_t size)
{
	bool good = true;

	if (before == NULL || disk->number == 0 || disk->traits.sector_bytes != SECTOR_BYTES)
		return disk_write(disk, bytes + offset, size, offset);
	for (uint64_t at = offset; good && at < offset + size; at += BLOCK_BYTES)
		if (salvage_is_marker(before + at + HEARTBEAT_OFFSET))
			good = disk_write(disk, bytes + at, BLOCK_BYTES, at);
		else if (memcmp(bytes + at, before + at, HEARTBEAT_OFFSET) != 0)
			good = disk_write(disk, bytes + at, HEARTBEAT_OFFSET, at);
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
	good = write_blocks(disk, bytes, heartbeats, offset, BLOCK_BYTES) && disk_flush(disk) &&
	       write_blocks(disk, bytes, heartbeats, 0, SUPERBLOCK_AREA_BYTES) && disk_flush(disk);
	free(bytes);
	return good;
}

bool metadata_clear_slots(const struct disk *disk, const struct superblock *label)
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
