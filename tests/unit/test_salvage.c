/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Metadata with unreadable blocks is read block by block. */
#include "tests/unit/unit.h"

#include <errno.h>
#include <string.h>

#include "protocol/salvage.h"

#define CONTENT 0x5a

struct disk {
	uint64_t first_bad, bad_count; /* in blocks */
	int error;
	node_id_t unused_slot; /* its header is all zeroes */
};

static uint8_t bytes[4][BLOCK_BYTES];

static int read_block(void *context, uint64_t offset_bytes, uint8_t *ret_block)
{
	const struct disk *disk = context;
	bool unused = disk->unused_slot != NODE_NONE &&
		      offset_bytes == superblock_header_offset(disk->unused_slot);

	if (offset_bytes / BLOCK_BYTES - disk->first_bad < disk->bad_count)
		return disk->error;
	memset(ret_block, unused ? 0 : CONTENT, BLOCK_BYTES);
	return 0;
}

static int salvage(struct disk disk, uint64_t first_block)
{
	uint8_t scratch[BLOCK_BYTES];

	return salvage_read(read_block, &disk, first_block * BLOCK_BYTES, sizeof(bytes), (uint8_t *)bytes,
			    scratch);
}

static void assert_block_is(unsigned block, int value)
{
	uint8_t expected[BLOCK_BYTES];

	memset(expected, value, sizeof(expected));
	assert_memory_equal(bytes[block], expected, sizeof(expected));
}

static void bad_bitmap_block_sets_all_regions(void **state)
{
	(void)state;
	assert_int_equal(salvage((struct disk){.first_bad = 1001, .bad_count = 1, .error = -ENODATA}, 1000),
			 0);
	assert_block_is(0, CONTENT);
	assert_block_is(1, 0xff);
	assert_block_is(2, CONTENT);
}

static void other_failures_are_not_salvaged(void **state)
{
	(void)state;
	assert_int_equal(salvage((struct disk){.first_bad = 1000, .bad_count = 3, .error = -EIO}, 1000),
			 -EIO);
	assert_int_equal(salvage((struct disk){.first_bad = 1000, .bad_count = 1, .error = -EBADE}, 1000),
			 -EBADE);
	assert_int_equal(salvage((struct disk){.bad_count = UINT64_MAX, .error = -EIO}, 1000), -EIO);
}

static void bad_superblock_block_is_ignored_only_for_an_unused_slot(void **state)
{
	struct disk disk = {.first_bad = BLOCKS_PER_NODE, .bad_count = 1, .error = -EIO};

	(void)state;
	assert_int_equal(salvage(disk, BLOCKS_PER_NODE), -EIO);
	disk.unused_slot = 2;
	assert_int_equal(salvage(disk, BLOCKS_PER_NODE), 0);
	assert_block_is(0, 0);
	assert_block_is(1, CONTENT);
	assert_int_equal(salvage((struct disk){.bad_count = 1, .error = -EIO, .unused_slot = 1}, 0), -EIO);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(bad_bitmap_block_sets_all_regions),
	    cmocka_unit_test(other_failures_are_not_salvaged),
	    cmocka_unit_test(bad_superblock_block_is_ignored_only_for_an_unused_slot),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
