/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The superblock says which mirror a disk belongs to, what state the legs are in, and where the metadata and
 * the data lie (protocol/FORMATS).
 *
 * Each block of the superblock area and of a slot is written by only one node. So a write that was in flight
 * for long, perhaps from a leader that the others have given up, never overwrites what another node has
 * written since.
 */
#ifndef PROTOCOL_SUPERBLOCK_H
#define PROTOCOL_SUPERBLOCK_H

#include <stddef.h>
#include <stdint.h>

#include "common/types.h"
#include "common/uuid.h"
#include "protocol/disk/flaws.h"
#include "protocol/disk/generation.h"
#include "protocol/disk/segments.h"
#include "protocol/disk/upkeep.h"
#include "protocol/fields.h"
#include "protocol/leg.h"

/* Most nodes of a mirror, and so the highest node id. */
#define SLOTS_MAX 32

#define BLOCKS_PER_NODE 2
#define SUPERBLOCKS_MAX (BLOCKS_PER_NODE * SLOTS_MAX)
/* The size of the area at the start of a disk that holds all nodes' superblocks. */
#define SUPERBLOCK_AREA_BYTES (SUPERBLOCKS_MAX * BLOCK_BYTES)
#define HEADERS_BLOCK	      SUPERBLOCKS_MAX	/* the first block of the slot headers */
#define REGIONS_IN_BLOCK      (BLOCK_BYTES * 8) /* the regions that one block of a bitmap covers */

#define MIRROR_NAME_BYTES 64 /* with the NUL */

struct superblock {
	struct uuid mirror;
	char name[MIRROR_NAME_BYTES]; /* /dev/mapper/NAME */
	/*
	 * The number that orders the mirror's superblocks, from 1 (generation.h); it also determines the
	 * format version.
	 */
	uint64_t generation;
	unsigned self;	 /* the leg that this disk is */
	unsigned source; /* the leg that is read, and copied from; always in sync */
	struct {
		struct uuid disk;
		enum leg_state state;
		uint64_t since_s; /* when the leg got this state, in seconds since 1970; for display */
		/*
		 * The first epoch in which the leg had this state; 0 if the state dates from format version
		 * 1.
		 */
		uint64_t since_epoch;
		/* The leg's number as users see it: 0 to one less than the number of legs. */
		unsigned number;
		/* The leg that this one was added to replace, until that leg is removed. */
		leg_set_t replaces;
		/*
		 * `activate --degraded` or `keep` has failed the leg. This is never set if
		 * superblock_is_plain(), because the two-leg format cannot store it.
		 */
		bool is_given_up;
	} legs[LEGS];
	/*
	 * The legs that the mirror has. The other entries of `legs` have the state LEG_OUT, and are otherwise
	 * zero.
	 */
	leg_set_t listed;
	struct leg_change proposal; /* the leg change that the nodes are asked to vote for */
	uint64_t size_bytes;	    /* of the mirror; a multiple of 512 */
	uint32_t region_bytes;
	uint32_t slots; /* nodes 1 .. slots may use this mirror */
	uint32_t bitmap_blocks;
	uint64_t data_offset_bytes;
	/* The largest sector size of the disks when the mirror was created; 0: not recorded. */
	uint32_t sector_bytes;
	struct upkeep upkeep;

	/* The following fields exist only in format version 2. */
	/*
	 * The number from which a node's first heartbeat count is derived; it is fixed at the conversion from
	 * version 1 (superblock_era()).
	 */
	uint64_t heartbeat_era;
	/*
	 * The ID of the request by which one node holds the exclusive right to prepare a disk for joining; 0:
	 * none.
	 */
	uint64_t reservation;
	/*
	 * The size of the data that the disk had before it became a leg, if the metadata has displaced the
	 * start of that data (segments.h); otherwise 0.
	 */
	uint64_t adopted_bytes;
	/*
	 * The known bad blocks. They are stored in the superblock's second sector, which a struct
	 * accept_record lacks.
	 */
	struct flaws flaws;
	/*
	 * The second sector was torn, or written by a release without lists of bad blocks, so `flaws` may be
	 * outdated.
	 */
	bool lacks_flaws;

	/*
	 * Only with SUPERBLOCK_NEWER: an unfinished `create --adopt` or `release` has left its progress
	 * record in this block (transit.h).
	 */
	bool in_transit;
};

/* --- encoding (superblock_codec.c) --- */

/*
 * The text with which a superblock begins. This text, the version, the mirror's UUID and name, and the
 * checksum have the same place in every format version.
 */
#define SUPERBLOCK_TITLE "mirrorlogd label"

/* Only a valid superblock may be encoded. */
bool superblock_is_valid(const struct superblock *superblock);

