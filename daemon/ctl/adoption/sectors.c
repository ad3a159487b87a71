/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/ctl/adoption/sectors.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "daemon/ctl/say.h"
#include "daemon/port/system/block_device.h"
#include "protocol/disk/salvage.h"

struct request {
	const struct disk *disk;
	uint8_t *into; /* NULL for a write */
	const uint8_t *from;
	uint64_t offset;
	struct sector_set *bad;
};

void sector_set_add(struct sector_set *set, size_t at)
{
	set->count += !set->has[at / SECTOR_BYTES];
	set->has[at / SECTOR_BYTES] = true;
}

bool sector_set_next_run(const struct sector_set *set, size_t *first, size_t *end)
{
	for (*first = *end; *first < PIECE_BYTES && !set->has[*first / SECTOR_BYTES];)
		*first += SECTOR_BYTES;
	for (*end = *first; *end < PIECE_BYTES && set->has[*end / SECTOR_BYTES];)
		*end += SECTOR_BYTES;
	return *first < *end;
}

size_t piece_bytes(uint64_t at, uint64_t end)
{
	return MIN(PIECE_BYTES - at % PIECE_BYTES, end - at);
}

static int submit(const struct request *request, size_t at, size_t size)
{
	return request->into != NULL
		   ? block_device_read(request->disk->fd, request->into + at, size, request->offset + at)
		   : block_device_write(request->disk->fd, request->from + at, size, request->offset + at);
}

static bool answers(const struct disk *disk)
{
	uint8_t *sector = disk_buffer(disk->traits.sector_bytes);
	int error = block_device_read(disk->fd, sector, disk->traits.sector_bytes, 0);

	free(sector);
	return error == 0;
}

static int submit_sector(const struct request *request, size_t at, size_t size)
{
	for (unsigned attempt = 0; attempt < 2; attempt++) {
		int error = submit(request, at, size);

		if (!error_is_unreadable(error) || !answers(request->disk))
			return error;
	}
	for (size_t i = 0; i < size; i += SECTOR_BYTES)
		sector_set_add(request->bad, at + i);
	if (request->into != NULL)
		memset(request->into + at, 0, size);
	return 0;
}

/* A disk that emulates small sectors can replace a bad one only if its whole block is written. */
static int submit_blocks(const struct request *request, size_t size)
{
	size_t sector_bytes = request->disk->traits.sector_bytes;
	int error = 0;

	for (size_t at = 0, part; at < size && error == 0; at += part) {
		part = MIN(BLOCK_BYTES - (request->offset + at) % BLOCK_BYTES, size - at);
		if (submit(request, at, part) == 0)
			continue;
		for (size_t i = 0; i < part && error == 0; i += sector_bytes)
			error = submit_sector(request, at + i, sector_bytes);
	}
	return error;
}

static bool perform(const struct request *request, size_t size)
{
	int error = submit(request, 0, size);

	*request->bad = (struct sector_set){.count = 0};
	if (error_is_unreadable(error))
		error = submit_blocks(request, size);
	if (error != 0)
		(void)complain("%s: cannot %s at byte %" PRIu64 ": %s%s", request->disk->path,
			       request->into != NULL ? "read" : "write", request->offset, strerror(-error),
			       error == -ENOSPC ? ". Add space to its thin pool" : "");
	return error == 0;
}

bool sectors_read(const struct disk *disk, uint8_t *ret_bytes, size_t size, uint64_t offset,
		  struct sector_set *ret_bad)
{
	return perform(&(struct request){.disk = disk, .into = ret_bytes, .offset = offset, .bad = ret_bad},
		       size);
}

bool sectors_write(const struct disk *disk, const uint8_t *bytes, size_t size, uint64_t offset,
		   struct sector_set *ret_bad)
{
	return perform(&(struct request){.disk = disk, .from = bytes, .offset = offset, .bad = ret_bad},
		       size);
}

bool sectors_are_zero(const struct disk *disk, struct disk_range range, bool *ret_are_zero)
{
	uint64_t end = range.offset_bytes + range.size_bytes;
	uint8_t *piece = disk_buffer(PIECE_BYTES);
	struct sector_set bad;
	bool good = true;

	*ret_are_zero = true;
	for (uint64_t at = range.offset_bytes; at < end && *ret_are_zero; at += piece_bytes(at, end)) {
		good = sectors_read(disk, piece, piece_bytes(at, end), at, &bad);
		*ret_are_zero = good && bad.count == 0 && disk_bytes_are_zero(piece, piece_bytes(at, end));
	}
	free(piece);
	return good;
}
