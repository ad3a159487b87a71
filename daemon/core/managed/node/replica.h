/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What every member of the group has reported of itself, in the agreed order: the same on every node.
 *
 * Pure: no own node, no time. A record changes only what is known of its sender. After each change of the view everybody
 * forgets everything, and everybody says everything again: that is the checkpoint from which a joiner begins.
 */
#ifndef DAEMON_CORE_REPLICA_H
#define DAEMON_CORE_REPLICA_H

#include <sys/queue.h>

#include "protocol/cluster/frame.h"
#include "protocol/node_set.h"

/* A mirror that a member has active. */
struct report {
	LIST_ENTRY(report) entry;
	struct mirror_reports *all;
	node_id_t node; /* that has reported it */
	struct record_mirror record;
	uint64_t role_arrival; /* orders the changes of the role */
	struct record_visibility visibility;
	struct record_survivor survivor;
	struct record_upkeep upkeep;
	struct record_ended ended;
	struct record_progress draining;
	struct record_latency latency;
	enum role role;
	struct record_reservation reservation;
	enum drain_state drained[SLOTS_MAX]; /* node id - 1: the replies to its drain */
	LIST_ENTRY(report) draining_entry;   /* while it has one */
	struct region_set marks, resync_bits;
	struct record_outage outage;
};

struct heartbeat_report {
	struct record_heartbeat record;
	uint64_t arrival;    /* orders the challenges */
	uint64_t challenges; /* the XOR of the challenges of all joining nodes, just after that arrival */
};

/* The reports of all members about one mirror. The arrays go by node ID - 1. metadata/ gives the sets their meaning. */
struct mirror_reports {
	LIST_ENTRY(mirror_reports) entry;
	struct uuid mirror;
	unsigned references;		 /* by each report, each heartbeat, and this daemon's mirror */
	struct report *nodes[SLOTS_MAX]; /* NULL: it does not use the mirror */
	struct heartbeat_report heartbeats[SLOTS_MAX];
	uint64_t generation; /* with which the latest epoch that anybody has used began */
	uint64_t arrivals;

	node_set_t users, by_role[MEMBER_ROLES_END];
	node_set_t joining, admitted; /* by their HEARTBEAT records */
	node_set_t leg_requests, visibility_requests;
};

static_assert(SLOTS_MAX == NODE_SET_BITS, "a node set has one bit for each slot");

struct dead_boot {
	LIST_ENTRY(dead_boot) entry;
	node_id_t node;
	uint64_t boot;
};

struct remembered {
	LIST_ENTRY(remembered) entry;
	struct record_remembered report;
};

struct frozen_incarnation {
	LIST_ENTRY(frozen_incarnation) entry;
	struct record_frozen record;
};

struct node_report {
	bool complete;		  /* has reported everything in this view */
	uint64_t machine, boot;	  /* 0: not reported yet */
	struct features features; /* from the frame with its NODE record */
	bool unsupported; /* is too old, or has sent a required record of an unknown type: never complete */
	bool has_refused; /* has sent a REFUSAL record */
	LIST_HEAD(, report) mirrors;
	LIST_HEAD(, dead_boot) dead;
	LIST_HEAD(, remembered) remembered;
	LIST_HEAD(, frozen_incarnation) frozen;
	unsigned mirror_count, dead_count, remembered_count, frozen_count, heartbeat_count;
	struct record_copying copying;
	struct record_standing standing;
	struct record_inquiry inquiry;
	bool has_options;
	struct record_options options;
};

struct replica {
	struct node_report nodes[SLOTS_MAX]; /* node id - 1 */
	node_set_t members;
	uint64_t version; /* grows with each view and record, and is not the same on all nodes */
	LIST_HEAD(, mirror_reports) mirrors;
	LIST_HEAD(, report) draining;
};

void replica_fini(struct replica *replica);

/* Who is in the group; node ids beyond SLOTS_MAX are no members. Returns true when that has changed: a new view. */
bool replica_view(struct replica *replica, const node_id_t *members, size_t count);

/* Limits for each member. Further entries are ignored, so that no member can keep the others busy. */
#define REPORTED_MIRRORS_MAX 4096
#define REPORTED_FROZEN_MAX  4096
#define REPORTED_DEAD_MAX    1024

/* Apply one record of a member. What makes no sense (regions of a mirror that it has not active) is ignored. */
void replica_apply(struct replica *replica, node_id_t sender, const struct record *record);

struct node_report *replica_node(struct replica *replica, node_id_t node); /* NULL for ids beyond SLOTS_MAX */

/* Never NULL, and stays where it is until replica_mirror_end(). */
struct mirror_reports *replica_mirror(struct replica *replica, const struct uuid *mirror);
void replica_mirror_end(const struct mirror_reports *reports);

/* True if a member reports the mirror, or this daemon holds the result of replica_mirror(). */
bool replica_has_mirror(const struct replica *replica, const struct uuid *mirror);

/* The users that have not stopped. */
static inline node_set_t replica_running(const struct mirror_reports *all)
{
	return all->by_role[MEMBER_FOLLOWS] | all->by_role[MEMBER_CAN_LEAD];
}

/* The members that use the mirror, or have begun to join it. */
static inline node_set_t replica_announced(const struct mirror_reports *all)
{
	return all->users | all->joining | all->admitted;
}

/* The stopped member that has waited longest to lead; NODE_NONE if none does. */
node_id_t replica_first_to_lead(const struct mirror_reports *all);

bool replica_is_member(const struct replica *replica, node_id_t node);

/* The members that have yet to send their whole report in this view. */
node_set_t replica_incomplete(const struct replica *replica);

/* The node is a member, and has begun its report in this view. */
bool replica_has_reported(const struct replica *replica, node_id_t node);

/* The members whose daemons are older than OLDEST_RELEASE. Their reports never count as complete. */
node_set_t replica_too_old(const struct replica *replica);

/* True when there are members, and each has reported everything. */
bool replica_is_complete(const struct replica *replica);

/* The members as RECORD_COMPLETE lists them. */
void replica_members(const struct replica *replica, struct record_complete *ret_members);

/* The report with the drain that `reply` answers; NULL if that is over. */
struct report *replica_drain_holder(const struct replica *replica, const struct record_drained *reply);

/* A member that wants or holds the reservation of that mirror; NODE_NONE if there is none. */
node_id_t replica_reserving_node(const struct replica *replica, const struct uuid *mirror);

/* A member that uses that mirror, or has begun to join it; NODE_NONE if there is none. */
node_id_t replica_using_node(const struct replica *replica, const struct uuid *mirror);

/* One of these nodes that uses it and has not stopped; NODE_NONE if there is none. */
node_id_t replica_running_node(const struct replica *replica, const struct uuid *mirror, node_set_t nodes);

/* That member's node record of the mirror; NULL if it has sent none. */
const struct record_remembered *replica_remembered(const struct replica *replica, node_id_t node,
						   const struct uuid *mirror);

/* True when a member says that this boot is dead. */
bool replica_says_dead(const struct replica *replica, node_id_t node, uint64_t boot);

/* The node has reported that incarnation as frozen. */
bool replica_is_frozen(const struct replica *replica, node_id_t node, uint64_t incarnation);

void replica_check_invariants(const struct replica *replica);

#endif
