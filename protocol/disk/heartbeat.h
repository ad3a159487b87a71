/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A heartbeat is a rising count that each node regularly writes to each disk, as evidence that the disk holds
 * everything that was written to it. protocol/HEARTBEAT has the design and the layout.
 *
 * Each node owns two blocks at the start of a disk, and keeps one of its last two heartbeats in the last
 * sector of each.
 */
#ifndef PROTOCOL_HEARTBEAT_H
#define PROTOCOL_HEARTBEAT_H

#include "protocol/disk/slot.h"
#include "protocol/fencing.h"
#include "protocol/fields.h"

#define HEARTBEAT_INTERVAL_S 2
/* An active node writes a heartbeat within this time. */
#define HEARTBEAT_WATCH_S (2 * HEARTBEAT_INTERVAL_S + 1)

/* The offset of the heartbeat within its block. */
#define HEARTBEAT_OFFSET (BLOCK_BYTES - SECTOR_BYTES)
/* The size of the two blocks in which one node stores its superblocks and heartbeats. */
#define HEARTBEAT_NODE_BYTES ((size_t)BLOCKS_PER_NODE * BLOCK_BYTES)

/*
 * A receipt notes that a disk has acknowledged the write of a heartbeat with this number. A disk that later
 * shows a lower number has lost writes.
 */
struct heartbeat_receipt {
	struct uuid disk; /* the disk that has acknowledged the heartbeat; zero: none */
	uint64_t number;
};

/* What a heartbeat says about one other leg. */
struct heartbeat_pair {
	/*
	 * A counter that advances with each heartbeat, but only while the node uses the other leg too; 0: it
	 * never has.
	 */
	uint64_t shared;
	/*
	 * The last value of `shared` that the other leg's disk has acknowledged, in its own pair about this
	 * leg.
	 */
	struct heartbeat_receipt other;
};

/*
 * Returns the index in `pairs` at which a heartbeat on the leg `on` describes the leg `about`. The array has
 * one entry for each other leg, in ascending order.
 */
static inline unsigned heartbeat_pair_index(unsigned on, unsigned about)
{
	return about - (about > on);
}

struct heartbeat {
	struct uuid disk; /* the disk to which the heartbeat is written */
	uint64_t count;	  /* one more than that of the node's previous heartbeat on this disk */
	/* What the heartbeat says about each other leg, at heartbeat_pair_index(). */
	struct heartbeat_pair pairs[LEGS - 1];
	uint64_t boot;	       /* the boot ID of the writing node */
	fencing_set_t fencing; /* the fencing mode of the writing node */
	/*
	 * The revision of the record that the writing node keeps of this mirror on its local disk
	 * (node_record.h); 0: that record cannot be relied on.
	 */
	uint64_t stamp;
	/* How long the node takes to write a heartbeat to this disk; 0: the disk is not slow. */
	uint8_t pace_s;
	bool active; /* the mirror is active on the node; false after an orderly deactivation */
	/*
	 * In a node's first heartbeat on the disk, the checksum of the superblock in the same block
	 * (heartbeat_name_superblock()); otherwise 0.
	 */
	uint64_t superblock;
};

enum disk_fault_kind {
	DISK_INTACT,
	DISK_OVERWRITTEN, /* the superblock area holds data of another program or another disk */
	/* The disk lacks a write that it has acknowledged: it was rolled back, or is a copy. */
	DISK_STALE,
	DISK_CONTENDED,	 /* another host writes with this node's id */
	DISK_REASSIGNED, /* `replace` or `create` has reused the device since it was opened */
};

/*
 * What the heartbeats show to be wrong with a disk. A read can overlap a write, or precede a write that the
 * caller already knows of, and so show a fault where there is none. A fault therefore counts only when a
 * second read, begun after the first was judged, gives an equal one.
 */
struct disk_fault {
	enum disk_fault_kind kind;
	node_id_t node;	    /* the node whose heartbeat blocks show the fault */
	uint64_t signature; /* a hash of that node's two blocks, by which two reads are compared */
};

/*
 * What was read from the blocks at the start of one disk, which hold each node's superblocks and heartbeats.
 */
struct heartbeats {
	struct uuid mirror, disk;
	unsigned leg;
	/* The generation (sequence number) of the newest superblock that was read from this disk. */
	uint64_t generation;
	/* superblock_era() of the newest superblock, from which a node's first heartbeat count is derived. */
	uint64_t era;
	bool rebuilding; /* the newest superblock shows this disk as rebuilding */
	/* The fault that this disk shows without a comparison with other disks. */
	struct disk_fault fault;
	struct heartbeat_history {
		/* The node's newest heartbeat on the disk; all zero if there is none. */
		struct heartbeat newest;
		unsigned stored; /* how many of the node's heartbeats are on the disk: 0 to 2 */
		bool has_marker; /* one of the node's two blocks was unreadable (salvage.h) */
		/*
		 * The block for the heartbeat after `newest` was unreadable, and so may have had that
		 * heartbeat.
		 */
		bool hidden;
		uint64_t signature;
		/*
		 * The superblock generation that remains if either of the node's two blocks becomes
		 * unreadable.
		 */
		uint64_t lasting_generation;
		/* The generation of the newer superblock in the node's two blocks; 0: none. */
		uint64_t generation;
		uint64_t era;
		bool proposes; /* the node's newer superblock proposes a leg change */
		/*
		 * The generation of the node's newest superblock that shows this disk as rebuilding; 0: none.
		 */
		uint64_t last_rebuilding;
	} nodes[SLOTS_MAX];
};

