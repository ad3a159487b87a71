/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/liveness_check.h"

#include <sys/param.h>

#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/timers.h"

const struct heartbeats *liveness_disk(const struct context *context, unsigned leg)
{
	return context->superblock.legs[leg].state != LEG_OUT ? heartbeat_disk(context, leg) : NULL;
}

/* --- evidence --- */

/*
 * True if this heartbeat may have been in a block that the previous read could not read. Such a heartbeat
 * looks new, but can have any age.
 */
static bool may_have_been_hidden(const struct observed_disk *seen, node_id_t node, uint32_t count)
{
	uint32_t known = seen->counts[node - 1];

	return node_set_has(seen->hidden, node) && (known == 0 || count == known + 1);
}

static void note_heartbeat(const struct context *context, const struct observed_disk *seen, node_id_t node,
			   const struct heartbeat *heartbeat)
{
	struct sighting *sighting = &context->sightings->nodes[node - 1];
	uint8_t *longest_s = &context->sightings->longest_pace_s;

	*longest_s = context_is_active(context) ? 0 : MAX(*longest_s, heartbeat->pace_s);
	if (seen->reading.number == 0)
		return;
	/*
	 * A disk that returns may show the last heartbeat from before a reboot of the node. So what is known
	 * about the age of a heartbeat must not be applied to one with another boot ID.
	 */
	if (sighting->boot != heartbeat->boot)
		sighting->after_ns = 0;
	sighting->boot = heartbeat->boot;
	if (!may_have_been_hidden(seen, node, (uint32_t)heartbeat->count))
		sighting->after_ns = MAX(sighting->after_ns, MAX(seen->reading.begun_ns, seen->since_ns));
	sighting->seen_ns = context->host->now_ns;
}

static void observe(const struct context *context, unsigned leg)
{
	struct observed_disk *seen = &context->sightings->legs[leg];
	const struct heartbeats *disk;

	if (seen->reading.number == heartbeat_last_reading(context, leg).number)
		return;
	disk = liveness_disk(context, leg);
	if (disk == NULL)
		return;
	if (!uuid_equal(&seen->disk, &disk->disk))
		*seen = (struct observed_disk){.disk = disk->disk, .since_ns = context->host->now_ns};
	/*
	 * Ignore what a slow search for the disks has read, if the search began before the last read of the
	 * heartbeats. Its old heartbeats would count as new ones.
	 */
	if (heartbeat_last_reading(context, leg).begun_ns < seen->reading.begun_ns)
		return;
	NODE_FOREACH (node, nodes_with_slot(context)) {
		const struct heartbeat *newest = &disk->nodes[node - 1].newest;
		uint32_t *count = &seen->counts[node - 1];

		/*
		 * A count one below the known count is not a new heartbeat. It is the previous one, which
		 * appears as the newest when the block with the node's newest heartbeat becomes unreadable.
		 */
		if (newest->count != 0 && *count - (uint32_t)newest->count >= BLOCKS_PER_NODE) {
			note_heartbeat(context, seen, node, newest);
			*count = (uint32_t)newest->count;
		}
		node_set_put(&seen->hidden, node, disk->nodes[node - 1].hidden);
	}
	seen->reading = heartbeat_last_reading(context, leg);
}

void liveness_observe(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		observe(context, leg);
}

/* --- the liveness check --- */

void liveness_poll_at(const struct context *context, uint64_t at_ns)
{
	if (context->sightings->polled_ns >= at_ns || !context_is_due(context, at_ns))
		return;
	context->sightings->polled_ns = context->host->now_ns;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (liveness_disk(context, leg) != NULL)
			heartbeat_poll(context, leg);
	/* Also read the slot headers, because the watched node may still release its slot. */
	if (context->host->config.fencing == FENCING_PROGRAM || context_phase(context) == PHASE_LOADING)
		(void)peers_ask(context->peers);
}

void liveness_keep_polling(const struct context *context)
{
	liveness_poll_at(context, context->sightings->polled_ns + HEARTBEAT_NS);
	context_wake(context, context->sightings->polled_ns + HEARTBEAT_NS);
}

