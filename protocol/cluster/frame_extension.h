/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How records that release 0.2 does not know (extension records) are sent in the CPG messages for managed
 * mirrors (frame format 2 in protocol/FORMATS). The format has no record lengths, so that release cannot skip
 * an unknown record. But it ignores a GONE record, which reports a mirror's deactivation, if the sender has
 * not announced that mirror. An extension record is therefore sent as a run of GONE records, none of which
 * holds a version 4 UUID as real mirrors have.
 */
#ifndef PROTOCOL_FRAME_EXTENSION_H
#define PROTOCOL_FRAME_EXTENSION_H

#include <stddef.h>
#include <stdint.h>

#include "common/bytes.h"

/*
 * The largest payload of an extension record that this release writes. It reads only this much of a longer
 * one.
 */
#define FRAME_EXTENSION_BYTES 1024

/*
 * A flag of an extension record: a daemon that does not know the record's type must not act on the sender's
 * state.
 */
#define FRAME_EXTENSION_REQUIRED 1

struct frame_extension {
	uint16_t type, flags;
	size_t size_bytes;
	uint8_t payload[FRAME_EXTENSION_BYTES];
};

void frame_extension_write(struct bytes_writer *writer, const struct frame_extension *extension);

/* True if an extension record comes next in the CPG message. */
bool frame_extension_is_next(const struct bytes_reader *reader);

/* Reads the extension record that comes next. Sets reader->failed if it is truncated or malformed. */
void frame_extension_read(struct bytes_reader *reader, struct frame_extension *ret_extension);

#endif
