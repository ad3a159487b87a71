/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A copy of what a core knows, for people and programs that watch it. Reading it changes nothing. */
#ifndef DAEMON_CORE_STATUS_H
#define DAEMON_CORE_STATUS_H

#include "common/disk_name.h"
#include "daemon/core/managed/core.h"
#include "daemon/core/managed/device_damage.h"
#include "daemon/core/io_wait.h"
#include "protocol/cluster/record_options.h"

#define STATUS_TEXT_BYTES 512

enum mirror_state {
	MIRROR_JOINING,	 /* being activated or deactivated */
	MIRROR_GOOD,	 /* all legs good, nothing to copy */
	MIRROR_COPYING,	 /* something is to be copied, or a leg is being replaced; no leg is out */
	MIRROR_DEGRADED, /* a leg is out */
	MIRROR_FAILED,	 /* I/O fails or has waited for IO_OUTAGE_NS, or flushes are dropped */
	MIRROR_STATES_END
};

/* Why something waits. The words (status_reason_name()) never change; sentences may. */
enum status_reason {
	REASON_NONE,
	REASON_COROSYNC,   /* not connected to corosync */
	REASON_QUORUM,	   /* no quorum */
	REASON_JOINING,	   /* the mirror is being activated or deactivated */
	REASON_FENCING,	   /* a node is silent and not known to be dead */
	REASON_DISK,	   /* a disk is missing, or cannot be read or written */
	REASON_LEG_CHANGE, /* nodes are being asked to agree to a leg change */
	REASON_TABLES,	   /* device-mapper devices are being changed, or could not be */
	REASON_WRITERS,	   /* copying waits until nobody writes there */
	REASON_PAUSED,	   /* an administrator has paused copying */
	REASON_INCOHERENT, /* nodes do not see the same data on the disks */
	REASON_LEG_OUT,	   /* a leg is out */
	REASON_COPYING,	   /* regions are being copied */
	REASON_STALLED,	   /* I/O waits, and no other reason explains it */
	REASON_LISTENER,   /* another program subscribes to the kernel's log requests, or some have failed */
	REASON_DEVICES,	   /* another program has removed, renamed or changed a device of the mirror */
	REASONS_END
};

/* Why something is not well, for programs and for people. */
struct status_trouble {
	enum status_reason reason;    /* REASON_NONE: all is well, and the rest is empty */
	node_id_t node;		      /* that is waited for; NODE_NONE: none */
	uint64_t since_s;	      /* 0: the core does not know */
	char text[STATUS_TEXT_BYTES]; /* sentences without a full stop at the end */
	char help[STATUS_TEXT_BYTES]; /* the command that helps; empty when none is needed */
};

/* What is wrong with a leg that is not out. The words (leg_fault_name()) never change. */
enum leg_fault {
	LEG_FAULT_NONE,
	LEG_FAULT_HUNG,	    /* its disk has not answered for IO_OUTAGE_NS */
	LEG_FAULT_ERRORS,   /* I/O on it fails on this node */
	LEG_FAULT_FAILING,  /* it goes out as soon as all nodes have agreed */
	LEG_FAULT_REJECTED, /* its disk has failed the heartbeat check */
	LEG_FAULT_MISSING,  /* this node has not found its disk */
};

/* What this node's site could do alone. The words (site_state_name()) never change. */
enum site_state {
	SITE_NONE,	 /* no leg is local to this node */
	SITE_LACKS_DATA, /* it could not serve the mirror */
	SITE_ONLY_COPY,	 /* it could, and no other site could */
	SITE_LOSES_TIE,	 /* it could, but so could the site that is to win a tie */
	SITE_IN_SYNC,
};

/* Why this node reads from the leg that it does. The words (read_reason_name()) never change. */
enum read_reason {
	READ_SOURCE, /* the settings ask for no other leg, or there is none */
	READ_LOCAL,
	READ_SPREAD,
	/* From the source, because of this or for a while after it. */
	READ_INACTIVE,
	READ_MEMBERSHIP,
	READ_LEGS,
	READ_ERROR,
	READ_RESYNC,
	READ_DIFFERENCE,
	READ_TIMEOUTS,
};

/* Of a node that reads from these legs instead of the source. */
static inline enum read_reason read_reason_of(leg_set_t legs)
{
	return leg_set_count(legs) > 1 ? READ_SPREAD : READ_LOCAL;
}

