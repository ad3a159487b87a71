/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The check of life: does a boot outside the group write heartbeats, or has it been silent for long enough? Every proof of death
 * and every activation passes it (protocol/FENCING).
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_LIVENESS_H
#define DAEMON_CORE_MANAGED_METADATA_LIVENESS_H

#include "daemon/core/managed/condition.h"
#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/metadata/heartbeat.h"

/* It outlasts closing and reopening the disk. */
struct observed_disk {
	struct uuid disk;
	uint64_t since_ns;
	struct heartbeat_reading reading;
	uint32_t counts[SLOTS_MAX]; /* the low bits, by node ID - 1 */
};

/* What is known of the heartbeats under one node ID. A time of 0 means never, or not now. */
struct pulse {
	uint64_t boot;		    /* of the last new heartbeat */
	uint64_t after_ns, seen_ns; /* it was written between these */
	uint64_t incarnation;	    /* in the slot header; the rest is about that one */
	uint64_t found_ns;	    /* when it was first read */
	uint64_t outside_ns;	    /* since when its boot is known to be outside the group */
	uint64_t proof_ns;	    /* since when there is a proof of its death, or its slot is recovered */
};

struct liveness {
	struct observed_disk legs[LEGS];
	struct pulse pulses[SLOTS_MAX];
	node_set_t revived; /* they have written after they counted as dead */
	node_set_t doubted; /* their slots are recovered, but they may have done so too */
	unsigned false_deaths;
	node_set_t unreachable;		  /* at the last step */
	node_set_t confirmed;		  /* those whose header was read after they had become so */
	uint64_t lost_ns, headers_ticket; /* of the last such loss */
	uint64_t polled_ns;
};

/* In rising order of concern. */
enum life {
	LIFE_SILENT,
	LIFE_UNREADABLE, /* no leg in sync could be read in time */
	LIFE_UNDECIDED,
	LIFE_WRITING,
};

struct life_question {
	node_id_t node;
	uint64_t since_ns; /* a heartbeat that was written after this shows life */
	uint64_t until_ns; /* silence needs a read that began then or later */
	bool
	    trusts_last; /* that read is enough if the last heartbeat is a member's, or records a deactivation */
};

/* The check. It has the disks read until the node is silent, so repeat it in each step. */
enum life liveness_watch(const struct context *context, struct life_question question);

/* The nodes that this mirror checks for a pending `confirm-dead`, and the result for one of them. */
node_set_t liveness_being_confirmed(const struct context *context);
enum life liveness_of_confirmed(const struct context *context, node_id_t node);

/* The same check for all slots in use outside the group. Returns the worst result, and sets its node. */
enum life liveness_watch_outsiders(const struct context *context, node_id_t *ret_node);

/* The slot is in use by a boot that no member has, and another machine has had that node ID since. */
bool liveness_is_replaced(const struct context *context, node_id_t node);

/* The nodes that have written after they counted as dead, and have neither returned nor died since. */
static inline node_set_t liveness_revived(const struct context *context)
{
	return context->liveness->revived;
}

/* How often that has happened after a proof of death. */
static inline unsigned liveness_false_deaths(const struct context *context)
{
	return context->liveness->false_deaths;
}

static inline bool liveness_allows_copying(const struct context *context)
{
	return (context->liveness->revived | context->liveness->doubted) == 0;
}

/* This node finds its own slot recovered. The others may have seen no heartbeat before it rejoined. */
void liveness_note_own_revival(const struct context *context);

/* In any phase, because each may have to wait until a node has acknowledged a leg change or is dead. */
void liveness_advance(const struct context *context);

/* This mirror waits for the death of that boot. */
bool liveness_awaits(const struct context *context, const struct fence_watch *watch);

/* Other nodes would test this one's DLM lock if they found its slot header before its heartbeats. */
bool liveness_awaits_own_mode(const struct context *context);

/* Replaces a condition that waits for an unreachable node, if fencing has answered or cannot. */
struct condition liveness_explain(const struct context *context, struct condition wait);

void liveness_check_waits(const struct context *context);

#endif
