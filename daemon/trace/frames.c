/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Traces the two CPG groups: their views, and each record that is broadcast or delivered. */
#include <inttypes.h>

#include "daemon/trace/internal.h"
#include "protocol/cluster/external_frame.h"
#include "protocol/cluster/frame.h"
#include "protocol/disk/generation.h"

static void add_group(struct line *line, enum traced_core kind)
{
	line_add(line, "%s group: ", kind == TRACE_MANAGED ? "managed" : "external");
}

static void add_members(struct line *line, const node_id_t *members, size_t count)
{
	line_add(line, "%s", count == 0 ? "no nodes" : "nodes");
	for (size_t i = 0; i < count; i++)
		line_add(line, " %u", members[i]);
}

static void add_direction(struct line *line, node_id_t sender, const char *record)
{
	if (sender == NODE_NONE)
		line_add(line, "broadcast %s", record);
	else
		line_add(line, "delivered from node %u: %s", sender, record);
}

static bool may_show(struct trace *trace, node_id_t sender, enum topic topic)
{
	bool is_remote = sender != NODE_NONE && sender != trace->node;

	return budget_take(&trace->budget, topic == TOPIC_WRITES && is_remote ? TOPIC_REMOTE_WRITES : topic);
}

void trace_view(struct trace *trace, enum traced_core kind, const struct event *event)
{
	struct line line = {0};

	if (!budget_take(&trace->budget, TOPIC_AGREEMENT))
		return;
	add_group(&line, kind);
	line_add(&line, "view %s quorum: ", event->view.quorate ? "with" : "without");
	add_members(&line, event->view.members, event->view.count);
	log_trace(line.text);
}

/* --- managed mirrors --- */

static enum topic managed_topic(const struct record *record)
{
	switch (record->type) {
	case RECORD_NODE:
	case RECORD_DEAD:
	case RECORD_COMPLETE: return TOPIC_AGREEMENT;
	case RECORD_MARKS: return TOPIC_WRITES;
	case RECORD_RESYNC: return TOPIC_RESYNC;
	case RECORD_MIRROR:
		if (record->mirror.request.wanted || generation_round(record->mirror.generation) != 0)
			return TOPIC_STATE;
		return record->mirror.lock.count > 0 || record->mirror.wanted.count > 0 ? TOPIC_RESYNC
											: TOPIC_WRITES;
	default: return TOPIC_STATE;
	}
}

static void add_mirror_state(struct line *line, const struct core *core, const struct record_mirror *state)
{
	const struct outline mirror = outline_by_id(core, &state->mirror);

	line_add(line, " ");
	line_add_generation(line, state->generation);
	if (state->stamp != 0)
		line_add(line, ", slot version %" PRIu64, state->stamp);
	line_add_window(line, ", resync lock", state->lock);
	line_add_window(line, ", wants to resync", state->wanted);
	if (state->role == MEMBER_STOPPED || state->role == MEMBER_STOPPED_CAN_LEAD)
		line_add(line, ", stopped");
	else if (state->role == MEMBER_FOLLOWS)
		line_add(line, ", cannot lead");
	if (state->request.wanted && mirror.name != NULL) {
		line_add(line, ", requests that ");
		line_add_change(line, &mirror, &state->request);
	}
}

static void show_managed(const struct core *core, node_id_t sender, const struct record *record)
{
	const struct uuid *id = record_mirror(record);
	struct line line = {0};

	if (id != NULL)
		line_add_mirror(&line, core, id);
	else
		add_group(&line, TRACE_MANAGED);
	add_direction(&line, sender, record_name(record->type));
	switch (record->type) {
	case RECORD_NODE: line_add(&line, ", checkpoint begins"); break;
	case RECORD_COMPLETE:
		line_add(&line, ", checkpoint ends for ");
		add_members(&line, record->complete.members, record->complete.count);
		break;
	case RECORD_MIRROR: add_mirror_state(&line, core, &record->mirror); break;
	case RECORD_MARKS:
	case RECORD_RESYNC:
		line_add_regions(&line, " set", &record->regions.added);
		line_add_regions(&line, " clear", &record->regions.removed);
		break;
	case RECORD_DEAD: line_add(&line, " node %u", record->dead.node); break;
	default: break;
	}
	log_trace(line.text);
}

static void trace_managed(struct trace *trace, node_id_t sender, const uint8_t *bytes, size_t size)
{
	struct frame_reader reader;
	struct record record;

	if (frame_open(&reader, bytes, size) != 0)
		return;
	while (frame_next(&reader, &record) == 1) {
		if (may_show(trace, sender, managed_topic(&record)))
			show_managed(trace->core, sender, &record);
		record_fini(&record);
	}
}

/* --- external tables --- */

