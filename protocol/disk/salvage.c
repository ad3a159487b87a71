/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/salvage.h"

#include <errno.h>
#include <string.h>

#include <xxhash.h>

#include "protocol/disk/heartbeat.h"

/* The most unreadable blocks that a read tolerates, because each may take the disk many seconds. */
#define BAD_BLOCKS_MAX 2
#define MARKER_TITLE   "mirrorlogd lost "

struct reader {
	salvage_read_fn *read_fn;
	void *context;
	uint8_t *scratch;
};

bool error_is_unreadable(int error)
{
	return error == -EIO || error == -ENODATA || error == -EILSEQ;
}

bool salvage_is_marker(const uint8_t sector[SECTOR_BYTES])
{
	return memcmp(sector, MARKER_TITLE, SECTOR_TITLE_BYTES) == 0;
}

static void put_marker(uint8_t ret_block[BLOCK_BYTES], size_t offset_bytes, uint64_t identity)
{
	struct bytes_writer writer;

	memset(ret_block, 0, BLOCK_BYTES);
	bytes_writer_init_borrowed(&writer, ret_block + offset_bytes, SECTOR_BYTES);
	bytes_write_span(&writer, MARKER_TITLE, SECTOR_TITLE_BYTES);
	bytes_write_u64(&writer, identity);
}

static int read_scratch(const struct reader *reader, uint64_t block)
{
	return reader->read_fn(reader->context, block * BLOCK_BYTES, reader->scratch);
}

/*
 * True if the node that owns this superblock block has never used the disk, as its zeroed slot header shows.
 * That cannot be told for node 1, whose blocks mirrorlogctl writes without a slot header.
 */
static bool was_never_written(const struct reader *reader, uint64_t block)
{
	static const uint8_t zeroes[BLOCK_BYTES];
	node_id_t node = (node_id_t)(block / BLOCKS_PER_NODE + 1);

	return node != 1 && read_scratch(reader, superblock_header_offset(node) / BLOCK_BYTES) == 0 &&
	       memcmp(reader->scratch, zeroes, BLOCK_BYTES) == 0;
}

/* Finds any readable superblock of at least the given format version, outside `bad_block`. */
static bool find_superblock(const struct reader *reader, uint64_t bad_block, unsigned version,
			    struct superblock *ret_superblock)
{
	unsigned bad = 0;

	for (uint64_t block = 0; block < SUPERBLOCKS_MAX && bad < BAD_BLOCKS_MAX; block++) {
		if (block == bad_block)
			continue;
		if (read_scratch(reader, block) != 0)
			bad++;
		else if (superblock_decode_block(reader->scratch, ret_superblock) == SUPERBLOCK_GOOD &&
			 generation_version(ret_superblock->generation) >= version)
			return true;
	}
	return false;
}

/*
 * True if the unreadable block may hold the newest superblock of a disk in format version 1. While a leg
 * change is proposed, any node's block may, because a leader that is still activating can decide the change
 * before it writes its first slot header. A rebuilding disk hides no decision that only it has, because
 * another block would show it in sync before the source could be failed.
 */
static bool may_hide_decision(const struct reader *reader, uint64_t bad_block)
{
	struct superblock newest = {.generation = 0}, superblock;

	for (uint64_t block = 0; block < SUPERBLOCKS_MAX; block++) {
		if (block == bad_block)
			continue;
		if (read_scratch(reader, block) != 0)
			return true;
		if (superblock_decode_block(reader->scratch, &superblock) == SUPERBLOCK_GOOD &&
		    superblock.generation > newest.generation)
			newest = superblock;
	}
	if (newest.generation != 0 && newest.legs[newest.self].state == LEG_BUILDING)
		return false;
	return newest.generation == 0 || newest.proposal.wanted || !was_never_written(reader, bad_block);
}

static bool replace_superblock(const struct reader *reader, uint64_t block, uint8_t *ret_block)
{
	struct superblock superblock;

	static_assert(BLOCKS_PER_NODE == 2, "a block has one sibling");
	put_marker(ret_block, HEARTBEAT_OFFSET, 0);
	if (read_scratch(reader, block ^ 1) != 0 || !find_superblock(reader, block, 1, &superblock))
		return false;
	return block / BLOCKS_PER_NODE >= superblock.slots ||
	       find_superblock(reader, block, 2, &superblock) || !may_hide_decision(reader, block);
}

/*
 * Substitutes a marker for an unreadable slot header. Nodes that take over the slot's marks record that under
 * the bytes of its header. Their record must not apply if the owner uses the slot again and the block fails
 * once more. So the marker includes a hash of the owner's heartbeats, which each activation advances.
 */
static bool replace_header(const struct reader *reader, node_id_t node, uint8_t *ret_block)
{
	uint64_t identity = 0;

	for (uint64_t count = 0; count < BLOCKS_PER_NODE; count++) {
		if (read_scratch(reader, heartbeat_block_offset(node, count) / BLOCK_BYTES) != 0)
			return false;
		identity = XXH3_64bits_withSeed(reader->scratch + HEARTBEAT_OFFSET, SECTOR_BYTES, identity);
	}
	put_marker(ret_block, 0, identity);
	return true;
}

static bool replace(const struct reader *reader, uint64_t block, uint8_t *ret_block)
{
	struct superblock superblock;

	if (block < SUPERBLOCKS_MAX)
		return replace_superblock(reader, block, ret_block);
	if (!find_superblock(reader, block, 1, &superblock))
		return false;
	if (block < HEADERS_BLOCK + superblock.slots)
		return replace_header(reader, (node_id_t)(block - HEADERS_BLOCK + 1), ret_block);
	memset(ret_block, 0xff, BLOCK_BYTES);
	return true;
}

/*
 * Reads a failed block again, and substitutes safe content only if it fails between two successful reads of
 * another block. A disk that has lost its paths fails every block, and the paths may return at any moment. A
 * bad block also becomes readable when its owner rewrites it.
 */
static bool reread_or_replace(const struct reader *reader, uint64_t block, uint8_t *ret_block)
{
	uint64_t other = block == 0 ? HEADERS_BLOCK : 0;

	if (read_scratch(reader, other) != 0)
		return false;
	if (reader->read_fn(reader->context, block * BLOCK_BYTES, ret_block) == 0)
		return true;
	return read_scratch(reader, other) == 0 && replace(reader, block, ret_block);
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
		if (!error_is_unreadable(error) || ++bad > BAD_BLOCKS_MAX ||
		    !reread_or_replace(&reader, block, ret_bytes + at))
			return error;
	}
	return 0;
}
