/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Activates a mirror without one of its disks. Two nodes that each gave up the other's disk would cause a
 * split brain, so this is one exclusive transaction (ACTIVATION 2; protocol/model/degraded.pml).
 *
 * The consent to give up the disk comes from `activate --degraded`, or with --start-after from the nodes'
 * local records of the mirror. The node then halts (stops all writes), and broadcasts a request for the
 * grant, which is the right to proceed. The first request in CPG order gets it once no other node can be
 * using the missing disk (hazard A11). That node activates the mirror anew, and leads a forced ballot: one in
 * which only it votes.
 *
 * Example: nodes 1 and 2 see opposite disks, and both run `activate --degraded`. The request of node 2 is
 * delivered first, so only that node leads a ballot.
 */
#ifndef DAEMON_CORE_MANAGED_DISCOVERY_DEGRADED_H
#define DAEMON_CORE_MANAGED_DISCOVERY_DEGRADED_H

#include "daemon/core/managed/condition.h"
#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/metadata/evidence.h"

enum consent { CONSENT_NONE, CONSENT_COMMAND, CONSENT_FORCE, CONSENT_PROOF };

struct degraded {
	/*
	 * Since when this node has lacked a disk while other nodes run the mirror and none of them can lead a
	 * ballot; 0 if that is not so. It is normal for a moment, while they activate.
	 */
	uint64_t leaderless_ns;

	enum consent consent;
	uint64_t since_ns; /* when it was given */
	/*
	 * Why the permission to start without a disk (`activate --degraded` or --start-after) has expired;
	 * empty while it holds.
	 */
	char lapse[STATUS_TEXT_BYTES];
	/*
	 * True if this node is the one that may start the mirror without a disk. Only one node at a time gets
	 * that right.
	 */
	bool is_granted;

	/*
	 * The next three fields hold what was known when `activate --degraded` or --start-after allowed a
	 * start without a disk. That permission does not cover a loss of data that becomes known later.
	 */
	/*
	 * The newest superblock generation (epoch and round) that was known when the start without a disk was
	 * allowed; 0 until disks are found.
	 */
	uint64_t generation;
	/* The working legs in sync, on which the mirror is to start without the missing disk. */
	leg_set_t judged;
	/*
	 * Whether the records on the nodes' local disks showed, when the start without a disk was allowed,
	 * that the remaining legs (`judged`) may lack writes.
	 */
	enum evidence_kind against;
	/* The disks that were found are outdated: the mirror has since been used without them. */
	bool uses_former_disks;
	/*
	 * Which writes are lost by starting without the missing disk, according to the records on the nodes'
	 * local disks. It is reported in the log and in the command's answer.
	 */
	struct evidence loss;
	/*
	 * The legs that had not failed, but whose disk did not work at some time since the start without a
	 * disk was allowed.
	 */
	leg_set_t missed;
	/* The missing legs that the warning about the start without a disk has named in the log. */
	leg_set_t given_up;

	/*
	 * While quorum is lost, the time at which the permission to start without a disk (`activate
	 * --degraded` or --start-after) expires; otherwise 0.
	 */
	uint64_t lapses_ns;
	/*
	 * Since when other nodes have been running the mirror without requesting to fail the disk that this
	 * node misses, which suggests that they can use it; 0 if that is not so.
	 */
	uint64_t contested_ns;
	/*
	 * The ticket from peers_ask() for the first read of all slot headers since the start without a disk
	 * was allowed; 0 once that read is done.
	 */
	uint64_t headers_ticket;
	struct watched_node {
		/*
		 * True if the node was outside the CPG group at some time since the start without a disk was
		 * allowed.
		 */
		bool was_absent;
		bool has_other_life; /* `life` has changed since then */
		uint64_t header_ns;  /* when the node's slot header last changed */
		uint64_t life;	     /* the random ID of the node's activation, from its slot header */
	} nodes[SLOTS_MAX];
	unsigned leg; /* the leg from which the slot headers were last read */
};

/* --- the consent to give up a missing disk --- */

/*
 * True if `activate --degraded` would be accepted now, provided that a leg in sync works. Only then may a
 * message advise that command.
 */
bool degraded_is_possible(const struct context *context);

/*
 * True if this active node needs `activate --degraded` to make progress. That happens after its restarted
 * daemon has continued without a disk, relying on another node to lead the ballot that fails the disk's leg.
 * If that node can no longer lead, and this one may not lead such a ballot itself, only the command helps.
 */
