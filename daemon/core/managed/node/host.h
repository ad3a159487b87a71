/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What all mirrors of this node share. */
#ifndef DAEMON_CORE_HOST_H
#define DAEMON_CORE_HOST_H

#include "common/duration.h"
#include "daemon/core/managed/core.h"
#include "daemon/core/managed/node/effects.h"
#include "daemon/core/managed/node/replica.h"

#define NEVER_NS UINT64_MAX

enum watch_state {
	WATCH_SUSPECTED,
	WATCH_ASKED,	/* EFFECT_FENCE_WATCH stands */
	WATCH_ANSWERED, /* fencing has given its verdict */
	WATCH_REFUTED,	/* the node's heartbeats have advanced after that, or after any other proof */
	WATCH_DEAD,
};

/* A boot that this node knows to be dead, or wants to hear of. */
struct fence_watch {
	node_id_t node;
	uint64_t machine, boot;
	enum watch_state state;
	uint64_t verdict_ns; /* when fencing has answered */
	uint64_t alive_ns;   /* when any mirror has last seen its heartbeats advance */
	uint64_t void_boot;  /* a later boot of that machine, beside which this one has written */
	bool void_records;   /* it has written although a member had sent a DEAD record */
	bool
	    is_unchecked; /* it was confirmed dead while no disk could be read, which counts like a DEAD record */
};
#define FENCE_WATCHES_MAX 256

/* What is known of a node outside the group (probes.h). */
struct probe_state {
	uint64_t serial; /* of the probe in progress; 0: none */
	uint64_t started_ns;
	bool idle;
};

/* A `confirm-dead` that waits for the check of life. */
struct confirmation {
	uint64_t token, since_ns;
};

/* The state of records.h. */
struct records {
	LIST_HEAD(, own_record) list;
	unsigned count, unsent;
	uint64_t last_token;
	uint64_t due_ns; /* no store begins earlier */
};

struct host {
	struct core_config config;
	uint64_t now_ns, wall_s; /* of the event that is handled */
	uint64_t random;
	struct effect_list effects;

	bool is_stopping;    /* EVENT_STOPPING has come */
	bool knows_standing; /* EVENT_STANDING has come; the group may be joined before */

	struct replica replica;
	bool quorate;
	bool has_short_timeouts;       /* of corosync, so all reads go to the source */
	node_set_t configured;	       /* corosync's node list; all while that is not known */
	struct record_copying copying; /* limits that count: the newest that anybody has reported */

	bool fence_held;	   /* others can learn of this node's death (hazard A9) */
	unsigned heartbeat_writes; /* in flight. One to a former disk can outlive its mirror */
	uint64_t expel_ns;	   /* no further node is expelled before then */
	uint64_t move_ns;	   /* no further mirror tries to move its source before then */
	struct fence_watch watches[FENCE_WATCHES_MAX];
	unsigned watch_count;
	uint64_t deaths_version;	      /* grows when a watch becomes dead, or is refuted or removed */
	bool has_new_death;		      /* since the last frame was built */
	struct probe_state probes[SLOTS_MAX]; /* node id - 1 */
	fencing_set_t other_modes[SLOTS_MAX]; /* likewise. Empty unless the node's mode is known to differ */
	struct id_owner owners[SLOTS_MAX];
	node_set_t confirming; /* Owner: confirmation.c */
	struct confirmation confirmations[SLOTS_MAX];

	struct records records;
	LIST_HEAD(, refusal) refusals; /* Owner: refusals.c */

	uint64_t requests, frames_sent, frames_delivered, slot_writes, header_reads;
};

/* A number that is not 0. */
uint64_t host_random(struct host *host);

/* A member of the group has reported that boot. */
bool host_has_member(const struct host *host, node_id_t node, uint64_t boot);

/* That boot can write nothing any more: this node has had it fenced, or has checked `confirm-dead`. A silent node is not dead. */
bool host_knows_dead(const struct host *host, node_id_t node, uint64_t boot);

/* Any proof says so, also a new boot of the same machine or a DEAD record. It may have yet to pass the check of life. */
bool host_hears_dead(const struct host *host, node_id_t node, uint64_t machine, uint64_t boot);

/* The boot has written after a proof of its death, so all that exist now are void. */
void host_refute(struct host *host, struct fence_watch *watch);

/* Another machine has had its node ID last, and fencing would reach that one. */
bool host_is_replaced(const struct host *host, node_id_t node, uint64_t machine, uint64_t boot);

/* Keep that a boot is dead. */
void host_set_dead(struct host *host, node_id_t node, uint64_t boot);

/* Keep that this boot is in the way: an administrator may say that it is dead. The result is valid until the next watch is added. */
struct fence_watch *host_suspect(struct host *host, node_id_t node, uint64_t machine, uint64_t boot);

/* Ask fencing about that boot, or take the question back. `rank` is that of the effect. */
void host_watch(struct host *host, struct fence_watch *watch, unsigned rank);
void host_unwatch(struct host *host, struct fence_watch *watch);

/* Fencing has answered. The boot counts as dead only when its heartbeats agree (metadata/liveness.h). */
void host_take_verdict(struct host *host, node_id_t node, uint64_t boot);
enum watch_state host_watch_state(const struct host *host, node_id_t node, uint64_t boot);

/* The node has broadcast its fencing mode, to this daemon or an earlier one. */
void host_set_mode(struct host *host, node_id_t node, fencing_set_t mode);

/* Those of `nodes` whose fencing mode is known to differ from this node's. */
node_set_t host_with_other_mode(const struct host *host, node_set_t nodes);

/* Some boot of the node is outside the group, and not known to be dead. */
bool host_suspects_node(const struct host *host, node_id_t node);

/* An administrator says that the node is dead: each of its boots that is in the way and does not report. False: none is. */
bool host_confirm_dead(struct host *host, node_id_t node, bool is_unchecked);

/* The node reports: its boot is not dead, whoever believed so. Returns true when this node did. */
bool host_node_reports(struct host *host, node_id_t node);

#define UPGRADE_HELP "upgrade that node to " OLDEST_RELEASE " first, or upgrade it with its mirrors stopped"

/* Names a member whose daemon is too old, and the way out; NULL if there is none. */
const char *host_old_member_text(struct host *host);

/* The options in effect, as this node reports them. */
struct record_options host_options(const struct host *host);

void host_check_invariants(const struct host *host);

#endif
