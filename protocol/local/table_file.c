/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/local/table_file.h"

static void write_legs(struct bytes_writer *writer, const struct table_legs *legs)
{
	table_identities_write(writer, &legs->identities);
	bytes_write_u16(writer, legs->incomplete.uncopied);
	bytes_write_u16(writer, legs->incomplete.outdated);
	bytes_write_u64(writer, legs->failed_sector);
	bytes_write_u16(writer, legs->read_errors);
	bytes_write_u16(writer, legs->write_errors);
	bytes_write_u16(writer, legs->copy_errors);
	bytes_write_u8(writer, (uint8_t)legs->flags);
	bytes_write_u8(writer, (uint8_t)legs->refusal);
}

static bool read_legs(struct bytes_reader *reader, struct table_legs *ret_legs)
{
	unsigned refusal;

	table_identities_read(reader, &ret_legs->identities);
	ret_legs->incomplete.uncopied = bytes_read_u16(reader);
	ret_legs->incomplete.outdated = bytes_read_u16(reader);
	ret_legs->failed_sector = bytes_read_u64(reader);
	ret_legs->read_errors = bytes_read_u16(reader);
	ret_legs->write_errors = bytes_read_u16(reader);
	ret_legs->copy_errors = bytes_read_u16(reader);
	ret_legs->flags = bytes_read_u8(reader);
	refusal = bytes_read_u8(reader);
	ret_legs->refusal = refusal < REFUSALS_END ? (enum table_refusal)refusal : REFUSAL_NONE;
	return !reader->failed;
}

/*
 * The daemon can be killed in the middle of this update. A torn `established_at` is harmless: it is a hash
 * that is only compared for equality, and would match no other.
 */
void table_extension_store(const struct table_extension *content, uint8_t *bytes, size_t room_bytes)
{
	uint8_t payload_bytes[TABLE_LEGS_BYTES], records[TABLE_EXTENSION_BYTES - EXTENSION_MIN_BYTES];
	struct extension extension = EXTENSION_OWN;
	struct bytes_writer payload, writer;

	if (content->has_lifted_hint)
		extension.features.incompatible |= FEATURE_LIFTED_HINT;
	if (content->had_full_count)
		extension.features.compatible |= FEATURE_FULL_COUNT;
	bytes_writer_init_borrowed(&writer, records, sizeof(records));
	if (room_bytes >= EXTENSION_MIN_BYTES + TABLE_ESTABLISHED_BYTES) {
		bytes_writer_init_borrowed(&payload, payload_bytes, sizeof(payload_bytes));
		bytes_write_u64(&payload, content->established_at);
		extension_write_record(&writer, EXTENSION_ESTABLISHED, &payload);
	}
	if (room_bytes >= TABLE_EXTENSION_BYTES) {
		bytes_writer_init_borrowed(&payload, payload_bytes, sizeof(payload_bytes));
		write_legs(&payload, &content->legs);
		extension_write_record(&writer, EXTENSION_LEGS, &payload);
	}
	extension.records = records;
	extension.records_bytes = (uint16_t)writer.size;
	bytes_writer_init_borrowed(&writer, bytes, room_bytes);
	extension_write(&writer, &extension);
}

bool table_extension_load(struct bytes_reader *reader, struct table_extension *ret_content)
{
	struct extension extension;
	struct bytes_reader payload;

	extension_read(reader, &extension);
	if (reader->failed)
		return false;
	ret_content->has_lifted_hint = (extension.features.incompatible & FEATURE_LIFTED_HINT) != 0;
	ret_content->had_full_count = (extension.features.compatible & FEATURE_FULL_COUNT) != 0;
	ret_content->established_at = extension_find(&extension, EXTENSION_ESTABLISHED, &payload)
					  ? bytes_read_u64(&payload)
					  : 0;
	ret_content->legs = (struct table_legs){.refusal = REFUSAL_NONE};
	if (extension_find(&extension, EXTENSION_LEGS, &payload) && !read_legs(&payload, &ret_content->legs))
		return false;
	extension.features.incompatible &= ~FEATURE_LIFTED_HINT;
	return extension_is_supported(&extension);
}
