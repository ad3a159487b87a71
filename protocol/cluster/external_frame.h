/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The messages (frames) of the CPG group for external tables. A frame is a version byte followed by records,
 * which every daemon applies in the order of delivery (daemon/core/external/replica.h).
 *
 * A record is its type in one byte, followed by those of these parts that the type has:
 *
 *   table     varint length of the log's UUID, the UUID, le64 ID of the sender's table
 *   geometry  varints: length and region size in sectors, 1 for a disk log or else 0, number of legs
 *   numbers   one or three varints
 *   modes     one byte, a fencing_set_t
 *   legs      le64 identities of nine legs and the log device, and one byte of enum member_flag
 *   masks     two or three le16 masks of legs
 *   regions   a region set (common/region_set.h)
 *   extension feature flags and skippable records (extension.h)
 *
 * A large region set is split over several records of the same type. Releases 0.3 and 0.4 reject unknown
 * types, so a record of a later type is wrapped in an XR_EXTENSION, whose content they skip
 * (protocol/FORMATS).
 */
#ifndef PROTOCOL_EXTERNAL_FRAME_H
#define PROTOCOL_EXTERNAL_FRAME_H

#include "common/region_set.h"
#include "protocol/disk/log_legs.h"
#include "protocol/extension.h"
#include "protocol/fencing.h"

#define EXTERNAL_FRAME_VERSION 1

/*
 * The types of record that daemons broadcast about external tables. The values are part of the wire format.
 */
enum external_record_type {
	/* Records about nodes. */
	XR_COMPLETE = 1, /* the sender has finished its checkpoint for the current CPG membership */
	XR_EXIT,	 /* the sender exits without tables */
	XR_SUSPECTED,	 /* in a checkpoint: node `value` has left the group, and may still have tables */
	XR_CLEARED,	 /* in a checkpoint: node `value` has exited or was confirmed dead */
	XR_CONFIRM,	 /* an administrator confirms that node `value` is dead */
	/* Records about a table of the sender. */
	/* In a checkpoint: I/O that the sender began before the membership changed is still in flight. */
	XR_BUSY,
	XR_QUIET, /* the I/O that the sender reported with XR_BUSY has ended */
	/*
	 * In a checkpoint: the table is resumed, and `value` is the ID of the log's activation (its unbroken
	 * period of use).
	 */
	XR_MEMBER,
	XR_IN_SYNC, /* in a checkpoint: the regions that the table knows to be in sync */
	/* In a checkpoint: the table's kernel is still copying this region, so all marks on it must wait. */
	XR_COPYING,
	/*
	 * The table is resumed and joins its log. If no other table uses the log, `value` becomes the ID of
	 * this period of use (activation).
	 */
	XR_JOIN,
	XR_LEAVE,
	XR_FAILED,
	XR_MARK,
	XR_UNMARK,
	XR_DUE,	 /* these regions need a resync */
	XR_WANT, /* writes wait for these regions, so the leader should copy them first */
	/* The first of the log's resumed tables has read the log device, and becomes the leader. */
	XR_LEAD,
	XR_ACK,	 /* the leader has stored version `value` of the log */
	XR_NACK, /* the leader has failed to store version `value` of the log */
	XR_CLAIM,
	XR_COPIED,
	XR_RELEASE,
	/*
	 * A wrapper for the following types, which older releases do not know. It has no effect unless it
	 * carries one of them, or has an incompatible feature flag.
	 */
	XR_EXTENSION,
	/*
	 * The sender has broadcast the state of its tables for the checkpoint, and sends XR_COMPLETE when all
	 * other daemons have too.
	 */
	XR_STATED,
	/*
	 * Follows XR_MEMBER or XR_JOIN. `value` identifies the table's marks, and changes when its daemon
	 * restarts or the table leaves the log.
	 */
	XR_STANDING,
	/*
	 * The table has broadcast, with XR_DUE, all regions that need a resync from before the membership
	 * change; the other dirty regions need none.
	 */
	XR_RECALLED,
	/* Release 0.8 sends the fencing modes of an absent node. The record is ignored. */
	XR_OFFERED,
	/*
	 * The identities and the state of the table's legs. It follows XR_MEMBER or XR_JOIN, and replaces the
	 * table's last such report.
	 */
	XR_LEGS,
	/* These legs are new, may lack acknowledged writes, or have failed (rule 20 of protocol/EXTERNAL). */
	XR_INCOMPLETE,
	/*
	 * A write has missed a leg, so the table does no I/O until the leader has copied region `value`
	 * between the legs in `restore`. A record without target legs withdraws the request (rule F of
	 * protocol/EXTERNAL).
	 */
	XR_RESTORE,
	XR_RESTORED, /* the leader has made the copy that XR_RESTORE asked for */
	/*
	 * The leader cannot write the log device, and moves behind all other tables of the log, so that the
	 * next one leads.
	 */
	XR_RESIGN,
	XR_UNREADABLE, /* the leader cannot read region `value` from the first leg */
	/*
	 * The sender has noted on its local disk that the legs of the log `debt_key` may differ and need a
	 * full resync. `value` numbers the announcement, and 0 withdraws it. It is repeated in each
	 * checkpoint (rule J of protocol/EXTERNAL).
	 */
	XR_OWED,
	/*
	 * The leader has stored the dirty bits that XR_OWED asked for, for the log `debt_key` and the
	 * announcements up to number `value`.
	 */
	XR_PAID,
	XR_TYPES_END
};

