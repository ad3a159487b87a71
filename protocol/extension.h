/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An extension: feature flags followed by skippable records (protocol/FORMATS). Superblocks, slot headers,
 * table files and the frames of external tables all carry it in this encoding.
 */
#ifndef PROTOCOL_EXTENSION_H
#define PROTOCOL_EXTENSION_H

#include "common/bytes.h"
#include "protocol/feature_flags.h"

/* The size of an extension without records. */
#define EXTENSION_MIN_BYTES 18

/* Record types. */
#define EXTENSION_UPKEEP      1 /* in superblocks; see upkeep.h */
#define EXTENSION_SECTOR_SIZE 2 /* in superblocks; see fit.h */
#define EXTENSION_FLAWS	      3 /* in superblocks; see flaws.h */
#define EXTENSION_SCOPE	      4 /* in slot headers; see slot.h */
#define EXTENSION_ESTABLISHED 5 /* in table files; see table_file.h */
#define EXTENSION_LOSS	      6 /* in slot headers; see slot.h */
#define EXTENSION_LEGS	      7 /* in table files; see table_file.h */

struct extension {
	struct features features;
	const uint8_t *records; /* encoded; borrowed */
	uint16_t records_bytes;
};

/* What this release writes. It keeps no flag or record that it does not know. */
#define EXTENSION_OWN ((struct extension){.features = {.compatible = FEATURES_COMPATIBLE}})

void extension_write(struct bytes_writer *writer, const struct extension *extension);

/* Append a record with what was written to `payload`. */
void extension_write_record(struct bytes_writer *records, uint16_t type, const struct bytes_writer *payload);

/* Sets reader->failed if the extension is truncated, or if its records do not fill their length exactly. */
void extension_read(struct bytes_reader *reader, struct extension *ret_extension);

/* Opens the payload of a record in a well-formed extension. False if there is none of that type. */
bool extension_find(const struct extension *extension, uint16_t type, struct bytes_reader *ret_payload);

/* False if it has an incompatible flag that this release does not know. */
bool extension_is_supported(const struct extension *extension);

/* --- sector 1 of a superblock or slot header --- */

/* Adds the extension to a block whose sector 0 is sealed. */
void extension_sector_encode(const struct extension *extension, uint8_t *block);

/*
 * False if sector 1 is intact, belongs to this sector 0, and has an extension that is malformed or not
 * supported.
 */
bool extension_sector_accept(const uint8_t *block);

/* The flags in sector 1; none if it is not intact. */
struct features extension_sector_features(const uint8_t *block);

/* Opens the payload of a record in an accepted sector 1. False if there is none of that type. */
bool extension_sector_find(const uint8_t *block, uint16_t type, struct bytes_reader *ret_payload);

#endif
