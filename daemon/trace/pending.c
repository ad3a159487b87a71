/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "daemon/trace/pending.h"

#include <string.h>

#include "daemon/port/system/clock.h"
#include "daemon/port/system/log.h"

static void remove_at(struct pending *pending, size_t index)
{
	struct operation *operation = &pending->operations[index];

	pending->count--;
	memmove(operation, operation + 1, (pending->count - index) * sizeof(*operation));
}

void pending_add(struct pending *pending, uint64_t key, unsigned type, const struct line *line)
{
	if (pending->count == PENDING_MAX)
		remove_at(pending, 0);
	pending->operations[pending->count++] = (struct operation){key, clock_ns(CLOCK_BOOTTIME), type,
								   *line};
}

bool pending_take(struct pending *pending, uint64_t key, struct operation *ret_operation)
{
	for (size_t i = pending->count; i-- > 0;)
		if (pending->operations[i].key == key) {
			*ret_operation = pending->operations[i];
			remove_at(pending, i);
			return true;
		}
	return false;
}

void operation_finish(struct operation *operation)
{
	line_add(&operation->line, " (%.2f ms)",
		 (double)(clock_ns(CLOCK_BOOTTIME) - operation->begun_ns) / 1e6);
	log_trace(operation->line.text);
}
