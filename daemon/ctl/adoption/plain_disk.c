/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/adoption/plain_disk.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#include "daemon/ctl/adoption/md_member.h"
#include "daemon/ctl/adoption/sectors.h"

/* How much is read at each end of the space that the enlargement has added. */
#define SAMPLE_BYTES (UINT64_C(128) << 20)

/* Searches around a possible former end of the disk. A superblock within the contents is a leftover, or that of a partition. */
static bool find_md_trailer(const struct disk *disk, const struct contents *contents, uint64_t near,
			    struct md_trailer *trailer)
{
	uint64_t first = MAX(near - MIN(near, PIECE_BYTES / 2), contents->end_bytes),
		 end = disk->traits.size_bytes;
	struct md_trailer found;
	struct sector_set bad;
	uint8_t *piece;
	size_t size;
	bool good;

	if (first >= end || roundup(first, BLOCK_BYTES) + BLOCK_BYTES > end)
		return true;
	first = roundup(first, BLOCK_BYTES);
	size = MIN(PIECE_BYTES, (end - first) / BLOCK_BYTES * BLOCK_BYTES);
	piece = disk_buffer(size);
	good = sectors_read(disk, piece, size, first, &bad);
	for (size_t at = 0; at < size; at += BLOCK_BYTES)
		if (md_trailer_decode(piece + at, first + at, &found))
			*trailer = found;
	free(piece);
	return good;
}

bool plain_disk_check_raid(const struct disk *disk, const struct contents *contents, uint64_t size_bytes,
			   struct doubts *doubts)
{
	struct md_trailer md = {.version = NULL};
	char type[CONTENTS_TYPE_BYTES];

	if (!find_md_trailer(disk, contents, contents->end_bytes, &md) ||
	    !find_md_trailer(disk, contents, size_bytes, &md) ||
	    !find_md_trailer(disk, contents, disk->traits.size_bytes, &md) ||
	    !contents_find_replica(disk, MIN(size_bytes, disk->traits.size_bytes), type))
		return false;
	if (md.version != NULL && md.is_raid1)
		doubt(doubts,
		      "%s is an md member with metadata %s, so this command cannot tell whether it has all "
		      "writes. "
		      "If /proc/mdstat showed it in sync when the array was stopped, adopt the array's data "
		      "with --size %" PRIu64 " --wipe --force",
		      disk->path, md.version, md.size_bytes);
	else if (md.version != NULL || type[0] != '\0')
		doubt(doubts,
		      "%s has the signature %s, so its data may be partial or outdated. " MD_COPY_ADVICE
		      ". If the disk has all current data, add --force",
		      disk->path, md.version != NULL ? "linux_raid_member" : type);
	return true;
}

static bool rest_is_blank(const struct disk *disk, uint64_t used_bytes)
{
	uint64_t end = disk->traits.size_bytes, rest = end - MIN(end, used_bytes);
	uint64_t front = MIN(rest, SAMPLE_BYTES), back = MIN(rest - front, SAMPLE_BYTES);
	bool is_blank;

	if (!sectors_are_zero(disk, (struct disk_range){used_bytes, front}, &is_blank) ||
	    (is_blank && !sectors_are_zero(disk, (struct disk_range){end - back, back}, &is_blank)))
		return false;
	if (!is_blank)
		(void)complain("%s has data after byte %" PRIu64
			       ", so --size may be too small. If that data is not needed, add --wipe",
			       disk->path, used_bytes);
	return is_blank;
}

bool plain_disk_check_size(const struct arguments *arguments, const struct disk *disk,
			   const struct contents *contents, uint64_t used_bytes)
{
	uint64_t size_bytes = roundup(arguments->size_bytes, BLOCK_BYTES);

	if (contents->end_bytes > size_bytes) {
		(void)complain("--size is too small: the contents of %s reach at least to byte %" PRIu64
			       ". Give at least that size, and enlarge the disk beyond it",
			       disk->path, contents->end_bytes);
		return false;
	}
	if (size_bytes != arguments->size_bytes)
		(void)complain("warning: --size is rounded up by %" PRIu64
			       " bytes, so metadata in the last sectors of the contents, such as "
			       "the backup of a GPT, will not be at the end of the mirror",
			       size_bytes - arguments->size_bytes);
	if (contents->is_end_known)
		return true;
	(void)complain("warning: this command cannot tell where the contents of %s end. They are cut off "
		       "unless --size is the size "
		       "that the disk had before it was enlarged",
		       disk->path);
	return arguments->wipe || rest_is_blank(disk, used_bytes);
}
