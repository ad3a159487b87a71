/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/salvage.h"

#include <errno.h>
#include <string.h>

#define BAD_BLOCKS_MAX 2 /* each may take the disk many seconds */

struct reader {
	salvage_read_fn *read_fn;
	void *context;
	uint8_t *scratch;
};

bool error_is_unreadable(int error)
{
	return error == -EIO || error == -ENODATA || error == -EILSEQ;
}

static int read_scratch(const struct reader *reader, uint64_t block)
{
	return reader->read_fn(reader->context, block * BLOCK_BYTES, reader->scratch);
}

/* A disk that has lost its paths fails every block, and they may return at any moment. */
static bool fails_alone(const struct reader *reader, uint64_t block)
{
	uint64_t other = block == 0 ? HEADERS_BLOCK : 0;

	return read_scratch(reader, other) == 0 && read_scratch(reader, block) != 0 &&
	       read_scratch(reader, other) == 0;
}

/* mirrorlogctl writes superblocks as node 1, without a slot header. */
static bool was_never_written(const struct reader *reader, uint64_t block)
{
	static const uint8_t zeroes[BLOCK_BYTES];
	node_id_t node = (node_id_t)(block / BLOCKS_PER_NODE + 1);

	return node != 1 && read_scratch(reader, superblock_header_offset(node) / BLOCK_BYTES) == 0 &&
	       memcmp(reader->scratch, zeroes, BLOCK_BYTES) == 0;
}

int salvage_read(salvage_read_fn *read_fn, void *context, uint64_t offset_bytes, size_t size_bytes,
		 uint8_t *ret_bytes, uint8_t *scratch)
{
	const struct reader reader = {.read_fn = read_fn, .context = context, .scratch = scratch};
	unsigned bad = 0;

	for (size_t at = 0; at < size_bytes; at += BLOCK_BYTES) {
		uint64_t block = (offset_bytes + at) / BLOCK_BYTES;
		int error = read_fn(context, offset_bytes + at, ret_bytes + at);

		if (error == 0)
			continue;
		if (!error_is_unreadable(error) || ++bad > BAD_BLOCKS_MAX || !fails_alone(&reader, block) ||
		    (block < SUPERBLOCKS_MAX && !was_never_written(&reader, block)))
			return error;
		memset(ret_bytes + at, block < SUPERBLOCKS_MAX ? 0 : 0xff, BLOCK_BYTES);
	}
	return 0;
}
