/* SPDX-License-Identifier: GPL-2.0-or-later */
/* First byte 0: the rest is a header, which gets a checksum that fits. 1: a header as it is. Else a block
 * of a bitmap, after three bytes that say where the mirror ends. */
#include "tests/fuzz/fuzz.h"

#include "common/bytes.h"
#include "protocol/disk/slot.h"
#include "protocol/fields.h"

#define NODE 3

static void check_header(bool sealed, const uint8_t *data, size_t size)
{
	static const uint8_t zeroes[SECTOR_BYTES];
	uint8_t block[BLOCK_BYTES] = {0}, again[BLOCK_BYTES];
	struct slot_header header;

	memcpy(block, data, size < SECTOR_BYTES ? size : SECTOR_BYTES);
	if (sealed)
		sector_seal(block);
	if (slot_header_decode(block, NODE, &header) != 0) {
		FUZZ_CHECK(header.state == SLOT_IN_USE && header.life != 0);
		FUZZ_CHECK(header.lock.first == 0 && header.lock.count == LOG_REGIONS_MAX);
		return;
	}
	FUZZ_CHECK(header.state == SLOT_EMPTY || header.life != 0);
	FUZZ_CHECK((uint64_t)header.lock.first + header.lock.count <= LOG_REGIONS_MAX);
	slot_header_encode(&header, NODE, again);
	FUZZ_CHECK(memcmp(block, again, SECTOR_BYTES) == 0 || memcmp(block, zeroes, SECTOR_BYTES) == 0);
}

/* The set has the bits below the limit, and gives the same bitmap. */
static void check_bitmap(const uint8_t *data, size_t size)
{
	uint8_t block[BLOCK_BYTES] = {0}, again[BLOCK_BYTES];
	struct region_set set = REGION_SET_EMPTY;
	struct bytes_reader reader;
	uint64_t count = 0;

	bytes_reader_init(&reader, data, size);
	uint64_t index = bytes_read_u8(&reader), base = index * REGIONS_IN_BLOCK;
	uint64_t limit = base + bytes_read_u16(&reader);

	size = bytes_reader_left(&reader);
	if (size > 0)
		memcpy(block, reader.at, size < BLOCK_BYTES ? size : BLOCK_BYTES);
	slot_bits_decode(block, index, limit, &set);
	for (size_t byte = 0; byte < BLOCK_BYTES; byte++) {
		uint64_t first = base + 8 * byte;
		if (first + 8 > limit)
			block[byte] &= (uint8_t)(first < limit ? (1u << (limit - first)) - 1 : 0);
		count += (uint64_t)__builtin_popcount(block[byte]);
	}
	for (uint64_t bit = 0; bit < 512; bit++) {
		bool is_set = block[bit / 8] >> bit % 8 & 1;
		FUZZ_CHECK(region_set_contains(&set, (region_t)(base + bit)) == is_set);
	}
	FUZZ_CHECK(region_set_count(&set) == count);
	slot_bits_encode(&set, index, again);
	FUZZ_CHECK(memcmp(block, again, BLOCK_BYTES) == 0);
	region_set_fini(&set);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size == 0)
		return 0;
	if (data[0] <= 1)
		check_header(data[0] == 0, data + 1, size - 1);
	else
		check_bitmap(data + 1, size - 1);
	return 0;
}
