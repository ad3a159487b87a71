/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/core/managed/metadata/pulse.h"

#include <sys/param.h>

#include "daemon/core/managed/metadata/nodes.h"
#include "daemon/core/managed/node/probes.h"
#include "daemon/core/timers.h"

const struct heartbeats *pulse_disk(const struct context *context, unsigned leg)
{
	return context->superblock.legs[leg].state != LEG_OUT ? heartbeat_disk(context, leg) : NULL;
}

/* --- evidence --- */

/* A block that was unreadable may be read after all, with a heartbeat of any age. */
static bool may_have_been_hidden(const struct observed_disk *seen, node_id_t node, uint32_t count)
{
	uint32_t known = seen->counts[node - 1];

	return node_set_has(seen->hidden, node) && (known == 0 || count == known + 1);
}

static void note_heartbeat(const struct context *context, const struct observed_disk *seen, node_id_t node,
			   const struct heartbeat *heartbeat)
{
	struct pulse *pulse = &context->pulses->nodes[node - 1];
	bool is_new = seen->reading.number != 0;

	if (node != context->node && context->host->replica.nodes[node - 1].boot == 0)
		probes_add_modes(context->host, node,
				 (struct known_modes){.recent = is_new ? heartbeat->fencing : 0,
						      .former = heartbeat->fencing});
	if (!is_new)
		return;
	/* A disk that returns may have the last heartbeat of an earlier boot. */
	if (pulse->boot != heartbeat->boot)
		pulse->after_ns = 0;
	pulse->boot = heartbeat->boot;
	if (!may_have_been_hidden(seen, node, (uint32_t)heartbeat->count))
		pulse->after_ns = MAX(pulse->after_ns, MAX(seen->reading.begun_ns, seen->since_ns));
	pulse->seen_ns = context->host->now_ns;
}

static void observe(const struct context *context, unsigned leg)
{
	struct observed_disk *seen = &context->pulses->legs[leg];
	const struct heartbeats *disk;

	if (seen->reading.number == heartbeat_last_reading(context, leg).number)
		return;
	disk = pulse_disk(context, leg);
	if (disk == NULL)
		return;
	if (!uuid_equal(&seen->disk, &disk->disk))
		*seen = (struct observed_disk){.disk = disk->disk, .since_ns = context->host->now_ns};
	/* A slow search can be older than the last read. The heartbeats that it shows would count as new ones. */
	if (heartbeat_last_reading(context, leg).begun_ns < seen->reading.begun_ns)
		return;
	NODE_FOREACH (node, nodes_with_slot(context)) {
		const struct heartbeat *newest = &disk->nodes[node - 1].newest;
		uint32_t *count = &seen->counts[node - 1];

		/* An unreadable block uncovers the previous heartbeat. */
		if (newest->count != 0 && *count - (uint32_t)newest->count >= BLOCKS_PER_NODE) {
			note_heartbeat(context, seen, node, newest);
			*count = (uint32_t)newest->count;
		}
		node_set_put(&seen->hidden, node, disk->nodes[node - 1].hidden);
	}
	seen->reading = heartbeat_last_reading(context, leg);
}

void pulse_observe(const struct context *context)
{
	for (unsigned leg = 0; leg < LEGS; leg++)
		observe(context, leg);
}

/* --- the check of life --- */

void pulse_poll_at(const struct context *context, uint64_t at_ns)
{
	if (context->pulses->polled_ns >= at_ns || !context_is_due(context, at_ns))
		return;
	context->pulses->polled_ns = context->host->now_ns;
	for (unsigned leg = 0; leg < LEGS; leg++)
		if (pulse_disk(context, leg) != NULL)
			heartbeat_poll(context, leg);
	/* The node may yet release its slot. */
	if (context->host->config.fencing == FENCING_PROGRAM || context_phase(context) == PHASE_LOADING)
		(void)peers_ask(context->peers);
}

void pulse_keep_polling(const struct context *context)
{
	pulse_poll_at(context, context->pulses->polled_ns + HEARTBEAT_NS);
	context_wake(context, context->pulses->polled_ns + HEARTBEAT_NS);
}

/* This node asks about its own ID only before it writes, and a copy of a running machine has the same boot. */
static bool is_of_peer(const struct context *context, node_id_t node, uint64_t boot)
{
	return node != context->node && host_has_member(context->host, node, boot);
}

bool pulse_shows_outsider(const struct context *context, node_id_t node)
{
	for (unsigned leg = 0; leg < LEGS; leg++) {
		const struct heartbeats *disk = pulse_disk(context, leg);

		if (disk != NULL && disk->nodes[node - 1].newest.active &&
		    !is_of_peer(context, node, disk->nodes[node - 1].newest.boot))
			return true;
	}
	return false;
}

uint64_t pulse_outsider_seen_ns(const struct context *context, node_id_t node)
{
	const struct pulse *pulse = pulse_of(context, node);

	return is_of_peer(context, node, pulse->boot) ? 0 : pulse->seen_ns;
}

/* A read that begins then shows silence. A rebuilding leg may lack the node's heartbeats, and with them its mode. */
static uint64_t silent_at_ns(const struct context *context, struct life_question question, unsigned leg)
{
	uint64_t alive_ns = pulse_outsider_seen_ns(context, question.node);

	if (context->superblock.legs[leg].state != LEG_GOOD || pulse_disk(context, leg) == NULL)
		return NEVER_NS;
	if (question.trusts_last && !pulse_shows_outsider(context, question.node))
		return question.until_ns;
	return MAX(MAX(context->pulses->legs[leg].since_ns, alive_ns) + HEARTBEAT_MISSED_NS,
		   question.until_ns);
}

bool pulse_has_written(const struct context *context, struct life_question question)
{
	const struct pulse *pulse = pulse_of(context, question.node);

	return pulse->after_ns != 0 && pulse->after_ns >= question.since_ns &&
	       !is_of_peer(context, question.node, pulse->boot);
}

enum life pulse_check(const struct context *context, struct life_question question)
{
	uint64_t read_ns = question.until_ns;

	for (unsigned leg = 0; leg < LEGS; leg++) {
		uint64_t due_ns = silent_at_ns(context, question, leg),
			 begun_ns = context->pulses->legs[leg].reading.begun_ns;

		if (begun_ns >= due_ns)
			return LIFE_SILENT;
		if (due_ns != NEVER_NS)
			read_ns = MAX(read_ns, begun_ns);
	}
	if (pulse_has_written(context, question))
		return LIFE_WRITING;
	return context->host->now_ns >= read_ns + HEARTBEAT_NS + DISK_SILENT_NS ? LIFE_UNREADABLE
										: LIFE_UNDECIDED;
}

enum life pulse_watch(const struct context *context, struct life_question question)
{
	enum life life = pulse_check(context, question);

	if (life == LIFE_SILENT)
		return life;
	for (unsigned leg = 0; leg < LEGS; leg++)
		pulse_poll_at(context, silent_at_ns(context, question, leg));
	pulse_keep_polling(context);
	return life;
}

bool pulse_is_polling(const struct context *context)
{
	return context_awaits(context, context->pulses->polled_ns + HEARTBEAT_NS);
}
