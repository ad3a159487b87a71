/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A merge reads a range from all legs, and chooses the best copy of each block (protocol/DATA-PATH, section
 * 3.2). It replaces a plain copy from the source wherever a leg has had a read error or is known to have bad
 * blocks.
 */
#ifndef PROTOCOL_MERGE_H
#define PROTOCOL_MERGE_H

#include "protocol/disk/flaws.h"

#define MERGE_ACCEPTED_MAX 128

/*
 * The offsets of blocks for which an administrator accepts the copy on the rebuilding legs, if no leg in sync
 * can read them. Unused entries are 0.
 */
struct accepted_blocks {
	uint64_t offsets[MERGE_ACCEPTED_MAX];
};

struct merge_plan {
	/* The legs in sync, from which a copy is chosen; their unreadable blocks are rewritten. */
	leg_set_t inputs;
	/* The legs that get the chosen copy of every block; they may also be in `inputs`. */
	leg_set_t targets;
	leg_set_t needed; /* the legs that do not count as failed, however slow their read errors are */
	/* The legs in sync in order of preference: the source, then as in ranking.h. */
	uint8_t order[LEGS];
	/*
	 * The majority of the legs decides each block. Otherwise the source wins, unless its block is
	 * unreadable or is known to have differed from the majority.
	 */
	bool votes;
	/* A block counts as good if all its readable copies agree, even if they were recorded as wrong. */
	bool accepts_equal;
	struct flaws known;
	struct accepted_blocks accepted;
};

/* The outcome of merge_range(). The caller zeroes it first. */
struct merge_result {
	/* A negative errno for a leg whose whole disk has failed, which has ended the merge early. */
	int errors[LEGS];
	struct flaws flaws; /* the bad blocks that the merged legs have in the range afterwards */
	leg_set_t outvoted; /* the legs that differ from the majority in some block */
	leg_set_t written;
	/* Afterwards, the legs in sync differ, or one of them cannot read what another can. */
	bool is_different;
	uint64_t repaired_bytes[LEGS];
	uint64_t lost_bytes; /* the offset of the first block that no leg in sync can read; 0: none */
};

#define MERGE_PIECE_BYTES  ((size_t)256 * 1024)
#define MERGE_BUFFER_BYTES ((LEGS + 1) * MERGE_PIECE_BYTES)

/* How a merge accesses the legs. `read` and `write` return 0 or a negative errno. */
struct merge_io {
	int (*read)(void *context, unsigned leg, uint8_t *ret_bytes, size_t size_bytes,
		    uint64_t offset_bytes);
	int (*write)(void *context, unsigned leg, const uint8_t *bytes, size_t size_bytes,
		     uint64_t offset_bytes);
	uint64_t (*clock_s)(void *context);
	void *context;
	uint8_t *buffer; /* working memory of MERGE_BUFFER_BYTES */
	/* The legs to which blocks of zeroes are written even where they already read as zeroes. */
	leg_set_t unstable_zeroes;
};

/*
 * Reads the range from the legs, and writes the best copy of each block as `plan` says. It adds to `result`,
 * so a range may be merged in parts. Returns false if a disk has failed.
 */
bool merge_range(const struct merge_plan *plan, const struct merge_io *io, struct byte_range bytes,
		 struct merge_result *result);

#endif