struct status_leg {
	unsigned index;	      /* in the superblock, and in the name of its device */
	leg_set_t replaces;   /* by number: the leg that leaves when this one is in sync */
	bool failed_by_error; /* it is out, or proposed to be, and not by an administrator's command */
	uint64_t
	    odd_regions; /* in which the last verify of this daemon found it to differ from the majority */
	uint64_t odd_bytes, unreadable_bytes; /* protocol/disk/flaws.h */
	bool has_had_read_errors;
	char path[128];	       /* of the disk that is or was there; empty: not known, or the device is gone */
	char wwid[WWID_BYTES]; /* empty: not known, or the disk has none */
	char last_name[sizeof(((struct last_name *)0)->text)]; /* only without a path; empty: not known */
	char returned_path[128]; /* it is out, and `re-add` would find its disk there; otherwise empty */
	uint32_t major, minor;	 /* 0:0: this daemon has it not open */
	struct uuid disk;
	enum leg_state state;
	uint64_t since_s; /* 0: since the mirror was made */
	bool source;
	enum leg_fault fault;
	bool is_slow;
	bool lags;	       /* behind another leg on all nodes, perhaps only because of its load */
	uint64_t heartbeat_ns; /* how long its recent heartbeats took */
	uint64_t wait_ns;      /* for how long its disk has not answered */
	char out_text[STATUS_TEXT_BYTES]; /* that it is out, and why, even if a worse trouble hides that */
};

/* The spares as this node sees them. */
struct status_spares {
	unsigned usable, unusable;    /* those that are missing count as unusable */
	char text[STATUS_TEXT_BYTES]; /* about the first unusable one; empty: there is none */
	char help[STATUS_TEXT_BYTES];
};

/* What would prevent a safe start. The words (start_obstacle_name()) never change. */
enum start_obstacle {
	OBSTACLE_NONE,
	OBSTACLE_OFF,
	OBSTACLE_LEGS,
	OBSTACLE_NO_ANSWER,
	OBSTACLE_NO_RECORD,
	OBSTACLE_RECORD_BEHIND,
};

struct status_forecast {
	enum start_obstacle obstacle;
	node_id_t nodes[SLOTS_MAX];
	unsigned node_count;
	char text[STATUS_TEXT_BYTES], help[STATUS_TEXT_BYTES];
};

struct status_mirror {
	char name[MIRROR_NAME_BYTES];
	struct uuid mirror;
	enum mirror_state state;
	bool active; /* false: being activated or deactivated */
	struct status_trouble trouble;
	uint64_t size_bytes, regions, region_bytes, generation;
	uint64_t dirty_regions;	 /* to be copied, by any node */
	uint64_t marked_regions; /* on any node */
	uint64_t own_marked_regions, own_dirty_regions, own_routed_regions;
	uint64_t copied_bytes;			      /* by this daemon */
	uint64_t copy_bytes_per_s;		      /* by all nodes; the core does not know it */
	uint64_t verified_regions, different_regions; /* of the last CONTROL_VERIFY of this daemon */
	bool is_damaged;			      /* every leg in sync may be flawed, first at: */
	uint64_t damaged_offset_bytes;
	uint64_t mismatched_regions; /* those that differ and were not repaired */
	uint64_t unreadable_regions; /* in which a verify could read no leg */
	bool verifying;		     /* on this node */
	node_id_t verifying_node;    /* this one, or another; NODE_NONE: none */
	uint64_t lost_writes_s; /* when the alarm of lost_writes.h was raised, since 1970; 0: it is not */
	struct upkeep upkeep;
	struct status_spares spares;
	struct status_forecast safe_start;			    /* only while it is active */
	char healing_failures[HEAL_METHODS_END][STATUS_TEXT_BYTES]; /* on any node; empty: none */
	uint64_t mailed;					    /* see outage.h */
	node_id_t blocked_by;	      /* whose resync a request waits for; NODE_NONE: none */
	uint32_t waiting_requests;    /* of this node's kernel */
	uint64_t oldest_wait_ns;      /* of such a request, or of I/O on the mirror or its legs; 0: none */
	uint64_t backlog_ns;	      /* how long writes queue behind others while the disks work */
	uint64_t stranded_ns;	      /* for how long I/O has been held up here while another node serves */
	bool io_errors;		      /* applications get errors, or did in the last IO_OUTAGE_NS */
	struct status_leg legs[LEGS]; /* by number */
	unsigned leg_count;
	enum site_state site;
	unsigned read_leg;   /* its number; the lowest, if there are several */
	leg_set_t read_legs; /* by number */
	char spread_failure[STATUS_TEXT_BYTES];
	enum read_reason read_reason;
	node_id_t active_nodes[SLOTS_MAX];
	unsigned active_count;
	bool is_standby;
	bool reloading; /* this node's devices do not have the tables that they should have yet */
	node_id_t writers[SLOTS_MAX]; /* the nodes that may have the device */
	unsigned writer_count;
};

