/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Transport of extension records in frame format 2 (protocol/FORMATS). The format has no record lengths, so
 * release 0.2 cannot skip an unknown record. It does ignore a GONE record for a mirror that the sender has
 * not announced. An extension record therefore travels as a run of GONE records, none of which holds a
 * version 4 UUID.
 */
#ifndef PROTOCOL_FRAME_EXTENSION_H
#define PROTOCOL_FRAME_EXTENSION_H

#include <stddef.h>
#include <stdint.h>

#include "common/bytes.h"

/* The largest payload that this release writes. Of a longer one it reads this much. */
#define FRAME_EXTENSION_BYTES 1024

/* A reader that does not know the type must not act on the sender's state. */
#define FRAME_EXTENSION_REQUIRED 1

struct frame_extension {
	uint16_t type, flags;
	size_t size_bytes;
	uint8_t payload[FRAME_EXTENSION_BYTES];
};

void frame_extension_write(struct bytes_writer *writer, const struct frame_extension *extension);

/* True if the next record of the frame begins an extension record. */
bool frame_extension_is_next(const struct bytes_reader *reader);

/* Reads that record. Sets reader->failed if it is truncated or malformed. */
void frame_extension_read(struct bytes_reader *reader, struct frame_extension *ret_extension);

#endif
