/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The interface between the cores and the ports: events go in, effects come out. There is one core for managed mirrors
 * (managed/core.h) and one for external tables (external/external.h). Unless stated otherwise, an effect with a token
 * has one answering event, which brings the token back, also when it fails.
 *
 * A core has no clock (each event brings the time), no random numbers but those it derives from `seed`, no file-scope
 * state, and calls no library of the cluster. The same events in the same order give the same effects, byte for byte.
 */
#ifndef DAEMON_CORE_CORE_H
#define DAEMON_CORE_CORE_H

#include <stddef.h>
#include <stdint.h>

#include "common/types.h"
#include "protocol/disk/fit.h"
#include "protocol/disk/heartbeat.h"
#include "protocol/disk/merge.h"
#include "protocol/disk/superblock.h"
#include "protocol/fencing.h"
#include "protocol/kernel/ulog.h"
#include "protocol/local/control.h"
#include "protocol/local/route_plan.h"
#include "protocol/local/table_plan.h"

struct last_names;

#define CORE_NS_PER_S UINT64_C(1000000000)

struct other_disk; /* protocol/namesake.h */

/* Of the core for external tables; see external/external.h. */
struct external_start;
struct external_inspection;
struct external_examination;
struct external_io_request;
struct external_io_result;
struct mirror_target;
struct target_layout;

/* --- events --- */

enum event_type {
	EVENT_STANDING, /* once, at start, before any EVENT_KERNEL: the mirrors that a former daemon has left on this host */
	EVENT_KERNEL,	  /* a decoded request of the kernel */
	EVENT_VIEW,	  /* who is in the group, and whether there is quorum, has changed */
	EVENT_DELIVER,	  /* a frame in the agreed order, own ones too */
	EVENT_NODE_DEAD,  /* fencing says that a boot of a node is dead */
	EVENT_FENCE_HELD, /* answers EFFECT_FENCE_HOLD: others can now learn of this node's death */
	EVENT_FOUND,	  /* answers EFFECT_FIND */
	EVENT_IO,	  /* answers EFFECT_READ, _WRITE, _FLUSH, _COPY */
	EVENT_TABLES,	  /* answers EFFECT_TABLES and EFFECT_ROUTE */
	EVENT_HEALTH,	  /* answers EFFECT_HEALTH; and by itself (token 0) after each device-mapper event */
	EVENT_HEALED,	  /* answers EFFECT_HEAL, also after EFFECT_HEAL_STOP */
	EVENT_IDLE_CHECKED, /* answers EFFECT_CHECK_IDLE */
	EVENT_SURVEYED,	    /* answers EFFECT_SURVEY */
	EVENT_STORED,	    /* answers EFFECT_STORE */
	EVENT_NODE_LIST, /* corosync's node list, whenever it was read. No leader of an external log acts before the first */
	EVENT_COMMAND, /* an administrator's command; EFFECT_ANSWER answers */
	EVENT_TIMER,   /* the core's deadline has passed */
	EVENT_DISTRUST, /* requests may have failed in the kernel, so a table may have written to one leg (hazard K21) */

	EVENT_COMMAND_ENDED, /* the client of the unanswered command with this token has gone. It still gets its answer */
	EVENT_STOPPING, /* for managed mirrors: the daemon exits soon, when core_hand_over_is_pending() allows it */

	/* For external tables only. */
	EVENT_START, /* once, before any EVENT_KERNEL: what the previous daemon has left. Cluster events may come earlier */
	EVENT_EXIT, /* the last event. A daemon without tables tells the group, so that nobody waits for its node */
	EVENT_TARGETS,	 /* answers EFFECT_LIST_TARGETS */
	EVENT_DEBT,	 /* answers EFFECT_DEBT, with `store_error` */
	EVENT_INSPECTED, /* answers EFFECT_INSPECT */
	EVENT_EXAMINED,	 /* answers EFFECT_EXAMINE */
	EVENT_TABLE_IO,	 /* answers EFFECT_TABLE_IO */

	EVENT_DEBT_FOUND, /* `debt` was read too late for EVENT_START. It precedes every EVENT_DEBT */
};

/*
 * The kernel's message about a failed request names no table. But the daemon normally receives that request all the same, so it
 * can exclude the tables that have sent none.
 */
struct distrust {
	bool is_suspicion; /* nothing shows a failure, but the messages that would are lost */
	uint64_t
	    since_ns; /* it concerns the tables with a request that affects data since this time; 0: all */
};

/* What a daemon leaves to the next one at an orderly exit. Only the core interprets it. It is borrowed, and may be empty. */
struct handover_note {
	const uint8_t *bytes;
	size_t size;
};

