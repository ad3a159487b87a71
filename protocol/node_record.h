/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A node record is what one node has seen of one mirror. The node keeps it on its local disk, and broadcasts
 * it (protocol/RECORDS).
 */
#ifndef PROTOCOL_NODE_RECORD_H
#define PROTOCOL_NODE_RECORD_H

#include "common/disk_name.h"
#include "protocol/disk/heartbeat.h"
#include "protocol/disk/slot.h"
#include "protocol/horizon.h"
#include "protocol/node_set.h"

#define RECORDED_DISKS (2 * LEGS)
#define NODE_RECORDS_MAX                                                                                     \
	1024 /* a daemon loads so many records, and beyond that keeps none of an ended mirror */

/*
 * A heartbeat normally carries the revision (stamp) of its node's local record of the mirror. This value is
 * higher than any, so that no record counts as up to date with the heartbeat.
 */
#define STAMP_FOREIGN UINT64_MAX

/* Special values of recorded_name.hash. This one says that the mirror's name is not known. */
#define NAME_UNRECORDED 0
#define NAME_LOST	1 /* the node has since used another mirror under this mirror's name */

struct recorded_disk {
	struct uuid id;
	bool is_in_sync;
	/* The disk may fall out of sync, and so lack writes, from the generation node_record.decision on. */
	bool is_leaving;
	uint64_t since_s; /* when the disk fell out of sync, or began to; 0: it has not */
	/* The count of a heartbeat of this node that the disk has acknowledged; 0: none. */
	uint64_t receipt;
	/*
	 * Set if heartbeats have shown the disk to be rolled back or overwritten. A device with this UUID is
	 * then refused, unless it has a heartbeat of `node` with a higher count than `count`, as the original
	 * of a rejected clone does.
	 */
	struct rejection {
		enum disk_fault_kind kind;
		node_id_t node;
		uint64_t count;
	} rejection;
};

struct node_record {
	struct uuid mirror;
	/*
	 * The revision of this record, which increases with each change while the mirror is active on the
	 * node; 0: it never was active.
	 */
	uint64_t stamp;
	/* The superblock generation at the start of the last epoch that the node has used. */
	uint64_t generation;
	/*
	 * The superblock generation that a proposed leg change would lead to; 0: no disk is about to fall out
	 * of sync.
	 */
	uint64_t decision;
	unsigned disk_count;
	/* The mirror's present and recent disks, the oldest first. */
	struct recorded_disk disks[RECORDED_DISKS];
	struct loss_alarm alarm;

	/* The remaining fields are zero in a record that release 0.5 has written. */
	uint64_t boot; /* the ID of the last boot in which the node has used the mirror */
	struct recorded_boot {
		uint64_t boot, stamp;
	} earlier;	    /* the previous such boot, which the disks show until the next heartbeat */
	node_set_t cluster; /* the nodes of this cluster when `stamp` was last raised */
	/* node_record_outside_count() of each leg when `stamp` was last raised. */
	uint32_t outside_counts[LEGS];
	struct horizon horizon;

	/*
	 * The name under which the node knows the mirror. It is zero in a record that release 0.6 has
	 * written.
	 */
	struct recorded_name {
		uint32_t hash;
		bool is_given; /* `create` or `rename` on this node has given the name */
		/*
		 * namesake_hash_disks() of the legs that had not failed when the node last used the mirror.
		 */
		uint32_t disks;
	} name;
};

/*
 * True if `record` should make room for a new one rather than `other`, which may be NULL. Only the records of
 * ended mirrors do, and first those that their node has not used for the longest time.
 */
static inline bool node_record_yields(const struct node_record *record, const struct node_record *other)
{
	return horizon_is_ended(&record->horizon) && (other == NULL || record->stamp <= other->stamp);
}

uint32_t node_record_hash_name(const char *name);

/*
 * Returns the entry that `create` and `rename` store in the node's local record for the name that they give.
 */
struct recorded_name node_record_given_name(const char *name);

/*
 * True if the node's local record is at least as recent as this heartbeat of the node, and so has forgotten
 * nothing. `record` may be NULL.
 */
bool node_record_covers(const struct node_record *record, const struct heartbeat *heartbeat);

/*
 * Returns a sum of the disk's heartbeat counts for all node IDs outside `record->cluster`. It changes when
 * another cluster uses the disk.
 */
uint32_t node_record_outside_count(const struct node_record *record, const struct heartbeats *disk);

/* Returns the last epoch that the node itself has used, with the disks that were in sync in it. */
struct horizon node_record_own_horizon(const struct node_record *record);

/* Returns the record's entry for the disk `id`, or NULL if it has none. */
const struct recorded_disk *node_record_disk(const struct node_record *record, const struct uuid *id);

/*
 * Returns the record's entry for the disk `id`, and adds one if necessary. If the record is full, the oldest
 * disk that `superblock` does not list is dropped, which invalidates earlier pointers to entries.
 */
struct recorded_disk *node_record_add_disk(struct node_record *record, const struct uuid *id,
					   const struct superblock *superblock);

void write_node_record(struct bytes_writer *writer, const struct node_record *record);
void read_node_record(struct bytes_reader *reader, struct node_record *ret_record);

/*
 * These encode and decode the file in which a node keeps its record of a mirror. The file of another node ID
 * or machine does not decode, except for the fact that the mirror no longer exists. A file that mirrorlogctl
 * has created is valid for any node.
 */
void node_record_encode(const struct node_record *record, node_id_t node, uint64_t machine,
			uint8_t ret_sector[SECTOR_BYTES]);
bool node_record_decode(const uint8_t sector[SECTOR_BYTES], node_id_t node, uint64_t machine,
			struct node_record *ret_record);

/* Decodes a record's file whichever node has written it. This is for mirrorlogctl, which knows no node ID. */
bool node_record_decode_any(const uint8_t sector[SECTOR_BYTES], struct node_record *ret_record);

/*
 * These update the content of a record's file, to say that the mirror no longer exists, or that it was given
 * a name. If `sector` holds no record of that mirror, they create one.
 */
void node_record_end(uint8_t sector[SECTOR_BYTES], const struct uuid *mirror);
void node_record_name(uint8_t sector[SECTOR_BYTES], const struct uuid *mirror, const char *name);

/*
 * The names under which the node last saw the mirror's disks, by leg index. The struct is stored unencoded
 * after the node's record in the same file, and is used only for display.
 */
struct last_names {
	struct last_name legs[LEGS];
};

#endif
