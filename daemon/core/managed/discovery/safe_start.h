/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A disk that is missing at activation may have newer data than the visible ones.
 *
 * So the activation waits, and is then refused. It continues without that disk only if the records of all nodes prove that the
 * visible legs were in sync at the last use (protocol/RECORDS).
 *
 * Example: the power fails, and leg 1 does not return. Node 2 boots 2 minutes after node 1, which waits for it, because node 2
 * may have failed leg 0 and written alone. Its record shows that it has not, and the mirror starts.
 */
#ifndef DAEMON_CORE_MANAGED_DISCOVERY_SAFE_START_H
#define DAEMON_CORE_MANAGED_DISCOVERY_SAFE_START_H

#include "daemon/core/managed/condition.h"
#include "daemon/core/managed/metadata/evidence.h"

struct safe_start {
	uint64_t found_ns;	 /* when the search ended; 0: it has been judged */
	uint64_t headers_ticket; /* 0: they were not needed so far */
	bool has_waited;
	struct evidence evidence;
	struct evidence_text sentence;
};

enum start_decision {
	START_PENDING,
	START_DELAYED, /* until the next search */
	START_DECIDED, /* search_conclude() tells how */
};

/* A search has not found enough disks. */
void safe_start_begin(struct safe_start *start, const struct context *context);
bool safe_start_is_judging(const struct safe_start *start);
enum start_decision safe_start_judge(struct safe_start *start, const struct context *context);

struct evidence safe_start_evidence(const struct safe_start *start);
struct condition safe_start_wait(const struct safe_start *start, const struct context *context);

/* Keeps the refusal for the status. */
void safe_start_note_refusal(const struct safe_start *start, const struct context *context, const char *why);

void safe_start_check_waits(const struct safe_start *start, const struct context *context);

#endif
