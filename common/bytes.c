/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common/bytes.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define WRITER_FIRST_ROOM 256

uint64_t bytes_read_varint(struct bytes_reader *reader)
{
	uint64_t value = 0;

	for (unsigned shift = 0; shift < 64; shift += 7) {
		uint8_t byte = bytes_read_u8(reader);
		uint64_t part = byte & 0x7f;
		/* The tenth byte holds one bit; a last byte of 0 says nothing that a shorter form does
		 * not. */
		if ((shift == 63 && part > 1) || (byte == 0 && shift > 0))
			break;
		value |= part << shift;
		if (reader->failed)
			return 0;
		if (!(byte & 0x80))
			return value;
	}
	reader->failed = true;
	return 0;
}

void bytes_writer_init(struct bytes_writer *writer)
{
	*writer = (struct bytes_writer){.bytes = NULL};
}

void bytes_writer_init_borrowed(struct bytes_writer *writer, void *memory, size_t room)
{
	*writer = (struct bytes_writer){.bytes = memory, .room = room, .borrowed = true};
}

void bytes_writer_fini(struct bytes_writer *writer)
{
	if (!writer->borrowed)
		free(writer->bytes);
	bytes_writer_init(writer);
}

void bytes_writer_clear(struct bytes_writer *writer)
{
	writer->size = 0;
	writer->failed = false;
}

static bool writer_grow(struct bytes_writer *writer, size_t size_bytes)
{
	size_t room = writer->room > 0 ? writer->room : WRITER_FIRST_ROOM;

	if (writer->borrowed)
		return false;
	while (room - writer->size < size_bytes) {
		if (room > SIZE_MAX / 2)
			return false;
		room *= 2;
	}
	uint8_t *bytes = realloc(writer->bytes, room);
	if (!bytes)
		return false;
	writer->bytes = bytes;
	writer->room = room;
	return true;
}

/* Room for `size_bytes` more; returns where they go and counts them as written, NULL when memory is short. */
static inline uint8_t *writer_extend(struct bytes_writer *writer, size_t size_bytes)
{
	if (writer->failed ||
	    (writer->room - writer->size < size_bytes && !writer_grow(writer, size_bytes))) {
		writer->failed = true;
		return NULL;
	}
	uint8_t *at = writer->bytes + writer->size;
	writer->size += size_bytes;
	return at;
}

void bytes_write_u8(struct bytes_writer *writer, uint8_t value)
{
	uint8_t *at = writer_extend(writer, 1);
	if (at)
		*at = value;
}

void bytes_write_u16(struct bytes_writer *writer, uint16_t value)
{
	uint8_t *at = writer_extend(writer, 2);
	if (at)
		bytes_put_u16(at, value);
}

void bytes_write_u32(struct bytes_writer *writer, uint32_t value)
{
	uint8_t *at = writer_extend(writer, 4);
	if (at)
		bytes_put_u32(at, value);
}

void bytes_write_u64(struct bytes_writer *writer, uint64_t value)
{
	uint8_t *at = writer_extend(writer, 8);
	if (at)
		bytes_put_u64(at, value);
}

void bytes_write_varint(struct bytes_writer *writer, uint64_t value)
{
	uint8_t bytes[BYTES_VARINT_MAX];

	bytes_write_span(writer, bytes, bytes_put_varint(bytes, value));
}

void bytes_write_span(struct bytes_writer *writer, const void *bytes, size_t size_bytes)
{
	if (size_bytes == 0)
		return;
	uint8_t *at = writer_extend(writer, size_bytes);
	if (at)
		memcpy(at, bytes, size_bytes);
}

void bytes_write_zeroes(struct bytes_writer *writer, size_t size_bytes)
{
	if (size_bytes == 0)
		return;
	uint8_t *at = writer_extend(writer, size_bytes);
	if (at)
		memset(at, 0, size_bytes);
}

size_t bytes_writer_size(const struct bytes_writer *writer)
{
	return writer->size;
}

size_t bytes_put_varint(uint8_t at[BYTES_VARINT_MAX], uint64_t value)
{
	size_t used = 0;

	while (value >= 0x80) {
		at[used++] = (uint8_t)(value | 0x80);
		value >>= 7;
	}
	at[used++] = (uint8_t)value;
	return used;
}
