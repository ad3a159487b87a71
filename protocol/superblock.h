/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The label: what a disk says of the mirror it belongs to, and where everything lies on it.
 *
 *   block 0 ..            two labels of each node, the last ones that it has written; the highest generation counts
 *   block 64 ..           one header for each area (area.h)
 *   then for each area    a bitmap of marks, a bitmap of dirt
 *   data_offset_bytes ..  the data of the mirror
 *
 * Each block of labels and areas has one node that writes it. So a write that was under way for long, perhaps of a leader
 * whom the others gave up, never lands on what another node has written since.
 *
 * A block has 4096 bytes. A label or a header lies in the first 512 of them, which a disk writes as a whole or not at
 * all. The next 512 hold its extension (extension.h).
 */
#ifndef PROTOCOL_SUPERBLOCK_H
#define PROTOCOL_SUPERBLOCK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/types.h"
#include "common/uuid.h"
#include "protocol/fields.h"
#include "protocol/leg.h"
#include "protocol/upkeep.h"

/* Most nodes of a mirror, and so the highest node id. */
#define AREAS_MAX 32

#define BLOCKS_PER_NODE	      2
#define SUPERBLOCKS_MAX	      (BLOCKS_PER_NODE * AREAS_MAX)
#define SUPERBLOCK_AREA_BYTES (SUPERBLOCKS_MAX * BLOCK_BYTES) /* of all labels */
#define HEADERS_BLOCK	      SUPERBLOCKS_MAX		      /* first block of the headers */
#define REGIONS_IN_BLOCK      (BLOCK_BYTES * 8)		      /* of a bitmap */

#define MIRROR_NAME_BYTES 64 /* with the NUL */

struct superblock {
	struct uuid mirror;
	char name[MIRROR_NAME_BYTES]; /* /dev/mapper/NAME */
	uint64_t generation; /* from 1; grows with each write of a label (superblock_generation_after()) */
	unsigned self;	     /* the leg that this disk is */
	unsigned source;     /* the leg that is read, and copied from; always good */
	struct {
		struct uuid disk;
		enum leg_state state;
		uint64_t since_s; /* when it got this state, seconds since 1970 */
	} legs[LEGS];
	/* The leg note: a change that all nodes in use are asked to agree to. */
	struct leg_change proposal;
	uint64_t size_bytes; /* of the mirror; a multiple of 512 */
	uint32_t region_bytes;
	uint32_t areas; /* nodes 1 .. areas may use this mirror */
	uint32_t bitmap_blocks;
	uint64_t data_offset_bytes;
	uint32_t sector_bytes; /* the larger one of the disks at creation; 0: not recorded */
	struct upkeep upkeep;
};

/* Encode into one block, of the node that writes it (superblock_block()). */
void superblock_encode(const struct superblock *label, uint8_t ret_block[BLOCK_BYTES]);

/* The generation of the next label, when `node` writes it. No two nodes write the same one, so whoever agrees to a leg note can name
 * it by its generation. It grows with the clock, too: a node that sees only one disk cannot read the generation on the other
 * (hazard M14). */
uint64_t superblock_generation_after(uint64_t generation, uint64_t wall_s, node_id_t node);
node_id_t superblock_writer(uint64_t generation); /* the node that has written the label of this generation */
uint64_t superblock_written_s(uint64_t generation); /* when, by the clock that was furthest ahead */

/* Where a label of this generation is written. The one before stands elsewhere, in case the power fails meanwhile. */
unsigned superblock_block(uint64_t generation);

enum superblock_verdict {
	SUPERBLOCK_GOOD,
	SUPERBLOCK_NONE,   /* no block begins as a label does */
	SUPERBLOCK_BROKEN, /* there was a label; no block has a correct checksum */
	SUPERBLOCK_NEWER, /* intact, but with a version, value or incompatible feature that this program does not know */
};

/* For a disk with SUPERBLOCK_NEWER, with its path. */
#define SUPERBLOCK_NEWER_TEXT                                                                                \
	"%s has a superblock that needs a newer release. Next: upgrade mirrorlogd on this node"

/* Decode one block. With SUPERBLOCK_GOOD all fields of `ret_label` are in their ranges. With SUPERBLOCK_NEWER it has only `mirror` and `name`,
 * which may be empty. Otherwise it is unchanged. */
enum superblock_verdict superblock_decode_block(const uint8_t block[BLOCK_BYTES],
						struct superblock *ret_label);

/* Decode the one that counts of all that a disk has. One block with SUPERBLOCK_NEWER decides for the whole disk. If it has no UPKEEP
 * record, the settings and the last verify are those of the newest one that has. The size is the largest of all. */
enum superblock_verdict superblock_decode(const uint8_t bytes[SUPERBLOCK_AREA_BYTES],
					  struct superblock *ret_label);

/*
 * Work out sizes and offsets for disks of `disk_bytes` (the smaller one), and set size_bytes, bitmap_blocks
 * and data_offset_bytes. region_bytes 0: choose it, so that a mirror has 4,194,304 regions at most, of at least
 * 512 KiB. The bitmaps have room for a mirror of eight times the size (grow). Returns 0; -ENOSPC: the disk is
 * too small; -EINVAL: region_bytes is no power of two from 4 KiB to 1 GiB, too small for this disk, or areas
 * is not 1 .. AREAS_MAX.
 */
int superblock_lay_out(struct superblock *label, uint64_t disk_bytes);

/* Set size_bytes to what disks of `disk_bytes` (the smaller one) have room for; nothing else moves.
 * Returns 0; -ENOSPC: too small for any data; -EFBIG: the bitmaps have no room for so many regions. */
int superblock_resize(struct superblock *label, uint64_t disk_bytes);

uint64_t superblock_regions(const struct superblock *label);

/* The newer one counts. But a disk that is out gets no labels any more: what it says counts less than the label that calls it out,
 * whatever the clocks were. */
bool superblock_counts_more(const struct superblock *a, const struct superblock *b);

struct superblock_candidate {
	const struct superblock *label;
	bool has_fault; /* by its heartbeats, the disk was rolled back or overwritten */
};

/* The index of the superblock that takes precedence among the disks of one mirror; `count` if there is none. */
size_t superblock_select(const struct superblock_candidate *candidates, size_t count);

/* Take over the size of `other` if that is a larger one of the same mirror. A mirror never shrinks, but a leader that has not
 * heard of a grow can write a later superblock with the previous size. */
void superblock_keep_size(struct superblock *label, const struct superblock *other);

/* True when one disk was written without the other, and the other one went on, too. */
bool superblocks_diverge(const struct superblock *a, const struct superblock *b);

/* Offsets on the disk, in bytes; node 1 .. areas. */
uint64_t superblock_header_offset(node_id_t node);
uint64_t superblock_marks_offset(const struct superblock *label, node_id_t node);
uint64_t superblock_dirt_offset(const struct superblock *label, node_id_t node);

/* True for 1 to 63 characters of A-Z a-z 0-9 + - . _ that do not begin with - or . */
bool mirror_name_is_valid(const char *name);

#endif
