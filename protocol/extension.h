/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An extension lets later releases add to a format. It consists of feature flags, followed by records that a
 * reader skips if it does not know them (protocol/FORMATS). Superblocks, slot headers, and the state files
 * and CPG messages of external tables all use this encoding.
 */
#ifndef PROTOCOL_EXTENSION_H
#define PROTOCOL_EXTENSION_H

#include "common/bytes.h"
#include "protocol/feature_flags.h"

/* The size of an extension without records. */
#define EXTENSION_MIN_BYTES 18

/* The types of the records in an extension. */
#define EXTENSION_UPKEEP      1 /* in superblocks: the settings and the last `verify` (upkeep.h) */
#define EXTENSION_SECTOR_SIZE 2 /* in superblocks: the disks' sector size (fit.h) */
#define EXTENSION_FLAWS	      3 /* in superblocks: the known bad blocks (flaws.h) */
#define EXTENSION_SCOPE	      4 /* in slot headers; see slot.h */
#define EXTENSION_ESTABLISHED 5 /* in an external table's state file: `established_at` (table_file.h) */
#define EXTENSION_LOSS	      6 /* in slot headers; see slot.h */
#define EXTENSION_LEGS	      7 /* in an external table's state file: struct table_legs (table_file.h) */

struct extension {
	struct features features;
	const uint8_t *records; /* the encoded records, in memory that this struct does not own */
	uint16_t records_bytes;
};

/*
 * The extension that this release writes, before records are added. Flags and records that the release has
 * read but does not know are not written back.
 */
#define EXTENSION_OWN ((struct extension){.features = {.compatible = FEATURES_COMPATIBLE}})

void extension_write(struct bytes_writer *writer, const struct extension *extension);

/* Append a record with what was written to `payload`. */
void extension_write_record(struct bytes_writer *records, uint16_t type, const struct bytes_writer *payload);

/* Sets reader->failed if the extension is truncated, or if its records do not fill their length exactly. */
void extension_read(struct bytes_reader *reader, struct extension *ret_extension);

/* Opens the payload of a record in a well-formed extension. False if there is none of that type. */
bool extension_find(const struct extension *extension, uint16_t type, struct bytes_reader *ret_payload);

/* False if the extension has an incompatible feature flag that this release does not know. */
bool extension_is_supported(const struct extension *extension);

/* --- sector 1 of a superblock or slot header --- */

/*
 * Writes the extension to sector 1 of a block. Sector 0 must already have its checksum, which sector 1
 * repeats.
 */
void extension_sector_encode(const struct extension *extension, uint8_t *block);

/*
 * False if the block must not be used: its sector 1 is intact and was written with this sector 0, but has an
 * extension that is malformed or needs a newer release.
 */
bool extension_sector_accept(const uint8_t *block);

/* Returns the feature flags in the block's sector 1; none if that sector is not intact. */
struct features extension_sector_features(const uint8_t *block);

/*
 * Opens the payload of a record in sector 1 of a block that extension_sector_accept() has passed. Returns
 * false if there is no record of that type.
 */
bool extension_sector_find(const uint8_t *block, uint16_t type, struct bytes_reader *ret_payload);

#endif
