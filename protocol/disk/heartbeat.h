/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Heartbeats: the evidence that a disk holds everything that was written to it. protocol/HEARTBEAT has the design and the layout.
 *
 * Each node keeps its last two heartbeats in the last sector of its two superblock blocks.
 */
#ifndef PROTOCOL_HEARTBEAT_H
#define PROTOCOL_HEARTBEAT_H

#include "protocol/disk/slot.h"
#include "protocol/fencing.h"
#include "protocol/fields.h"

#define HEARTBEAT_INTERVAL_S 2
#define HEARTBEAT_WATCH_S    (2 * HEARTBEAT_INTERVAL_S + 1) /* an active node writes one within this time */

#define HEARTBEAT_OFFSET     (BLOCK_BYTES - SECTOR_BYTES)	     /* within a block */
#define HEARTBEAT_NODE_BYTES ((size_t)BLOCKS_PER_NODE * BLOCK_BYTES) /* the blocks of one node */

/* A write that a disk has acknowledged. */
struct heartbeat_receipt {
	struct uuid disk; /* zero: none */
	uint64_t number;
};

/* What a heartbeat says about one other leg. */
struct heartbeat_pair {
	uint64_t
	    shared; /* advances like the count, but only while the node uses that leg too; 0: it never has */
	struct heartbeat_receipt other; /* that leg has at least this `shared` for the heartbeat's leg */
};

/* The pairs are in the order of the other legs. */
static inline unsigned heartbeat_pair_index(unsigned on, unsigned about)
{
	return about - (about > on);
}

struct heartbeat {
	struct uuid disk; /* that it is written to */
	uint64_t count;	  /* one more than that of the node's previous heartbeat on this disk */
	struct heartbeat_pair pairs[LEGS - 1]; /* see heartbeat_pair_index() */
	uint64_t boot;			       /* of the writer */
	fencing_set_t fencing;		       /* likewise */
	uint64_t stamp;			       /* of its stored node record; 0: that cannot be relied on */
	uint8_t pace_s;	     /* how long its heartbeats take on this disk; 0: that is not slow */
	bool active;	     /* false after an orderly deactivation */
	uint64_t superblock; /* only in a first heartbeat; see heartbeat_name_superblock() */
};

enum disk_fault_kind {
	DISK_INTACT,
	DISK_OVERWRITTEN, /* the superblock area holds data of another program or another disk */
	DISK_STALE,	  /* it lacks a write that it has acknowledged: it was rolled back, or is a copy */
	DISK_CONTENDED,	  /* another host writes with this node's id */
	DISK_REASSIGNED,  /* `replace` or `create` has reused the device since it was opened */
};

/*
 * A read can overlap a write, or precede a write that the caller already knows of. So a fault counts only when a second read,
 * begun after the first was judged, gives an equal one.
 */
struct disk_fault {
	enum disk_fault_kind kind;
	node_id_t node;	    /* in whose blocks it shows */
	uint64_t signature; /* of these blocks */
};

/* The superblock area of one disk, or its beginning. */
struct heartbeats {
	struct uuid mirror, disk;
	unsigned leg;
	uint64_t generation;	 /* of the newest superblock that was read from this disk */
	uint64_t era;		 /* of that superblock */
	bool rebuilding;	 /* that superblock gives this disk the state `building` */
	struct disk_fault fault; /* what the disk shows by itself */
	struct heartbeat_history {
		struct heartbeat newest; /* all zero if there is none */
		unsigned stored;	 /* 0 to 2 */
		bool has_marker;	 /* a block was unreadable (salvage.h) */
		bool hidden;		 /* it follows `newest`, and so may have had the next heartbeat */
		uint64_t signature;
		uint64_t lasting_generation; /* that remains if either block becomes unreadable */
		uint64_t generation;	     /* of the newer superblock in the node's blocks; 0: none */
		uint64_t era;
		bool proposes; /* that superblock has a proposal */
		uint64_t
		    last_rebuilding; /* the newer generation there that shows this disk as `building`; 0: none */
	} nodes[SLOTS_MAX];
};

