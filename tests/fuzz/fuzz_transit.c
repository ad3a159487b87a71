/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The transit record. It gets a valid checksum, which a fuzzer would never find. */
#include "tests/fuzz/fuzz.h"

#include "protocol/disk/transit.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	uint8_t block[BLOCK_BYTES] = {0}, again[BLOCK_BYTES];
	struct superblock superblock;
	struct transit transit;

	memcpy(block, data, size < SECTOR_BYTES ? size : SECTOR_BYTES);
	sector_seal(block);
	if (!transit_decode(block, &transit))
		return 0;
	FUZZ_CHECK(superblock_decode_block(block, &superblock) != SUPERBLOCK_GOOD);
	/* The copy is neither at its own destination nor beyond the disk. */
	FUZZ_CHECK(transit.copy_bytes >= TRANSIT_START_BYTES);
	FUZZ_CHECK(transit.copy_bytes + TRANSIT_START_BYTES <= transit.end_bytes + transit.head_bytes);
	transit_encode(&transit, again);
	FUZZ_CHECK(memcmp(again, block, BLOCK_BYTES) == 0);
	return 0;
}
