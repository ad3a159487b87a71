/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The simulator: cores of the daemon (daemon/core, unchanged) in one process and in virtual time, with models of
 * everything around them. README tells how to use it. One seed is one run, byte for byte.
 *
 * sim.c drives the queue of events. The models (group.c, host.c, disk.c, tables.c, users.c, admin.c, fault.c) plan
 * events and handle them. check.c judges after every event.
 */
#ifndef TESTS_SIM_SIM_H
#define TESTS_SIM_SIM_H

#include <setjmp.h>
#include <stdint.h>
#include <sys/queue.h>

#include "daemon/core/managed/core.h"
#include "daemon/core/managed/status.h"
#include "protocol/disk/slot.h"
#include "protocol/disk/superblock.h"
#include "protocol/local/table_plan.h"
#include "protocol/node_set.h"
#include "tests/model/corosync.h"
#include "tests/model/mapper.h"
#include "tests/sim/excuse.h"
#include "tests/sim/io_sampling.h"

#define SIM_NODES	 SLOTS_MAX
#define SIM_MIRRORS	 2
#define SIM_MIRROR_DISKS (LEGS + 1) /* at most: the legs and a spare */
#define SIM_DISKS	 (SIM_MIRRORS * SIM_MIRROR_DISKS)
#define SIM_HANDLES	 (SIM_DISKS * 3) /* in use, and found by a search and by a visibility check at once */
#define SIM_SNAPSHOT	 (SIM_DISKS + 1) /* number of the disk that holds a snapshot */
#define SIM_WATCHED	 8  /* regions of a mirror that have content; in all others the legs are equal */
#define SIM_BLOCKS	 2  /* of a region: each holds a number */
#define SIM_BIOS	 32 /* of users, on one node */
#define SIM_QUESTIONS	 16
#define SIM_DISCARDED	 (UINT64_C(1) << 63) /* in the value of a block */
#define SIM_COMMANDS	 8
#define SIM_EPOCHS	 64 /* whose superblocks are remembered */

#define US     UINT64_C(1000)
#define MS     UINT64_C(1000000)
#define SECOND UINT64_C(1000000000)
#define NEVER  UINT64_MAX

#define SETTLE_NS (600 * SECOND) /* after the last fault all is well by then */

enum sim_event_type {
	SIM_INPUT, /* an event reaches the core of a daemon */
	SIM_TIMER, /* core_deadline_ns() has passed */
	SIM_DAEMON_START,
	SIM_KERNEL, /* the threads of a kernel run */
	SIM_REPLY,  /* an answer of the daemon reaches the kernel */
	SIM_LEG,    /* I/O of a kernel reaches its disk */
	SIM_IO,	    /* I/O of a daemon goes on */
	SIM_FIND,   /* a daemon looks at all disks */
	SIM_HELPER, /* a table helper takes its next step */
	SIM_CYCLE,  /* another program suspends NAME:direct, or resumes it after that */
	SIM_ORDER,  /* a message of a node gets its place in the order */
	SIM_ITEM,   /* the next message of the order reaches a node */
	SIM_REFORM, /* corosync forms new rings */
	SIM_FENCE,  /* a lost node is fenced */
	SIM_USER,   /* users of a node read and write */
	SIM_ADMIN,  /* the administrator looks at a node */
	SIM_FAULT,  /* the next fault */
	SIM_NODE_DIE,
	SIM_NODE_BOOT,
	SIM_SPLIT,
	SIM_HEAL,
	SIM_COROSYNC_START,
	SIM_DISK_MEND,
	SIM_SCRIPT,
	SIM_LOOK, /* once a second: does somebody wait too long, is all well? */
	SIM_AIMED_FAULT,
	SIM_DISK_QUEUES, /* a multipath map queues again */
	SIM_LASTING,
	SIM_HEALER, /* the mirrorlogctl of a daemon starts */
	SIM_TOOL,   /* a mirrorlogctl takes its next step */
	SIM_TICK,   /* only makes time pass */
	SIM_CHANGE,
	SIM_EVENT_TYPES
};

struct sim_event {
	uint64_t at_ns;
	uint64_t due_ns, order; /* put off together, events keep their order */
	uint64_t life; /* of the node or its daemon when the event was planned: a later one does not get it */
	enum sim_event_type type;
	unsigned node; /* 0: none */
	uint64_t a, b, c, d;
	void *data; /* owned: freed with free(3) */
};

/* What the core gets, and the memory that it points to. */
struct input {
	struct area *areas;
	struct event event;
	uint64_t view;	     /* EVENT_VIEW */
	uint32_t bad_disks;  /* by bit of their number: it reports an error of these, or lacks them */
	uint32_t verdicts;   /* by bit of the mirror: it shows that this writer's slot was recovered */
	bool has_wrong_disk; /* EVENT_FOUND: one was wrong when the search read it */
	max_align_t more[];
};

/* --- disks --- */

struct block {
	uint64_t value;	    /* what a read brings */
	uint64_t durable;   /* what is left when power fails */
	node_mask_t cached; /* nodes whose flush makes `value` durable (hazard B7); 0: it is */
	bool unreadable;
	bool is_worn;			 /* a write does not make it readable */
	bool skipped_by_vote;		 /* its writer has voted to keep only this leg, without flushing it */
	bool lost;			 /* a write that the leg lacks since a flush failed */
	uint64_t damage, durable_damage; /* which fault has changed the content; 0: none. See damage.h */
};

/* cache.c */
struct cache_loss {
	bool was_copied;  /* a resync has read a block that it lacks */
	unsigned witness; /* the node whose flush has failed */
	uint64_t daemon;  /* the one that can know */
	uint64_t at_ns;
	uint64_t told_ns; /* when that daemon first got an error since; 0: not yet */
	bool while_rebuilding;
	bool is_final;	       /* an acknowledged write is gone from all legs in sync */
	uint64_t shared_with;  /* by number: the disks that have lost such a write with their own caches */
	bool is_interrupted;   /* the witness has died or lost the disk since */
	bool is_masked;	       /* the error went to a table that already showed one for this leg */
	bool has_failed_flush; /* an application of the witness has got such an error since */
	unsigned calm_s;       /* for how long the witness has been able to raise the alarm */
	leg_set_t backers;     /* the other legs that are expected to keep the writes */
	const char *excuse;    /* why the writes may be gone from all legs; NULL: they must not */
};

/* causes.c; a time of 0 means never */
struct disk_causes {
	node_mask_t blamed_by; /* nodes that have got an error from it, and may still act on that */
	uint64_t delivered_ns[SIM_NODES + 1]; /* when an error last reached the node, or was renewed */
	uint64_t settled_ns[SIM_NODES + 1];   /* when the node last left `blamed_by` */
	bool is_accused;		      /* there is a cause to fail its leg */
	bool was_member;
	uint64_t joined_epoch;
};

struct mirror_causes {
	node_mask_t requesters; /* nodes whose last report requests a leg change */
	uint64_t rest_ns;	/* when no leg change was last possible without a new cause */
	uint64_t generation;	/* the highest that was judged */
};

enum sighting { SEEN_WHOLE, SEEN_IN_PART, NOT_SEEN };

