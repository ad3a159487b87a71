/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A table file holds what a restarted daemon must know about one external table (rule 12 of
 * protocol/EXTERNAL). It lies in the run directory and is mapped shared, so it outlives the daemon but not
 * the boot, and it has the byte order of the host.
 *
 * The header is followed by two bitmaps (common/bitmap.h) of (regions + 7) / 8 bytes each: the regions that
 * the table is told are in sync, and those that its kernel has marked and not cleared. An extension
 * (extension.h) follows them. An upgraded daemon reads the files of its predecessor, so new state belongs in
 * the extension (protocol/FORMATS).
 */
#ifndef PROTOCOL_TABLE_FILE_H
#define PROTOCOL_TABLE_FILE_H

#include <assert.h>

#include "protocol/disk/log_legs.h"
#include "protocol/extension.h"
#include "protocol/kernel/mirror_target.h"
#include "protocol/local/table_refusal.h"

#define TABLE_FILE_MAGIC UINT32_C(0x31544c4d) /* "MLT1" */

/* Where the kernel is in the life cycle of the table. */
enum table_phase {
	TABLE_INSPECTING, /* the kernel's constructor request (CTR) is not answered yet */
	TABLE_CONSTRUCTED,
	TABLE_RESUMED,
	TABLE_SUSPENDING, /* after PRESUSPEND */
	/* Stored only by releases up to 0.8. It is read as TABLE_SUSPENDING with a lifted hint. */
	TABLE_DRAINING,
	TABLE_SUSPENDED,
	/* Requests from the kernel were lost, and device-mapper does not list the table as running. */
	TABLE_PRESUMED_SUSPENDED,
	TABLE_DESTROYED,
	TABLE_PHASES
};

struct table_file {
	uint32_t magic; /* TABLE_FILE_MAGIC, which is stored after the rest of a new file */
	uint32_t phase;
	uint32_t located; /* 1: `layout` is valid */
	/*
	 * 1: the table has joined its log, in the period of use `activation`, and the file's in-sync bitmap
	 * is valid.
	 */
	uint32_t member;
	uint32_t failures; /* enum external_failure */
	/*
	 * How often the kernel has repeated its constructor request (CTR) after losing the daemon's socket,
	 * without the RESUME that ends such a reconnect.
	 */
	uint32_t reconnects;
	uint64_t silent; /* 1: requests were lost, and the kernel has not mentioned this table since */
	luid_t luid;	 /* 0: not known */
	/*
	 * The ID of the log's activation (unbroken period of use in the cluster) that the table joined last;
	 * 0: none yet.
	 */
	uint64_t activation;
	uint64_t copying; /* 1 + the region that the kernel is copying; 0: none */
	struct device_id log_device;
	struct target_layout layout;
	char constructor[TARGET_CONSTRUCTOR_BYTES];
	char uuid[LOG_UUID_BYTES + 7];
};

static_assert(sizeof(struct table_file) == 832, "the layout of table files has changed");

/* Flags about the legs of an external table. The values are stored in its state file, and must not change. */
enum table_leg_flag {
	/* `failed_sector` is the sector that has failed, not only the start of its region. */
	LEGS_SECTOR_IS_EXACT = 1,
	LEGS_WRITES_FIRST_ONLY = 2, /* the kernel may write marked regions to the first leg alone */
	/*
	 * The first reply that all regions are in sync has made the kernel forget a leg error (rule 18 of
	 * protocol/EXTERNAL).
	 */
	LEGS_ERROR_WAS_ERASED = 4,
	/* The table no longer waits for a leg or a suspend (rules F and K of protocol/EXTERNAL). */
	LEGS_ARE_GIVEN_UP = 8,
	/*
	 * In the kernel's present pass over its queued I/O, the daemon has guessed that an IN_SYNC request
	 * was for a read, but it may have been for a write (rule 24 of protocol/EXTERNAL).
	 */
	LEGS_READ_IS_GUESSED = 16,
	/* Release 0.8 may have stored the flags 32 and 64. */
	LEGS_REFUSAL_IS_BY_NAME =
	    128, /* the refusal rests only on WWIDs, LVM UUIDs or a copied record of legs */
};

/* What is known of a table's legs. */
struct table_legs {
	struct table_identities identities;
	/* The legs that lacked data when the table last had the state of its log. `failed` is not stored. */
	struct incomplete_legs incomplete;
	leg_mask_t read_errors, write_errors, copy_errors;
	/* Where the first failed resync copy met its error, in sectors from the start of the target. */
	uint64_t failed_sector;
	unsigned flags; /* enum table_leg_flag */
	enum table_refusal refusal;
};

/* The state that follows the bitmaps in an external table's state file. */
struct table_extension {
	/*
	 * The kernel was told to stop sending IS_REMOTE_RECOVERING, even for regions that are not in sync
	 * (FEATURE_LIFTED_HINT).
	 */
	bool has_lifted_hint;
	bool had_full_count; /* the kernel was told that all regions are in sync (FEATURE_FULL_COUNT) */
	/*
	 * A hash of the broadcast records that had changed the log when this table last acknowledged marks as
	 * its leader; 0: the table cannot keep the lead across a membership change (rule 14 of
	 * protocol/EXTERNAL).
	 */
	uint64_t established_at;
	struct table_legs legs;
};

/*
 * The room for struct table_extension in a new state file. A file that an earlier release has created has
 * less, and stores only the records that fit.
 */
#define TABLE_ESTABLISHED_BYTES 12
#define TABLE_LEGS_BYTES	104
#define TABLE_EXTENSION_BYTES	(EXTENSION_MIN_BYTES + TABLE_ESTABLISHED_BYTES + TABLE_LEGS_BYTES)

void table_extension_store(const struct table_extension *content, uint8_t *bytes, size_t room_bytes);

/*
 * Decodes the state that follows the bitmaps in a table's state file. Returns false if it is malformed, or
 * needs a newer release.
 */
bool table_extension_load(struct bytes_reader *reader, struct table_extension *ret_content);

#endif
