/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides whether a mirror may start without a missing disk, which may have newer data than the visible ones.
 *
 * With the setting `start-after`, the activation first waits for the disk. It then continues only if the
 * records of all nodes prove that the visible legs were in sync at the last use, and is otherwise refused
 * (protocol/RECORDS).
 *
 * Example: the power fails, and leg 1 does not return. Node 2 boots 2 minutes after node 1. Node 1 waits for
 * it, because node 2 may have failed leg 0 and written to leg 1 alone. The record of node 2 shows that it has
 * not, and the mirror starts.
 */
#ifndef DAEMON_CORE_MANAGED_DISCOVERY_SAFE_START_H
#define DAEMON_CORE_MANAGED_DISCOVERY_SAFE_START_H

#include "daemon/core/managed/condition.h"
#include "daemon/core/managed/metadata/evidence.h"

struct safe_start {
	/*
	 * When the last search for the mirror's disks ended; 0 once it has been decided whether to start
	 * without those that it has not found.
	 */
	uint64_t found_ns;
	/*
	 * The ticket from peers_ask() for the read of all slot headers that the decision to start without a
	 * disk waits for; 0 if no read was requested.
	 */
	uint64_t headers_ticket;
	bool has_waited;
	struct evidence evidence;
	struct evidence_text sentence;
};

enum start_decision {
	/* Whether to start without a disk is still open, because the slot headers are being read. */
	START_PENDING,
	/*
	 * The activation waits for the missing disk until the time in --start-after has passed. Ask again
	 * after the next search for disks.
	 */
	START_DELAYED,
	/*
	 * The activation waits no longer for the missing disk. search_conclude() tells whether it continues
	 * or is refused.
	 */
	START_DECIDED,
};

/*
 * Call when a search has not found enough disks. safe_start_judge() then decides whether to start without the
 * missing ones.
 */
void safe_start_begin(struct safe_start *start, const struct context *context);
bool safe_start_is_judging(const struct safe_start *start);
enum start_decision safe_start_judge(struct safe_start *start, const struct context *context);

struct evidence safe_start_evidence(const struct safe_start *start);
struct condition safe_start_wait(const struct safe_start *start, const struct context *context);

/* Stores why the activation was refused, so that the status can show it. */
void safe_start_note_refusal(const struct safe_start *start, const struct context *context, const char *why);

void safe_start_check_waits(const struct safe_start *start, const struct context *context);

#endif
