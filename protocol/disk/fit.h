/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether a disk fits a mirror. The daemon and mirrorlogctl ask this wherever a disk enters a mirror, returns
 * to it, or is held ready as a spare.
 */
#ifndef PROTOCOL_FIT_H
#define PROTOCOL_FIT_H

#include "protocol/disk/superblock.h"

/*
 * The space that a mirror leaves unused at the end of each disk by default. A signature at the end of the
 * mirror's content (md 0.90 and 1.0, GPT, ZFS) could otherwise be taken for a signature of the disk.
 */
#define FIT_TAIL_BYTES (UINT64_C(1) << 20)

#define FIT_NOT_ENLARGED                                                                                     \
	"the disks are not larger than the mirror and the unused MiB at their end, as far as this node sees"
#define FIT_TAIL_WARNING                                                                                     \
	"the mirror's data reach into the last MiB of a disk, so mdadm and others may take a signature "     \
	"inside the mirror for one of that disk"

#define FIT_HOLDER_BYTES 40
#define FIT_TEXT_BYTES	 256

/* What one node's kernel reports of a disk. */
struct disk_traits {
	uint64_t size_bytes;
	/* How much of the mirror's data this node's tables already map on the disk; 0: none. */
	uint64_t mapped_bytes;
	uint32_t sector_bytes; /* 0: not known */
	bool read_only;
	bool is_zoned;	       /* the disk is a host-managed zoned device, so it refuses random writes */
	bool is_write_through; /* the disk is known to have no volatile write cache */
	/*
	 * The name of an md array that holds the disk open, because it was assembled from the mirror's
	 * content; empty: none.
	 */
	char holder[FIT_HOLDER_BYTES];
};

/*
 * Why a disk cannot serve as a leg. The values are sent to other nodes in VISIBILITY records, and the names
 * from misfit_name() never change.
 */
enum misfit {
	MISFIT_NONE,
	MISFIT_MISSING,
	MISFIT_TOO_SMALL,
	MISFIT_DUPLICATE,
	MISFIT_READ_ONLY,
	MISFIT_SECTOR_SIZE,
	MISFIT_HELD,
	MISFIT_OVERWRITTEN,
	MISFIT_ZONED,
	MISFITS_END
};

enum fit_role {
	FIT_MEMBER, /* the superblock names the disk as a leg, which may be out */
	FIT_NEW,    /* a replacement or a spare */
};

struct fit {
	enum misfit misfit;
	/*
	 * The disk's size and the required minimum, or its sector size and the allowed maximum, if `misfit`
	 * concerns one of these.
	 */
	uint64_t has_bytes, limit_bytes;
};

/*
 * Returns the logical sector size that the mirror keeps for life, even on disks with smaller sectors. Returns
 * 0 if the mirror simply has the sector size of its disks. That is so if the size is 512 bytes, or if an
 * earlier release has created the mirror and the size is not fixed yet.
 */
uint32_t fit_fixed_sector_bytes(const struct superblock *mirror);

/*
 * Records `sector_bytes` as the mirror's permanent sector size, if it has none yet and the value is suitable.
 * Returns true if the superblock has changed.
 */
bool fit_fix_sector_bytes(struct superblock *mirror, uint32_t sector_bytes);

/*
 * Checks whether the disk can serve as a leg of the mirror. `partner_sector_bytes` is the sector size of the
 * other leg, or 0 if there is none. A disk that this node's tables already map need only hold the mapped
 * part, because after `grow` a node may be late to see the disk's new size.
 */
struct fit fit_check(const struct superblock *mirror, const struct disk_traits *disk, enum fit_role role,
		     uint32_t partner_sector_bytes);

/* How much of the mirror's data the disk has room for, in whole blocks unless that is all of it. */
uint64_t fit_room_bytes(const struct superblock *mirror, const struct disk_traits *disk);

/* The size that a mirror gets on disks of `disk_bytes` unless an administrator names one. */
uint64_t fit_default_bytes(const struct superblock *mirror, uint64_t disk_bytes);

/* True if the mirror's data end at least FIT_TAIL_BYTES before the end of the disk. */
bool fit_tail_is_clear(const struct superblock *mirror, uint64_t disk_bytes);

const char *misfit_name(enum misfit misfit);  /* returns a keyword: "ready", "missing", "too-small", ... */
const char *misfit_cause(enum misfit misfit); /* returns a clause such as "the disk is too small" */
/* Returns advice on how to make the disk usable, to be followed on the node that sees the problem. */
const char *misfit_remedy(enum misfit misfit);

/*
 * Describes why the disk cannot serve as a leg, with figures. The text is to follow the name of the disk: "is
 * too small: it has ...". Returns `ret_text`.
 */
const char *fit_text(struct fit fit, const struct superblock *mirror, const struct disk_traits *disk,
		     char ret_text[FIT_TEXT_BYTES]);

#endif