static const struct {
	const char *name;
	enum topic topic;
	const char *value; /* what that field means; NULL: it is not shown */
} EXTERNAL_RECORDS[] = {
    [XR_COMPLETE] = {"COMPLETE, checkpoint ends", TOPIC_AGREEMENT, NULL},
    [XR_EXIT] = {"EXIT", TOPIC_AGREEMENT, NULL},
    [XR_SUSPECTED] = {"SUSPECTED", TOPIC_STATE, "node"},
    [XR_CLEARED] = {"CLEARED", TOPIC_STATE, "node"},
    [XR_CONFIRM] = {"CONFIRM", TOPIC_AGREEMENT, "node"},
    [XR_BUSY] = {"BUSY", TOPIC_STATE, NULL},
    [XR_QUIET] = {"QUIET", TOPIC_STATE, NULL},
    [XR_MEMBER] = {"MEMBER", TOPIC_STATE, "activation"},
    [XR_IN_SYNC] = {"IN_SYNC", TOPIC_STATE, NULL},
    [XR_COPYING] = {"COPYING", TOPIC_STATE, NULL},
    [XR_JOIN] = {"JOIN", TOPIC_STATE, NULL},
    [XR_LEAVE] = {"LEAVE", TOPIC_STATE, NULL},
    [XR_FAILED] = {"FAILED", TOPIC_STATE, NULL},
    [XR_MARK] = {"MARK", TOPIC_WRITES, NULL},
    [XR_UNMARK] = {"UNMARK", TOPIC_WRITES, NULL},
    [XR_DUE] = {"DUE", TOPIC_RESYNC, NULL},
    [XR_WANT] = {"WANT", TOPIC_RESYNC, NULL},
    [XR_LEAD] = {"LEAD", TOPIC_STATE, NULL},
    [XR_ACK] = {"ACK", TOPIC_WRITES, "version"},
    [XR_NACK] = {"NACK", TOPIC_ERRORS, "version"},
    [XR_CLAIM] = {"CLAIM", TOPIC_RESYNC, NULL},
    [XR_COPIED] = {"COPIED", TOPIC_RESYNC, NULL},
    [XR_RELEASE] = {"RELEASE", TOPIC_RESYNC, NULL},
    [XR_EXTENSION] = {"EXTENSION", TOPIC_STATE, NULL},
    [XR_STATED] = {"STATED, checkpoint has all its tables", TOPIC_AGREEMENT, NULL},
    [XR_STANDING] = {"STANDING", TOPIC_STATE, NULL},
    [XR_RECALLED] = {"RECALLED", TOPIC_STATE, NULL},
    [XR_OFFERED] = {"OFFERED", TOPIC_STATE, "node"},
    [XR_LEGS] = {"LEGS", TOPIC_STATE, NULL},
    [XR_INCOMPLETE] = {"INCOMPLETE", TOPIC_STATE, NULL},
    [XR_RESTORE] = {"RESTORE", TOPIC_ERRORS, "region"},
    [XR_RESTORED] = {"RESTORED", TOPIC_ERRORS, "region"},
    [XR_RESIGN] = {"RESIGN", TOPIC_ERRORS, NULL},
    [XR_UNREADABLE] = {"UNREADABLE", TOPIC_ERRORS, "region"},
    [XR_OWED] = {"OWED", TOPIC_ERRORS, "serial"},
    [XR_PAID] = {"PAID", TOPIC_ERRORS, "number"},
};
static_assert(sizeof(EXTERNAL_RECORDS) / sizeof(EXTERNAL_RECORDS[0]) == XR_TYPES_END, "a row for each type");

static void show_external(node_id_t sender, const struct external_record *record)
{
	const char *value = EXTERNAL_RECORDS[record->type].value;
	struct line line = {0};

	if (*record->uuid != '\0')
		line_add_external(&line, record->uuid);
	else
		add_group(&line, TRACE_EXTERNAL);
	add_direction(&line, sender, EXTERNAL_RECORDS[record->type].name);
	if (value != NULL)
		line_add(&line, " %s %" PRIu64, value, record->value);
	line_add_regions(&line, "", &record->regions);
	log_trace(line.text);
}

static void trace_external(struct trace *trace, node_id_t sender, const uint8_t *bytes, size_t size)
{
	struct bytes_reader reader;
	struct external_record record;

	if (external_frame_open(&reader, bytes, size) != 0)
		return;
	while (external_frame_next(&reader, &record) == 1) {
		if (external_record_unwrap(&record) == 0 &&
		    may_show(trace, sender, EXTERNAL_RECORDS[record.type].topic))
			show_external(sender, &record);
		region_set_fini(&record.regions);
	}
}

/* The cores report a malformed frame. */
void trace_frame(struct trace *trace, enum traced_core kind, node_id_t sender, const uint8_t *bytes,
		 size_t size)
{
	if (kind == TRACE_MANAGED)
		trace_managed(trace, sender, bytes, size);
	else
		trace_external(trace, sender, bytes, size);
}
