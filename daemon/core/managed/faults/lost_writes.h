/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A disk reports the loss of its write cache only once, by failing one flush or write (hazard K6). If the daemon gets that
 * error, or a table reload repeats the flush, the applications' next fsync succeeds.
 *
 * So after such an error the node reads the disk. If that fails too, the cause was the path. Otherwise the leg is doubted,
 * unless it cannot have cached writes, or reports a transport error, write protection or a SCSI reservation conflict. Normally
 * it is failed, and another leg has the writes. Its return takes a full resync if another node has used the mirror. If it stays
 * in sync, the node raises an alarm in its slot header, which needs neither quorum nor a leader. Every active node copies that.
 * The same alarm is raised if a node writes after it has counted as dead.
 *
 * Example: leg 1 is out, a flush of leg 0 fails, and the read succeeds. No other leg has the writes, so the alarm is raised.
 */
#ifndef DAEMON_CORE_MANAGED_FAULTS_LOST_WRITES_H
#define DAEMON_CORE_MANAGED_FAULTS_LOST_WRITES_H

#include "daemon/core/managed/metadata/disk_io.h"

struct lost_writes {
	const struct context *context;
	leg_set_t failed;      /* a flush has failed there, and the disk is yet to be read */
	leg_set_t probed;      /* read after such an error, and in sync ever since */
	leg_set_t doubted;     /* that read has succeeded, so the cause was not the path */
	leg_set_t outdated;    /* likewise, for any member: it may lack writes of other nodes */
	leg_set_t flagged;     /* the last status of the table has shown a failed write or flush */
	uint64_t flagged_ns;   /* when it last showed a new one */
	unsigned false_deaths; /* of liveness.h, for which it was raised */
	struct loss_alarm alarm;
	node_set_t recalled;	      /* whose node records were last searched for it */
	uint64_t slot_version;	      /* with which this node has last raised or cleared it */
	uint64_t command, command_ns; /* of `accept-loss`; 0: none */
};

/* For each request of the daemon, including the reads of this module. */
void lost_writes_io_ended(struct lost_writes *lost, const struct disk_request *request,
			  const struct event *event);

/* `is_repeated`: a reload is about to repeat the I/O that has failed in this table. */
void lost_writes_health_arrived(struct lost_writes *lost, const struct mirror_health *letters,
				bool is_repeated);
void lost_writes_advance(struct lost_writes *lost);

/* A write of the slot header has yet to show whether the table's last error was a reservation conflict. */
bool lost_writes_awaits_conflict(const struct lost_writes *lost);

/* An error is still being examined, or its alarm is not on a disk yet. */
bool lost_writes_is_busy(const struct lost_writes *lost);

/* The slot is about to be released. No other node knows of a doubted leg, so one that is still in sync raises the alarm. */
void lost_writes_conclude(struct lost_writes *lost);

/* `mirrorlogctl accept-loss`. Returns NULL, or why it is refused. */
const char *lost_writes_accept(struct lost_writes *lost, uint64_t token);

/* When the alarm was raised, in seconds since 1970; 0 if it never was, or has been cleared. */
uint64_t lost_writes_since_s(const struct lost_writes *lost);

#endif
