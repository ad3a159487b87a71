/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "protocol/cluster/frame_extension.h"

#include <assert.h>
#include <string.h>

#include "protocol/cluster/frame.h"

/*
 * The text that starts an extension record, in the place of a mirror's UUID. Read as a UUID it has version 6,
 * and every mirror's UUID has version 4, so it names no mirror.
 */
#define MAGIC	    "mirrorlogd"
#define MAGIC_BYTES (sizeof(MAGIC) - 1)

/*
 * The payload is sent in the UUID fields of GONE records, which announce that a mirror was deactivated. It
 * may contain the UUID of an active mirror, on which release 0.2 would act. So each record carries only 15
 * bytes of payload, with a filler in the byte where a UUID has its version.
 */
#define CHUNK_BYTES   15
#define FILLER_OFFSET 6
#define FILLER	      0xff

void frame_extension_write(struct bytes_writer *writer, const struct frame_extension *extension)
{
	assert(extension->size_bytes <= FRAME_EXTENSION_BYTES);
	bytes_write_u8(writer, RECORD_GONE);
	bytes_write_span(writer, MAGIC, MAGIC_BYTES);
	bytes_write_u16(writer, extension->type);
	bytes_write_u16(writer, extension->flags);
	bytes_write_u16(writer, (uint16_t)extension->size_bytes);
	for (size_t chunk = 0; chunk < extension->size_bytes; chunk += CHUNK_BYTES) {
		bytes_write_u8(writer, RECORD_GONE);
		for (size_t at = chunk; at < chunk + CHUNK_BYTES; at++) {
			if (at == chunk + FILLER_OFFSET)
				bytes_write_u8(writer, FILLER);
			bytes_write_u8(writer, at < extension->size_bytes ? extension->payload[at] : 0);
		}
	}
}

bool frame_extension_is_next(const struct bytes_reader *reader)
{
	return bytes_reader_left(reader) > MAGIC_BYTES && reader->at[0] == RECORD_GONE &&
	       memcmp(reader->at + 1, MAGIC, MAGIC_BYTES) == 0;
}

static void expect_byte(struct bytes_reader *reader, uint8_t expected)
{
	if (bytes_read_u8(reader) != expected)
		reader->failed = true;
}

void frame_extension_read(struct bytes_reader *reader, struct frame_extension *ret_extension)
{
	(void)bytes_read_span(reader, 1 + MAGIC_BYTES);
	ret_extension->type = bytes_read_u16(reader);
	ret_extension->flags = bytes_read_u16(reader);
	size_t size_bytes = bytes_read_u16(reader);

	ret_extension->size_bytes = 0;
	for (size_t chunk = 0; chunk < size_bytes && !reader->failed; chunk += CHUNK_BYTES) {
		expect_byte(reader, RECORD_GONE);
		for (size_t at = chunk; at < chunk + CHUNK_BYTES; at++) {
			if (at == chunk + FILLER_OFFSET)
				expect_byte(reader, FILLER);
			uint8_t byte = bytes_read_u8(reader);

			if (at < size_bytes && at < FRAME_EXTENSION_BYTES)
				ret_extension->payload[ret_extension->size_bytes++] = byte;
		}
	}
}
