/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fencing and administrators can be wrong, and another cluster may use the same disks. Only the disks show who writes.
 *
 * So a boot outside the group counts as silent only after a read of a leg in sync that began 4.5 s after its last new heartbeat
 * was seen, and after the disk was first read. A slow writer's pace is added. One read can suffice if that heartbeat is a member's or
 * records a deactivation. Proofs of death and activations pass this check (protocol/FENCING).
 *
 * Example: an activation first reads the disks at 0 s, and finds a slot in use. The count of that node has advanced at 2 s, so
 * the activation waits.
 */
#ifndef DAEMON_CORE_MANAGED_METADATA_LIVENESS_CHECK_H
#define DAEMON_CORE_MANAGED_METADATA_LIVENESS_CHECK_H

#include "daemon/core/managed/metadata/context.h"
#include "daemon/core/managed/metadata/heartbeat.h"

/* It outlasts closing and reopening the disk. */
struct observed_disk {
	struct uuid disk;
	uint64_t since_ns;
	struct heartbeat_reading reading;
	uint32_t counts[SLOTS_MAX]; /* the low bits, by node ID - 1 */
	node_set_t hidden;	    /* that reading lacked the block of their next heartbeat */
};

/* What is known of the heartbeats under one node ID. A time of 0 means never. */
struct sighting {
	uint64_t boot;		    /* of the last new heartbeat */
	uint64_t after_ns, seen_ns; /* it was written between these; the first is 0 if its age is unknown */
};

struct sightings {
	struct observed_disk legs[LEGS];
	struct sighting nodes[SLOTS_MAX];
	uint64_t polled_ns;
	uint8_t longest_pace_s; /* since the mirror was last active here */
};

/* In rising order of concern. */
enum liveness_result {
	LIVENESS_SILENT,
	LIVENESS_UNREADABLE, /* no leg in sync could be read in time */
	LIVENESS_UNDECIDED,
	LIVENESS_WRITING,
};

struct liveness_question {
	node_id_t node;
	uint64_t since_ns; /* a heartbeat that was written after this shows life */
	uint64_t until_ns; /* silence needs a read that began then or later */
	/* that read is enough if the last heartbeat is a member's, or records a deactivation */
	bool trusts_last;
};

/* The check. It has the disks read until the node is silent, so repeat it in each step. */
enum liveness_result liveness_watch(const struct context *context, struct liveness_question question);

/* The same without further reads, and whether the node has written even if it is silent now. */
enum liveness_result liveness_answer(const struct context *context, struct liveness_question question);
bool liveness_has_written(const struct context *context, struct liveness_question question);

/* On some disk, the last heartbeat under that ID is an active one, and not that of another member. */
bool liveness_shows_outsider(const struct context *context, node_id_t node);

/* By how much slow writers can have lengthened a check. */
uint64_t liveness_longest_pace_ns(const struct context *context);

/* Takes in the reads since the last step. */
void liveness_observe(const struct context *context);

/* Have the disks read at that time, or once per heartbeat. Repeat these in each step. */
void liveness_poll_at(const struct context *context, uint64_t at_ns);
void liveness_keep_polling(const struct context *context);
bool liveness_is_polling(const struct context *context);

/* NULL unless the disk is open and a member. */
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
