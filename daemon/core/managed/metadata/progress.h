/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Timeouts that allow for a drain. Before a node can change its tables or vote, its kernel must complete the
 * writes that it has queued, which can take minutes (hazard K24). The node broadcasts a counter that advances
 * while they complete. A timeout that waits for the node then runs from its last progress. The counter also
 * advances while a very slow disk delays the node's part in a ballot.
 *
 * The record with that counter also names the legs that hang on the node. Each other node answers by
 * reporting whether it is well, that is, able to take over the work (protocol/LEG-CHANGES 6.6).
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_PROGRESS_H
#define DAEMON_CORE_MANAGED_METADATA_PROGRESS_H

#include "daemon/core/io_wait.h"
#include "daemon/core/managed/metadata/context.h"

/* All zeroes is the initial state. */
struct progress {
	uint32_t count; /* the progress counter that this node broadcasts */
	struct io_queue_counters last;
	struct own_drain {
		bool is_running;
		uint64_t generation, begun_ns;
		/* The writes completed since `begun_ns`, and their longest queue. */
		uint64_t passed, most_in_flight;
	} drain;
	struct own_part {
		bool is_open;
		uint64_t generation, begun_ns, counted_ns;
	} part;
	struct own_health {
		leg_set_t hanging;
		bool is_stuck; /* the hang holds I/O that must end before this node can vote or halt */
		bool is_well;  /* this node could take over the work of another node */
	} health;
	/* By node ID - 1: the last progress counter of each node, and when this node first saw that value. */
	uint32_t seen_counts[SLOTS_MAX];
	uint64_t seen_ns[SLOTS_MAX];
};

/*
 * Take a sample of the kernel's write counters for the mirror, and count any progress of a drain.
 * `is_flowing` is true if the legs are working through a backlog (io_flow.h).
 */
void progress_sample(const struct context *context, uint64_t now_ns, const struct io_queue_counters *writes,
		     bool is_flowing);

/*
 * Record the progress that the nodes report, and whether this node is draining. `helper_runs` is true while a
 * table helper runs, which may be waiting for I/O.
 */
void progress_advance(const struct context *context, bool helper_runs);

/*
 * Count progress while a slow disk delays this node's part in a ballot. `is_in_ballot` is true if this node
 * leads a ballot or owes its vote. `own_ballot` is the generation of the last ballot that it has led, which
 * may be an abort.
 */
void progress_note_ballot(const struct context *context, bool is_in_ballot, uint64_t own_ballot);

/*
 * Count a slow search for a joining disk as progress, if the search has found that disk or is repeated at
 * once. The disk's pace (disk_io_pace_ns()) is unknown until it has been read once more.
 */
void progress_note_search(const struct context *context);

void progress_note_health(const struct context *context, struct own_health health);

/* The nodes on which one of these legs hangs. A node with release 0.7 does not report that. */
node_set_t progress_hung_nodes(const struct context *context, leg_set_t legs);

/*
 * The running nodes that cannot vote to fail the legs in `failing`, because a hang holds their I/O or affects
 * a leg that would stay.
 */
node_set_t progress_stuck_voters(const struct context *context, leg_set_t failing);

/* True if another node has answered a reported hang by reporting that it could take over the work. */
bool progress_other_is_well(const struct context *context);

/*
 * True if this node is draining, and so few writes have completed that they may still be the queued writes
 * for which it waits.
 */
bool progress_is_credible(const struct context *context);

/* The duration of a heartbeat on the slowest disk that a ballot needs now; see disk_io_pace_ns(). */
uint64_t progress_pace_ns(const struct context *context);

struct record_progress progress_record(const struct context *context);

/* The later of `since_ns` and the last progress of one of these nodes. */
uint64_t progress_since_ns(const struct context *context, node_set_t nodes, uint64_t since_ns);

/*
 * True once `timeout_ns` has passed both since `since_ns` and since the last progress of any member. Until
 * then, each call arms the timer.
 */
bool progress_has_timed_out(const struct context *context, uint64_t since_ns, uint64_t timeout_ns);

#endif
