/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the node records say of the legs that this node can use while a disk is missing (protocol/RECORDS). */
#ifndef DAEMON_CORE_MANAGED_METADATA_EVIDENCE_H
#define DAEMON_CORE_MANAGED_METADATA_EVIDENCE_H

#include "daemon/core/managed/metadata/context.h"

enum evidence_kind {
	EVIDENCE_CURRENT,
	EVIDENCE_OUTDATED,
	EVIDENCE_ROLLED_BACK,
	/* It is not known. */
	EVIDENCE_LEAVING,
	EVIDENCE_ENDED,
	EVIDENCE_NO_ANSWER,
	EVIDENCE_OUTSIDER,
	EVIDENCE_NO_RECORD,
	EVIDENCE_UNREAD, /* the slot headers would tell */
	EVIDENCE_INCOMPLETE,
	EVIDENCE_FLAWED,
};

static inline bool evidence_is_outdated(enum evidence_kind kind)
{
	return kind == EVIDENCE_OUTDATED || kind == EVIDENCE_ROLLED_BACK;
}

struct evidence {
	enum evidence_kind kind;
	unsigned number; /* of the leg */
	node_set_t nodes;
	uint64_t since_s; /* 0: not known */
};

struct evidence_text {
	char text[240];
};

/* The legs that are judged: those in sync that work, and if possible only those that the proposal keeps. */
leg_set_t evidence_legs(const struct context *context);

/* Judges those legs, or some of them. `has_headers`: the slot headers were read from these disks. */
struct evidence evidence_judge(const struct context *context, leg_set_t judged, bool has_headers);

/* Only the records that speak against these legs; EVIDENCE_CURRENT if there is none. */
struct evidence evidence_against(const struct context *context);

/* A node has used the mirror without any of the disks that this superblock has in sync. */
bool evidence_is_discarded(const struct context *context);

/* The mirror was destroyed or released, and a leg is out. A full set of disks was restored on purpose. */
bool evidence_is_leftover(const struct context *context);

/* A sentence without a full stop, and the word of struct status_refusal. */
struct evidence_text evidence_text(struct evidence evidence);
const char *evidence_keyword(struct evidence evidence);

/* What to put before advice that gives up a disk; empty if no other node could tell more. */
struct evidence_text evidence_first_step(struct evidence evidence);

/* "node 1", or "nodes 1,2". */
struct evidence_text evidence_nodes_text(node_set_t nodes);

#endif
