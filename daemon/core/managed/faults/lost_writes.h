/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Raises an alarm if writes may have been lost with a disk's write cache (LEG-CHANGES 3.3). A disk reports
 * that loss only once, by failing one flush or write (hazard K6). If the daemon gets that error, or a table
 * reload repeats the flush, the applications' next fsync succeeds, and they never learn of it.
 *
 * So after such an error the node reads the disk, which is called a probe. If the probe fails too, the cause
 * was the path. Otherwise the leg is "doubted": it may have lost writes. That does not apply if the disk
 * cannot have cached writes, or reports a transport error, write protection or a SCSI reservation conflict.
 *
 * Normally a doubted leg is failed, and another leg has the writes. Its return takes a full resync if another
 * node has used the mirror. If the leg stays in sync, the node raises the alarm in its slot header, which
 * needs neither quorum nor a leader. Every active node copies the alarm. The same alarm is raised if a node
 * writes after it was declared dead.
 *
 * Example: leg 1 is out, a flush of leg 0 fails, and the probe succeeds. No other leg has the writes, so the
 * alarm is raised.
 */
#ifndef DAEMON_CORE_MANAGED_FAULTS_LOST_WRITES_H
#define DAEMON_CORE_MANAGED_FAULTS_LOST_WRITES_H

#include "daemon/core/managed/metadata/disk_io.h"

struct lost_writes {
	const struct context *context;
	leg_set_t failed; /* the legs with a failed write or flush that await a test read (probe) */
	/* The legs that got a test read after a write error, and have been in sync ever since. */
	leg_set_t probed;
	/* The legs that could be read after a write error, and so may have lost cached writes. */
	leg_set_t doubted;
	/*
	 * The legs that need a full resync, because their disk's cache may have lost writes of other nodes.
	 * Each has had a write error, and could still be read afterwards.
	 */
	leg_set_t outdated;
	leg_set_t flagged;   /* the legs with a failed write or flush in the table's last status */
	uint64_t flagged_ns; /* when a leg was last added to `flagged` */
	/*
	 * How often any node had been found running after it was declared dead (liveness_false_deaths()), as
	 * of the last alarm that this node has raised for that reason.
	 */
	unsigned false_deaths;
	struct loss_alarm alarm;
	/* The nodes whose own records of the mirror (protocol/RECORDS) were last searched for an alarm. */
	node_set_t recalled;
	/* The version of this node's slot in which it has last raised or cleared the lost-writes alarm. */
	uint64_t slot_version;
	/* The token of a pending `accept-loss` command, or 0 if there is none, and when it arrived. */
	uint64_t command, command_ns;
};

/* Call for each completed disk request of the daemon, including this module's test reads. */
void lost_writes_io_ended(struct lost_writes *lost, const struct disk_request *request,
			  const struct event *event);

/*
 * Call for each status of the table; `letters` has dm-mirror's health character for each leg. `is_repeated`
 * says that a reload is about to repeat the I/O that has failed in this table.
 */
void lost_writes_health_arrived(struct lost_writes *lost, const struct mirror_health *letters,
				bool is_repeated);
void lost_writes_advance(struct lost_writes *lost);

/*
 * True while it is unknown whether the last write error in the dm-mirror status was a SCSI reservation
 * conflict. The daemon's own write of its slot header will show that. False after DISK_SLOW_NS at the latest.
 */
bool lost_writes_awaits_conflict(const struct lost_writes *lost);

/*
 * True while a write error is still being examined, or the alarm about lost writes is not stored on a leg in
 * sync yet.
 */
bool lost_writes_is_busy(const struct lost_writes *lost);

/*
 * Call before this node gives up its slot. This raises the alarm if a leg that may have lost cached writes is
 * still in sync, because no other node knows of that suspicion.
 */
void lost_writes_conclude(struct lost_writes *lost);

/*
 * Handle `mirrorlogctl accept-loss`, which clears the alarm about lost writes. Returns NULL, or why the
 * command is refused.
 */
const char *lost_writes_accept(struct lost_writes *lost, uint64_t token);

/*
 * When the alarm about lost writes was raised, in seconds since 1970; 0 if it never was, or has been cleared.
 */
uint64_t lost_writes_since_s(const struct lost_writes *lost);

#endif
