/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Frames of the CPG group for external tables. A frame is a version byte followed by records, which every
 * daemon applies in the order of delivery (daemon/core/external/replica.h).
 *
 * A record is its type in one byte, followed by those of these parts that the type has:
 *
 *   table     varint length of the log's UUID, the UUID, le64 ID of the sender's table
 *   geometry  varints: length and region size in sectors, 1 for a disk log or else 0, number of legs
 *   numbers   one or three varints
 *   modes     one byte, a fencing_set_t
 *   legs      le64 identities of nine legs and the log device, and one byte of enum member_flag
 *   masks     two le16 masks of legs
 *   regions   a region set (common/region_set.h)
 *   extension feature flags and skippable records (extension.h)
 *
 * A large set is split over several records of the same type. Releases 0.3 and 0.4 reject unknown types, so a
 * record of a later type travels as the only skippable record of an EXTENSION (protocol/FORMATS).
 */
#ifndef PROTOCOL_EXTERNAL_FRAME_H
#define PROTOCOL_EXTERNAL_FRAME_H

#include "common/region_set.h"
#include "protocol/disk/log_legs.h"
#include "protocol/extension.h"
#include "protocol/fencing.h"

#define EXTERNAL_FRAME_VERSION 1

/* The values are part of the format. */
enum external_record_type {
	/* About nodes. */
	XR_COMPLETE = 1, /* the sender has restated everything in this view */
	XR_EXIT,	 /* the sender exits without tables */
	XR_SUSPECTED,	 /* restated: node `value` left a view and may have tables */
	XR_CLEARED,	 /* restated: node `value` has exited or was confirmed dead */
	XR_CONFIRM,	 /* an administrator confirms that node `value` is dead */
	/* About a table of the sender. */
	XR_BUSY,    /* restated: I/O from before this view is in flight */
	XR_QUIET,   /* that I/O has ended */
	XR_MEMBER,  /* restated: a member of activation `value` */
	XR_IN_SYNC, /* restated: regions in sync */
	XR_COPYING, /* restated: a claim for the running kernel copy, which precedes all marks */
	XR_JOIN,    /* join; `value` is the ID for a new activation */
	XR_LEAVE,
	XR_FAILED,
	XR_MARK,
	XR_UNMARK,
	XR_DUE,	 /* regions need a resync */
	XR_WANT, /* writes wait for these regions */
	XR_LEAD, /* the oldest member has read the log device */
	XR_ACK,	 /* the leader has stored version `value` of the log */
	XR_NACK, /* it failed to store that version */
	XR_CLAIM,
	XR_COPIED,
	XR_RELEASE,
	/* It has no effect unless it has an incompatible flag, or carries one of the following. */
	XR_EXTENSION,
	XR_STATED,     /* the sender has restated its tables, and sends COMPLETE when all others have */
	XR_STANDING,   /* follows MEMBER or JOIN; `value` is the ID of the table's marks */
	XR_RECALLED,   /* the table has sent as DUE all that earlier views have left to resync */
	XR_OFFERED,    /* restated: the fencing modes that the absent node `value` may have */
	XR_LEGS,       /* follows MEMBER or JOIN, and replaces the table's last report */
	XR_INCOMPLETE, /* these legs lack data (rule 20) */
	/*
	 * The table does no I/O until region `value` is copied; without targets, it no longer asks for that
	 * (rule 22).
	 */
	XR_RESTORE,
	XR_RESTORED,   /* the leader has made that copy */
	XR_RESIGN,     /* the leader cannot write the log device, and becomes the last member */
	XR_UNREADABLE, /* the leader cannot read region `value` from the first leg */
	/*
	 * Restated: the sender has a pending resync for `debt_key`; with `value` 0 it no longer has one (rule
	 * 19).
	 */
	XR_OWED,
	/* The leader has stored the pending resyncs for `debt_key`, up to the announcement number `value`. */
	XR_PAID,
	XR_TYPES_END
};

enum member_flag {
	MEMBER_FAILS_OVER =
	    1, /* its legs were complete once, so after an error its kernel reads another leg in any region */
	MEMBER_STOPS_COPIES = 2, /* as the leader it copies nothing, and I/O should not wait for its reload */
	MEMBER_WRITES_FIRST_ONLY = 4, /* its kernel may write marked regions to the first leg alone */
	MEMBER_MISSES_WRITES =
	    8, /* that also applies to regions that are in sync, because a write or flush has failed */
	MEMBER_MEETS_BAD_SECTOR = 16,	/* as the leader it copies only the regions for which I/O waits */
	MEMBER_AVOIDS_FIRST_LEG = 32,	/* a write has failed there, so its kernel does not read it */
	MEMBER_HAD_FULL_COUNT = 64,	/* so a failed flush shows before its next write */
	MEMBER_SAW_COMPLETE_LEGS = 128, /* it has given up a copy beside a member that fails over */
};

/* What a member reports about its legs. */
struct leg_report {
	struct table_identities identities;
	uint64_t flags; /* enum member_flag */
};

/* The legs between which a region is restored, as masks. */
struct restore_legs {
	leg_mask_t source, targets;
};

/* All members of a log have the same geometry. */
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
	uint64_t previous; /* JOIN: the activation that this table was in before; 0: none */
	uint64_t excluded; /* JOIN: an activation that used other devices, and so must end first; 0: none */
	/* STANDING: the last position of the log that this table has led; 0: not established. */
	uint64_t established_at;
	uint64_t nonce;			   /* STANDING: makes the positions of this view unique */
	fencing_set_t modes;		   /* OFFERED, and STATED for the sender */
	struct leg_report report;	   /* LEGS */
	struct incomplete_legs incomplete; /* INCOMPLETE */
	struct restore_legs restore;	   /* RESTORE, RESTORED */
	uint64_t debt_key;		   /* OWED, PAID */
	struct region_set regions;
	struct extension extension; /* of a record that an EXTENSION has carried, only the feature flags */
};

uint64_t log_geometry_regions(const struct log_geometry *geometry);
bool log_geometry_equal(const struct log_geometry *a, const struct log_geometry *b);

/*
 * Append the version byte, or a record. `regions` replaces the set in the record; NULL stands for no regions.
 */
void external_frame_begin(struct bytes_writer *writer);
void external_frame_put(struct bytes_writer *writer, const struct external_record *record,
			const struct region_set *regions);

/* Returns 0, or -EPROTONOSUPPORT for a frame of another version. */
int external_frame_open(struct bytes_reader *reader, const uint8_t *bytes, size_t size_bytes);

/* Returns 1 with a record whose regions the caller frees, 0 at the end, -EBADMSG, or -EPROTONOSUPPORT for an
 * unknown incompatible feature. */
int external_frame_next(struct bytes_reader *reader, struct external_record *ret_record);

/* Replace an EXTENSION with the record that it carries, if that is of a known type. Returns 0 or -EBADMSG. */
int external_record_unwrap(struct external_record *record);

#endif