/*
 * True if `boot` is the boot ID of another group member. A heartbeat under this node's own ID never counts as
 * a member's, even if it has this node's boot ID. This node looks for heartbeats under its own ID only before
 * it writes any, and a clone of a running machine has the same boot ID.
 */
static bool is_of_peer(const struct context *context, node_id_t node, uint64_t boot)
{
	return node != context->node && host_has_member(context->host, node, boot);
}

bool liveness_shows_outsider(const struct context *context, node_id_t node)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct heartbeats *disk = liveness_disk(context, leg);

		if (disk != NULL && disk->nodes[node - 1].newest.active &&
		    !is_of_peer(context, node, disk->nodes[node - 1].newest.boot))
			return true;
	}
	return false;
}

static uint64_t pace_ns(const struct context *context, unsigned leg, node_id_t node)
{
	const struct heartbeats *disk = liveness_disk(context, leg);

	return disk != NULL ? disk->nodes[node - 1].newest.pace_s * NS_PER_S : 0;
}

uint64_t liveness_longest_pace_ns(const struct context *context)
{
	uint64_t longest_ns = context->sightings->longest_pace_s * NS_PER_S;

	for (unsigned leg = 0; leg < LEGS; leg++)
		NODE_FOREACH (node, nodes_with_slot(context))
			longest_ns = MAX(longest_ns, pace_ns(context, leg, node));
	return longest_ns;
}

/*
 * The earliest time at which a read of this leg can begin and show that the node's heartbeats have stopped.
 * Returns NEVER_NS unless the leg is open and in sync. A rebuilding leg may not have the node's heartbeats
 * yet, which are also needed to learn how that node is fenced.
 */
static uint64_t silent_at_ns(const struct context *context, struct liveness_question question, unsigned leg)
{
	const struct sighting *sighting = liveness_sighting(context, question.node);
	uint64_t alive_ns = is_of_peer(context, question.node, sighting->boot) ? 0 : sighting->seen_ns;

	if (context->superblock.legs[leg].state != LEG_GOOD || liveness_disk(context, leg) == NULL)
		return NEVER_NS;
	if (question.trusts_last && !liveness_shows_outsider(context, question.node))
		return question.until_ns;
	return MAX(MAX(context->sightings->legs[leg].since_ns, alive_ns) + HEARTBEAT_MISSED_NS +
		       pace_ns(context, leg, question.node),
		   question.until_ns);
}

bool liveness_has_written(const struct context *context, struct liveness_question question)
{
	const struct sighting *sighting = liveness_sighting(context, question.node);

	return sighting->after_ns != 0 && sighting->after_ns >= question.since_ns &&
	       !is_of_peer(context, question.node, sighting->boot);
}

enum liveness_result liveness_answer(const struct context *context, struct liveness_question question)
{
	uint64_t read_ns = question.until_ns;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		uint64_t due_ns = silent_at_ns(context, question, leg),
			 begun_ns = context->sightings->legs[leg].reading.begun_ns;

		if (begun_ns >= due_ns)
			return LIVENESS_SILENT;
		if (due_ns != NEVER_NS)
			read_ns = MAX(read_ns, begun_ns);
	}
	if (liveness_has_written(context, question))
		return LIVENESS_WRITING;
	return context->host->now_ns >= read_ns + HEARTBEAT_NS + DISK_SILENT_NS ? LIVENESS_UNREADABLE
										: LIVENESS_UNDECIDED;
}

enum liveness_result liveness_watch(const struct context *context, struct liveness_question question)
{
	enum liveness_result result = liveness_answer(context, question);

	if (result == LIVENESS_SILENT)
		return result;
	for (unsigned leg = 0; leg < LEGS; leg++)
		liveness_poll_at(context, silent_at_ns(context, question, leg));
	liveness_keep_polling(context);
	return result;
}

bool liveness_is_polling(const struct context *context)
{
	return context_awaits(context, context->sightings->polled_ns + HEARTBEAT_NS);
}
