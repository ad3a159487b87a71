/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The blocks of each leg that are known to be bad (protocol/DATA-PATH, section 3.2). The superblock records them.
 *
 * The list is bounded. When it is full, the two closest ranges of one leg and kind are joined, so a flaw is never forgotten.
 */
#ifndef PROTOCOL_FLAWS_H
#define PROTOCOL_FLAWS_H

#include <stdint.h>

#include "common/bytes.h"
#include "protocol/leg.h"

#define FLAWS_MAX 22

/* The values are stored on disk. */
enum flaw_kind {
	FLAW_UNREADABLE, /* another leg has the block, but a rewrite has not repaired it */
	FLAW_ODD,	 /* a verify has found it different from the majority */
	FLAW_KINDS_END
};

enum flaw_certainty {
	FLAW_ABSENT,
	FLAW_POSSIBLE, /* the range was joined from several, and may have sound blocks */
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

/* Begins as zeroes. */
struct flaws {
	unsigned count;
	leg_set_t read_errors;	      /* the legs that have ever had an unreadable block */
	struct flaw items[FLAWS_MAX]; /* by leg, kind and offset; those of one leg and kind do not overlap */
};

#define ALL_BYTES ((struct byte_range){0, UINT64_MAX})

void flaws_add(struct flaws *flaws, struct flaw flaw);

/* Within that range, these legs get the flaws that they have in `from` instead of their own. */
void flaws_replace(struct flaws *flaws, leg_set_t legs, struct byte_range bytes, const struct flaws *from);

/* These legs have other disks now. */
void flaws_forget(struct flaws *flaws, leg_set_t legs);

enum flaw_certainty flaws_at(const struct flaws *flaws, unsigned leg, enum flaw_kind kind,
			     uint64_t offset_bytes);

/* The legs with such a flaw in that range; and with one of any kind. */
leg_set_t flaws_legs_with(const struct flaws *flaws, enum flaw_kind kind, struct byte_range bytes);
leg_set_t flaws_legs(const struct flaws *flaws, struct byte_range bytes);

/* An upper bound, if ranges were joined. */
uint64_t flaws_bytes(const struct flaws *flaws, unsigned leg, enum flaw_kind kind);

/* Find the first place at which each of `legs` may be flawed, and, unless `others` is empty, one of those may be sound. */
bool flaws_find_common(const struct flaws *flaws, leg_set_t legs, leg_set_t others,
		       uint64_t *ret_offset_bytes);

bool flaws_are_equal(const struct flaws *a, const struct flaws *b);

static inline bool flaws_are_empty(const struct flaws *flaws)
{
	return flaws->count == 0 && flaws->read_errors == 0;
}

void write_flaws(struct bytes_writer *writer, const struct flaws *flaws);

/* The result is empty if the reader fails. */
void read_flaws(struct bytes_reader *reader, struct flaws *ret_flaws);

#endif