/* Encode into sectors 0 and 1 of a block, and zero the rest. */
void superblock_encode(const struct superblock *superblock, uint8_t ret_block[BLOCK_BYTES]);

/*
 * An accept record stores the superblock that a ballot has chosen for the next epoch. The choice takes effect
 * only once the leader has also written it as a regular superblock.
 */
struct accept_record {
	uint64_t ballot; /* the generation number that identifies the ballot; 0: there is no record */
	/* The chosen superblock, whose `proposal` is the leg change that it carries out. */
	struct superblock next;
};

#define ACCEPT_OFFSET ((size_t)2 * SECTOR_BYTES) /* the offset of an accept record within its block */

/* These encode and decode a ballot's result in the sector at ACCEPT_OFFSET. The rest of the block stays. */
void accept_encode(const struct accept_record *accepted, uint8_t block[BLOCK_BYTES]);
bool accept_decode(const uint8_t block[BLOCK_BYTES], struct accept_record *ret_accepted);

enum superblock_verdict {
	SUPERBLOCK_GOOD,
	SUPERBLOCK_NONE,   /* no block begins as a superblock does */
	SUPERBLOCK_BROKEN, /* no superblock has a correct checksum, or a ballot does not fit the legs */
	/* Intact, but with a version, value or incompatible feature that this program does not know. */
	SUPERBLOCK_NEWER,
};

/* The message for a disk with SUPERBLOCK_NEWER. Its argument is the path of the disk. */
#define SUPERBLOCK_NEWER_TEXT                                                                                \
	"%s has a superblock that needs a newer release. Next: upgrade mirrorlogd on this node"

#define SUPERBLOCK_TRANSIT_TEXT                                                                              \
	"%s is being adopted or released. If that was interrupted, repeat the mirrorlogctl command"

/*
 * Decodes the superblock in one block. With SUPERBLOCK_GOOD, all fields of `ret_superblock` are in their
 * ranges. With SUPERBLOCK_NEWER, only `mirror`, `name` (which may be empty) and `in_transit` are set.
 * Otherwise `ret_superblock` is unchanged.
 */
enum superblock_verdict superblock_decode_block(const uint8_t block[BLOCK_BYTES],
						struct superblock *ret_superblock);

/*
 * Adds the sector size and the `upkeep` fields, which format version 1 stores in the block's second sector,
 * to `superblock`. Returns false if the `upkeep` record is missing or malformed.
 */
bool superblock_decode_v1_records(const uint8_t block[BLOCK_BYTES], struct superblock *superblock);

/* --- the superblock area of a disk (selection.c) --- */

/*
 * Decodes all superblocks of a disk, and returns the one that a node must follow: that of the newest epoch,
 * with the highest ballot in that epoch that changes a leg. If any block is SUPERBLOCK_NEWER, so is the
 * result. For format version 1, see superblock_v1_complete().
 */
enum superblock_verdict superblock_decode(const uint8_t bytes[SUPERBLOCK_AREA_BYTES],
					  struct superblock *ret_superblock);

/* --- geometry --- */

/*
 * Sets size_bytes, bitmap_blocks and data_offset_bytes for a mirror whose smallest disk has `disk_bytes`. The
 * bitmaps get room for the mirror to grow to eight times its size. If region_bytes is 0, it is chosen so that
 * there are at most 4,194,304 regions, of at least 512 KiB each.
 *
 * Returns 0, or -ENOSPC if the disk is too small. Returns -EINVAL if region_bytes is not a power of two from
 * 4 KiB to 1 GiB or is too small for this disk, or if `slots` is not 1 to SLOTS_MAX.
 */
int superblock_lay_out(struct superblock *superblock, uint64_t disk_bytes);

/*
 * Sets size_bytes to what a disk of `disk_bytes`, the smallest of the mirror, has room for. No metadata
 * moves. Returns 0, -ENOSPC if there is no room for any data, or -EFBIG if the bitmaps have no room for so
 * many regions.
 */
int superblock_resize(struct superblock *superblock, uint64_t disk_bytes);

uint64_t superblock_regions(const struct superblock *superblock);

struct segments superblock_segments(const struct superblock *superblock);

/* Returns the size of the metadata on each disk, which ends with the last bitmap. */
uint64_t superblock_metadata_bytes(const struct superblock *superblock);

bool superblock_sizes_are_valid(const struct superblock *superblock);

/* Take the size of `other` if that is larger and fits the bitmaps. Returns true if it does. */
bool superblock_take_size(struct superblock *superblock, const struct superblock *other);

/*
 * These return the disk offsets, in bytes, of the three parts of a node's slot: its header, its bitmap of
 * marks and its resync bitmap. `node` is 1 to `slots`.
 */
uint64_t superblock_header_offset(node_id_t node);
uint64_t superblock_marks_offset(const struct superblock *superblock, node_id_t node);
uint64_t superblock_resync_offset(const struct superblock *superblock, node_id_t node);

