/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Timeouts that allow for a node that is draining its queued writes. Before a node can change its tables or
 * vote, its kernel must complete the writes that it has queued, which can take minutes (hazard K24). The node
 * broadcasts a counter that advances while they complete. A timeout that waits for the node then runs from
 * its last progress. The counter also advances while a very slow disk delays the node's part in a ballot.
 *
 * The broadcast with that counter also names the legs whose I/O hangs on the node. Each other node answers by
 * reporting whether it could serve the mirror in that node's place (protocol/LEG-CHANGES 6.6).
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_PROGRESS_H
#define DAEMON_CORE_MANAGED_METADATA_PROGRESS_H

#include "daemon/core/io_wait.h"
#include "daemon/core/managed/metadata/context.h"

/* The progress that this node and the others report while writes drain. All zeroes is the initial state. */
struct progress {
	/*
	 * A counter that this node advances and broadcasts while it makes slow progress, so that the other
	 * nodes do not time out.
	 */
	uint32_t count;
	struct io_queue_counters last;
	struct own_drain {
		bool is_running;
		uint64_t generation, begun_ns;
		/*
		 * The number of the kernel's writes that have completed since this node began to wait for its
		 * queued writes (`begun_ns`), and the most that were in flight at once.
		 */
		uint64_t passed, most_in_flight;
	} drain;
	struct own_part {
		bool is_open;
		uint64_t generation, begun_ns, counted_ns;
	} part;
	struct own_health {
		leg_set_t hanging;
		/* A hanging leg holds I/O that must end before this node can vote or stop its writes. */
		bool is_stuck;
		/*
		 * No leg hangs on this node, and it could serve the mirror in place of a node whose disks
		 * hang.
		 */
		bool is_well;
	} health;
	/*
	 * By node ID - 1: the counter that each node advances while its queued writes complete, as last
	 * broadcast, and when this node first saw that value.
	 */
	uint32_t seen_counts[SLOTS_MAX];
	uint64_t seen_ns[SLOTS_MAX];
};

/*
 * Take a sample of the kernel's write counters for the mirror. If this node waits for its queued writes and
 * they are completing, advance the counter that keeps other nodes from timing out. `is_flowing` is true if
 * the legs are working through a backlog (io_flow.h).
 */
void progress_sample(const struct context *context, uint64_t now_ns, const struct io_queue_counters *writes,
		     bool is_flowing);

/*
 * Record the progress that the nodes report, and whether this node is waiting for its queued writes.
 * `helper_runs` is true while the helper process that changes device-mapper tables runs, because it may be
 * waiting for I/O.
 */
void progress_advance(const struct context *context, bool helper_runs);

/*
 * Advance this node's progress counter while a slow disk delays its part in a ballot, so that other nodes
 * keep waiting. `is_in_ballot` is true if this node leads a ballot or has yet to vote. `own_ballot` is the
 * generation (sequence number) of the last ballot that it has led, even one that only aborts a proposal.
 */
void progress_note_ballot(const struct context *context, bool is_in_ballot, uint64_t own_ballot);

/*
 * Advance this node's progress counter, which keeps other nodes from timing out, after a slow search for a
 * disk that is being added. Call this if the search has found that disk or is repeated at once. The usual
 * allowance for a slow disk (disk_io_pace_ns()) applies only once the disk's heartbeats have been read.
 */
void progress_note_search(const struct context *context);

void progress_note_health(const struct context *context, struct own_health health);

/* The nodes on which one of these legs hangs. A node with release 0.7 does not report that. */
node_set_t progress_hung_nodes(const struct context *context, leg_set_t legs);

/*
 * The running nodes that cannot vote to fail the legs in `failing`, because a hanging disk holds their I/O,
 * or because a leg that would stay hangs for them.
 */
node_set_t progress_stuck_voters(const struct context *context, leg_set_t failing);

/* True if another node has reported that it could serve the mirror in place of a node whose disks hang. */
bool progress_other_is_well(const struct context *context);

/*
 * True if this node waits for its queued writes to complete, and may report completed writes to the other
 * nodes as progress. The result turns false once many more writes have completed than were ever queued at
 * once, because those cannot be the writes for which it waits.
 */
bool progress_is_credible(const struct context *context);

/* The duration of a heartbeat on the slowest disk that a ballot needs now; see disk_io_pace_ns(). */
uint64_t progress_pace_ns(const struct context *context);

struct record_progress progress_record(const struct context *context);

/*
 * The later of `since_ns` and the last time at which one of `nodes` has reported progress with its queued
 * writes or its part in a ballot.
 */
uint64_t progress_since_ns(const struct context *context, node_set_t nodes, uint64_t since_ns);

/*
 * True once `timeout_ns` has passed both since `since_ns` and since any member last reported progress with
 * its queued writes or its part in a ballot. Until then, each call arms the timer.
 */
bool progress_has_timed_out(const struct context *context, uint64_t since_ns, uint64_t timeout_ns);

#endif
