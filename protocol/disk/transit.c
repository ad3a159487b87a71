/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/disk/transit.h"

#include <assert.h>
#include <string.h>

static bool is_offset(uint64_t bytes)
{
	return bytes % SECTOR_BYTES == 0 && bytes <= INT64_MAX / 2;
}

static bool has_place_for_start(const struct transit *transit)
{
	bool is_in_gap = transit->copy_bytes >= transit->next_bytes &&
			 transit->copy_bytes + TRANSIT_START_BYTES <=
			     transit->next_bytes + transit->head_bytes;

	if (transit->parked_bytes == 0)
		return is_in_gap;
	return transit->step == TRANSIT_SHIFTING && is_offset(transit->parked_bytes) &&
	       transit->parked_bytes >= TRANSIT_START_BYTES &&
	       transit->parked_bytes + TRANSIT_START_BYTES <= transit->next_bytes &&
	       (transit->copy_bytes == transit->parked_bytes ||
		(is_in_gap && transit->next_bytes == transit->end_bytes));
}

static bool is_valid(const struct transit *transit)
{
	return mirror_name_is_valid(transit->name) && is_offset(transit->head_bytes) &&
	       is_offset(transit->copy_bytes) && is_offset(transit->next_bytes) &&
	       is_offset(transit->end_bytes) &&
	       transit->head_bytes >= TRANSIT_START_BYTES + (uint64_t)2 * BLOCK_BYTES &&
	       transit->next_bytes >= TRANSIT_START_BYTES && transit->next_bytes <= transit->end_bytes &&
	       has_place_for_start(transit);
}

void transit_encode(const struct transit *transit, uint8_t ret_block[BLOCK_BYTES])
{
	size_t name_bytes = strlen(transit->name);
	struct bytes_writer writer;

	assert(is_valid(transit)); /* an interrupted command could not resume from an invalid record */
	sector_begin(&writer, ret_block, SUPERBLOCK_TITLE);
	bytes_write_u32(&writer, TRANSIT_VERSION);
	write_uuid(&writer, &transit->mirror);
	bytes_write_span(&writer, transit->name, name_bytes);
	bytes_write_zeroes(&writer, MIRROR_NAME_BYTES - name_bytes);
	bytes_write_u8(&writer, (uint8_t)transit->step);
	bytes_write_u64(&writer, transit->head_bytes);
	bytes_write_u64(&writer, transit->copy_bytes);
	bytes_write_u64(&writer, transit->next_bytes);
	bytes_write_u64(&writer, transit->end_bytes);
	bytes_write_u64(&writer, transit->parked_bytes);
	write_uuid(&writer, &transit->disk);
	write_bool(&writer, transit->is_lacking);
	sector_seal(ret_block);
}

bool transit_decode(const uint8_t *sector, struct transit *ret_transit)
{
	uint8_t again[BLOCK_BYTES];
	struct bytes_reader reader;

	if (!sector_open(&reader, sector, SUPERBLOCK_TITLE) || bytes_read_u32(&reader) != TRANSIT_VERSION)
		return false;
	read_uuid(&reader, &ret_transit->mirror);
	memcpy(ret_transit->name, bytes_read_span(&reader, MIRROR_NAME_BYTES), MIRROR_NAME_BYTES);
	ret_transit->step = (enum transit_step)read_below(&reader, TRANSIT_STEPS_END);
	ret_transit->head_bytes = bytes_read_u64(&reader);
	ret_transit->copy_bytes = bytes_read_u64(&reader);
	ret_transit->next_bytes = bytes_read_u64(&reader);
	ret_transit->end_bytes = bytes_read_u64(&reader);
	ret_transit->parked_bytes = bytes_read_u64(&reader);
	read_uuid(&reader, &ret_transit->disk);
	ret_transit->is_lacking = read_bool(&reader);
	if (reader.failed || !is_valid(ret_transit))
		return false;
	transit_encode(ret_transit, again);
	return memcmp(again, sector, SECTOR_BYTES) == 0;
}
