/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The liveness check: whether a node outside the group still writes heartbeats. Fencing and administrators
 * can be wrong, and another cluster may use the same disks, so only the disks show who writes. The check is
 * made before a node counts as dead, and before this node activates the mirror (protocol/FENCING).
 *
 * A host outside the group counts as silent only after a read of a leg in sync shows no new heartbeat. That
 * read must begin at least 4.5 s after the last new heartbeat was seen, and 4.5 s after the disk was first
 * read. If the host has stated that its heartbeats are slow, their duration is added.
 *
 * The caller can waive that wait (`trusts_last`) where the disks show no active host outside the group: on
 * each disk, the last heartbeat under the node's ID either records a deactivation, or was written by a host
 * that is in the CPG group now. One read then suffices.
 *
 * Example: an activation first reads the disks at 0 s, and finds a slot in use. At 2 s the heartbeat count of
 * that slot's node has advanced, so the activation waits.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_LIVENESS_CHECK_H
#define DAEMON_CORE_MANAGED_METADATA_LIVENESS_CHECK_H

#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/metadata/heartbeat.h"

/* The heartbeats that this node has seen on one disk. They are kept if the disk is closed and reopened. */
struct observed_disk {
	struct uuid disk;
	uint64_t since_ns;
	struct heartbeat_reading reading;
	uint32_t counts[SLOTS_MAX]; /* the low bits of each node's heartbeat count, by node ID - 1 */
	/*
	 * The nodes with a heartbeat block that was unreadable in the last read of this disk (`reading`), and
	 * that may hold a newer heartbeat.
	 */
	node_set_t hidden;
};

/* When, and by which host, heartbeats were last written under one node ID. A time of 0 means never. */
struct sighting {
	uint64_t boot; /* the boot ID of the host that wrote the last new heartbeat */
	/* The last new heartbeat was written between these times. `after_ns` is 0 if its age is unknown. */
	uint64_t after_ns, seen_ns;
};

struct sightings {
	struct observed_disk legs[LEGS];
	struct sighting nodes[SLOTS_MAX];
	uint64_t polled_ns;
	/*
	 * The longest time that any node needs to write one heartbeat, as the nodes state in their
	 * heartbeats. It is reset while the mirror is active on this node.
	 */
	uint8_t longest_pace_s;
};

/* The results of the check whether a node still writes heartbeats, from best to worst. */
enum liveness_result {
	LIVENESS_SILENT,
	LIVENESS_UNREADABLE, /* no leg in sync could be read in time */
	LIVENESS_UNDECIDED,
	LIVENESS_WRITING,
};

struct liveness_question {
	node_id_t node;
	uint64_t since_ns; /* a heartbeat written after this time shows that the node is alive */
	/* Only a read that began at this time or later can show that the node's heartbeats have stopped. */
	uint64_t until_ns;
	/*
	 * If set, and the last heartbeat under the node's ID is a group member's or records a deactivation,
	 * one read that begins at `until_ns` or later shows that the node is silent. Otherwise the heartbeats
	 * must stay unchanged for several seconds.
	 */
	bool trusts_last;
};

/*
 * Check whether the node still writes heartbeats, and return the result so far. This schedules reads of the
 * disks until the node is silent, so repeat the call each time the mirror's state machines run.
 */
enum liveness_result liveness_watch(const struct context *context, struct liveness_question question);

/*
 * Whether the node still writes heartbeats, as far as is known. Unlike liveness_watch(), this schedules no
 * reads.
 */
enum liveness_result liveness_answer(const struct context *context, struct liveness_question question);

/* True if the node has written a heartbeat after `question.since_ns`, even if it is silent now. */
bool liveness_has_written(const struct context *context, struct liveness_question question);

/*
 * True if, on some disk, the last heartbeat under this node ID shows the mirror as active, and was not
 * written by another group member.
 */
bool liveness_shows_outsider(const struct context *context, node_id_t node);

/*
 * The longest extra time for which this node may have waited for another node's heartbeats, because that node
 * has stated that it writes them slowly.
 */
uint64_t liveness_longest_pace_ns(const struct context *context);

/* Record the heartbeats that the reads since the last call have found. */
void liveness_observe(const struct context *context);

/*
 * Have the heartbeats read at `at_ns`, or once per heartbeat interval. Repeat the call each time the mirror's
 * state machines run.
 */
void liveness_poll_at(const struct context *context, uint64_t at_ns);
void liveness_keep_polling(const struct context *context);
bool liveness_is_polling(const struct context *context);

/* The heartbeats on the leg's disk; NULL if the disk is not open or the leg has failed. */
const struct heartbeats *liveness_disk(const struct context *context, unsigned leg);

static inline const struct observed_disk *liveness_leg(const struct context *context, unsigned leg)
{
	return &context->sightings->legs[leg];
}

static inline const struct sighting *liveness_sighting(const struct context *context, node_id_t node)
{
	return &context->sightings->nodes[node - 1];
}

#endif
