/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The operations whose beginning the trace has shown, so that it can show their result and duration. */
#ifndef DAEMON_TRACE_PENDING_H
#define DAEMON_TRACE_PENDING_H

#include "daemon/trace/line.h"

/* A request that the kernel has repeated gets no reply, so the oldest operation makes room. */
#define PENDING_MAX 256

struct operation {
	uint64_t key, begun_ns;
	unsigned type;
	struct line line; /* how the line of its result begins */
};

/* Begins as zeroes. */
struct pending {
	struct operation operations[PENDING_MAX];
	size_t count;
};

void pending_add(struct pending *pending, uint64_t key, unsigned type, const struct line *line);

/* Removes it. Returns false if there is none. */
bool pending_take(struct pending *pending, uint64_t key, struct operation *ret_operation);

/* Log its line, followed by its duration. */
void operation_finish(struct operation *operation);

#endif