struct sim_disk {
	node_set_t torn_headers;
	uint32_t number;  /* from 1: the minor number too */
	struct uuid uuid; /* of its label */
	unsigned mirror;
	uint8_t *metadata;
	size_t metadata_bytes;
	size_t owned_bytes; /* the superblock blocks of the nodes that have a slot */
	struct block blocks[SIM_WATCHED][SIM_BLOCKS];
	node_mask_t broken, unflushable;	/* nodes whose I/O, whose flushes fail */
	enum sighting sightings[SIM_NODES + 1]; /* by each node's last search */
	node_mask_t unread_by; /* nodes that have not read its superblocks since they changed */
	bool troubled;	       /* has failed in any way */
	bool forgetful;	       /* says so once, and has lost what was in its cache */
	bool cache;
	struct disk_causes causes;
	struct cache_loss loss;
	uint64_t out_ns;		  /* when alarm.c last saw its leg failed */
	uint64_t sound_ns;		  /* and when it last saw it in sync without a later error */
	uint64_t error_ns[SIM_NODES + 1]; /* when each node last got an error from it; 0: never */
	uint64_t hang_ns[SIM_NODES + 1];  /* until when a request of each node last hung on it */
	uint64_t
	    failed_hang_ns[SIM_NODES + 1]; /* the end of the last hang that the node has turned into errors */
	uint64_t write_error_ns[SIM_NODES + 1]; /* when a write of its daemon last failed */
	uint64_t flush_error_ns;		/* when a flush of any node last failed */
	bool no_multipath;			/* nothing makes its hanging I/O fail */
	node_mask_t hung;			/* nodes whose I/O waits ... */
	uint64_t hung_until_ns;			/* ... until then */
	node_mask_t unqueued;			/* nodes whose multipath map fails what would wait */
	node_mask_t flush_fails_once;
	node_mask_t slow_for; /* nodes whose I/O takes longer ... */
	uint64_t slow_ns;     /* ... by this much */
	bool was_slow;
	uint64_t delayed_ns;	    /* when a request of a daemon last ended after more than 2 ms */
	bool was_damaged;	    /* by the fault itself, since it was blank */
	bool was_outvoted;	    /* in a merge, and the superblock does not show that yet */
	uint64_t chosen_ns;	    /* when a command last named it as the source; 0: none has */
	node_mask_t failed_writers; /* nodes for which a write, flush or discard has failed */
	uint64_t behind_ns;	    /* when it was last not in sync, or only the source was reliable */
	uint64_t salvaged_ns;	    /* when a read of a daemon last met an unreadable metadata block */
	bool has_bad_block;	    /* the metadata block at `bad_bytes` cannot be read until it is written */
	uint64_t bad_bytes;
	uint64_t bad_seen_ns; /* when a heartbeat read of its owner first met that block; NEVER: none has */
	uint64_t witnesses;   /* by bit: blocks that their owner has not read since it wrote its other */
	bool wrong;	      /* rolled back, overwritten or a clone */
	uint64_t written_generation; /* of the last superblock that a story has seen */
	/* truth.c */
	uint64_t given_up_under;  /* generation with which `activate --degraded` fails it; 0: none does */
	struct uuid given_up_for; /* the disk on which that command has run */
	uint64_t relied_regions;  /* in which some subset of the disks calls it in sync */
	/* replacement.c */
	struct uuid replaces; /* the disk that mirrorlogctl has prepared this one to replace; zero: none */
	leg_set_t succeeds;   /* it has that task from the disk of this leg */
	bool was_listed;
	bool was_in_sync;
	bool may_leave; /* its replacement has been in sync */
	/* The metadata decoded. */
	bool label_known, label_judged;
	leg_set_t kept;		/* by all open ballots */
	uint64_t failed_in;	/* the last epoch that a daemon has published with this disk as failed */
	uint32_t headers_known; /* by bit */
	bool has_label;
	bool label_ranked; /* by truth_label(), with these values: */
	struct {
		struct uuid uuid;
		bool wrong;
		uint64_t given_up_under;
	} ranked;
	struct superblock label;
	struct slot_header headers[SLOTS_MAX];
};

/* I/O of a daemon: EFFECT_READ, _WRITE, _FLUSH, _COPY. */
struct disk_io {
	TAILQ_ENTRY(disk_io) link;
	unsigned node, mirror;
	uint64_t daemon, begun_ns;
	enum effect_type type;
	uint64_t token;
	struct sim_disk *disks[LEGS];
	uint32_t handles[LEGS];
	int errors[LEGS];
	unsigned waiting; /* disks that have not answered */
	bool answered[LEGS];
	unsigned early_parts[LEGS]; /* that are planned before the last one */
	struct extent *extents;
	size_t extent_count;
	struct input *input; /* for the daemon; NULL: made at the end */
	uint8_t *bytes;	     /* in there: what is written, or was read */
	size_t size;
	struct extent after; /* is read from that disk when all is written; size 0: nothing */
	unsigned after_disk;
	bool reads_after, salvaged, checks_cache;
	/* EFFECT_COPY */
	enum copy_kind kind;
	uint64_t first_byte, end_byte;
	unsigned at;	/* next block: watched region * SIM_BLOCKS + block */
	bool has_value; /* it was read */
	uint64_t value, damage, different_bytes;
	struct merge_plan *plan; /* COPY_MERGE; `disks` go by leg, and `bytes` is the result */
};
TAILQ_HEAD(disk_ios, disk_io);

/*
 * What may be read from a block. Users write one value after the other, each greater than the one before; the lowest part
 * of a value says which block it belongs to.
 */
struct expected {
	uint64_t acknowledged; /* no leg that is good has an older one */
	uint64_t seen;	       /* by a read; the next one may not be older ... */
	uint32_t seen_on;      /* ... until this source fails. A move passes that on */
	uint64_t flushed;      /* after a loss of power no good leg has an older one */
	uint64_t last;	       /* that was ever written */
	unsigned writer;       /* node that wrote `acknowledged` ... */
	uint64_t written_ns;   /* ... and when that was done */
	bool discarded;	       /* anything may be read (hazard B15) */
	bool forfeit;	       /* copied from a wrong disk before its detection: stays `discarded` */
	uint64_t ended_ns;     /* when the last write ended, in any way */
	bool misread;	       /* a read in progress was served by a wrong disk, or found a lost block */
	bool locked;	       /* a user writes */
	unsigned readers;
};

/* The first superblock of an epoch that has reached a disk. */
struct published {
	uint64_t epoch;
	unsigned node;
	uint8_t sector[512];
};

/* history.c */
#define SIM_DECISIONS 1024

struct decision {
	uint64_t id;
	const struct decision *parent; /* NULL: it dates from before the run */
	leg_set_t lacking;	       /* the legs in sync that it has not reached */
};

/* alarm.c */
struct alarm_record {
	bool was_unreadable; /* in the only place that had it */
	bool is_due, is_allowed;
	bool was_interrupted, was_copied, was_masked; /* why a loss may have stayed silent */
	bool has_cause;				      /* a node has seen what a lost cache looks like */
	bool has_loss; /* an acknowledged write is gone from all legs in sync */
};

/* differences.c: of one block */
struct difference {
	enum { DIFFERENCE_NONE, DIFFERENCE_SHOWN, DIFFERENCE_KNOWN } stage;
	unsigned finder; /* the node whose verify has shown it */
	uint64_t daemon, known_ns;
	uint64_t kept; /* the `damage` of the copy that a repair must keep */
	unsigned calm_s;
	bool is_lasting;     /* the superblock has it, or must have it by now */
	bool may_be_dropped; /* its window has outlasted a verify that was cancelled or has failed */
	bool is_chosen, was_read_elsewhere;
	struct uuid lost_source;     /* has failed with the copy that was to be kept ... */
	uint64_t lost_in_epoch;	     /* ... then */
	uint64_t unwritten_until_ns; /* damage.c: users do not write it until then ... */
	bool spares_region;	     /* ... nor the rest of its region. The first region always gets writes */
};

/* roles.c */
struct mode_record {
	bool has_one_writer; /* at the last judgement */
	bool is_accepted; /* an accept record would end the shared mode, and no superblock has done so yet */
	uint64_t shared_ns; /* when it was last shared */
};

enum owed_role { OWES_NOTHING, OWES_WRITER, OWES_STANDBY };

struct role_record {
	bool has_top;		   /* NAME has a live table */
	bool precedes_late_ballot; /* NAME was created after such an accept record, whose request had gone */
	enum owed_role owed;	   /* after the last answer ... */
	uint64_t owed_by;	   /* ... of this daemon */
	uint64_t demoted_by;	   /* the daemon whose answer has left it without NAME; 0: none */
	uint64_t command_ns;	   /* when the last `promote` or `demote` arrived */
	uint64_t deposed_life;	   /* was recovered after a false verdict; 0: none was */
	uint64_t told_ns,
	    halted_ns;	    /* when its daemon has read that, and from when no I/O may succeed; 0: not yet */
	bool was_misjudged; /* in this boot */
};

