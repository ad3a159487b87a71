/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/cluster/external_frame.h"

#include <errno.h>
#include <string.h>

#include "protocol/kernel/mirror_target.h"

#define WRAPPED_BYTES_MAX 256

enum part {
	TABLE = 1,
	GEOMETRY = 2,
	VALUE = 4,
	ACTIVATIONS = 8,
	REGIONS = 16,
	EXTENSION = 32,
	TENURE = 64,
	MODES = 128,
	REPORT = 256,
	INCOMPLETE = 512,
	RESTORE = 1024,
	DEBT = 2048
};

static const uint16_t parts[XR_TYPES_END] = {
    [XR_SUSPECTED] = VALUE,
    [XR_CLEARED] = VALUE,
    [XR_CONFIRM] = VALUE,
    [XR_BUSY] = TABLE,
    [XR_QUIET] = TABLE,
    [XR_MEMBER] = TABLE | GEOMETRY | VALUE,
    [XR_IN_SYNC] = TABLE | REGIONS,
    [XR_COPYING] = TABLE | REGIONS,
    [XR_JOIN] = TABLE | GEOMETRY | VALUE | ACTIVATIONS,
    [XR_LEAVE] = TABLE,
    [XR_FAILED] = TABLE,
    [XR_MARK] = TABLE | REGIONS,
    [XR_UNMARK] = TABLE | REGIONS,
    [XR_DUE] = TABLE | REGIONS,
    [XR_WANT] = TABLE | REGIONS,
    [XR_LEAD] = TABLE,
    [XR_ACK] = TABLE | VALUE,
    [XR_NACK] = TABLE | VALUE,
    [XR_CLAIM] = TABLE | REGIONS,
    [XR_COPIED] = TABLE | REGIONS,
    [XR_RELEASE] = TABLE,
    [XR_EXTENSION] = EXTENSION,
    [XR_STATED] = MODES,
    [XR_STANDING] = TABLE | VALUE | TENURE,
    [XR_RECALLED] = TABLE,
    [XR_OFFERED] = VALUE | MODES,
    [XR_LEGS] = TABLE | REPORT,
    [XR_INCOMPLETE] = TABLE | INCOMPLETE,
    [XR_RESTORE] = TABLE | VALUE | RESTORE,
    [XR_RESTORED] = TABLE | VALUE | RESTORE,
    [XR_RESIGN] = TABLE,
    [XR_UNREADABLE] = TABLE | VALUE,
    [XR_OWED] = DEBT,
    [XR_PAID] = DEBT,
};

uint64_t log_geometry_regions(const struct log_geometry *geometry)
{
	return (geometry->length_sectors - 1) / geometry->region_sectors + 1;
}

bool log_geometry_equal(const struct log_geometry *a, const struct log_geometry *b)
{
	return a->length_sectors == b->length_sectors && a->region_sectors == b->region_sectors &&
	       a->disk == b->disk && a->leg_count == b->leg_count;
}

void external_frame_begin(struct bytes_writer *writer)
{
	bytes_write_u8(writer, EXTERNAL_FRAME_VERSION);
}

static void write_parts(struct bytes_writer *writer, const struct external_record *record,
			const struct region_set *regions)
{
	unsigned has = parts[record->type];

	if (has & TABLE) {
		bytes_write_varint(writer, strlen(record->uuid));
		bytes_write_span(writer, record->uuid, strlen(record->uuid));
		bytes_write_u64(writer, record->table);
	}
	if (has & GEOMETRY) {
		bytes_write_varint(writer, record->geometry.length_sectors);
		bytes_write_varint(writer, record->geometry.region_sectors);
		bytes_write_varint(writer, record->geometry.disk);
		bytes_write_varint(writer, record->geometry.leg_count);
	}
	if (has & VALUE)
		bytes_write_varint(writer, record->value);
	if (has & ACTIVATIONS) {
		bytes_write_varint(writer, record->previous);
		bytes_write_varint(writer, record->excluded);
	}
	if (has & TENURE) {
		bytes_write_varint(writer, record->established_at);
		bytes_write_varint(writer, record->nonce);
	}
	if (has & MODES)
		bytes_write_u8(writer, record->modes);
	if (has & REPORT) {
		table_identities_write(writer, &record->report.identities);
		bytes_write_u8(writer, (uint8_t)record->report.flags);
	}
	if (has & INCOMPLETE) {
		bytes_write_u16(writer, record->incomplete.uncopied);
		bytes_write_u16(writer, record->incomplete.outdated);
		bytes_write_u16(writer, record->incomplete.failed);
	}
	if (has & RESTORE) {
		bytes_write_u16(writer, record->restore.source);
		bytes_write_u16(writer, record->restore.targets);
	}
	if (has & DEBT) {
		bytes_write_u64(writer, record->debt_key);
		bytes_write_varint(writer, record->value);
		if (record->noted.incomplete.failed != 0)
			noted_legs_write(writer, &record->noted);
	}
	if (has & REGIONS)
		region_set_serialize(regions != NULL ? regions : &REGION_SET_EMPTY, writer);
	if (has & EXTENSION)
		extension_write(writer, &record->extension);
}