void write_receipt(struct bytes_writer *writer, const struct heartbeat_receipt *receipt);
void read_receipt(struct bytes_reader *reader, struct heartbeat_receipt *ret_receipt);

/* Offset on the disk of the block that takes this heartbeat. */
uint64_t heartbeat_block_offset(node_id_t node, uint64_t count);

/* Changes only the heartbeat sector of the block. */
void heartbeat_encode(const struct heartbeat *heartbeat, node_id_t node, uint8_t block[BLOCK_BYTES]);

/* True if the block has the predecessor of this heartbeat. */
bool heartbeat_follows(const struct heartbeat *heartbeat, node_id_t node, const uint8_t block[BLOCK_BYTES]);

/*
 * A first heartbeat has no predecessor whose absence would show that the disk was zeroed under it. So it names the superblock that
 * its `block` carries, which promises that the node's other block is not blank. If necessary, that gets a placeholder first.
 * `bytes` is the superblock area as it was just read.
 */
bool heartbeat_needs_placeholder(const uint8_t *bytes, node_id_t node);
void heartbeat_encode_placeholder(uint8_t block[BLOCK_BYTES]);
uint64_t heartbeat_name_superblock(const uint8_t *bytes, node_id_t node, const uint8_t block[BLOCK_BYTES]);

/* Begin with the whole superblock area of a disk, whose newest superblock is `superblock`. */
void heartbeats_init(struct heartbeats *heartbeats, const struct superblock *superblock,
		     const uint8_t bytes[SUPERBLOCK_AREA_BYTES]);

/* Update with a later read of the blocks of nodes 1 to `nodes`. */
void heartbeats_update(struct heartbeats *heartbeats, const uint8_t *bytes, node_id_t nodes);

/* Counts up to this one are older than the disk's superblock. */
uint64_t heartbeats_base(const struct heartbeats *heartbeats);
uint64_t heartbeat_era_base(uint64_t era);

/* The count before a node's first heartbeat on this disk. No superblock up to that era will excuse the loss of its heartbeats. */
uint64_t heartbeats_origin(const struct heartbeats *heartbeats, uint64_t era);

struct disk_fault heartbeats_fault(const struct heartbeats *heartbeats, enum disk_fault_kind kind,
				   node_id_t node);

/* True if a program of release 0.2 may have erased the node's heartbeat with this count. */
bool heartbeats_were_erased(const struct heartbeats *heartbeats, node_id_t node, uint64_t count);

/* The disk will show this generation or a higher one from now on, even if a block becomes unreadable and is rewritten. */
uint64_t heartbeats_lasting_generation(const struct heartbeats *heartbeats);

/* True if an unreadable block may have had the node's heartbeat with this count. */
bool heartbeats_may_hide(const struct heartbeat_history *history, uint64_t count);

/* A superblock of version 1 is in one block only, which may be unreadable. */
bool heartbeats_may_hide_superblock(const struct heartbeats *heartbeats, uint64_t generation);

/* True if the receipt is for this disk, and the node's `count` there is lower. */
bool heartbeats_lack_count(const struct heartbeats *heartbeats, node_id_t node,
			   const struct heartbeat_receipt *receipt);

/* Likewise for the node's receipt on another leg's disk. */
bool heartbeats_lack_receipt(const struct heartbeats *subject, const struct heartbeats *witness,
			     node_id_t node);

/* Judge a disk by itself, and by those receipts. `witness` may be NULL. */
struct disk_fault heartbeats_judge(const struct heartbeats *subject, const struct heartbeats *witness);

/*
 * Judge a failed disk that is to be added again. With a fault it needs a full rebuild: it was changed while it was out, or it
 * has writes that the source lacks, because the source was rolled back or the disk was used elsewhere.
 */
struct disk_fault heartbeats_judge_returning(const struct heartbeats *returning,
					     const struct heartbeats *source);

bool disk_faults_are_equal(const struct disk_fault *a, const struct disk_fault *b);

/* A clause for messages. */
const char *disk_fault_text(enum disk_fault_kind kind);

#endif