void write_receipt(struct bytes_writer *writer, const struct heartbeat_receipt *receipt);
void read_receipt(struct bytes_reader *reader, struct heartbeat_receipt *ret_receipt);

/* Offset on the disk of the block that takes this heartbeat. */
uint64_t heartbeat_block_offset(node_id_t node, uint64_t count);

/*
 * Encodes the heartbeat into the last sector of the block. The rest stays, except that a block which was
 * unreadable and has no superblock gets a placeholder in its first sector.
 */
void heartbeat_encode(const struct heartbeat *heartbeat, node_id_t node, uint8_t block[BLOCK_BYTES]);

/* True if the block has the predecessor of this heartbeat. */
bool heartbeat_follows(const struct heartbeat *heartbeat, node_id_t node, const uint8_t block[BLOCK_BYTES]);

/*
 * A disk that is zeroed just before a heartbeat is written normally shows that, because the previous
 * heartbeat is missing from the node's other block. A node's first heartbeat has no predecessor. So it
 * contains the checksum of the superblock in its own `block`, which heartbeat_name_superblock() returns, and
 * thereby asserts that the other block is not blank. If necessary, the node first writes a placeholder to the
 * other block to make that true. `bytes` is the superblock area as it was just read.
 */
bool heartbeat_needs_placeholder(const uint8_t *bytes, node_id_t node);
void heartbeat_encode_placeholder(uint8_t block[BLOCK_BYTES]);
uint64_t heartbeat_name_superblock(const uint8_t *bytes, node_id_t node, const uint8_t block[BLOCK_BYTES]);

/*
 * Decodes all nodes' heartbeats from the superblock area of a disk, whose newest superblock is `superblock`.
 */
void heartbeats_init(struct heartbeats *heartbeats, const struct superblock *superblock,
		     const uint8_t bytes[SUPERBLOCK_AREA_BYTES]);

/* Updates `heartbeats` from a later read of the disk, which covers the blocks of nodes 1 to `nodes`. */
void heartbeats_update(struct heartbeats *heartbeats, const uint8_t *bytes, node_id_t nodes);

/*
 * These return the heartbeat count that corresponds to the disk's newest superblock, or to a result of
 * superblock_era(). Heartbeats with counts up to this one are older than that superblock.
 */
uint64_t heartbeats_base(const struct heartbeats *heartbeats);
uint64_t heartbeat_era_base(uint64_t era);

/*
 * Returns the count that precedes a node's first heartbeat on this disk. Missing heartbeats are excused if a
 * superblock is newer than they are (heartbeats_were_erased()), so the count is high enough that no
 * superblock whose superblock_era() is at most `era` appears newer.
 */
uint64_t heartbeats_origin(const struct heartbeats *heartbeats, uint64_t era);

struct disk_fault heartbeats_fault(const struct heartbeats *heartbeats, enum disk_fault_kind kind,
				   node_id_t node);

/* True if a program of release 0.2 may have erased the node's heartbeat with this count. */
bool heartbeats_were_erased(const struct heartbeats *heartbeats, node_id_t node, uint64_t count);

/*
 * Returns the lowest superblock generation (sequence number) that the disk can show from now on, even if a
 * block becomes unreadable and is rewritten.
 */
uint64_t heartbeats_lasting_generation(const struct heartbeats *heartbeats);

/* True if an unreadable block may have had the node's heartbeat with this count. */
bool heartbeats_may_hide(const struct heartbeat_history *history, uint64_t count);

/*
 * True if an unreadable block may have had the superblock with this generation. That can happen only in
 * format version 1, which stores a superblock in just one block.
 */
bool heartbeats_may_hide_superblock(const struct heartbeats *heartbeats, uint64_t generation);

/*
 * True if the disk lacks the node's heartbeat that it has acknowledged according to `receipt`, and neither an
 * unreadable block nor release 0.2 explains that.
 */
bool heartbeats_lack_count(const struct heartbeats *heartbeats, node_id_t node,
			   const struct heartbeat_receipt *receipt);

/*
 * True if the disk `subject` lacks a heartbeat of the node that it has acknowledged according to the node's
 * heartbeat on `witness`, the disk of another leg.
 */
bool heartbeats_lack_receipt(const struct heartbeats *subject, const struct heartbeats *witness,
			     node_id_t node);

/*
 * Returns the fault of the disk `subject`: one that it shows by itself, or the loss of a heartbeat that it
 * has acknowledged according to `witness`, the disk of another leg. `witness` may be NULL.
 */
struct disk_fault heartbeats_judge(const struct heartbeats *subject, const struct heartbeats *witness);

/*
 * Checks the heartbeats of a failed disk that is to be added again. If the result is a fault, the disk needs
 * a full rebuild. Either it was changed while it was out, or it has writes that the source lacks, because the
 * source was rolled back or the disk was used elsewhere.
 */
struct disk_fault heartbeats_judge_returning(const struct heartbeats *returning,
					     const struct heartbeats *source);

/*
 * True if the disk was erased, and has only the heartbeats that landed late, each with a copy of an old
 * superblock. Such a superblock says nothing about the data, so the disk is no side of a split brain.
 */
bool heartbeats_are_remnants(const struct heartbeats *heartbeats);

bool disk_faults_are_equal(const struct disk_fault *a, const struct disk_fault *b);

/* Describes the fault as a clause for messages, such as "the disk was overwritten by another program". */
const char *disk_fault_text(enum disk_fault_kind kind);

#endif