enum member_flag {
	/*
	 * The table's kernel was once told that all regions are in sync, so after an error on the first leg
	 * it reads another leg in any region.
	 */
	MEMBER_FAILS_OVER = 1,
	/*
	 * The table has had a failure after which it copies nothing as the leader.
	 */
	MEMBER_STOPS_COPIES = 2,
	/* The table's kernel may write marked regions to the first leg alone. */
	MEMBER_WRITES_FIRST_ONLY = 4,
	/*
	 * A write or flush has failed, so the table's kernel may write to the first leg alone even in regions
	 * that are in sync.
	 */
	MEMBER_MISSES_WRITES = 8,
	/* The table has met a bad sector, so as the leader it copies only the regions for which I/O waits. */
	MEMBER_MEETS_BAD_SECTOR = 16,
	/*
	 * The table's kernel was told that all regions are in sync, so it reveals a failed flush before its
	 * next write, by asking for the sync count again.
	 */
	MEMBER_HAD_FULL_COUNT = 64,
	/* Release 0.8 also sends the flags 32 and 128, which are ignored. */
};

/* What a resumed table broadcasts about its legs. */
struct leg_report {
	struct table_identities identities;
	uint64_t flags; /* enum member_flag */
};

/* The legs from and to which the leader copies a region after a write has missed a leg. */
struct restore_legs {
	leg_mask_t source, targets;
};

/* The parameters in which all resumed tables of one log must agree. */
struct log_geometry {
	uint64_t length_sectors, region_sectors;
	bool disk;
	unsigned leg_count;
};

struct external_record {
	enum external_record_type type;
	char uuid[LOG_UUID_BYTES]; /* empty in a record about nodes */
	uint64_t table;
	struct log_geometry geometry;
	uint64_t value;
	/* XR_JOIN: the ID of the log's last period of use that this table took part in; 0: none. */
	uint64_t previous;
	/*
	 * XR_JOIN: the ID of an activation (period of use) of the log that used other devices, and so must
	 * end before this table joins; 0: none.
	 */
	uint64_t excluded;
	/*
	 * XR_STANDING: a hash of the records that had changed the log when this table last acknowledged marks
	 * as its leader; 0: the table cannot keep the lead across a membership change.
	 */
	uint64_t established_at;
	/* XR_STANDING: a value that makes the hashes for `established_at` unique to this CPG membership. */
	uint64_t nonce;
	/* The fencing mode of the sender, in XR_STATED. */
	fencing_set_t modes;
	struct leg_report report;	   /* only in XR_LEGS */
	struct incomplete_legs incomplete; /* only in XR_INCOMPLETE */
	struct restore_legs restore;	   /* only in XR_RESTORE and XR_RESTORED */
	/* XR_OWED and XR_PAID: the key of the log that needs a resync, derived from its UUID. */
	uint64_t debt_key;
	struct noted_legs noted; /* only in XR_OWED */
	struct region_set regions;
	/*
	 * The content of an XR_EXTENSION. After external_record_unwrap() has replaced the record, only the
	 * feature flags remain.
	 */
	struct extension extension;
};

uint64_t log_geometry_regions(const struct log_geometry *geometry);
bool log_geometry_equal(const struct log_geometry *a, const struct log_geometry *b);

/*
 * These start a CPG message with its version byte, and append a record to it. `regions` is written in place
 * of `record->regions`; NULL stands for no regions.
 */
void external_frame_begin(struct bytes_writer *writer);
void external_frame_put(struct bytes_writer *writer, const struct external_record *record,
			const struct region_set *regions);

/* Starts reading a CPG message. Returns 0, or -EPROTONOSUPPORT if it has another format version. */
int external_frame_open(struct bytes_reader *reader, const uint8_t *bytes, size_t size_bytes);

/*
 * Reads the next record of a CPG message. Returns 1 with a record whose regions the caller must free, 0 at
 * the end, -EBADMSG, or -EPROTONOSUPPORT for an unknown incompatible feature.
 */
int external_frame_next(struct bytes_reader *reader, struct external_record *ret_record);

/* Replaces an XR_EXTENSION by the record that it wraps, if that is of a known type. Returns 0 or -EBADMSG. */
int external_record_unwrap(struct external_record *record);

#endif
