/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/adoption/relocation.h"

#include <inttypes.h>
#include <linux/fs.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>

#include "daemon/ctl/say.h"
#include "protocol/fields.h"
#include "protocol/signature.h"

#define PIECE_BYTES ((size_t)1 << 20)

static uint64_t least(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

/* The least that can be written. */
static size_t first_sector_bytes(const struct disk *disk)
{
	return disk->traits.sector_bytes > SECTOR_BYTES ? disk->traits.sector_bytes : SECTOR_BYTES;
}

/* --- ranges --- */

static bool copy(const struct disk *disk, uint64_t from, uint64_t to, uint64_t size)
{
	uint8_t *piece = disk_buffer(PIECE_BYTES);
	bool good = true;

	for (uint64_t at = 0; at < size && good; at += PIECE_BYTES) {
		size_t part = (size_t)least(PIECE_BYTES, size - at);

		good = disk_read(disk, piece, part, from + at) && disk_write(disk, piece, part, to + at);
	}
	free(piece);
	return good;
}

typedef bool sector_test_fn(const uint8_t *sector);

static bool is_zero(const uint8_t *sector)
{
	return disk_bytes_are_zero(sector, SECTOR_BYTES);
}

static bool is_zero_or_own(const uint8_t *sector)
{
	return is_zero(sector) || sector_is_own(sector) || signature_is_sector(sector);
}

/* Sets `ret_matches` if each sector from `offset` on equals that from `model` on, or passes `excuse_fn`, which may be NULL. */
static bool compare(const struct disk *disk, uint64_t offset, uint64_t model, uint64_t size,
		    sector_test_fn *excuse_fn, bool *ret_matches)
{
	uint8_t *found = disk_buffer(PIECE_BYTES), *wanted = disk_buffer(PIECE_BYTES);
	bool good = true;

	*ret_matches = true;
	for (uint64_t at = 0; at < size && good && *ret_matches; at += PIECE_BYTES) {
		size_t part = (size_t)least(PIECE_BYTES, size - at);

		good = disk_read(disk, found, part, offset + at) && disk_read(disk, wanted, part, model + at);
		for (size_t i = 0; i < part && *ret_matches; i += SECTOR_BYTES)
			*ret_matches = memcmp(found + i, wanted + i, SECTOR_BYTES) == 0 ||
				       (excuse_fn != NULL && excuse_fn(found + i));
	}
	free(found);
	free(wanted);
	return good;
}

/* --- the record --- */

bool relocation_read(const struct disk *disk, struct transit *ret_transit, bool *ret_found)
{
	uint8_t *block = disk_buffer(BLOCK_BYTES);
	bool good = disk->traits.size_bytes < BLOCK_BYTES || disk_read(disk, block, BLOCK_BYTES, 0);

	*ret_found = good && transit_decode(block, ret_transit);
	free(block);
	if (*ret_found && ret_transit->end_bytes + ret_transit->head_bytes > disk->traits.size_bytes) {
		(void)complain("%s is smaller than when its adoption or release began. Next: rescan it",
			       disk->path);
		return false;
	}
	return good;
}

/* Everything that the record vouches for is durable before it. */
bool relocation_record(const struct disk *disk, const struct transit *transit)
{
	uint8_t *block = disk_buffer(BLOCK_BYTES);
	bool good;

	transit_encode(transit, block);
	good = disk_flush(disk) && disk_write(disk, block, first_sector_bytes(disk), 0) && disk_flush(disk);
	free(block);
	return good;
}

bool relocation_withdraw(const struct disk *disk, const uint8_t before[BLOCK_BYTES])
{
	return disk_write(disk, before, first_sector_bytes(disk), 0) && disk_flush(disk);
}

/* Replaces the record, after all else. The kernel then forgets what it knew of the disk, and looks for partitions. */
static bool write_start(const struct disk *disk, const uint8_t start[TRANSIT_START_BYTES])
{
	size_t first = first_sector_bytes(disk);
	bool good = disk_write(disk, start + first, TRANSIT_START_BYTES - first, first) && disk_flush(disk) &&
		    disk_write(disk, start, first, 0) && disk_flush(disk);

	(void)ioctl(disk->fd, BLKFLSBUF);
	(void)ioctl(disk->fd, BLKRRPART);
	return good;
}

bool relocation_is_undisturbed(const struct disk *disk, const struct transit *transit)
{
	uint64_t size = transit->step == TRANSIT_ADOPTING ? transit->head_bytes : TRANSIT_START_BYTES;
	bool matches;

	if (!compare(disk, 0, transit->copy_bytes, size, is_zero_or_own, &matches))
		return false;
	if (!matches)
		(void)complain(
		    "%s was written to after the interruption, so nothing was changed. Its first %" PRIu64
		    " bytes have a copy from before that at byte %" PRIu64,
		    disk->path, size, transit->copy_bytes);
	return matches;
}

/* --- adoption --- */

bool relocation_check_place(const struct disk *disk, const struct transit *transit, bool *ret_is_vacant)
{
	return compare(disk, transit->copy_bytes, 0, transit->head_bytes, is_zero, ret_is_vacant);
}

bool relocation_begin(const struct disk *disk, const struct transit *transit)
{
	bool matches;

	if (!copy(disk, 0, transit->copy_bytes, transit->head_bytes) || !disk_flush(disk) ||
	    !compare(disk, transit->copy_bytes, 0, transit->head_bytes, NULL, &matches))
		return false;
	if (!matches)
		(void)complain(
		    "%s has changed while it was copied, so another node uses it. It was not adopted",
		    disk->path);
	return matches && relocation_record(disk, transit);
}

/* The start goes first, so that nothing recognizes contents whose head is incomplete. */
static bool erase_head(const struct disk *disk, const struct transit *transit)
{
	size_t first = first_sector_bytes(disk);

	return disk_write_zeroes(disk, first, TRANSIT_START_BYTES - first) && disk_flush(disk) &&
	       disk_write_zeroes(disk, TRANSIT_START_BYTES, transit->head_bytes - TRANSIT_START_BYTES);
}

bool relocation_finish_adoption(const struct disk *disk, const struct transit *transit,
				const struct superblock *superblock)
{
	uint8_t *start = disk_buffer(TRANSIT_START_BYTES);
	bool good;

	for (size_t block = 0; block < BLOCKS_PER_NODE; block++)
		superblock_encode(superblock, start + block * BLOCK_BYTES);
	signature_encode(&superblock->mirror, start + SIGNATURE_OFFSET);
	good = erase_head(disk, transit) && write_start(disk, start);
	free(start);
	return good;
}

/* --- release --- */

static bool restore_head(const struct disk *disk, struct transit *transit)
{
	uint64_t size = least(transit->head_bytes, transit->end_bytes);

	transit->step = TRANSIT_SHIFTING;
	return copy(disk, transit->copy_bytes + TRANSIT_START_BYTES, TRANSIT_START_BYTES,
		    size - TRANSIT_START_BYTES) &&
	       relocation_record(disk, transit);
}

/*
 * Between the contents that have moved and those that have not is a gap as large as the head. A step fills the gap up to the
 * copy of the start, and leaves a new copy further on. So it overwrites nothing that it would need if it were repeated.
 */
static bool shift_once(const struct disk *disk, struct transit *transit,
		       const uint8_t start[TRANSIT_START_BYTES])
{
	uint64_t stride = (transit->head_bytes - TRANSIT_START_BYTES) / 2 / BLOCK_BYTES * BLOCK_BYTES;
	uint64_t next = transit->next_bytes, size = least(transit->copy_bytes, transit->end_bytes) - next;

	transit->next_bytes += size;
	transit->copy_bytes += stride;
	return copy(disk, next + transit->head_bytes, next, size) &&
	       disk_write(disk, start, TRANSIT_START_BYTES, transit->copy_bytes) &&
	       relocation_record(disk, transit);
}

bool relocation_finish_release(const struct disk *disk, struct transit transit)
{
	uint8_t *start = disk_buffer(TRANSIT_START_BYTES);
	bool good = disk_read(disk, start, TRANSIT_START_BYTES, transit.copy_bytes);

	if (good && transit.step == TRANSIT_ADOPTING) {
		transit.step = TRANSIT_RESTORING;
		good = erase_head(disk, &transit) && relocation_record(disk, &transit);
	}
	good = good && (transit.step != TRANSIT_RESTORING || restore_head(disk, &transit));
	while (good && transit.next_bytes < transit.end_bytes)
		good = shift_once(disk, &transit, start);
	good = good && write_start(disk, start) &&
	       disk_write_zeroes(disk, transit.end_bytes, transit.head_bytes) && disk_flush(disk);
	free(start);
	return good;
}
