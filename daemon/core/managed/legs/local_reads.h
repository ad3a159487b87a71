/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets this node read from the leg at its site, or from several legs, while the legs are known to be equal.
 * The node returns to the source before any application can rely on a block in which the legs differ
 * (protocol/DATA-PATH, "Local and spread reads").
 */
#ifndef DAEMON_CORE_MANAGED_LEGS_LOCAL_READS_H
#define DAEMON_CORE_MANAGED_LEGS_LOCAL_READS_H

#include "daemon/core/managed/legs/rebuild_check.h"
#include "daemon/core/managed/resync/read_repair.h"
#include "daemon/core/managed/resync/verify.h"
#include "daemon/core/managed/status.h"

struct local_reads {
	const struct context *context;
	struct devices *devices;
	struct rebuild_check *check;
	struct read_repair *read_repair;
	const struct verify *verify;

	enum read_reason reason;
	leg_set_t legs; /* the legs that this node reads; 0: it reads only the source */
	/* The earliest time at which this node may again read from other legs than the source. */
	uint64_t calm_from_ns;
	uint64_t generation;
	/* The nodes that were running the mirror when this node last checked for departed nodes. */
	node_set_t users;
	uint64_t probe_ticket, probe_ns;
	bool has_read_error;
	uint64_t error_pause_ns, error_ns;
};

bool local_reads_advance(struct local_reads *reads);

enum read_reason local_reads_reason(const struct local_reads *reads);

void local_reads_check_waits(const struct local_reads *reads);

#endif
