/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Flaws are the blocks of each leg that are known to be bad (protocol/DATA-PATH, section 3.2). The superblock
 * records them.
 *
 * The list is bounded. When it is full, the two closest ranges of one leg and kind are joined, so a flaw is
 * never forgotten.
 */
#ifndef PROTOCOL_FLAWS_H
#define PROTOCOL_FLAWS_H

#include <stdint.h>

#include "common/bytes.h"
#include "protocol/leg.h"

#define FLAWS_MAX 22

/* The ways in which a block of a leg can be bad. The values are stored on disk. */
enum flaw_kind {
	/* This leg cannot read the block, and a rewrite from another leg has not repaired it. */
	FLAW_UNREADABLE,
	FLAW_ODD, /* `verify` has found that the block differs from that on the majority of the legs */
	FLAW_KINDS_END
};

enum flaw_certainty {
	FLAW_ABSENT,
	FLAW_POSSIBLE, /* the bad range was joined from several, and so may include good blocks */
	FLAW_CERTAIN,
};

/* Offsets on the disk, not in the mirror. */
struct byte_range {
	uint64_t first, end;
};

struct flaw {
	struct byte_range bytes;
	uint8_t leg;
	uint8_t kind;	   /* enum flaw_kind */
	uint8_t certainty; /* enum flaw_certainty */
};

/* The list of known bad blocks on all legs. A zeroed struct is an empty list. */
struct flaws {
	unsigned count;
	leg_set_t read_errors; /* the legs that have ever had an unreadable block */
	/* The bad ranges, sorted by leg, kind and offset; those of one leg and kind do not overlap. */
	struct flaw items[FLAWS_MAX];
};

#define ALL_BYTES ((struct byte_range){0, UINT64_MAX})

void flaws_add(struct flaws *flaws, struct flaw flaw);

/* Replaces the entries for `legs` within the range `bytes` by the corresponding entries of `from`. */
void flaws_replace(struct flaws *flaws, leg_set_t legs, struct byte_range bytes, const struct flaws *from);

/* Forgets the bad blocks and read errors of `legs`, for use when these legs get other disks. */
void flaws_forget(struct flaws *flaws, leg_set_t legs);

enum flaw_certainty flaws_at(const struct flaws *flaws, unsigned leg, enum flaw_kind kind,
			     uint64_t offset_bytes);

/* These return the legs that have a bad block within `bytes`: of the given kind, or of any kind. */
leg_set_t flaws_legs_with(const struct flaws *flaws, enum flaw_kind kind, struct byte_range bytes);
leg_set_t flaws_legs(const struct flaws *flaws, struct byte_range bytes);

/* Returns how many bytes of the leg are bad in this way. It is an upper bound if ranges were joined. */
uint64_t flaws_bytes(const struct flaws *flaws, unsigned leg, enum flaw_kind kind);

/*
 * Finds the first offset at which all of `legs` may have a bad block, while one of `others` may have a good
 * one. The second condition is dropped if `others` is empty. Returns false if there is no such offset.
 */
bool flaws_find_common(const struct flaws *flaws, leg_set_t legs, leg_set_t others,
		       uint64_t *ret_offset_bytes);

bool flaws_are_equal(const struct flaws *a, const struct flaws *b);

static inline bool flaws_are_empty(const struct flaws *flaws)
{
	return flaws->count == 0 && flaws->read_errors == 0;
}

void write_flaws(struct bytes_writer *writer, const struct flaws *flaws);

/* Decodes a list of bad blocks. The list is empty if the reader fails. */
void read_flaws(struct bytes_reader *reader, struct flaws *ret_flaws);

#endif
