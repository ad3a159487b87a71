/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Judges by the node records whether the legs that this node can use have all writes, while another disk is
 * missing (protocol/RECORDS).
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_EVIDENCE_H
#define DAEMON_CORE_MANAGED_METADATA_EVIDENCE_H

#include "daemon/core/managed/metadata/context.h"

enum evidence_kind {
	EVIDENCE_CURRENT,
	EVIDENCE_OUTDATED,
	EVIDENCE_ROLLED_BACK,
	/* With the following kinds, it is unknown whether the leg has all writes. */
	EVIDENCE_LEAVING,
	EVIDENCE_ENDED,
	EVIDENCE_NO_ANSWER,
	EVIDENCE_OUTSIDER,
	EVIDENCE_NO_RECORD,
	EVIDENCE_UNREAD, /* the slot headers, which would decide, have not been read */
	EVIDENCE_INCOMPLETE,
	EVIDENCE_FLAWED,
};

static inline bool evidence_is_outdated(enum evidence_kind kind)
{
	return kind == EVIDENCE_OUTDATED || kind == EVIDENCE_ROLLED_BACK;
}

struct evidence {
	enum evidence_kind kind;
	unsigned number; /* the number of the judged leg, as messages show it */
	node_set_t nodes;
	uint64_t since_s; /* the wall-clock time since which the leg may lack writes; 0: not known */
};

struct evidence_text {
	char text[240];
};

/*
 * The legs to judge: the working legs in sync that the proposal keeps, or all working legs in sync if it
 * keeps none of them.
 */
leg_set_t evidence_legs(const struct context *context);

/*
 * Judge whether the legs in `judged`, all or some of evidence_legs(), have all writes. `has_headers` is true
 * if the slot headers were read from these disks.
 */
struct evidence evidence_judge(const struct context *context, leg_set_t judged, bool has_headers);

/*
 * Judge evidence_legs() only by the records that speak against them, without asking whether the records are
 * complete. Returns EVIDENCE_CURRENT if there is no such record.
 */
struct evidence evidence_against(const struct context *context);

/*
 * True if a member's record shows that the mirror was used without all the disks that this superblock has in
 * sync.
 */
bool evidence_is_discarded(const struct context *context);

/*
 * True if a node record shows that the mirror was destroyed or released, and the superblock has a failed leg.
 * A full set of disks is no leftover, because it counts as restored on purpose.
 */
bool evidence_is_leftover(const struct context *context);

/* The evidence as a sentence without a full stop. */
struct evidence_text evidence_text(struct evidence evidence);

/* The keyword for struct status_refusal: "current", "outdated" or "unknown". */
const char *evidence_keyword(struct evidence evidence);

/*
 * The text that precedes any advice to give up a disk: to wait for the nodes that have not answered. Empty
 * for any other evidence.
 */
struct evidence_text evidence_first_step(struct evidence evidence);

/* The nodes as text, such as "node 1" or "nodes 1,2". */
struct evidence_text evidence_nodes_text(node_set_t nodes);

#endif