/* An activation that has failed. */
struct status_refusal {
	char name[MIRROR_NAME_BYTES];
	struct uuid mirror;
	uint64_t at_s;
	bool is_unknown;	  /* no disk was found, and this node has never used that name or UUID */
	const char *visible_data; /* "current", "outdated" or "unknown". These words never change */
	char text[STATUS_TEXT_BYTES];
};

struct status_options {
	node_id_t node;
	fencing_set_t fencing;
	struct record_options values;
	bool is_clone; /* another node with this one's machine ID */
};

struct status_boot {
	node_id_t node;
	uint64_t boot;
};

struct core_status {
	node_id_t node;
	bool starting; /* the daemon serves no mirror yet, and takes no commands */
	bool connected, quorate;
	bool alone; /* no other host uses the mirrors */
	struct status_trouble trouble;
	node_id_t members[SLOTS_MAX];
	unsigned member_count;
	node_id_t silent[SLOTS_MAX]; /* use a mirror, are no members, and not known to be dead */
	unsigned silent_count;
	struct status_boot *suspects; /* the boots that `confirm-dead` would declare dead */
	size_t suspect_count;
	node_id_t older[SLOTS_MAX]; /* members whose daemons are refused for their release */
	unsigned older_count;
	enum fencing fencing;
	fencing_set_t other_fencing[SLOTS_MAX]; /* by node ID - 1; empty unless it is known to differ */
	struct status_options
	    options[SLOTS_MAX + 1]; /* this node, which may have no slot, then other members */
	unsigned options_count;
	bool records_are_unwritable;
	bool copy_paused;
	uint64_t copy_rate_bytes; /* 0: no limit */
	/* Since start, by this daemon. */
	uint64_t requests, frames_sent, frames_delivered, slot_writes, header_reads;
	struct status_mirror *mirrors;
	size_t mirror_count;
	struct status_refusal *refusals;
	size_t refusal_count;
};

/* How it is now. Returns a new copy, NULL when memory is short. The caller frees it with core_status_free(). */
struct core_status *core_status_new(const struct core *core, uint64_t now_ns);
void core_status_free(struct core_status *status);

/* The options in effect on this node. */
struct status_options core_options(const struct core *core);

void status_explain(struct status_trouble *trouble, enum status_reason reason, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void status_help(struct status_trouble *trouble, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

const char *mirror_state_name(enum mirror_state state);	   /* "joining", "good", "copying", ... */
const char *status_reason_name(enum status_reason reason); /* "none", "corosync", "quorum", ... */
const char *leg_fault_name(enum leg_fault fault);
const char *start_obstacle_name(enum start_obstacle obstacle);
const char *site_state_name(enum site_state state);
const char *read_reason_name(enum read_reason reason);

/* --- observations that the status reports. They have no effects. --- */

/* Stores up to `room` of the mirrors on this node, and returns how many there are. */
size_t core_list_sampled(const struct core *core, struct uuid *ret_mirrors, size_t room);

/* The legs of that mirror whose devices are worth sampling. */
leg_set_t core_sampled_legs(const struct core *core, const struct uuid *id);

/* A sample of the kernel's I/O statistics, whose legs are the leg devices. A mirror that the core does not have is ignored. */
void core_take_sample(struct core *core, uint64_t now_ns, const struct uuid *id,
		      const struct io_sample *sample);

/*
 * Lets the core learn that another program has removed, renamed or changed a device of a mirror. Call before each event, and with
 * NULL before reading the status. Few events need an inspection.
 */
void core_inspect_devices(struct core *core, const struct event *next, inspect_fn *inspect);

/* Returns a number that changes whenever a discard in NAME:logged begins or ends; 0 if that device has had none, or is absent. */
typedef uint32_t discards_fn(const struct uuid *mirror);

/* Call before each event, and with NULL after each round of samples. A status of the legs follows each table change. */
void core_count_discards(struct core *core, const struct event *next, discards_fn *count);

#endif
