/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The state of the trace, and the parts that trace.c dispatches to. */
#ifndef DAEMON_TRACE_INTERNAL_H
#define DAEMON_TRACE_INTERNAL_H

#include "daemon/port/system/log.h"
#include "daemon/trace/budget.h"
#include "daemon/trace/pending.h"
#include "daemon/trace/trace.h"

struct trace {
	const struct core *core;
	node_id_t node;
	struct budget budget;
	struct pending requests, managed_io, external_io, examinations;
	struct tally *tallies; /* after the previous step */
	size_t tally_count;
};

/* requests.c */
void trace_request(struct trace *trace, enum traced_core kind, const struct ulog_request *request);
void trace_reply(struct trace *trace, enum traced_core kind, const struct effect *effect);

/* frames.c. `sender` is NODE_NONE for a frame that is being sent. */
void trace_view(struct trace *trace, enum traced_core kind, const struct event *event);
void trace_frame(struct trace *trace, enum traced_core kind, node_id_t sender, const uint8_t *bytes,
		 size_t size);

/* disk_io.c */
void trace_managed_io(struct trace *trace, const struct effect *effect);
void trace_managed_result(struct trace *trace, const struct event *event);
void trace_external_io(struct trace *trace, const struct effect *effect);
void trace_external_result(struct trace *trace, const struct event *event);
void trace_examine(struct trace *trace, const struct effect *effect);
void trace_examined(struct trace *trace, const struct event *event);

/* waits.c */
void trace_managed_wait(struct trace *trace, const struct status_mirror *mirror);
void trace_external_waits(struct trace *trace, const struct external_log_status *log);

#endif
