/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A merge reads a range from all legs, and chooses the best copy of each block (protocol/DATA-PATH, section 3.2).
 * It replaces a plain copy from the source wherever a leg has had a read error or is known to be flawed.
 */
#ifndef PROTOCOL_MERGE_H
#define PROTOCOL_MERGE_H

#include "protocol/disk/flaws.h"

#define MERGE_ACCEPTED_MAX 128

/* Offsets of blocks for which an administrator accepts the targets' copy if no input can read them; 0: unused. */
struct accepted_blocks {
	uint64_t offsets[MERGE_ACCEPTED_MAX];
};

struct merge_plan {
	leg_set_t inputs;    /* in sync. Their unreadable blocks are rewritten */
	leg_set_t targets;   /* get the chosen copy of every block; they may be inputs */
	leg_set_t needed;    /* not given up, however slow their read errors are */
	uint8_t order[LEGS]; /* of the inputs: the source, then by the ranking */
	bool votes;	    /* on each block. Otherwise the source wins wherever it is readable and not odd */
	bool accepts_equal; /* a block is sound if all its readable copies agree, even if they were odd */
	struct flaws known;
	struct accepted_blocks accepted;
};

/* Begins as zeroes. */
struct merge_result {
	int errors[LEGS];   /* the whole disk has failed, and the merge has ended early */
	struct flaws flaws; /* that the inputs and targets have in the range afterwards */
	leg_set_t outvoted; /* by a majority, in some block */
	leg_set_t written;
	bool is_different; /* afterwards, the inputs differ, or one of them cannot read what another can */
	uint64_t repaired_bytes[LEGS];
	uint64_t lost_bytes; /* the offset of the first block that no input can read; 0: none */
};

#define MERGE_PIECE_BYTES  ((size_t)256 * 1024)
#define MERGE_BUFFER_BYTES ((LEGS + 1) * MERGE_PIECE_BYTES)

/* The transfers return 0 or a negative errno. */
struct merge_io {
	int (*read)(void *context, unsigned leg, uint8_t *ret_bytes, size_t size_bytes,
		    uint64_t offset_bytes);
	int (*write)(void *context, unsigned leg, const uint8_t *bytes, size_t size_bytes,
		     uint64_t offset_bytes);
	uint64_t (*clock_s)(void *context);
	void *context;
	uint8_t *buffer;	   /* MERGE_BUFFER_BYTES */
	leg_set_t unstable_zeroes; /* a target among these gets zeroes even where it reads as zeroes */
};

/* Adds to the result, so a range may be merged in parts. Returns false if a disk has failed. */
bool merge_range(const struct merge_plan *plan, const struct merge_io *io, struct byte_range bytes,
		 struct merge_result *result);

#endif
