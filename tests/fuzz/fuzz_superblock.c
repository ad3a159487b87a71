/* SPDX-License-Identifier: GPL-2.0-or-later */
/* First byte 0: a disk of any size is laid out. Else the first sectors of both blocks of a node follow, and then their accept records.
 * Bits 0 to 3 of that byte say which of them get a checksum that fits, which a fuzzer would never find. */
#include "tests/fuzz/fuzz.h"

#include "common/bytes.h"
#include "protocol/disk/selection.h"
#include "protocol/disk/superblock_v1.h"
#include "protocol/fields.h"

#define VERSION_AT    16
#define GENERATION_AT 100

/* What was read is written as it was, and every part of the disk lies within it. */
static void check_good(const uint8_t bytes[SUPERBLOCK_AREA_BYTES], const struct superblock *label)
{
	uint8_t block[BLOCK_BYTES];
	uint64_t last_bitmap;
	bool is_found = false;

	FUZZ_CHECK(mirror_name_is_valid(label->name));
	FUZZ_CHECK(label->self < LEGS && label->source < LEGS);
	FUZZ_CHECK(label->legs[label->source].state == LEG_GOOD);
	FUZZ_CHECK(superblock_regions(label) >= 1 && superblock_regions(label) <= LOG_REGIONS_MAX);
	FUZZ_CHECK(superblock_regions(label) <= (uint64_t)label->bitmap_blocks * REGIONS_IN_BLOCK);
	last_bitmap = superblock_resync_offset(label, label->slots);
	FUZZ_CHECK(last_bitmap + (uint64_t)label->bitmap_blocks * BLOCK_BYTES <= label->data_offset_bytes);
	for (const uint8_t *from = bytes; from < bytes + 2 * BLOCK_BYTES; from += BLOCK_BYTES) {
		struct superblock single;

		if (superblock_decode_block(from, &single) != SUPERBLOCK_GOOD)
			continue;
		superblock_encode(&single, block);
		if (single.generation == bytes_get_u64(from + GENERATION_AT))
			FUZZ_CHECK(memcmp(block, from, SECTOR_BYTES) == 0);
		else /* version 1 is moved below the epochs */
			FUZZ_CHECK(from[VERSION_AT] == 1 &&
				   generation_has_epoch(bytes_get_u64(from + GENERATION_AT)));
		FUZZ_CHECK(from[VERSION_AT] == generation_version(single.generation));
		FUZZ_CHECK(generation_decided(single.generation) <= generation_decided(label->generation));
		is_found |= generation_decided(single.generation) == generation_decided(label->generation) &&
			    single.size_bytes <= label->size_bytes;
	}
	FUZZ_CHECK(is_found);
}

/* What a node follows can be written again, and no ballot belongs to another epoch. */
static void check_ballots(const struct superblock *followed, const struct ballots *ballots)
{
	struct superblock first = superblock_converted(followed);
	uint8_t block[BLOCK_BYTES];
	struct accept_record again;

	superblock_encode(followed, block);
	superblock_encode(&first, block);
	FUZZ_CHECK(ballots->highest >= followed->generation && ballots->highest >= ballots->accepted.ballot);
	FUZZ_CHECK(generation_decided(ballots->highest) == generation_decided(followed->generation));
	FUZZ_CHECK(!superblock_counts_more(followed, followed) && !superblocks_diverge(followed, followed));
	if (ballots->accepted.ballot == 0)
		return;
	FUZZ_CHECK(generation_decided(ballots->accepted.ballot) == generation_decided(followed->generation));
	FUZZ_CHECK((ballots->kept & ~generation_kept(ballots->accepted.ballot)) == 0);
	accept_encode(&ballots->accepted, block);
	FUZZ_CHECK(accept_decode(block, &again) && again.ballot == ballots->accepted.ballot);
}

static void check_disk(uint8_t flags, const uint8_t *data, size_t size)
{
	static uint8_t bytes[SUPERBLOCK_AREA_BYTES];
	struct superblock label;
	struct ballots ballots;

	memset(bytes, 0, sizeof(bytes));
	for (unsigned copy = 0; copy < 4; copy++) {
		uint8_t *block = bytes + copy % 2 * BLOCK_BYTES + copy / 2 * ACCEPT_OFFSET;
		size_t part = size < SECTOR_BYTES ? size : SECTOR_BYTES;

		memcpy(block, data, part);
		data += part;
		size -= part;
		if (flags & 1 << copy)
			sector_seal(block);
	}
	if (superblock_decode_ballots(bytes, &label, &ballots) != SUPERBLOCK_GOOD)
		return;
	check_good(bytes, &label);
	check_ballots(&label, &ballots);
}

static void check_lay_out(const uint8_t *data, size_t size)
{
	struct superblock label = {.name = "data", .generation = 2, .mirror = {{1}}}, again;
	static uint8_t bytes[SUPERBLOCK_AREA_BYTES];
	struct bytes_reader reader;

	bytes_reader_init(&reader, data, size);
	uint64_t disk_bytes = bytes_read_u64(&reader), grown_bytes = bytes_read_u64(&reader);

	label.region_bytes = bytes_read_u32(&reader);
	label.slots = bytes_read_u8(&reader);
	superblock_list_legs(&label, LEGS_MIN);
	label.legs[0].disk.bytes[0] = 1;
	label.legs[1].disk.bytes[0] = 2;
	if (disk_bytes > INT64_MAX || superblock_lay_out(&label, disk_bytes) != 0)
		return;
	FUZZ_CHECK(label.data_offset_bytes + label.size_bytes <= disk_bytes);
	FUZZ_CHECK(label.data_offset_bytes + label.size_bytes > disk_bytes - 512);
	if (grown_bytes <= INT64_MAX && superblock_resize(&label, grown_bytes) == 0)
		FUZZ_CHECK(label.data_offset_bytes + label.size_bytes <= grown_bytes);
	superblock_encode(&label, bytes);
	FUZZ_CHECK(superblock_decode(bytes, &again) == SUPERBLOCK_GOOD);
	check_good(bytes, &again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size == 0)
		return 0;
	if (data[0] == 0)
		check_lay_out(data + 1, size - 1);
	else
		check_disk(data[0], data + 1, size - 1);
	return 0;
}