/* The values are stored in the run directory. */
enum service_state {
	SERVICE_UNKNOWN, /* if the mirror is suspended, a stop may have been reported */
	SERVICE_RUNNING, /* no stop has begun, so a suspend belongs to a reload */
	SERVICE_FROZEN,	 /* a stop may have been reported, and the leg devices may hold I/O */
	SERVICE_STATES_END,
};

/* The last member that has had a node ID. */
struct id_owner {
	uint64_t machine, boot;
};

#define SERVICE_INCARNATIONS 4

/* What the next daemon can learn neither from the kernel nor, if it lacks them, from the disks. */
struct service_note {
	enum service_state state;
	/* That the slot headers may show: the last one that has run, then the latest others. 0: none. */
	uint64_t incarnations[SERVICE_INCARNATIONS];
};

/* A mirror that device-mapper has, or whose disks a former daemon of this boot had open when it ended. Borrowed texts. */
struct standing_mirror {
	struct uuid mirror;
	const char *name;
	bool stands;	     /* device-mapper has it */
	bool lacks_top;	     /* but only the devices below NAME */
	bool leg_runs[LEGS]; /* its device has the table of a leg in sync, and is not suspended */
	struct device_number leg_disks[LEGS]; /* to which its leg devices write */
	bool is_suspended;		      /* the logged mirror is, as after a stop */
	bool handed_over;		      /* by the previous daemon; see core_hand_over() */
	struct handover_note note;
	struct heartbeat_receipt receipts[LEGS]; /* of the last EFFECT_REMEMBER; zero: none */
	uint64_t generation;			 /* likewise */
	struct service_note service;		 /* likewise */
};

/* Whether a disk has a SCSI persistent reservation. A device that takes no SCSI commands has none. */
enum scsi_reservation { SCSI_UNKNOWN, SCSI_UNRESERVED, SCSI_RESERVED };

/* A disk with a superblock that fits. `disk` is its number for effects until EFFECT_CLOSE. */
struct found_disk {
	uint32_t disk; /* never 0 */
	uint32_t major, minor;
	struct disk_traits traits;
	const char *path;     /* for people; borrowed */
	const char *wwid;     /* likewise; empty or NULL: it has none */
	const uint8_t *label; /* its first SUPERBLOCK_AREA_BYTES; borrowed */
	bool in_mirror;	      /* a leg device of this host maps it */
	/* Only a search with `checks_fencing` sets these. */
	bool has_unsafe_reservation; /* it has one, and corosync has two_node */
	enum scsi_reservation reservation;
};

/* Letters of `dmsetup status`; A: no error seen. */
struct mirror_health {
	char legs
	    [LEGS]; /* of NAME:logged, NAME:flush and NAME:direct, by index; 0: the table lacks that leg, or there is no such mirror */
	char reader
	    [2]; /* of NAME:read, for the leg that is read and for the retry; 0, 0: it is not a mirror */
};

struct event {
	enum event_type type;
	uint64_t now_ns; /* monotonic, counts suspend time (CLOCK_BOOTTIME) */
	uint64_t wall_s; /* seconds since 1970: for people */
	uint64_t token;	 /* of the effect that is answered */
	union {
		struct {
			const struct standing_mirror *mirrors;
			size_t count;
			const char *listing; /* the table helper's whole answer; only the loop reads it */
		} standing;
		struct ulog_request kernel;
		struct distrust distrust;
		/* The group as CPG and quorum agree on it. No members: not connected. */
		struct {
			const node_id_t *members; /* ascending */
			size_t count;
			bool quorate;
		} view;
		struct {
			node_id_t node; /* sender */
			const uint8_t *bytes;
			size_t size;
		} deliver;
		struct {
			node_id_t node;
			uint64_t boot;
			bool probe; /* as in the effect */
		} node_dead;
		struct {
			const struct found_disk *disks;
			size_t count;
			leg_set_t
			    overwritten; /* those of `mapped` that are readable, but have no superblock of the mirror */
			const struct other_disk *others; /* only after a search by name */
			size_t other_count;
		} found;
		/* `errors` are 0 or negative errnos, in the order of the effect's disks. */
		struct {
			int errors[LEGS];
			const uint8_t *bytes; /* READ: the extents, one after the other. WRITE: what was read
						 after it; NULL: nothing, or it could not be read */
			size_t size;
			bool salvaged; /* READ: some blocks were unreadable, see protocol/disk/salvage.h */
			bool is_write_through; /* READ with `checks_cache`; as in struct disk_traits */
			uint64_t
			    different_bytes; /* COPY: how much of the target was different, or unreadable; with
						     COPY_ALL 0 */
			uint64_t skipped_bytes; /* COPY_ALL: zeroes that needed no write */
			uint64_t
			    unreadable_bytes; /* COPY: where the source could not be read; 0: no such place */
			const struct merge_result *merge; /* COPY_MERGE, instead of all the above */
		} io;
		struct {
			int error;			     /* 0 or a negative errno */
			const char *text;		     /* says what failed; borrowed, never NULL */
			const struct route_result *shortcut; /* borrowed; NULL: nothing was reported */
		} tables, healed;
		struct {
			const char *name;
			struct mirror_health letters;
		} health;
		struct {
			bool
			    has_io; /* in flight: to a disk after its EFFECT_CLOSE, or from a former daemon */
			bool tool_runs;		   /* a mirrorlogctl of this node has the mirror's lock */
			struct device_number disk; /* one closed disk that has such I/O, if that is known */
		} idle;
		struct {
			enum misfit misfit; /* these three: as in daemon/port/disk/survey.h */
			const struct disk_traits *traits;
			bool is_in_use;
		} surveyed;
		int store_error; /* 0 or a negative errno */
		struct control_request command;
		const struct external_start *start;
		const struct stored_debt *debt;
		struct {
			const node_id_t *nodes;
			size_t count;
			bool has_short_timeouts; /* as in struct listed_nodes */
		} node_list;
		/* Of active and inactive tables, without those of managed mirrors. */
		struct {
			const struct mirror_target *items;
			size_t count;
		} targets;
		const struct external_inspection *inspected;
		const struct external_examination *examined;
		const struct external_io_result *table_io;
	};
};

