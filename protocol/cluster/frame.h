/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What daemons tell each other, in the order of corosync's CPG. A frame is a list of records, each of which
 * changes what everybody knows of its sender, and of nobody else (daemon/core/managed/node/replica.h).
 */
#ifndef PROTOCOL_FRAME_H
#define PROTOCOL_FRAME_H

#include <stddef.h>
#include <stdint.h>

#include "common/bytes.h"
#include "common/region_set.h"
#include "common/types.h"
#include "protocol/cluster/record_options.h"
#include "protocol/disk/fit.h"
#include "protocol/disk/heartbeat.h"
#include "protocol/disk/slot.h"
#include "protocol/disk/superblock.h"
#include "protocol/feature_flags.h"
#include "protocol/node_record.h"

#define FRAME_VERSION	2
#define FRAME_BYTES_MAX ((size_t)512 * 1024)

enum record_type {
	RECORD_NODE = 1, /* forget all that the sender said; its machine and boot */
	RECORD_MIRROR,	 /* the sender has this mirror active: its lock, its requests */
	RECORD_GONE,	 /* ... and has it no longer */
	RECORD_MARKS,	 /* regions that the sender has marked since, or no longer has marked */
	RECORD_RESYNC,	 /* regions that the sender has to copy since, or no longer has to */
	RECORD_DEAD,	 /* the sender knows that a boot of a node is dead */
	RECORD_COPYING,	 /* an administrator's limits for copying */
	RECORD_COMPLETE, /* in this view the sender has said everything */
	/* Extension records. Their type numbers on the wire are in the table in frame.c. */
	RECORD_FEATURES,    /* what the sender's daemon supports; follows NODE */
	RECORD_HEARTBEAT,   /* a challenge to prove which disks a mirror uses, or the answer */
	RECORD_STANDING,    /* the sender's kernel has mirrors that its daemon has not taken over yet */
	RECORD_VISIBILITY,  /* a request to look for a disk that is about to join, or the reply */
	RECORD_SURVIVOR,    /* the legs that the sender has checked since a request to fail the other one */
	RECORD_UPKEEP,	    /* the sender's automatic tasks, and what it wants the superblock to record */
	RECORD_ENDED,	    /* earlier incarnations of the sender that its slot header may still show */
	RECORD_RESERVATION, /* the sender's mirrorlogctl wants to prepare a disk, or may */
	RECORD_DRAINED,	    /* whether the sender can still write to a disk that is not a member */
	RECORD_PROGRESS,    /* the sender's queued writes complete, or its I/O hangs */
	RECORD_REMEMBERED,  /* the sender's node record of a mirror, which need not be active */
	RECORD_FROZEN,	    /* an incarnation of the sender has ended, but its leg devices may hold writes */
	RECORD_OPTIONS,	    /* those of the sender's daemon that concern other nodes; follows FEATURES */
	RECORD_OUTAGE,	    /* why legs are out, and why healing fails, as far as the sender has seen it */
	RECORD_LATENCY, /* the legs that lag behind others for the sender, and where the source may move */
	RECORD_ROLE,	/* the sender stands by, or is about to write; without this record it is a writer */
	RECORD_REFUSAL, /* a member is too old for the sender; a release that lacks this record then waits */
	RECORD_INQUIRY, /* a request to look for a disk that is about to be overwritten, or the reply */
	RECORD_UNSUPPORTED, /* only read: a required extension record that this release does not know */
	RECORD_END
};

struct record_node {
	uint64_t machine, boot;
};

/* What a member can do for a mirror. */
enum member_role {
	MEMBER_STOPPED,		 /* it writes nothing under this life any more */
	MEMBER_STOPPED_CAN_LEAD, /* the same, but it waits to lead `activate --degraded` */
	MEMBER_FOLLOWS,		 /* cannot lead a ballot at the moment */
	MEMBER_CAN_LEAD,
	MEMBER_ROLES_END
};

struct record_mirror {
	struct uuid mirror;
	uint64_t life;
	uint64_t regions;
	uint64_t generation; /* of the superblock that the sender goes by */
	struct window lock;
	struct window wanted;	   /* please drop your marks there: the sender wants to copy */
	struct leg_change request; /* the sender has seen a leg fail, or an administrator asks for a change */
	enum member_role role;
	uint64_t
	    stamp; /* version of the sender's slot that marks and resync bits were told of; 0: not all yet */
};