struct sim_mirror {
	char name[MIRROR_NAME_BYTES];
	struct superblock label; /* as it was created */
	uint64_t regions;	 /* that its disks have room for */
	unsigned watched_count;
	region_t watched[SIM_WATCHED]; /* ascending */
	struct expected expected[SIM_WATCHED][SIM_BLOCKS];
	unsigned writes[SIM_WATCHED]; /* in flight to some disk */
	unsigned copies[SIM_WATCHED];
	struct mirror_causes causes;
	struct published published[SIM_EPOCHS];
	struct last_accept {
		bool had_consent;
		uint64_t forced_ballot; /* the highest whose accept record was written */
	} accepts[SIM_NODES + 1];
	struct alarm_record alarm;
	struct mode_record mode;
	struct superblock last_epoch; /* slow_legs.c */
	struct difference differences[SIM_WATCHED * SIM_BLOCKS];
	bool has_voted;	      /* a merge has met a majority and a minority */
	uint64_t degraded_ns; /* when `activate --degraded` last began or ended */
	uint64_t lag_ns, lag_changed_ns;
	uint64_t former_lag_ns;	    /* the longest one so far */
	uint64_t move_proposed_ns;  /* when this epoch first had a proposal to change the source; 0: never */
	uint64_t source_command_ns; /* move_pause.c: when a `set-source` was last seen waiting */
	struct decision decisions[SIM_DECISIONS];
	unsigned decision_count;
	const struct superblock *truth; /* the last results of truth_label() and truth_disk() */
	struct sim_disk *truth_disks[LEGS];
	struct {
		struct uuid disk, replaces;
	} tasks[LEGS]; /* replacement.c: of the last disk of each leg, which may have been wiped since */
	uint64_t wronged_ns; /* when one of its disks was last rolled back or overwritten; 0: never */
	uint64_t copied_ns;  /* when a copy last succeeded */
	bool touched;	     /* something on its disks has changed since the last check */
	uint64_t in_sync_ns; /* when all legs were last in sync, without a proposal */
	uint64_t proposed;   /* the highest generation that has proposed a leg change */
	uint64_t fault_ns;   /* when a disk was not well, or a leg change was under way */
};

/* --- a node --- */

/* A request of the kernel that no daemon has answered. */
struct request {
	TAILQ_ENTRY(request) link;
	struct ulog_request ulog;
	uint8_t data[KERNEL_REQUEST_BYTES];
	bool read; /* by a daemon */
};
TAILQ_HEAD(requests, request);

struct user_bio {
	uint64_t id; /* 0: unused; of a write: its value */
	enum kernel_bio_type type;
	unsigned mirror, watched, block;
	bool fua;
	bool is_unwatched;	      /* a write to a region without content */
	uint64_t hidden_ns;	      /* the part of its wait that a saturated leg accounts for */
	uint64_t visible_ns;	      /* from when the status must count its wait */
	uint64_t begun_ns, waited_ns; /* while nothing excuses it */
	uint64_t served_ns;	      /* of its device when it began */
	bool has_met_reconnect;	      /* it has waited while its kernel was reconnecting the log */
	bool is_excused_local; /* a local read has met legs that differ, under an exception of guarantee 4 */
	uint64_t owed_ns;      /* since the faults have ended */
	uint64_t stalled_ns;   /* of that, while guarantee 9 applies without an exception */
	enum excuse excuse;    /* the last reason for the difference */
	unsigned blockers;     /* the most nodes that were stuck at once while it stalled */
};

/* healer.c */
struct healer_run {
	uint64_t token; /* of EFFECT_HEAL; 0: none runs */
	uint64_t daemon, serial;
	unsigned number; /* of the leg */
	enum heal_method method;
	bool killed;
};

/* tool.c */
enum tool_job { TOOL_RE_ADD, TOOL_REPLACE, TOOL_ADD };

enum tool_step { TOOL_READS, TOOL_WIPES, TOOL_CLEARS_SLOTS, TOOL_WRITES_LABEL, TOOL_REQUESTS };

struct tool {
	uint64_t serial; /* 0: none runs */
	uint64_t healer; /* the serial of the healer_run that has started it; 0: an administrator has */
	unsigned node, mirror;
	unsigned number; /* of the leg that the disk is to become */
	enum tool_job job;
	leg_set_t replaces;   /* by number: the leg in sync that stays until then */
	struct uuid old_disk; /* of the leg that was named */
	struct uuid task;     /* the disk in sync that leaves once the new one is in sync */
	bool fails_first;     /* its command fails that leg */
	bool killed;
	enum tool_step step;
	enum control_request_type asked;
	uint64_t command, daemon; /* whose answer it waits for; 0: none */
	leg_set_t undrained;	  /* by number */
	node_mask_t
	    unseen; /* bit (node): nothing could show its activation when the reservation was granted */
	struct sim_disk *target; /* that the reservation names; NULL: none */
	struct sim_disk *disk;
	struct superblock label; /* for that disk */
};

/* writers.c; a time of 0 means never, or not now */
struct writer {
	uint64_t begun_ns;			 /* its first write since it has opened the disks */
	uint64_t active_ns;			 /* since when it has the devices */
	uint64_t heartbeat_ns[SIM_SNAPSHOT + 1]; /* by disk */
	bool has_twin; /* another machine has written a heartbeat under its node ID during this boot */
	node_mask_t outsiders; /* have written outside its group ever since its activation began */
};

/* monitoring.c */
struct leg_load {
	uint32_t total_ms;     /* of its completed writes, at the last sample */
	unsigned saturated;    /* samples that have found it so */
	uint64_t saturated_ns; /* the last of them */
};

/* mapper.c: the tables of a device, as the helper has loaded them */
/* The devices of one mirror on one node, and the helper that changes them. */
struct sim_device {
	union {
		struct mapper_devices mapper;
		struct { /* names for its `numbers`, in the order of the DEVICES */
			int legs[LEGS], zero, anchor, logged, flush, spread, reader, direct, route, standby,
			    number;
		};
	};
	uint64_t
	    local_by; /* the daemon whose helper has last loaded a table for local or spread reads; 0: none has */
	uint64_t built_by;		 /* the last daemon to see a table helper of its own end */
	uint64_t suspend_ns;		 /* when it was last seen suspended, or on the way there */
	uint64_t leg_suspended_ns[LEGS]; /* since when that leg device has been suspended; 0: it runs */
	uint64_t move_pause_ns;		 /* when a source change suspended it; 0: none has; NEVER: excused */
	uint64_t sampled_ns;		 /* when its statistics were last read */
	uint64_t blocked_ns;		 /* since when the samples have found it suspended; 0: it runs */
	uint64_t unreported_ns,
	    false_alarm_ns;    /* since when its state has been wrong in that way; 0: it is not */
	leg_set_t unread_legs; /* have been rebuilding since the last reload */
	struct leg_load loads[LEGS];
	unsigned bios;
	uint32_t discards;  /* that have ended since the boot */
	bool is_held;	    /* a helper has suspended the mirror, and no other has begun since */
	bool handed_over;   /* by the last daemon */
	uint8_t note[1024]; /* that it has left; a longer one is cut short */
	size_t note_bytes;
	bool remembered; /* the daemon has it in use, or had when it died */
	struct service_note service;
	struct heartbeat_receipt receipts[LEGS]; /* that it has remembered */
	uint64_t generation;			 /* likewise */
	bool closed;				 /* users have left it: it is to be deactivated */
	bool is_unmounted;			 /* the same for a demotion */
	bool stands_by; /* a helper has completed the devices below NAME, and was told not to create NAME */
	struct role_record role;
	uint64_t error_ns;		 /* when a user last got an error */
	uint64_t served_ns;		 /* when a write last succeeded */
	uint64_t reported_error_ns;	 /* when the status of its table last showed the daemon an error */
	unsigned refusals;		 /* of the last commands to activate it */
	char refusal[STATUS_TEXT_BYTES]; /* the last one */
	uint64_t rest_until_ns;		 /* it stays inactive */
	unsigned reconnects;		 /* kernel threads that are reconnecting its log */
	struct helper *helpers;		 /* the first one is at work, the others wait until it has ended */
	uint64_t command;		 /* of the helper, 0: none */
	/* Questions for the status, the first one under way. 0: nobody has asked, but something has happened. */
	uint64_t health[SIM_QUESTIONS];
	unsigned health_count;
	bool watched;
	bool asking;	 /* a status command runs for the first question */
	bool asks_flush; /* that question has the status of NAME:logged, and needs that of NAME:flush */
	uint64_t deferring_until_ns; /* see health_plan_begins(); 0: events do not wait */
	bool has_deferred_event;
	struct mirror_health answered; /* last */
	struct mirror_health letters;  /* that the first question has found so far */
	uint64_t health_channel_ns; /* no answer is older than the one before; see daemon/port/dm/health.c */
	struct writer writer;
	struct healer_run healer;
	struct tool tool;
	uint64_t window_ns; /* request_rate.c */
	unsigned window_requests;
	uint64_t window_marks;
	struct slot_progress {
		uint64_t life, entered_ns, locked_ns;
		region_t locked_first, locked_end;
	} slot_progress;
	bool has_ended_verify; /* differences.c: early */
	uint64_t
	    lost_read_ns; /* since when reads have failed on the only leg, which is still broken; 0: none has */
};

