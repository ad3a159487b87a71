/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Handles the errors in the kernel's table status that no leg change will resolve. It requests a read repair
 * after a read error, and reloads the table if the kernel would otherwise keep holding or failing I/O.
 * After a reload that may have failed a flush, it repeats that flush before the next write (hazard K31).
 */
#ifndef DAEMON_CORE_MANAGED_FAULTS_ERROR_RELOAD_H
#define DAEMON_CORE_MANAGED_FAULTS_ERROR_RELOAD_H

#include "daemon/core/managed/dm/devices.h"
#include "daemon/core/managed/metadata/disk_io.h"
#include "daemon/core/managed/resync/read_repair.h"

struct error_reload {
	const struct context *context;
	struct devices *devices;
	struct read_repair *read_repair;
	bool has_read_error; /* the table's status showed a read error at the previous step */
	uint64_t flush_pause_ns;
	uint64_t flush_retry_ns; /* the repeated flush has failed, and pauses until then */
};

/* Returns true if it has requested a table reload. `requests_wait` says that a log request is unanswered. */
bool error_reload_advance(struct error_reload *reload, bool requests_wait);

void error_reload_flushed(struct error_reload *reload, const struct disk_request *flush, bool success);

/* Ends the pause after a failed flush. */
void error_reload_retry_flush(struct error_reload *reload);

/* True if writes wait for a flush that has just failed. */
bool error_reload_flush_fails(const struct error_reload *reload);

#endif
