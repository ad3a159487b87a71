/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The protocol trace of `mirrorlogd -D` and `mirrorlogctl trace on`. It describes the events and effects that pass between the loop and the cores, and
 * changes nothing. Heartbeats and other periodic I/O are left out, so an idle daemon is quiet.
 */
#ifndef DAEMON_TRACE_TRACE_H
#define DAEMON_TRACE_TRACE_H

#include "daemon/core/external/status.h"
#include "daemon/core/managed/status.h"

enum traced_core { TRACE_MANAGED, TRACE_EXTERNAL };

struct trace;

/* The core is borrowed. trace_free() allows NULL. */
struct trace *trace_new(const struct core *core, node_id_t node);
void trace_free(struct trace *trace);

/* Before the core gets the event, and before the port gets the effect. */
void trace_event(struct trace *trace, enum traced_core kind, const struct event *event);
void trace_effect(struct trace *trace, enum traced_core kind, const struct effect *effect);

/* After each step of the managed core. */
void trace_votes(struct trace *trace);

/* Once a second. Says what I/O has waited for since the last time. Either status may be NULL. */
void trace_tick(struct trace *trace, const struct core_status *status,
		const struct external_status *external);

#endif
