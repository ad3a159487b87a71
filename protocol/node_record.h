/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What one node has seen of one mirror. It is kept on that node, and broadcast (protocol/RECORDS). */
#ifndef PROTOCOL_NODE_RECORD_H
#define PROTOCOL_NODE_RECORD_H

#include "common/disk_name.h"
#include "protocol/disk/heartbeat.h"
#include "protocol/disk/slot.h"
#include "protocol/horizon.h"
#include "protocol/node_set.h"

#define RECORDED_DISKS	 (2 * LEGS)
#define NODE_RECORDS_MAX 1024 /* that a daemon loads */

/* In a heartbeat: no record covers it. */
#define STAMP_FOREIGN UINT64_MAX

/* In place of the hash of a name. */
#define NAME_UNRECORDED 0
#define NAME_LOST	1 /* the node has since used another mirror under that name */

struct recorded_disk {
	struct uuid id;
	bool is_in_sync;
	bool is_leaving;  /* it may lack writes from the record's `decision` on */
	uint64_t since_s; /* when it left, or began to; 0: it has not */
	uint64_t receipt; /* a heartbeat count that it has acknowledged to this node; 0: none */
	/*
	 * A device with this UUID is rejected unless it has a later heartbeat of that node, as the original
	 * of a clone does.
	 */
	struct rejection {
		enum disk_fault_kind kind;
		node_id_t node;
		uint64_t count;
	} rejection;
};

struct node_record {
	struct uuid mirror;
	uint64_t stamp;	     /* increases with each change while the mirror is active; 0: it never was */
	uint64_t generation; /* with which the last epoch that the node has used began */
	uint64_t decision;   /* the generation that a proposal would lead to; 0: no disk is leaving */
	unsigned disk_count;
	struct recorded_disk disks[RECORDED_DISKS]; /* the oldest first */
	struct loss_alarm alarm;

	/* Release 0.5 has none of the following, so they are zero. */
	uint64_t boot; /* the last one in which the node has used the mirror */
	struct recorded_boot {
		uint64_t boot, stamp;
	} earlier;		       /* the one before, which the disks show until the next heartbeat */
	node_set_t cluster;	       /* the nodes of this cluster at the last stamp */
	uint32_t outside_counts[LEGS]; /* node_record_outside_count() of each leg at that time */
	struct horizon horizon;

	/* Release 0.6 has no name either. */
	struct recorded_name {
		uint32_t hash;
		bool is_given;	/* by `create` or `rename` on this node */
		uint32_t disks; /* namesake_hash_disks() of the members when the node last used them */
	} name;
};

uint32_t node_record_hash_name(const char *name);

/* What `create` and `rename` record. */
struct recorded_name node_record_given_name(const char *name);

/* The record's node has written this heartbeat, and has forgotten nothing since. `record` may be NULL. */
bool node_record_covers(const struct node_record *record, const struct heartbeat *heartbeat);

/* Changes with each heartbeat of a node outside the record's cluster. */
uint32_t node_record_outside_count(const struct node_record *record, const struct heartbeats *disk);

/* The horizon of the last epoch that the node itself has used. */
struct horizon node_record_own_horizon(const struct node_record *record);

/* NULL if the record does not have it. */
const struct recorded_disk *node_record_disk(const struct node_record *record, const struct uuid *id);

/*
 * Adds it if necessary, in place of the oldest one that `superblock` does not name. Earlier results are
 * invalid then.
 */
struct recorded_disk *node_record_add_disk(struct node_record *record, const struct uuid *id,
					   const struct superblock *superblock);

void write_node_record(struct bytes_writer *writer, const struct node_record *record);
void read_node_record(struct bytes_reader *reader, struct node_record *ret_record);

/*
 * The file. That of another node or machine does not decode, except for the fact that the mirror has ended.
 * One that mirrorlogctl has created belongs to any node.
 */
void node_record_encode(const struct node_record *record, node_id_t node, uint64_t machine,
			uint8_t ret_sector[SECTOR_BYTES]);
bool node_record_decode(const uint8_t sector[SECTOR_BYTES], node_id_t node, uint64_t machine,
			struct node_record *ret_record);

/* For mirrorlogctl, which knows no node ID. */
bool node_record_decode_any(const uint8_t sector[SECTOR_BYTES], struct node_record *ret_record);

/*
 * These note in a file that the mirror has ended, or was given a name. If it is no record of that mirror, it
 * becomes one.
 */
void node_record_end(uint8_t sector[SECTOR_BYTES], const struct uuid *mirror);
void node_record_name(uint8_t sector[SECTOR_BYTES], const struct uuid *mirror, const char *name);

/*
 * How the node last saw the mirror's disks, by leg index. This follows the record in its file as it is, and
 * is only shown.
 */
struct last_names {
	struct last_name legs[LEGS];
};

#endif