struct record_regions {
	struct uuid mirror;
	struct region_set added, removed; /* owned */
};

struct record_dead {
	node_id_t node;
	uint64_t boot;
};

struct record_copying {
	uint64_t stamp; /* the highest one counts */
	bool paused;
	uint64_t rate_bytes; /* a second, for each mirror; 0: no limit */
};

struct record_complete {
	uint32_t members[SLOTS_MAX]; /* ascending */
	unsigned count;
};

enum heartbeat_role { HEARTBEAT_INACTIVE, HEARTBEAT_JOINING, HEARTBEAT_ADMITTED, HEARTBEAT_ROLES_END };

struct record_heartbeat {
	struct uuid mirror;
	enum heartbeat_role role;
	uint64_t challenge; /* joining: a random number. Admitted: the XOR of those that `receipts` answer */
	struct heartbeat_receipt receipts[LEGS];
};

#define STANDING_BLOCKED_MAX 8

/* Replaces the sender's previous record of this type. */
struct record_standing {
	bool loading; /* a takeover is in progress, or device-mapper has not answered yet */
	unsigned
	    blocked_count; /* takeovers that cannot proceed; STANDING_BLOCKED_MAX + 1: more than are listed */
	struct uuid blocked[STANDING_BLOCKED_MAX];
};

/* Replaces the sender's previous record for this mirror. */
struct record_visibility {
	struct uuid mirror;
	uint64_t request; /* a random number; 0: the sender has no request */
	struct uuid disk;
	uint64_t reply; /* the request that `result` belongs to; 0: none */
	enum misfit result;
	uint64_t regions; /* for which the legs need room, if `disk` is the mirror's UUID */
};

/* Replaces the sender's previous record of this type. */
struct record_inquiry {
	uint64_t request;	 /* a random number; 0: the sender has no request */
	struct uuid fingerprint; /* of the disk; see daemon/port/disk/survey.h */
	struct uuid mirror;	 /* which the disk is to join; zero: none */
	uint64_t reply;		 /* the request that the rest belongs to; 0: none */
	bool is_in_use;
	enum misfit result;
};

/* Replaces the sender's previous record for this mirror. */
struct record_survivor {
	struct uuid mirror;
	uint64_t generation;
	bool works[LEGS];
};

enum upkeep_task { TASK_HEAL, TASK_VERIFY, TASKS_END };

enum failure_cause { CAUSE_NONE, CAUSE_ERROR, CAUSE_ADMINISTRATOR, CAUSES_END };

/* Replaces the sender's previous record for this mirror. */
struct record_upkeep {
	struct uuid mirror;
	bool claims[TASKS_END];		 /* the sender runs that task, or is about to */
	bool cancels_verify;		 /* on all nodes */
	enum failure_cause causes[LEGS]; /* of the sender's request to fail that leg */
	uint64_t generation; /* whose successor is to record the rest; 0: none, and the rest is zero */
	struct upkeep_settings settings;
	struct verify_result verify;
	bool has_flaws; /* to be recorded too; otherwise those of the superblock stay */
	struct flaws flaws;
};

/* Replaces the sender's previous record for this mirror. */
struct record_ended {
	struct uuid mirror;
	uint64_t lives[LEGS]; /* 0: none */
};

/* Replaces the sender's previous record for this mirror. */
struct record_reservation {
	struct uuid mirror;
	uint64_t
	    request; /* a random number; 0: none. The sender holds the reservation if the superblock has it */
	uint64_t drain;	     /* a random number that each member answers with DRAINED; 0: none */
	uint64_t generation; /* of the superblock whose members are exempt from the drain */
	struct uuid target;  /* disk_key() of the disk that is to be written; zero: it may be any */
};

enum drain_state {
	DRAIN_UNKNOWN,
	DRAIN_DONE,
	DRAIN_SUPERBLOCK, /* the sender uses an older superblock, or a disk is about to join */
	DRAIN_TABLES,
	DRAIN_IO, /* of its daemon, or of a previous one */
	DRAIN_TOOL,
	DRAIN_STATES_END
};

