/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/fields.h"

#include <assert.h>
#include <string.h>

#include <xxhash.h>

#define TITLE_PREFIX "mirrorlogd"

unsigned read_below(struct bytes_reader *reader, unsigned limit)
{
	unsigned value = bytes_read_u8(reader);

	if (value < limit)
		return value;
	reader->failed = true;
	return 0;
}

void write_bool(struct bytes_writer *writer, bool value)
{
	bytes_write_u8(writer, value);
}

bool read_bool(struct bytes_reader *reader)
{
	return read_below(reader, 2);
}

void write_uuid(struct bytes_writer *writer, const struct uuid *uuid)
{
	bytes_write_span(writer, uuid->bytes, sizeof(uuid->bytes));
}

void read_uuid(struct bytes_reader *reader, struct uuid *ret_uuid)
{
	const uint8_t *bytes = bytes_read_span(reader, sizeof(ret_uuid->bytes));

	*ret_uuid = (struct uuid){0};
	if (bytes)
		memcpy(ret_uuid->bytes, bytes, sizeof(ret_uuid->bytes));
}

void write_leg_change(struct bytes_writer *writer, const struct leg_change *change)
{
	static const struct leg_change none = {.wanted = false};

	if (!change->wanted || !leg_change_is_plain(change))
		change = &none;
	write_bool(writer, change->wanted);
	bytes_write_u8(writer, (uint8_t)change->leg);
	bytes_write_u8(writer, (uint8_t)change->state);
	write_uuid(writer, &change->disk);
}

void read_leg_change(struct bytes_reader *reader, struct leg_change *ret_change)
{
	struct leg_change change = {.wanted = read_bool(reader)};

	change.leg = read_below(reader, LEGS_MIN);
	change.state = (enum leg_state)read_below(reader, LEG_STATES_END);
	read_uuid(reader, &change.disk);
	if (!change.wanted && (change.leg != 0 || change.state != 0 || !uuid_is_zero(&change.disk)))
		reader->failed = true;
	*ret_change = reader->failed ? (struct leg_change){0} : change;
}

void write_wide_change(struct bytes_writer *writer, const struct leg_change *change)
{
	static const struct leg_change none = {.wanted = false};

	if (leg_change_is_plain(change))
		change = &none;
	write_bool(writer, change->wanted);
	bytes_write_u8(writer, (uint8_t)change->leg);
	bytes_write_u8(writer, (uint8_t)change->state);
	write_uuid(writer, &change->disk);
	bytes_write_u8(writer, (uint8_t)change->others);
	write_bool(writer, change->removes);
	bytes_write_u8(writer, (uint8_t)change->replaces);
}

void read_wide_change(struct bytes_reader *reader, struct leg_change *change)
{
	struct leg_change wide = {.wanted = read_bool(reader)};

	wide.leg = read_below(reader, LEGS);
	wide.state = (enum leg_state)read_below(reader, LEG_STATES_END);
	read_uuid(reader, &wide.disk);
	wide.others = read_below(reader, ALL_LEGS + 1);
	wide.removes = read_bool(reader);
	wide.replaces = read_below(reader, ALL_LEGS + 1);
	if (leg_set_has(wide.others | wide.replaces, wide.leg) || leg_set_count(wide.replaces) > 1 ||
	    (wide.state != LEG_OUT && (wide.others != 0 || wide.removes)) ||
	    (wide.state != LEG_BUILDING && wide.replaces != 0))
		reader->failed = true;
	if (wide.wanted && !reader->failed)
		*change = wide;
}

/* --- the first sector of a block --- */

void sector_begin(struct bytes_writer *writer, uint8_t block[BLOCK_BYTES], const char *title)
{
	assert(strlen(title) == SECTOR_TITLE_BYTES);
	memset(block, 0, BLOCK_BYTES);
	bytes_writer_init_borrowed(writer, block, SECTOR_CHECKSUM_OFFSET);
	bytes_write_span(writer, title, SECTOR_TITLE_BYTES);
}

void sector_seal(uint8_t *block)
{
	bytes_put_u64(block + SECTOR_CHECKSUM_OFFSET, XXH3_64bits(block, SECTOR_CHECKSUM_OFFSET));
}

bool sector_is_own(const uint8_t *sector)
{
	return memcmp(sector, TITLE_PREFIX, strlen(TITLE_PREFIX)) == 0;
}

bool sector_open(struct bytes_reader *reader, const uint8_t *block, const char *title)
{
	bytes_reader_init(reader, block, SECTOR_CHECKSUM_OFFSET);
	bytes_read_span(reader, SECTOR_TITLE_BYTES);
	return sector_has_title(block, title) &&
	       bytes_get_u64(block + SECTOR_CHECKSUM_OFFSET) == XXH3_64bits(block, SECTOR_CHECKSUM_OFFSET);
}
