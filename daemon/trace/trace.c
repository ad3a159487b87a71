/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/trace/trace.h"

#include <stdlib.h>

#include "common/memory.h"
#include "daemon/trace/internal.h"
#include "protocol/disk/generation.h"

struct trace *trace_new(const struct core *core, node_id_t node)
{
	struct trace *trace = memory_new(sizeof(*trace));

	trace->core = core;
	trace->node = node;
	return trace;
}

void trace_free(struct trace *trace)
{
	if (trace == NULL)
		return;
	budget_renew(&trace->budget);
	free(trace->tallies);
	free(trace);
}

void trace_tick(struct trace *trace, const struct core_status *status, const struct external_status *external)
{
	budget_renew(&trace->budget);
	for (size_t i = 0; status != NULL && i < status->mirror_count; i++)
		trace_managed_wait(trace, &status->mirrors[i]);
	for (size_t i = 0; external != NULL && i < external->log_count; i++)
		trace_external_waits(trace, &external->logs[i]);
}

void trace_event(struct trace *trace, enum traced_core kind, const struct event *event)
{
	switch (event->type) {
	case EVENT_KERNEL: trace_request(trace, kind, &event->kernel); break;
	case EVENT_VIEW: trace_view(trace, kind, event); break;
	case EVENT_DELIVER:
		trace_frame(trace, kind, event->deliver.node, event->deliver.bytes, event->deliver.size);
		break;
	case EVENT_IO: trace_managed_result(trace, event); break;
	case EVENT_TABLE_IO: trace_external_result(trace, event); break;
	case EVENT_EXAMINED: trace_examined(trace, event); break;
	default: break;
	}
}

void trace_effect(struct trace *trace, enum traced_core kind, const struct effect *effect)
{
	switch (effect->type) {
	case EFFECT_REPLY: trace_reply(trace, kind, effect); break;
	case EFFECT_SEND: trace_frame(trace, kind, NODE_NONE, effect->send.bytes, effect->send.size); break;
	case EFFECT_READ:
	case EFFECT_WRITE:
	case EFFECT_FLUSH:
	case EFFECT_COPY: trace_managed_io(trace, effect); break;
	case EFFECT_TABLE_IO: trace_external_io(trace, effect); break;
	case EFFECT_EXAMINE: trace_examine(trace, effect); break;
	default: break;
	}
}

static bool has_changed(const struct trace *trace, const struct tally *tally)
{
	for (size_t i = 0; i < trace->tally_count; i++) {
		const struct tally *old = &trace->tallies[i];

		if (uuid_equal(&old->mirror, &tally->mirror))
			return old->generation != tally->generation ||
			       old->acknowledged != tally->acknowledged || old->awaited != tally->awaited;
	}
	return true;
}

static void show_tally(const struct trace *trace, const struct tally *tally)
{
	const struct outline mirror = outline_by_id(trace->core, &tally->mirror);
	struct line line = {0};

	line_add(&line, "%s: node %u proposes that ", mirror.name, generation_node(tally->generation));
	line_add_change(&line, &mirror, &mirror.superblock->proposal);
	line_add(&line, " (");
	line_add_generation(&line, tally->generation);
	line_add_nodes(&line, "): votes from", tally->acknowledged);
	line_add_nodes(&line, ", awaiting", tally->awaited);
	log_trace(line.text);
}

void trace_votes(struct trace *trace)
{
	size_t count = outline_tallies(trace->core, NULL, 0);
	struct tally *tallies = NULL;

	if (count > 0) {
		tallies = memory_new(count * sizeof(*tallies));
		(void)outline_tallies(trace->core, tallies, count);
	}
	for (size_t i = 0; i < count; i++)
		if (has_changed(trace, &tallies[i]) && budget_take(&trace->budget, TOPIC_AGREEMENT))
			show_tally(trace, &tallies[i]);
	free(trace->tallies);
	trace->tallies = tallies;
	trace->tally_count = count;
}
