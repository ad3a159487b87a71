/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Activates a mirror without one of its disks. Two nodes that each gave up the other's disk would cause a
 * split brain, so this is one exclusive transaction (ACTIVATION 2; protocol/model/degraded.pml).
 *
 * The consent to give up the disk comes from `activate --degraded`, or from the node records in a safe start.
 * The node then halts, and broadcasts a request for the grant, which is the right to proceed. The first
 * request in CPG order gets it once no other node can be using the missing disk (hazard A11). That node
 * begins a new incarnation, and leads a forced ballot: one in which only it votes.
 *
 * Example: nodes 1 and 2 see opposite disks, and both run `activate --degraded`. The request of node 2 is
 * delivered first, so only that node leads a ballot.
 */
#ifndef DAEMON_CORE_MANAGED_DISCOVERY_DEGRADED_H
#define DAEMON_CORE_MANAGED_DISCOVERY_DEGRADED_H

#include "daemon/core/managed/condition.h"
#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/metadata/evidence.h"

enum consent { CONSENT_NONE, CONSENT_COMMAND, CONSENT_PROOF };

struct degraded {
	/*
	 * Since when this node has lacked a disk while other nodes run and none of them can lead; 0 if that
	 * is not so. It is normal for a moment, while they activate.
	 */
	uint64_t leaderless_ns;

	enum consent consent;
	char lapse[STATUS_TEXT_BYTES]; /* why the consent has lapsed; empty while it holds */
	bool is_granted;	       /* the present incarnation has the grant */

	/* What was known when the consent was given. A loss that becomes known later is not covered. */
	uint64_t generation;	    /* the newest known generation; 0 until the disks are found */
	leg_set_t judged;	    /* the legs in sync that are to be kept */
	enum evidence_kind against; /* what the node records said against those legs */
	/* The disks that were found are outdated: the mirror has since been used without them. */
	bool uses_former_disks;
	/* What the node records say about the loss, for the log and the command's answer. */
	struct evidence loss;
	leg_set_t missed;   /* the member legs that have not worked at some time since the consent */
	leg_set_t given_up; /* the legs that were logged as given up */

	uint64_t lapses_ns; /* when the consent lapses for lack of quorum; 0 while there is quorum */
	/*
	 * Since when other nodes have been running without a request to fail the missing disk; 0 if none is.
	 */
	uint64_t contested_ns;
	/* The ticket for the first read of the slot headers since the consent; 0 once that read is done. */
	uint64_t headers_ticket;
	struct watched_node {
		bool was_absent;    /* the node was outside the group at some time since the consent */
		uint64_t header_ns; /* when the node's slot header last changed */
		uint64_t life;	    /* the incarnation in the node's slot header */
	} nodes[SLOTS_MAX];
	unsigned leg; /* the leg from which the slot headers were last read */
};

/* --- the consent --- */

/*
 * True if `activate --degraded` would be accepted now, provided that a leg in sync works. Only then may a
 * message advise that command.
 */
bool degraded_is_possible(const struct context *context);

/*
 * True if this active node needs `activate --degraded` to make progress. That happens when a restarted daemon
 * has continued without a disk because another node could lead, that node no longer can, and this one may not
 * lead the disk's failure itself.
 */
bool degraded_is_needed(const struct context *context);

/* Records the consent to give up a missing disk, which begins the transaction. CONSENT_NONE ends it. */
void degraded_allow(const struct context *context, enum consent consent);
bool degraded_is_allowed(const struct context *context);
bool degraded_is_commanded(const struct context *context);
/* True if there is consent, and the disk of a member leg does not work. */
bool degraded_gives_up_disk(const struct context *context);

/*
 * Call after a search has found the disks. Records what the consent covers, which excludes any loss that
 * becomes known later.
 */
void degraded_note_disks(const struct context *context);

/* Probes whether the nodes outside the group are idle, and ends the consent if it no longer holds. */
void degraded_advance(struct context *context);

/*
 * Ends the consent, because its command has ended. The newer epochs that this node has disregarded count
 * again, unless the failure of a missing leg was already decided.
 */
void degraded_withdraw(struct context *context);

/* Returns why the consent has lapsed, which ends the transaction; NULL while it holds. */
const char *degraded_lapse(const struct context *context);

/* --- the grant --- */

/*
 * Returns what the transaction waits for while another node may be using the missing disk, or CONDITION_NONE.
 */
struct condition degraded_obstacle(const struct context *context);

/* True if this node waits for `node`, which is outside the group, and `confirm-dead` would end the wait. */
bool degraded_awaits(const struct context *context, node_id_t node);

/*
 * True if this node must halt before it gives up a disk: its incarnation does not have the grant, or has lost
 * it because another node runs.
 */
bool degraded_must_halt(const struct context *context);

/* For a halted node: true if it is ready to give up the disk, and so requests the grant. */
bool degraded_requests(const struct context *context);
/* True if this node's request is the first and no node runs, so its next incarnation gets the grant. */
bool degraded_is_next(const struct context *context);

/* Call when an incarnation begins. Takes the grant if this node is next, and logs what is discarded. */
void degraded_enter(const struct context *context);

/*
 * Returns the text that tells the command, once the mirror is active, which legs were given up and what was
 * lost. The text is empty if nothing was given up.
 */
const char *degraded_loss_text(const struct context *context);

/* --- the ballot --- */

/*
 * True if this node has the grant. It may then fail the legs whose disks do not work in a forced ballot,
 * without knowing what those disks record.
 */
bool degraded_forces(const struct context *context);

/*
 * False while this node must not write a superblock, because of its own transaction or that of another node.
 * `has_accepted` means that this node's ballot has reached its accept record. A lapse of the consent then no
 * longer stops it, since any later ballot would adopt that record.
 */
bool degraded_may_lead(const struct context *context, bool has_accepted);

/*
 * Returns a node that may still publish the decision of a forced ballot, or NODE_NONE. This activating node
 * must wait for it, because that decision would ignore this node.
 */
node_id_t degraded_rival(const struct context *context);

void degraded_check_waits(const struct context *context);

#endif