/* --- effects --- */

enum effect_type {
	EFFECT_REPLY, /* answer the kernel */
	EFFECT_SEND, /* multicast to the group, agreed order. One at a time: the next only after the delivery of the
				 last, or a new view */
	EFFECT_FENCE_HOLD,    /* take this node's own persistent lock (hazard A9) */
	EFFECT_FENCE_RELEASE, /* drop it: no mirror is active, and no write in flight */
	EFFECT_FENCE_WATCH,   /* find out when that boot of that node is dead; EVENT_NODE_DEAD tells */
	EFFECT_FENCE_UNWATCH,
	EFFECT_FIND, /* look at the superblocks of all disks, open those of this mirror (by name, or by uuid when `name` is
			  empty). Waits until I/O of a former daemon to these disks has ended (hazard R2) */
	EFFECT_REMEMBER, /* that this mirror is in use here, or no longer is: a daemon that ends leaves it to the next one */
	EFFECT_REMEMBER_OWNER, /* of a node ID, for the next daemon if that inherits a mirror. No answer */
	EFFECT_STORE,  /* a node record, durably. One at a time for a mirror; the answer may never come */
	EFFECT_CLOSE,  /* a disk. What is in flight there ends, and is answered; the close is not */
	EFFECT_READ,   /* disks[0], the extents one after the other in their order */
	EFFECT_WRITE,  /* the same data to each disk that is not 0, side by side; durable when answered */
	EFFECT_FLUSH,  /* the write cache of each disk that is not 0 */
	EFFECT_COPY,   /* from disks[0] to disks[1]; it may be in write caches after that */
	EFFECT_TABLES, /* make the devices of a mirror stand as planned. One at a time for a mirror */
	EFFECT_ROUTE, /* change the route of the write shortcut; counts as EFFECT_TABLES. -EAGAIN: it is unchanged */
	EFFECT_HOLD_READS, /* the running helper for `tables` must resume no reads, and fails instead. No answer */
	EFFECT_HEALTH, /* ask device-mapper for the status of a mirror, and watch it from now on */
	EFFECT_FAIL_QUEUED, /* if the disk is a multipath map without paths, fail the I/O that it has queued. No answer */
	EFFECT_EXPEL, /* have fence.node fenced, unless fencing does not work or quorum would be lost. No answer */
	EFFECT_HEAL, /* prepare a disk for a failed leg, and command the leg change. One at a time for a mirror */
	EFFECT_HEAL_STOP,  /* end the one with this token early */
	EFFECT_CHECK_IDLE, /* what else on this node may write to disks of idle.mirror? */
	EFFECT_SURVEY,	   /* does this node see or use the disk with that fingerprint? One at a time */
	EFFECT_LOG,	   /* a line for the log of the daemon */
	EFFECT_ANSWER,	   /* to EVENT_COMMAND, with its token */

