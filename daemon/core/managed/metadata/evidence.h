/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Judges whether the legs that this node can use have all writes, while another disk is missing. The evidence
 * is the node records: what each node has noted on its local disk about the mirror's legs (protocol/RECORDS).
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
	/*
	 * No node has recorded that the leg lacks writes, but the slot headers, which could still show that,
	 * have not been read.
	 */
	EVIDENCE_UNREAD,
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
 * The legs to check for missing writes: the working legs in sync that would stay in sync after any proposed
 * leg change. If there are none, all working legs in sync.
 */
leg_set_t evidence_legs(const struct context *context);

/*
 * Judge whether the legs in `judged`, all or some of evidence_legs(), have all writes. `has_headers` is true
 * if the slot headers were read from these disks.
 */
struct evidence evidence_judge(const struct context *context, leg_set_t judged, bool has_headers);

/*
 * Check whether the record of the mirror on some node's local disk shows that one of evidence_legs() may lack
 * writes. Returns EVIDENCE_CURRENT if none does, even if some node's record is missing or outdated.
 */
struct evidence evidence_against(const struct context *context);

/*
 * True if some node's local record of the mirror shows that the mirror was later used with none of the disks
 * that this superblock lists as in sync.
 */
bool evidence_is_discarded(const struct context *context);

/*
 * True if this node's disks are known to lack writes, by some node's record or by their own heartbeats. Only
 * `activate --degraded --force` starts the mirror on them.
 */
bool evidence_shows_loss(const struct context *context);

/*
 * True if the disks are left over from a mirror that no longer exists: some node has recorded on its local
 * disk that the mirror was destroyed or released, and the superblock has a failed leg. Disks without a failed
 * leg are a full set, which is assumed to have been restored on purpose.
 */
bool evidence_is_leftover(const struct context *context);

/* The judgement whether a leg has all writes, as a sentence without a full stop. */
struct evidence_text evidence_text(struct evidence evidence);

/*
 * The judgement whether a leg has all writes, as the keyword for struct status_refusal: "current", "outdated"
 * or "unknown".
 */
const char *evidence_keyword(struct evidence evidence);

/*
 * The advice to wait for the nodes that have not answered, which a message puts before any advice to give up
 * a disk. The text is empty unless the evidence is EVIDENCE_NO_ANSWER.
 */
struct evidence_text evidence_first_step(struct evidence evidence);

/*
 * The command that continues without a disk, to follow words such as "If it is lost". What the command may
 * lose comes before it.
 */
struct evidence_text evidence_last_step(const struct context *context, struct evidence evidence);

/* The nodes as text, such as "node 1" or "nodes 1,2". */
struct evidence_text evidence_nodes_text(node_set_t nodes);

#endif
