/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Traces the kernel's requests and their replies. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "daemon/trace/internal.h"

#define REGIONS_SHOWN 8

static enum topic topic_of(enum ulog_type type)
{
	switch (type) {
	case ULOG_FLUSH:
	case ULOG_MARK_REGION:
	case ULOG_CLEAR_REGION: return TOPIC_WRITES;
	case ULOG_IS_CLEAN:
	case ULOG_IN_SYNC:
	case ULOG_GET_SYNC_COUNT:
	case ULOG_STATUS_INFO:
	case ULOG_STATUS_TABLE: return TOPIC_QUERIES;
	case ULOG_IS_REMOTE_RECOVERING: return TOPIC_RECOVERING;
	case ULOG_GET_RESYNC_WORK:
	case ULOG_SET_REGION_SYNC: return TOPIC_RESYNC;
	default: return TOPIC_STATE;
	}
}

/* Returns 0 beyond the data. */
static uint64_t number_at(const uint8_t *data, size_t size, size_t index)
{
	uint64_t number = 0;

	if (data != NULL && size >= (index + 1) * sizeof(number))
		memcpy(&number, data + index * sizeof(number), sizeof(number));
	return number;
}

/* The regions are not checked yet, so they may not fit into a region set. */
static void add_arguments(struct line *line, const struct ulog_request *request)
{
	size_t count = ulog_region_count(request);

	if (count > 0)
		line_add(line, " %s", count == 1 ? "region" : "regions");
	for (size_t i = 0; i < count && i < REGIONS_SHOWN; i++)
		line_add(line, " %" PRIu64, ulog_region(request, i));
	if (count > REGIONS_SHOWN)
		line_add(line, " ... (%zu in all)", count);
	if (request->type == ULOG_CTR)
		line_add(line, " \"%.*s\"", (int)request->data_bytes, (const char *)request->data);
	if (request->type == ULOG_SET_REGION_SYNC)
		line_add(line, " %s sync",
			 number_at(request->data, request->data_bytes, 1) != 0 ? "in" : "out of");
}

void trace_request(struct trace *trace, enum traced_core kind, const struct ulog_request *request)
{
	struct line line = {0}, reply;
	struct uuid id;

	if (!budget_take(&trace->budget, topic_of(request->type)))
		return;
	if (kind == TRACE_MANAGED && uuid_from_text(request->uuid, &id))
		line_add_mirror(&line, trace->core, &id);
	else
		line_add_external(&line, request->uuid);
	reply = line;
	line_add(&reply, "reply #%u %s: ", request->seq, ulog_type_name(request->type));
	pending_add(&trace->requests, request->seq, request->type, &reply);
	line_add(&line, "request #%u %s", request->seq, ulog_type_name(request->type));
	add_arguments(&line, request);
	line_add(&line, ", LUID %" PRIx64, request->luid);
	log_trace(line.text);
}

static void add_answer(struct line *line, unsigned type, const uint8_t *data, size_t size)
{
	uint64_t first = number_at(data, size, 0), second = number_at(data, size, 1);
	const char *verdict = first != 0 ? "yes" : "no";

	switch (type) {
	case ULOG_IS_CLEAN:
	case ULOG_IN_SYNC: line_add(line, "%s", verdict); break;
	case ULOG_IS_REMOTE_RECOVERING: line_add(line, "%s, in-sync hint %" PRIu64, verdict, second); break;
	case ULOG_GET_REGION_SIZE: line_add(line, "%" PRIu64 " sectors", first); break;
	case ULOG_GET_SYNC_COUNT: line_add(line, "%" PRIu64 " regions", first); break;
	case ULOG_GET_RESYNC_WORK:
		if (first != 0)
			line_add(line, "region %" PRIu64, second);
		else
			line_add(line, "none");
		break;
	default:
		if (data != NULL && size > 0)
			line_add(line, "\"%.*s\"", (int)size, (const char *)data);
		else
			line_add(line, "ok");
	}
}

/* The managed core answers EIO only to defer a write (hazard K8). */
static void add_error(struct line *line, enum traced_core kind, int error)
{
	if (error == -EIO && kind == TRACE_MANAGED)
		line_add(line, "defer the write to the next table");
	else if (error == -EAGAIN)
		line_add(line, "ask again");
	else if (error == -ESRCH)
		line_add(line, "unknown table, reconnect");
	else
		line_add(line, "%s", strerror(-error));
}

void trace_reply(struct trace *trace, enum traced_core kind, const struct effect *effect)
{
	struct operation request;

	if (pending_take(&trace->requests, effect->reply.seq, &request)) {
		if (effect->reply.error != 0)
			add_error(&request.line, kind, effect->reply.error);
		else
			add_answer(&request.line, request.type, effect->reply.data, effect->reply.data_bytes);
		operation_finish(&request);
	} else if (effect->reply.error != 0 && budget_take(&trace->budget, TOPIC_ERRORS)) {
		struct line line = {0};

		line_add(&line, "reply #%u, LUID %" PRIx64 ": ", effect->reply.seq, effect->reply.luid);
		add_error(&line, kind, effect->reply.error);
		log_trace(line.text);
	}
}