bool degraded_is_needed(const struct context *context);

/* The consent that an `activate` command gives. */
enum consent degraded_consent_of(const struct control_request *command);

/* Returns why `consent` does not suffice for legs that are known to lack writes, or NULL. */
const char *degraded_refusal(const struct context *context, enum consent consent);

/*
 * Records the consent to give up a missing disk, which begins the activation without that disk. The consent
 * is either the administrator's `activate --degraded` (CONSENT_COMMAND, or with --force CONSENT_FORCE), or
 * with --start-after the daemon's own proof that nothing is lost (CONSENT_PROOF). CONSENT_NONE ends the
 * attempt.
 */
void degraded_allow(const struct context *context, enum consent consent);
enum consent degraded_consent(const struct context *context);
bool degraded_is_allowed(const struct context *context);
bool degraded_is_commanded(const struct context *context);
/*
 * True if `activate --degraded` or --start-after has allowed a start without a disk, and a leg that has not
 * failed yet has no working disk.
 */
bool degraded_gives_up_disk(const struct context *context);

/*
 * Call after a search has found the disks. Records which loss of data is known now, and so is accepted by the
 * `activate --degraded` or --start-after that has allowed a start without a disk. That permission does not
 * cover any loss that becomes known later.
 */
void degraded_note_disks(const struct context *context);

/*
 * Seeks proof that the nodes outside the group cannot be using the missing disk. Also ends the permission to
 * give up that disk, which came from `activate --degraded` or --start-after, if it no longer holds.
 */
void degraded_advance(struct context *context);

/*
 * Withdraws the permission to start without a disk, because `activate --degraded` has ended. Under that
 * permission, this node has ignored newer epochs that only the missing disk may have. It now heeds them
 * again, unless the failure of a missing leg was already decided.
 */
void degraded_withdraw(struct context *context);

/*
 * Returns why the permission to start without a disk (`activate --degraded` or --start-after) has expired,
 * which ends that attempt; NULL while it holds.
 */
const char *degraded_lapse(const struct context *context);

/* --- the grant, which lets one node at a time give up a disk --- */

/*
 * Returns what an activation without a disk waits for while another node may be using that disk, or
 * CONDITION_NONE.
 */
struct condition degraded_obstacle(const struct context *context);

/*
 * True if this node waits for proof that `node`, which is outside the CPG group, is not using a missing disk
 * or giving one up. `confirm-dead` would end that wait.
 */
bool degraded_awaits(const struct context *context, node_id_t node);

/*
 * True if this node, which is to start without a disk, must first halt (stop all writes to the mirror). Only
 * one node at a time may give up a disk. This node must halt if it has yet to ask for that right, or has lost
 * it because another node runs the mirror.
 */
bool degraded_must_halt(const struct context *context);

/*
 * For a node that has stopped all writes to the mirror: true if it is ready to give up the missing disk, and
 * so asks the group for the sole right to do that.
 */
bool degraded_requests(const struct context *context);
/*
 * True if this node's request to give up a disk is the first in CPG order and no node runs the mirror, so
 * that its next activation may proceed.
 */
bool degraded_is_next(const struct context *context);

/*
 * Call when this node begins a new activation. If degraded_is_next() holds, takes the sole right to give up
 * the missing disk, and logs what is discarded.
 */
void degraded_enter(const struct context *context);

/*
 * Returns the text that tells the command, once the mirror is active, which legs were given up and what was
 * lost. The text is empty if nothing was given up.
 */
const char *degraded_loss_text(const struct context *context);

/* --- the ballot --- */

/*
 * True if this node has won the sole right to activate without a disk. It may then fail the legs whose disks
 * do not work, in a ballot in which only it votes, without knowing what those disks record.
 */
bool degraded_forces(const struct context *context);

/*
 * False while this node must not lead a ballot, because of a start without a disk: either another node is
 * making one, or this node is and does not have the permission and the sole right for it. `has_accepted`
 * means that this node's ballot has already stored its result on the disks. The ballot then continues even if
 * the permission has expired, since any later ballot would adopt that result.
 */
bool degraded_may_lead(const struct context *context, bool has_accepted);

/*
 * Returns a node that may still publish the result of its ballot to start without a disk, or NODE_NONE. This
 * activating node must wait for it, because only the leader votes in such a ballot.
 */
node_id_t degraded_rival(const struct context *context);

void degraded_check_waits(const struct context *context);

#endif