/* Replaces the sender's previous record for this drain. */
struct record_drained {
	struct uuid mirror;
	uint64_t drain;
	enum drain_state state;
};

/* Replaces the sender's previous record for this mirror. */
enum role {
	ROLE_WRITER,   /* the node has the mirror's device, or may create it */
	ROLE_CLAIMING, /* its slot header is about to say so, and it then checks those of the others */
	ROLE_STANDBY,  /* it has no device, or is removing it */
	ROLE_ENDED,    /* it has removed all devices for good, whatever the header of its incarnation says */
	ROLES_END
};

struct record_role {
	struct uuid mirror;
	enum role role;
};

struct record_progress {
	struct uuid mirror;
	uint32_t count;	   /* each change is progress; 0: none yet */
	leg_set_t hanging; /* on the sender */
	bool is_stuck;	   /* that hang keeps the sender from voting */
	bool is_well;	   /* reported only while a leg hangs on another node */
};

/* Replaces the sender's previous record for this mirror. */
struct record_remembered {
	bool is_stored; /* durably. Only kept up to date while a node has a leaving disk */
	struct node_record record;
};

#define OUTAGE_CAUSE_BYTES   120
#define OUTAGE_HEALING_BYTES 256

/* Replaces the sender's previous record for this mirror. The texts are only shown, and may be empty. */
struct record_outage {
	struct uuid mirror;
	char causes[LEGS][OUTAGE_CAUSE_BYTES];
	char re_add_failure[OUTAGE_HEALING_BYTES], spare_failure[OUTAGE_HEALING_BYTES];
	leg_set_t rejected, relayed; /* of the legs with a cause */
	uint64_t mailed;
};

/* Replaces the sender's previous record for this mirror. */
struct record_latency {
	struct uuid mirror;
	leg_set_t behind[LEGS]; /* the legs that are several times faster than this one */
	leg_set_t loaded;	/* by the sender's own I/O; empty unless a leg lags */
	leg_set_t successors;	/* that it would accept as the source */
	uint64_t generation; /* of their epoch, or of the proposal that the sender follows; 0 without any */
	leg_set_t chosen;    /* by a `set-source` that waits on the sender */
};

struct record_frozen {
	uint64_t incarnation;
	struct uuid mirror;
};

struct record {
	enum record_type type;
	union {
		struct record_node node;
		struct record_mirror mirror;
		struct uuid gone;
		struct record_regions regions; /* RECORD_MARKS, RECORD_RESYNC */
		struct record_dead dead;
		struct record_copying copying;
		struct record_complete complete;
		struct features features;
		struct record_heartbeat heartbeat;
		struct record_standing standing;
		struct record_visibility visibility;
		struct record_inquiry inquiry;
		struct record_survivor survivor;
		struct record_upkeep upkeep;
		struct record_ended ended;
		struct record_reservation reservation;
		struct record_drained drained;
		struct record_progress draining;
		struct record_outage outage;
		struct record_latency latency;
		struct record_remembered remembered;
		struct record_role role;
		struct record_frozen frozen;
		struct record_options options;
		uint16_t unsupported; /* the type number on the wire */
	};
};

/* Begin a frame: forget what is in the writer, put the frame's head. */
void frame_begin(struct bytes_writer *writer);

/* The caller keeps the frame below FRAME_BYTES_MAX: every daemon refuses a larger one, and misses its
 * marks. Ends the process when memory is short, and when the frame has become too large. */
void frame_put(struct bytes_writer *writer, const struct record *record);

struct frame_reader {
	struct bytes_reader bytes;
};

/* Returns 0, -EBADMSG, or -EPROTONOSUPPORT for a frame of another version. */
int frame_open(struct frame_reader *reader, const uint8_t *bytes, size_t size_bytes);

/* Read the next record, skipping optional ones of unknown types. Returns 1, 0 at the end, or -EBADMSG. With 1 the
 * caller ends it with record_fini(). */
int frame_next(struct frame_reader *reader, struct record *ret_record);
void record_fini(struct record *record);

/* The mirror that a record is about; NULL: no single one. */
const struct uuid *record_mirror(const struct record *record);

const char *record_name(enum record_type type);

#endif