static_assert(offsetof(struct sim_device, number) ==
	      offsetof(struct sim_device, mapper.numbers[DEVICE_MIRROR]));

/* It has NAME, or is a standby. */
static inline bool sim_has_devices(const struct sim_device *device)
{
	return device->number >= 0 || device->stands_by;
}

static inline bool sim_is_mounted(const struct sim_device *device)
{
	return !device->closed && !device->is_unmounted;
}

enum helper_thread { THREAD_DIRECT, THREAD_FLUSH, HELPER_THREADS };

/* A process that changes the devices of one mirror. It lives longer than its daemon. */
struct helper {
	struct helper *next;
	uint64_t daemon, token;
	struct table_plan plan;
	struct route_plan *route; /* in the same memory; NULL: it has only `plan` */
	struct route_result result;
	struct process *process; /* helper.c; NULL: it has not begun */
	int command_error;	 /* of its last command */
	uint64_t
	    thread_commands[HELPER_THREADS]; /* the suspend that each further thread waits for; 0: none */
	bool is_doomed;			     /* it is killed before its next command */
	bool has_met_fault;
	bool has_resumed_top, is_removing; /* its last command */
	bool holds_reads;		   /* its daemon has told it not to resume NAME:read */
	bool follows_verdict;		   /* roles.c: its daemon had read that its slot was recovered */
	bool reloads;			   /* it has begun to load a table for NAME:logged */
};

/* The answer to the command that was given last. */
struct admin_reply {
	uint64_t awaited; /* its token; 0: it is answered */
	int error;
	char text[STATUS_TEXT_BYTES];
};

struct open_disk {
	uint32_t handle;
	struct uuid uuid;  /* that the disk had when it was opened */
	unsigned leg;	   /* likewise */
	leg_set_t numbers; /* that the leg has had since */
	struct sim_disk *disk;
};

/* The work of a daemon. Each extent on each disk is a request; a copy is one, without bytes. */
enum cost { COST_REQUESTS, COST_BYTES, COST_FRAMES_SENT, COST_FRAMES_DELIVERED, COST_FRAME_BYTES, COSTS };

/* Machines talk to and fence only those with the same value. */
enum sim_cluster { CLUSTER_HOME, CLUSTER_OTHER, CLUSTER_CUT_OFF, CLUSTER_SPARE, CLUSTERS };

/* setup_faults.c; a disk is given by its number, and 0 is none */
struct setup_faults {
	unsigned read_only_disk, short_disk, reserved_disk;
	bool has_multipath, lacks_module, cannot_record, is_inspected;
	enum damage_kind damage;
};

#define SLOW_NS (50 * MS) /* an I/O or a search that takes longer counts as slow */

struct sim_node {
	unsigned id; /* the number of the machine; see machines.h */
	node_id_t node_id;
	uint64_t machine_id;
	uint64_t first_boot; /* with these two */
	enum sim_cluster cluster;
	uint64_t misjudged_boot; /* it ran until its death although it was reported as fenced; 0: none did */
	uint64_t cut_off_ns;	 /* when this boot was last cut off; 0: never */
	bool stays_off, stays_inactive; /* until a change has got further */
	bool up;
	uint64_t boot, life; /* `life` changes when it boots and when it dies */
	struct kernel *kernel;
	uint64_t kernel_soon_ns, kernel_later_ns; /* when it is planned to run; NEVER: not */
	struct requests requests;
	struct sim_device devices[SIM_MIRRORS];
	struct user_bio bios[SIM_BIOS];
	struct setup_faults setup;
	bool die_at_write;
	bool removal_fails; /* once, after the first leg device is gone */
	int64_t clock_skew_s;
	uint64_t slow_superblock_ns; /* its next write of a superblock takes this long; 0: it is not slow */
	uint64_t slow_metadata_ns;   /* the same for any metadata */
	unsigned failing_load;	     /* by a script: counts down to the table load that fails */
	unsigned doomed_helpers;     /* so many of the next table helpers are killed */
	uint64_t table_error_ns;     /* when a step of its table helper last failed by a fault */
	uint64_t helpers_paused_until_ns, searches_paused_until_ns;
	uint64_t slow_tool_ns;	 /* its mirrorlogctl takes this much longer for each step */
	unsigned script_block;	 /* of a region, that the I/O of a script goes to */
	unsigned reads, flushes; /* of users, that have succeeded */
	struct sim_record {
		uint8_t cached[SECTOR_BYTES], durable[SECTOR_BYTES];
		uint64_t token; /* of the last store */
	} records[SIM_MIRRORS];
	uint64_t costs[COSTS], longest_write_ns; /* scale.c reads and resets them */
	uint64_t pace_ns;
	uint64_t changed_ns;   /* request_rate.c */
	bool reads_wrong_disk; /* in the event that its core has got last */
	/* daemon */
	struct core *core;
	uint64_t daemon; /* changes when it starts and when it dies */
	uint64_t started_ns, paused_until_ns;
	uint64_t slow_until_ns; /* its last slow I/O ends */
	uint64_t hung_until_ns; /* its last I/O that takes seconds ends */
	uint64_t timer_ns;	/* the next one that is planned; NEVER: none */
	bool listening;		/* the socket is open, perhaps without a daemon */
	unsigned kill_after;	/* effects */
	bool kill_at_io;
	struct open_disk open[SIM_HANDLES];
	uint64_t kernel_channel_ns, cpg_channel_ns;
	bool sending; /* EFFECT_SEND was not delivered yet */
	struct sim_command {
		uint64_t token; /* 0: unused */
		enum control_request_type type;
		bool degraded;
		bool has_ended;	      /* the daemon was told that its client has gone */
		uint64_t patience_ns; /* from its arrival until it is interrupted; 0: it is not */
		uint32_t lost_disks;  /* that had failed, and that this node could not reach at the command */
		unsigned mirror;
		uint64_t arrived_ns; /* roles.c; the next two describe that moment */
		bool had_top, ends_sharing;
	} commands[SIM_COMMANDS]; /* of administrators, not answered yet */
	struct admin_reply reply;
	/* corosync */
	struct corosync_node *corosync;
	unsigned component; /* of the network */
	uint64_t core_view; /* the one that the core knows */
	/* fencing */
	enum fencing fencing;		    /* of its last daemon */
	fencing_set_t heard[SIM_NODES + 1]; /* the modes that others have announced to this daemon */
	uint64_t program_ns[SIM_NODES + 1]; /* until then its fence program runs for that node */
	uint64_t met[SIM_NODES + 1];	    /* the machine ID that this daemon has last heard, by node ID */
	struct id_owner owners[SLOTS_MAX];  /* in its run directory */
	bool lock_wanted;
	uint64_t lock_boot;    /* the boot that holds the node's lock, 0: none */
	uint64_t quorate_boot; /* the last one that was in a ring with quorum */
	uint64_t fenced_boot;  /* the last one that was fenced, or died and was seen to be dead */
	struct {
		unsigned node;
		uint64_t boot;
	} watches[SIM_NODES * 2];
	unsigned watch_count;
	uint64_t probes[SLOTS_MAX + 1]; /* serial numbers, by node; 0: none */
};

/* --- a run --- */