static void write_wrapped(struct bytes_writer *writer, const struct external_record *record)
{
	uint8_t payload_bytes[WRAPPED_BYTES_MAX], records_bytes[WRAPPED_BYTES_MAX];
	struct extension extension = EXTENSION_OWN;
	struct bytes_writer payload, records;

	bytes_writer_init_borrowed(&payload, payload_bytes, sizeof(payload_bytes));
	write_parts(&payload, record, NULL);
	bytes_writer_init_borrowed(&records, records_bytes, sizeof(records_bytes));
	extension_write_record(&records, (uint16_t)record->type, &payload);
	if (record->type == XR_STATED)
		extension.features.compatible |= FEATURE_RESIGN;
	extension.records = records.bytes;
	extension.records_bytes = (uint16_t)records.size;
	bytes_write_u8(writer, XR_EXTENSION);
	extension_write(writer, &extension);
}

void external_frame_put(struct bytes_writer *writer, const struct external_record *record,
			const struct region_set *regions)
{
	if (record->type > XR_EXTENSION) {
		write_wrapped(writer, record);
		return;
	}
	bytes_write_u8(writer, (uint8_t)record->type);
	write_parts(writer, record, regions);
}

int external_frame_open(struct bytes_reader *reader, const uint8_t *bytes, size_t size_bytes)
{
	bytes_reader_init(reader, bytes, size_bytes);
	return bytes_read_u8(reader) == EXTERNAL_FRAME_VERSION ? 0 : -EPROTONOSUPPORT;
}

static uint64_t read_within(struct bytes_reader *reader, uint64_t min, uint64_t max)
{
	uint64_t value = bytes_read_varint(reader);

	if (value >= min && value <= max)
		return value;
	reader->failed = true;
	return min;
}

static void read_table(struct bytes_reader *reader, struct external_record *record)
{
	size_t length = read_within(reader, 1, LOG_UUID_BYTES - 1);
	const uint8_t *uuid = bytes_read_span(reader, length);

	if (uuid == NULL || memchr(uuid, 0, length) != NULL)
		reader->failed = true;
	else
		memcpy(record->uuid, uuid, length);
	record->table = bytes_read_u64(reader);
}

static void read_geometry(struct bytes_reader *reader, struct log_geometry *geometry)
{
	geometry->length_sectors = read_within(reader, 1, UINT64_MAX);
	geometry->region_sectors = read_within(reader, 1, UINT32_MAX);
	geometry->disk = read_within(reader, 0, 1) == 1;
	geometry->leg_count = (unsigned)read_within(reader, 1, TARGET_LEGS_MAX);
	if (log_geometry_regions(geometry) > LOG_REGIONS_MAX)
		reader->failed = true;
}

static void read_parts(struct bytes_reader *reader, unsigned type, struct external_record *ret_record)
{
	unsigned has = parts[type];

	*ret_record = (struct external_record){.type = (enum external_record_type)type};
	if (has & TABLE)
		read_table(reader, ret_record);
	if (has & GEOMETRY)
		read_geometry(reader, &ret_record->geometry);
	if (has & VALUE)
		ret_record->value = has & TABLE ? bytes_read_varint(reader)
						: read_within(reader, 1, UINT32_MAX);
	if (has & ACTIVATIONS) {
		ret_record->previous = bytes_read_varint(reader);
		ret_record->excluded = bytes_read_varint(reader);
	}
	if (has & TENURE) {
		ret_record->established_at = bytes_read_varint(reader);
		ret_record->nonce = bytes_read_varint(reader);
	}
	if (has & MODES)
		ret_record->modes = bytes_read_u8(reader);
	if (has & REPORT) {
		table_identities_read(reader, &ret_record->report.identities);
		ret_record->report.flags = bytes_read_u8(reader);
	}
	if (has & INCOMPLETE) {
		ret_record->incomplete.uncopied = bytes_read_u16(reader);
		ret_record->incomplete.outdated = bytes_read_u16(reader);
		if (bytes_reader_left(reader) > 0) /* release 0.8 sends no failed legs */
			ret_record->incomplete.failed = bytes_read_u16(reader);
	}
	if (has & RESTORE) {
		ret_record->restore.source = bytes_read_u16(reader);
		ret_record->restore.targets = bytes_read_u16(reader);
	}
	if (has & DEBT) {
		ret_record->debt_key = bytes_read_u64(reader);
		ret_record->value = bytes_read_varint(reader);
		ret_record->noted = noted_legs_read(*reader);
	}
	if (has & REGIONS)
		(void)region_set_deserialize(&ret_record->regions, reader, LOG_REGIONS_MAX);
	if (has & EXTENSION)
		extension_read(reader, &ret_record->extension);
}

int external_frame_next(struct bytes_reader *reader, struct external_record *ret_record)
{
	unsigned type;

	if (!reader->failed && bytes_reader_left(reader) == 0)
		return 0;
	type = bytes_read_u8(reader);
	if (type == 0 || type > XR_EXTENSION)
		return -EBADMSG;
	read_parts(reader, type, ret_record);
	if (reader->failed)
		return -EBADMSG;
	return extension_is_supported(&ret_record->extension) ? 1 : -EPROTONOSUPPORT;
}

int external_record_unwrap(struct external_record *record)
{
	const struct features features = record->extension.features;
	struct bytes_reader payload = {.failed = false};

	for (unsigned type = XR_EXTENSION + 1; type < XR_TYPES_END && record->type == XR_EXTENSION; type++)
		if (extension_find(&record->extension, (uint16_t)type, &payload))
			read_parts(&payload, type, record);
	record->extension.features = features;
	return payload.failed ? -EBADMSG : 0;
}
