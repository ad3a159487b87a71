/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/extension.h"

#include <assert.h>
#include <string.h>

#include "protocol/fields.h"

#define SECTOR_TITLE "mirrorlogd extn "

void extension_write_record(struct bytes_writer *records, uint16_t type, const struct bytes_writer *payload)
{
	bytes_write_u16(records, type);
	bytes_write_u16(records, (uint16_t)payload->size);
	bytes_write_span(records, payload->bytes, payload->size);
}

void extension_write(struct bytes_writer *writer, const struct extension *extension)
{
	bytes_write_u64(writer, extension->features.compatible);
	bytes_write_u64(writer, extension->features.incompatible);
	bytes_write_u16(writer, extension->records_bytes);
	bytes_write_span(writer, extension->records, extension->records_bytes);
}

void extension_read(struct bytes_reader *reader, struct extension *ret_extension)
{
	struct bytes_reader records;

	ret_extension->features.compatible = bytes_read_u64(reader);
	ret_extension->features.incompatible = bytes_read_u64(reader);
	ret_extension->records_bytes = bytes_read_u16(reader);
	ret_extension->records = bytes_read_span(reader, ret_extension->records_bytes);
	if (reader->failed)
		return;
	bytes_reader_init(&records, ret_extension->records, ret_extension->records_bytes);
	while (bytes_reader_left(&records) > 0) {
		(void)bytes_read_u16(&records); /* the type */
		(void)bytes_read_span(&records, bytes_read_u16(&records));
	}
	reader->failed = records.failed;
}

bool extension_find(const struct extension *extension, uint16_t type, struct bytes_reader *ret_payload)
{
	struct bytes_reader records;

	bytes_reader_init(&records, extension->records, extension->records_bytes);
	while (bytes_reader_left(&records) > 0) {
		uint16_t found = bytes_read_u16(&records), size = bytes_read_u16(&records);

		bytes_reader_init(ret_payload, bytes_read_span(&records, size), size);
		if (found == type)
			return true;
	}
	return false;
}

bool extension_is_supported(const struct extension *extension)
{
	return (extension->features.incompatible & ~FEATURES_INCOMPATIBLE) == 0;
}

static bool extension_accept(struct bytes_reader *reader)
{
	struct extension extension;

	extension_read(reader, &extension);
	return !reader->failed && extension_is_supported(&extension);
}

void extension_sector_encode(const struct extension *extension, uint8_t *block)
{
	uint8_t *sector = block + SECTOR_BYTES;
	struct bytes_writer writer;

	memset(sector, 0, SECTOR_BYTES);
	bytes_writer_init_borrowed(&writer, sector, SECTOR_CHECKSUM_OFFSET);
	bytes_write_span(&writer, SECTOR_TITLE, SECTOR_TITLE_BYTES);
	bytes_write_u64(&writer, bytes_get_u64(block + SECTOR_CHECKSUM_OFFSET));
	extension_write(&writer, extension);
	assert(!writer.failed);
	sector_seal(sector);
}

static bool open_sector(struct bytes_reader *reader, const uint8_t *block)
{
	/*
	 * Sector 1 counts only if it repeats the checksum of sector 0, because a torn write can leave the two
	 * from different writes.
	 */
	return sector_open(reader, block + SECTOR_BYTES, SECTOR_TITLE) &&
	       bytes_read_u64(reader) == bytes_get_u64(block + SECTOR_CHECKSUM_OFFSET);
}

bool extension_sector_accept(const uint8_t *block)
{
	struct bytes_reader reader;

	return !open_sector(&reader, block) || extension_accept(&reader);
}

struct features extension_sector_features(const uint8_t *block)
{
	struct extension extension = {.records = NULL};
	struct bytes_reader reader;

	if (open_sector(&reader, block))
		extension_read(&reader, &extension);
	return extension.features;
}

bool extension_sector_find(const uint8_t *block, uint16_t type, struct bytes_reader *ret_payload)
{
	struct bytes_reader reader;
	struct extension extension;

	if (!open_sector(&reader, block))
		return false;
	extension_read(&reader, &extension);
	return !reader.failed && extension_find(&extension, type, ret_payload);
}