enum fault_kind {
	FAULT_KILL,	 /* a daemon dies */
	FAULT_PAUSE,	 /* a daemon stands still */
	FAULT_NODE,	 /* a node dies */
	FAULT_PARTITION, /* the network splits */
	FAULT_COROSYNC,	 /* corosync restarts */
	FAULT_POWER,	 /* all nodes die at once, and what was in a write cache is lost */
	FAULT_DISK,	 /* a disk fails, on one node or on all */
	FAULT_SECTOR,	 /* a block cannot be read */
	FAULT_METADATA,	 /* a block of the metadata cannot be read */
	FAULT_HANG,	 /* a disk does not answer for a while, on one node or on all */
	FAULT_SLOW,	 /* a write of metadata takes seconds */
	FAULT_CLOCK,	 /* a clock steps */
	FAULT_CACHE,	 /* a disk loses its write cache */
	FAULT_BALLOT,	 /* no event: the other faults are aimed at the writes of a leg change */
	FAULT_TABLE,	 /* no event: operations of the table helper fail */
	FAULT_HELPER,	 /* no event: the table helper is killed between two operations */
	FAULT_SOCKET,	 /* no event: the netlink socket dies with the daemon */
	FAULT_LIFE,	 /* no event: administrators deactivate, fail, replace, verify */
	FAULT_RECORD,	 /* no event: see node_records.c */
	FAULT_LAG,	 /* no event: see slow_legs.c */
	FAULT_DAMAGE,	 /* no event: see damage.c */
	FAULT_MISTAKE,	 /* a node that lives is confirmed dead */
	/* wrong_disk.c */
	FAULT_ROLLBACK,
	FAULT_CLONE,
	FAULT_OVERWRITE,
	FAULT_KINDS
};

#define WRONG_DISK_FAULTS (1u << FAULT_ROLLBACK | 1u << FAULT_CLONE | 1u << FAULT_OVERWRITE)

enum incident_moment { MOMENT_ANY, MOMENT_HEARTBEAT, MOMENT_INACTIVE, MOMENT_POWER_CUT, MOMENTS_END };

/* One of those faults, from its plan until the wrong disk is gone. */
struct incident {
	enum { INCIDENT_NONE, INCIDENT_PLANNED, INCIDENT_READY, INCIDENT_STRUCK, INCIDENT_CLONE_SHOWN } stage;
	enum fault_kind kind;
	enum incident_moment moment;
	unsigned leg;
	leg_set_t numbers; /* that the leg has had during the incident */
	struct sim_disk *disk;
	uint64_t due_ns;
	uint64_t elapsed_ns[SIM_NODES + 1], counted_ns; /* of each node's detection window, up to that time */
	bool snapshot_inactive; /* the snapshot is taken while no node has the mirror active */
	bool steady, written, outside_window;
	node_id_t rewriter; /* has begun to rewrite the unreadable block that hid it */
	node_mask_t
	    old_nodes;	     /* have had the mirror in use since the snapshot, later since the fault struck */
	node_mask_t writers; /* have written data since the snapshot */
	uint64_t rejected_by[SIM_NODES + 1]; /* the daemon that has rejected the disk */
	node_mask_t informed;		     /* have rejected or refused the disk, under any daemon */
	unsigned joiner, peer;		     /* the node that sees the clone, and an active one */
	uint64_t view;
	bool unanswered; /* the peer may have been unable to answer the challenge */
};

/* lasting.c */
struct lasting {
	enum { LASTING_AWAITED, LASTING_NOW, LASTING_OVER } stage;
	node_mask_t near, far; /* nodes that must be served, and the others */
	leg_set_t near_legs[SIM_MIRRORS];
	uint64_t begun_ns;
	bool accepts_leg;		/* an administrator may continue with the near legs */
	bool has_conceded[SIM_MIRRORS]; /* see note_concessions() */
};

/* changes.c */
struct changes {
	unsigned remaining; /* including the one under way */
	unsigned kind, subject;
	unsigned step;	  /* from 1; 0: between two changes */
	uint64_t step_ns; /* when it began */
	bool is_orderly;  /* it deactivates the mirrors before it powers off a machine */
	bool sets_start_after;
	uint32_t lost_disks; /* by bit of their number */
	node_mask_t exposed; /* machines that only their heartbeats protect */
};

/* model.c */
struct model {
	struct fault_log log;
	uint64_t troubled_ns; /* when a fault last began, or an active node lacked its daemon or a disk */
	struct lie {
		uint64_t begun_ns; /* 0: none awaits its detection */
		enum fault_kind kind;
		unsigned node;
		const struct sim_disk *disk;
		bool was_member, has_struck;
	} lie;
	enum fault_kind awaited;
	uint64_t awaited_until_ns;
};

struct sim_options {
	uint64_t seed;
	enum fault_scope scope;	       /* SCOPES: a mixed seed draws it */
	unsigned nodes_min, nodes_max; /* the seed says which */
	uint64_t steps;		       /* events before the faults stop */
	uint32_t faults;	       /* by bit of enum fault_kind */
	uint32_t changes;	       /* by bit of the index in CHANGE_NAMES */
	bool trace;
	bool mixed;		     /* the seed has yet to draw the other options */
	bool heal;		     /* spares and automatic re-add are on, whatever the seed */
	bool small;		     /* one mirror of two regions */
	bool one_leg;		     /* mirrors are created with a missing leg */
	bool legs;		     /* mirrors have two to four legs, and gain and lose some */
	bool no_loop;		     /* the nodes have no loop driver, so mirrors have no cache anchor */
	bool reserve;		     /* mirrors are created on half of their disks */
	bool sites;		     /* the legs get sites, and the nodes read locally */
	bool spread;		     /* the nodes spread their reads */
	bool one_writer;	     /* administrators end the shared mode, and move the writer's role */
	bool hold;		     /* the faults that are in force at the end last for a while */
	uint64_t limit;		     /* give up after so many events, 0: never */
	const struct script *script; /* NULL: a random run */
	const struct lasting_kind *lasting;  /* NULL: none */
	const struct seed_excuse *forbidden; /* its use fails the run; NULL: none */
};

struct sim {
	struct sim_options options;
	struct random random;
	uint64_t now_ns, order, steps;
	uint64_t
	    effects; /* steps that have changed a disk or a device, or have told another party something */
	struct sim_event **heap;
	size_t heap_count, heap_room;
	unsigned node_count; /* machines, including spare ones; also the slots of a mirror */
	bool has_spares;
	node_set_t node_lists[CLUSTERS];
	struct changes changes;
	struct model model;
	struct sim_node nodes[SIM_NODES + 1]; /* by id, from 1 */
	unsigned mirror_count, mirror_disks;
	struct sim_mirror mirrors[SIM_MIRRORS];
	struct sim_disk disks[SIM_SNAPSHOT + 1]; /* by number, from 1 */
	struct incident incident;
	struct sample_clock sample_clock;
	struct disk_ios ios;
	struct corosync corosync;
	uint64_t next_number;
	bool two_node, socket_kept, alone;
	bool fencing;	    /* all nodes use DLM */
	bool mixes_fencing; /* a daemon may start with another mode than the cluster's */
	enum fencing mode;  /* the cluster's */
	uint64_t fence_delay_ns;
	uint64_t token_ns;	 /* corosync takes this much longer than 2 s to notice a loss */
	unsigned aim_percent;	 /* of the writes of a leg change that a fault is aimed at */
	bool opens_fail;	 /* no disk that fails can be opened for a table */
	uint64_t users_until_ns; /* they go on until then, although the faults have stopped */
	struct lasting lasting;
	struct core_config limits;
	uint64_t hold_from_ns,
	    hold_until_ns;		/* no fault begins or ends, and no administrator acts, in that time */
	uint64_t changed_ns, advice_ns; /* the last change for all nodes, and the last check of advice */
	bool is_trial;			/* this process is a copy in which advice is followed */
	bool settling, finished;
	bool restless;		 /* an administrator takes disks out and brings others all the time */
	uint64_t broken_disk_ns; /* when a disk was last broken for some node */
	uint64_t group_fault_ns; /* when a daemon was last outside the group, or the ring was changing */
	uint64_t settle_until_ns, well_since_ns;
	jmp_buf *failure;
	char failure_text[1024];
	char told[SIM_NODES + 1][160]; /* last line of the story, by node (script.c) */
	int failure_guarantee;
	enum failure_class failure_class;
	uint64_t trace_hash;
	bool seeks_route;     /* see sim_is_in_lull() */
	uint64_t least_steps; /* before the faults end, so that they meet the first route */
	uint64_t writes, routed_writes, degraded_routed_writes; /* of users, that have succeeded */
	bool ends_with_alarm, ends_with_needless_alarm;
	uint64_t local_reads;
	uint32_t crossings;		/* by bit of enum crossing */
	uint64_t move_proposals, moves; /* of the source: writes of the former, and decisions */
	uint64_t excuses[EXCUSES];	/* how often each was used */
};

