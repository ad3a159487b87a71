/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/adoption/relocation.h"

#include <inttypes.h>
#include <linux/fs.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>

#include "common/shell_word.h"
#include "daemon/ctl/adoption/sectors.h"
#include "daemon/ctl/say.h"
#include "protocol/disk/signature.h"
#include "protocol/fields.h"

/* --- ranges --- */

static bool copy(const struct disk *disk, uint64_t from, uint64_t to, uint64_t size)
{
	uint8_t *piece = disk_buffer(PIECE_BYTES);
	bool good = true;

	for (uint64_t at = 0; at < size && good; at += PIECE_BYTES) {
		size_t part = MIN(PIECE_BYTES, size - at);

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

struct comparison {
	bool matches;
	struct disk_range bad, bad_in_model; /* the first unreadable sectors, which are not compared */
};

static void note_first_run(const struct sector_set *set, uint64_t offset, struct disk_range *range)
{
	size_t first, end = 0;

	if (range->size_bytes == 0 && sector_set_next_run(set, &first, &end))
		*range = (struct disk_range){offset + first, end - first};
}

/* It matches if each sector from `offset` on equals that from `model` on, or passes `excuse_fn`, which may be NULL. */
static bool compare(const struct disk *disk, uint64_t offset, uint64_t model, uint64_t size,
		    sector_test_fn *excuse_fn, struct comparison *ret_result)
{
	uint8_t *found = disk_buffer(PIECE_BYTES), *wanted = disk_buffer(PIECE_BYTES);
	struct sector_set bad, bad_in_model;
	bool good = true;

	*ret_result = (struct comparison){.matches = true};
	for (uint64_t at = 0; at < size; at += PIECE_BYTES) {
		size_t part = MIN(PIECE_BYTES, size - at);

		good = sectors_read(disk, found, part, offset + at, &bad) &&
		       sectors_read(disk, wanted, part, model + at, &bad_in_model);
		if (!good)
			break;
		note_first_run(&bad, offset + at, &ret_result->bad);
		note_first_run(&bad_in_model, model + at, &ret_result->bad_in_model);
		for (size_t i = 0; i < part && ret_result->matches; i += SECTOR_BYTES)
			ret_result->matches = bad.has[i / SECTOR_BYTES] ||
					      bad_in_model.has[i / SECTOR_BYTES] ||
					      memcmp(found + i, wanted + i, SECTOR_BYTES) == 0 ||
					      (excuse_fn != NULL && excuse_fn(found + i));
	}
	free(found);
	free(wanted);
	return good;
}

static void advise_zeroing(const struct disk *disk, const char *what, struct disk_range range)
{
	unsigned unit = (range.offset_bytes | range.size_bytes) % BLOCK_BYTES == 0
			    ? BLOCK_BYTES
			    : disk->traits.sector_bytes;

	(void)complain("to give up %s: dd if=/dev/zero of=%s bs=%u seek=%" PRIu64 " count=%" PRIu64
		       " oflag=direct conv=notrunc,fsync",
		       what, shell_word(disk->path, "DISK").text, unit, range.offset_bytes / unit,
		       range.size_bytes / unit);
}

/* --- the record --- */

bool relocation_read(const struct disk *disk, struct transit *ret_transit, bool *ret_found)
{
	uint8_t *block = disk_buffer(BLOCK_BYTES);
	bool good = disk->traits.size_bytes < BLOCK_BYTES ||
		    disk_read(disk, block, disk->traits.sector_bytes, 0);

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
	good = disk_flush(disk) && disk_write(disk, block, disk->traits.sector_bytes, 0) && disk_flush(disk);
	free(block);
	return good;
}

bool relocation_withdraw(const struct disk *disk, const uint8_t before[BLOCK_BYTES])
{
	return disk_write(disk, before, disk->traits.sector_bytes, 0) && disk_flush(disk);
}

/* The kernel then forgets what it knew of the disk, and looks for partitions. */
bool relocation_end(const struct disk *disk, const uint8_t *sector)
{
	bool good = disk_write(disk, sector, disk->traits.sector_bytes, 0) && disk_flush(disk);

	(void)ioctl(disk->fd, BLKFLSBUF);
	(void)ioctl(disk->fd, BLKRRPART);
	return good;
}

bool relocation_is_undisturbed(const struct disk *disk, const struct transit *transit)
{
	uint64_t size = transit->step == TRANSIT_ADOPTING ? transit->head_bytes : TRANSIT_START_BYTES;
	size_t first = disk->traits.sector_bytes;
	struct comparison result;

	if (!compare(disk, 0, transit->copy_bytes, size, is_zero_or_own, &result))
		return false;
	if (result.matches)
		return true;
	(void)complain("%s was written to after the interruption, so nothing was changed. Its first %" PRIu64
		       " bytes have a copy from before that at byte %" PRIu64
		       ". If you continue with that, check the contents afterwards",
		       disk->path, size, transit->copy_bytes);
	advise_zeroing(disk, "those writes", (struct disk_range){first, size - first});
	return false;
}

/* --- adoption --- */

static bool is_readable(const struct disk *disk, struct disk_range bad)
{
	if (bad.size_bytes != 0)
		(void)complain("%s cannot be adopted: %" PRIu64 " bytes at byte %" PRIu64
			       " are unreadable. Adopt a copy on a sound disk",
			       disk->path, bad.size_bytes, bad.offset_bytes);
	return bad.size_bytes == 0;
}

bool relocation_check_head(const struct disk *disk, const struct transit *transit)
{
	uint64_t end = MIN(transit->head_bytes, disk->traits.size_bytes);
	uint8_t *piece = disk_buffer(PIECE_BYTES);
	struct disk_range first_bad = {0, 0};
	struct sector_set bad;
	bool good = true;

	for (uint64_t at = 0; at < end && good && first_bad.size_bytes == 0; at += PIECE_BYTES) {
		good = sectors_read(disk, piece, piece_bytes(at, end), at, &bad);
		note_first_run(&bad, at, &first_bad);
	}
	free(piece);
	if (!good || is_readable(disk, first_bad))
		return good;
	advise_zeroing(disk, "those bytes instead", first_bad);
	return false;
}

bool relocation_check_place(const struct disk *disk, const struct transit *transit, bool *ret_is_vacant)
{
	struct comparison result;

	if (!compare(disk, transit->copy_bytes, 0, transit->head_bytes, is_zero, &result))
		return false;
	*ret_is_vacant = result.matches;
	return true;
}

bool relocation_begin(const struct disk *disk, const struct transit *transit)
{
	struct comparison result;

	if (!copy(disk, 0, transit->copy_bytes, transit->head_bytes) || !disk_flush(disk) ||
	    !compare(disk, transit->copy_bytes, 0, transit->head_bytes, NULL, &result)) {
		(void)complain("%s was not adopted, and its contents are unchanged", disk->path);
		return false;
	}
	if (!result.matches)
		(void)complain(
		    "%s has changed while it was copied, so another node uses it. It was not adopted",
		    disk->path);
	return result.matches && is_readable(disk, result.bad) && is_readable(disk, result.bad_in_model) &&
	       relocation_record(disk, transit);
}

/* The start goes first, so that nothing recognizes contents whose head is incomplete. */
static bool erase_head(const struct disk *disk, const struct transit *transit)
{
	size_t first = disk->traits.sector_bytes;

	return disk_write_zeroes(disk, first, TRANSIT_START_BYTES - first) && disk_flush(disk) &&
	       disk_write_zeroes(disk, TRANSIT_START_BYTES, transit->head_bytes - TRANSIT_START_BYTES);
}

bool relocation_finish_adoption(const struct disk *disk, const struct transit *transit,
				const struct superblock *superblock)
{
	uint8_t *start = disk_buffer(TRANSIT_START_BYTES);
	size_t first = disk->traits.sector_bytes;
	bool good;

	for (size_t block = 0; block < BLOCKS_PER_NODE; block++)
		superblock_encode(superblock, start + block * BLOCK_BYTES);
	signature_encode(&superblock->mirror, start + SIGNATURE_OFFSET);
	good = erase_head(disk, transit) &&
	       disk_write(disk, start + first, TRANSIT_START_BYTES - first, first) && disk_flush(disk) &&
	       relocation_end(disk, start);
	if (!good)
		(void)complain("the adoption is unfinished. Repeat the command when the cause is removed, or "
			       "undo it. Next: mirrorlogctl release %s %s",
			       transit->name, shell_word(disk->path, "DISK").text);
	free(start);
	return good;
}
