/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Two nodes that each give up the other's disk would cause a split brain.
 *
 * So an activation without a disk is one transaction (ACTIVATION 2; protocol/model/degraded.pml). A command or the node records
 * give the consent. The node halts, and requests the grant. The first request in the group's order gets it once no other node
 * can be using the missing disk (hazard A11), and leads one forced ballot in a new incarnation.
 *
 * Example: nodes 1 and 2 see opposite disks, and both run `activate --degraded`. The request of node 2 is delivered first, so
 * only that node leads a ballot.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_DEGRADED_H
#define DAEMON_CORE_MANAGED_METADATA_DEGRADED_H

#include "daemon/core/managed/condition.h"
#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/metadata/evidence.h"

enum consent { CONSENT_NONE, CONSENT_COMMAND, CONSENT_PROOF };

struct degraded {
	/* Other nodes run, and none can lead. That is normal for a moment, while they activate. */
	uint64_t leaderless_ns;

	enum consent consent;
	char lapse[STATUS_TEXT_BYTES]; /* why it no longer holds; empty while it does */
	bool is_granted;	       /* to the present incarnation */

	/* What the consent covers. */
	uint64_t generation;	    /* the newest that was known; 0 until the disks are found */
	leg_set_t judged;	    /* the legs to keep */
	enum evidence_kind against; /* them */
	bool uses_former_disks;
	struct evidence loss;
	leg_set_t missed;   /* at some time */
	leg_set_t given_up; /* as logged */

	uint64_t lapses_ns;	 /* unless quorum returns before; 0 while there is quorum */
	uint64_t contested_ns;	 /* since when other nodes run without failing the disk; 0: none does */
	uint64_t headers_ticket; /* of the first read since the consent; 0 after that */
	struct watched_node {
		bool was_absent;    /* outside the group, at some time since the consent */
		uint64_t header_ns; /* when its slot header last changed */
		uint64_t life;	    /* in that header */
	} nodes[SLOTS_MAX];
	unsigned leg; /* from which the headers were read */
};

/* --- the consent --- */

/* The command would be accepted now, if a leg that is in sync works. Only then may a message advise it. */
bool degraded_is_possible(const struct context *context);

/* A restarted daemon has continued without a disk, on the word of a node that can no longer lead. It may not lead itself. */
bool degraded_is_needed(const struct context *context);

/* Begins a transaction, or ends it with CONSENT_NONE. */
void degraded_allow(const struct context *context, enum consent consent);
bool degraded_is_allowed(const struct context *context);
bool degraded_is_commanded(const struct context *context);
bool degraded_gives_up_disk(const struct context *context); /* it is allowed, and a member does not work */

/* Call when the disks were found. The consent covers no loss that becomes known after this. */
void degraded_note_disks(const struct context *context);

/* Probes the nodes outside the group, and lets the consent lapse. */
void degraded_advance(struct context *context);

/* The command has ended. Only a decision keeps the newer epochs discarded. */
void degraded_withdraw(struct context *context);

/* Why the transaction must end; NULL if it may go on. */
const char *degraded_lapse(const struct context *context);

/* --- the grant --- */

/* CONDITION_NONE, or the wait while another node may be using the missing disk. */
struct condition degraded_obstacle(const struct context *context);

/* True if this node is waiting for that absent node, and `confirm-dead` would end the wait. */
bool degraded_awaits(const struct context *context, node_id_t node);

/* The present incarnation lacks a disk, and does not have the grant or has lost it. */
bool degraded_must_halt(const struct context *context);

/* For a halted node: it requests the grant; its next incarnation would get it. */
bool degraded_requests(const struct context *context);
bool degraded_is_next(const struct context *context);

/* Call when an incarnation begins. Takes the grant, and logs what will be discarded. */
void degraded_enter(const struct context *context);

/* The same for the answer, once the mirror is active. It is empty if nothing was given up. */
const char *degraded_loss_text(const struct context *context);

/* --- the ballot --- */

/* This node may give up the disks that do not work, without knowing what they record. */
bool degraded_forces(const struct context *context);

/*
 * False while this node must not write a superblock, because of its own transaction or that of another node. The accept record
 * commits the transaction, since any later ballot would adopt it.
 */
bool degraded_may_lead(const struct context *context, bool has_accepted);

/* A node that may still publish a forced decision, which would ignore this activating one; NODE_NONE if there is none. */
node_id_t degraded_rival(const struct context *context);

void degraded_check_waits(const struct context *context);

#endif