static inline unsigned sim_first_disk(const struct sim *sim, unsigned mirror)
{
	return 1 + mirror * sim->mirror_disks;
}

static inline unsigned sim_disk_count(const struct sim *sim)
{
	return sim->mirror_count * sim->mirror_disks;
}

/* sim.c */
uint64_t sim_random(struct sim *sim);
uint64_t sim_below(struct sim *sim, uint64_t end); /* 0 in a script, as all that is random there */
uint64_t sim_between(struct sim *sim, uint64_t low, uint64_t high);
bool sim_chance(struct sim *sim, unsigned percent);
uint64_t sim_latency(struct sim *sim, uint64_t typical_ns);
uint64_t sim_number(struct sim *sim); /* one that nobody had */
unsigned sim_mirror_named(struct sim *sim, const char *name);
void *sim_alloc(size_t size_bytes); /* zeroed */
struct sim_event *sim_plan(struct sim *sim, enum sim_event_type type, unsigned node, uint64_t delay_ns);
void sim_plan_again(struct sim *sim, struct sim_event *event, uint64_t at_ns);
void sim_event_free(struct sim_event *event);
/* A line of the trace. */
void sim_trace(struct sim *sim, unsigned node, const char *format, ...) __attribute__((format(printf, 3, 4)));
/* For the trace: the states by index, as in "good - out". */
const char *sim_legs_text(const struct superblock *label, char ret_text[64]);
/* Guarantee 0: the contract of core.h, or the simulator itself. */
[[noreturn]] void sim_fail(struct sim *sim, int guarantee, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* The same, for a failure that is not of the usual class of its guarantee. */
[[noreturn]] void sim_fail_as(struct sim *sim, enum failure_class kind, int guarantee, const char *format,
			      ...) __attribute__((format(printf, 4, 5)));
uint64_t sim_before(uint64_t at_ns, uint64_t ns); /* at least 1 */
bool sim_is_in_lull(const struct sim *sim);
bool sim_has_faults_in_force(const struct sim *sim);
void sim_prolong_hold(struct sim *sim, const struct user_bio *bio); /* past the next look at it */
bool sim_is_holding(const struct sim *sim);
void sim_step(struct sim *sim); /* the next event */
/* Returns true when no guarantee broke; else sim->failure_* say which. */
bool sim_run(const struct sim_options *options, struct sim *sim);
void sim_fill_result(const struct sim *sim, struct seed_result *ret_result);

/* group.c */
void group_setup(struct sim *sim);
void group_start(struct sim *sim, unsigned node);
void group_stop(struct sim *sim, unsigned node);
void group_event(struct sim *sim, const struct sim_event *event);
void group_reform_soon(struct sim *sim, uint64_t delay_ns);
void group_fence(struct sim *sim, const struct sim_event *event);
void group_watch(struct sim *sim, unsigned node, unsigned target, uint64_t boot);
void group_probe(struct sim *sim, unsigned node, unsigned target, uint64_t serial); /* 0 cancels */
void group_unwatch(struct sim *sim, unsigned node, unsigned target, uint64_t boot);
void group_note_mode(struct sim_node *self, const struct event *delivery);
void group_watches_check(struct sim *sim);
bool group_can_expel(const struct sim *sim, unsigned node, unsigned count); /* that many members */
void group_expel(struct sim *sim, unsigned node, unsigned target);
void group_use_program(struct sim *sim);

/* host.c */
void host_boot(struct sim *sim, unsigned node);
void host_die(struct sim *sim, unsigned node);
void host_free(struct sim *sim, unsigned node);
enum fencing host_any_fencing(struct sim *sim);
void host_daemon_start(struct sim *sim, unsigned node);
void host_daemon_kill(struct sim *sim, unsigned node);
struct input *host_input(enum event_type type, uint64_t token, size_t more_bytes);
void host_input_free(struct input *input);
/* `channel_ns` keeps the order of inputs of one origin; NULL: none. */
void host_post(struct sim *sim, unsigned node, struct input *input, uint64_t *channel_ns, uint64_t delay_ns);
void host_step(struct sim *sim, unsigned node, struct event *event);
uint64_t host_wall_s(const struct sim *sim, unsigned node);
void host_input_event(struct sim *sim, struct sim_event *event);
void host_timer(struct sim *sim, const struct sim_event *event);
void host_reply(struct sim *sim, const struct sim_event *event);
void host_kernel_soon(struct sim *sim, unsigned node);
void host_kernel_run(struct sim *sim, const struct sim_event *event);

/* disk.c */
void disk_setup(struct sim *sim);
void disk_free(struct sim *sim);
void disk_write_label(struct sim_disk *disk, const struct superblock *label);
void disk_break_block(struct sim_disk *disk, uint64_t block);
void disk_clear_metadata(struct sim_disk *disk);
void disk_blank(struct sim *sim, struct sim_disk *disk);
int disk_watched(const struct sim_mirror *mirror, region_t region); /* -1: not watched */
uint64_t disk_block_offset(const struct sim_mirror *mirror, unsigned watched, unsigned block);
bool disk_is_broken(const struct sim_disk *disk, unsigned node);
bool disk_has_lost(const struct sim_disk *disk); /* see struct block */
bool disk_io_uses(const struct disk_io *io, const struct sim_disk *disk);
void disk_kernel_io(struct sim *sim, unsigned node, const struct kernel_output *out);
uint64_t disk_hangs_until_ns(struct sim *sim, const struct sim_event *event); /* at least; 0: it does not */
bool disk_hangs(const struct sim *sim, const struct sim_disk *disk, unsigned node);
bool disk_holds_data_io(struct sim *sim, unsigned node, unsigned mirror);
void disk_fail_queued(struct sim *sim, unsigned node, const struct effect *effect);
void disk_kernel_land(struct sim *sim, const struct sim_event *event);
void disk_daemon_io(struct sim *sim, unsigned node, const struct effect *effect);
bool disk_event_reads(const struct sim_event *event); /* SIM_IO or SIM_LEG */
void disk_io_event(struct sim *sim, const struct sim_event *event);
void disk_find(struct sim *sim, unsigned node, const struct effect *effect);
void disk_find_event(struct sim *sim, struct sim_event *event);
void disk_close(struct sim *sim, unsigned node, uint32_t handle);

/* These nodes cannot flush any more what they have written: anybody's flush does. */
void disk_cache_left(struct sim_disk *disk, node_mask_t nodes);
void disk_node_dies(struct sim *sim, unsigned node);
void disk_power_cut(struct sim *sim);

/* tables.c */
/* The index of the leg that has this device of the kernel. */
unsigned tables_leg_of(const struct sim_device *device, unsigned leg_device);
void tables_plan(struct sim *sim, unsigned node, const struct effect *effect);
void tables_route(struct sim *sim, unsigned node, const struct effect *effect);
void tables_hold_reads(struct sim *sim, unsigned number, const struct effect *effect);
void tables_event(struct sim *sim, const struct sim_event *event);
void tables_command_done(struct sim *sim, unsigned node, const struct kernel_output *out);
void tables_health(struct sim *sim, unsigned node, const char *name, uint64_t token);
void tables_table_event(struct sim *sim, unsigned node, unsigned device);
void tables_standing(struct sim *sim, unsigned node);
void tables_remember(struct sim *sim, unsigned node, const struct effect *effect);
void tables_hand_over(struct sim *sim, unsigned node); /* the daemon is about to end in order */
void tables_daemon_dies(struct sim *sim, unsigned node);
void tables_node_dies(struct sim *sim, unsigned node);
bool tables_have_region(const struct sim *sim, unsigned node, unsigned mirror, region_t region);
int tables_mirror(const struct sim *sim, unsigned node,
		  unsigned device); /* of a device of the kernel, or -1 */

/* foreign_suspend.c */
void foreign_suspend(struct sim *sim, const struct sim_event *event);

/* users.c */
void users_event(struct sim *sim, unsigned node);
bool users_io(struct sim *sim, unsigned node, unsigned mirror, unsigned watched, enum kernel_bio_type type);
bool users_write(struct sim *sim, unsigned node, unsigned mirror, region_t region); /* watched or not */
void users_bio_done(struct sim *sim, unsigned node, const struct kernel_output *out);
void users_node_dies(struct sim *sim, unsigned node);
void users_power_cut(struct sim *sim);
uint64_t users_value(unsigned watched, unsigned block, uint64_t number);

/* admin.c */
void admin_event(struct sim *sim, unsigned node);
void admin_answer(struct sim *sim, unsigned node, const struct effect *effect);
bool admin_note_input(struct sim *sim, unsigned node, const struct event *event); /* false: drop it */
void admin_interrupt(struct sim *sim, unsigned node);				  /* all its commands */
void admin_interrupt_after(struct sim *sim, unsigned node, uint64_t token, uint64_t patience_ns);
node_id_t admin_advised_death(const char *text); /* the node of its `confirm-dead`, or NODE_NONE */
/* Returns the token of the command; 0 if none was given. */
uint64_t admin_command(struct sim *sim, unsigned node, unsigned mirror, struct control_request command);
/* These take the number of a leg. */
void admin_change(struct sim *sim, unsigned node, unsigned mirror, unsigned number, enum leg_state state);
void admin_replace(struct sim *sim, unsigned node, unsigned mirror, unsigned number);
void admin_remove(struct sim *sim, unsigned node, unsigned mirror, unsigned number);

/* replacement.c */
struct uuid replacement_task(struct sim *sim, unsigned mirror, const struct uuid *previous);
void replacement_judge(struct sim *sim, unsigned mirror);
bool replacement_is_open(struct sim *sim, unsigned mirror);

/* healer.c */
bool healer_is_enabled(const struct sim *sim);
void healer_start(struct sim *sim, unsigned node, const struct effect *effect);
void healer_stop(struct sim *sim, unsigned node, uint64_t token);
void healer_event(struct sim *sim, const struct sim_event *event);
void healer_tool_ended(struct sim *sim, unsigned node, unsigned mirror, uint64_t serial, int error);

/* consent.c */
void consent_note_log(struct sim *sim, unsigned node, const char *text);
void consent_write_begins(struct sim *sim, unsigned node, unsigned mirror, const uint8_t block[BLOCK_BYTES]);

/* node_records.c */
void node_records_boot(struct sim *sim, struct sim_node *node);
void node_records_load(struct sim *sim, struct sim_node *node);
void node_records_store(struct sim *sim, struct sim_node *node, const struct effect *effect);
void node_records_stored(struct sim_node *node, const struct event *event);
bool node_records_configure(struct sim *sim, unsigned node, unsigned mirror,
			    const struct status_mirror *known);
bool node_records_wants_outage(struct sim *sim); /* as the last fault */

/* sites.c */
bool sites_configure(struct sim *sim, unsigned node, unsigned mirror, const struct status_mirror *known);
void sites_look(struct sim *sim);
void sites_read_lands(struct sim *sim, unsigned node, const struct sim_disk *disk, unsigned watched,
		      unsigned block);

/* slow_legs.c */
void slow_legs_start(struct sim *sim);
void slow_legs_look(struct sim *sim);
void slow_legs_set(struct sim *sim, struct sim_disk *disk, node_mask_t nodes, uint64_t lag_ns);
/* The most by which `lag` can have delayed one request for the mirror that has ended since then. */
uint64_t slow_legs_lag_ns(const struct sim *sim, unsigned mirror, uint64_t since_ns);
uint64_t slow_legs_wait_ns(const struct sim *sim, const struct user_bio *bio);	 /* for any I/O */
uint64_t slow_legs_resume_ns(const struct sim *sim, const struct user_bio *bio); /* for guarantee 9 */
/* What the lag adds to a wait that has included a log reconnect; otherwise 0. */
uint64_t slow_legs_reconnect_ns(const struct sim *sim, const struct user_bio *bio);
/* What the lag adds to that many requests in sequence, for each mirror in turn. */
uint64_t slow_legs_time_ns(const struct sim *sim, unsigned requests);
uint64_t slow_legs_delay_ns(const struct sim_disk *disk, unsigned node);
void slow_legs_write_lands(struct sim *sim, unsigned mirror, const struct superblock *written);

/* move_pause.c */
void move_pause_helper_runs(struct sim *sim, struct sim_device *device, unsigned mirror);
void move_pause_resumed(struct sim *sim, unsigned node, unsigned mirror);
void move_pause_look(struct sim *sim, unsigned mirror);

/* tool.c */
/* Returns false if another one runs for that mirror on the node. */
bool tool_start(struct sim *sim, unsigned node, unsigned mirror, unsigned number, enum tool_job job,
		uint64_t healer);
bool tool_runs_anywhere(struct sim *sim, unsigned mirror);
void tool_kill(struct sim *sim, unsigned node, unsigned mirror);
void tool_event(struct sim *sim, const struct sim_event *event);
void tool_answer(struct sim *sim, unsigned node, unsigned mirror, const struct effect *effect);
void tool_check_idle(struct sim *sim, unsigned node, const struct effect *effect);

/* fault.c */
void fault_start(struct sim *sim);
void fault_event(struct sim *sim, const struct sim_event *event);
/* A write of metadata begins, and takes `delay_ns`. Returns what it takes with the faults that are aimed at it. */
uint64_t fault_aim(struct sim *sim, unsigned node, const struct sim_disk *disk, bool is_superblock,
		   uint64_t delay_ns);
void fault_aim_at_route(struct sim *sim, unsigned node, unsigned mirror); /* a helper begins to change it */
void fault_begin_hold(struct sim *sim); /* some legs fail for some nodes, and a daemon may die */
void fault_end(struct sim *sim);
void fault_disarm(struct sim *sim); /* the deaths that wait for a node's next I/O */
const char *fault_name(enum fault_kind kind);
int fault_parse(const char *list, uint32_t *ret_mask);
int fault_parse_names(const char *list, const char *const *kinds, unsigned count, uint32_t *ret_mask);
void fault_lose_socket(struct sim *sim, unsigned node); /* together with its daemon */
void fault_split(struct sim *sim, node_mask_t nodes);
void fault_power_cut(struct sim *sim);
void fault_disk(struct sim *sim, unsigned disk, node_mask_t nodes);
void fault_hang(struct sim *sim, unsigned disk, node_mask_t nodes); /* without an end */
bool fault_can_break_sector(struct sim *sim, const struct sim_disk *disk, unsigned watched);
void fault_break_sector(struct sim *sim, struct sim_disk *disk, unsigned watched);
bool fault_must_stay(const struct sim *sim, const struct sim_disk *disk);
bool fault_hides_disk(const struct sim_disk *disk, unsigned node);

/* lasting.c */
const struct lasting_kind *lasting_find(const char *name); /* NULL: unknown */
const struct lasting_kind *lasting_draw(struct random *random);
const char *lasting_name(const struct lasting_kind *kind);
bool lasting_loses_fence_race(const struct sim *sim, unsigned node);
void lasting_begin(struct sim *sim);
void lasting_event(struct sim *sim, const struct sim_event *event);
void lasting_bio_done(struct sim *sim, unsigned node, const struct user_bio *bio, int error);
bool lasting_needs_admin(const struct sim *sim);

/* availability.c */
void availability_look(struct sim *sim, unsigned mirror);
bool availability_is_full(struct sim *sim);
bool availability_have_halted(const struct sim *sim, node_mask_t nodes, unsigned mirror);
void availability_expect(struct sim *sim, node_mask_t nodes, unsigned mirror); /* these are served now */
void availability_expect_active(struct sim *sim, node_mask_t nodes, unsigned mirror); /* I/O may wait */
void availability_expect_stopped(struct sim *sim, node_mask_t nodes,
				 unsigned mirror); /* and their status has advice */

/* discards.c; `next` is the event that the core gets next, or NULL for a sample */
void discards_show(const struct sim *sim, const struct sim_node *node, const struct event *next);

/* advice.c */
void advice_look(struct sim *sim);

/* request_rate.c */
void request_rate_note_change(struct sim *sim, unsigned node); /* 0: for all nodes */
void request_rate_note_slow_io(struct sim *sim, unsigned node, uint64_t delay_ns);
void request_rate_note_search(struct sim *sim, unsigned node, struct sim_disk *disk);
void request_rate_note_read(struct sim *sim, unsigned node, struct sim_disk *disk); /* of all superblocks */
void request_rate_count(struct sim *sim, unsigned node, unsigned mirror);

/* monitoring.c */
void monitoring_advance(struct sim *sim, uint64_t until_ns); /* before each event */
void monitoring_health(struct sim *sim, struct sim_node *node, const struct event *event);
void monitoring_bio_done(struct sim *sim, struct sim_node *node, const struct user_bio *ended,
			 const struct kernel_output *out);

/* wrong_disk.c */
void wrong_disk_step(struct sim *sim);
void wrong_disk_copy(struct sim_disk *to, const struct sim_disk *from); /* its content */
/* Erases the leg after that time. For a rollback, restores its present state then, or as soon as a receipt can show that. */
void wrong_disk_plan(struct sim *sim, enum fault_kind kind, unsigned leg, uint64_t delay_ns);
void wrong_disk_erase_now(struct sim *sim, unsigned leg); /* although it may have the only copy */
void wrong_disk_correct_mapping(struct sim *sim); /* of a node that sees a clone, and does not use it */
bool wrong_disk_is_hidden(struct sim *sim);	  /* all evidence against it is in its unreadable block */
/* What a search of this node finds in place of the disk. */
struct sim_disk *wrong_disk_seen(struct sim *sim, unsigned node, struct sim_disk *disk, bool activates);

/* wrong_disk_check.c */
void wrong_disk_message(struct sim *sim, unsigned node, const char *text); /* a log line or an answer */
void wrong_disk_record_is_lost(struct sim *sim, unsigned node); /* or its last change is, by a fault */
void wrong_disk_io_delayed(struct sim *sim, unsigned node, uint64_t delay_ns);
void wrong_disk_count_time(struct sim *sim);
bool wrong_disk_is_in_window(const struct sim *sim);
void wrong_disk_track_numbers(struct sim *sim);
void wrong_disk_write_begins(struct sim *sim, const struct disk_io *io, const struct sim_disk *disk);
void wrong_disk_used(struct sim *sim, unsigned node, const struct sim_disk *disk, const char *how);
void wrong_disk_copy_begins(struct sim *sim, unsigned node, const struct sim_disk *source);
void wrong_disk_reads_resume(struct sim *sim, unsigned node, const struct sim_disk *disk);
void wrong_disk_data_written(struct sim *sim, unsigned node, const struct sim_disk *disk);

/* inherited.c */
void inherited_setup(struct sim *sim, unsigned mirror); /* after it was created */

/* disturbance.c; `since_ns` is not 0 */
bool disturbance_of_disk(const struct sim *sim, const struct sim_disk *disk, unsigned node,
			 uint64_t since_ns);
bool disturbance_of_mirror(struct sim *sim, unsigned mirror, unsigned node, uint64_t since_ns);
bool disturbance_of_daemon(const struct sim_node *node, uint64_t since_ns);
bool disturbance_of_node(struct sim *sim, unsigned node, uint64_t since_ns);

/* cache.c */
void cache_lost(struct sim *sim, struct sim_disk *disk, unsigned witness,
		uint64_t daemon); /* before its blocks are marked */
void cache_lost_in_kernel_flush(struct sim *sim, struct sim_disk *disk, unsigned node);
void cache_note_failed_flush(struct sim *sim, unsigned node, unsigned mirror);
void cache_note_input(struct sim *sim, unsigned node, const struct event *event);
void cache_lost_block_copied(struct sim *sim, struct sim_disk *disk, const struct disk_io *copy);
void cache_vote_lands(struct sim *sim, struct sim_disk *disk, unsigned node);
void cache_judge(struct sim *sim, unsigned mirror);

/* scale.c */
int scale_run(uint64_t seed, bool trace); /* returns the exit status */

/* mix.c */
void mix_draw(struct sim_options *options); /* from its seed */

/* superblocks.c */
const struct superblock *disk_label(struct sim_disk *disk); /* NULL: it has none */
bool superblocks_hide_epoch(struct sim_disk *disk);	    /* only an unreadable block has its newest one */
void superblocks_compare_selection(struct sim *sim, struct sim_disk *disk); /* with the product's */

/* history.c */
enum kinship {
	KIN_ONE_LINE,
	KIN_SPLIT,
	KIN_OPEN, /* a disk is not in sync or has version 1, or one branch could never be written to */
};
void history_write_begins(struct sim *sim, unsigned number, const uint8_t block[BLOCK_BYTES]);
void history_write_lands(struct sim *sim, unsigned mirror, const struct superblock *written);
enum kinship history_compare(struct sim *sim, unsigned mirror, const struct superblock *a,
			     const struct superblock *b);

/* alarm.c */
void alarm_judge_errors(struct sim *sim, unsigned mirror);
void alarm_read_succeeded(struct sim *sim, const struct disk_io *io);
void alarm_expect(struct sim *sim, unsigned node_count); /* for a story, while all daemons run */
void alarm_look(struct sim *sim);
bool alarm_is_missing(struct sim *sim, unsigned mirror); /* while all nodes are active */
void alarm_run_ends(struct sim *sim);

/* truth.c */
/* The superblock that counts among all disks of the mirror. */
const struct superblock *truth_label(struct sim *sim, unsigned mirror);
/* The disk of a leg as that label has it, NULL when there is none. */
struct sim_disk *truth_disk(struct sim *sim, unsigned mirror, unsigned leg);
unsigned truth_leg_count(struct sim *sim, unsigned mirror);
unsigned truth_random_leg(struct sim *sim, unsigned mirror); /* its index */
enum leg_state truth_state_of(const struct superblock *label, const struct sim_disk *disk);
bool truth_is_in_sync(const struct superblock *selected, unsigned leg, const struct sim_disk *disk);
/* The disks of failed legs that the node cannot reach, by bit. */
uint32_t truth_lost_disks(struct sim *sim, unsigned node, unsigned mirror);
leg_set_t truth_kept(struct sim *sim, unsigned mirror); /* the legs in sync that every open ballot keeps */
void truth_judge(struct sim *sim, unsigned mirror);
/* A daemon writes a block of the superblock area that changes more than its heartbeat. */
void truth_write_begins(struct sim *sim, unsigned node, unsigned mirror, const uint8_t block[BLOCK_BYTES]);
void truth_write_lands(struct sim *sim, unsigned node, unsigned mirror, const uint8_t block[BLOCK_BYTES]);

/* check.c */
const struct slot_header *disk_header(struct sim_disk *disk, node_id_t node);
/* Adds the regions of the bitmap that begins at this offset. */
void disk_add_bits(const struct sim_disk *disk, uint64_t bitmap, uint64_t regions, struct region_set *set);
bool check_reconnect_is_open(struct sim *sim, unsigned mirror);
bool check_needs_resync(struct sim *sim,
			unsigned mirror); /* one runs, or a dead node's slot will cause one */
void check_written(struct sim *sim, struct sim_disk *disk, const struct disk_io *io);
void check_step(struct sim *sim);
void check_look(struct sim *sim);
void check_copy(struct sim *sim, unsigned node, unsigned mirror, unsigned watched);
void check_write(struct sim *sim, unsigned node, unsigned mirror, unsigned watched);
void check_one_leg(struct sim *sim, unsigned node, unsigned mirror, region_t region);
void check_frame(struct sim *sim, unsigned node, const uint8_t *bytes, size_t size);
void check_dump(struct sim *sim);

#endif