/* True for 1 to 63 characters of A-Z a-z 0-9 + - . _ that do not begin with - or . */
bool mirror_name_is_valid(const char *name);

/* --- the legs (superblock_legs.c) --- */

/*
 * For a new mirror: list the first `count` legs, and number them. Their states and disks are left to the
 * caller.
 */
void superblock_list_legs(struct superblock *superblock, unsigned count);

/* True if only one node at a time may write to the mirror. Otherwise it is shared (protocol/WRITER). */
static inline bool superblock_has_one_writer(const struct superblock *superblock)
{
	return superblock->upkeep.settings.values[SETTING_ONE_WRITER] != 0;
}

/*
 * True if the superblock fits the two-leg format of older releases, which is all that version 1 can store: it
 * has just the legs 0 and 1, under these numbers, and nothing else that needs FEATURE_MORE_LEGS.
 */
bool superblock_is_plain(const struct superblock *superblock);

/*
 * Returns the index of the leg that users know by `number`. For the first unused number it returns the index
 * that an added leg would get, and for any higher number LEGS.
 */
unsigned superblock_leg_of(const struct superblock *superblock, unsigned number);

/*
 * Returns the number by which users know the leg with this index. For a leg that the mirror does not have, it
 * returns the number that an added leg would get.
 */
unsigned superblock_number_of(const struct superblock *superblock, unsigned leg);

/* Returns the nodes at the leg's site, as bits (node ID - 1); 0 if none are configured. */
uint32_t superblock_site(const struct superblock *superblock, unsigned leg);

/* Returns `leg` and, if it has a site, all other legs whose site consists of the same nodes. */
leg_set_t superblock_legs_at_site_of(const struct superblock *superblock, unsigned leg);

/* Returns the legs that have the same disk in both superblocks. */
leg_set_t superblock_common_disks(const struct superblock *a, const struct superblock *b);

/* Copies the list of bad blocks from an earlier superblock, for the legs that still have the same disk. */
void superblock_inherit_flaws(struct superblock *superblock, const struct superblock *earlier);

/*
 * Applies the leg change to a superblock that already has the generation of the next epoch. `is_forced` says
 * that `activate --degraded` or `keep` makes the change.
 */
void superblock_apply(struct superblock *superblock, const struct leg_change *change, uint64_t wall_s,
		      bool is_forced);

/*
 * Returns the initial superblock for a new disk or a spare that is to become `leg`, which the mirror need not
 * have yet. Every superblock of the mirror takes precedence over it. `source` is the superblock of another
 * leg's disk, which must be in sync.
 */
struct superblock superblock_for_new_disk(const struct superblock *source, unsigned leg,
					  const struct uuid *disk, uint64_t wall_s);

/* Returns what `re-add` writes over `old`. It says that the disk is incomplete, in case the others are lost. */
struct superblock superblock_for_returning_disk(const struct superblock *source, const struct superblock *old,
						uint64_t wall_s);

/* True if the superblock is the initial one of a new disk or a spare, from superblock_for_new_disk(). */
bool superblock_is_of_new_disk(const struct superblock *superblock);

static inline leg_set_t superblock_legs_in_state(const struct superblock *superblock, enum leg_state state)
{
	leg_set_t legs = 0;

#pragma GCC unroll 4
	for (unsigned leg = 0; leg < LEGS; leg++)
		legs |= (leg_set_t)(superblock->legs[leg].state == state) << leg;
	return legs & superblock->listed;
}

static inline leg_set_t superblock_in_sync(const struct superblock *superblock)
{
	return superblock_legs_in_state(superblock, LEG_GOOD);
}

static inline leg_set_t superblock_rebuilding(const struct superblock *superblock)
{
	return superblock_legs_in_state(superblock, LEG_BUILDING);
}

/*
 * Returns the mirror's failed legs. Unused entries of `legs` are not included, although they are LEG_OUT too.
 */
static inline leg_set_t superblock_failed(const struct superblock *superblock)
{
	return superblock_legs_in_state(superblock, LEG_OUT);
}

/* The legs that are in sync or rebuilding. */
static inline leg_set_t superblock_members(const struct superblock *superblock)
{
	return superblock->listed & ~superblock_failed(superblock);
}

/* Returns the legs that are in sync both before and after the change. `change->wanted` may be false. */
leg_set_t superblock_kept(const struct superblock *superblock, const struct leg_change *change);

/* True if some leg has that disk, in whatever state. */
bool superblock_has_disk(const struct superblock *superblock, const struct uuid *disk);

/* Returns the superblock as it was when its epoch began, without any proposed leg change. */
struct superblock superblock_decided(const struct superblock *superblock);

#endif