	/* For external tables only. A token is the ID that the core gave to a table, and is never 0. */
	EFFECT_LIST_TARGETS, /* list the `mirror userspace` targets of all devices, until that succeeds. One at a time */
	EFFECT_WAKE, /* make the kernel's worker run, by a read at `start_sector` that may block indefinitely. No answer */
	EFFECT_REMEMBER_FENCING, /* keep the mode of another node for the next daemon */
	EFFECT_FILE_REMOVE,	 /* unmap and delete the table file. No answer */
	EFFECT_DEBT, /* store, replace or erase a debt durably. The token is its key. One at a time for each */
	EFFECT_INSPECT, /* examine a prospective log device without writing to it */
	/* Read the legs' letters with a status query from another process, which causes GET_SYNC_COUNT and STATUS_INFO for each
	 * target of that device. One at a time for a device. */
	EFFECT_EXAMINE,
	EFFECT_TABLE_IO, /* an operation on the legs or the log device of a table */
};

enum copy_kind {
	COPY_ALL,
	COPY_COMPARE, /* write nothing, count what is different */
	COPY_MERGE,   /* protocol/disk/merge.h; `disks` go by leg */
};

enum heal_method { HEAL_RE_ADD, HEAL_SPARE, HEAL_METHODS_END };

struct extent {
	uint64_t offset_bytes;
	uint32_t size_bytes;
};

struct effect {
	enum effect_type type;
	uint64_t token;
	uint32_t disks[LEGS]; /* READ, WRITE, FLUSH, COPY; CLOSE: disks[0] */
	union {
		struct {
			uint32_t seq;
			luid_t luid;
			int error; /* 0 or a negative errno */
			const uint8_t *data;
			uint32_t data_bytes;
			bool request_follows; /* the kernel sends its next request right after this reply */
		} reply;
		struct {
			const uint8_t *bytes;
			size_t size;
		} send;
		struct {
			node_id_t node;
			uint64_t boot;
			/* Ask whether the node is idle in whatever boot. `boot` is then a serial number, and
			 * EFFECT_FENCE_UNWATCH follows the answer as well. */
			bool probe;
			/* Only the node list answers this probe. */
			bool lacks_proof;
			unsigned rank;	     /* so many other nodes run the fence program first */
			fencing_set_t modes; /* EFFECT_REMEMBER_FENCING */
		} fence;
		struct {
			struct uuid mirror;
			const char *name;    /* or a UUID; empty: look for `mirror` */
			struct uuid awaited; /* the search waits for this disk as for a leg; zero: none */
			struct device_number mapped[LEGS]; /* disks of inherited legs; zero: none */
			bool checks_fencing;		   /* the search is for a new activation */
		} find;
		struct {
			struct uuid mirror;
			const char *name;
			bool in_use;
			struct heartbeat_receipt receipts[LEGS];
			uint64_t generation; /* that each leg in sync has had; 0: none */
			struct service_note service;
		} remember;
		struct {
			node_id_t node;
			struct id_owner owner;
		} id;
		struct {
			const struct extent *extents;
			size_t count;
			const uint8_t *data; /* WRITE: the bytes of all extents, one after the other */
			/* WRITE: read from disks[after_disk] when all is durable on each; size 0: nothing */
			struct extent after;
			unsigned after_disk;
			bool checks_cache; /* READ: also ask the kernel whether the disk has one */
		} io;
		struct {
			enum copy_kind kind;
			uint64_t offset_bytes, size_bytes; /* the same on all disks */
			const struct merge_plan *plan;	   /* COPY_MERGE */
		} copy;
		struct {
			const char *name; /* of the mirror */
			struct device_number disk;
			struct device_number other; /* nothing is done if this is a map without paths, too */
		} queued;
		struct {
			const char *name; /* of the mirror */
			unsigned leg;	  /* its number */
			enum heal_method method;
		} heal;
		struct {
			struct uuid mirror;
			const uint8_t *sector;
			const struct last_names *names; /* for the next sector */
		} store;
		const struct table_plan *tables;
		const struct route_plan *route;
		struct {
			struct uuid mirror;
			struct uuid target; /* writes to a disk with another disk_key() do not count */
		} idle;
		struct {
			const char *uuid; /* of its log; NULL: erase it */
			const struct noted_legs *noted;
		} debt;
		struct uuid survey; /* the fingerprint */
		const char *health; /* name of the mirror */
		struct {
			int priority; /* LOG_ERR .. LOG_DEBUG of syslog(3) */
			const char *text;
		} log;
		struct {
			int error;	  /* 0 or a negative errno */
			const char *text; /* for the administrator; may be empty */
			struct control_result result;
		} answer;
		const struct target_layout *wake, *examine;
		struct {
			uint32_t major, minor;
			bool read_content; /* unless the device is suspended */
		} inspect;
		const struct external_io_request *table_io;
	};
};

#endif
