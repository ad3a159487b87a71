/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A table file: what a restarted daemon must know about one external table (rule 12). It is mapped shared in
 * the run directory, so it outlives the daemon but not the boot, and it has the byte order of the host.
 *
 * The header is followed by two bitmaps (common/bitmap.h) of (regions + 7) / 8 bytes each: the regions that
 * the table is told are in sync, and those that its kernel holds. An extension (extension.h) follows them. An
 * upgraded daemon reads the files of its predecessor, so new state belongs there (protocol/FORMATS).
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
	TABLE_INSPECTING, /* CTR is not answered yet */
	TABLE_CONSTRUCTED,
	TABLE_RESUMED,
	TABLE_SUSPENDING, /* after PRESUSPEND */
	TABLE_DRAINING,	  /* suspending, and told that every region is in sync (rule 2) */
	TABLE_SUSPENDED,
	TABLE_PRESUMED_SUSPENDED, /* by a listing, after requests were lost */
	TABLE_DESTROYED,
	TABLE_PHASES
};

struct table_file {
	uint32_t magic; /* stored last */
	uint32_t phase;
	uint32_t located;    /* 1: `layout` is valid */
	uint32_t member;     /* 1: a member of `activation`, and the in-sync bitmap is valid */
	uint32_t failures;   /* enum external_failure */
	uint32_t reconnects; /* the kernel has repeated CTR, and not yet RESUME, so many times */
	uint64_t silent;     /* 1: requests were lost, and the kernel has not mentioned this table since */
	luid_t luid;	     /* 0: not known */
	uint64_t activation; /* that the table joined last; 0: none yet */
	uint64_t copying;    /* 1 + the region that the kernel is copying; 0: none */
	struct device_id log_device;
	struct target_layout layout;
	char constructor[TARGET_CONSTRUCTOR_BYTES];
	char uuid[LOG_UUID_BYTES + 7];
};

static_assert(sizeof(struct table_file) == 832, "the layout of table files has changed");

/* The values are part of the format. */
enum table_leg_flag {
	LEGS_SECTOR_IS_EXACT =
	    1, /* `failed_sector` is the one that has failed, not only the start of its region */
	LEGS_WRITES_FIRST_ONLY = 2, /* the kernel may write marked regions to the first leg alone */
	LEGS_ERROR_WAS_ERASED = 4,  /* the first full count has erased a leg error in the kernel (rule 18) */
	LEGS_ARE_GIVEN_UP = 8,	    /* fail-kept has ended the waits for a leg (rule 22) */
	LEGS_READ_IS_GUESSED =
	    16, /* a write of the worker's present pass may have been taken for a read (rule 24) */
	LEGS_WERE_COMPLETE = 32, /* it has replied 1 for an uncopied region in this activation (rule 16) */
};

/* What is known of a table's legs. */
struct table_legs {
	struct table_identities identities;
	struct incomplete_legs incomplete; /* as the log had them when the table was last a member */
	leg_mask_t read_errors, write_errors, copy_errors;
	uint64_t failed_sector; /* of the first failed copy, relative to the target */
	unsigned flags;		/* enum table_leg_flag */
	enum table_refusal refusal;
};

/* What the extension holds. */
struct table_extension {
	bool has_lifted_hint; /* FEATURE_LIFTED_HINT (rule 16) */
	bool had_full_count;  /* FEATURE_FULL_COUNT (rule 16) */
	/* The last position of the log that the table has led; 0: it is not established (rule 14). */
	uint64_t established_at;
	struct table_legs legs;
};

/*
 * The room for it in a new file. The file of an earlier release has less, and stores only the records that
 * fit.
 */
#define TABLE_ESTABLISHED_BYTES 12
#define TABLE_LEGS_BYTES	104
#define TABLE_EXTENSION_BYTES	(EXTENSION_MIN_BYTES + TABLE_ESTABLISHED_BYTES + TABLE_LEGS_BYTES)

void table_extension_store(const struct table_extension *content, uint8_t *bytes, size_t room_bytes);

/* Returns false if it is malformed, or needs a newer release. */
bool table_extension_load(struct bytes_reader *reader, struct table_extension *ret_content);

#endif
